"""The sections of AMQP 1.0 messages, their conversion, and the filters of streams."""

import uuid

from amqp10_wire import (Array, Char, Described, Int, Long, Message, Raw, Sym, Timestamp, UByte, UInt, ULong,
                         connect,
                         message)
from amqp_wire import Typed
from harness import case, eq, has, until, untyped
from mqtt_site import rule

NEW = dict(oracle=False, reason="the rules are those of RabbitMQ 4.2")
ID = uuid.UUID("00112233-4455-6677-8899-aabbccddeeff")
OFFSET = "rabbitmq:stream-offset-spec"


class Queue:
    """A new queue with an AMQP 0-9-1 channel and an AMQP 1.0 link that both publish to it."""

    def __init__(self, env, arguments=None):
        self.ch, self.name, self.client = env.ch(), env.name(), connect(env).start()
        self.ch.declare(self.name, arguments, durable=True)
        env.undo(lambda: env.http("DELETE", f"/api/queues/%2f/{self.name}"))
        self.ch.confirm()
        self.address = f"/queues/{self.name}"
        self.sender = self.client.sender(self.address)

    def send(self, *data, **sections):
        eq(self.client.publish(self.sender, message(*data, **sections)).kind, "accepted")

    def send_091(self, body, props):
        self.ch.publish_confirmed("", self.name, body, props)

    def get_091(self):
        return until(lambda: self.ch.get(self.name, no_ack=True), "a message")

    def receive(self):
        link = self.client.receiver(self.address, 1)
        got = self.client.receive(link)
        self.client.settle(got)
        self.client.detach(link)
        return got

    def read(self, filters, last=b"last"):
        """Returns the filters in effect, and the bodies before `last`, from the start of the stream."""
        attached = self.client.attach(True, self.address,
                                      {"filter": {OFFSET: Described(OFFSET, "first"), **filters}})
        self.client.credit(attached.handle, 100)
        got = list(iter(lambda: self.client.receive(attached.handle).data, last))
        self.client.detach(attached.handle)
        return set(attached.source.filter) - {OFFSET}, b" ".join(got).decode()

    def refusal(self, terminus, address=None, **fields):
        """Attaches a receiver that must be refused, and returns the reason."""
        attached = self.client.attach(True, address or self.address, terminus, **fields)
        eq(attached.source, None, repr(terminus))
        error = self.client.expect("detach").error
        self.client.send("detach", handle=attached.handle, closed=True)
        eq(error.condition, "amqp:not-implemented")
        return error.description


@case(table={kind: kind for kind in ("classic", "quorum", "stream")}, **NEW)
def test_sections_arrive_byte_for_byte(env, kind):
    queue = Queue(env, {"x-queue-type": kind})
    start = {"filter": {OFFSET: "first"}} if kind == "stream" else None
    link = queue.client.receiver(queue.address, terminus=start)
    for body in ({"data": [b"one", b"", b"two" * 200]}, {"value": {"a": [ID, None]}},
                 {"sequence": [1, Sym("s")]}):
        payload = message(**body, header={"durable": True, "priority": 7, "ttl": 3_600_000},
                          delivery_annotations={"hop": 1},
                          annotations={"x-mine": Array([Int(1), Int(2)]), "other": ID},
                          properties={"message_id": ULong(5), "subject": "s",
                                      "creation_time": 1_700_000_000_123},
                          application={"char": Char(65), "decimal": Raw(b"\x74abcd")}, footer={"sum": b"\1"})
        eq(queue.client.publish(queue.sender, payload).kind, "accepted")
        got, sent = queue.client.receive(link), Message(payload)
        for section in ("properties", "application", *body, "footer"):
            eq(got.raw[section], sent.raw[section], section)
        eq([got.header.durable, got.header.priority, got.header.ttl, got.delivery_annotations],
           [True, 7, 3_600_000, None])
        eq(got.annotations.pop("x-stream-offset", None) is not None, kind == "stream")
        eq(got.annotations, {"x-exchange": "", "x-routing-key": queue.name, "x-mine": [1, 2], "other": ID})


