"""Clients of the stream protocol on different nodes: where they are sent, and how they are listed."""

import pathlib
import socket
import sys
import time

from harness import case, check, eq, until
from timers import SHORT_OUTAGE_WAIT

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "conformance"))
import amqp10_wire  # noqa: E402
from stream_wire import CONFIRM, PUBLISH_ERROR, QUERY_SEQUENCE, Client, message, sized  # noqa: E402

PLUGIN = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_stream"}


def listens(bed, name):
    with bed[name].network(), socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", 5552)) == 0


def connect(bed, name):
    until(lambda: listens(bed, name), "the port of the stream protocol", 60)
    with bed[name].network():
        client = Client(socket.create_connection(("127.0.0.1", 5552)))
    bed.on_end(client.shut)
    eq(client.open(), 1)
    return client


def some_publisher_waits(bed):
    return any(row["waiting_publishers"] for row in bed.rows("n1", "list_quotas")) or \
        "waiting: user" in bed.ctl("n1", "explain", "queue", "max-stored-bytes", code=None).text


@case(oracle=False, weight=6, env=PLUGIN)
def test_metadata_names_the_nodes_that_serve_and_lists_cover_all_nodes(bed):
    clients = {name: connect(bed, name) for name in ("n1", "n2", "n3")}
    eq(clients["n1"].create("s"), 1)

    def places():
        code, leader, replicas = clients["n2"].metadata("s")["s"]
        eq(code, 1)
        return sorted([leader, *replicas])

    until(lambda: places() == [(name, 5552) for name in clients], "all nodes are named", 60)
    for name, client in clients.items():
        eq(client.advertised, {"advertised_host": name, "advertised_port": "5552"}, "as n2 names that node")
    for client in clients.values():
        eq(client.subscribe(0, "s", properties={"single-active-consumer": "true", "name": "g"}), 1)
    eq(bed.rows("n2", "list_stream_consumer_groups", "reference", "consumers"),
       [{"reference": "g", "consumers": 3}])
    eq(len(bed.rows("n2", "list_stream_connections")), 3)
    bed.ctl("n3", "disable", "rabbitmq_stream", tool="rabbitmq-plugins")
    eq(clients["n3"].last_keys(), [])
    until(lambda: places() == [("n1", 5552), ("n2", 5552)], "a node without the listener is left out", 60)
    bed["n1"].kill()
    until(lambda: places() == [("n2", 5552)], "a dead node is left out", 60)


@case(oracle=False, weight=8, env=PLUGIN, conf=SHORT_OUTAGE_WAIT)
def test_ids_that_a_query_has_shown_as_free_are_not_taken_by_a_forsaken_connection(bed):
    old, new = connect(bed, "n2"), connect(bed, "n1")
    eq([new.create("s"), old.declare(0, "s", "named"), old.declare(1, "s")], [1, 1, 1])
    until(lambda: bed.status("n1")["can_lose"]["queues"] == 1, "the stream has three copies", 60)
    bed.ctl("n1", "set_policy", "discs", "^s$", '{"min-confirm-discs": 3}')
    bed["n3"].kill()
    old.send_entries(1, {1: sized(b"without a name")})
    eq(old.errors(), (1, [(1, 6)]))
    old.send_entries(0, {number: sized(message("old")) for number in (1, 2)})
    eq(old.query(QUERY_SEQUENCE, "named", "s")[0], 6, "the messages are held")
    until(lambda: "the messages of named publishers wait" in bed["n2"].tail(100000), "the node logs that", 60)
    eq(new.query(QUERY_SEQUENCE, "named", "s"), (1, 0))
    bed.ctl("n1", "clear_policy", "discs")
    until(lambda: "those messages are not stored" in bed["n2"].tail(100000), "the connection is closed", 60)
    eq(new.query(QUERY_SEQUENCE, "named", "s"), (1, 0))
    eq(new.declare(0, "s", "named"), 1)
    new.send_entries(0, {1: sized(message("new"))})
    eq(new.confirms(1), [1])
    eq(new.query(QUERY_SEQUENCE, "named", "s"), (1, 1))


