"""Alterations that log a transient backlog, begin a new term, or change the number of copies."""

import pika
from harness import Bed, case, eq, until
from test_transient_backlogs import fill


def await_members(bed: Bed, count: int) -> None:
    until(lambda: len(bed.rows("n1", "list_queues", "members")[0]["members"]) == count, f"{count} copies")


@case(1, oracle=False)
def test_a_lone_queue_that_becomes_quorum_stores_its_transient_messages(bed: Bed) -> None:
    channel = bed.channel("n1", confirm=True)
    sent = fill(channel, "jobs", 50)
    bed.ctl("n1", "alter_queue", "jobs", "--type", "quorum")
    until(lambda: bed.rows("n1", "list_queues", "messages_persistent")[0]["messages_persistent"] == 50,
          "all messages are logged")
    channel.basic_publish("", "jobs", "last")  # Its confirm covers the earlier records.
    bed.power_off("n1")
    bed.start("n1")
    eq(bed.drain("n1", "jobs"), [*sent, "last"])


@case(1, oracle=False)
def test_new_priorities_keep_transient_and_unacknowledged_messages(bed: Bed) -> None:
    channel = bed.channel("n1", confirm=True)
    sent = fill(channel, "jobs", 50)
    tag = channel.basic_get("jobs")[0].delivery_tag
    bed.ctl("n1", "alter_queue", "jobs", "--set", "x-max-priority=5")
    bed.await_log("n1", "no longer leader of 1 queues")
    channel.basic_ack(tag)
    channel.basic_publish("", "jobs", "urgent", pika.BasicProperties(priority=5))
    channel.close()
    eq(bed.drain("n1", "jobs"), ["urgent", *sent[1:]])


@case(3, oracle=False)
def test_the_copies_follow_the_altered_type_and_arguments(bed: Bed) -> None:
    bed.ctl("n1", "set_policy", "one", "^jobs$", '{"replicas": 1}', "--apply-to", "classic_queues")
    sent = fill(bed.channel("n1", confirm=True), "jobs", 50)
    bed.ctl("n2", "alter_queue", "jobs", "--type", "quorum")
    await_members(bed, 3)
    bed.await_copies("n1")
    bed.ctl("n2", "alter_queue", "jobs", "--set", "x-replicas=1", "--force")
    await_members(bed, 1)
    eq(bed.drain("n2", "jobs"), sent)


@case(3, oracle=False)
def test_an_operator_policy_keeps_its_copies_against_the_arguments(bed: Bed) -> None:
    arguments = {"x-queue-type": "quorum", "x-quorum-initial-group-size": 1}
    bed.channel("n1").queue_declare("jobs", durable=True, arguments=arguments)
    await_members(bed, 1)
    bed.ctl("n1", "set_operator_policy", "three", "^jobs$", '{"target-group-size": 3}')
    await_members(bed, 3)
    bed.ctl("n2", "alter_queue", "jobs", "--set", "x-quorum-target-group-size=1", "--force", code=65)
