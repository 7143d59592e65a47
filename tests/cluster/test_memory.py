"""Queues and streams that were used once give their memory back."""

import os
import pathlib

from harness import case, until
from traffic import PERSISTENT

EACH = 500  # queues, and as many streams
BODY = os.urandom(400_000)


def resident_mib(bed, name):
    pages = pathlib.Path(f"/proc/{bed[name].servers()[0]}/statm").read_text().split()[1]
    return int(pages) * os.sysconf("SC_PAGE_SIZE") // 2**20


@case(1, weight=30, oracle=False, conf="warren.queues_memory = 16MiB\nwarren.store_block_cache = 8MiB\n")
def test_a_thousand_idle_queues_and_streams_keep_no_bodies(bed):
    """Each of them gets one message, 380 MiB in all. The streams' readers stay; the queues have none."""
    publisher, reader = bed.channel("n1", confirm=True), bed.channel("n1")
    reader.basic_qos(prefetch_count=10)
    for n in range(EACH):
        publisher.queue_declare(f"q{n}", durable=True)
        publisher.queue_declare(f"s{n}", durable=True, arguments={"x-queue-type": "stream"})
        reader.basic_consume(f"s{n}", lambda *_: None, arguments={"x-stream-filter": "none of them"})
    before = resident_mib(bed, "n1")
    for n in range(EACH):
        for name in (f"q{n}", f"s{n}"):
            publisher.basic_publish("", name, BODY, PERSISTENT)

    def used():
        queues = sum(row["memory"] for row in bed.rows("n1", "list_queues", "memory")) // 2**20
        return {"queues": queues, "node": resident_mib(bed, "n1") - before}
    # The store's write buffers are a part of the node's figure.
    until(lambda: (now := used())["queues"] <= 24 and now["node"] <= 150,
          "the memory is back", 60, 1, last=used)
