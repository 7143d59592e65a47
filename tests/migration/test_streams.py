"""Streams: their history, their stored numbers, and clients on both brokers."""

import gzip
import itertools
import socket
import threading

import pika

import node as nodes
import stream_wire as wire
from applications import Publisher
from bed import long_test
from brokers import PASSWORD, USER
from harness import eq, has, until

STREAM = {"x-queue-type": "stream"}
PROPERTIES = pika.BasicProperties("text/plain", "utf-8", {"s": "t", "i": 5, "b": True, "x-o": "v"}, 2, 3,
                                  "c", "r", "99999", "m", 1_700_000_000, "type", USER, "app")


class Client(wire.Client):
    def __init__(self, broker):
        super().__init__(socket.create_connection(("127.0.0.1", broker.stream_port)))
        eq(self.open("/", USER, PASSWORD, frame_max=0), 1)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.shut()


def create(broker, *streams, arguments=None):
    with Client(broker) as client:
        for stream in streams:
            eq(client.create(stream, arguments), 1)


def write(broker, bodies, stream="s", reference="", first_id=1, **more):
    with Client(broker) as client:
        eq(client.declare(1, stream, reference), 1)
        for at in range(0, len(bodies), 100):
            client.publish(1, bodies[at:at + 100], first_id + at, **more)


def number(broker, key, name):
    with Client(broker) as client:
        code, value = client.query(key, name, "s")
        return value if code == 1 else None


def store(broker, name, offset):
    with Client(broker) as client:
        client.store_offset(name, "s", offset)
        until(lambda: client.query(wire.QUERY_OFFSET, name, "s") == (1, offset), "the stored offset")


def entries(broker, last, stream="s"):
    """The offset, time and bytes of each entry, up to the chunk with the body `last`."""
    found = []
    with Client(broker) as client:
        eq(client.subscribe(1, stream), 1)
        while True:
            chunk = client.chunk()
            client.credit(1, 1)
            fields, offset = wire.Fields(chunk.data), chunk.offset
            for _ in range(chunk.entries):
                head = fields.take("BHI") if chunk.data[fields.tell()] & 0x80 else (0, 1)
                found.append((offset, chunk.time_ms, head, fields.read(fields.take("I"))))
                offset += head[1]
            if any(entry[-1].endswith(last.encode()) for entry in found[-chunk.entries:]):
                return found


def bodies(found):
    return [wire.body_of(entry[-1]).decode() for entry in found]


def deliveries(broker, count, stream="s"):
    """The first messages as an AMQP 0-9-1 reader gets them."""
    channel = broker.channel()
    with channel.connection:
        channel.basic_qos(prefetch_count=count)
        got = channel.consume(stream, arguments={"x-stream-offset": "first"}, inactivity_timeout=30)
        return [(method.exchange, method.routing_key, vars(properties), body)
                for method, properties, body in itertools.islice(got, count)]


def publish(broker, *messages):
    channel = broker.channel()
    with channel.connection:
        channel.confirm_delivery()
        channel.queue_declare("s", durable=True, arguments=STREAM)
        channel.queue_bind("s", "amq.topic", "#")
        for message in messages:
            channel.basic_publish(*message)


def series(prefix, count):
    return [f"{prefix}{n}" for n in range(count)]


def finish(bed):
    bed.await_status(lambda s: not s["obstacles"], "the last messages")
    return bed.answer("finish")


def go_back(bed, **more):
    bed.migrate("back", **more)
    return bed.await_status(lambda s: s["phase"] == "returned", "the end of the return")


def test_history_and_numbers_are_kept_in_a_rehearsal_and_in_the_move(bed):
    create(bed.old, "s", arguments={"stream-max-segment-size-bytes": "20000", "max-length-bytes": "60000"})
    write(bed.old, series("x" * 100, 2000), reference="writer")
    store(bed.old, "listed", 1990)
    store(bed.old, "shown", 1991)
    with Client(bed.old) as client:
        client.declare(1, "s")
        batch = [wire.message(body) for body in "abc"]
        client.send_entries(1, {1: wire.sub_entry(batch), 2: wire.sub_entry(batch, 1, gzip.compress)})
        client.confirms(2)
    write(bed.old, ["last"])
    history = until(lambda: (found := entries(bed.old, "last"))[0][0] > 1300 and found[-300:], "retention")
    assert history[-1][0] > 2006, "the stored offsets have taken no offsets"
    has(bed.migrate("plan"), "does not reveal the size")
    has(bed.migrate("plan", "--stream-names", "a,,b", code=65), "1 to 255 bytes")

    bed.migrate("rehearse", "--stream-names", "listed")
    write(bed.new, ["trial"])
    eq(entries(bed.new, "trial")[-301:-1], history)
    eq(number(bed.new, wire.QUERY_OFFSET, "listed"), 1990)
    bed.migrate("discard", "--force")

    with Client(bed.old) as reader:
        reader.subscribe(1, "s", wire.NEXT, properties={"name": "shown"})
        bed.migrate("start", "--stream-names", "listed,writer")
        until(lambda: number(bed.new, wire.QUERY_OFFSET, "shown") == 1991, "the offset of a connected reader")
    store(bed.new, "listed", 1999)
    bed.new.kill9()
    store(bed.old, "listed", 1995)
    store(bed.old, "shown", 1996)
    bed.new.start()
    eq(finish(bed)["duplicates"], 0)
    eq([number(bed.new, wire.QUERY_OFFSET, name) for name in ("listed", "shown")], [1999, 1996])
    write(bed.new, ["repeated", "next"], reference="writer", first_id=2000)
    eq(entries(bed.new, "next")[-301:-1], history)


