"""Totals and their samples are true or unknown when leaders move and nodes go."""

import datetime

from harness import case, check, eq, until
from test_clients import ONE_COPY
from test_http import PLUGIN, ask, get
from timers import LATE_BALANCING
from traffic import PERSISTENT

RANGE = "?lengths_age=300&lengths_incr=5&msg_rates_age=300&msg_rates_incr=5"
# RabbitMQ shows 0 for a figure that it does not know.
OURS = {"oracle": False, "env": PLUGIN, "weight": 20,
        "conf": "collect_statistics_interval = 1000\n" + LATE_BALANCING}


def samples(holder, name="messages_ready"):
    """{time: figure} of the known samples."""
    return {one["timestamp"]: one["sample"] for one in holder[name + "_details"]["samples"]
            if one["sample"] is not None}


def totals(bed):
    return get(bed, "n1", "overview" + RANGE)["queue_totals"]


def sampled(bed, figure, after=0):
    """The time of the first sample behind `after` that has this figure."""
    def first():
        return min((time for time, one in samples(totals(bed)).items() if one == figure and time > after),
                   default=0)
    return until(first, f"a sample of {figure}", 60 * bed.slow, pause=0.5)


def now(bed):
    return totals(bed)["messages_ready_details"]["samples"][0]["timestamp"]


def await_history_of(bed, name, after):
    """Waits until n1's history counts the events of that node, in a sample behind `after`.

    The history leaves out everything that a node has counted before its first answer to n1.
    """
    channel = bed.channel(name)
    probe = channel.queue_declare("", exclusive=True).method.queue

    def counted():
        channel.basic_get(probe)
        counters = get(bed, "n1", "overview" + RANGE)["message_stats"]
        return any(one > 0 and time > after for time, one in samples(counters, "get_empty").items())
    until(counted, f"a sample with an event of {name}", 60 * bed.slow, pause=0.5)
    channel.connection.close()


def fill(bed, name, **arguments):
    channel = bed.channel(name, confirm=True)
    channel.queue_declare("orders", durable=True, arguments=arguments)
    for _ in range(20):
        channel.basic_publish("", "orders", "x", PERSISTENT)
    channel.connection.close()


@case(**OURS)
def test_totals_stay_when_a_leader_moves(bed):
    empty = sampled(bed, 0)
    await_history_of(bed, "n2", empty)
    fill(bed, "n2")
    full = sampled(bed, 20)
    for to in ("n3", "n1", "n2", "n3"):
        bed.ctl("n1", "transfer_leadership", "orders", bed[to].node, tool="rabbitmq-queues")
    sampled(bed, 20, now(bed))
    for holder in (totals(bed), get(bed, "n1", "vhosts/%2F" + RANGE)):
        eq({one for time, one in samples(holder).items() if time >= full}, {20})
    own = samples(get(bed, "n1", "queues/%2F/orders" + RANGE))
    eq([time for time in own if time <= empty], [], "samples of the queue from before it was declared")
    counters = get(bed, "n1", "overview" + RANGE)["message_stats"]
    published = [one for _, one in sorted(samples(counters, "publish").items())]
    eq((published, published[-1]), (sorted(published), 20))


@case(**OURS)
def test_totals_are_unknown_while_a_queue_is_away(bed):
    ask(bed, "n1", "PUT", "vhosts/other", {}, code=201)
    fill(bed, "n3", **ONE_COPY)
    full = sampled(bed, 20)
    bed["n3"].kill()
    overview = get(bed, "n1", "overview" + RANGE)
    eq(overview["queue_totals"].get("messages_ready"), None)
    eq((overview["unavailable_queues"], overview["absent_nodes"]), (1, [bed["n3"].node]))
    eq(get(bed, "n1", "vhosts/other")["messages"], 0)
    until(lambda: now(bed) not in samples(totals(bed)), "a gap", pause=0.5)
    gap = now(bed)
    bed.start("n3")
    sampled(bed, 20, gap)
    after = samples(totals(bed))
    eq({one for time, one in after.items() if time >= full}, {20})
    check(full in after and gap not in after, after)


@case(oracle=False)
def test_failover_history_has_dates_for_people_and_numbers_for_programs(bed):
    fill(bed, "n1")
    bed.await_complete("n2")
    bed.ctl("n1", "transfer_leadership", "orders", bed["n2"].node, tool="rabbitmq-queues")
    rows = until(lambda: bed.rows("n1", "failover_history"), "the change")
    text = bed.ctl("n1", "failover_history", env={"TZ": "UTC"}).text
    date = datetime.datetime.fromtimestamp(rows[0]["time"] // 1000, datetime.timezone.utc)
    check(f"{date:%Y-%m-%d %H:%M:%S}.{rows[0]['time'] % 1000:03}+00:00\t/\torders" in text, text)
