"""The stream protocol on one node, with raw frames."""

import gzip
import json
import struct
import time
import urllib.request

import stream_wire as wire
import transports
from harness import await_log, case, eq, has, until, untyped
from mqtt_site import Site as VirtualHost
from stream_wire import LAST, NEXT, RESPONSE, frame, message, pairs, sized, text, texts

WHY = "the rules are those of RabbitMQ 4.2"
ACTIVE = {"single-active-consumer": "true", "name": "group"}


class Site(VirtualHost):
    """A virtual host with clients of the stream protocol."""

    def __init__(self, env, way):
        super().__init__(env, way)
        until(lambda: env.http("GET", "/api/health/checks/protocol-listener/stream")[0] == 200, "the port")

    def raw(self):
        client = wire.Client(transports.connect(self.node, "stream", self.way))
        self.env.undo(client.shut)
        return client

    def client(self, user="guest", **more):
        client = self.raw()
        eq(client.open(self.vhost, user, "guest" if user == "guest" else "pw", **more), 1, "Open")
        return client

    def filled(self, *chunks):
        """A client with publisher 0 of the new stream "s". Each letter of a chunk is a message."""
        client = self.client()
        eq([client.create("s"), client.declare(0, "s")], [1, 1])
        for chunk in chunks:
            client.publish(0, chunk)
        return client

    def streams(self, *words):
        out = self.node.ctl("--silent", "--formatter", "json", *words, "-p", self.vhost,
                            tool="rabbitmq-streams").out
        return json.loads(out) if out.strip() else None


def rule(table=None, tls=False, oracle=False):
    """Registers a test that takes a Site. It runs over TLS too: with `tls`, or else with --long."""
    cases = {"-".join(filter(None, (name, way))): (way, argument)
             for name, argument in (table or {"": None}).items() for way in ("tcp", "tls")}

    def register(function):
        def test(env, chosen):
            function(Site(env, chosen[0]), *([chosen[1]] if table else []))
        test.__name__, test.__doc__ = function.__name__, function.__doc__
        long = {name for name, (way, _) in cases.items() if way == "tls" and not tls}
        return case("stream", oracle=oracle, reason=WHY, table=cases, long=long)(test)
    return register


def has_nothing_more(client):
    """The leader answers a query after all that it has sent to this client before."""
    client.stats("s")
    eq([key for key, _, _ in client.early], [])


@rule(tls=True)
def test_the_opening_sequence(site):
    client, port = site.client(), transports.port(site.node, "stream", site.way)
    eq([client.server["product"], client.server["version"], "PLAIN" in client.mechanisms, client.tune],
       ["RabbitMQ", "4.2.5", True, (1048576, 60)])
    eq(client.advertised, {"advertised_host": "127.0.0.1", "advertised_port": str(port)})
    eq(client.authenticate(), 1)
    eq([client.code(wire.CLOSE, b"\0\1" + text("bye")), client.last_keys()], [1, []])
    for new, arguments, code in ((site.raw, ("guest", "wrong"), 8), (site.raw, ("guest", "guest", "NONE"), 7),
                                 (site.client, (site.user(), "pw"), 21), (site.client, ("guest", "wrong"), 8),
                                 (site.client, ("guest", "guest", "AMQPLAIN"), 20)):
        client = new()
        eq([client.authenticate(*arguments), client.last_keys()], [code, []], str(arguments))
    for arguments in (("nowhere",), (site.vhost, site.user(allowed=False), "pw")):
        client = site.raw()
        eq([client.open(*arguments), client.last_keys()], [12, []])


@rule()
def test_command_versions_and_deliver_2(site):
    client = site.filled("ab", "c")
    code, versions = client.answer(wire.COMMAND_VERSIONS, struct.pack("!IHHH", 1, wire.DELIVER, 1, 2),
                                   lambda got: got.each(lambda: got.take("HHH")))
    keys = [1, 2, 5, 6, 7, *range(9, 16), *range(22, 26), 28, 29, 30]
    eq([code, versions], [1, [(key, 1, 2 if key == 2 else 1) for key in keys]])
    for reader, committed in ((client, 2), (site.client(), None)):
        reader.subscribe(0, "s")
        eq(reader.chunk().committed, committed)