def test_amqp_readers_of_both_brokers_see_the_same_messages(bed):
    publish(bed.old, ("amq.topic", "a.b", b"old", PROPERTIES), ("", "s", b"plain"))
    bed.migrate("start")
    publish(bed.new, ("amq.topic", "c.d", b"new", PROPERTIES))
    eq(deliveries(bed.new, 3), deliveries(bed.old, 3))
    with Client(bed.old) as client:
        client.declare(1, "s")
        pairs = b"\xa3\x0ax-exchange\xa1\x01e\xa3\x0dx-routing-key\xa1\x01k"
        annotated = b"\0Sr\xc1" + bytes([len(pairs) + 1, 4]) + pairs + wire.message("annotated")
        client.send_entries(1, {1: wire.sized(annotated)})
        client.confirms(1)
    eq([deliveries(broker, 4)[-1][:2] for broker in (bed.old, bed.new)], [("e", "k")] * 2)
    if bed.old.major >= 4:
        write(bed.new, ["red"], filter_value="red")
        with Client(bed.old) as reader:
            reader.subscribe(1, "s", properties={"filter.0": "red"})
            eq(reader.chunk().bodies(), ["red"])


def test_finish_waits_for_large_chunks_between_small_ones(bed):
    create(bed.old, "s")
    sent = series("a", 30) + series("x" * 900_000, 10) + ["last"]
    with Client(bed.old) as client:
        client.declare(1, "s")
        for body in sent:
            client.publish(1, [body])
    bed.migrate("start")
    eq(finish(bed)["moved"], len(sent))
    assert bodies(entries(bed.new, "last")) == sent


def test_both_brokers_have_each_message_once_after_a_kill_on_each_side(bed):
    members = bed.three_nodes()
    create(bed.old, "s")
    sent = {prefix: series(prefix, 10_000) for prefix in "hond"}
    write(bed.old, sent["h"] + ["same"] * 50)
    bed.migrate("start")
    write(bed.new, ["same"] * 50 + sent["n"], reference="mover")
    leader = bed.kill_leader()
    write(bed.old, sent["o"])
    bed.await_status(lambda s: s["returned"], "the first forwarded messages")
    bed.old.kill9()
    write(bed.new, sent["d"] + ["last"])
    for member in members:
        if member is not leader:
            member.stop()
    for member in members:
        member.start(wait=member is members[-1])
    bed.old.start()
    bed.await_status(lambda s: s["returned"] == 20_051, "the forwarded messages")
    found = entries(bed.new, "last")
    assert found == entries(bed.old, "last")
    for prefix, wanted in (sent | {"s": ["same"] * 100}).items():
        assert [body for body in bodies(found) if body[0] == prefix] == wanted, prefix
    account = finish(bed)
    eq((account["moved"], account["duplicates"]), (20_050, 0))


def test_a_publisher_goes_on_through_finish_and_its_messages_return_once(bed):
    create(bed.old, "s")
    write(bed.old, ["first"])
    bed.migrate("start")
    sent, stop = [], threading.Event()
    bed.undo.callback(stop.set)

    def keep_publishing():
        with Client(bed.new) as client:
            client.declare(1, "s", "writer")
            while not stop.wait(0.005):
                sent.append(f"n{len(sent)}")
                client.publish(1, sent[-1:], len(sent))
    publisher = threading.Thread(target=keep_publishing)
    publisher.start()
    finish(bed)
    entries(bed.new, f"n{len(sent) + 100}")
    stop.set()
    publisher.join()
    here = entries(bed.new, sent[-1])
    eq(bodies(here), ["first"] + sent)
    store(bed.new, "reader", here[-5][0])
    store(bed.old, "takes an offset", 0)

    has(str(go_back(bed, login=True)["left_behind"]), "has other offsets")
    write(bed.old, ["later"])
    there = entries(bed.old, "later")
    eq(bodies(there), ["first"] + sent + ["later"])
    eq(number(bed.old, wire.QUERY_OFFSET, "reader"), there[-6][0])
    eq(number(bed.old, wire.QUERY_SEQUENCE, "writer"), len(sent))
    store(bed.old, "reader", there[-3][0])
    bed.migrate("start", "--stream-names", "reader")
    eq(bodies(entries(bed.new, "later")), bodies(there))
    until(lambda: number(bed.new, wire.QUERY_OFFSET, "reader") == here[-2][0], "the translated offset")


