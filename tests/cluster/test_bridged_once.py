"""A shovel from a stream and a federation link give each message to each of their queues once."""

import json
import time

from harness import case, eq, until
from jobs import ONE_COPY, PLUGINS, await_lengths, column, declare, each_once, fill, numbers, ready, wire
from test_backup import backup
from test_http import ask
from test_shovels import runner
from test_standby import caught_up, follow, standby

STREAM = {"x-queue-type": "stream"}
OWN_ADDRESS = "amqp://guest:guest@127.0.0.1"  # A link treats its own node like another broker.
FROM_STREAM = {"src-uri": "amqp://", "src-queue": "events", "src-consumer-args": {"x-stream-offset": "first"},
               "dest-uri": "amqp://", "dest-queue": "work", "src-prefetch-count": 50, "reconnect-delay": 1}


def define(bed, name="copy", **changes):
    bed.ctl("n1", "set_parameter", "shovel", name, json.dumps({**FROM_STREAM, **changes}))


def append_last(bed, host):
    """Returns all that the queue `work` gets up to a message that is appended to the stream now."""
    channel = wire(bed, host)
    channel.confirm()
    channel.publish("", "events", "last", {"delivery_mode": 2})
    channel.wait_confirms()
    got = []
    until(lambda: got.extend(bed.drain(host, "work")) or "last" in got, "the last message")
    return got[:-1]


def await_place(bed, host, offset):
    def place():
        (shovel,) = json.loads(bed.ctl(host, "export_definitions", "-").stdout)["parameters"]
        return shovel.get("stream_place", {}).get("value", {}).get("offset")
    until(lambda: place() == offset, "the place is stored", last=place)


def copy_stream(bed, count):
    """Lets a shovel copy a stream, and waits until it has stored its place."""
    declare(bed, "n1", "events", STREAM)
    declare(bed, "n1", "work")
    fill(bed, "n1", "events", count)
    define(bed)
    await_lengths(bed, "n1", work=count)
    await_place(bed, "n1", count - 1)


@case(weight=8, oracle=False)
def test_a_shovel_copies_a_stream_once_through_the_death_of_its_node(bed):
    count = 3_000
    declare(bed, "n1", "events", STREAM)
    declare(bed, "n2", "work")
    fill(bed, "n1", "events", count)
    bed.await_copies("n1")
    define(bed, "idle", **{"src-queue": "other", "src-consumer-args": {}})
    victim = until(lambda: runner(bed, "n1"), "a node runs the shovels")
    survivor = next(host.name for host in bed if host.name != victim)
    watcher = wire(bed, survivor)
    bed.delay(5)
    define(bed)
    until(lambda: ready(watcher, "work"), "the first message", pause=0.001)
    bed[victim].kill()
    each_once(append_last(bed, survivor), numbers(count), "the queue")


@case(1, weight=4, oracle=False)
def test_another_shovel_and_a_shovel_that_is_defined_again_copy_the_stream_again(bed):
    copy_stream(bed, 5)
    define(bed, "second")
    await_lengths(bed, "n1", work=10)
    bed.ctl("n1", "clear_parameter", "shovel", "copy")
    define(bed)
    await_lengths(bed, "n1", work=15)


@case(1, weight=5, oracle=False)
def test_a_restored_shovel_continues_in_its_stream(bed):
    copy_stream(bed, 5)
    backup(bed, "n1", "create all.bak")
    bed.ctl("n1", "clear_parameter", "shovel", "copy")
    for queue in ("events", "work"):
        bed.ctl("n1", "delete_queue", queue)
    backup(bed, "n1", "restore all.bak")
    eq(append_last(bed, "n1"), numbers(5))


def fan_out(bed, exchange):
    """Binds a queue, a stream, and a queue that takes two messages."""
    channel = wire(bed, "n1")
    channel.exchange(exchange, "fanout", durable=True)
    bed.ctl("n1", "set_policy", "limit", "^full$", '{"max-length": 2, "overflow": "reject-publish"}')
    for name, arguments in (("work", None), ("log", STREAM), ("full", None)):
        declare(bed, "n1", name, arguments).bind(name, exchange)


def restore_fanned_out(bed, source, count, options=""):
    """Replaces the queues of `fan_out` by their backup, and expects each message once in the full one."""
    for queue in (source, "work", "log", "full"):
        bed.ctl("n1", "delete_queue", queue)
    bed.ctl("n1", "clear_policy", "limit")
    backup(bed, "n1", f"restore all.bak {options}")
    channel = wire(bed, "n1")
    channel.consume("full", no_ack=True)
    got = [message.body.decode() for message in channel.deliveries(count)]
    each_once(got, numbers(count), "the queue that was full")


