"""Dead letters that are on their way when their queue is deleted, or its node stops or is killed."""

import concurrent.futures
import itertools

from harness import case, check, eq, until
from test_hiccups import stalled
from test_http import ask
from traffic import PERSISTENT

COUNT = 8_000
AT_LEAST_ONCE = {"x-queue-type": "quorum", "x-dead-letter-strategy": "at-least-once",
                 "x-overflow": "reject-publish"}


def declare_source(channel, arguments=None, durable=True, **flags):
    return channel.queue_declare("q", durable=durable, **flags, arguments={
        "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead", **(arguments or {})})


def fill_source(bed):
    """Most of these bodies do not stay in memory."""
    channel = bed.channel("n1")
    channel.tx_select()
    for n in range(COUNT):
        channel.basic_publish("", "q", f"{n:<4000}", PERSISTENT)
        if n % 100 == 99:
            channel.tx_commit()
    channel.connection.close()


def expires_now(bed, target_node, arguments):
    """A backlog in a queue of n1 begins to expire."""
    bed.channel(target_node).queue_declare("dead", durable=True)
    declare_source(bed.channel("n1"), arguments)
    fill_source(bed)
    bed.ctl("n1", "set_policy", "ttl", "^q$", '{"message-ttl": 1}')


def stop_and_count(bed):
    bed["n1"].stop()
    bed.start("n1")

    def lengths():
        return {row["name"]: row["messages"] for row in bed.rows("n1", "list_queues", "name", "messages")}
    until(lambda: lengths()["q"] == 0 and lengths()["dead"] >= COUNT, "all have arrived", last=lengths)
    eq(lengths(), {"q": 0, "dead": COUNT})


@case(weight=20, oracle=False, table={"at_most_once": {}, "at_least_once": AT_LEAST_ONCE},
      long={"at_most_once"})
def test_a_stop_neither_loses_nor_repeats_dead_letters(bed, arguments):
    expires_now(bed, "n3", arguments)
    stop_and_count(bed)


@case(weight=3, oracle=False)
def test_a_queue_that_stays_on_a_drained_node_keeps_its_limit(bed):
    arguments = {"x-max-length": 5, "x-dead-letter-exchange": "amq.fanout"}
    bed.channel("n1").queue_declare("q", arguments=arguments)
    channel = bed.channel("n2", confirm=True)
    bed.ctl("n1", "drain", tool="rabbitmq-upgrade")
    for n in range(20):
        channel.basic_publish("", "q", str(n))
    eq(bed.drain("n2", "q"), [str(n) for n in range(15, 20)])


@case(1, weight=5, oracle=False)
def test_the_stop_of_a_lone_node_loses_no_dead_letter(bed):
    expires_now(bed, "n1", {})
    stop_and_count(bed)


@case(1, weight=18, oracle=False)
def test_a_crash_loses_no_dead_letter(bed):
    watcher = bed.channel("n1")
    expires_now(bed, "n1", {})
    until(lambda: watcher.queue_declare("dead", passive=True).method.message_count > 0,
          "the first one came", pause=0)
    bed["n1"].kill()
    bed.start("n1")

    def lengths():
        return {row["name"]: row["messages"] for row in bed.rows("n1", "list_queues", "name", "messages")}
    until(lambda: lengths()["q"] == 0, "all have left", 60, last=lengths)
    eq({int(body) for body in bed.drain("n1", "dead")}, set(range(COUNT)))


@case(weight=8, oracle=False)
def test_a_new_leader_sends_the_dead_letters_that_the_killed_one_still_had(bed):
    """The only copy of the target is down for as long as the first leader lives."""
    bed.channel("n3").queue_declare("dead", durable=True, arguments={
        "x-queue-type": "quorum", "x-quorum-initial-group-size": 1})
    channel, count = bed.channel("n1", confirm=True), 20
    sources = {"classic": {}, "quorum": {"x-queue-type": "quorum"}, "at-least-once": AT_LEAST_ONCE}
    for queue, arguments in sources.items():
        channel.queue_declare(queue, durable=True, arguments={
            "x-message-ttl": 1, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead",
            **arguments})
    bed.await_copies("n1")
    bed["n3"].kill()
    sent = {f"{queue} {n}": queue for queue in sources for n in range(count)}
    for body, queue in sent.items():
        channel.basic_publish("", queue, body, PERSISTENT)

    def await_sources(column, wanted):
        def counts():
            rows = bed.rows("n2", "list_queues", "name", column)
            return [row[column] for row in rows if row["name"] in sources]
        until(lambda: counts() == [wanted] * len(sources), f"each source has {wanted} {column}", last=counts)
    await_sources("messages_unacknowledged", count)
    bed["n1"].kill()
    bed.start("n3")
    bed.await_leaders("n2", "n3")
    await_sources("messages", 0)
    eq(set(bed.drain("n3", "dead")), set(sent))


