"""Only the end of a process destroys its queues at once, and a slow disc costs a node no clients."""

import contextlib
import ctypes
import os
import re
import socket
import time

import pika

from harness import case, check, eq, limping, until
from test_http import PLUGIN, get
from test_lost_entries import said_by
from timers import SHORT_OUTAGE_WAIT

# No wait of these tests is long enough for silence alone to delete a queue.
PATIENT = "net_ticktime = 3600\n"
THREADS = "warren.io_threads = 1\n"
READY = "health/checks/ready-to-serve-clients"
QUEUES = {"work": {}, "inbox": {"exclusive": True}}


def fill_queues_of_n3(bed):
    channel = bed.channel("n3", confirm=True)
    for queue, properties in QUEUES.items():
        channel.queue_declare(queue, **properties)
        channel.basic_publish("", queue, "kept")
    return channel


@contextlib.contextmanager
def new_log_lines(bed, name, text):
    """Waits at the end of the block until the node has logged the text once more."""
    before = said_by(bed[name]).count(text)
    yield
    until(lambda: said_by(bed[name]).count(text) > before, f"{name} logs '{text}'")


@case(weight=12, oracle=False, steady=False, conf=PATIENT, long={"one_port", "one_peer"}, table={
    "reset": "tcp dport != 5672 reject with tcp reset",
    "icmp": "tcp dport != 5672 reject",
    "one_port": "tcp dport 25672 reject with tcp reset",
    "one_peer": "ip saddr {n1} ip protocol tcp reject with tcp reset"})
def test_a_firewall_that_rejects_deletes_no_queue(bed, rule):
    channel = fill_queues_of_n3(bed)
    rule = rule.format(n1=bed["n1"].address)
    bed.shell("n3", "echo 0 > /proc/sys/net/ipv4/icmp_ratemask")  # Each packet gets its refusal.
    with new_log_lines(bed, "n1", "node rabbit@n3 is down"), \
            new_log_lines(bed, "n1", "Connection refused"), \
            new_log_lines(bed, "n3", "peer down: peer=rabbit@n1"):
        bed.shell("n3", "nft 'add table ip wall; "
                        "add chain ip wall in { type filter hook input priority 0; }; "
                        f"add rule ip wall in iifname eth0 {rule}'")
    channel.connection.sleep(1.5)  # A wrong verdict would need half a second.
    bed.shell("n3", "nft delete table ip wall")
    bed.until_running(("n1", "n2", "n3"), ("n1", "n2", "n3"))
    until(lambda: bed.channel("n3").queue_declare("later"), "n3 has applied all earlier changes")
    for queue in QUEUES:
        eq(channel.basic_get(queue)[2], b"kept")
    for host in bed:
        check("the process of node" not in said_by(host), host.tail())


def close_in_order(host, peer):
    """Sends a FIN on each of the node's connections with the peer, as a proxy does when it exits."""
    pidfd_getfd = 438
    pid, = host.servers()
    process = os.pidfd_open(pid)
    for number in os.listdir(f"/proc/{pid}/fd"):
        copy = ctypes.CDLL(None).syscall(pidfd_getfd, process, int(number), 0)
        if copy < 0:
            continue
        with contextlib.suppress(OSError), socket.fromfd(copy, socket.AF_INET6, socket.SOCK_STREAM) as one:
            name = one.getpeername()
            if isinstance(name, tuple) and str(name[0]).removeprefix("::ffff:") == peer.address:
                one.shutdown(socket.SHUT_WR)
        os.close(copy)
    os.close(process)


@case(weight=8, oracle=False, conf=PATIENT)
def test_a_node_that_another_member_hears_has_not_ended(bed):
    channel = fill_queues_of_n3(bed)
    for name, peer in (("n1", "n3"), ("n3", "n1")):
        reset_packets(bed, name, f"ip saddr {bed[peer].address} tcp flags == syn")
    with new_log_lines(bed, "n1", "Connection refused"):
        close_in_order(bed["n3"], bed["n1"])
    channel.connection.sleep(2)  # A wrong verdict would need half a second.
    check("the process of node" not in said_by(bed["n1"]), bed["n1"].tail())
    for queue in QUEUES:
        eq(channel.basic_get(queue)[2], b"kept")
    bed.cut("n2", "n3")  # This gives no new evidence, so only the objection of n2 has stood in the way.
    bed.await_log("n1", "the process of node rabbit@n3 has ended")


def kill_after_a_long_pause(bed):
    with new_log_lines(bed, "n1", "peer down: peer=rabbit@n3"):
        bed["n3"].pause()
    bed["n3"].kill()


def check_end(bed, end):
    fill_queues_of_n3(bed)
    end(bed)
    for name in ("n1", "n2"):
        bed.await_log(name, "the process of node rabbit@n3 has ended")
    until(lambda: bed.rows("n1", "list_queues", "name") == [], "the queues are deleted")


