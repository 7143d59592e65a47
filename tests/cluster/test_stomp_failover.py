"""STOMP clients in a cluster whose nodes are killed."""

import pathlib
import socket
import struct
import sys

from harness import case, eq, until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "conformance"))
from stomp_wire import Client, encode  # noqa: E402


def stomp(bed, name):
    with bed[name].network():
        client = Client(socket.create_connection(("127.0.0.1", 61613)))
    bed.on_end(client.shut)
    return client.connect()


@case(oracle=False, weight=6)
def test_subscribers_and_receipted_messages_survive_a_node(bed):
    """n1 leads both queues. Its own subscriber comes back at n3, and the one at n2 only sees a pause."""
    for host in bed:
        bed.ctl(host.name, "enable", "rabbitmq_stomp", tool="rabbitmq-plugins")
    durable = {"destination": "/topic/news", "id": "reader", "durable": "true", "auto-delete": "false",
               "ack": "client"}
    dying, staying = stomp(bed, "n1"), stomp(bed, "n2")
    dying.call("SUBSCRIBE", durable)
    dying.call("SEND", {"destination": "/queue/work", "persistent": "true"}, "held")
    until(lambda: [len(row["online"]) for row in bed.rows("n2", "list_queues", "online")] == [3, 3],
          "all copies")
    dying.call("SEND", {"destination": "/queue/work"}, "automatic")
    staying.send("SUBSCRIBE", {"destination": "/queue/work", "id": "auto", "receipt": "first"})
    eq([staying.read().command, staying.read().body, staying.read().body], ["RECEIPT", b"held", b"automatic"])
    staying.call("UNSUBSCRIBE", {"id": "auto"})
    dying.call("SEND", {"destination": "/queue/work", "persistent": "true"}, "held")
    staying.call("SUBSCRIBE", {"destination": "/queue/work", "id": "s", "ack": "client", "prefetch-count": 1})
    held = staying.expect("MESSAGE")
    dying.call("SEND", {"destination": "/queue/work", "persistent": "true"}, "receipted")
    dying.call("SEND", {"destination": "/topic/news", "persistent": "true"}, "unacknowledged")
    bed.power_off("n1")

    staying.call("ACK", {"id": held["ack"]})
    eq(staying.expect("MESSAGE").body, b"receipted")
    back = stomp(bed, "n3")
    back.call("SUBSCRIBE", durable)
    staying.call("SEND", {"destination": "/topic/news", "persistent": "true"}, "later")
    eq([back.expect("MESSAGE").body for _ in range(2)], [b"unacknowledged", b"later"])


@case(oracle=False, weight=6, steady=False)
def test_an_interrupted_subscribe_leaves_only_the_queues_that_are_meant_to_stay(bed):
    bed.ctl("n1", "enable", "rabbitmq_stomp", tool="rabbitmq-plugins")
    frames = [{"destination": "/topic/a"},
              {"destination": "/topic/a", "x-queue-name": "named"},
              {"destination": "/topic/a", "durable": "true"},
              {"destination": "/topic/a", "durable": "true", "exclusive": "true", "id": "private"},
              {"destination": "/queue/tab", "auto-delete": "true"},
              {"destination": "/queue/used", "auto-delete": "true"},
              {"destination": "/topic/a", "x-queue-name": "kept", "durable": "true", "auto-delete": "false"}]
    publisher, reader, clients = stomp(bed, "n1"), stomp(bed, "n1"), [stomp(bed, "n1") for _ in frames]
    for client in clients:
        client.call("SUBSCRIBE", {"destination": "/topic/wake", "id": "wake"})
    bed.delay(150, "n2", "n3")
    reader.send("SUBSCRIBE", {"id": "s", "receipt": "r", **frames[-2]})
    for client, headers in zip(clients, frames):
        client.write(encode("BEGIN", {"transaction": "t", "receipt": "read"})
                     + encode("SUBSCRIBE", {"id": "s", **headers}))
        client.expect("RECEIPT")
        client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.shut()
    publisher.send("SEND", {"destination": "/topic/wake"})  # The node notices a reset when it writes.
    reader.expect("RECEIPT")
    bed.delay(0, "n2", "n3")
    until(lambda: sorted(row["name"] for row in bed.rows("n1", "list_queues", "name")) == ["kept", "used"],
          "the end of the other queues")
    publisher.call("SEND", {"destination": "/amq/queue/used"}, "m")
    eq(reader.expect("MESSAGE").body, b"m")