@rule()
def test_a_silent_client_gets_heartbeats_and_is_closed(site):
    begin = time.monotonic()
    eq(set(site.client(heartbeat=1).last_keys()), {wire.HEARTBEAT})
    assert time.monotonic() - begin > 2


@rule()
def test_bad_input_closes_that_connection_alone(site):
    bystander, head = site.filled(), struct.pack("!BI", 0, 1) + bytes(8)
    for name, data, code in (
            ("unknown key", frame(99), 13), ("version", frame(wire.CREATE, bytes(10), 7), 13),
            ("a server's key", frame(wire.DELIVER, bytes(60)), 13), ("empty", bytes(4), 13),
            ("second Open", frame(wire.OPEN, bytes(4) + text("/")), 13),
            ("cut text", frame(wire.DELETE, bytes(4) + b"\0\5a"), 13),
            ("announced count", frame(wire.METADATA, bytes(4) + b"\x7f\xff\xff\xff"), 13),
            ("offset type", frame(wire.SUBSCRIBE, bytes(5) + text("s") + b"\0\x09" + bytes(14)), 13),
            ("cut message", frame(wire.PUBLISH, head + b"\0\0\0\5a"), 13),
            ("announced messages", frame(wire.PUBLISH, b"\0\xff\xff\xff\xff"), 13),
            ("empty sub-entry", frame(wire.PUBLISH, head + wire.sub_entry([])), 13),
            ("announced size", b"\xff\xff\xff\xff", 14), ("large command", b"\0\x10\0\1\0\x0f\0\1", 14)):
        client = site.client()
        client.declare(0, "s")
        client.sock.sendall(data)
        got = client.expect(wire.CLOSE)
        correlation = got.take("I")
        eq([got.take("H"), got.text()], [code, "unknown frame" if code == 13 else "frame too large"], name)
        if code == 13:
            client.send(wire.CLOSE | RESPONSE, struct.pack("!IH", correlation, 1))
        eq(client.last_keys(), [], name)
    for data in (frame(wire.CREATE, bytes(4) + text("early")), b"GET / HTTP/1.1\r\n\r\n", b"\0\1\0\1"):
        client = site.raw()
        client.sock.sendall(data)
        eq(client.last_keys(), [wire.CLOSE], repr(data))
    eq(bystander.stats("s")[1]["last_chunk_id"], -1)


@rule()
def test_stream_clients_create_and_delete_streams(site):
    client, given = site.client(), {"max-age": "7D", "max-length-bytes": "5000000", "colour": "red"}
    site.put(f"queues/{site.vhost}/classic", {"durable": True})
    eq([client.create("s", given), client.create("s", given), client.create("s")], [1, 5, 17])
    eq(site.get(f"queues/{site.vhost}/s")["arguments"],
       {"x-queue-type": "stream", "x-max-age": "7D", "x-max-length-bytes": 5000000})
    eq([client.create(name) for name in ("classic", "amq.s", "", "s" * 256)], [17] * 4)
    eq([client.create("t", bad) for bad in ({"max-age": "soon"}, {"max-length-bytes": "1x"},
                                            {"queue-leader-locator": "none"},
                                            {"stream-filter-size-bytes": "15"})], [17] * 4)
    eq([client.code(wire.DELETE, text(name)) for name in ("classic", "s", "s")], [2, 1, 2])


