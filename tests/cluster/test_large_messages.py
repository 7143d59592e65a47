"""Large messages stay within a node's memory, and the memory is returned when they are gone."""

import os
import pathlib
import random
import re
from concurrent.futures import ThreadPoolExecutor

import large_bodies
from harness import case, check, eq, until
from store_files import store_of
from traffic import PERSISTENT

MIB = 1 << 20
WATERMARK_MIB, LARGEST_MESSAGE_MIB = 192, 64
CONF = (f"vm_memory_high_watermark.absolute = {WATERMARK_MIB}MiB\n"
        f"max_message_size = {LARGEST_MESSAGE_MIB * MIB}\n")
# A change of leader copies the message once more, and a busy machine must not cause one.
STEADY = ("warren.fsync_transfer = 60000\nwarren.fsync_deadline = 60000\nwarren.suspect_min = 20000\n"
          "warren.suspect_max = 30000\nwarren.lease = 15000\nwarren.store_write_buffer = 4MiB\n")


def memory_mib(bed, field, name="n1"):
    status = pathlib.Path(f"/proc/{bed[name].servers()[0]}/status").read_text()
    return int(re.search(field + r":\s+(\d+)", status)[1]) >> 10


def table_mib(host):
    try:
        return sum(table.stat().st_size for table in store_of(host).glob("*.sst")) >> 20
    except FileNotFoundError:  # a compaction has replaced it
        return 0


@case(1, weight=20, oracle=False, conf=CONF)
def test_many_large_messages_at_once_pass_the_watermark_by_less_than_the_largest(bed):
    """The messages together are twice the watermark, and all of them must be confirmed."""
    body = os.urandom(6 * MIB)
    channels = [bed.channel("n1", confirm=True, blocked_connection_timeout=None) for _ in range(64)]
    channels[0].queue_declare("q", durable=True)
    pool = ThreadPoolExecutor(len(channels))
    publishes = [pool.submit(channel.basic_publish, "", "q", body, PERSISTENT) for channel in channels]
    pool.shutdown(wait=False)
    until(lambda: all(publish.done() for publish in publishes), "all messages are confirmed", 180,
          last=lambda: (sum(publish.done() for publish in publishes), memory_mib(bed, "VmRSS")))
    eq([publish.exception() for publish in publishes], [None] * len(channels))
    peak = memory_mib(bed, "VmHWM")
    check(peak < WATERMARK_MIB + LARGEST_MESSAGE_MIB, peak, "MiB at the peak")
    eq(channels[0].queue_declare("q", passive=True).method.message_count, len(channels))


@case(3, weight=10, oracle=False, conf=("vm_memory_high_watermark.absolute = 128MiB\n"
                                        f"max_message_size = {46 * MIB}\n" + STEADY))
def test_the_largest_message_takes_no_node_further_than_its_size_past_the_watermark(bed):
    channel = bed.channel("n1", confirm=True, blocked_connection_timeout=None)
    channel.queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})
    body = os.urandom(46 * MIB)
    channel.basic_publish("", "q", body, PERSISTENT)
    for name in ("n1", "n2", "n3"):
        until(lambda name=name: table_mib(bed[name]) >= 14, f"{name} has stored the message", 120)
    peaks = [memory_mib(bed, "VmHWM", name) for name in ("n1", "n2", "n3")]
    check(max(peaks) < 128 + 46, peaks, "MiB at the peak")
    check(bed.channel("n1").basic_get("q", auto_ack=True)[2] == body, "the body has changed")


@case(3, weight=15, oracle=False, conf="vm_memory_high_watermark.absolute = 160MiB\n" + STEADY)
def test_a_message_of_several_log_entries_is_held_once(bed):
    channel = bed.channel("n1", confirm=True, blocked_connection_timeout=None)
    channel.queue_declare("q", durable=True)
    body = os.urandom(120 * MIB)
    channel.basic_publish("", "q", body, PERSISTENT)
    for name in ("n1", "n2", "n3"):
        until(lambda name=name: table_mib(bed[name]) >= 88, f"{name} has stored the message", 120)
    peaks = [memory_mib(bed, "VmHWM", name) for name in ("n1", "n2", "n3")]
    check(max(peaks) < 160 + 128, peaks, "MiB at the peak")
    bed["n1"].stop(60)
    got = until(lambda: bed.channel("n2").basic_get("q")[2], "n2 delivers the message")
    check(got == body, "the body has changed")


