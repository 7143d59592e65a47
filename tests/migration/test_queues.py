"""The messages of classic and quorum queues."""

import datetime
import decimal
import time

import pika

from applications import PERSISTENT, QUORUM, Consumer, Publisher, fill, numbers_in, take_all
from bed import long_test, losses_in
from brokers import USER
from harness import eq, has, until

EVERY_PROPERTY = dict(
    content_type="text/plain", content_encoding="gzip", delivery_mode=2, correlation_id="c", reply_to="r",
    expiration="86400000", message_id="m", timestamp=1234567, type="t", user_id=USER, app_id="a",
    headers={"text": "ü", "list": [1, None], "table": {"bytes": b"\0\xff"}, "price": decimal.Decimal("1.5"),
             "day": datetime.datetime(2020, 1, 2), "CC": ["other"]})
KINDS = {"classic": dict(durable=True), "quorum": dict(durable=True, arguments=QUORUM), "transient": {},
         "auto-delete": dict(durable=True, auto_delete=True),
         "single": dict(durable=True, arguments={**QUORUM, "x-single-active-consumer": True}),
         "priority ü/%": dict(durable=True, arguments={"x-max-priority": 5})}


def fill_each_kind(old):
    """Each queue has a twin with the same messages, which shows what the old broker would have delivered."""
    channel = old.channel()
    with channel.connection:
        channel.confirm_delivery()
        channel.exchange_declare("events", "topic", durable=True)
        channel.queue_declare("dies", arguments={"x-dead-letter-exchange": "events", "x-message-ttl": 0})
        names = [kind + end for kind in KINDS for end in ("", " twin")]
        for name in names:
            channel.queue_declare(name, **KINDS[name.removesuffix(" twin")])
            channel.queue_bind(name, "events", "#")
        for n in range(12):
            channel.basic_publish("events", f"key.{n}", bytes([n]) * n ** 5,
                                  pika.BasicProperties(priority=n % 4, **EVERY_PROPERTY))
        channel.basic_publish("events", "", b"bare")
        channel.basic_publish("", "dies", b"dead letter")
        for name in names:
            until(lambda: channel.queue_declare(name, passive=True).method.message_count == 14,
                  "the dead letter")
            for _ in range(0 if name.startswith("single") else 2):
                channel.basic_nack(channel.basic_get(name)[0].delivery_tag)
                until(lambda: channel.queue_declare(name, passive=True).method.message_count == 14,
                      "the return")
    return {kind: take_all(old, kind + " twin") for kind in KINDS}


def test_messages_arrive_as_the_old_broker_would_have_delivered_them(bed):
    expected = fill_each_kind(bed.old)
    assert any(message.get("headers", {}).get("x-delivery-count") for message in expected["quorum"])
    bed.migrate("start")
    account = bed.await_moved(14 * len(KINDS)) and bed.answer("finish")
    eq(losses_in(account), [])
    eq([account[key] for key in ("phase", "moved", "duplicates", "differences")],
       ["finished", 14 * len(KINDS), 0, []])
    for kind, messages in expected.items():
        eq(bed.old.ready(kind), 0, kind)
        for got, wanted in zip(take_all(bed.new, kind), messages, strict=True):
            assert got.pop("body") == wanted.pop("body"), (kind, got, wanted)
            eq(got, wanted, kind)


def test_back_returns_each_message_to_its_own_queue_with_its_routing_key(bed):
    expected = fill_each_kind(bed.old)
    bed.migrate("start")
    bed.await_moved(14 * len(KINDS))
    bed.migrate("finish")
    channel = bed.new.channel()
    with channel.connection:
        channel.queue_declare("declared later", durable=True, arguments=QUORUM)
        fill(channel, "declared later", range(3000))
    has(bed.migrate("back", code=65), "needs the old broker's address")
    eq(bed.answer("back", login=True)["phase"], "returned")
    eq(numbers_in(bed.old, "declared later"), list(range(3000)))
    for kind, messages in expected.items():
        eq(bed.new.ready(kind), 0, kind)
        for got, wanted in zip(take_all(bed.old, kind), messages, strict=True):
            assert got["body"] == wanted["body"], kind
            unkept = {"exchange": None, "redelivered": None, "body": None}
            eq(got | unkept, wanted | unkept, kind)
        if kind == "auto-delete":
            continue  # The queue and its exchange have ended with the consumer.
        with (channel := bed.old.channel()).connection:
            channel.confirm_delivery()
            channel.basic_publish(got["exchange"], "key", b"retry", mandatory=True)
        eq([message["body"] for message in take_all(bed.old, kind)], [b"retry"], kind)
        bed.old.api("DELETE", "exchanges/%2F/" + got["exchange"])
    assert "warren.migration" not in str(bed.old.api("GET", "definitions"))


