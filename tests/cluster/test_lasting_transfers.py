"""The messages that a queue owes another one arrive, although queues are deleted or unavailable."""

import time

from harness import case, check, closes, eq, shows, until
from test_backup import backup
from test_out_of_service import fail
from test_slow_discs import slow_down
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


@case(1, weight=4, oracle=False, steady=False)
def test_only_the_letters_for_a_failed_queue_wait_for_its_successor(bed):
    channel = bed.channel("n1", confirm=True)
    for name in ("source", "target", "audit"):
        channel.queue_declare(name, durable=True, arguments={"x-dead-letter-exchange": "amq.topic"})
    for name, key in (("source", "#"), ("target", "orders.*"), ("audit", "#")):
        channel.queue_bind(name, "amq.fanout" if name == "source" else "amq.topic", key)
    fail(bed, "n1", "target")
    bed.ctl("n1", "delete_queue", "target")
    bed.await_log("n1", "global parameter 'warren_state_vacancy_")
    for key in ("orders.new", "bills.new", "bills.paid"):
        channel.basic_publish("amq.fanout", key, key, PERSISTENT)
        channel.basic_reject(channel.basic_get("source")[0].delivery_tag, requeue=False)
    await_lengths(bed, {"source": 1, "audit": 3})


@case(3, start=False, joined=False, oracle=False, weight=10)
def test_the_deletion_of_an_exchange_follows_a_rejection_through_another_node(bed):
    bed.start("n1", "n2", "n3", env=bed.slow_disc())
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    worker, operator = bed.channel("n2", confirm=True), bed.channel("n3")
    operator.exchange_declare("dead", "fanout", durable=True)
    operator.queue_declare("target", durable=True)
    operator.queue_bind("target", "dead")
    bed.channel("n1").queue_declare("source", durable=True, arguments={
        "x-dead-letter-exchange": "dead", "x-dead-letter-strategy": "at-least-once"})
    bed.await_copies("n1")
    for _ in range(200):
        worker.basic_publish("", "source", "job", PERSISTENT)
        tag = worker.basic_get("source")[0].delivery_tag
    slow_down(bed, 100, "n1", "n2", "n3")
    worker.basic_nack(tag, multiple=True, requeue=False)
    worker.queue_declare("source", passive=True)
    operator.exchange_delete("dead")
    slow_down(bed, 0, "n1", "n2", "n3")
    await_lengths(bed, {"source": 0, "target": 200})


def refuse_letters(bed):
    """The target lacks the discs for a confirm until the policy is cleared."""
    bed.channel("n3").queue_declare("target", durable=True)
    bed.ctl("n1", "set_policy", "discs", "^target$", '{"min-confirm-discs": 5}')


@case(weight=5, oracle=False, steady=False)
def test_the_letters_that_wait_on_another_node_count_as_messages_of_their_target(bed):
    refuse_letters(bed)
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("source", durable=True, arguments=TO_TARGET)
    reject(channel, "a", "b")
    channel.queue_declare("source", passive=True)
    with closes(406, "not empty"):
        bed.channel("n2").queue_delete("target", if_empty=True)
    eq(bed.channel("n2").queue_delete("target").method.message_count, 2)


@case(weight=6, oracle=False, steady=False, table={"sent": True, "discarded": False})
def test_the_remainder_of_a_reply_queue_is(bed, is_sent):
    bed.channel("n3").queue_declare("target", durable=True, arguments={"x-replicas": 1})
    fail(bed, "n3", "target")
    channel = bed.channel("n1", confirm=True)
    queue = channel.queue_declare("", exclusive=True, arguments=TO_TARGET).method.queue
    channel.basic_publish("", queue, "reply", PERSISTENT)
    channel.basic_reject(channel.basic_get(queue)[0].delivery_tag, requeue=False)
    channel.connection.close()
    name, = set(lengths(bed, "n2")) - {"target"}
    check(name.startswith("amq.deleted-"), name)
    if not is_sent:
        eq(bed.channel("n2").queue_delete(name).method.message_count, 1)
    bed.ctl("n3", "retry_queue", "target")
    await_lengths(bed, {"target": 1 if is_sent else 0})


@case(weight=15, oracle=False, steady=False)
def test_a_queue_that_is_deleted_without_a_leader_sends_its_letters_when_it_has_one(bed):
    refuse_letters(bed)
    channel = bed.channel("n2", confirm=True)
    channel.queue_declare("source", durable=True, arguments={**TO_TARGET, "x-replicas": 1})
    reject(channel, "a", "b")
    channel.basic_publish("", "source", "ready", PERSISTENT)
    bed["n2"].kill()
    bed.channel("n1").queue_delete("source")
    bed.ctl("n1", "clear_policy", "discs")
    bed.start("n2")
    await_lengths(bed, {"target": 2})


@case(weight=25, oracle=False, steady=False)
def test_a_lost_source_counts_until_its_node_is_forgotten(bed):
    bed.channel("n1").queue_declare("target", durable=True)
    bed.channel("n2").queue_declare("source", durable=True, arguments={**TO_TARGET, "x-replicas": 1})
    bed["n2"].kill()
    bed.channel("n1").queue_delete("source")
    shows(bed.ctl("n1", "delete_queue", "target", "--if-empty", code=69).text, "may not be empty")
    bed.ctl("n1", "forget_cluster_node", bed["n2"].node)
    bed.ctl("n1", "delete_queue", "target", "--if-empty")
    await_lengths(bed, {})


@case(weight=30, oracle=False, table={"lost_permission": False, "cancel_on_failover": True})
def test_a_kept_auto_delete_queue_outlasts_a_later_failover(bed, by_failover):
    def move_to(host):
        bed.ctl("n1", "transfer_leadership", "orders", bed[host].node, tool="rabbitmq-queues")

    bed.channel("n1").queue_declare("orders", durable=True, auto_delete=True)
    bed.await_copies("n1")
    worker, former = bed.channel("n2"), bed.channel("n3")
    worker.basic_consume("orders", lambda *_: None, arguments={"x-cancel-on-ha-failover": by_failover})
    former.basic_cancel(former.basic_consume("orders", lambda *_: None))
    bed.channel("n1", confirm=True).basic_publish("", "orders", "order", PERSISTENT)
    move_to("n2") if by_failover else bed.ctl("n1", "set_permissions", "guest", ".*", ".*", "^$")
    until(lambda: worker.connection.process_data_events(0.1) or not worker.consumer_tags, "the cancel")
    worker.connection.close()
    move_to("n3")
    time.sleep(12)  # The queue waits for 10 s for its consumers.
    eq(lengths(bed), {"orders": 1})
