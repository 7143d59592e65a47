"""A message body reaches each node once, wherever the publishers and the consumers are connected."""

import collections
import os
import re
import time

from harness import case, check, eq
from timers import LATE_BALANCING
from traffic import PERSISTENT

ALL = ("n1", "n2", "n3")
COUNT, SIZE = 200, 20_000
BY_PURPOSE = re.compile(r'^warren_link_payload_bytes_total{purpose="(\w+)"} (\S+)', re.M)
CONF = LATE_BALANCING + "queue_leader_locator = client-local\n"


def sent(bed, names=ALL):
    """The bytes between the nodes: by purpose, and under `all` as the transport counts them."""
    counts = collections.Counter()
    for name in names:
        text = bed.metrics(name)
        for purpose, value in BY_PURPOSE.findall(text):
            counts[purpose] += float(value)
        counts["all"] += sum(map(float, re.findall(r"^warren_link_sent_bytes_total\S* (\S+)", text, re.M)))
    return counts


def transfers_since(bed, before):
    return {purpose: (value - before[purpose]) / (COUNT * SIZE) for purpose, value in sent(bed).items()}


def declare(bed, leaders, kind):
    """Declares a queue on each of the hosts, and binds it to amq.fanout."""
    for name in ALL:
        bed.ctl(name, "enable", "rabbitmq_prometheus", tool="rabbitmq-plugins")
    for number, name in enumerate(leaders):
        channel = bed.channel(name)
        channel.queue_declare(f"q{number}", durable=True, arguments={"x-queue-type": kind})
        channel.queue_bind(f"q{number}", "amq.fanout")
        channel.connection.close()
    bed.await_complete(*ALL)
    return [f"q{number}" for number in range(len(leaders))]


class Reader:
    def __init__(self, bed, name, queues, kind, prefetch=50, work_seconds=0):
        self.channel, self.got = bed.channel(name), {queue: [] for queue in queues}
        self.work_seconds = work_seconds
        self.channel.basic_qos(prefetch_count=prefetch)
        arguments = {"x-stream-offset": "first"} if kind == "stream" else {}
        for queue in queues:
            self.channel.basic_consume(queue, self.take, consumer_tag=queue, arguments=arguments)

    def take(self, channel, method, _properties, body):
        self.got[method.consumer_tag].append(body)
        time.sleep(self.work_seconds)
        channel.basic_ack(method.delivery_tag)

    def expect(self, bodies):
        for _ in range(600):
            if all(len(got) >= len(bodies) for got in self.got.values()):
                break
            self.channel.connection.process_data_events(0.1)
        eq([queue for queue, got in self.got.items() if got != bodies], [], "queues with other messages")


def publish(bed, name, reader=None):
    channel, bodies = bed.channel(name, confirm=True), [os.urandom(SIZE) for _ in range(COUNT)]
    for body in bodies:
        channel.basic_publish("amq.fanout", "", body, PERSISTENT)
        if reader:
            reader.channel.connection.process_data_events(0)
    channel.connection.close()
    return bodies


@case(3, oracle=False, weight=10, conf=CONF, table={kind: kind for kind in ("classic", "quorum", "stream")})
def test_a_body_crosses_the_network_twice_with_clients_on_the_other_nodes(bed, kind):
    reader = Reader(bed, "n3", declare(bed, ["n1"], kind), kind)
    before = sent(bed)
    reader.expect(publish(bed, "n2", reader))
    times = transfers_since(bed, before)
    check(2 <= times["all"] < 2.6, times)
    check(1 <= times["forwarding"] < 1.2 and times["delivery"] < 0.4, times)
    # If a delivery overtakes the reader's copy, it carries the body, and the replication refers to it.
    check(1 <= times["replication"] + times["delivery"], times)
    check(times["delivery"] > 0 or kind == "stream", times)  # The reader's own copy delivers a stream.
    check(abs(sum(times.values()) - 2 * times["all"]) < 0.1, "the purposes do not add up:", times)


@case(3, oracle=False, weight=15, conf=CONF)
def test_a_body_for_many_queues_crosses_each_link_once(bed):
    reader = Reader(bed, "n3", declare(bed, ALL * 4, "quorum"), "quorum")
    before = sent(bed)
    reader.expect(publish(bed, "n2", reader))
    times = transfers_since(bed, before)
    check(times["all"] < 4.5, times)


@case(3, oracle=False, weight=15, conf=CONF, table={kind: kind for kind in ("quorum", "stream")})
def test_a_backlog_is_read_from_the_local_copy_after_a_restart_of_all_nodes(bed, kind):
    queues = declare(bed, ["n1"], kind)
    bodies = publish(bed, "n1")
    for name in ALL:
        bed[name].kill()
    bed.start(*ALL)
    bed.await_leaders(*ALL)
    bed.await_complete(*ALL)
    leader = bed.rows("n1", "list_queues", "name", "leader")[0]["leader"].partition("@")[2]
    before = sent(bed)
    # After one slow read, the leader sends the bodies for 100 ms. The backlog must last much longer.
    follower = next(name for name in ALL if name != leader)
    Reader(bed, follower, queues, kind, prefetch=10, work_seconds=0.015).expect(bodies)
    times = transfers_since(bed, before)
    check((times["delivery"] > 0 or kind == "stream") and times["all"] < 0.9, times)
