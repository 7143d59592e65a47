"""A queue with a deduplication window confirms and drops a publish that repeats an earlier one."""

import itertools
import json
import time

from harness import case, check, closes, eq, shows, until
from jobs import (KINDS, PERSISTENT, PLUGINS, AmqpWorker, await_lengths, await_rest, dead_letters_to, declare,
                  fill, ready, wire)
from test_amqp10_failover import amqp10, message
from test_http import ask
from test_stomp_failover import stomp

ALL = ("n1", "n2", "n3")
LONG_MS = 600_000
MOST_FINGERPRINTS = 1 << 20
ONE_NODE = {"count": 1, "weight": 1, "oracle": False}
RECEIPTS = itertools.count()


def named(name, **more):
    return {**PERSISTENT, "message_id": name, **more}


def confirming(bed, node="n1"):
    channel = wire(bed, node)
    channel.confirm()
    return channel


def publish(bed, node, name, queue="q"):
    """Like the next three functions, it publishes on a new connection. The name is both id and body."""
    eq(confirming(bed, node).publish_confirmed("", queue, name, named(name)), "ack")


def publish_amqp10(bed, node, name, queue):
    client = amqp10(bed, node)
    payload = message(name.encode(), header={"durable": True}, properties={"message_id": name})
    eq(client.publish(client.sender(f"/queues/{queue}"), payload).kind, "accepted")


def publish_stomp(bed, node, name, queue):
    """Libraries number their receipts, so a repetition asks for another one."""
    client = stomp(bed, node)
    client.send("SEND", {"destination": f"/amq/queue/{queue}", "persistent": "true", "amqp-message-id": name,
                         "receipt": next(RECEIPTS)}, name)
    client.expect("RECEIPT")


def publish_http(bed, node, name, queue):
    request = {"routing_key": queue, "payload": name, "payload_encoding": "string", "properties": named(name)}
    eq(ask(bed, node, "POST", "exchanges/%2F/amq.default/publish", request).json, {"routed": True})


PUBLISHERS = {"amqp": publish, "amqp10": publish_amqp10, "stomp": publish_stomp, "http": publish_http}


def windowed(bed, arguments=None, queue="q", window_ms=LONG_MS):
    return declare(bed, "n1", queue, {"x-deduplication-window": window_ms, **(arguments or {})})


def set_window(bed, value, code=0):
    return bed.ctl("n1", "set_policy", "window", "^q$", json.dumps({"deduplication-window": value}),
                   "--apply-to", "queues", code=code)


# -- dropped repetitions ---------------------------------------------------------------------------


@case(env=PLUGINS, weight=3, oracle=False, table=KINDS)
def test_a_repeated_publish_of_each_protocol_is_dropped_even_after_the_first_was_consumed(bed, kind):
    windowed(bed, kind)
    for name, send in PUBLISHERS.items():
        for node in ("n2", "n2", "n1"):
            send(bed, node, name, "q")
    eq(bed.drain("n1", "q"), list(PUBLISHERS), "while the first ones wait")
    for name, send in PUBLISHERS.items():
        send(bed, "n3", name, "q")
    eq(bed.drain("n1", "q"), [], "after they were consumed")


@case(weight=5, oracle=False)
def test_the_window_outlasts_a_failover_a_crash_of_all_nodes_and_an_orderly_restart(bed):
    known = []

    def only_a_new_message_arrives(name):
        known.append(name)
        bed.await_leaders("n2")
        for queue in KINDS:
            for old in known:
                publish(bed, "n2", old, queue)
            channel = wire(bed, "n2")
            eq(ready(channel, queue), 1, f"messages in {queue} with {name!r}")
            channel.purge(queue)  # Unlike an acknowledgement, it is stored when it returns.

    for queue, kind in KINDS.items():
        windowed(bed, kind, queue)
    bed.await_copies("n1")
    only_a_new_message_arrives("first")
    bed["n1"].kill()
    only_a_new_message_arrives("after a failover")
    bed.power_off("n2", "n3")
    bed.start(*ALL)
    only_a_new_message_arrives("after a crash")
    for host in bed:
        host.stop()
    bed.start(*ALL)
    only_a_new_message_arrives("after a restart")


