"""Streams over AMQP 0-9-1."""

import json
import time

from amqp_wire import Typed, WaitTimeout
from harness import case, closes_channel, closes_connection, count, eq, has, until, until_count

STREAM = {"x-queue-type": "stream"}


def _stream(env, messages=10, arguments=None):
    """A stream with so many messages, confirmed one by one; its name and a channel."""
    ch, q = env.ch(), env.name()
    ch.declare(q, durable=True, arguments={**STREAM, **(arguments or {})})
    env.undo(lambda: env.ch().delete(q))
    ch.confirm()
    for number in range(messages):
        ch.publish_confirmed("", q, str(number))
    return q, ch


def _read(env, q, at, prefetch=10, quiet=0.3, expected=1, **arguments):
    """Channel, tag and deliveries of a reader that acknowledges nothing.

    The first `expected` deliveries are awaited. After them, a pause of `quiet` seconds ends the reading.
    """
    ch = env.ch()
    ch.qos(prefetch)
    ch.consume(q, "reader", arguments={"x-stream-offset": at, **arguments})
    got = ch.deliveries(expected)
    while True:
        try:
            got.append(ch.delivery(timeout=quiet))
        except WaitTimeout:
            return ch, got


def _numbers(got):
    return [int(m.body) for m in got]


@case()
def test_reading_removes_nothing(env):
    q, ch = _stream(env)
    for _ in range(2):
        _, got = _read(env, q, "first", prefetch=100, expected=10)
        eq(_numbers(got), list(range(10)))
        eq([m.headers["x-stream-offset"] for m in got], list(range(10)))
        eq({m.redelivered for m in got}, {False})
    until_count(ch, q, 10)


STARTS = {"first": ("first", range(10)), "last": ("last", [9]), "number": (4, range(4, 10)),
          "negative": (-3, range(10)), "age": ("1h", range(10))}


@case(table=STARTS)
def test_readers_begin_where_they_say(env, start):
    q, _ = _stream(env)
    _, got = _read(env, q, start[0], prefetch=100, expected=len(start[1]))
    eq(_numbers(got), list(start[1]))


@case(table={"next": {"x-stream-offset": "next"}, "none": {}, "beyond": {"x-stream-offset": 10}})
def test_readers_of_new_messages(env, arguments):
    q, ch = _stream(env)
    reader = env.ch()
    reader.qos(10)
    reader.consume(q, "reader", arguments=arguments)
    reader.nothing()
    ch.publish_confirmed("", q, "10")
    eq(reader.delivery().body, b"10")


@case(oracle=False, reason="3.10.8 ends the connection with 541")
def test_an_unreadable_offset_is_named(env):
    q, _ = _stream(env, 0)
    ch = env.ch()
    ch.qos(10)
    with closes_channel(406, "PRECONDITION_FAILED - .*x-stream-offset.*'bogus'", (60, 20)):
        ch.consume(q, arguments={"x-stream-offset": "bogus"})


@case(table={"none": lambda ch: None, "channel-wide": lambda ch: ch.qos(10, global_=True)})
def test_a_reader_needs_a_prefetch_of_its_own(env, qos):
    q, _ = _stream(env, 0)
    ch = env.ch()
    qos(ch)
    with closes_channel(406, "PRECONDITION_FAILED - consumer prefetch count is not set for 'queue", (60, 20)):
        ch.consume(q)


@case()
def test_no_automatic_acknowledgement(env):
    q, _ = _stream(env, 0)
    ch = env.ch()
    ch.qos(10)
    with closes_connection(540, "NOT_IMPLEMENTED - automatic acknowledgement not supported by stream queues"):
        ch.consume(q, no_ack=True)


@case(oracle=False, reason="RabbitMQ 3.10 closes the connection; 4.2 takes it for an acknowledgement",
      table={"nack": lambda ch, tag: ch.nack(tag), "reject": lambda ch, tag: ch.reject(tag, requeue=False)})
def test_a_rejection_makes_room(env, refuse):
    q, _ = _stream(env, 2)
    ch, got = _read(env, q, "first", prefetch=1)
    refuse(ch, got[0].delivery_tag)
    eq(_numbers([ch.delivery()]), [1])


@case()
def test_an_acknowledgement_makes_room(env):
    q, _ = _stream(env)
    ch, got = _read(env, q, "first", prefetch=3, expected=3)
    eq(_numbers(got), [0, 1, 2])
    ch.ack(got[2].delivery_tag)
    eq(_numbers([ch.delivery()]), [3])
    ch.nothing()
    ch.ack(got[1].delivery_tag, multiple=True)
    eq(_numbers(ch.deliveries(2)), [4, 5])


