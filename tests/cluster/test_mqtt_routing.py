"""MQTT clients on different nodes: clean sessions, shared subscriptions and retained messages."""

import pathlib
import socket
import sys

from harness import case, eq, until
from store_files import store_of

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "conformance"))
from mqtt_wire import DISCONNECT, PUBACK, PUBLISH, Client  # noqa: E402

ALL = ("n1", "n2", "n3")
PLUGIN = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt"}


def connect(bed, host, client_id, filters=None, **more):
    with bed[host].network():
        client = Client(socket.create_connection(("127.0.0.1", 1883)))
    bed.on_end(client.shut)
    eq(client.connect(client_id, **more).reason, 0, client_id)
    if filters:
        eq(client.subscribe(filters), list(filters.values()), client_id)
    return client


def stores_mention(bed, text):
    files = (file for host in bed for file in store_of(host).iterdir() if file.suffix in (".log", ".sst"))
    return any(text.encode() in file.read_bytes() for file in files)


@case(oracle=False, weight=8, env=PLUGIN)
def test_a_clean_session_moves_between_nodes_without_the_disc(bed):
    publishers, old = [connect(bed, host, f"from-{host}") for host in ALL], None
    for host in ALL * 2:
        new = connect(bed, host, "wanderer", {"a.b/+": 1, "plain": 0})
        if old:
            eq([(got.kind, got.reason) for got in old.last_packets()], [(DISCONNECT, 142)])
        for publisher in publishers:
            for topic in ("a.b/c", "plain"):
                eq([publisher.publish(topic), new.message().topic], [0, topic], f"subscribed at {host}")
        old = new
    connect(bed, "n1", "resident", {"t": 1}, props={"session_expiry": 600})
    eq([stores_mention(bed, "wanderer"), stores_mention(bed, "resident")], [False, True])


@case(oracle=False, weight=10, env=PLUGIN)
def test_members_on_three_nodes_get_each_message_once(bed):
    count, publisher = 3000, connect(bed, "n1", "publisher")
    members = [connect(bed, host, f"member-{host}", {"$share/g/work": 1}) for host in ALL]
    for first in range(0, count, 500):
        numbers = range(first, first + 500)
        publisher.write(b"".join(publisher.publish_packet("work", str(n), 1, id=n + 1) for n in numbers))
        eq({publisher.expect(PUBACK).reason for _ in numbers}, {0})
    got = {member: [] for member in members}

    def take_what_has_come():
        for member in members:
            member.ping()
            got[member] += [int(member.message().payload) for _ in list(member.early)]
        return sum(map(len, got.values())) >= count

    until(take_what_has_come, "all messages", 120, 0)
    eq([sorted(sum(got.values(), [])) == list(range(count)), all(got.values())], [True, True])

    for number in range(30):
        publisher.publish(f"r/{number:02}", retain=True)
    reader = connect(bed, "n3", "reader", {"r/+": 1}, props={"session_expiry": 600})
    publisher.publish("r/live")
    eq([reader.message().topic for _ in range(31)], [f"r/{number:02}" for number in range(30)] + ["r/live"])


@case(oracle=False, weight=6, env=PLUGIN)
def test_mixed_packets_keep_their_order_and_a_deleted_queue_ends_the_session(bed):
    stored = {"clean": False, "props": {"session_expiry": 600}}
    watcher, device = connect(bed, "n1", "watcher", {"t": 1}), connect(bed, "n2", "device", **stored)
    kinds = [(2, False), (0, False), (1, True), (2, False), (1, False), (2, True), (0, True)] * 5
    device.write(b"".join(device.publish_packet("t", str(number), *kind, id=number + 100)
                          for number, kind in enumerate(kinds)) + device.subscribe_packet({"t": 1}))
    eq([int(watcher.message().payload) for _ in kinds], list(range(len(kinds))))
    got = next(packet for packet in iter(device.receive, None) if packet.kind == PUBLISH)
    eq([int(got.payload), got.retain], [len(kinds) - 1, True])

    bed.ctl("n3", "delete_queue", "mqtt-subscription-deviceqos1")
    device.last_packets()
    eq(connect(bed, "n3", "device", **stored).connack.present, False)