def receive_all(bed, worker):
    """Returns the last delivery tag. The only copy of the target is on n3."""
    bed.channel("n3").queue_declare("dead", durable=True, arguments={
        "x-queue-type": "quorum", "x-quorum-initial-group-size": 1})
    fill_source(bed)
    bed.await_copies("n1")
    worker.basic_qos(prefetch_count=COUNT)
    for method, _, _ in itertools.islice(worker.consume("q", inactivity_timeout=30), COUNT):
        last = method.delivery_tag
    return last


def reject_all(bed, worker):
    worker.basic_nack(receive_all(bed, worker), multiple=True, requeue=False)


def await_all_letters(bed):
    def lengths():
        return {row["name"]: row["messages"] for row in bed.rows("n3", "list_queues", "name", "messages")}
    until(lambda: lengths() == {"dead": COUNT}, "only the dead letters are left", last=lengths)


@case(weight=8, oracle=False, long={"if_empty", "transient"}, table={
    "classic": ({}, False), "at_least_once": ({"arguments": AT_LEAST_ONCE}, False),
    "if_empty": ({}, True), "transient": ({"durable": False}, False)})
def test_a_deletion_through_another_node_waits_for_dead_letters(bed, row):
    declaration, if_empty = row
    declare_source(bed.channel("n1"), **declaration)
    worker = bed.channel("n2")
    reject_all(bed, worker)
    worker.queue_delete("q", if_empty=if_empty)
    await_all_letters(bed)


@case(weight=8, oracle=False, long={"exclusive"},
      table={"auto_delete": {"auto_delete": True}, "exclusive": {"exclusive": True}})
def test_a_temporary_queue_sends_its_dead_letters_before_it_ends(bed, flags):
    worker = bed.channel("n1")
    declare_source(worker, **flags)
    reject_all(bed, worker)
    worker.connection.close()
    await_all_letters(bed)


@case(weight=10, oracle=False)
def test_a_deletion_over_http_waits_through_a_stall_of_the_target(bed):
    bed.ctl("n2", "enable", "rabbitmq_management", tool="rabbitmq-plugins")
    declare_source(bed.channel("n1"), AT_LEAST_ONCE)
    worker = bed.channel("n2")
    last = receive_all(bed, worker)
    with stalled(bed, "n3"):
        worker.basic_nack(last, multiple=True, requeue=False)
        worker.queue_declare("q", passive=True)
        answer = concurrent.futures.ThreadPoolExecutor(1).submit(
            ask, bed, "n2", "DELETE", "queues/%2F/q", code=None)
        check(not concurrent.futures.wait([answer], 2).done, "the deletion has not waited")
    eq(answer.result(60).status, 204)
    await_all_letters(bed)


@case(weight=12, oracle=False)
def test_a_deletion_waits_for_the_dead_letters_of_the_next_leader(bed):
    declare_source(bed.channel("n1"), AT_LEAST_ONCE)
    worker = bed.channel("n2")
    last = receive_all(bed, worker)
    with stalled(bed, "n3"):
        worker.basic_nack(last, multiple=True, requeue=False)
        answer = concurrent.futures.ThreadPoolExecutor(1).submit(worker.queue_delete, "q")
        check(not concurrent.futures.wait([answer], 1).done, "the deletion has not waited")
        bed["n1"].kill()
    answer.result(60)
    eq({int(body) for body in bed.drain("n3", "dead")}, set(range(COUNT)))


@case(1, weight=2, oracle=False)
def test_the_log_counts_the_dead_letters_that_end_with_their_queue(bed):
    """The target does not exist, so each dead letter is kept for another attempt."""
    channel = bed.channel("n1", confirm=True)
    declare_source(channel, AT_LEAST_ONCE)
    for n in range(3):
        channel.basic_publish("", "q", str(n), PERSISTENT)
        channel.basic_reject(channel.basic_get("q")[0].delivery_tag, requeue=False)
    channel.queue_delete("q")
    remainder, = bed.rows("n1", "list_queues", "name")
    eq(channel.queue_delete(remainder["name"]).method.message_count, 3)
    bed.await_log("n1", "-q' in vhost '/' was deleted with 3 unsent dead letters")