@rule()
def test_stream_commands_check_permissions(site):
    site.filled("a")
    user = site.user()
    client = site.client(user)
    eq([client.declare(0, "s"), client.subscribe(0, "s", NEXT)], [1, 1])
    site.put(f"permissions/{site.vhost}/{user}", {"configure": "^$", "write": "^$", "read": ".*"})
    client.expect(wire.METADATA_UPDATE)
    client.store_offset("reader", "s", 5)
    eq([client.query(wire.QUERY_OFFSET, "reader", "s"), client.subscribe(0, "s", NEXT)], [(1, 5), 1])
    site.put(f"permissions/{site.vhost}/{user}", {"configure": "^$", "write": "^$", "read": "^$"})
    got = client.expect(wire.METADATA_UPDATE)
    eq([got.take("H"), got.text()], [6, "s"])
    client.send_entries(0, {1: sized(message("refused"))})
    eq(client.errors(), (0, [(1, 18)]))
    client.store_offset("r", "s", 1)
    eq([client.create("t"), client.code(wire.DELETE, text("s")), client.declare(0, "s"),
        client.subscribe(0, "s"), client.query(wire.QUERY_OFFSET, "r", "s")[0], client.stats("s")[0],
        client.code(wire.CREATE_SUPER, text("x") + texts(["x-0"]) + texts(["0"]) + pairs({})),
        client.code(wire.DELETE_SUPER, text("x"))], [16] * 8)
    eq(site.client().query(wire.QUERY_OFFSET, "r", "s")[0], 19)


@rule(tls=True)
def test_metadata_tells_streams_from_other_names(site):
    own = ("127.0.0.1", transports.port(site.node, "stream", site.way))
    site.put(f"queues/{site.vhost}/classic", {"durable": True})
    eq(site.filled().metadata("s", "none", "classic"),
       {"s": (1, own, []), "none": (2, None, []), "classic": (2, None, [])})


@rule()
def test_only_declared_publishers_may_publish(site):
    client = site.filled()
    attempts = (0, "s"), (1, "s", "r"), (2, "s", "r"), (2, "s", "r" * 256), (2, "none"), (2, "s", "r" * 255)
    eq([client.declare(*arguments) for arguments in attempts], [17, 1, 17, 17, 2, 1])
    client.send_entries(0, {7: sized(b"no AMQP"), 8: sized(bytes(900_001)), 3: sized(b"")})
    eq([client.errors(), client.confirms(2)], [(0, [(8, 17)]), [7, 3]])
    eq([client.code(wire.DELETE_PUBLISHER, b"\0") for _ in range(2)], [1, 18])
    client.send_entries(0, {1: sized(b"a"), 2: sized(b"b")})
    eq(client.errors(), (0, [(1, 18), (2, 18)]))
    client.subscribe(0, "s")
    eq(client.chunk().data, sized(b"no AMQP") + sized(b""))


@rule()
def test_a_message_for_a_deleted_named_publisher_is_refused_and_can_be_repeated(site):
    client = site.filled()
    eq([client.declare(1, "s", "r"), client.code(wire.DELETE_PUBLISHER, b"\1")], [1, 1])
    client.send_entries(1, {1: sized(b"late")})
    eq(client.errors(), (1, [(1, 18)]))
    eq(client.declare(1, "s", "r"), 1)
    client.send_entries(1, {1: sized(b"again")})
    eq(client.confirms(1), [1])
    client.subscribe(0, "s")
    eq(client.chunk().data, sized(b"again"))


@rule(tls=True)
def test_many_frames_in_any_pieces_to_a_reader_that_is_behind(site):
    client, reader = site.filled(), site.client()
    reader.subscribe(0, "s", credit=1000)
    for byte in frame(wire.PUBLISH, struct.pack("!BIQ", 0, 1, 0) + sized(message("0"))):
        client.sock.sendall(bytes([byte]))
    bodies = ["0"] + [str(number).ljust(1000) for number in range(1, 12_001)]
    for first in range(1, len(bodies), 600):
        client.send_entries(0, {id: sized(message(bodies[id])) for id in range(first, first + 600)})
    eq(client.confirms(len(bodies)) == list(range(len(bodies))), True)
    got = []
    while len(got) < len(bodies):
        chunk = reader.chunk()
        eq(chunk.offset, len(got))
        got += chunk.bodies()
    eq(got == bodies, True)


def small_frame(publisher, id, body, filter_value=None):
    before = b"" if filter_value is None else text(filter_value)
    return frame(wire.PUBLISH, struct.pack("!BIQ", publisher, 1, id) + before + sized(message(body)),
                 1 if filter_value is None else 2)