@long_test
def test_a_forced_finish_keeps_the_messages_that_wait_for_the_old_broker(bed):
    create(bed.old, "s")
    write(bed.old, ["first"])
    bed.migrate("start")
    bed.await_moved(1)
    bed.old.kill9()
    write(bed.new, series("n", 100_000))
    bed.new.stop()
    bed.new.start()
    bed.migrate("finish", "--force")
    bed.new.kill9()
    bed.new.start()
    write(bed.new, ["last"])
    assert bodies(entries(bed.new, "last")) == ["first"] + series("n", 100_000) + ["last"]


@long_test
def test_reused_ids_and_a_replaced_old_stream_lose_nothing(bed):
    create(bed.old, "s")
    bed.migrate("start")
    eq(number(bed.new, wire.QUERY_SEQUENCE, "writer"), 0)
    write(bed.old, ["a", "b"], reference="writer")
    write(bed.new, ["c", "d", "e"], reference="writer")
    eq(bodies(entries(bed.new, "e")), list("abcde"))
    bed.new.kill9()
    bed.old.api("DELETE", "queues/%2F/s")
    create(bed.old, "s")
    write(bed.old, ["f"])
    bed.new.start()
    eq(bodies(entries(bed.new, "f")), list("abcdef"))
    account = finish(bed)
    eq(account["duplicates"], 2)
    has(str(account["left_behind"]), "has other offsets")


@long_test
def test_a_replaced_old_stream_is_noticed_when_a_stored_offset_lies_at_the_end_of_the_copy(bed):
    create(bed.old, "s")
    write(bed.old, ["a", "b"])
    bed.migrate("start")
    bed.await_moved(2)
    bed.new.kill9()
    bed.old.api("DELETE", "queues/%2F/s")
    create(bed.old, "s")
    write(bed.old, ["c"])
    store(bed.old, "reader", 0)
    write(bed.old, ["d"])
    eq([entry[0] for entry in entries(bed.old, "d")], [0, 2])
    bed.new.start()
    eq(bodies(entries(bed.new, "d")), list("abcd"))
    has(str(go_back(bed)["left_behind"]), "keeps only here")


@long_test
def test_a_replaced_old_stream_is_noticed_when_the_streams_take_turns(bed):
    create(bed.old, "s", *series("idle", 70))
    write(bed.old, ["a", "b", "c"])
    bed.migrate("start")
    bed.await_moved(3)
    bed.new.kill9()
    bed.old.api("DELETE", "queues/%2F/s")
    create(bed.old, "s")
    write(bed.old, ["d"])
    bed.new.start()
    eq(bodies(entries(bed.new, "d")), list("abcd"))


@long_test
def test_a_replaced_old_stream_without_the_plugin_loses_no_message_that_was_confirmed_here(bed):
    bed.old = bed.rabbitmq("plain", plugins=("rabbitmq_management",))
    publish(bed.old, *(("", "s", body) for body in series("o", 5)))
    bed.migrate("start")
    bed.await_moved(5)
    bed.new.kill9()
    bed.old.api("DELETE", "queues/%2F/s")
    publish(bed.old)
    bed.new.start()
    publish(bed.new, ("", "s", b"confirmed"))
    eq(deliveries(bed.new, 6)[-1][-1], b"confirmed")
    has(str(finish(bed)["left_behind"]), "replaced or shortened")


@long_test
def test_backups_warn_of_waiting_messages_and_keep_the_offsets_of_the_others(bed):
    def back_up(name, *words):
        return bed.new.ctl("backup", "create", str(bed.folder / name), *words).err
    create(bed.old, "s")
    write(bed.old, ["a"])
    store(bed.old, "takes an offset", 0)
    write(bed.old, ["b"])
    bed.migrate("start")
    bed.await_moved(2)
    assert "Warning" not in back_up("idle")
    bed.old.kill9()
    write(bed.new, ["c"])
    has(back_up("running"), "wait for the old broker")
    bed.new.stop()
    data = bed.new.folder / "data" / bed.new.name
    has(back_up("stopped", "--data-dir", str(data)), "1 of its messages wait")
    bed.new.start()
    bed.migrate("finish", "--force")
    found = entries(bed.new, "c")
    assert "Warning" not in back_up("finished")
    bed.new.ctl("backup", "restore", str(bed.folder / "finished"), "--queue", "s", "--as", "t")
    eq(entries(bed.new, "c", "t"), found)