@case(1, oracle=False, weight=4, env=PLUGIN)
def test_frames_that_waited_for_a_quota_or_a_hold_do_not_pass_a_fence(bed):
    new = connect(bed, "n1")
    for limit in ("max-publish-rate", "max-stored-bytes"):
        old = connect(bed, "n1")
        eq([new.create(limit), old.declare(0, limit, "named")], [1, 1])
        old.publish(0, ["first"])
        bed.ctl("n1", "set_vhost_limits", f'{{"{limit}": 0}}')
        if limit == "max-stored-bytes":
            until(lambda: all(row["held"] for row in bed.rows("n1", "list_queues", "held")), "the hold", 60)
        for number in (2, 3):
            old.send_entries(0, {number: sized(message("old"))})
        until(lambda: some_publisher_waits(bed), "the publisher waits", 60)
        time.sleep(0.3)  # A fence lets the messages of the last 250 ms pass.
        eq(new.query(QUERY_SEQUENCE, "named", limit), (1, 1))
        bed.ctl("n1", "clear_vhost_limits")
        check(CONFIRM not in old.last_keys(), "an old message was confirmed after", limit)
        eq(new.query(QUERY_SEQUENCE, "named", limit), (1, 1))


@case(oracle=False, weight=8, env=PLUGIN, conf=SHORT_OUTAGE_WAIT)
def test_a_named_publishers_messages_wait_while_the_stream_refuses_them(bed):
    client = connect(bed, "n2")
    eq([client.create("s"), client.declare(0, "s", "named"), client.declare(1, "s")], [1, 1, 1])
    until(lambda: bed.status("n1")["can_lose"]["queues"] == 1, "the stream has three copies", 60)
    bed.ctl("n1", "set_policy", "discs", "^s$", '{"min-confirm-discs": 3}')
    bed["n3"].kill()
    client.send_entries(1, {1: sized(b"without a name")})
    eq(client.errors(), (1, [(1, 6)]))
    ids = list(range(1, 301))
    for number in ids:
        client.send_entries(0, {number: sized(message(str(number)))})
    eq(client.query(QUERY_SEQUENCE, "named", "s")[0], 6)
    bed.ctl("n1", "clear_policy", "discs")
    eq(client.confirms(len(ids)), ids)
    eq(client.query(QUERY_SEQUENCE, "named", "s"), (1, ids[-1]))
    check(all(key != PUBLISH_ERROR for key, _, _ in client.early), "a message got an error")


@case(oracle=False, weight=6, env=PLUGIN)
def test_a_drain_on_another_node_gets_the_whole_stream_also_from_the_next_leader(bed):
    eq(connect(bed, "n1").create("s", {"queue-leader-locator": "client-local"}), 1)
    writer, bodies = connect(bed, "n2"), [str(number) for number in range(6000)]
    eq(writer.declare(0, "s"), 1)
    until(lambda: bed.status("n1")["can_lose"]["queues"] == 1, "the stream has three copies", 60)
    with bed["n2"].network():
        reader = amqp10_wire.Client(socket.create_connection(("127.0.0.1", 5672))).start()
    bed.on_end(reader.shut)
    link = reader.receiver("/queues/s", 0)

    def drain():
        reader.credit(link, 10_000, drain=True)
        reader.counts[link] = reader.expect("flow", handle=link).delivery_count
        transfers, reader.early = reader.early, []
        return [amqp10_wire.Message(got.payload).data.decode() for got in transfers]

    writer.publish(0, bodies)
    eq(drain() == bodies, True, "more messages than the stream hands over at a time")
    writer.publish(0, ["last"])
    bed["n1"].kill()
    eq([drain(), drain()], [["last"], []])