def test_a_waiting_retry_keeps_its_route_its_history_and_its_remaining_time(bed):
    hour = 3_600_000
    channel = bed.old.channel()
    with channel.connection:
        channel.confirm_delivery()
        channel.queue_declare("work", durable=True, arguments={"x-dead-letter-exchange": "amq.fanout"})
        channel.queue_declare("retry", durable=True,
                              arguments={"x-dead-letter-exchange": "amq.direct", "x-message-ttl": hour})
        channel.queue_bind("work", "amq.direct", "job")
        channel.queue_bind("retry", "amq.fanout")
        ages = {b"young": 0, b"impossible": 2 * hour}
        channel.basic_publish("amq.direct", "job", b"rejected", PERSISTENT)
        channel.basic_reject(channel.basic_get("work")[0].delivery_tag, requeue=False)
        channel.queue_declare("aged", durable=True, arguments={"x-message-ttl": hour})
        for body, age in {b"old": hour // 2, **ages}.items():
            stamp = {"timestamp_in_ms": int(time.time() * 1000) - age}
            channel.basic_publish("", "aged", body, pika.BasicProperties(headers=stamp))
    bed.migrate("start")
    bed.await_moved(4)
    for queue, ttl in (("aged", hour // 4), ("retry", 1)):
        bed.new.ctl("set_policy", queue, f"^{queue}$", f'{{"message-ttl": {ttl}}}')
    until(lambda: bed.new.ready("work") == 1 and bed.new.ready("aged") == 2, "the expiries")
    eq([message["body"] for message in take_all(bed.new, "aged")], list(ages))
    retried, = take_all(bed.new, "work")
    eq([(death["queue"], death["reason"], death["exchange"]) for death in retried["headers"]["x-death"]],
       [("retry", "expired", "amq.fanout"), ("work", "rejected", "amq.direct")])


def await_flow(publisher, consumer):
    later = publisher.next + 5
    until(lambda: later in consumer.numbers, f"message {later} at the {consumer.name}")


def test_publishers_and_consumers_change_over_in_either_order(bed):
    names = ("publisher first", "consumer first")
    channel = bed.old.channel()
    with channel.connection:
        for name in names:
            channel.queue_declare(name, durable=True)
            channel.queue_bind(name, "amq.topic", name + ".*")
    pairs = [(Publisher(bed, bed.old, "amq.topic", name + ".key"), Consumer(bed, bed.old, name))
             for name in names]
    for pair in pairs:
        await_flow(*pair)
    bed.migrate("start")
    status = bed.await_status(lambda s: {c["name"] for c in s["clients"]}
                              == {a.name for p in pairs for a in p}
                              and all(row["old_consumers"] for row in s["queues"]), "the clients")
    eq(status["moved"], 0, "messages that were taken from consumers of the old broker")
    for step in range(2):
        for index, pair in enumerate(pairs):
            pair[(index + step) % 2].broker = bed.new
            await_flow(*pair)
        if step == 0:
            has(bed.migrate("finish", code=70),
                "(consumer of publisher first) of user 'admin' uses the old broker")
    eq(bed.answer("finish")["duplicates"], 0)
    for publisher, consumer in pairs:
        publisher.stop()
        until(lambda: len(consumer.numbers) >= len(publisher.confirmed), "the last messages")
        eq((sorted(consumer.numbers), consumer.keys), (publisher.confirmed, {publisher.target[1]}))


def test_queues_that_are_declared_during_the_migration_get_the_messages_of_both_sides(bed):
    bed.migrate("start")
    for name, home, away in (("on new", bed.new, bed.old), ("on old", bed.old, bed.new)):
        channel = home.channel()
        with channel.connection:
            channel.queue_declare(name, auto_delete=True)
            channel.queue_bind(name, "amq.direct", name)
        consumer, publisher = Consumer(bed, home, name), Publisher(bed, away, "amq.direct", name)
        until(lambda: len(consumer.numbers) > 50, f"messages for the queue {name}")
        consumer.stop()
        until(lambda: name not in [row["name"] for row in away.api("GET", "queues")], "the end of its twin")
        publisher.stop()


def test_a_full_queue_of_the_old_broker_costs_no_returning_message(bed):
    channel = bed.old.channel()
    with channel.connection:
        channel.queue_declare("q", durable=True, arguments={**QUORUM, "x-delivery-limit": 1})
        fill(channel, "q", range(50))
    bed.migrate("start")
    bed.await_moved(50)
    limit = {"max-length": 5, "overflow": "reject-publish"}
    bed.old.api("PUT", "policies/%2F/full", {"pattern": "^q$", "definition": limit})
    channel = bed.new.channel()
    with channel.connection:
        bed.new.ctl("migrate", "back", "--timeout", "3", check=False)
        bed.await_status(lambda s: s["returned"] >= 5, "the first messages")
        fill(channel, "q", range(50, 100))
        bed.await_status(lambda s: "refuses messages" in str(s["obstacles"]), "the refusal")
    consumer = Consumer(bed, bed.old, "q")
    bed.await_status(lambda s: s["phase"] == "returned", "the end")
    until(lambda: len(consumer.numbers) >= 100, "all messages")
    eq(sorted(consumer.numbers), list(range(100)))


def test_a_backlog_keeps_its_order_on_the_way_into_a_queue_that_refuses_publishes(bed):
    limits = {"count": ({}, {"max-length": 100}), "bytes": ({}, {"max-length-bytes": 10_000}),
              "quorum": (QUORUM, {"max-length": 100})}
    with (channel := bed.old.channel()).connection:
        for name, (arguments, _) in limits.items():
            channel.queue_declare(name, durable=True, arguments=arguments)
    bed.migrate("start")
    bed.migrate("finish")
    with (channel := bed.new.channel()).connection:
        for name, (_, limit) in limits.items():
            fill(channel, name, range(1000), size=100)
            definition = {**limit, "overflow": "reject-publish"}
            bed.old.api("PUT", "policies/%2F/" + name, {"pattern": name, "definition": definition})
    until(lambda: all(row.get("policy") for row in bed.old.api("GET", "queues")), "the policies")
    consumers = {name: Consumer(bed, bed.old, name) for name in limits}
    bed.migrate("back", login=True)
    until(lambda: all(len(each.numbers) >= 1000 for each in consumers.values()), "all messages")
    eq([name for name, each in consumers.items() if each.numbers != list(range(1000))], [])


def go_back_to_a_queue_that_makes_dead_letters(bed, limit):
    """Each broker has four messages of one byte, and the old one has room for only one more."""
    channel = bed.old.channel()
    with channel.connection:
        channel.queue_declare("dead", durable=True)
        channel.queue_declare("q", durable=True, arguments={
            limit: 5, "x-overflow": "reject-publish-dlx", "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": "dead"})
    bed.migrate("start")
    bed.migrate("finish")
    for broker, numbers in ((bed.old, range(4)), (bed.new, range(4, 8))):
        channel = broker.channel()
        with channel.connection:
            channel.confirm_delivery()
            for number in numbers:
                channel.basic_publish("", "q", b"%d" % number, PERSISTENT)
    bed.migrate("back", "--timeout", "1", login=True, code=75)
    bed.await_status(lambda s: s["returned"] == 1 and "full" in str(s["obstacles"]), "the full queue")
    consumer = Consumer(bed, bed.old, "q")
    account = bed.await_status(lambda s: s["phase"] == "returned", "the end")
    until(lambda: len(consumer.numbers) >= 8, "all messages")
    eq(consumer.numbers, list(range(8)))
    return account


def test_a_return_to_a_full_queue_makes_no_dead_letters(bed):
    go_back_to_a_queue_that_makes_dead_letters(bed, "x-max-length")
    eq(bed.old.ready("dead"), 0)


def test_dead_letters_that_a_limit_of_bytes_makes_of_returning_messages_are_counted(bed):
    account = go_back_to_a_queue_that_makes_dead_letters(bed, "x-max-length-bytes")
    assert 0 < bed.old.ready("dead") <= account["duplicates"], (bed.old.ready("dead"), account)


@long_test
def test_a_thousand_queues_and_large_messages_share_the_lanes(bed):
    channel = bed.old.channel()
    with channel.connection:
        for n in range(1000):
            channel.queue_declare(f"q{n}", durable=True)
            fill(channel, f"q{n}", range(10), size=10 << 20 if n == 0 else 0)
    bed.migrate("start")
    bed.await_status(lambda s: s["moved"] == 10_000, "all messages", timeout=600)
    eq(bed.answer("finish")["queue_count"], 1000)
    for n in range(0, 1000, 37):
        eq(numbers_in(bed.new, f"q{n}"), list(range(10)))