@case(weight=6, oracle=False, steady=False, conf=PATIENT, table={
    "kill": lambda bed: bed["n3"].kill(), "stop": lambda bed: bed["n3"].stop(),
    "stop_app": lambda bed: bed.ctl("n3", "stop_app"), "kill_after_a_long_pause": kill_after_a_long_pause})
def test_the_end_of_a_process_is_proven(bed, end):
    check_end(bed, end)


@case(weight=10, oracle=False, steady=False, conf=PATIENT + THREADS)
def test_the_end_of_a_process_is_proven_with_io_threads(bed):
    check_end(bed, kill_after_a_long_pause)


def reset_packets(bed, name, match):
    bed.shell(name, "nft 'add table ip wall; "
                    "add chain ip wall in { type filter hook input priority 0; }; "
                    f"add rule ip wall in iifname eth0 ip protocol tcp {match} reject with tcp reset'")


@case(weight=8, oracle=False, steady=False, conf=PATIENT)
def test_a_member_without_a_link_learns_of_an_end_from_another(bed):
    def kill_behind_a_firewall(bed):
        with new_log_lines(bed, "n1", "peer down: peer=rabbit@n3"):
            reset_packets(bed, "n1", f"ip saddr {bed['n3'].address}")
        bed["n3"].kill()
    check_end(bed, kill_behind_a_firewall)


@case(weight=15, oracle=False, steady=False, conf=PATIENT + SHORT_OUTAGE_WAIT)
def test_the_end_of_a_process_does_not_count_for_the_next_one_behind_a_broken_link(bed):
    """A node confirms and drops the messages for the transient queues of an ended process."""
    with new_log_lines(bed, "n2", "the process of node rabbit@n3 has ended"):
        bed["n3"].kill()
    bed.cut("n2", "n3")
    bed.start("n3")
    owner, channel = fill_queues_of_n3(bed), bed.channel("n2", confirm=True)

    def is_refused():
        try:
            channel.basic_publish("", "work", "unreachable")
        except pika.exceptions.NackError:
            return True
        return False
    until(is_refused, "n2 refuses a message that it cannot deliver")
    channel.basic_publish("", "inbox", "replayed")
    bed.heal()
    eq(owner.basic_get("inbox")[2], b"kept")
    eq(until(lambda: owner.basic_get("inbox")[2], "n2 replays the subscriber's message"), b"replayed")


@case(weight=8, oracle=False, steady=False, conf=PATIENT)
def test_a_member_that_starts_later_learns_of_an_end_from_another(bed):
    def kill_while_n1_is_down(bed):
        bed["n1"].kill()
        bed["n3"].kill()
        bed.start("n1")
    check_end(bed, kill_while_n1_is_down)


@case(start=False, weight=12, oracle=False, steady=False, conf=PATIENT)
def test_the_end_of_a_process_is_proven_where_only_grpc_passes(bed):
    for host in bed:  # A direct connection's greeting follows a TCP header of 32 bytes.
        reset_packets(bed, host.name, f"@th,256,48 0x{b'WARREN'.hex()}")
    bed.start("n1", "n2", "n3")
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.await_votes("n1", "n2", "n3")
    check_end(bed, kill_after_a_long_pause)
    check("frames=direct" not in said_by(bed["n3"]), bed["n3"].tail())


def wait_of_sync_ms(bed, name):
    """Returns 0 unless the node regards its own disc as hung."""
    found = re.search(r"a sync has waited for (\d+) ms", bed.ctl(name, "node_health_check", code=None).text)
    return int(found[1]) if found else 0


@case(start=False, weight=25, oracle=False, steady=False)
def test_a_node_stays_ready_with_slow_syncs_and_when_all_discs_hang(bed):
    for host in bed:
        host.start(env={**bed.slow_disc(), **PLUGIN})
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.await_votes("n1", "n2", "n3")
    with limping.slow_disc(bed["n3"], sync_ms=3000):
        until(lambda: wait_of_sync_ms(bed, "n3"), "the disc of n3 misses its deadline", pause=0.3)
        get(bed, "n3", READY)
    with contextlib.ExitStack() as faults:
        for host in bed:
            faults.enter_context(limping.slow_disc(host, sync_ms=limping.HUNG_MS))
        for host in bed:
            until(lambda: wait_of_sync_ms(bed, host.name) > 10_000, "the disc hangs for long", pause=0.5)
            get(bed, host.name, READY)


@case(weight=45, long=True, oracle=False, steady=False)
def test_a_long_partition_heals_without_waiting_for_the_next_dial(bed):
    names = ("n1", "n2", "n3")
    bed.cut("n3", "n1", "n2")
    time.sleep(44)  # By then, both sides dial only once a minute.
    bed.heal()
    with bed.in_time(20, "the return"):
        bed.until_running(names, names)
