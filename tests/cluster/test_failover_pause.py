"""The pause of a failover on real nodes is not many times too long. The benchmarks measure it exactly."""

from harness import case, check, eq, until
from test_copies import STRIKES, leader
from timers import LATE_BALANCING
from traffic import Publisher, drained, nothing_lost

KINDS = ("classic", "quorum")
# The manual promises well under a second. A busy node may wait for 3 s before it suspects a silent one.
LONGEST_PAUSE_S = {"dies": 3, "hangs": 6}


@case(alone=True, oracle=False, weight=4, conf=LATE_BALANCING,
      table={fault: fault for fault in LONGEST_PAUSE_S})
def test_confirms_resume_within_seconds_when_the_leader(bed, fault):
    for kind in KINDS:
        bed.channel("n1").queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
    bed.await_copies("n1")
    publishers = [Publisher(bed, "n2", kind, pause=0.01) for kind in KINDS]
    for publisher in publishers:
        publisher.wait_more(20)
    for kind in KINDS:
        until(lambda q=kind: bed.ctl("n1", "transfer_leadership", q, "rabbit@n1", tool="rabbitmq-queues")
              and leader(bed, "n2", q) == "n1", f"n1 leads {kind}")
    STRIKES[fault](bed, "n1")
    for publisher in publishers:
        publisher.wait_more(20)
        publisher.finish()
    pause = max(publisher.longest for publisher in publishers)
    print(f"NOTE confirms pause for {pause:.2f} s when the leader {fault}")
    check(pause < LONGEST_PAUSE_S[fault], f"confirms paused for {pause:.1f} s")
    nothing_lost(publishers, drained(bed, "n3"))


@case(oracle=False, weight=6, conf="warren.suspect_min = 600000\nwarren.suspect_max = 600000\n")
def test_a_patient_failure_detector_does_not_delay_the_elections_after_a_restart(bed):
    bed.channel("n1").queue_declare("q", durable=True)
    bed.await_copies("n1")
    bed.power_off("n1", "n2", "n3")
    bed.start("n1", "n2", "n3")
    bed.channel("n2", confirm=True).basic_publish("", "q", "confirmed")
    eq(bed.drain("n3", "q"), ["confirmed"])