@case(3, weight=20, oracle=False, conf=large_bodies.configuration(50) + STEADY)
def test_the_largest_message_of_each_protocol_stays_within_the_bound_on_each_node(bed):
    """n2 forwards, n1 leads and n3 follows. The margin is for the store and for the frames."""
    large_bodies.prepare(bed)
    body = os.urandom(50 * MIB - large_bodies.HEADERS_BYTES)
    for number, (name, protocol) in enumerate(large_bodies.PROTOCOLS.items(), 1):
        publish = protocol(bed, "n2")
        marks = large_bodies.approach_watermarks(bed, 80)
        publish("one", body)
        for host in bed:
            until(lambda host=host, stored=number * 50: table_mib(host) >= stored - 32,
                  f"{host.name} has stored the message", 120)
        beyond = large_bodies.beyond_watermarks(bed, marks)
        check(max(beyond) < 50, name, beyond, "MiB beyond the watermarks")
    for host in bed:
        large_bodies.set_watermark(bed, host.name, 4096)
    channel = bed.channel("n3")
    eq(len(channel.basic_get("one", auto_ack=True)[2]), MIB + 1)
    check(channel.basic_get("one", auto_ack=True)[2] == body, "a body has changed")
    for _, (_, _, delivered) in zip(range(3), channel.consume("one", auto_ack=True)):
        check(delivered == body, "a delivered body has changed")


@case(1, weight=10, oracle=False, conf=large_bodies.configuration(80) + STEADY)
def test_publishers_of_all_protocols_wait_for_memory(bed):
    """The messages together are more than the node may add."""
    large_bodies.prepare(bed)
    body = os.urandom(12 * MIB)
    publishers = [protocol(bed, "n1") for protocol in large_bodies.PROTOCOLS.values() for _ in range(3)]
    marks = large_bodies.approach_watermarks(bed, 48)
    with ThreadPoolExecutor(len(publishers)) as pool:
        list(pool.map(lambda publish: publish("one", body), publishers))
    beyond = large_bodies.beyond_watermarks(bed, marks)
    check(beyond[0] < 80, beyond, "MiB beyond the watermark")
    eq(bed.channel("n1").queue_declare("one", passive=True).method.message_count, 1 + len(publishers))


@case(1, weight=5, oracle=False)
def test_large_bodies_are_compressed_only_if_they_shrink(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True)
    bodies = [os.urandom(MIB), b"text " * MIB, os.urandom(MIB)]
    for body in bodies:
        channel.basic_publish("", "q", body, PERSISTENT)
    bed["n1"].stop()
    bed.start("n1")
    until(lambda: table_mib(bed["n1"]) == 2, "only the text is compressed", 90,
          last=lambda: table_mib(bed["n1"]))
    channel = bed.channel("n1")
    for body in bodies:
        check(channel.basic_get("q", auto_ack=True)[2] == body, "a body has changed")


@case(1, weight=10, oracle=False)
def test_an_emptied_queue_does_not_keep_its_last_large_message(bed):
    """The bound leaves room for the store's write buffers, which do not grow with the number of queues."""
    channel = bed.channel("n1", confirm=True)
    queues = [f"q{number}" for number in range(150)]
    for queue in queues:
        channel.queue_declare(queue, durable=True)
    unused, body = memory_mib(bed, "VmRSS"), os.urandom(MIB)
    for queue in queues:
        channel.basic_publish("", queue, body, PERSISTENT)
        channel.basic_ack(channel.basic_get(queue)[0].delivery_tag)
    until(lambda: memory_mib(bed, "VmRSS") - unused < len(queues) / 2, "the memory is returned", 90,
          last=lambda: memory_mib(bed, "VmRSS") - unused)


@case(3, weight=15, oracle=False)
def test_bodies_in_growing_tables_outlast_the_death_of_all_nodes(bed):
    """Each commit has 5 MiB, which takes a growing table on any disc. The first half is consumed."""
    def body(number):
        return random.Random(number).randbytes(MIB // 2)

    def consume(channel, numbers):
        for number in numbers:
            method, _, got = until(lambda: (answer := channel.basic_get("q"))[0] and answer, "a message")
            check(got == body(number), "message", number, "has changed")
            channel.basic_ack(method.delivery_tag)

    channel = bed.channel("n1")
    channel.queue_declare("q", durable=True)
    channel.tx_select()
    for first in range(0, 300, 10):
        for number in range(first, first + 10):
            channel.basic_publish("", "q", body(number), PERSISTENT)
        channel.tx_commit()
        consume(channel, range(first, first + 10) if first < 150 else ())
    # This looks at once, because a node hands its growing tables over after three quiet seconds.
    check(any(list(store_of(host).glob("*.open")) for host in bed), "no node has a growing table")
    bed.power_off("n1", "n2", "n3")
    bed.start("n1", "n2", "n3")
    channel = bed.channel("n2")
    consume(channel, range(150, 300))
    eq(channel.queue_declare("q", passive=True).method.message_count, 0)
    until(lambda: not any(table_mib(host) > 1 or list(store_of(host).glob("*.open")) for host in bed),
          "the space comes back", 120, 0.5, last=lambda: [table_mib(host) for host in bed])