@case(1, weight=6, oracle=False)
def test_a_restored_shovel_repeats_nothing_that_its_queues_had_behind_its_place(bed):
    declare(bed, "n1", "events", STREAM)
    fan_out(bed, "all")
    fill(bed, "n1", "events", 4)
    shovel = {key: value for key, value in FROM_STREAM.items() if key != "dest-queue"}
    bed.ctl("n1", "set_parameter", "shovel", "copy", json.dumps({**shovel, "dest-exchange": "all"}))
    await_lengths(bed, "n1", work=4, log=4, full=2)
    eq(bed.drain("n1", "work"), numbers(4))
    backup(bed, "n1", "create all.bak")
    bed.ctl("n1", "clear_parameter", "shovel", "copy")
    restore_fanned_out(bed, "events", 4)
    eq(append_last(bed, "n1"), [])
    await_lengths(bed, "n1", log=5)


@case(1, weight=6, oracle=False)
def test_restored_dead_letters_go_only_to_the_queues_that_lacked_them(bed):
    fan_out(bed, "dead")
    declare(bed, "n1", "jobs", {"x-queue-type": "quorum", "x-message-ttl": 0, "x-overflow": "reject-publish",
                                "x-dead-letter-exchange": "dead", "x-dead-letter-strategy": "at-least-once"})
    fill(bed, "n1", "jobs", 4)
    await_lengths(bed, "n1", work=4, log=4, full=2)
    backup(bed, "n1", "create all.bak")
    restore_fanned_out(bed, "jobs", 4, "--queue .")  # without the policy
    await_lengths(bed, "n1", jobs=0, work=4, log=4)


@case(1, second_site=1, weight=6, oracle=False)
def test_a_shovel_continues_in_its_stream_after_a_switchover(bed):
    copy_stream(bed, 5)
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    standby(bed, "s1", "switchover")
    eq(append_last(bed, "s1"), numbers(5))


def promote_by_force(bed):
    bed["n1"].kill()
    standby(bed, "s1", "promote", "--force")


@case(1, second_site=1, weight=6, oracle=False)
def test_a_shovel_continues_behind_a_covered_place_after_an_unplanned_promotion(bed):
    copy_stream(bed, 5)
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    await_place(bed, "s1", 4)
    promote_by_force(bed)
    eq(append_last(bed, "s1"), numbers(5))


@case(1, second_site=1, weight=10, oracle=False)
def test_a_promoted_shovel_without_a_place_begins_where_next_was(bed):
    declare(bed, "n1", "events", STREAM)
    declare(bed, "n1", "work")
    fill(bed, "n1", "events", 5)
    time.sleep(7)  # The shovel allows for clocks that differ by 5 s, and counts whole seconds.
    define(bed, **{"src-consumer-args": {"x-stream-offset": "next"}})
    until(lambda: column(bed, "n1", "consumers")["events"] == 1, "the shovel reads")
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    await_place(bed, "s1", -1)
    promote_by_force(bed)
    eq(append_last(bed, "s1"), [])


@case(1, weight=3, oracle=False)
def test_a_shovel_resumes_without_its_delay_when_its_destination_is_declared_again(bed):
    def await_state(state):
        until(lambda: [row["state"] for row in bed.rows("n1", "shovel_status")] == [state], state)
    define(bed, **{"src-queue": "jobs", "src-consumer-args": {}, "reconnect-delay": 3_600})
    await_state("running")
    bed.ctl("n1", "delete_queue", "work")
    fill(bed, "n1", "jobs", 5)
    await_state("terminated")
    declare(bed, "n1", "work")
    await_lengths(bed, "n1", jobs=0, work=5)


@case(1, weight=4, oracle=False)
def test_a_shovelled_message_with_cc_arrives_once_if_its_other_queue_never_takes_it(bed):
    wire(bed, "n1").declare("jobs", None, durable=False)
    fill(bed, "n1", "jobs", 1, headers={"CC": ["copies"]})
    declare(bed, "n1", "copies")
    declare(bed, "n1", "full", {"x-max-length": 1, "x-overflow": "reject-publish"})
    fill(bed, "n1", "full", 1)
    shovel = {"src-uri": "amqp://", "src-queue": "jobs", "dest-uri": "amqp://", "dest-exchange": "",
              "dest-exchange-key": "full"}
    bed.ctl("n1", "set_parameter", "shovel", "copy", json.dumps(shovel))
    await_lengths(bed, "n1", copies=1)
    bed.ctl("n1", "delete_queue", "full")
    until(lambda: column(bed, "n1", "messages")["jobs"] == 0, "the source is acknowledged")
    eq(bed.drain("n1", "copies"), numbers(1))


