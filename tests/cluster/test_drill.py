"""deploy/drill: what it counts, and a short drill as a person types it. Times are not judged here."""

import os
import pathlib
import signal
import socket
import subprocess
import sys
import unittest.mock

import harness
import pika
from harness import case, check, eq, hosts, pika_connections, shows, until

sys.path.insert(0, str(harness.TOP / "deploy" / "lib" / "drill"))
import load  # noqa: E402
import report  # noqa: E402
from ledger import Ledger  # noqa: E402
from plan import FAULTS  # noqa: E402

PROGRAM = str(harness.TOP / "deploy" / "drill")
NOTHING = {"count": 0, "start": False, "oracle": False}


def drill(*words, code=0, timeout=220):
    """The whole output; the exit code must be this one."""
    done = subprocess.run([PROGRAM, *words], capture_output=True, text=True, stdin=subprocess.DEVNULL,
                          timeout=timeout)
    text = done.stdout + done.stderr
    eq(done.returncode, code, f"exit code of deploy/drill {' '.join(words)}\n{text[-3000:]}\n")
    return text


# -- counting --------------------------------------------------------------------------------------


def played(deliveries, confirmed=range(6)):
    """A row for six messages, the last two on a new channel, and deliveries [(number, redelivered)]."""
    ledger = Ledger("drill")
    stream = ledger.stream("p")
    page = ledger.turn()
    for number in range(6):
        if number in (0, 4):
            stream.new_channel()
        stream.send()
        if number in confirmed:
            stream.confirm(number)
    for number, redelivered in deliveries:
        ledger.deliver(f"drill p {number}".encode(), redelivered)
    return report.Row("kill", 250, report.Gaps(0.2, 0.1), len(ledger.lost(page)), page.twice, page.marked,
                      ledger.disordered(page))


GOOD = [(number, False) for number in range(6)]
COUNTED = {
    "all well": (GOOD, []),
    "lost": (GOOD[:3] + GOOD[4:], ["LOST"]),
    "twice": (GOOD + [(5, False)], ["DUPLICATED"]),
    "twice, marked": (GOOD + [(4, True), (5, True)], []),
    "disorder": ([GOOD[0], GOOD[2], GOOD[1], *GOOD[3:]], ["OUT OF ORDER"]),
    "disorder, marked": ([GOOD[0], GOOD[2], (1, True), *GOOD[3:]], []),
    "disorder of two channels": (GOOD[:3] + [GOOD[4], GOOD[3], GOOD[5]], []),
}


@case(**NOTHING, table=COUNTED)
def test_drill_counts(bed, counted):
    deliveries, wanted = counted
    eq(played(deliveries).failures(), wanted)


@case(**NOTHING)
def test_drill_forgives_what_was_refused(bed):
    """No confirm, no promise: neither to come nor to keep its place."""
    eq(played(GOOD[1:], confirmed=range(1, 6)).failures(), [])
    eq(played([GOOD[1], GOOD[0], *GOOD[2:]], confirmed=range(1, 6)).failures(), [])


@case(**NOTHING)
def test_drill_judges_times(bed):
    row = played(GOOD)
    row.gaps.deliveries = 0.3
    eq([row.failures(), row.failures(times=False)], [["LATE"], []])
    shows(report.table([row]), r"^kill +200 ms +300 ms +250 ms +- +0 +0 +0 +LATE$")
    shows(report.last_line([row], 6), "^6 messages were confirmed; none lost, .* budget was missed: kill$")
    row.lost = 1
    eq(report.last_line([row], 6), "6 messages were confirmed; not as it should be: kill")


@case(**NOTHING)
def test_drill_judges_the_median_beside_a_limping_host(bed):
    row = played(GOOD)
    row.pace = report.Pace(healthy=0.002, limping=0.003)
    eq(row.failures(), [])
    row.pace = report.Pace(healthy=0.002, limping=0.005)
    eq([row.failures(), row.failures(times=False)], [["SLOW"], []])
    shows(report.pace_table([row]), r"^kill +2.0 ms +5.0 ms +2.5$")


# -- its clients -----------------------------------------------------------------------------------


def node_after_one_attempt(listener):
    """The node that a client of the load selects after it has tried n1, which is this socket."""
    parameters = pika.ConnectionParameters(*listener.getsockname(), stack_timeout=1)
    client = load.Consumer(load.Load("drill", ["n1", "n2"], lambda _: pika_connections.connect(parameters)),
                           "queue", "n1", "consumer")
    client.session()
    return client.node


@case(**NOTHING)
def test_drill_client_leaves_a_node_that_dies_just_after_the_tcp_handshake(bed):
    def reset_first(connection, getpeername=socket.socket.getpeername):
        listener.close()
        return getpeername(connection)
    with socket.create_server(("127.0.0.1", 0)) as listener, \
            unittest.mock.patch.object(socket.socket, "getpeername", reset_first):
        eq(node_after_one_attempt(listener), "n2")


@case(**NOTHING)
def test_drill_client_leaves_a_node_that_accepts_and_does_not_answer(bed):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        eq(node_after_one_attempt(listener), "n2")


# -- as it is typed --------------------------------------------------------------------------------


@case(**NOTHING, weight=40, steady=False)
def test_drill_kill_and_cut(bed):
    text = drill("--only", "kill,cut", "--hold", "3", "--no-times", "--bin", bed.bin)
    shows(text, r"^kill n\d .* 0 +0.* 0 +ok$", r"^cut n\d .* 0 +0.* 0 +ok$",
          r"^\d+ messages were confirmed; none was lost")


