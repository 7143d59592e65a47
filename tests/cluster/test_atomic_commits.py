"""A transaction that settles the deliveries of one replicated queue takes effect whole or not at all."""

import concurrent.futures
import contextlib
import threading
import time

from harness import case, check, eq, shows, until
from jobs import (BROKEN, KINDS, ONE_COPY, PERSISTENT, PLUGINS, QUORUM, WORKERS, AmqpWorker, Refused,
                  amqp_wire, await_lengths, await_rest, column, dead_letters_to, declare, each_once, fill,
                  numbers, ready, refused, wire)
from test_hiccups import stalled

ALL = ("n1", "n2", "n3")
TARGETS = ("bills", "parcels")
FULL_AT_ONE = {"x-max-length": 1, "x-overflow": "reject-publish"}
CROWD = 20


def spread_queues(bed, jobs, parcels=None):
    """n1 leads `jobs`, n2 leads `bills`, and n3 leads `parcels`."""
    declare(bed, "n1", "jobs", QUORUM)
    declare(bed, "n2", "bills")
    declare(bed, "n3", "parcels", parcels or QUORUM)
    fill(bed, "n1", "jobs", jobs)


def whole_or_nothing(bed, node, count):
    """Each job is either still in its queue or once in each target. Returns the jobs that are left."""
    await_rest(bed, node)
    left = bed.drain(node, "jobs")
    for target in TARGETS:
        each_once(left + bed.drain(node, target), numbers(count), f"jobs and {target}")
    return left


# -- without a failed node -------------------------------------------------------------------------


@case(env=PLUGINS, weight=3, oracle=False, table=WORKERS)
def test_a_worker_that_leaves_just_after_its_commit_doubles_no_job(bed, worker_type):
    spread_queues(bed, CROWD)
    workers = [worker_type(bed, "n2") for _ in range(CROWD)]
    for worker in workers:
        worker.take()
    for worker in workers:
        worker.send_commit(*TARGETS)
        worker.leave()
    whole_or_nothing(bed, "n1", CROWD)


@case(env=PLUGINS, weight=3, oracle=False, table=WORKERS)
def test_a_commit_that_one_full_target_refuses_stores_nothing(bed, worker_type):
    spread_queues(bed, 1, parcels=FULL_AT_ONE)
    fill(bed, "n3", "parcels", 1)
    for _ in range(5):
        worker = worker_type(bed, "n2")
        worker.take()
        with refused():
            worker.commit(*TARGETS)
    await_rest(bed, "n1")
    eq(column(bed, "n1", "messages"), {"jobs": 1, "bills": 0, "parcels": 1}, "after five refusals")
    wire(bed, "n3").purge("parcels")
    worker = worker_type(bed, "n2")
    worker.take()
    worker.commit(*TARGETS)
    eq(whole_or_nothing(bed, "n1", 1), [])


@case(weight=3, oracle=False)
def test_a_refused_commit_without_settlements_stores_nothing(bed):
    spread_queues(bed, 0, parcels=FULL_AT_ONE)
    fill(bed, "n3", "parcels", 1)
    channel = wire(bed, "n1")
    channel.call("tx.select")
    for target in TARGETS:
        channel.publish("", target, "0", PERSISTENT)
    channel.send("tx.commit")
    eq(channel.wait_close().code, 406)
    await_rest(bed, "n1")
    eq(column(bed, "n1", "messages"), {"jobs": 0, "bills": 0, "parcels": 1})


@case(1, weight=1, oracle=False, table=KINDS)
def test_one_commit_acknowledges_rejects_requeues_and_publishes_to_its_own_queue(bed, kind):
    declare(bed, "n1", "dead")
    channel = declare(bed, "n1", "jobs", {**kind, **dead_letters_to("dead")})
    fill(bed, "n1", "jobs", 3)
    channel.call("tx.select")
    done, bad, postponed = (channel.get("jobs").delivery_tag for _ in range(3))
    channel.publish("", "jobs", "next", PERSISTENT)
    channel.ack(done)
    channel.reject(bad, requeue=False)
    channel.reject(postponed, requeue=True)
    channel.call("tx.commit")
    await_rest(bed, "n1")
    eq([sorted(bed.drain("n1", queue)) for queue in ("jobs", "dead")], [["2", "next"], ["1"]])