@case(**NEW)
def test_a_dead_letter_tells_its_deaths(env):
    dead = Queue(env)
    queue = Queue(env, {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead.name})
    queue.send(b"m", header={"ttl": 1}, properties={"subject": "kept"})
    got = dead.receive()
    deaths = got.annotations.pop("x-opt-deaths")
    eq([type(deaths), len(deaths), got.header.ttl, got.properties.subject], [Array, 1, None, "kept"])
    first, last = deaths[0].pop("first-time"), deaths[0].pop("last-time")
    eq([type(first), first > 1_600_000_000_000, last >= first], [Timestamp, True, True])
    eq({key: (type(value), value) for key, value in deaths[0].items()},
       {"queue": (str, queue.name), "reason": (Sym, "expired"), "count": (ULong, 1), "exchange": (str, ""),
        "routing-keys": (Array, [queue.name]), "ttl": (UInt, 1)})
    told = {f"x-{when}-death-{what}": value for when in ("first", "last")
            for what, value in {"queue": queue.name, "exchange": "", "reason": "expired"}.items()}
    eq(got.annotations, {"x-exchange": "", "x-routing-key": dead.name, **told})


@case(**NEW)
def test_to_amqp_0_9_1(env):
    queue = Queue(env)
    queue.send([b"one", b"two"], header={"durable": True, "priority": 3, "ttl": 600_000},
               annotations={"x-basic-type": "t", "x-list": [Int(1), {"k": True}], "not-x": 1},
               properties={"message_id": ID, "correlation_id": ULong(2 ** 64 - 1), "user_id": b"guest",
                           "subject": "s",
                           "reply_to": "/queues/r%20q", "content_type": "text/plain",
                           "content_encoding": "gzip",
                           "creation_time": 1_700_000_000_999, "group_id": "g"},
               application={"s": "é", "n": UByte(200), "id": ID, "at": Timestamp(5000), "b": b"\xff",
                            "none": None,
                            "char": Char(65), "x" * 256: 1}, footer={"f": 1})
    got = queue.get_091()
    eq([got.body, untyped(got.props)], [b"onetwo", {
        "delivery_mode": 2, "priority": 3, "expiration": "600000", "message_id": ID.urn, "type": "t",
        "correlation_id": str(2 ** 64 - 1), "user_id": "guest", "reply_to": "r q",
        "content_type": "text/plain",
        "content_encoding": "gzip", "timestamp": 1_700_000_000, "app_id": "g",
        "headers": {"x-list": [1, {"k": True}], "s": "é", "n": 200, "id": ID.urn, "at": 5, "b": b"\xff",
                    "none": None}}])
    queue.send(b"m", properties={"message_id": b"\1\2", "correlation_id": "c" * 256})
    eq(untyped(queue.get_091().props), {"headers": {"x-message-id": b"\1\2", "x-correlation-id": "c" * 256}})
    queue.send(b"m", application={"a": "a" * 70_000, "b": "b" * 70_000, "c": 1})
    eq(untyped(queue.get_091().headers), {"a": "a" * 70_000, "c": 1, "x-omitted-headers": 1})


@case(**NEW)
def test_an_encoded_body_survives_amqp_0_9_1(env):
    queue = Queue(env)
    queue.send(value={"k": [1]})
    got = queue.get_091()
    eq([got.props, got.body], [{"type": "amqp-1.0"}, message(value={"k": [1]})])
    queue.send_091(got.body, got.props)
    eq(queue.receive().value, {"k": [1]})


@case(**NEW)
def test_annotations_and_application_properties_route(env):
    first, second = Queue(env), Queue(env)
    first.send(b"copied", annotations={"x-cc": [second.name]})
    eq([first.receive().annotations["x-cc"], untyped(second.get_091().headers)],
       [[second.name], {"CC": [second.name]}])
    first.ch.bind(first.name, "amq.headers", "", {"to": first.name})
    link = first.client.sender("/exchanges/amq.headers")
    eq([first.client.publish(link, message(b"m", application={"to": to})).kind for to in (first.name,
                                                                                          "other")],
       ["accepted", "released"])