def chunks_of(client, stream, count, **more):
    """The bodies in each chunk of a new subscription, up to `count` messages."""
    client.subscribe(0, stream, credit=count, **more)
    chunks = []
    while sum(map(len, chunks)) < count:
        chunks.append(client.chunk().bodies())
    return chunks


@rule(tls=True)
def test_frames_that_arrive_together_are_joined_for_each_stream(site):
    client, bodies = site.filled(), [str(number).ljust(100) for number in range(3000)]
    eq([client.create("t"), client.declare(1, "t", "r")], [1, 1])
    client.sock.sendall(b"".join(small_frame(0, id, body) + small_frame(1, id, body)
                                 + small_frame(1, id, "again") for id, body in enumerate(bodies)))
    eq(sorted(client.confirms(9000)) == sorted(list(range(3000)) * 3), True)
    for stream in ("s", "t"):
        chunks = chunks_of(site.client(), stream, len(bodies))
        eq([body for chunk in chunks for body in chunk] == bodies, True)
        assert len(chunks) < 300, [len(chunk) for chunk in chunks]


@rule()
def test_joined_frames_keep_their_order_their_filters_and_their_place_before_a_command(site):
    client = site.filled()
    eq(client.declare(1, "s", "r"), 1)
    sent = [(0, "a", "red"), (0, "b", "red"), (0, "c", "blue"), (0, "d", None), (0, "e", "red"),
            (1, "f", "red"), (0, "g", "red"), (1, "h", "red")]
    frames = [small_frame(publisher, id, body, value) for id, (publisher, body, value) in enumerate(sent)]
    client.sock.sendall(b"".join(frames) + frame(wire.DELETE_PUBLISHER, struct.pack("!IB", 99, 1)))
    chunks = chunks_of(site.client(), "s", 6, properties={"filter.0": "red"})
    eq([body for chunk in chunks for body in chunk], list("abefgh"))


@rule()
def test_a_sub_entry_stays_alone_in_its_chunk(site):
    client = site.filled()
    entries = [sized(message("a")), *(wire.sub_entry([message(body)]) for body in "bc"), sized(message("d"))]
    client.sock.sendall(b"".join(frame(wire.PUBLISH, struct.pack("!BIQ", 0, 1, id) + entry)
                                 for id, entry in enumerate(entries)))
    client.subscribe(0, "s")
    eq([client.chunk().data for _ in entries], entries)


@rule()
def test_a_repeated_publishing_id_is_stored_once(site):
    first, second = site.filled(), site.client()
    eq([first.declare(1, "s", "r"), second.declare(1, "s", "r")], [1, 1])
    eq(first.query(wire.QUERY_SEQUENCE, "r", "s"), (1, 0))
    first.publish(1, "a", 0)
    second.publish(1, "Ab", 0)
    first.publish(1, "c", 9)
    second.publish(1, "XYd", 8)
    eq([first.query(wire.QUERY_SEQUENCE, "r", name) for name in ("s", "none")], [(1, 10), (2, 0)])
    first.subscribe(0, "s")
    eq([first.chunk().bodies() for _ in range(4)], [["a"], ["b"], ["c"], ["d"]])


@rule()
def test_no_message_overtakes_one_that_is_too_large(site):
    client = site.filled()
    eq(client.declare(1, "s", "r"), 1)
    client.send_entries(1, {1: sized(message("a")), 2: sized(bytes(900_001)), 3: sized(message("c"))})
    eq(client.last_keys(), [wire.CONFIRM])
    await_log(site.node, "message 2 of publisher 'r' has 900001 bytes")
    client = site.client()
    eq([client.declare(1, "s", "r"), client.query(wire.QUERY_SEQUENCE, "r", "s")], [1, (1, 1)])
    client.publish(1, "bcd", 2)
    client.subscribe(0, "s")
    eq([client.chunk().bodies() for _ in range(2)], [["a"], ["b", "c", "d"]])