@case(weight=3, oracle=False)
def test_a_commit_returns_its_unroutable_messages_and_sends_its_direct_replies(bed):
    spread_queues(bed, 0)
    caller = wire(bed, "n3")
    caller.consume("amq.rabbitmq.reply-to", no_ack=True)
    caller.publish("", "jobs", "0", {**PERSISTENT, "reply_to": "amq.rabbitmq.reply-to"})
    worker = AmqpWorker(bed, "n2")
    worker.take()
    worker.channel.publish("", "nowhere", "unroutable", PERSISTENT, mandatory=True)
    worker.channel.publish("", worker.job.props["reply_to"], "answer")
    worker.send_commit(*TARGETS)
    first = worker.channel.wait("basic.return", "tx.commit-ok")
    eq((first.name, first.reply_code, first.body), ("basic.return", 312, b"unroutable"))
    worker.await_commit()
    eq(caller.delivery().body, b"answer")
    eq(whole_or_nothing(bed, "n1", 1), [])


@case(weight=3, oracle=False)
def test_a_commit_needs_only_the_rights_to_read_its_queue_and_write_to_its_exchange(bed):
    spread_queues(bed, 2)
    for target in TARGETS:
        wire(bed, "n1").bind(target, "amq.fanout")
    bed.ctl("n2", "add_user", "worker", "secret")
    bed.ctl("n2", "set_permissions", "worker", "^$", r"^amq\.fanout$", "^jobs$")
    worker = AmqpWorker(bed, "n2", user="worker", password="secret")
    worker.channel.publish("amq.fanout", "", worker.take(), PERSISTENT)
    worker.commit()
    worker.channel.publish("amq.fanout", "", worker.take(), PERSISTENT)
    worker.send_commit("bills")  # The user may not write to the default exchange.
    eq(worker.channel.wait_close().code, 403)
    eq(whole_or_nothing(bed, "n1", 2), ["1"])


@case(1, weight=1, oracle=False)
def test_transactions_that_are_not_atomic_still_commit(bed):
    """They have a non-durable target, two sources, or only a stream as a target."""
    for queue, arguments in (("jobs", {}), ("more", {}), ("bills", {}), ("log", {"x-queue-type": "stream"})):
        channel = declare(bed, "n1", queue, arguments)
    channel.declare("passing")
    fill(bed, "n1", "jobs", 2)
    fill(bed, "n1", "more", 1)
    worker = AmqpWorker(bed, "n1")
    worker.take()
    worker.commit("bills", "passing")
    worker.take()
    worker.channel.ack(worker.channel.get("more").delivery_tag)
    worker.commit("bills")
    worker.channel.publish("", "log", b"entry", PERSISTENT)
    worker.channel.call("tx.commit")
    await_lengths(bed, "n1", jobs=0, more=0, bills=2, log=1, passing=1)


# -- through faults --------------------------------------------------------------------------------


def work_until(over, worker, answered):
    with contextlib.suppress(Refused, amqp_wire.ConnectionClosed, *BROKEN):
        while not over.is_set():
            job = worker.take()
            worker.commit(*TARGETS)
            answered.append(job)
    worker.leave()


@case(env=PLUGINS, weight=6, oracle=False, long={"the_leader_of_a_target"}, table={
    "the_node_of_the_workers": ("amqp", "n1", ["n1"]), "the_node_of_stomp_workers": ("stomp", "n2", ["n2"]),
    "the_leader_of_the_jobs": ("amqp", "n2", ["n1"]), "the_leader_of_a_target": ("amqp", "n1", ["n3"]),
    "all_nodes": ("amqp", "n2", ALL)})
def test_commits_are_whole_or_nothing_through_a_kill_of(bed, row):
    protocol, home, victims = row
    count, answered, over = 2000, [], threading.Event()
    spread_queues(bed, count)
    bed.await_copies("n1")
    workers = [WORKERS[protocol](bed, home) for _ in range(CROWD)]
    bed.delay(3)  # Each worker then spends nearly all its time in a commit.
    with concurrent.futures.ThreadPoolExecutor(CROWD) as pool:
        try:
            ends = [pool.submit(work_until, over, worker, answered) for worker in workers]
            until(lambda: len(answered) > 5 * CROWD, "the workers commit", pause=0.005)
            for victim in victims:
                bed[victim].signal(9)
        finally:
            over.set()
        for victim in victims:
            bed[victim].wait_gone()
        bed.start(*victims)
    for end in ends:
        end.result()
    left = whole_or_nothing(bed, home, count)
    eq(set(left) & set(answered), set(), "jobs that returned after a successful commit")


