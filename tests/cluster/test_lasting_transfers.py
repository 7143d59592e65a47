"""The messages that a queue owes another one arrive, although queues are deleted or unavailable."""

from harness import case, eq, until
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