@rule()
def test_a_named_publisher_that_is_gone_gets_no_error_for_its_messages(site):
    site.filled()
    user = site.user()
    revoked, refused, deleted = site.client(user), site.client(), site.client()
    eq([revoked.declare(1, "s", "a"), refused.declare(1, "none", "b"), deleted.declare(1, "s", "c")],
       [1, 2, 1])
    site.put(f"permissions/{site.vhost}/{user}", {"configure": "^$", "write": "^$", "read": ".*"})
    revoked.expect(wire.METADATA_UPDATE)
    eq(refused.code(wire.DELETE, text("s")), 1)
    deleted.expect(wire.METADATA_UPDATE)
    for client in (revoked, refused, deleted):
        client.send_entries(1, {1: sized(message("late"))})
        eq(client.last_keys(), [])


@rule()
def test_the_removal_of_references_is_logged_once(site):
    client = site.filled()
    for number in range(10_101):
        client.store_offset(f"r{number}", "s", number)
    eq([client.query(wire.QUERY_OFFSET, name, "s")[0] for name in ("r199", "r200")], [19, 1])
    line = f"'{site.vhost}' has reached the limit of 10000 references, and has removed the 100 stored offsets"
    await_log(site.node, line)
    eq(site.node.log_text().count(line), 1)


@rule()
def test_a_disc_alarm_holds_stored_offsets(site):
    client, other, node = site.filled("a"), site.client(), site.node
    site.env.undo(lambda: node.ctl("set_disk_free_limit", "50MB"))
    node.ctl("set_disk_free_limit", "1000000GB")
    until(lambda: "blocking" in node.ctl("list_connections", "state").out, "the alarm", 30)
    client.store_offset("r", "s", 7)
    until(lambda: "blocked" in node.ctl("list_connections", "state").out, "the client is blocked", 30)
    eq(other.query(wire.QUERY_OFFSET, "r", "s")[0], 19)
    node.ctl("set_disk_free_limit", "50MB")
    eq(client.query(wire.QUERY_OFFSET, "r", "s"), (1, 7))


@rule()
def test_starts_and_credit(site):
    before = int(time.time() * 1000) - 1000
    client = site.filled("ab", "cde", "f")
    client.subscribe(0, "s", credit=1)
    chunk = client.chunk()
    eq([chunk.subscription, chunk.entries, chunk.records, chunk.offset, chunk.bodies()],
       [0, 2, 2, 0, ["a", "b"]])
    assert chunk.time_ms > before
    has_nothing_more(client)
    client.credit(0, 1)
    eq(client.chunk().bodies(), ["c", "d", "e"])
    starts = {1: (LAST, 5), 2: (NEXT, 6), 3: (wire.at_offset(3), 2), 4: (wire.at_offset(2 ** 64 - 1), 6),
              5: (wire.at_time(-5), 0), 6: (wire.at_time(before + 10 ** 9), 6)}
    eq([client.subscribe(id, "s", start, 1) for id, (start, _) in starts.items()], [1] * 6)
    client.publish(0, "g")
    eq({got.subscription: got.offset for got in (client.chunk() for _ in starts)},
       {id: offset for id, (_, offset) in starts.items()})
    eq([client.subscribe(0, "s"), client.subscribe(9, "none")], [3, 2])
    eq([client.code(wire.UNSUBSCRIBE, b"\0") for _ in range(2)], [1, 4])
    client.credit(0, 1)
    eq(client.expect(wire.CREDIT | RESPONSE).take("HB"), (4, 0))


@rule()
def test_offsets_and_statistics(site):
    client, names = site.filled(), ("first_chunk_id", "last_chunk_id", "committed_chunk_id")
    eq([client.stats("s"), client.stats("none")], [(1, dict.fromkeys(names, -1)), (2, {})])
    eq([client.query(wire.QUERY_OFFSET, "r", name) for name in ("s", "none")], [(19, 0), (2, 0)])
    for offset in (7, 0):
        client.store_offset("r", "s", offset)
        eq(client.query(wire.QUERY_OFFSET, "r", "s"), (1, offset))
    client.publish(0, "ab")
    client.publish(0, "cd")
    eq(client.stats("s"), (1, dict(zip(names, (0, 2, 2)))))


