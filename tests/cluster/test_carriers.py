"""Metadata travels over gRPC, and queue traffic over the direct connections."""

import re

from harness import case, check, until
from traffic import PERSISTENT

SIZE = 100_000  # far more than the heartbeats of a test
SENT = re.compile(r'^warren_link_sent_bytes_total{.*carrier="(\w+)"} (\S+)', re.M)


def sent_bytes(bed):
    """{carrier: bytes} that all nodes have sent to each other."""
    sums = {"grpc": 0, "direct": 0}
    for host in bed:
        for carrier, value in SENT.findall(bed.metrics(host.name)):
            sums[carrier] += float(value)
    return sums


def growth(bed, action):
    before = sent_bytes(bed)
    action()
    return {carrier: value - before[carrier] for carrier, value in sent_bytes(bed).items()}


@case(oracle=False, weight=5)
def test_a_declare_takes_grpc_and_a_publish_the_direct_connection(bed):
    for host in bed:
        bed.ctl(host.name, "enable", "rabbitmq_prometheus", tool="rabbitmq-plugins")
    channel = bed.channel("n2", confirm=True)
    channel.queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})
    until(lambda: len(bed.rows("n2", "list_queues", "online")[0]["online"]) == 3, "three copies")

    def declare():
        for number in range(10):
            channel.exchange_declare(f"x{number}", durable=True, arguments={"note": "x" * SIZE})
    grown = growth(bed, declare)
    check(grown["grpc"] >= 10 * SIZE > grown["direct"], "the declares sent", grown)
    grown = growth(bed, lambda: channel.basic_publish("", "q", bytes(10 * SIZE), PERSISTENT))
    check(grown["direct"] >= 10 * SIZE > grown["grpc"], "the publish sent", grown)
