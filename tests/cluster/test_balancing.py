"""Balancing on real nodes: discs of different sizes, busy leaders, and the operator's commands."""

import concurrent.futures
import json
import os

from harness import case, check, eq, shows, until
from test_http import ask, by_name, get
from test_standby import caught_up, follow
from timers import LATE_BALANCING
from traffic import PERSISTENT, Publisher, drained, nothing_lost

MIB = 1 << 20
THREE = ("n1", "n2", "n3")
SOON = "warren.rebalance_after = 1000\ndisk_free_limit.absolute = 50MB\n"
PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_management,rabbitmq_prometheus"}
# Each host has a file system of its own, so other tests do not change its room.
OWN_DISCS = {"oracle": False, "env": PLUGINS, "disc_mb": 1000}


def queues_tool(bed, *words, host="n2", code=0):
    return bed.ctl(host, *words, tool="rabbitmq-queues", code=code, timeout=120).text


def status(bed):
    return get(bed, "n2", "balancing")


def await_status(bed, is_wanted, what):
    return until(lambda: is_wanted(now := status(bed)) and now, what, pause=0.2, last=lambda: status(bed))


def await_state(bed, state):
    return await_status(bed, lambda now: now["state"] == state, f"the state is {state}")


def await_reason(bed, reason):
    return await_status(bed, lambda now: any(move["reason"] == reason for move in now["moves"]),
                        f"a move for {reason} is planned")


def queues_on(bed, host):
    rows = get(bed, "n2", "queues?columns=name,members")
    return {row["name"] for row in rows if bed[host].node in row["members"]}


def leaders(bed):
    return {row["name"]: row["leader"] for row in get(bed, "n2", "queues?columns=name,leader")}


def join_three(bed):
    for name in THREE[1:]:
        bed.join(name, "n1")
    bed.await_votes(*THREE)