@rule({"query": "query", "close": "close", "hang-up": "hang-up", "silence": "silence"})
def test_the_last_of_many_offsets_is_stored_before(site, ending):
    client, other = site.filled("a"), site.client()
    client.sock.sendall(b"".join(frame(wire.STORE_OFFSET, text("r") + text("s") + struct.pack("!Q", offset))
                                 for offset in (9, 3, 8, 5)))
    if ending == "query":
        eq(client.query(wire.QUERY_OFFSET, "r", "s"), (1, 5))
    elif ending == "close":
        eq(client.code(wire.CLOSE, struct.pack("!H", 1) + text("")), 1)
    elif ending == "hang-up":
        client.shut()
    until(lambda: other.query(wire.QUERY_OFFSET, "r", "s") == (1, 5), "the last offset")


def amqp_reader(site):
    channel = site.env.ch(vhost=site.vhost)
    channel.qos(100)
    channel.consume("s", arguments={"x-stream-offset": "first"})
    return channel


@rule()
def test_sub_entries_and_amqp_clients(site):
    client = site.filled()
    entries = {1: wire.sub_entry([message("a"), message("b")]),
               2: wire.sub_entry([message("c"), message("d")], 1, gzip.compress), 3: sized(b"e")}
    client.send_entries(0, entries)
    eq(client.confirms(3), [1, 2, 3])
    client.subscribe(0, "s")
    chunk = client.chunk()
    eq([chunk.entries, chunk.records, chunk.data], [3, 5, b"".join(entries.values())])
    channel = amqp_reader(site)
    eq([(got.body, got.exchange, got.routing_key, untyped(got.props)["headers"]["x-stream-offset"])
        for got in (channel.delivery() for _ in range(5))],
       [(body.encode(), "", "s", offset) for offset, body in enumerate("abcde")])
    channel.publish("", "s", b"from AMQP")
    chunk = client.chunk()
    eq([chunk.offset, chunk.bodies()], [5, ["from AMQP"]])


@rule()
def test_filter_values_select_chunks(site):
    client = site.filled("0")
    for value in ("red", "green", "blue"):
        client.publish(0, [value], filter_value=value)
    channel = site.env.ch(vhost=site.vhost)
    channel.publish("", "s", b"last", {"headers": {"x-stream-filter-value": "red"}})
    for properties, wanted in (({"filter.0": "red", "filter.1": "blue"}, ["red", "blue"]),
                               ({"filter.0": "red", "match-unfiltered": "true"}, ["0", "red"])):
        reader = site.client()
        reader.subscribe(0, "s", properties=properties)
        eq(list(iter(lambda: reader.chunk().bodies()[0], "last")), wanted)


@rule()
def test_single_active_consumer(site):
    first, second = site.filled("a", "b"), site.client()
    eq(first.subscribe(0, "s", properties={"single-active-consumer": "true"}), 17)
    eq([client.subscribe(4, "s", properties=ACTIVE) for client in (first, second)], [1, 1])
    subscription, active, answer = first.consumer_update()
    eq([subscription, active], [4, True])
    has_nothing_more(first)
    answer()
    eq([first.chunk().bodies(), first.chunk().bodies()], [["a"], ["b"]])
    has_nothing_more(second)
    eq(site.streams("list_stream_consumer_groups"),
       [{"stream": "s", "reference": "group", "partition_index": -1, "consumers": 2}])
    members = site.streams("list_stream_group_consumers", "--stream", "s", "--reference", "group")
    eq([row["state"] for row in members], ["active (connected)", "waiting (connected)"])
    site.streams("activate_stream_consumer", "--stream", "s", "--reference", "group")
    first.shut()
    second.consumer_update()[2](wire.at_offset(1))
    eq(second.chunk().bodies(), ["b"])


