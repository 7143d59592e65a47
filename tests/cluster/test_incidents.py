"""The harness notices the faults of a node that its cluster hides from the clients."""

import os
import signal

import pika

import failure_summary
import stalls
from harness import case, closes, eq, shows, until


def only_incident(bed, pattern):
    found = bed.incidents()
    eq(len(found), 1, found)
    shows(found[0], pattern)
    bed.expect(pattern)


@case(1, oracle=False, table={"abort": signal.SIGABRT, "kill": signal.SIGKILL, "clean exit": signal.SIGTERM})
def test_an_unrequested_exit_is_an_incident_even_after_a_restart(bed, number):
    bed["n1"].kill()
    bed.shell("n1", "rabbitmq-server -detached")
    bed["n1"].wait_ready()
    os.kill(bed["n1"].servers()[0], number)
    bed["n1"].wait_gone()
    bed.start("n1")
    only_incident(bed, "status 0" if number == signal.SIGTERM else f"signal {number:d} ")


@case(1, oracle=False)
def test_a_crash_during_a_stop_is_an_incident(bed):
    host = bed["n1"]
    host.pause()
    host.signal(signal.SIGTERM)
    os.kill(host.servers()[0], signal.SIGABRT)
    host.stop()
    only_incident(bed, "signal 6 ")


@case(1, oracle=False)
def test_requested_exits_are_no_incidents(bed):
    for end in (bed["n1"].kill, bed["n1"].stop, lambda: bed.ctl("n1", "shutdown")):
        bed.start("n1")
        end()
    eq(bed.incidents(), [])


@case(1, oracle=False, conf="deprecated_features.permit.transient_nonexcl_queues = false\n")
def test_an_internal_error_in_the_log_is_an_incident(bed):
    with closes(541):
        bed.channel("n1").queue_declare("transient")
    shows(until(bed.incidents, "the line is written")[0], "^n1 logged: .*INTERNAL_ERROR")
    bed.expect("transient_nonexcl_queues")


@case(2, joined=False, oracle=False)
def test_the_end_of_a_stall_does_not_resume_a_node_that_the_test_has_paused(bed):
    with stalls.stalled(bed):
        until(lambda: bed["n1"].state() == "paused", "n1 stalls")
        bed["n2"].pause()
    eq([host.state() for host in bed], ["running", "paused"])


@case(2, oracle=False, conf="warren.min_confirm_discs = 2\n")
def test_the_summary_of_a_nack_names_each_calling_line_and_the_last_warnings(bed):
    def publish():
        channel.basic_publish("", "q", "m", pika.BasicProperties(delivery_mode=2))

    channel, summary = bed.channel("n1", confirm=True), "The message was confirmed."
    channel.queue_declare("q", durable=True)
    bed["n2"].kill()
    bed.await_log("n1", "node rabbit@n2 is down")
    try:
        publish()
    except pika.exceptions.NackError as error:
        summary = failure_summary.describe(error, bed)
    shows(summary, r"\Atest_incidents.py:\d+ > test_incidents.py:\d+: NackError: .*warnings: n1: \w.*\Z")