@long_test
def test_a_switchover_is_refused_until_the_migration_has_ended(bed):
    ports = nodes.free_port(), nodes.free_port()
    bed.new, standby = (bed.warren(name, config=f"warren.standby.port = {port}\n")
                        for name, port in zip(("new", "standby"), ports))
    standby.ctl("standby", "follow", f"127.0.0.1:{ports[0]}", "--credential-file", "-",
                stdin=bed.new.ctl("standby", "credential").out)
    create(bed.old, "s")
    write(bed.old, ["a"])
    store(bed.old, "takes an offset", 0)
    bed.migrate("start")
    write(bed.new, ["b"])
    has(standby.ctl("standby", "switchover", check=False).err, "runs a migration")
    finish(bed)
    found = entries(bed.new, "b")
    standby.ctl("standby", "switchover")
    eq(entries(standby, "b"), found)


@long_test
def test_a_super_stream_with_more_partitions_than_connections_moves(bed):
    partitions = series("p", 80)
    create(bed.old, *partitions)
    bed.old.api("PUT", "exchanges/%2F/all",
                {"type": "direct", "durable": True, "arguments": {"x-super-stream": True}})
    for order, name in enumerate(partitions):
        bed.old.api("POST", f"bindings/%2F/e/all/q/{name}",
                    {"routing_key": str(order), "arguments": {"x-stream-partition-order": order}})
        write(bed.old, [name], name)
    write(bed.old, ["x" * (9 << 20)], "p0")
    bed.migrate("start")
    with Client(bed.new) as client:
        eq(client.streams(wire.PARTITIONS, "all"), (1, partitions))
        eq(client.streams(wire.ROUTE, "7", "all"), (1, ["p7"]))
    for name in partitions:
        write(bed.new, ["last"], name)
    for name in partitions:
        assert entries(bed.new, "last", name) == entries(bed.old, "last", name), name
    eq(finish(bed)["moved"], 81)


@long_test
def test_streams_keep_their_offsets_without_the_stream_plugin(bed):
    bed.old = bed.rabbitmq("plain", plugins=("rabbitmq_management",))
    publish(bed.old, *(("amq.topic", "a.b", body, PROPERTIES) for body in series("o", 2500)))
    has(bed.migrate("start"), "has no stream plugin")
    publish(bed.new, ("amq.topic", "c.d", b"new", PROPERTIES))
    write(bed.new, ["entry"])
    here, there = deliveries(bed.new, 2502), deliveries(bed.old, 2502)
    assert here[:2500] == there[:2500]
    eq(here[2500], ("amq.topic", *there[2500][1:]))
    has(str(finish(bed)["left_behind"]), "has no stream plugin")
    publish(bed.new, ("", "s", b"after"))
    eq(go_back(bed, login=True)["duplicates"], 0)
    publish(bed.old, ("", "s", b"last"))
    eq([got[-1] for got in deliveries(bed.old, 2504)[2500:]], [b"new", b"entry", b"after", b"last"])


@long_test
def test_a_rehearsal_ends_its_copy_of_a_busy_stream_without_the_stream_plugin(bed):
    bed.old = bed.rabbitmq("plain", plugins=("rabbitmq_management",))
    publish(bed.old, *(("", "s", body) for body in series("o", 2500)))
    Publisher(bed, bed.old, "", "s")
    bed.migrate("rehearse")
    copied = bed.await_status(lambda s: [row["state"] for row in s["queues"]] == ["copied"],
                              "the end of the copy", timeout=30)["moved"]
    assert copied > 2500, copied
    publish(bed.new, ("", "s", b"tried"))
    eq(deliveries(bed.new, copied + 1)[-1][-1], b"tried")


@long_test
def test_a_stream_is_found_on_the_old_node_that_leads_it(bed):
    bed.old, other = bed.rabbitmq("one"), bed.rabbitmq("two")
    for words in (("stop_app",), ("join_cluster", bed.old.name), ("start_app",)):
        other.ctl(*words, timeout=200)
    create(other, "s", arguments={"initial-cluster-size": "1", "queue-leader-locator": "client-local"})
    write(other, ["first"])
    bed.migrate("start")
    write(bed.new, ["last"])
    eq(entries(bed.new, "last"), entries(other, "last"))
