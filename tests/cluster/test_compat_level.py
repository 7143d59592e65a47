"""The level belongs to the cluster, and a queue of level 4.2 behaves the same under every leader."""

import pika

from harness import case, eq, until
from test_copies import leader

ALL = ("n1", "n2", "n3")
QUORUM = {"x-queue-type": "quorum"}


def version(bed, name):
    return bed.connect(name)._impl.server_properties["version"]


def fill(channel, queue):
    channel.queue_declare(queue, durable=True, arguments=QUORUM)
    for priority in "0044595959":
        channel.basic_publish("", queue, priority, pika.BasicProperties(priority=int(priority)))


@case(3, weight=8, oracle=False, conf="queue_leader_locator = client-local\n")
def test_priorities_and_the_active_consumer_survive_a_failover_and_a_restart(bed):
    bed.ctl("n2", "set_compat_level", "4.2")
    for name in ALL:
        until(lambda name=name: version(bed, name) == "4.2.5", f"{name} has the new level")
    channel = bed.channel("n1", confirm=True)
    fill(channel, "failover")
    fill(channel, "restart")
    channel.queue_declare("q", durable=True, arguments={**QUORUM, "x-single-active-consumer": True})
    bed.await_copies("n1")

    lost = until(lambda: leader(bed, "n1"), "the queue has a leader")
    first, second = (name for name in ALL if name != lost)
    served, consumers = [], [bed.channel(first, confirm=True), bed.channel(second)]
    for consumer, priority in zip(consumers, (1, 10)):
        consumer.basic_consume("q", lambda *_, priority=priority: served.append(priority), auto_ack=True,
                               arguments={"x-priority": priority})

    def served_count():
        for consumer in consumers:
            consumer.connection.process_data_events(0.01)
        return len(served)

    consumers[0].basic_publish("", "q", "before")
    until(served_count, "the first message is delivered")
    bed[lost].kill()
    consumers[0].basic_publish("", "q", "after")
    until(lambda: served_count() >= 2, "the second message is delivered")
    eq(set(served), {10})
    eq("".join(bed.drain(first, "failover")), "5905905944")

    bed.power_off(first, second)
    bed.start(*ALL)
    eq({version(bed, name) for name in ALL}, {"4.2.5"})
    eq("".join(bed.drain("n1", "restart")), "5905905944")
