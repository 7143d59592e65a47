"""The messages that a queue owes another one arrive, although queues are deleted or unavailable."""

from harness import case, check, closes, eq, until
from test_backup import backup
from test_out_of_service import fail
from traffic import PERSISTENT

TO_TARGET = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "target"}


def lengths(bed, host="n1"):
    return {row["name"]: row["messages"] for row in bed.rows(host, "list_queues", "name", "messages")}


def await_lengths(bed, wanted):
    until(lambda: lengths(bed) == wanted, "the queues have their messages", last=lambda: lengths(bed))


def reject(channel, *bodies):
    for body in bodies:
        channel.basic_publish("", "source", body, PERSISTENT)
        channel.basic_reject(channel.basic_get("source")[0].delivery_tag, requeue=False)


@case(1, weight=8, oracle=False)
def test_a_quorum_queue_takes_a_dead_letter_above_its_limit_for_publishes(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("target", durable=True, arguments={"x-queue-type": "quorum"})
    channel.queue_declare("source", durable=True, arguments=TO_TARGET)
    reject(channel, bytes(48 << 20))
    await_lengths(bed, {"source": 0, "target": 1})
    eq(len(channel.basic_get("target")[2]), 48 << 20)


def leave_remainder(bed, host):
    """A policy gives the source its dead letter exchange, and is removed after the deletion."""
    bed.ctl("n1", "set_policy", "dead", "^source$",
            '{"dead-letter-exchange": "", "dead-letter-routing-key": "target"}')
    owner = bed.channel("n1")
    for name in ("source", "target"):
        owner.queue_declare(name, durable=True)
    channel = bed.channel(host, confirm=True)
    fail(bed, "n1", "target")
    reject(channel, "a", "b")
    idle = bed.channel(host)
    idle.basic_consume("source", lambda *_: None)
    channel.queue_delete("source")
    until(lambda: idle.connection.process_data_events(0.05) or not idle.consumer_tags, "the consumer ends")
    bed.ctl("n1", "clear_policy", "dead")
    name, = set(lengths(bed)) - {"target"}
    check(name.startswith("amq.deleted-") and name.endswith("-source"), name)
    return name


@case(weight=15, oracle=False, steady=False)
def test_a_remainder_outlasts_a_restart_of_all_nodes(bed):
    leave_remainder(bed, "n2")
    bed.channel("n3").queue_declare("source", durable=True)
    bed.power_off("n1", "n2", "n3")
    bed.start("n1", "n2", "n3")
    await_lengths(bed, {"source": 0, "target": 2})
    eq(sorted(bed.drain("n2", "target")), ["a", "b"])


@case(1, weight=8, oracle=False, steady=False)
def test_a_restored_remainder_sends_its_dead_letters(bed):
    name = leave_remainder(bed, "n1")
    backup(bed, "n1", "create remainder.bak --queue 'source$'")
    bed.ctl("n1", "delete_queue", name)
    bed.ctl("n1", "retry_queue", "target")
    backup(bed, "n1", "restore remainder.bak")
    await_lengths(bed, {"target": 2})


@case(1, weight=3, oracle=False, steady=False)
def test_no_commit_is_decided_for_a_target_that_lacks_its_discs(bed):
    channel = bed.channel("n1", confirm=True)
    for name in ("source", "target"):
        channel.queue_declare(name, durable=True)
    channel.basic_publish("", "source", "job", PERSISTENT)
    bed.ctl("n1", "set_policy", "discs", "^target$", '{"min-confirm-discs": 2}')
    worker = bed.channel("n1")
    worker.tx_select()
    worker.basic_ack(worker.basic_get("source")[0].delivery_tag)
    worker.basic_publish("", "target", "result", PERSISTENT)
    with closes(541, "nothing was committed: a queue is unavailable"):
        worker.tx_commit()
    eq(until(lambda: channel.basic_get("source")[2], "the job returns"), b"job")


@case(1, weight=12, oracle=False, steady=False)
def test_the_successor_of_a_failed_queue_gets_its_dead_letters_after_a_restart(bed):
    channel = bed.channel("n1", confirm=True)
    channel.exchange_declare("dead", "fanout", durable=True)
    channel.queue_declare("source", durable=True, arguments={"x-dead-letter-exchange": "dead"})
    for name in ("target", "audit"):
        channel.queue_declare(name, durable=True)
        channel.queue_bind(name, "dead")
    fail(bed, "n1", "target")
    reject(channel, "before")
    bed.ctl("n1", "delete_queue", "target")
    reject(channel, "after")
    await_lengths(bed, {"source": 2, "audit": 2})
    bed["n1"].stop()
    bed.start("n1")
    channel = bed.channel("n1")
    channel.queue_declare("target", durable=True)
    channel.queue_bind("target", "dead")
    await_lengths(bed, {"source": 0, "audit": 2, "target": 2})
