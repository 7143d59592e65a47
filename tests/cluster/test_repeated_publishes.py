"""A queue with a deduplication window confirms and drops a publish that repeats an earlier one."""

import itertools
import json
import operator
import re
import time

from harness import case, check, closes, eq, shows, until
from jobs import (KINDS, ONE_COPY, PERSISTENT, PLUGINS, AmqpWorker, await_lengths, await_rest,
                  dead_letters_to, declare, fill, ready, wire)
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


def stamp():
    """The headers that a tracer gives to one attempt."""
    return {"traceparent": f"span-{next(RECEIPTS)}", "X-B3-SpanId": str(next(RECEIPTS))}


def confirming(bed, node="n1"):
    channel = wire(bed, node)
    channel.confirm()
    return channel


def publish(bed, node, name, queue="q"):
    """Like the next three functions, it publishes on a new connection. The name is both id and body."""
    eq(confirming(bed, node).publish_confirmed("", queue, name, named(name, headers=stamp())), "ack")


def publish_amqp10(bed, node, name, queue):
    client = amqp10(bed, node)
    payload = message(name.encode(), header={"durable": True}, properties={"message_id": name},
                      application=stamp())
    eq(client.publish(client.sender(f"/queues/{queue}"), payload).kind, "accepted")


def publish_stomp(bed, node, name, queue):
    """Libraries number their receipts, so a repetition asks for another one."""
    client = stomp(bed, node)
    client.send("SEND", {"destination": f"/amq/queue/{queue}", "persistent": "true", "amqp-message-id": name,
                         "receipt": next(RECEIPTS), **stamp()}, name)
    client.expect("RECEIPT")


def publish_http(bed, node, name, queue):
    request = {"routing_key": queue, "payload": name, "payload_encoding": "string",
               "properties": named(name, headers=stamp())}
    eq(ask(bed, node, "POST", "exchanges/%2F/amq.default/publish", request).json, {"routed": True})


PUBLISHERS = {"amqp": publish, "amqp10": publish_amqp10, "stomp": publish_stomp, "http": publish_http}


def windowed(bed, arguments=None, queue="q", window_ms=LONG_MS):
    return declare(bed, "n1", queue, {"x-deduplication-window": window_ms, **(arguments or {})})


def delayed(bed):
    channel = windowed(bed)
    channel.exchange("later", "x-delayed-message", {"x-delayed-type": "direct"}, durable=True)
    channel.bind("q", "later", "q")
    return channel


def fingerprint_memory(bed, node):
    """The use and the share in megabytes."""
    text = bed.ctl(node, "memory_breakdown", "--unit", "mb", tool="rabbitmq-diagnostics").text
    line = next(line for line in text.splitlines() if "fingerprints uses" in line)
    return [float(number) for number in re.findall(r"\d+(?:\.\d+)?", line)][:2]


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
    set_window(bed, str(LONG_MS))  # as Puppet sends it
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
def test_a_channel_that_repeats_its_own_message_stores_it_once(bed):
    windowed(bed)
    channel = confirming(bed)
    for _ in range(5):
        channel.publish("", "q", "m", named("m"))
    eq(channel.wait_confirms()[1], set(), "refused messages")
    eq(channel.publish_confirmed("", "q", "m", named("m")), "ack")
    eq(channel.publish_confirmed("", "q", "other", named("m")), "ack")
    said = bed.ctl("n1", "explain", "queue", "q", code=None).text
    shows(said, "has dropped 5 repetitions")
    shows(said, "1 messages had the message_id of an earlier one")
    eq(bed.drain("n1", "q"), ["m", "other"])


@case(**ONE_NODE)
def test_a_repetition_is_refused_together_with_its_original(bed):
    windowed(bed, {"x-max-length": 0, "x-overflow": "reject-publish"})
    channel = confirming(bed)
    for _ in range(50):
        channel.publish("", "q", "m", named("m"))
    eq(channel.wait_confirms()[0], set(), "confirmed messages")


@case(**ONE_NODE)
def test_a_repetition_with_another_direct_reply_address_is_dropped(bed):
    windowed(bed)
    for _ in range(2):
        channel = confirming(bed)
        channel.consume("amq.rabbitmq.reply-to", no_ack=True)
        eq(channel.publish_confirmed("", "q", "m", named("m", reply_to="amq.rabbitmq.reply-to")), "ack")
    eq(bed.drain("n1", "q"), ["m"])


