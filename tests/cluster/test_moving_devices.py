"""MQTT devices that leave a frozen or cut-off node, and connect to another one with their client id."""

import itertools
import socket

from harness import case, eq, until
from test_mqtt_routing import ALL, DISCONNECT, PLUGIN, Client, connect

TAKEN_OVER = 142
PERSISTENT = {"clean": False, "props": {"session_expiry": 600}}
# The options of the old connection and of the new one, and the QoS of their subscriptions.
MOVES = {
    "qos0": ({}, 0, {}, 0),
    "qos1": ({}, 1, {}, 1),
    "other-queue": ({}, 0, {}, 1),
    "to-persistent": ({}, 1, PERSISTENT, 1),
    "to-clean": (PERSISTENT, 1, {}, 1),
    "will": ({"will": {"topic": "wills", "payload": "gone", "qos": 1}}, 0, {}, 0),
}
numbers = itertools.count()


def await_loss(bed, lost, *others):
    for host in others:
        until(lambda: any(f"node rabbit@{lost} is down" in path.read_text(errors="replace")
                          for path in bed[host].log.glob("*.log")), f"{host} gives {lost} up")


def arrives(publisher, device, topic):
    body = str(next(numbers)).encode()
    if publisher.publish(topic, body) != 0:
        return False
    device.ping()
    return body in [device.message().payload for _ in list(device.early)]


def await_routes(bed, devices):
    for host in ALL:
        publisher = connect(bed, host, f"from-{host}")
        for name, device in devices.items():
            until(lambda: arrives(publisher, device, name), f"{name} gets a message through {host}")


def expect_take_over(old, name):
    eq([(got.kind, got.reason) for got in old.last_packets()], [(DISCONNECT, TAKEN_OVER)], name)


@case(oracle=False, weight=10, env=PLUGIN, steady=False)
def test_a_frozen_node_gives_up_the_devices_that_have_left_it(bed):
    bed.channel("n2").queue_declare("orders", durable=True)
    old = {name: connect(bed, "n1", name, {name: qos}, **options)
           for name, (options, qos, _, _) in MOVES.items()}
    resident = connect(bed, "n1", "resident", {"resident": 0})
    bed["n1"].pause()
    with bed["n1"].network():  # The kernel accepts a connection for the frozen node.
        abandoned = Client(socket.create_connection(("127.0.0.1", 1883)))
    bed.on_end(abandoned.shut)
    abandoned.write(abandoned.connect_packet("qos0"))
    await_loss(bed, "n1", "n2", "n3")
    new = {name: connect(bed, "n2", name, {name: qos}, **options)
           for name, (_, _, options, qos) in MOVES.items()}
    bed["n1"].resume()
    abandoned.last_packets()
    for name, (old_options, _, new_options, _) in MOVES.items():
        if old_options or new_options:  # The metadata may end the session first, with another reason code.
            eq([got.kind for got in old[name].last_packets()], [DISCONNECT], name)
        else:
            expect_take_over(old[name], name)
    await_routes(bed, {**new, "resident": resident})
    for host in ALL:
        bed.channel(host, confirm=True).basic_publish("", "orders", "confirmed")


@case(oracle=False, weight=10, env=PLUGIN, steady=False)
def test_the_newer_connection_stays_on_either_side_of_a_partition(bed):
    old = {"leaves": connect(bed, "n1", "leaves", {"leaves": 1}),
           "enters": connect(bed, "n2", "enters", {"enters": 0})}
    bed.split(["n1"], ["n2", "n3"])
    await_loss(bed, "n1", "n2", "n3")
    new = {"leaves": connect(bed, "n3", "leaves", {"leaves": 1}),
           "enters": connect(bed, "n1", "enters", {"enters": 0})}
    bed.heal()
    for name, connection in old.items():
        expect_take_over(connection, name)
    await_routes(bed, new)


@case(oracle=False, weight=10, env=PLUGIN, steady=False)
def test_a_subscriber_that_stays_on_a_frozen_node_gets_its_messages_or_is_disconnected(bed):
    quiet, flooded = (connect(bed, "n1", name, {name: 1}) for name in ("quiet", "flooded"))
    lossy = connect(bed, "n1", "lossy", {"flooded": 0})
    publisher = connect(bed, "n2", "publisher")
    bed["n1"].pause()
    await_loss(bed, "n1", "n2")
    sent = [str(number).encode() for number in range(5)]
    for body in sent:
        eq(publisher.publish("quiet", body), 0)
    for _ in range(40):  # more than the backlog holds
        eq(publisher.publish("flooded", bytes(1 << 20)), 0)
    bed["n1"].resume()
    eq([quiet.message().payload for _ in sent], sent)
    eq([got.kind for got in flooded.last_packets()], [DISCONNECT])
    lossy.ping()