@case(env=PLUGINS, conf="warren.consumer_grace = 1000\n", weight=6, oracle=False, steady=False, table=WORKERS)
def test_a_commit_fails_if_its_job_has_gone_to_another_worker(bed, worker_type):
    spread_queues(bed, 1)
    bed.await_copies("n2")
    first = worker_type(bed, "n2")
    first.take()
    second = worker_type(bed, "n3")
    with stalled(bed, "n2"):
        second.take()
    with refused():
        first.commit(*TARGETS)
    eq([ready(wire(bed, "n1"), target) for target in TARGETS], [0, 0], "results of the failed commit")
    second.commit(*TARGETS)
    eq(whole_or_nothing(bed, "n1", 1), [])


MANY, HEAVY = (100_000, 10), (60, 1_000_000)  # messages, and bytes in each


@case(weight=10, oracle=False, long={"many_early", "heavy_late"}, table={
    "many_early": (*MANY, False), "many_late": (*MANY, True),
    "heavy_early": (*HEAVY, False), "heavy_late": (*HEAVY, True)})
def test_a_large_commit_is_whole_or_nothing_through_a_kill(bed, row):
    """An early kill meets the commit on its way into the log, and a late one follows its first result."""
    count, size, is_late = row
    spread_queues(bed, 1)
    bed.await_copies("n1")
    watcher, worker, body = wire(bed, "n2"), AmqpWorker(bed, "n1"), bytes(size)
    worker.take()
    for number in range(count):
        worker.channel.publish("", TARGETS[number % 2], body, PERSISTENT)
    worker.channel.qos(1)  # Its answer shows that the node has read all messages.
    worker.send_commit()
    if is_late:
        until(lambda: ready(watcher, "bills"), "the first result", pause=0.001)
    else:
        time.sleep(0.1)
    bed["n1"].kill()
    await_rest(bed, "n2")
    found = [ready(watcher, queue) for queue in ("jobs", *TARGETS)]
    check(found == [0, count // 2, count // 2] or found == [1, 0, 0] and not is_late,
          "jobs, bills and parcels:", found)


# -- while a target is unavailable -----------------------------------------------------------------


def commit_with_a_waiting_part(bed):
    """Commits job 0 while n3, which has the only copy of `parcels`, fails. Returns the waiting worker."""
    spread_queues(bed, 1, parcels=ONE_COPY)
    bed.await_complete(*ALL)
    watcher, worker = wire(bed, "n2"), AmqpWorker(bed, "n1")
    worker.take()
    worker.channel.cancel(worker.job.consumer_tag)
    bed["n3"].pause()
    worker.send_commit(*TARGETS)
    until(lambda: ready(watcher, "bills") == 1, "the available target has its part")
    bed["n3"].kill()
    return worker


@case(weight=4, oracle=False)
def test_an_unavailable_target_delays_no_other_and_gets_its_part_later(bed):
    waiting = commit_with_a_waiting_part(bed)
    other = AmqpWorker(bed, "n2")
    other.channel.publish("", "jobs", "1", PERSISTENT)
    other.channel.call("tx.commit")
    eq(other.take(), "1")
    other.commit("bills")
    eq(ready(other.channel, "bills"), 2)
    bed.start("n3")
    waiting.await_commit()
    eq(bed.drain("n1", "parcels"), ["0"])
    await_lengths(bed, "n1", jobs=0, bills=2)


@case(weight=4, oracle=False)
def test_a_commit_whose_target_stays_unavailable_gets_541_and_still_arrives(bed):
    waiting = commit_with_a_waiting_part(bed)
    eq(column(bed, "n1", "messages_unacknowledged")["jobs"], 1, "the job whose part waits")
    try:
        waiting.await_commit()
        check(False, "the commit was answered with commit-ok")
    except amqp_wire.ConnectionClosed as closed:
        shows(str(closed), "541", "all or nothing was committed")
    bed.start("n3")
    eq(whole_or_nothing(bed, "n1", 1), [])


@case(weight=6, oracle=False, table={"an_orderly_stop": True, "a_crash_of_all_nodes": False})
def test_the_waiting_part_of_a_commit_outlasts(bed, is_orderly):
    commit_with_a_waiting_part(bed)
    if is_orderly:
        for name in ("n1", "n2"):
            check(bed[name].stop(timeout=40), name, "has not stopped")
    else:
        bed.power_off("n1", "n2")
    bed.start(*ALL)
    eq(whole_or_nothing(bed, "n1", 1), [])


@case(weight=4, oracle=False)
def test_a_backup_holds_the_job_of_a_waiting_commit_and_none_of_its_results(bed):
    commit_with_a_waiting_part(bed).leave()
    bed.ctl("n1", "backup", "create", "jobs.bak", "--queue", "jobs")
    bed.start("n3")
    bed.ctl("n1", "backup", "restore", "jobs.bak", "--queue", "jobs", "--as", "restored")
    eq(bed.drain("n1", "restored"), ["0"])
    eq(whole_or_nothing(bed, "n1", 1), [])


@case(weight=4, oracle=False)
def test_the_waiting_part_of_a_deleted_target_is_dropped(bed):
    """A new queue with the same name does not get that part."""
    commit_with_a_waiting_part(bed).leave()
    bed.ctl("n2", "delete_queue", "parcels")
    declare(bed, "n2", "parcels")
    remainder, = (name for name in column(bed, "n1", "messages") if name.endswith("-parcels"))
    until(lambda: column(bed, "n1", "messages")["jobs"] == 0, "the job is settled")
    bed.ctl("n2", "delete_queue", remainder)
    await_rest(bed, "n1")
    eq(column(bed, "n1", "messages"), {"jobs": 0, "bills": 1, "parcels": 0})


@case(weight=4, oracle=False)
def test_a_purge_of_the_source_spares_the_waiting_part_of_a_commit(bed):
    commit_with_a_waiting_part(bed).leave()
    fill(bed, "n2", "jobs", 3)
    eq(wire(bed, "n2").purge("jobs"), 3, "purged messages")
    bed.start("n3")
    eq(whole_or_nothing(bed, "n1", 1), [])


@case(weight=5, oracle=False)
def test_a_deletion_of_the_source_waits_for_the_waiting_part_of_a_commit(bed):
    commit_with_a_waiting_part(bed).leave()
    channel = wire(bed, "n2")
    channel.send("queue.delete", queue="jobs")
    with contextlib.suppress(amqp_wire.WaitTimeout):
        channel.wait("queue.delete-ok", timeout=1)
        raise AssertionError("the deletion has not waited")
    bed.start("n3")
    channel.wait("queue.delete-ok")
    eq([bed.drain("n1", target) for target in TARGETS], [["0"], ["0"]])


@case(weight=3, oracle=False)
def test_a_commit_does_not_wait_for_all_copies_of_the_queue_that_it_only_settles(bed):
    declare(bed, "n1", "jobs")
    declare(bed, "n1", "bills")
    fill(bed, "n1", "jobs", 1)
    bed.await_copies("n1")
    bed.ctl("n1", "set_policy", "all", "^jobs$", '{"confirm-after": "all-disc"}', "--apply-to", "queues")
    bed["n3"].kill()
    worker = AmqpWorker(bed, "n1")
    worker.take()
    worker.commit("bills")
    await_lengths(bed, "n1", jobs=0, bills=1)


@case(count=1, weight=1, oracle=False)
def test_the_direct_reply_of_a_worker_that_leaves_just_after_its_commit_arrives(bed):
    declare(bed, "n1", "jobs")
    asker = wire(bed, "n1")
    asker.consume("amq.rabbitmq.reply-to", no_ack=True)
    asker.publish("", "jobs", "question", {**PERSISTENT, "reply_to": "amq.rabbitmq.reply-to"})
    channel = wire(bed, "n1")
    question = until(lambda: channel.get("jobs"), "the question")
    channel.call("tx.select")
    channel.publish("", question.props["reply_to"], "answer")
    channel.ack(question.delivery_tag)
    channel.send("tx.commit")
    channel.conn.shut()
    eq(asker.delivery().body, b"answer")
    await_lengths(bed, "n1", jobs=0)