@case(table={"get": lambda ch, q: ch.get(q), "purge": lambda ch, q: ch.purge(q)})
def test_a_stream_refuses_what_only_queues_support(env, call):
    q, _ = _stream(env, 1)
    with closes_connection(540, "NOT_IMPLEMENTED"):
        call(env.ch(), q)


@case(oracle=False, reason="3.10.8 has segments of 500 MB whatever the limit, unless they are set")
def test_old_segments_go(env):
    q, ch = _stream(env, 0, {"x-max-length-bytes": 300_000, "x-stream-max-segment-size-bytes": 100_000})
    for _ in range(100):
        ch.publish("", q, b"x" * 10_000)
    ch.wait_confirms()
    until(lambda: count(ch, q) <= 31, "a shorter stream")
    _, got = _read(env, q, "first", prefetch=1)
    assert got[0].headers["x-stream-offset"] >= 69, got[0]


@case()
def test_messages_come_back_as_published(env):
    q, ch = _stream(env, 0)
    props = {"content_type": "text/x", "correlation_id": "c", "headers": {"a": 1, "b": "x"}, "priority": 3}
    large = b"x" * 1_000_000
    for body in (b"small", b"", large):
        ch.publish_confirmed("", q, body, props)
    _, got = _read(env, q, "first", expected=3)
    eq([m.body for m in got], [b"small", b"", large])
    for number, m in enumerate(got):
        eq(m.headers, {"a": 1, "b": "x", "x-stream-offset": number})
        eq((m.props["content_type"], m.props["correlation_id"], m.props["priority"]), ("text/x", "c", 3))


@case(oracle=False, reason="3.10.8 has no filters")
def test_a_filter_is_applied_exactly(env):
    q, ch = _stream(env, 0)
    for value in ("eu", "us", "eu", None):
        ch.publish_confirmed("", q, value or "none",
                             {"headers": {"x-stream-filter-value": value} if value else {}})
    _, got = _read(env, q, "first", expected=2, **{"x-stream-filter": "eu"})
    eq([m.body for m in got], [b"eu", b"eu"])
    _, got = _read(env, q, "first", expected=2,
                   **{"x-stream-filter": ["us"], "x-stream-match-unfiltered": True})
    eq([m.body for m in got], [b"us", b"none"])


@case(oracle=False, reason="3.10.8 shows its table only")
def test_the_tool_shows_a_stream(env):
    q, _ = _stream(env, 3)
    _read(env, q, "next", expected=0)
    shown = env.ctl("--silent", "--formatter", "json", "stream_status", q, tool="rabbitmq-streams").out
    writers = [row for row in json.loads(shown) if row["role"] == "writer"]
    eq([(row["committed_offset"], row["first_offset"]) for row in writers], [(2, 0)])
    row = env.queue_row(q, "type", "messages")
    eq((row["type"], row["messages"]), ("stream", 3))


@case(oracle=False, reason="3.10.8 looks at the age when a segment is full")
def test_an_age_can_be_set_later(env):
    q, ch = _stream(env, 5, {"x-stream-max-segment-size-bytes": 1})
    env.ctl("set_stream_retention_policy", q, "1s", tool="rabbitmq-streams")
    until(lambda: count(ch, q) == 1, "the last segment alone")
    ch.declare(q, durable=True, arguments={**STREAM, "x-stream-max-segment-size-bytes": 1})
    done = env.ctl("set_stream_retention_policy", q, "soon", tool="rabbitmq-streams", check=False)
    has(done.err, "'soon' is no age")


@case(oracle=False, reason="3.10.8 has the command with the stream plugin only")
def test_a_super_stream_is_streams_behind_an_exchange(env):
    name, ch = env.name(), env.ch()
    env.ctl("add_super_stream", name, "--partitions", "2", tool="rabbitmq-streams")
    ch.confirm()
    for key in ("0", "1", "1"):
        ch.publish_confirmed(name, key, key)
    eq([count(ch, f"{name}-{part}") for part in (0, 1)], [1, 2])
    env.ctl("delete_super_stream", name, tool="rabbitmq-streams")
    with closes_channel(404):
        ch.declare(f"{name}-0", passive=True)


@case()
def test_a_stream_is_read_from_a_timestamp(env):
    q, ch = _stream(env, 3)
    time.sleep(2.1)  # time is the subject
    begin = int(time.time())
    ch.publish_confirmed("", q, "3")
    _, got = _read(env, q, Typed("T", begin))
    eq(_numbers(got), [3])