@rule()
def test_a_super_stream_is_created_and_its_partitions_are_shared(site):
    first, second, names = site.client(), site.client(), ["z", "s", "a"]

    def create(name, streams, keys):
        return first.code(wire.CREATE_SUPER, text(name) + texts(streams) + texts(keys) + pairs({}))

    eq([create("x", names, "012"), create("x", names, "012"), create("y", ["s"], "0")], [1, 5, 5])
    eq([create("y", ["t"], "01"), create("y", [], []), create("y", ["t", "t"], "01")], [17] * 3)
    exchange = site.get(f"exchanges/{site.vhost}/x")
    eq([exchange[key] for key in ("type", "durable", "arguments")],
       ["direct", True, {"x-super-stream": True}])
    eq([first.streams(wire.PARTITIONS, "x"), first.streams(wire.PARTITIONS, "y"),
        first.streams(wire.ROUTE, "1", "x"), first.streams(wire.ROUTE, "9", "x"),
        first.streams(wire.ROUTE, "1", "y")], [(1, names), (2, []), (1, ["s"]), (1, []), (2, [])])
    first.subscribe(0, "s", properties={**ACTIVE, "super-stream": "x"})
    first.consumer_update()[2]()
    second.subscribe(0, "s", properties={**ACTIVE, "super-stream": "x"})
    _, active, answer = first.consumer_update()
    eq(active, False)
    has_nothing_more(second)
    answer()
    eq(second.consumer_update()[1], True)
    eq([first.code(wire.DELETE_SUPER, text("x")) for _ in range(2)], [1, 2])
    eq(site.get(f"queues/{site.vhost}"), [])


@rule()
def test_deleting_a_super_stream_needs_the_permissions_for_its_bindings(site):
    eq(site.client().code(wire.CREATE_SUPER, text("x") + texts(["x-0"]) + texts(["0"]) + pairs({})), 1)
    user = site.user()
    for write, read, code in (("^$", ".*", 16), (".*", "^$", 16), ("^x-0$", "^x$", 1)):
        site.put(f"permissions/{site.vhost}/{user}", {"configure": ".*", "write": write, "read": read})
        eq(site.client(user).code(wire.DELETE_SUPER, text("x")), code, (write, read))


@rule()
def test_a_deleted_stream_is_reported_once(site):
    client, publisher = site.filled(), site.client()
    eq([client.subscribe(0, "s"), client.subscribe(1, "s"), publisher.declare(0, "s")], [1, 1, 1])
    other = site.client()
    eq([other.code(wire.DELETE, text("s")), other.create("s")], [1, 1])
    for each in (client, publisher):
        got = each.expect(wire.METADATA_UPDATE)
        eq([got.take("H"), got.text()], [6, "s"])
        each.send_entries(0, {1: sized(b"late")})
        eq(each.errors(), (0, [(1, 18)]))
        has_nothing_more(each)
    eq([client.declare(0, "s"), client.subscribe(0, "s")], [1, 1])


@rule()
def test_routes_commands_and_metrics(site):
    client, vhost = site.filled(), site.vhost
    client.declare(3, "s", "writer")
    client.publish(3, "ab", 5)
    client.subscribe(7, "s", credit=4, properties={"colour": "red"})
    client.chunk()
    client.store_offset("reader", "s", 1)
    has_nothing_more(client)
    connection, = site.get(f"stream/connections/{vhost}")
    eq([connection[key] for key in ("protocol", "user_provided_name", "frame_max")],
       ["stream", "raw", 1048576])
    path = f"stream/connections/{vhost}/{urllib.request.quote(connection['name'], safe='')}"
    for route in (f"stream/publishers/{vhost}", f"stream/publishers/{vhost}/s", f"{path}/publishers"):
        eq(sorted((row["publisher_id"], row["reference"], row["published"], row["confirmed"], row["errored"])
                  for row in site.get(route)), [(0, "", 0, 0, 0), (3, "writer", 2, 2, 0)], route)
    consumer, = site.get(f"stream/consumers/{vhost}")
    eq(consumer.pop("connection_details")["name"], connection["name"])
    eq(consumer, {"queue": {"name": "s", "vhost": vhost}, "subscription_id": 7, "credits": 3, "consumed": 2,
                  "offset": 1, "offset_lag": 0, "active": True, "activity_status": "up",
                  "properties": {"colour": "red"}})
    eq(site.get(f"stream/{vhost}/s/tracking"), {"offsets": {"reader": 1}, "writers": {"writer": 6}})
    eq(site.node.http("GET", f"/api/stream/{vhost}/none/tracking")[0], 404)
    has(site.node.ctl("list_stream_connections").out, connection["name"])
    eq(site.streams("list_stream_publishers", "reference", "messages_confirmed")[1],
       {"reference": "writer", "messages_confirmed": 2})
    eq(site.streams("list_stream_consumers", "subscription_id"), [{"subscription_id": 7}])
    eq(site.streams("list_stream_tracking", "s", "--offset"),
       [{"type": "offset", "name": "reader", "tracking_value": 1}])
    site.streams("reset_offset", "--stream", "s", "--reference", "reader")
    eq(client.query(wire.QUERY_OFFSET, "reader", "s")[0], 19)
    url = f"http://127.0.0.1:{transports.setting(site.node, 'prometheus.tcp.port')}/metrics"
    has(urllib.request.urlopen(url, timeout=60).read().decode(),
        'rabbitmq_global_messages_confirmed_total{protocol="stream"}')
    eq([site.node.http("DELETE", f"/api/{path}")[0], client.last_keys()], [204, []])