@case(**NEW)
def test_from_amqp_0_9_1(env):
    queue = Queue(env)
    queue.send_091(b"body", {
        "delivery_mode": 2, "priority": 9, "expiration": "600000", "message_id": ID.urn,
        "correlation_id": "c",
        "user_id": "guest", "reply_to": "r q", "content_type": "a/b", "content_encoding": "e", "type": "t",
        "timestamp": 1_700_000_000, "app_id": "g",
        "headers": {"x-table": {"k": [1]}, "s": "é", "n": Typed("l", -1), "at": Typed("T", 5), "none": None,
                    "bytes": Typed("S", b"\xff"), "decimal": Typed("D", (2, 150)), "table": {},
                    "array": [1]}})
    got = queue.receive()
    eq([got.data, got.header.durable, got.header.priority, got.header.ttl], [b"body", True, 9, 600_000])
    eq({name: value for name, value in got.properties.fields.items() if value is not None},
       {"message_id": ID, "correlation_id": "c", "user_id": b"guest", "reply_to": "/queues/r%20q",
        "content_type": "a/b", "content_encoding": "e", "creation_time": 1_700_000_000_000, "group_id": "g"})
    eq(got.annotations,
       {"x-exchange": "", "x-routing-key": queue.name, "x-basic-type": "t", "x-table": {"k": [1]}})
    eq(got.application, {"s": "é", "n": -1, "at": 5000, "none": None, "bytes": b"\xff", "decimal": 1.5})
    eq([type(got.application[name]) for name in ("n", "at")], [Long, Timestamp])


@rule()
def test_to_and_from_mqtt(site):
    mqtt, client = site.client(filters={"down": 0}), connect(site.env).start(site.vhost)
    link = client.receiver("/topic/up")
    mqtt.publish("up", "one", props={"user": [("k", "v")], "content_type": "a/b"})
    got = client.receive(link)
    eq([got.data, got.application, got.properties.content_type], [b"one", {"k": "v"}, "a/b"])
    client.publish(client.sender("/exchanges/amq.topic/down"),
                   message(b"two", properties={"content_type": "c/d"}, application={"n": 5}))
    got = mqtt.message()
    eq([got.payload, got.props], [b"two", {"content_type": "c/d", "user": [("n", "5")]}])


@case(**NEW)
def test_offsets_and_filter_values(env):
    stream = Queue(env, {"x-queue-type": "stream"})
    for body in (b"a", b"b", b"none", b"last"):
        stream.send(body, annotations=None if body == b"none" else {"x-stream-filter-value": body.decode()})
    for start, bodies in ((ULong(1), "b none"), (Long(2), "none"), (Sym("first"), "a b none"),
                          ("1h", "a b none"),
                          (Timestamp(1000), "a b none")):
        eq(stream.read({OFFSET: Described(OFFSET, start)}), (set(), bodies), repr(start))
    values, unfiltered = "rabbitmq:stream-filter", "rabbitmq:stream-match-unfiltered"
    eq(stream.read({"any name": Described(values, "last")}), ({"any name"}, ""))
    eq(stream.read({values: ["b", "last"], unfiltered: True}), ({values, unfiltered}, "b none"))
    eq(stream.read({values: [], "selector": Described("other", ""), "unset": None}), (set(), "a b none"))
    for name, bad in ((values, Described(values, 5)), ("unknown", Described("other", 1))):
        has(stream.refusal({"filter": {OFFSET: "first", name: bad}}), f"the filter '{name}' is unknown")


def _coloured_stream(env):
    """The last message matches every filter of the tests."""
    stream = Queue(env, {"x-queue-type": "stream"})
    stream.send(b"1", properties={"subject": "sale.eu"}, application={"col": "red", "n": Int(1)})
    stream.send(b"2", properties={"subject": "&x"}, application={"col": "blue", "n": 3.0},
                header={"priority": 9})
    stream.send_091(b"3", {"app_id": "g", "headers": {"col": "red", "n": 0}})
    stream.send(b"4")
    stream.send(b"last", properties={"subject": "stop.eu", "group_id": "g"},
                application={"col": "red", "n": UByte(3)})
    return stream


@case(**NEW)
def test_property_filters_select_messages_of_a_stream(env):
    stream = _coloured_stream(env)

    def fields(**entries):
        return Described("amqp:properties-filter",
                         {Sym(key.replace("_", "-")): entries[key] for key in entries})

    for filters, bodies in (([fields(subject="&p:s")], "1"), ([fields(subject="&s:.eu", group_id="g")], ""),
                            ([fields(group_id="g")], "3"), ([Described(0x174, {"n": 3})], "2"),
                            ([Described(0x174, {"n": None})], "1 2 3"),
                            ([Described(0x174, {"col": "red"}), fields(subject="&s:eu")], "1")):
        named = {f"f{at}": each for at, each in enumerate(filters)}
        eq(stream.read(named), (set(named), bodies), repr(filters))
    eq(stream.read({"f": fields(subject="&&x")}, last=b"2"), ({"f"}, ""))
    eq(stream.read({"f": fields()}), (set(), "1 2 3 4"))
    for bad in (fields(subject=5), fields(colour="red"), fields(subject="&x"),
                Described(0x174, {str(n): n for n in range(17)})):
        has(stream.refusal({"filter": {"f": bad}}), "the filter 'f' is unknown, is not valid")


