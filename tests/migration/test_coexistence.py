"""Applications on either broker work as usual while a migration runs."""

import pika

from applications import Consumer, Publisher, fill, numbers_in, take_all
from bed import long_test
from harness import eq, has, until


def open_channel(bed, broker):
    channel = broker.channel()
    bed.undo.callback(lambda: channel.connection.is_open and channel.connection.close())
    return channel


def test_a_gradual_start_moves_a_queue_for_its_consumer_by_name_or_at_the_end(bed):
    with (channel := bed.old.channel()).connection:
        for name in ("consumed", "named@home", "last"):
            channel.queue_declare(name, durable=True)
            fill(channel, name, range(10))
    has(bed.migrate("plan").partition("drained at once")[2], "queue 'last'")
    bed.migrate("start", "--gradual")
    bed.await_status(lambda s: [row["state"] for row in s["queues"]] == ["stays on old"] * 3, "the counts")
    consumer = Consumer(bed, bed.new, "consumed")
    has(bed.migrate("move", code=64), "needs the name of a queue")
    bed.migrate("move", "named@home")
    until(lambda: len(consumer.numbers) == bed.new.ready("named@home") == 10, "two queues")
    eq(bed.old.ready("last"), 10)
    bed.migrate("finish")
    eq(numbers_in(bed.new, "last"), list(range(10)))


def test_a_binding_with_a_void_value_matches_any_value_on_both_brokers(bed):
    for name, home, away in (("on old", bed.old, bed.new), ("on new", bed.new, bed.old)):
        with (channel := home.channel()).connection:
            channel.queue_declare(name, durable=True)
            channel.queue_bind(name, "amq.headers", "", {name: None})
        if home is bed.old:
            bed.migrate("start")
        until(lambda: name in str(away.api("GET", "exchanges/%2F/amq.headers/bindings/source")), "the copy")
        with (channel := away.channel()).connection:
            channel.confirm_delivery()
            channel.basic_publish("amq.headers", "", b"1", pika.BasicProperties(headers={name: 7}), True)
    eq(bed.answer("finish")["differences"], [])


def test_an_exclusive_consumer_is_named_and_changes_over_without_a_refusal(bed):
    old, got = open_channel(bed, bed.old), []
    old.queue_declare("q", durable=True)
    old.basic_consume("q", lambda *delivery: got.append(delivery), auto_ack=True, exclusive=True)
    until(lambda: "exclusive consumer" in str(bed.answer("plan")["exclusive"]), "the statistics", pause=1)
    bed.migrate("start", "--gradual")
    new = open_channel(bed, bed.new)
    new.basic_publish("", "q", b"1")
    until(lambda: old.connection.sleep(0.1) or got, "the message")
    old.close()
    new.basic_consume("q", print, exclusive=True)


def test_queues_take_turns_if_there_are_fewer_channels_than_queues(bed):
    bed.new = bed.warren("new", config="channel_max = 6\n")
    old, names, served = open_channel(bed, bed.old), [f"q{n}" for n in range(15)], set()
    for name in names:
        old.queue_declare(name, durable=True)
        old.basic_consume(name, lambda _, method, *rest: served.add(method.routing_key), auto_ack=True)
    bed.migrate("start")
    new = open_channel(bed, bed.new)
    for name in names:
        new.basic_publish("", name, b"1")
    until(lambda: old.connection.sleep(0.1) or len(served) == len(names), "all queues", 90)
    eq(bed.answer("status")["duplicates"], 0)


@long_test
def test_queues_and_streams_leave_room_below_a_limit_of_connections(bed):
    old = open_channel(bed, bed.old)
    for n in range(32):
        old.queue_declare(f"q{n}", durable=True, arguments={"x-queue-type": "stream"} if n % 2 else {})
        fill(old, f"q{n}", range(2))
    bed.old.api("PUT", "vhost-limits/%2F/max-connections", {"value": 12})
    bed.undo.callback(bed.old.api, "DELETE", "vhost-limits/%2F/max-connections")
    has(bed.migrate("start"), "raise its max-connections")
    bed.await_moved(64)
    for _ in range(3):
        open_channel(bed, bed.old)


@long_test
def test_a_queue_that_refuses_large_messages_does_not_stop_the_others(bed):
    with (channel := bed.old.channel()).connection:
        for name in ("full", "free"):
            channel.queue_declare(name, durable=True)
    bed.migrate("start", "--gradual")
    limit = {"max-length": 0, "overflow": "reject-publish"}
    bed.old.api("PUT", "policies/%2F/full", {"pattern": "^full$", "definition": limit})
    fill(open_channel(bed, bed.new), "full", range(50), size=1 << 20)
    bed.await_status(lambda s: "refuses messages" in str(s["obstacles"]), "the refusal")
    consumer = Consumer(bed, bed.old, "free")
    Publisher(bed, bed.new, "", "free")
    until(lambda: len(consumer.numbers) > 100, "the other queue", 90)
    bed.old.api("DELETE", "policies/%2F/full")
    until(lambda: bed.old.ready("full") >= 50, "the large messages", 90)
    eq(len(take_all(bed.old, "full")), 50)
