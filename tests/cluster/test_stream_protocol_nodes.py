"""Clients of the stream protocol on different nodes: where they are sent, and how they are listed."""

import concurrent.futures
import pathlib
import socket
import sys
import time

from harness import case, check, eq, until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "conformance"))
from stream_wire import (CONFIRM, DELETE_PUBLISHER, METADATA_UPDATE, PUBLISH_ERROR,  # noqa: E402
                         QUERY_SEQUENCE, Client, sized)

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


@case(oracle=False, weight=6, env=PLUGIN)
def test_SPR_4_15_metadata_names_the_nodes_that_serve_and_lists_cover_all_nodes(bed):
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


@case(oracle=False, weight=20, env=PLUGIN, long=True)
def test_SPR_6_a_named_publisher_ends_when_its_message_is_refused(bed):
    client = connect(bed, "n2")
    eq([client.create("s"), client.declare(0, "s", "named")], [1, 1])
    bed.power_off("n1", "n3")
    client.send_entries(0, {1: sized(b"refused")})
    eq(client.errors(), (0, [(1, 6)]))
    client.expect(METADATA_UPDATE)
    client.send_entries(0, {2: sized(b"would hide the repetition of the first")})
    eq(client.errors(), (0, [(2, 18)]))


def burst_is_stored(client, frames=100):
    """Publishes without waiting for answers, and checks that no confirmed id lies behind a refused one."""
    eq(client.declare(0, "s", "named"), 1)
    code, highest = client.query(QUERY_SEQUENCE, "named", "s")
    eq(code, 1)
    ids = list(range(highest + 1, highest + 1 + frames))
    for id in ids:
        client.send_entries(0, {id: sized(b"m")})
        time.sleep(0.002)
    confirmed, refused = [], []
    while len(confirmed) + len(refused) < frames:
        key, _, got = client.receive()
        if key in (CONFIRM, PUBLISH_ERROR):
            for _ in range(got.take("BI")[1]):
                if key == CONFIRM:
                    confirmed.append(got.take("Q"))
                else:
                    refused.append(got.take("QH"))
    eq(confirmed, ids[:len(confirmed)], "the confirmed ids")
    client.code(DELETE_PUBLISHER, b"\0")
    return not refused


@case(oracle=False, weight=30, env=PLUGIN, long=True)
def test_SPR_6_frames_on_their_way_do_not_overtake_a_refused_one(bed):
    """The leader stops refusing while frames of a distant node are on their way to it."""
    eq(connect(bed, "n1").create("s"), 1)
    until(lambda: bed.status("n1")["can_lose"]["queues"] == 1, "the stream has three copies", 60)
    client = connect(bed, "n2")
    bed["n3"].kill()
    bed.delay(100, "n2")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        for _ in range(8):
            bed.ctl("n1", "set_policy", "discs", "^s$", '{"min-confirm-discs": 3}')
            check(any(not burst_is_stored(client) for _ in range(200)), "nothing is refused")
            cleared = pool.submit(bed.ctl, "n1", "clear_policy", "discs")
            check(any(burst_is_stored(client) for _ in range(200)), "the refusals do not end")
            cleared.result()
