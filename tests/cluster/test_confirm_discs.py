"""The number of discs that a confirm stands on."""

import contextlib
import json
import os
import signal
import time

import pika
from harness import case, check, eq, shows, until
from timers import SHORT_DEMOTION
from traffic import PERSISTENT

KINDS = {"classic": {}, "quorum": {"x-queue-type": "quorum"}, "stream": {"x-queue-type": "stream"}}
METRICS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_prometheus"}


def declare(bed, kinds=tuple(KINDS)):
    channel = bed.channel("n1", confirm=True)
    for kind in kinds:
        channel.queue_declare(kind, durable=True, arguments=KINDS[kind])
    return channel


def until_discs(bed, wanted):
    def discs():
        rows = bed.rows("n1", "list_queues", "name", "confirm_discs")
        return {row["name"]: row["confirm_discs"] for row in rows}
    until(lambda: set(discs().values()) == {wanted}, f"confirms wait for {wanted} discs", 60, last=discs)


def stop_in_order(bed, *names):
    for name in names:
        bed.ctl(name, "stop")
        bed[name].wait_gone(60)


def is_refused(channel, queue, body):
    try:
        channel.basic_publish("", queue, body, PERSISTENT)
    except pika.exceptions.NackError:
        return True
    return False


@case(2, start=False, weight=10, oracle=False)
def test_two_disc_nodes_confirm_on_both_discs(bed):
    """A slow machine can only make the confirms later."""
    for host in bed:
        host.start(env=bed.slow_disc())
    bed.join("n2", "n1")
    channel = declare(bed, ("classic", "stream"))
    until_discs(bed, 2)
    slow = bed["n2"].folder / "run" / "slow-sync"
    slow.write_text("400")
    for queue in ("classic", "stream"):
        began = time.monotonic()
        channel.basic_publish("", queue, "both", PERSISTENT)
        check(time.monotonic() - began >= 0.4, queue, "was confirmed before the disc of n2 had the message")
    slow.write_text("0")
    bed["n2"].kill()
    channel.basic_publish("", "classic", "alone", PERSISTENT)
    until_discs(bed, 1)
    eq(bed.drain("n1", "classic"), ["both", "alone"])


@case(2, weight=10, oracle=False, conf="warren.suspect_min = 3000\n", steady=False)
def test_the_first_confirm_of_a_new_queue_stands_on_both_discs(bed):
    """Each message is a long word, which the second node's files must hold when it is confirmed."""
    def is_on_n2(body):
        for path in bed["n2"].folder.rglob("*"):
            with contextlib.suppress(OSError):  # The node deletes files meanwhile.
                if path.is_file() and body.encode() in path.read_bytes():
                    return True
        return False

    channel = bed.channel("n1", confirm=True)
    for kind, arguments in KINDS.items():
        body = os.urandom(16).hex()
        channel.queue_declare(kind, durable=True, arguments=arguments)
        channel.basic_publish("", kind, body, PERSISTENT)
        bed["n2"].signal(signal.SIGSTOP)
        stored = is_on_n2(body)
        bed["n2"].signal(signal.SIGCONT)
        check(stored, "the first message of the", kind, "queue was confirmed without n2")
    channel.queue_declare("alone", durable=True)
    bed["n2"].signal(signal.SIGSTOP)
    channel.basic_publish("", "alone", "usable", PERSISTENT)
    bed["n2"].signal(signal.SIGCONT)
    eq(bed.drain("n1", "alone"), ["usable"])


@case(weight=15, oracle=False)
def test_a_copy_that_is_back_votes_without_the_third(bed):
    """n1 can hand a queue over only to a voter."""
    declare(bed)
    until(lambda: bed.status("n1")["can_lose"]["queues"] == 1, "all vote", 60)
    bed["n3"].kill()
    until(lambda: bed.running("n1") == {"n1", "n2"}, "n3 is seen as down")
    stop_in_order(bed, "n2")
    until_discs(bed, 1)
    bed.start("n2")
    until_discs(bed, 2)
    for queue in KINDS:
        until(lambda q=queue: bed.ctl("n1", "transfer_leadership", q, "rabbit@n2", tool="rabbitmq-queues"),
              f"n2 leads {queue}", 60)


