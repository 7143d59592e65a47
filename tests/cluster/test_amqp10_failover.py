"""AMQP 1.0 links in a cluster whose nodes are killed."""

import pathlib
import socket
import sys

from proton import Described, Message, symbol
from proton.reactor import Filter
from proton.utils import BlockingConnection

from harness import case, eq, until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "conformance"))
from amqp10_wire import Client, message  # noqa: E402


def amqp10(bed, name, **fields):
    with bed[name].network():
        client = Client(socket.create_connection(("127.0.0.1", 5672)))
    client.sock.settimeout(60)
    bed.on_end(client.shut)
    return client.start(**fields)


def durable(body):
    return message(body, header={"durable": True}, application={"sent": body})


@case(oracle=False, weight=6)
def test_links_on_surviving_nodes_go_on_through_a_failover(bed):
    """n1 leads the queue. The sender is at n2 and the receiver at n3, and neither link is detached."""
    amqp10(bed, "n1").sender("/queue/work", {"durable": 1})
    until(lambda: [len(row["online"]) for row in bed.rows("n2", "list_queues", "online")] == [3],
          "all copies")
    sending, receiving = amqp10(bed, "n2"), amqp10(bed, "n3")
    target = sending.sender("/queues/work")
    for body in (b"held", b"ready"):
        eq(sending.publish(target, durable(body)).kind, "accepted")
    source = receiving.receiver("/queues/work", 1)
    held = receiving.receive(source)
    receiving.credit(source, 0, echo=True)
    eq(receiving.expect("flow", handle=source).available, 1, "what is left beyond the credit")
    bed.power_off("n1")

    eq(sending.publish(target, durable(b"later")).kind, "accepted")
    receiving.settle(held)
    receiving.credit(source, 10)
    eq([receiving.receive(source).application["sent"] for _ in range(2)], [b"ready", b"later"])
    receiving.credit(source, 8, drain=True)
    eq(receiving.expect("flow", handle=source).delivery_count, 11)
    eq([got for got in sending.early + receiving.early if got.kind != "flow"], [], "further frames")


def proton(bed, name):
    with bed[name].network():
        return BlockingConnection("amqp://guest:guest@127.0.0.1:5672", timeout=60, reconnect=False)


@case(oracle=False, weight=6)
def test_proton_writes_and_filters_a_stream_through_a_failover(bed):
    """More messages are skipped than the stream hands over at once, before and after its leader dies."""
    bed.channel("n1").queue_declare("log", durable=True, arguments={"x-queue-type": "stream"})
    until(lambda: [len(row["online"]) for row in bed.rows("n2", "list_queues", "online")] == [3],
          "all copies")
    writing, reading = proton(bed, "n2"), proton(bed, "n3")
    sender = writing.create_sender("/queues/log")
    receiver = reading.create_receiver("/queues/log", credit=1, options=Filter({
        symbol("rabbitmq:stream-offset-spec"): Described(symbol("rabbitmq:stream-offset-spec"), "first"),
        symbol("sql-filter"): Described(symbol("amqp:sql-filter"), "wanted = TRUE")}))

    def next_offset():
        for _ in range(299):
            sender.link.send(Message(body="skipped", durable=True))
        sender.send(Message(body="wanted", durable=True, properties={"wanted": True}))
        got = receiver.receive(timeout=60)
        receiver.accept()
        return got.annotations["x-stream-offset"]

    eq(next_offset(), 299)
    bed.power_off("n1")
    eq(next_offset(), 599)
    for connection in (writing, reading):
        connection.close()


@case(oracle=False, weight=8)
def test_annotations_of_modified_survive_a_failover_a_checkpoint_and_a_restart(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})
    channel.basic_publish("", "q", "annotated")
    bed.await_copies("n1")

    def annotate(name, key):
        """Returns what the message had before. The publish at the end makes the outcome durable."""
        client = amqp10(bed, name)
        link = client.receiver("/queues/q", 1)
        got = client.receive(link)
        client.settle(got, "modified", delivery_failed=True, message_annotations={key: name})
        client.credit(link, 1)
        again = client.receive(link)
        eq((again.data, again.annotations[key]), (b"annotated", name))
        client.detach(link)
        eq(client.publish(client.sender("/queues/q"), durable(b"later")).kind, "accepted")
        return got.header.delivery_count or 0, got.annotations.get("x-first"), got.annotations.get("x-second")

    eq(annotate("n2", "x-first"), (0, None, None))
    bed.power_off("n1")
    eq(annotate("n3", "x-second"), (1, "n2", None))
    for name in ("n2", "n3"):
        bed.ctl(name, "scrub", tool="rabbitmq-diagnostics")  # writes checkpoints
    bed.power_off("n2", "n3")
    bed.start("n1", "n2", "n3")
    eq(annotate("n1", "x-third"), (2, "n2", "n3"))
    headers = bed.channel("n2").basic_get("q")[1].headers
    eq([headers.get(key) for key in ("x-first", "x-second", "x-third")], ["n2", "n3", "n1"])
