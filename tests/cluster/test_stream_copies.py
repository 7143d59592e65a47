"""Each node serves the readers of a stream from its own copy, in every protocol."""

import pathlib
import sys

import pika

from harness import case, check, eq, until
from test_amqp10_failover import amqp10
from test_body_references import CONF, Reader, declare, sent
from test_stomp_failover import stomp
from test_stream_protocol_nodes import connect

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "conformance"))
import stream_wire  # noqa: E402

PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_stream,rabbitmq_stomp,rabbitmq_prometheus"}
COUNT, SIZE = 60, 1500  # Such bodies are too small for references.


class Readers:
    """A reader of the stream q0 in each protocol. The one in STOMP wants only the even messages."""

    def __init__(self, bed, name):
        self.all = []
        self.amqp091 = Reader(bed, name, ["q0"], "stream")
        self.amqp10, self.stomp, self.chunks = amqp10(bed, name), stomp(bed, name), connect(bed, name)
        source = {"filter": {"rabbitmq:stream-offset-spec": "first"}}
        self.link = self.amqp10.receiver("/queues/q0", 0, source)
        self.stomp.call("SUBSCRIBE", {"destination": "/amq/queue/q0", "id": "s", "ack": "client",
                                      "prefetch-count": 7, "x-stream-offset": "first",
                                      "x-stream-filter": "0"})
        eq(self.chunks.subscribe(0, "q0", stream_wire.FIRST, 5), 1)

    def expect(self, bodies):
        self.all += bodies
        self.amqp091.expect(self.all)
        self.amqp10.credit(self.link, len(bodies))
        for body in bodies:
            got = self.amqp10.receive(self.link)
            eq(got.data, body)
            self.amqp10.settle(got)
            eq(self.chunks.chunk().bodies(), [body.decode()])
            self.chunks.credit(0, 1)
        for body in bodies[::2]:
            got = self.stomp.expect("MESSAGE")
            eq(got.body, body)
            self.stomp.send("ACK", {"id": got["ack"]})


def append(bed, name, label):
    channel = bed.channel(name, confirm=True)
    bodies = [f"{label} {number}".ljust(SIZE).encode() for number in range(COUNT)]
    for number, body in enumerate(bodies):
        headers = {"x-stream-filter-value": str(number % 2)}
        channel.basic_publish("", "q0", body, pika.BasicProperties(headers=headers))
    channel.connection.close()
    return bodies


def delivered(bed):
    """The deliveries that n1 has sent to other nodes, as a multiple of the bodies of one append()."""
    return sent(bed, ["n1"])["delivery"] / (COUNT * SIZE)


def until_served_locally(bed, expect):
    """A busy machine can delay a copy, and the leader then serves its readers for a while."""
    def is_local():
        before = delivered(bed)
        expect(append(bed, "n1", "new"))
        return delivered(bed) - before < 0.2
    until(is_local, "the readers are served by their own node", 90)


@case(3, oracle=False, weight=12, conf=CONF, env=PLUGINS)
def test_readers_of_all_protocols_use_their_copy_and_outlast_the_leader(bed):
    declare(bed, ["n1"], "stream")
    old = append(bed, "n1", "old")
    everywhere = [Readers(bed, name) for name in ("n2", "n3")]

    def expect(bodies):
        for readers in everywhere:
            readers.expect(bodies)

    expect(old)
    until_served_locally(bed, expect)
    eq(bed.rows("n2", "list_queues", "consumers"), [{"consumers": 8}])
    unread = append(bed, "n2", "unread")
    bed["n1"].kill()
    expect(unread + append(bed, "n2", "later"))
    until(lambda: bed.rows("n2", "list_queues", "consumers") == [{"consumers": 8}],
          "the new leader knows all readers")


@case(3, oracle=False, weight=8, conf=CONF, env=PLUGINS)
def test_a_message_too_large_for_the_cache_of_a_copy_keeps_its_place(bed):
    reader, bodies = Reader(bed, "n3", declare(bed, ["n1"], "stream"), "stream"), []
    channel = bed.channel("n1", confirm=True)

    def expect(more):
        bodies.extend(more)
        reader.expect(bodies)

    until_served_locally(bed, expect)
    mixed = [b"before", bytes(3 << 20), b"after"]
    for body in mixed:
        channel.basic_publish("", "q0", body)
    expect(mixed)


@case(3, oracle=False, weight=15, conf=CONF, env=PLUGINS)
def test_the_leader_serves_the_readers_while_their_node_has_no_copy(bed):
    declare(bed, ["n1"], "stream")
    readers = Readers(bed, "n3")
    until_served_locally(bed, readers.expect)
    unread = append(bed, "n1", "unread")
    bed.ctl("n1", "delete_replica", "q0", "rabbit@n3", tool="rabbitmq-streams")
    before = delivered(bed)
    readers.expect(unread + append(bed, "n1", "without a copy"))
    check(delivered(bed) - before > 1, "the leader has not served them")
    bed.ctl("n1", "add_replica", "q0", "rabbit@n3", tool="rabbitmq-streams")
    until_served_locally(bed, readers.expect)
