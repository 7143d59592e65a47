"""A paced queue keeps its limits through changes of leader, and is copied at full speed."""

from harness import case, eq, until
from test_backup import backup
from test_copies import ALL, QUORUM, leader
from test_hiccups import Subscriber, publish
from test_standby import caught_up, follow, standby

JOBS = [str(number) for number in range(20)]


def fill(bed, definition):
    bed.ctl("n1", "set_policy", "pace", "^q$", definition)
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments=QUORUM)
    publish(channel, "q", JOBS)


def ready(bed, node, queue="q"):
    return bed.channel(node).queue_declare(queue, passive=True).method.message_count


@case(weight=5, oracle=False)
def test_max_unacked_holds_through_a_transfer_and_a_crash_of_the_leader(bed):
    fill(bed, '{"max-unacked": 2}')
    bed.await_copies("n1")
    first = until(lambda: leader(bed, "n1"), "a leader")
    second, other = [node for node in ALL if node != first]
    worker = Subscriber(bed, other, "q", prefetch=0)

    def expect_delivered(count):
        worker.expect(JOBS[:count])
        eq(ready(bed, other), len(JOBS) - count)

    expect_delivered(2)
    bed.ctl(other, "transfer_leadership", "q", bed[second].node, tool="rabbitmq-queues")
    expect_delivered(2)
    bed[second].kill()
    worker.channel.basic_ack(1)
    expect_delivered(3)


@case(1, second_site=1, weight=4, oracle=False)
def test_a_backup_and_a_standby_copy_the_messages_that_wait_for_the_rate(bed):
    fill(bed, '{"max-delivery-rate": 0.001, "max-unacked": 1}')
    Subscriber(bed, "n1", "q").expect(JOBS[:1])
    follow(bed, "s1", ["n1"])
    backup(bed, "n1", "create q.bak --pace 100")
    backup(bed, "n1", "restore q.bak --queue q --as restored")
    eq(ready(bed, "n1", "restored"), len(JOBS))
    caught_up(bed, "s1")
    bed["n1"].kill()
    standby(bed, "s1", "promote")
    worker = Subscriber(bed, "s1", "q", prefetch=0)
    until(lambda: "max-" in bed.ctl("s1", "list_queues", "limited_by").text, "a limit is reached")
    bed.ctl("s1", "clear_policy", "pace")
    worker.expect(JOBS)
