"""A large message that is routed to many durable queues is in each node's memory once."""

import os
import pathlib
import re

from harness import case, check, eq, until
from traffic import PERSISTENT

ALL = ("n1", "n2", "n3")
QUEUES, SIZE = [f"q{number}" for number in range(90)], 4 << 20
# A single node needs no more on a slow machine. A copy for each queue would take 360 MiB.
ALONE_MIB = 100
# A follower that lags gets the body again with every frame of its catch-up, so this bound is wide.
# Without sharing, a node of three has a copy for each queue in its entries and another in its store.
IN_CLUSTER_MIB = 400


def peak_mib(bed, name):
    """The most memory that the node has had since its start."""
    texts = [pathlib.Path(f"/proc/{pid}/status").read_text() for pid in bed[name].processes()]
    return max(int(size) for text in texts for size in re.findall(r"VmHWM:\s+(\d+)", text)) >> 10


def declare(bed):
    """Each node leads a third of the queues, and they are of all three types."""
    channels = [bed.channel(name, confirm=True) for name in ALL]
    for number, queue in enumerate(QUEUES):
        kind = ("classic", "quorum", "stream")[number // 30]
        channels[number % 3].queue_declare(queue, durable=True, arguments={"x-queue-type": kind})
        channels[number % 3].queue_bind(queue, "amq.fanout")
    return channels[1]


def first_two(channel, queue):
    """The bodies of the first two messages, which stay in the queue."""
    arguments = {"x-stream-offset": "first"} if queue in QUEUES[60:] else {}
    reader = channel.connection.channel()
    reader.basic_qos(prefetch_count=2)
    deliveries = reader.consume(queue, arguments=arguments, inactivity_timeout=60)
    bodies = [next(deliveries)[2], next(deliveries)[2]]
    reader.close()
    return bodies


@case(3, weight=25, oracle=False)
def test_fan_out_keeps_one_body_and_every_copy_has_it(bed):
    """The followers' entries are whole too: they serve the queues after the leader's node is killed."""
    channel = declare(bed)
    channel.basic_publish("amq.fanout", "", b"small", PERSISTENT)
    before = {name: peak_mib(bed, name) for name in ALL}
    body = os.urandom(SIZE)
    channel.basic_publish("amq.fanout", "", body, PERSISTENT)
    grown = {name: peak_mib(bed, name) - before[name] for name in ALL}
    check(max(grown.values()) < IN_CLUSTER_MIB, "MiB more than before:", grown)

    bed["n1"].kill()
    for queue in QUEUES[::7]:
        check(first_two(channel, queue) == [b"small", body], queue, "has other bodies")


@case(1, weight=15, oracle=False)
def test_fan_out_shares_the_body_again_when_it_is_read_from_disc(bed):
    channel = bed.channel("n1", confirm=True)
    for queue in QUEUES:
        channel.queue_declare(queue, durable=True)
        channel.queue_bind(queue, "amq.fanout")
    body = os.urandom(SIZE)
    channel.basic_publish("amq.fanout", "", body, PERSISTENT)
    bed.power_off("n1")
    bed.start("n1")
    channel = bed.channel("n1")
    before = peak_mib(bed, "n1")
    for queue in QUEUES:
        method, _, got = until(lambda queue=queue: (one := channel.basic_get(queue))[0] and one, queue, 60)
        eq([method.message_count, got == body], [0, True], queue)
    grown = peak_mib(bed, "n1") - before
    check(grown < ALONE_MIB, "MiB more with all messages unacknowledged:", grown)


@case(1, weight=15, oracle=False)
def test_queues_that_read_a_huge_body_together_share_it(bed):
    """Such a body spans several log entries, and is read in pieces."""
    queues, body = QUEUES[:10], os.urandom(56 << 20)
    channel = bed.channel("n1", confirm=True)
    for queue in queues:
        channel.queue_declare(queue, durable=True)
        channel.queue_bind(queue, "amq.fanout")
    channel.basic_publish("amq.fanout", "", body, PERSISTENT)
    bed.power_off("n1")
    bed.start("n1")
    channel = bed.channel("n1")
    before, whole = peak_mib(bed, "n1"), []
    for queue in queues:
        channel.basic_consume(queue, lambda *delivery: whole.append(delivery[3] == body))
    until(lambda: channel.connection.process_data_events(1) or len(whole) == len(queues),
          "all deliveries", 120)
    eq(whole, [True] * len(queues))
    grown = peak_mib(bed, "n1") - before
    check(grown < 5 * 56, "MiB more, where a copy for each queue would take 560:", grown)