@case(**ONE_NODE, env=PLUGINS)
def test_a_repetition_through_an_exchange_that_delays_is_dropped(bed):
    channel = delayed(bed)
    for name in ("m", "m", "last"):
        properties = named(name, headers={"x-delay": 50, **stamp()})
        eq(confirming(bed).publish_confirmed("later", "q", name, properties), "ack")
        client = stomp(bed, "n1")
        client.send("SEND", {"destination": "/exchange/later/q", "amqp-message-id": name, "x-delay": 50,
                             "receipt": next(RECEIPTS)}, name + " of STOMP")
        client.expect("RECEIPT")
    until(lambda: ready(channel, "q") >= 4, "the messages are due")
    eq(bed.drain("n1", "q"), ["m", "m of STOMP", "last", "last of STOMP"])


@case(1, weight=8, oracle=False, conf="total_memory_available_override_value = 256MiB")
def test_the_fingerprints_of_many_queues_keep_to_their_share(bed):
    channel = confirming(bed)
    for number in range(400):
        channel.declare(f"q{number}", {"x-deduplication-window": LONG_MS, "x-max-length": 0}, durable=True)
        channel.bind(f"q{number}", "amq.fanout", "")
    for number in range(1000):
        channel.publish("amq.fanout", "", "m", named(str(number)))
        while channel.published % 50 == 0 and channel.wait("basic.ack").delivery_tag < channel.published:
            pass
    until(lambda: 0 < operator.truediv(*fingerprint_memory(bed, "n1")) <= 1, "the use is within the share",
          last=lambda: fingerprint_memory(bed, "n1"))


@case(weight=4, oracle=False)
def test_each_copy_counts_its_fingerprints_until_the_window_ends(bed):
    declare(bed, "n1", "q", {"x-max-length": 0})
    bed.await_copies("n1")
    set_window(bed, LONG_MS)
    channel, count = confirming(bed), 5000
    for number in range(count):
        channel.publish("", "q", "m", named(str(number)))
    eq(channel.wait_confirms()[1], set(), "refused messages")
    until(lambda: all(fingerprint_memory(bed, node)[0] >= 0.1 for node in ALL), "24 bytes count for each")
    bed.ctl("n1", "clear_policy", "window")
    until(lambda: all(fingerprint_memory(bed, node)[0] < 0.05 for node in ALL), "the memory is free")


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
    publish(bed, "n1", "m")
    worker = confirming(bed)
    job = worker.get("q")
    eq(worker.publish_confirmed("", "q", "m", named("m")), "ack")
    worker.nack(job.delivery_tag, requeue=True)
    until(lambda: ready(channel, "q") == 2, "the job has returned")
    for _ in range(2):
        channel.nack([channel.get("q") for _ in range(2)][-1].delivery_tag, multiple=True, requeue=False)
        await_lengths(bed, "n1", q=0, dead=2)
        ask(bed, "n1", "POST", "queues/%2F/dead/send-back", {"all": True})
        await_lengths(bed, "n1", q=2, dead=0)


def take(channel, queue="q"):
    return until(lambda: channel.get(queue), f"{queue} has a job")


@case(weight=4, oracle=False, table=KINDS)
def test_a_job_that_a_worker_publishes_again_arrives_once_also_after_a_failover(bed, kind):
    windowed(bed, kind)
    bed.await_copies("n1")
    publish(bed, "n2", "job")
    worker = wire(bed, "n2")
    for attempt in range(4):
        job = take(worker)
        worker.ack(job.delivery_tag)
        if attempt == 2:
            bed["n1"].kill()
            bed.await_leaders("n2")
        for _ in range(2):
            eq(confirming(bed, "n3").publish_confirmed("", "q", job.body, job.props), "ack")
        publish(bed, "n3", "job")
        await_lengths(bed, "n2", q=1)


@case(**ONE_NODE, table={"at_once": "", "delayed": "later"})
def test_a_job_arrives_whose_worker_builds_its_properties_anew(bed, exchange):
    delayed(bed)
    worker, properties = confirming(bed), named("job", headers={"x-delay": 10})
    eq(worker.publish_confirmed(exchange, "q", "job", properties), "ack")
    for _ in range(3):
        job = take(worker)
        eq(worker.publish_confirmed(exchange, "q", "job", properties), "ack")
        worker.ack(job.delivery_tag)
    await_rest(bed, "n1")
    await_lengths(bed, "n1", q=1)


@case(**ONE_NODE)
def test_a_job_arrives_whose_worker_holds_many_deliveries_of_another_queue(bed):
    count = 1500
    windowed(bed)
    declare(bed, "n1", "other")
    fill(bed, "n1", "other", count)
    publish(bed, "n1", "job")
    worker = confirming(bed)
    worker.qos(count)
    worker.consume("other")
    for _ in range(count):
        worker.delivery()
    take(worker)
    eq(worker.publish_confirmed("", "q", "job", named("job")), "ack")
    eq(ready(worker, "q"), 1)


