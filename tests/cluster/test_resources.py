"""Memory and disc run short: alarms come in time, a full disc stops no node, and all recovers."""

import contextlib
import os
import threading
import time

import pika

from harness import case, check, eq, faults, until
from traffic import PERSISTENT

MB = 1_000_000
QUORUM = {"x-queue-type": "quorum"}


def flood(bed, name, queue, arguments=None, size=200_000, most=20_000):
    """Confirmed messages until the node blocks; how many were confirmed."""
    channel = bed.channel(name, confirm=True, blocked_connection_timeout=3)
    channel.queue_declare(queue, durable=True, arguments=arguments)
    noise = [os.urandom(size) for _ in range(20)]
    sent = 0
    try:
        while sent < most:
            channel.basic_publish("", queue, noise[sent % 20] + os.urandom(8), PERSISTENT)
            sent += 1
    except pika.exceptions.ConnectionBlockedTimeout:
        return sent
    raise AssertionError(f"{most} messages and no alarm")


def free(host):
    """Bytes that the disc of the data directory has left."""
    return int(host.run("df", "--output=avail", "-B1", "/var/lib/rabbitmq/mnesia").stdout.split()[-1])


def alarm(bed, name, resource="disk"):
    return resource in bed.ctl(name, "-q", "alarms", tool="rabbitmq-diagnostics").text.lower()


@case(1, joined=False, disc_mb=1200, weight=62, long=True, conf="warren.hold_runaway_queues = false\n")
def test_the_disc_alarm_comes_in_time_and_goes(bed):
    """With the default limit publishers stop in time, and the space comes back behind consumers."""
    before = free(bed["n1"])
    sent = 0
    while not sent or not alarm(bed, "n1"):  # what merging tables takes for a moment comes back
        sent += flood(bed, "n1", "big")
        time.sleep(2)
    check(free(bed["n1"]) > 50 * MB, "only", free(bed["n1"]), "bytes are free")
    channel = bed.channel("n1")
    for _ in range(sent):
        check(channel.basic_get("big", auto_ack=True)[0], "a confirmed message is missing")
    until(lambda: not alarm(bed, "n1"), "the alarm clears")
    until(lambda: free(bed["n1"]) > before - 150 * MB, "the space comes back",
          last=lambda: free(bed["n1"]))
    bed.channel("n1", confirm=True).basic_publish("", "big", "more", PERSISTENT)


@case(1, joined=False, disc_mb=1000, weight=30, oracle=False)
def test_a_full_disc_ends_nothing(bed):
    """Another program fills the disc: consumers go on, a killed node starts again, and nothing is lost."""
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("kept", durable=True)
    for number in range(1000):
        channel.basic_publish("", "kept", b"%d " % number + os.urandom(100_000), PERSISTENT)
    time.sleep(2)
    faults.fill(bed["n1"])
    until(lambda: alarm(bed, "n1"), "the alarm")
    channel = bed.channel("n1")
    for number in range(300):
        eq(channel.basic_get("kept", auto_ack=True)[2].split()[0], str(number).encode())
    time.sleep(0.5)  # plain acknowledgements may come back behind a kill that is faster
    bed.power_off("n1")
    bed.start("n1")
    check(alarm(bed, "n1"), "no alarm after the start")
    channel = bed.channel("n1")
    for number in range(300, 1000):
        eq(channel.basic_get("kept", auto_ack=True)[2].split()[0], str(number).encode())
    until(lambda: free(bed["n1"]) > 50 * MB, "consumers make room", last=lambda: free(bed["n1"]))
    faults.empty(bed["n1"])
    until(lambda: not alarm(bed, "n1"), "the alarm clears")
    bed.channel("n1", confirm=True).basic_publish("", "kept", "more", PERSISTENT)
    eq(bed.drain("n1", "kept"), ["more"])


@case(3, disc_mb=700, weight=30, oracle=False)
def test_who_has_no_room_leads_nothing(bed):
    """One of three discs is full: its queues are led elsewhere, and every message is there."""
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments=QUORUM)
    for number in range(100):
        channel.basic_publish("", "q", str(number), PERSISTENT)

    def leader():
        return bed.rows("n2", "list_queues", "name", "leader")[0]["leader"]

    until(lambda: leader() == "rabbit@n1", "n1 leads")
    faults.fill(bed["n1"])
    consumer = bed.channel("n1")
    for number in range(50):
        eq(consumer.basic_get("q", auto_ack=True)[2], str(number).encode())
    until(lambda: leader() != "rabbit@n1", "another node leads", last=leader)
    for number in range(50, 100):
        eq(consumer.basic_get("q", auto_ack=True)[2], str(number).encode())
    faults.empty(bed["n1"])
    until(lambda: not alarm(bed, "n2"), "the alarm clears everywhere")
    channel.basic_publish("", "q", "more", PERSISTENT)
    eq(bed.drain("n3", "q"), ["more"])


@case(1, joined=False, start=False, weight=5)
def test_the_reader_of_the_console_may_go(bed):
    """`rabbitmq-server | head -1` and a closed terminal end the reading, not the broker."""
    bed["n1"].spawn("bash", "-c", "rabbitmq-server | head -c 1", env={"RABBITMQ_LOGS": "-"})
    bed["n1"].wait_ready()
    for _ in range(3):  # each is a line on the console
        bed.channel("n1").connection.close()
    time.sleep(0.3)
    check(bed["n1"].answers(), "the broker is gone")


@case(1, joined=False, start=False, weight=40, oracle=False,
      conf="vm_memory_high_watermark.absolute = 300MB\nwarren.hold_runaway_queues = false\n"
           "warren.queues_memory = 1GB\nwarren.queue_memory = 1GB\n")
def test_large_messages_stop_half_way(bed):
    """At the limit memory stops growing though 16 messages of 60 MB are on their way; the alarm clears
    behind them, also on a node that runs in the background."""
    bed["n1"].run("rabbitmq-server", "-detached")
    bed["n1"].wait_ready()
    body, most = b"x" * (60 * MB), 0

    def publish(channel):
        with contextlib.suppress(Exception):
            channel.basic_publish("", "q", body)

    def used():
        with open(f"/proc/{bed['n1'].servers()[0]}/statm", encoding="ascii") as pages:
            return int(pages.read().split()[1]) * 4096

    bed.channel("n1").queue_declare("q")
    for _ in range(16):
        threading.Thread(target=publish, args=[bed.channel("n1")], daemon=True).start()
    until(lambda: alarm(bed, "n1", "memory"), "the alarm", last=used)
    for _ in range(100):
        most = max(most, used())
        time.sleep(0.03)
    check(most < 700 * MB, most, "bytes with a limit of 300 MB")
    bed.ctl("n1", "close_all_connections", "enough")
    bed.ctl("n1", "purge_queue", "q")
    until(lambda: not alarm(bed, "n1", "memory"), "the alarm clears", last=used)