@case(**NOTHING, weight=12, steady=False)
def test_drill_with_mqtt_clients(bed):
    """Each subscriber must get messages again after the fault, or the drill notes that it did not get on."""
    text = drill("--mqtt", "--queues", "classic", "--only", "kill", "--hold", "2", "--no-times",
                 "--bin", bed.bin)
    shows(text, r"^kill n\d .* 0 +0.* 0 +ok$", r"^\d+ messages were confirmed; none was lost")
    check("did not get on" not in text, text)


@case(**NOTHING, weight=12, steady=False)
def test_drill_fails_when_a_node_dies_unasked(bed):
    """The node is back at once, as under systemd, so the clients lose nothing."""
    running = subprocess.Popen([PROGRAM, "--only", "pause", "--hold", "2", "--queues", "classic",
                                "--no-times", "--bin", bed.bin], stdout=subprocess.PIPE, text=True)
    bed.on_end(running.kill)
    announcement = next(line for line in running.stdout if "pause n" in line)
    running.send_signal(signal.SIGSTOP)
    host = hosts.find(f"drill-{running.pid}")["n2" if "pause n1" in announcement else "n1"]
    os.kill(host.servers()[0], signal.SIGKILL)
    host.wait_gone()
    host.start(wait=False)
    running.send_signal(signal.SIGCONT)
    shows(running.stdout.read(), "^incident .* NODE FAILED$", f"^- incident: {host.name}: .* signal 9")
    eq(running.wait(), 1, "exit code")


@case(**NOTHING, weight=25, steady=False)
def test_drill_flipped_bit(bed):
    text = drill("--only", "flipped-bit", "--no-times", "--bin", bed.bin)
    shows(text, r"^flipped-bit n\d .* 0 +0.* 0 +ok$")


@case(**NOTHING, weight=30, long=True, steady=False)
def test_drill_doubles_no_job_on_a_noisy_host(bed):
    text = drill("--only", "noisy-host", "--no-times", "--bin", bed.bin)
    shows(text, r"^noisy-host n\d .* 0 +0.* 0 +ok$")


@case(**NOTHING, weight=25, long=True, steady=False)
def test_drill_gives_exactly_one_result_for_each_job(bed):
    text = drill("--only", "exactly-once", "--hold", "2", "--no-times", "--bin", bed.bin)
    shows(text, r"^exactly-once n\d .* 0 +0.* 0 +ok$")


@case(**NOTHING, weight=15, long=True, steady=False)
def test_drill_power_failure(bed):
    text = drill("--only", "power-failure", "--no-times", "--bin", bed.bin)
    shows(text, r"^power-failure .* 0 +0.* 0 +ok$", r"^\d+ messages were confirmed; none was lost")


@case(**NOTHING, weight=25, long=True, table={name: name for name, fault in FAULTS.items() if fault.limps},
      steady=False)
def test_drill_loses_nothing_beside_a_limping_host(bed, fault):
    text = drill("--only", fault, "--hold", "3", "--no-times", "--bin", bed.bin)
    shows(text, rf"^{fault} n\d .* 0 +0.* 0 +ok$", rf"^{fault} n\d +[\d.]+ ms +[\d.]+ ms +[\d.]+$")


@case(**NOTHING)
def test_drill_wrong_options(bed):
    shows(drill("--only", "kill,kil", code=2), "there is no fault `kil`; there are kill, pause, cut")
    shows(drill("--watch", "5", code=2), "--watch needs --uri")
    shows(drill("--to", "/nowhere", code=2), "there is no /nowhere/rabbitmq-server")
    shows(drill("--uri", "localhost:5672", code=2), "`localhost:5672` is no AMQP URI")


@case(**NOTHING)
def test_drill_a_cluster_that_is_not_there(bed):
    """Port 1 of this machine: nobody listens there."""
    text = drill("--uri", "amqp://me:secret@127.0.0.1:1", "--watch", "1", code=2)
    shows(text, "no way into 127.0.0.1:1: .*refused")
    check("secret" not in text, text)


@case(2, conf="loopback_users = none\n", oracle=False, weight=20, steady=False)
def test_drill_looks_on_at_a_cluster_of_somebody(bed):
    """It leaves that cluster as it was."""
    bed.channel("n1").queue_declare("mine", durable=True)
    done = bed["n1"].run(PROGRAM, "--uri", "amqp://n1", "--uri", "amqp://n2", "--watch", "2", "--no-times",
                         timeout=120)
    eq(done.returncode, 0, done.stdout + done.stderr)
    shows(done.stdout, "load runs through n1:5672, n2:5672", "^watched .* ok$")
    eq([row["name"] for row in bed.rows("n2", "list_queues", "name")], ["mine"])


@case(**NOTHING, weight=10, steady=False)
def test_drill_ctrl_c_leaves_nothing(bed):
    running = subprocess.Popen([PROGRAM, "--only", "kill", "--bin", bed.bin], stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True)
    name = f"drill-{running.pid}"
    bed.on_end(lambda: hosts.destroy(name))
    until(lambda: hosts.find(name), "its hosts are made", 90)
    running.send_signal(signal.SIGINT)
    eq(running.wait(60), 130, "exit code")
    shows(running.stdout.read(), "interrupted: cleaning up")
    check(not hosts.find(name) and not pathlib.Path(hosts.BASE / name).exists(), name, "is left")
    check(not os.path.exists(f"/proc/{running.pid}"), "the drill runs on")