@case(**ONE_NODE, table=KINDS)
def test_only_a_queue_with_the_policy_key_drops_repetitions(bed, kind):
    def copies(name):
        for _ in range(2):
            publish(bed, "n1", name)
        return len(bed.drain("n1", "q"))
    declare(bed, "n1", "q", kind)
    eq(copies("before"), 2)
    set_window(bed, LONG_MS)
    eq(copies("meanwhile"), 1)
    bed.ctl("n1", "clear_policy", "window")
    eq(copies("meanwhile"), 2)


@case(**ONE_NODE)
def test_a_repetition_arrives_after_the_end_of_the_window(bed):
    channel, began = windowed(bed, window_ms=1000), time.monotonic()
    until(lambda: publish(bed, "n1", "m") or ready(channel, "q") == 2, "a repetition arrives", pause=0.1)
    check(time.monotonic() - began >= 1, "a repetition has arrived within the window")


@case(**ONE_NODE)
def test_a_repetition_on_a_new_channel_or_in_a_commit_without_settlements_is_dropped(bed):
    windowed(bed)
    first = confirming(bed)
    second, third = first.conn.channel(), first.conn.channel()
    second.confirm()
    for channel in (first, second):
        eq(channel.publish_confirmed("", "q", "m", named("m")), "ack")
    third.call("tx.select")
    third.publish("", "q", "m", named("m"))
    third.call("tx.commit")
    eq(bed.drain("n1", "q"), ["m"])


@case(**ONE_NODE)
def test_a_channel_may_repeat_its_own_message_until_it_gets_a_nack(bed):
    windowed(bed)
    declare(bed, "n1", "full", {"x-max-length": 0, "x-overflow": "reject-publish"})
    channel = confirming(bed)
    for _ in range(2):
        eq(channel.publish_confirmed("", "q", "m", named("m")), "ack")
    eq(bed.drain("n1", "q"), ["m", "m"])
    eq(channel.publish_confirmed("", "full", "other", PERSISTENT), "nack")
    eq(channel.publish_confirmed("", "q", "m", named("m")), "ack")
    eq(bed.drain("n1", "q"), [], "after the nack")


@case(1, weight=40, long=True, oracle=False)
def test_a_full_window_forgets_its_oldest_fingerprints(bed):
    watcher, channel, batch = windowed(bed, {"x-max-length": 1}), confirming(bed), 1024
    for number in range(MOST_FINGERPRINTS + batch):
        channel.publish("", "q", str(number), named(str(number)))
        while channel.published % batch == 0 and channel.wait("basic.ack").delivery_tag < channel.published:
            pass
    watcher.purge("q")
    publish(bed, "n1", str(number))
    eq(bed.drain("n1", "q"), [], "the newest message")
    publish(bed, "n1", "0")
    eq(bed.drain("n1", "q"), ["0"], "the oldest message")


# -- messages that still arrive --------------------------------------------------------------------


@case(**ONE_NODE)
def test_messages_without_an_id_or_with_other_content_arrive(bed):
    channel = windowed(bed)
    messages = [("m", PERSISTENT), ("m", PERSISTENT), ("m", named("a")), ("m", named("b")),
                ("other", named("a")), ("m", named("a", type="other")),
                ("m", named("a", headers={"attempt": 1})), ("m", named("a", headers={"attempt": 2}))]
    for count, (body, properties) in enumerate(messages, 1):
        eq(confirming(bed).publish_confirmed("", "q", body, properties), "ack")
        eq(ready(channel, "q"), count, f"after {body} with {properties}")


@case(**ONE_NODE, table=KINDS)
def test_a_refused_message_arrives_when_it_is_repeated(bed, kind):
    windowed(bed, {**kind, "x-max-length": 1, "x-overflow": "reject-publish"})
    name = next(name for name in map(str, range(5))
                if confirming(bed).publish_confirmed("", "q", name, named(name)) == "nack")
    bed.drain("n1", "q")
    await_rest(bed, "n1")
    publish(bed, "n1", name)
    eq(bed.drain("n1", "q"), [name])