@case(**NEW)
def test_an_sql_filter_selects_messages_of_a_stream(env):
    stream = _coloured_stream(env)
    for sql, bodies in (("col = 'red' AND n > 0", "1"), ("p.subject LIKE 's%' OR n IN (3)", "1 2"),
                        ("h.priority = 4", "1 3 4"), ("col IS NULL OR n + 1 = 4", "2 4"),
                        ("UTC() > 1600000000000 AND p.group_id = 'g'", "3")):
        eq(stream.read({"sql-filter": Described("amqp:sql-filter", sql)}), ({"sql-filter"}, bodies), sql)
    has(stream.refusal({"filter": {"sql-filter": Described(0x120, "col = ")}}), "is not valid")
    both = {"first": Described(0x120, "TRUE"), "second": Described(0x174, {"n": 3})}
    has(stream.refusal({"filter": both}), "the filter 'second'")


@case(**NEW)
def test_a_pattern_that_searches_reads_the_stream_in_small_portions(env):
    stream = Queue(env, {"x-queue-type": "stream"})
    for n in range(100):
        stream.ch.publish("", stream.name, b"%d" % n, {"headers": {"id": f"a-{n}-z"}})
    stream.ch.wait_confirms()
    for sql in ("id LIKE '%-99-%'", "id LIKE 'a-99-%'"):
        filters = {OFFSET: "first", "sql-filter": Described(0x120, sql)}
        eq(stream.client.receive(stream.client.receiver(stream.address, 1, {"filter": filters})).data, b"99")
    eq(sorted(row["prefetch_count"] for row in env.rows("list_consumers", "queue_name", "prefetch_count")
              if row["queue_name"] == stream.name), [16, 256])


@case(**NEW)
def test_messages_that_do_not_match_use_no_credit(env):
    stream = Queue(env, {"x-queue-type": "stream"})
    for n in range(3000):
        stream.ch.publish("", stream.name, b"%d" % n, {"headers": {"n": n}})
    stream.ch.wait_confirms()
    filters = {OFFSET: "first", "sql-filter": Described(0x120, "n % 1000 = 999")}
    link = stream.client.receiver(stream.address, 0, {"filter": filters})
    for body in (b"999", b"1999", b"2999"):
        stream.client.credit(link, 1)
        eq(stream.client.receive(link).data, body)


OURS = dict(oracle=False, reason="RabbitMQ attaches the link, and ignores the request")
SELECTOR = {"filter": {"jms-selector": Described("apache.org:selector-filter:string", "colour = 'red'")}}


@case(table={kind: kind for kind in ("classic", "quorum")}, **OURS)
def test_a_queue_refuses_browsers_and_filters_and_keeps_its_messages(env, kind):
    queue = Queue(env, {"x-queue-type": kind})
    queue.send(b"m")
    for mode in ("copy", "COPY", "other"):
        has(queue.refusal({"distribution_mode": mode}, snd_settle_mode=1), f"the distribution mode '{mode}'")
    for terminus in (SELECTOR, {"filter": {"sql-filter": Described(0x120, "FALSE")}}):
        has(queue.refusal(terminus), "only a stream can be filtered")
    attached = queue.client.attach(True, queue.address, {"distribution_mode": "MOVE", "filter": {}})
    queue.client.credit(attached.handle, 1)
    eq([attached.source.filter or {}, queue.client.receive(attached.handle).data], [{}, b"m"])


@case(**OURS)
def test_streams_exchanges_and_the_management_link_refuse_what_they_would_not_obey(env):
    stream = Queue(env, {"x-queue-type": "stream"})
    has(stream.refusal({"distribution_mode": "move"}), "a stream keeps the messages")
    has(stream.refusal(SELECTOR), "the filter 'jms-selector' is unknown")
    for address in ("/topic/key", "/management"):
        has(stream.refusal(SELECTOR, address), "only a stream can be filtered")
    for address, mode in ((stream.address, "copy"), ("/topic/key", "copy"), ("/topic/key", "move")):
        eq(stream.client.attach(True, address, {"distribution_mode": mode}).source.distribution_mode, mode)
