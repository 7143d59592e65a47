"""Message groups keep the order of each key through faults, and in the copies of another cluster."""

import pika
from harness import case, eq, until
from test_backup import backup
from test_copies import ALL, QUORUM, leader
from test_hiccups import Subscriber, publish, stalled
from test_standby import caught_up, follow, standby

KEYS = "abc"


def fill(channel, count):
    """Each key gets this many messages in a row, which a plain queue would deliver together."""
    channel.tx_select()
    for key in KEYS:
        properties = pika.BasicProperties(delivery_mode=2, headers={"k": key})
        for number in range(count):
            channel.basic_publish("", "q", f"{key}{number}", properties)
    channel.tx_commit()


class Workers:
    """Two consumers, which together have room for more messages than there are keys."""

    def __init__(self, bed, nodes, queue="q"):
        self.all = [Subscriber(bed, node, queue, prefetch=2) for node in nodes]

    def held(self):
        return sorted(body for worker in self.all for body in worker.bodies())

    def expect(self, number):
        """They hold exactly the message with this number of each key."""
        until(lambda: len(self.held()) >= len(KEYS), "a message of each key", last=self.held)
        eq(self.held(), [f"{key}{number}" for key in KEYS])

    def acknowledge(self):
        for worker in self.all:
            for method, _ in worker.deliveries:
                worker.channel.basic_ack(method.delivery_tag)
            worker.deliveries.clear()


# The roster may still name the stalled leader for its former worker. The keys then wait for the grace.
@case(weight=10, oracle=False, conf="warren.consumer_grace = 10000\n")
def test_each_key_stays_in_order_through_a_crash_a_restart_of_all_and_a_stall(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    fill(bed.channel("n1"), 4)
    bed.ctl("n1", "set_policy", "groups", "^q$", '{"group-by": "header:k"}')

    def work_through(fault, number):
        first = until(lambda: leader(bed, "n1"), "a leader")
        workers = Workers(bed, [node for node in ALL if node != first])
        workers.expect(number)
        getattr(bed[first], fault)()
        workers.acknowledge()
        workers.expect(number + 1)
        return first, workers

    crashed, _ = work_through("kill", 0)
    for node in set(ALL) - {crashed}:
        bed[node].kill()
    bed.start(*ALL)
    bed.await_complete(*ALL)
    paused, workers = work_through("pause", 1)
    bed[paused].resume()
    workers.acknowledge()
    workers.expect(3)


@case(weight=8, oracle=False, conf="warren.consumer_grace = 4000\n")
def test_after_the_grace_a_second_worker_gets_the_held_message_of_each_key_and_no_later_one(bed):
    """The timers are steady, so that only the stalled node loses its messages."""
    bed.channel("n1").queue_declare("q", durable=True, arguments={**QUORUM, "x-group-by": "header:k"})
    fill(bed.channel("n1"), 2)
    bed.await_copies("n3")
    first, second = ([f"{key}{number}" for key in KEYS] for number in range(2))
    late = Subscriber(bed, "n3", "q", prefetch=10)
    late.expect(first, order=sorted)
    successor = Subscriber(bed, "n1", "q", prefetch=10)
    with stalled(bed, "n3"):
        successor.expect(first, order=sorted)
    bed.until_running(ALL, ALL)
    late.acknowledge_all()  # This must not free the keys, on which the successor still works.
    late.channel.close()
    publish(bed.channel("n3"), "q", ["no key"])
    successor.expect([*first, "no key"], order=sorted)
    successor.acknowledge_all()
    successor.expect([*first, "no key", *second], order=sorted)


@case(1, second_site=1, weight=4, oracle=False)
def test_a_restored_queue_and_a_promoted_standby_keep_their_groups(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments={"x-group-by": "header:k"})
    fill(bed.channel("n1"), 3)
    follow(bed, "s1", ["n1"])

    def work_once(node, queue, number):
        workers = Workers(bed, [node, node], queue)
        workers.expect(number)
        workers.acknowledge()
        workers.expect(number + 1)

    work_once("n1", "q", 0)
    backup(bed, "n1", "create q.bak --pace 100")
    backup(bed, "n1", "restore q.bak --queue q --as restored")
    work_once("n1", "restored", 1)
    caught_up(bed, "s1")
    bed["n1"].kill()
    standby(bed, "s1", "promote")
    work_once("s1", "q", 1)