@case(**ONE_NODE)
def test_a_shovel_of_amqp10_is_known_by_its_container_id(bed):
    windowed(bed)
    publish_amqp10(bed, "n1", "job", "q")
    payload = message(b"job", header={"durable": True}, properties={"message_id": "job"})
    for name, wanted in (("application", 1), ("Shovel back", 2), ("Shovel back", 2)):
        client = amqp10(bed, "n1", container_id=name)
        eq(client.publish(client.sender("/queues/q"), payload).kind, "accepted")
        eq(ready(wire(bed, "n1"), "q"), wanted, name)


@case(**ONE_NODE, env=PLUGINS)
def test_a_job_arrives_that_a_worker_of_amqp10_or_stomp_publishes_again(bed):
    windowed(bed)
    publish_amqp10(bed, "n1", "job", "q")
    client = amqp10(bed, "n1")
    receiver = client.receiver("/queues/q")
    for _ in range(3):
        job = client.receive(receiver)
        client.settle(job)
        other = amqp10(bed, "n1")
        eq(other.publish(other.sender("/queues/q"), job.payload).kind, "accepted")
    client.settle(client.receive(receiver))
    client.detach(receiver)
    publish_stomp(bed, "n1", "text", "q")
    client = stomp(bed, "n1")
    client.call("SUBSCRIBE", {"destination": "/amq/queue/q", "id": "jobs"})
    for _ in range(3):
        job = client.expect("MESSAGE")
        kept = {name: job[name] for name in ("persistent", "amqp-message-id", "x-delivery-mark")}
        stomp(bed, "n1").call("SEND", {"destination": "/amq/queue/q", **kept}, job.body)
    eq(client.expect("MESSAGE").body, b"text")


@case(**ONE_NODE, table={"at_once": "", "delayed": "later"})
def test_a_shovel_brings_back_a_job_that_was_parked_without_its_mark(bed, exchange):
    channel, properties = delayed(bed), named("job", headers={"x-delay": 10})
    declare(bed, "n1", "parked")
    eq(confirming(bed).publish_confirmed(exchange, "q", "job", properties), "ack")
    channel.ack(take(channel).delivery_tag)
    await_lengths(bed, "n1", q=0)
    eq(confirming(bed).publish_confirmed("", "parked", "job", properties), "ack")
    uri = "amqp://guest:guest@127.0.0.1"
    target = {"dest-exchange": exchange, "dest-exchange-key": "q"} if exchange else {"dest-queue": "q"}
    bed.ctl("n1", "set_parameter", "shovel", "back",
            json.dumps({"src-uri": uri, "src-queue": "parked", "dest-uri": uri, **target}))
    await_lengths(bed, "n1", q=1, parked=0)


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
    wire(bed, "n1").declare("audit", exclusive=True)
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


# -- the keys of a queue that deduplicates by a header ---------------------------------------------

BY_HEADER = {"x-message-deduplication": True}
KEYED = {**PERSISTENT, "headers": {"x-deduplication-header": "report"}}


@case(**ONE_NODE, table={"atomic": [], "not_atomic": ["audit"]})
def test_a_commit_frees_the_key_of_the_job_that_it_settles(bed, further_targets):
    declare(bed, "n1", "q", BY_HEADER)
    wire(bed, "n1").declare("audit", exclusive=True)
    eq(confirming(bed).publish_confirmed("", "q", "job", KEYED), "ack")
    worker = AmqpWorker(bed, "n1", "q")
    for _ in range(3):
        worker.take()
        eq(confirming(bed).publish_confirmed("", "q", "duplicate", KEYED), "ack")
        worker.channel.publish("", "q", "job", KEYED)
        worker.commit(*further_targets)
    eq(worker.take(), "job")
    await_lengths(bed, "n1", q=1)


@case(weight=3, oracle=False)
def test_a_key_is_free_while_its_dead_letter_waits_also_under_the_next_leader(bed):
    declare(bed, "n1", "dead", ONE_COPY)
    declare(bed, "n1", "q", {**BY_HEADER, **dead_letters_to("dead")})
    bed.await_copies("n1")
    worker = confirming(bed, "n2")
    eq(worker.publish_confirmed("", "q", "first", KEYED), "ack")
    job = take(worker)
    bed["n1"].kill()
    for body in ("second", "third"):
        worker.nack(job.delivery_tag, requeue=False)
        eq(worker.publish_confirmed("", "q", body, KEYED), "ack")
        job = take(worker)
        eq(job.body.decode(), body)