def fill_streams(bed, mebibytes_by_name):
    channel = bed.channel("n1", confirm=True)
    for name, mebibytes in mebibytes_by_name.items():
        channel.queue_declare(name, durable=True, arguments={"x-queue-type": "stream"})
        for _ in range(2 * mebibytes):
            channel.basic_publish("", name, os.urandom(MIB // 2), PERSISTENT)


def leave_room(bed, host, mebibytes):
    """Sets the limit of the disc alarm so far below the free space."""
    until(lambda: bed.shell(host, "find /var/lib/rabbitmq/mnesia -name RESERVE -size +1M"),
          "the store has taken its reserve", pause=0.2)
    free = int(bed.shell(host, "df -B1 --output=avail /var/lib/rabbitmq").split()[-1])
    bed.ctl(host, "set_disk_free_limit", free - mebibytes * MIB)
    await_status(bed, lambda now: abs(by_name(now["nodes"])[bed[host].node]["room"] / MIB - mebibytes) < 20,
                 f"the balancer knows the room of {host}")


@case(4, joined=False, conf=SOON + "warren.replica_replace_after = 2000\n", weight=20, **OWN_DISCS)
def test_a_small_disc_gets_only_what_fits_and_a_lack_of_room_is_reported(bed):
    join_three(bed)
    fill_streams(bed, {"large": 32, **{f"small{n}": 1 for n in range(4)}})
    queues_tool(bed, "pause_balancing")
    bed.join("n4", "n1")
    leave_room(bed, "n4", 100)
    queues_tool(bed, "resume_balancing")
    await_status(bed, lambda now: now["state"] == "balanced" and queues_on(bed, "n4"), "n4 has its share")
    check("large" not in queues_on(bed, "n4"), "the large stream went to the small disc")

    leave_room(bed, "n4", 50)
    shows(queues_tool(bed, "empty_node", "rabbit@n3", code=69), "no room for 1 of its copies")
    bed["n3"].kill()
    problem = "No node has room for a new copy of 1 queue."
    eq(await_state(bed, "no_room")["problems"], [problem])
    eq(by_name(status(bed)["nodes"])["rabbit@n3"]["state"], "away")
    until(lambda: shows(bed.metrics("n4"), "^warren_balancing_no_room 1$"), "the metric is set")
    shows(bed.ctl("n4", "cluster_status").text, f"^Balancing: .*{problem}")
    eq([row["examples"][0]["reason"] for row in get(bed, "n4", "problems") if row["kind"] == "no_room"],
       [problem])
    eq(bed.status("n4")["alarms"], [])

    bed.ctl("n4", "set_disk_free_limit", "50MB")
    until(lambda: "large" in queues_on(bed, "n4") and "balancing" not in bed.status("n4"),
          "the missing copy is made", pause=0.2, last=lambda: status(bed))


@case(6, joined=False, conf=SOON, weight=12, **OWN_DISCS)
def test_large_streams_spread_over_new_nodes_beside_a_dead_ram_node(bed):
    join_three(bed)
    fill_streams(bed, {f"history{n}": 8 for n in range(4)})
    queues_tool(bed, "pause_balancing")
    for name in ("n4", "n5", "n6"):
        bed.join(name, "n1", ram=name == "n6")
    until(lambda: bed.status("n6")["balancing"]["paused"], "the RAM node hears the balancer", pause=0.2)
    bed["n6"].kill()
    await_reason(bed, "disc_use")
    queues_tool(bed, "resume_balancing")
    await_status(bed, lambda now: now["state"] == "balanced" and now["totals"]["copies"], "the moves end")
    shares = [len(queues_on(bed, f"n{n}")) for n in range(1, 6)]
    check(all(shares) and sum(shares) == 12, "the nodes have these numbers of copies:", shares)


@case(4, conf=SOON, weight=8, **OWN_DISCS)
def test_a_disc_near_its_limit_gives_copies_away(bed):
    queues_tool(bed, "pause_balancing")
    fill_streams(bed, {"first": 3, "second": 3})
    eq(queues_on(bed, "n1"), {"first", "second"})
    leave_room(bed, "n1", 12)
    await_reason(bed, "low_space")
    shows(queues_tool(bed, "balancing_status"), "^State: paused$", "rabbit@n1 .* near limit",
          "first .* copy .* rabbit@n1 .* MB .* the node's disc is near its limit")
    queues_tool(bed, "resume_balancing")
    until(lambda: not queues_on(bed, "n1"), "n1 has no copies", pause=0.2, last=lambda: status(bed))


@case(conf=SOON, weight=10, **OWN_DISCS)
def test_a_pause_a_rate_and_moves_by_hand_outlast_a_restart(bed):
    queues_tool(bed, "pause_balancing")
    queues_tool(bed, "set_balancing_rate", "2MiB")
    bed.await_log("n2", "pause_balancing user=", "set_balancing_rate user=.* rate=2MiB")
    held = [f"held{n}" for n in range(6)]
    channel = bed.channel("n1")
    for name in held:
        channel.queue_declare(name, durable=True)
    bed.await_complete(*THREE)
    for name in held:
        queues_tool(bed, "transfer_leadership", name, "rabbit@n3")
    await_status(bed, lambda now: len(now["holds"]) == len(held), "the holds are stored")
    queues_tool(bed, "resume_balancing")
    await_state(bed, "balanced")
    eq({leaders(bed)[name] for name in held}, {"rabbit@n3"})

    queues_tool(bed, "pause_balancing")
    bed.power_off(*THREE)
    bed.start(*THREE)
    now = await_state(bed, "paused")
    eq([now["rate"], sorted(hold["name"] for hold in now["holds"])], [2 * MIB, held])
    for path in ("definitions", "global-parameters"):
        check("balancing" not in ask(bed, "n1", "GET", path).text, f"{path} shows the controls")


@case(conf=SOON, weight=8, **OWN_DISCS)
def test_the_leaders_of_busy_queues_spread(bed):
    """Each node leads two queues from the start, so only the load gives a reason to move."""
    queues_tool(bed, "pause_balancing")
    for name in THREE:
        for n in range(2):
            bed.channel(name).queue_declare(f"{name}.{n}", durable=True, arguments={"x-max-length": 10})
    channel = bed.channel("n1")

    def publish():
        for n in range(200):
            channel.basic_publish("", f"n1.{n % 2}", "work")
        return True
    await_status(bed, lambda now: publish() and now["moves"][0]["reason"] == "load", "a move is planned")
    ask(bed, "n2", "PUT", "users/watcher", {"password": "watcher", "tags": "monitoring"}, code=201)
    seen = until(lambda: publish() and get(bed, "n2", "balancing", user="watcher")["moves"], "a plan")
    eq([move for move in seen if {"name", "vhost"} & set(move)], [], "names of a foreign virtual host")

    queues_tool(bed, "resume_balancing")
    await_status(bed, lambda now: publish() and now["totals"]["leaders"], "a leader has moved")
    until(lambda: len({leaders(bed)[f"n1.{n}"] for n in range(2)} - {None}) == 2, "two nodes share the load")


@case(4, conf="warren.rebalance_after = infinity\n", weight=15, **OWN_DISCS)
def test_a_node_is_emptied_under_load_and_then_leaves_without_a_loss(bed):
    kinds = {"classic": {}, "quorum": {"x-queue-type": "quorum"}, "single": {"x-replicas": 1}}
    for name, arguments in kinds.items():
        bed.channel("n4").queue_declare(name, durable=True, arguments=arguments)
    publishers = [Publisher(bed, "n2", name, pause=0.02) for name in kinds]
    for publisher in publishers:
        publisher.wait_more(5)
    eq(queues_on(bed, "n4"), set(kinds))
    bed.channel("n4").queue_declare("passing")
    shows(queues_tool(bed, "empty_node", "rabbit@n4"), "^Node rabbit@n4 is empty",
          "^Warning: .* It has 1 of them, such as 'passing'")
    bed.channel("n4").queue_delete("passing")
    eq(queues_on(bed, "n4"), set())
    shows(queues_tool(bed, "add_member", "quorum", "rabbit@n4", code=None), "is being emptied")
    shows(queues_tool(bed, "empty_node", "rabbit@n3", code=69), "too few disc nodes would remain")
    bed.ctl("n4", "stop_app")
    bed.ctl("n4", "reset")
    for publisher in publishers:
        publisher.wait_more(5)
        publisher.finish()
    nothing_lost(publishers, drained(bed, "n1"))


@case(4, conf=LATE_BALANCING, weight=10, **OWN_DISCS)
def test_empty_node_waits_through_a_change_of_the_metadata_leader_until_it_is_cancelled(bed):
    """The queues are too many to have moved before the pause begins."""
    channel = bed.channel("n4")
    for n in range(100):
        channel.queue_declare(f"q{n}", durable=True)
    rows = bed.rows("n1", "metadata_store_status")
    planner = next(row["Node Name"].partition("@")[2] for row in rows if row["Raft State"] == "leader")
    pool = concurrent.futures.ThreadPoolExecutor(1)
    waiting = pool.submit(queues_tool, bed, "empty_node", "rabbit@n4", host=planner, code=69)
    pool.shutdown(wait=False)
    bed.await_log(planner, "empty_node user=")
    queues_tool(bed, "pause_balancing")
    bed[planner].kill()
    bed.start(planner)
    eq(by_name(await_state(bed, "paused")["nodes"])["rabbit@n4"]["state"], "emptying")
    until(lambda: queues_tool(bed, "empty_node", "rabbit@n4", "--cancel"), "the request is withdrawn")
    shows(waiting.result(), "^Waiting; ", "The emptying of node rabbit@n4 was cancelled")


@case(1, second_site=2, oracle=False, weight=5)
def test_a_standby_has_controls_of_its_own(bed):
    queues_tool(bed, "pause_balancing", host="n1")
    queues_tool(bed, "set_balancing_rate", "1MB", host="s1")
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    queues_tool(bed, "empty_node", "rabbit@s2", "--no-wait", host="s1")  # A pause would refuse this.
    queues_tool(bed, "empty_node", "rabbit@s2", "--cancel", host="s1")
    shows(queues_tool(bed, "balancing_status", host="s2"), "^Rate: 1.0 MB/s", "rabbit@s2 .* normal")


@case(1, oracle=False, weight=1)
def test_a_single_node_shows_its_controls_and_refuses_bad_ones(bed):
    def rate():
        return json.loads(queues_tool(bed, "balancing_status", "--formatter", "json", host="n1"))["rate"]
    shows(queues_tool(bed, "balancing_status", host="n1"), "^State: single node")
    for text, wanted in (("1MB", 10**6), ("default", 50 * MIB)):
        queues_tool(bed, "set_balancing_rate", text, host="n1")
        eq(rate(), wanted)
    for words, code, reason in ((("set_balancing_rate", "0"), 65, "between 64KiB and 1TiB"),
                                (("set_balancing_rate", "fast"), 65, "a size"),
                                (("empty_node", "rabbit@n1"), 69, "only one disc node"),
                                (("empty_node", "rabbit@n9"), 69, "not a member"),
                                (("set_global_parameter", "warren_balancing_rate", "1"), 69, "reserved")):
        shows(bed.ctl("n1", *words, code=code).text, reason)