@case(**ONE_NODE, env=PLUGINS)
def test_equal_dead_letters_arrive_and_so_do_messages_that_are_sent_back(bed):
    channel = windowed(bed, dead_letters_to("dead"))
    windowed(bed, queue="dead")
    publisher = confirming(bed)
    for _ in range(2):
        eq(publisher.publish_confirmed("", "q", "m", named("m")), "ack")
    for _ in range(2):
        channel.nack([channel.get("q") for _ in range(2)][-1].delivery_tag, multiple=True, requeue=False)
        await_lengths(bed, "n1", q=0, dead=2)
        ask(bed, "n1", "POST", "queues/%2F/dead/send-back", {"all": True})
        await_lengths(bed, "n1", q=2, dead=0)


@case(**ONE_NODE)
def test_equal_delayed_messages_arrive(bed):
    channel = windowed(bed)
    channel.exchange("later", "x-delayed-message", {"x-delayed-type": "direct"}, durable=True)
    channel.bind("q", "later", "q")
    for _ in range(2):
        eq(confirming(bed).publish_confirmed("later", "q", "m", named("m", headers={"x-delay": 50})), "ack")
    await_lengths(bed, "n1", q=2)


@case(**ONE_NODE)
def test_equal_results_of_two_jobs_arrive(bed):
    windowed(bed)
    declare(bed, "n1", "jobs")
    fill(bed, "n1", "jobs", 2)
    for worker in [AmqpWorker(bed, "n1") for _ in range(2)]:
        worker.take()
        worker.channel.publish("", "q", "m", named("m"))
        worker.commit()
    eq(bed.drain("n1", "q"), ["m", "m"])


@case(**ONE_NODE)
def test_a_window_that_is_no_positive_number_is_refused(bed):
    for value, kind in itertools.product((0, -1, "soon", True), KINDS.values()):
        with closes(406, "x-deduplication-window"):
            bed.channel("n1").queue_declare("q", durable=True,
                                            arguments={**kind, "x-deduplication-window": value})
        refusal = set_window(bed, value, code=None)
        check(refusal.returncode, "a policy has taken the value", value)
        shows(refusal.text, "deduplication-window")
    windowed(bed, window_ms=1)
    set_window(bed, 1)


@case(**ONE_NODE)
def test_the_order_of_headers_does_not_matter_but_each_of_their_values_does(bed):
    windowed(bed)
    for headers in ({"a": 1, "b": {"c": 2, "d": 3}}, {"b": {"d": 3, "c": 2}, "a": 1},
                    {"a": 1, "b": {"c": 3, "d": 2}}, {"transaction": "1"}, {"transaction": "2"},
                    {"timestamp_in_ms": 1}, {"timestamp_in_ms": 2}):
        eq(confirming(bed).publish_confirmed("", "q", "job", named("job", headers=headers)), "ack")
    eq(len(bed.drain("n1", "q")), 6)


@case(env=PLUGINS, **ONE_NODE)
def test_messages_that_an_operator_moves_away_and_back_arrive(bed):
    windowed(bed)
    declare(bed, "n1", "parked")
    publish(bed, "n1", "job")
    for source, target in (("q", "parked"), ("parked", "q")):
        answer = ask(bed, "n1", "POST", f"queues/%2F/{source}/move", {"all": True, "target": target})
        eq(answer.json["moved"], 1)
    eq(bed.drain("n1", "q"), ["job"])


@case(**ONE_NODE)
def test_a_retry_arrives_although_its_transaction_is_not_atomic(bed):
    windowed(bed)
    declare(bed, "n1", "audit", {"x-queue-type": "stream"})
    publish(bed, "n1", "job")
    worker = AmqpWorker(bed, "n1", "q")
    worker.take()
    worker.channel.publish("", "q", "job", named("job"))
    worker.commit("audit")
    await_lengths(bed, "n1", q=1)


@case(**ONE_NODE)
def test_amqp10_messages_are_compared_by_all_their_sections_in_any_order_of_a_map(bed):
    windowed(bed)
    for subject, fields in (("12", {"a": 1, "b": 2}), ("12", {"b": 2, "a": 1}), ("21", {"a": 1, "b": 2}),
                            ("12", {"a": 2, "b": 1})):
        client = amqp10(bed, "n1")
        payload = message(b"job", properties={"message_id": "job", "subject": subject},
                          application=fields)
        eq(client.publish(client.sender("/queues/q"), payload).kind, "accepted")
    eq(len(bed.drain("n1", "q")), 3)