def federate(bed, *queues, **keys):
    """Federates the exchange `down` with the exchange `up` of the same virtual host."""
    channel = wire(bed, "n1")
    channel.exchange("down", "fanout", durable=True)
    for queue in queues:
        channel.bind(queue, "down")
    upstream = {"uri": "amqp://", "exchange": "up", "queue-type": "quorum", **keys}
    bed.ctl("n1", "set_parameter", "federation-upstream", "u", json.dumps(upstream))
    bed.ctl("n1", "set_policy", "p", "^down$", '{"federation-upstream": "u"}')
    until(lambda: [row["status"] for row in bed.rows("n1", "federation_status")] == ["running"], "the link")


@case(env=PLUGINS, weight=10, oracle=False)
def test_a_federated_message_arrives_once_in_a_queue_that_loses_its_answer(bed):
    """The queue's only node stores the messages that reach it before TCP stalls, and cannot confirm them."""
    count = 20
    declare(bed, "n1", "healthy")
    federate(bed, "healthy", uri=OWN_ADDRESS)
    here = bed.rows("n1", "federation_status")[0]["node"].partition("@")[2]
    away = next(host.name for host in bed if host.name != here)
    channel = declare(bed, away, "away", ONE_COPY)
    channel.bind("away", "down")
    bed.await_copies(here)
    publisher = wire(bed, here)
    eq(ready(publisher, "away"), 0)
    bed.cut(away, one_way=True)
    for body in numbers(count):
        publisher.publish("up", "", body, {"delivery_mode": 2})

    def link():
        return ask(bed, here, "GET", "federation-links").json[0]
    until(lambda: link()["refused"], "the queue refuses")
    bed.heal()
    await_lengths(bed, here, healthy=count)
    until(lambda: link()["pending"] == 0, "all messages are confirmed")
    for queue in ("healthy", "away"):
        each_once(bed.drain(here, queue), numbers(count), queue)


@case(env=PLUGINS, weight=8, oracle=False, table={"exchange": False, "queue": True})
def test_a_link_within_the_cluster_forwards_once_through_the_death_of_its_node(bed, of_queue):
    count = 1_000
    declare(bed, "n2", "work")
    declare(bed, "n1", "source")
    federate(bed, "work", queue="source", **{"resource-cleanup-mode": "never", "prefetch-count": 100})
    victim = "n2" if of_queue else bed.rows("n1", "federation_status")[0]["node"].partition("@")[2]
    survivor = next(host.name for host in bed if host.name != victim)
    bed.ctl("n1", "clear_policy", "p")
    until(lambda: not any(column(bed, "n1", "consumers").values()), "the link has ended")
    fill(bed, "n1", "source", count, exchange="" if of_queue else "up")
    bed.await_copies("n1")
    consumer, watcher = wire(bed, survivor), wire(bed, survivor)
    consumer.consume("work")
    bed.delay(30)
    bed.ctl("n1", "set_policy", "p", "^work$" if of_queue else "^down$", '{"federation-upstream": "u"}')
    if of_queue:
        until(lambda: ready(watcher, "source") < count, "the link consumes", pause=0.001)
    got = set() if of_queue else {consumer.delivery().body}
    time.sleep(0.05)  # Some messages are then stored, and not acknowledged.
    bed[victim].kill()
    bed.heal()
    while len(got) < count:
        got.add(consumer.delivery().body)
    until(lambda: {name for name, length in column(bed, survivor, "messages").items() if length} == {"work"},
          "an empty upstream", last=lambda: column(bed, survivor, "messages"))
    eq(column(bed, survivor, "messages")["work"], count)


@case(1, env=PLUGINS, weight=6, oracle=False, table={"commits": "amqp://", "confirms": OWN_ADDRESS})
def test_a_restarted_federation_link_repeats_nothing(bed, uri):
    count = 5_000
    watcher = declare(bed, "n1", "work")
    federate(bed, "work", uri=uri)
    (link,) = ask(bed, "n1", "GET", "federation-links").json
    restart = f"federation-links/vhost/%2F/{link['id']}/{link['node']}/restart"
    publisher = wire(bed, "n1")
    for body in numbers(count):
        publisher.publish("up", "", body, {"delivery_mode": 2})
    while ready(watcher, "work") < count:
        before = ready(watcher, "work")
        ask(bed, "n1", "DELETE", restart, code=204)
        until(lambda: ready(watcher, "work") >= min(before + 500, count), "further messages", pause=0.001)
    until(lambda: sum(column(bed, "n1", "messages").values()) == ready(watcher, "work"), "an empty upstream")
    eq(ready(watcher, "work"), count)


@case(1, env=PLUGINS, second_site=1, weight=8, oracle=False)
def test_a_switchover_gives_a_full_queue_the_messages_of_its_link_once(bed):
    fan_out(bed, "down")
    federate(bed)
    fill(bed, "n1", "", 5, exchange="up")
    await_lengths(bed, "n1", work=5, log=5, full=2)
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    standby(bed, "s1", "switchover")
    eq(sorted(column(bed, "s1", "messages").values()), [0, 5, 5, 5])
    eq(bed.drain("s1", "full"), numbers(5))