@case(weight=15, oracle=False, env=METRICS)
def test_the_last_of_three_says_so_and_refuses_when_told(bed):
    def metric():
        text = bed.metrics("n1")
        return next(float(line.split()[1]) for line in text.splitlines()
                    if line.startswith("warren_queues_on_one_disc "))

    channel = declare(bed)
    until_discs(bed, 2)
    eq(metric(), 0)
    check("one disc" not in bed.status("n1")["can_lose"]["text"], "queues are said to be on one disc")
    stop_in_order(bed, "n3", "n2")
    until_discs(bed, 1)
    eq(metric(), 3)
    shows(bed.ctl("n1", "cluster_status").stdout, "3 queues with several copies confirm on one disc")
    shows(bed.ctl("n1", "explain", "queue", "classic", code=None).text, "it confirms on one disc")
    eq([is_refused(channel, queue, "one disc") for queue in KINDS], [False] * 3)

    shows(bed.ctl("n1", "set_policy", "two", ".*", '{"min-confirm-discs": 0}', code=None).text, "1 to 7")
    bed.ctl("n1", "set_policy", "two", ".*", json.dumps({"min-confirm-discs": 2}))
    eq([is_refused(channel, queue, "refused") for queue in KINDS], [True] * 3)
    shows(bed.ctl("n1", "explain", "queue", "quorum", code=1).text, "refused: min-confirm-discs is 2")
    bed.start("n2")
    until_discs(bed, 2)
    eq([is_refused(channel, queue, "two discs") for queue in KINDS], [False] * 3)
    eq(metric(), 0)
    for queue in ("classic", "quorum"):
        eq(bed.drain("n2", queue), ["one disc", "two discs"])


@case(2, weight=8, oracle=False, conf="warren.min_confirm_discs = 2\n")
def test_the_setting_holds_for_queues_that_are_to_have_copies(bed):
    channel = declare(bed, ("classic",))
    channel.queue_declare("single", durable=True, arguments={"x-replicas": 1})
    channel.queue_declare("transient")
    until(lambda: not is_refused(channel, "classic", "two discs"), "the second copy is there", 60)
    bed["n2"].kill()
    eq([is_refused(channel, queue, "one disc") for queue in ("classic", "single", "transient")],
       [True, False, False])


def begin_to_replace_n3(bed, queue):
    """Returns while the new copy votes, and its link lets hardly anything pass."""
    channel = declare(bed, (queue,))
    until(lambda: bed.status("n1")["can_lose"]["queues"] == 1, "all vote", 60)
    for _ in range(200):
        channel.basic_publish("", queue, os.urandom(100_000).hex(), PERSISTENT)
    bed.ctl("n3", "stop_app")
    bed.ctl("n3", "reset")
    bed.rate(200, "n3")
    bed.ctl("n3", "join_cluster", "rabbit@n1")
    bed.ctl("n3", "start_app")
    until(lambda: (said := bed.status("n2")["can_lose"])["queues"] == said["metadata"] == 1,
          "n3 has its votes", 60)


@case(weight=40, oracle=False, conf=SHORT_DEMOTION, steady=False)
def test_the_last_complete_copy_does_not_leave_while_the_new_one_is_filled(bed):
    begin_to_replace_n3(bed, "quorum")
    bed.ctl("n2", "stop_app")
    bed.ctl("n2", "reset")
    bed.ctl("n1", "stop_app")
    shows(bed.ctl("n1", "reset", code=None).text, "no_majority")
    bed.rate(0)
    bed.ctl("n1", "start_app")
    until(lambda: bed.rows("n1", "list_queues", "messages", options=("--online",)) == [{"messages": 200}],
          "nothing is lost", 90)


@case(weight=25, oracle=False, table={kind: kind for kind in ("classic", "stream")},
      conf=SHORT_DEMOTION, steady=False, long={"stream"})
def test_the_survivor_finishes_the_new_copy(bed, queue):
    begin_to_replace_n3(bed, queue)
    bed["n1"].kill()

    def explained():
        return bed.ctl("n2", "explain", "queue", queue, code=None).text
    until(lambda: "is filling the copy on rabbit@n3" in explained(), "n2 is elected", last=explained)
    bed.rate(0)
    until(lambda: not is_refused(bed.channel("n2", confirm=True), queue, "after"), "the queue goes on", 90)
    row, = bed.rows("n2", "list_queues", "messages")
    check(row["messages"] >= 201, row)


@case(2, weight=8, oracle=False)
def test_a_survivor_without_a_vote_is_explained(bed):
    declare(bed, ("classic",))
    until_discs(bed, 2)
    bed.channel("n1", confirm=True).basic_publish("", "classic", "on both discs", PERSISTENT)
    bed["n1"].kill()
    words = "votes, which are on rabbit@n1; the copy on rabbit@n2 has no vote"
    until(lambda: words in bed.ctl("n2", "explain", "queue", "classic", code=1).text, "n2 says why")