@rule()
def test_the_offset_lag_is_that_of_the_slowest_consumer(site):
    client = site.filled("ab", "cd", "e")
    eq([client.subscribe(0, "s", credit=1), client.subscribe(1, "s", NEXT)], [1, 1])
    client.chunk()
    url = (f"http://127.0.0.1:{transports.setting(site.node, 'prometheus.tcp.port')}/metrics/detailed"
           f"?family=stream_consumer_metrics&vhost={site.vhost}")
    series = f'rabbitmq_detailed_stream_consumer_max_offset_lag{{vhost="{site.vhost}",queue="s"}}'

    def agrees_with_the_api():
        lag = max(row["offset_lag"] for row in site.get(f"stream/consumers/{site.vhost}"))
        return lag > 0 and f"{series} {lag}\n" in urllib.request.urlopen(url, timeout=60).read().decode()

    until(agrees_with_the_api, "the lag")


@rule()
def test_a_super_stream_through_the_api(site):
    site.put(f"stream/super-streams/{site.vhost}/x",
             {"binding-keys": "eu, us", "arguments": {"max-age": "1D"}})
    site.put(f"stream/super-streams/{site.vhost}/y", {"partitions": "1"})
    eq([site.client().streams(wire.PARTITIONS, name)[1] for name in "xy"], [["x-eu", "x-us"], ["y-0"]])
    eq(site.get(f"queues/{site.vhost}/x-eu")["arguments"]["x-max-age"], "1D")
    user, path = site.user(), f"/api/stream/super-streams/{site.vhost}/z"
    site.put(f"users/{user}", {"password": "pw", "tags": "management"})
    site.put(f"permissions/{site.vhost}/{user}", {"configure": "^z$", "write": ".*", "read": ".*"})
    eq([site.node.http("PUT", path, {"partitions": 1}, user, "pw")[0],
        site.node.http("PUT", path, {"partitions": 0})[0]], [401, 400])


@rule()
def test_an_alarm_holds_publishers_but_not_readers(site):
    client, reader, node = site.filled("a"), site.client(), site.node
    site.env.undo(lambda: node.ctl("set_vm_memory_high_watermark", "0.4"))
    node.ctl("set_vm_memory_high_watermark", "0")
    until(lambda: "blocking" in node.ctl("list_connections", "state").out, "the alarm", 30)
    client.send_entries(0, {2: sized(message("b"))})
    until(lambda: "blocked" in node.ctl("list_connections", "state").out, "the publisher is blocked", 30)
    reader.subscribe(0, "s")
    eq(reader.chunk().bodies(), ["a"])
    reader.store_offset("r", "s", 0)
    eq(reader.query(wire.QUERY_OFFSET, "r", "s"), (1, 0))
    has_nothing_more(reader)
    node.ctl("set_vm_memory_high_watermark", "0.4")
    eq([client.confirms(1), reader.chunk().bodies()], [[2], ["b"]])
