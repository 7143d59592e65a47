"""Which messages of a backlog are marked as redelivered when their queue gets another leader."""

from harness import case, check, eq, until
from test_copies import QUORUM, leader
from traffic import PERSISTENT

BACKLOG = 200


def hold_first_of_backlog(bed, node):
    """Fills the queue, and leaves its first message with a consumer that has a prefetch of 1."""
    channel = bed.channel(node)
    channel.tx_select()
    for number in range(BACKLOG):
        channel.basic_publish("", "q", str(number), PERSISTENT)
    channel.tx_commit()
    worker = bed.channel(node)
    worker.basic_qos(prefetch_count=1)
    eq(next(worker.consume("q"))[2], b"0")


def marked(bed, node):
    """Consumes the backlog, and returns the numbers of the marked messages."""
    numbers = []
    for method, _, body in bed.channel(node).consume("q", auto_ack=True, inactivity_timeout=30):
        check(method, "the backlog is incomplete")
        if method.redelivered:
            numbers.append(int(body))
        if int(body) == BACKLOG - 1:
            break
    return numbers


@case(weight=6, oracle=False, table={"stop": ("stop", []), "crash": ("kill", [1, 2, 3])})
def test_the_backlog_stays_unmarked_after_a(bed, row):
    action, expected = row
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    first = until(lambda: leader(bed, "n1"), "a leader")
    other = "n2" if first == "n1" else "n1"
    hold_first_of_backlog(bed, other)
    getattr(bed[first], action)()
    eq(marked(bed, other), expected)


@case(weight=6, oracle=False)
def test_a_policy_sends_returned_messages_to_the_back_under_each_leader(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    bed.ctl("n1", "set_policy", "back", "^q$", '{"requeue-to": "back"}')
    first = until(lambda: leader(bed, "n1"), "a leader")
    channel = bed.channel("n2" if first == "n1" else "n1", confirm=True)

    def return_one_of_two():
        for body in ("bad", "good"):
            channel.basic_publish("", "q", body, PERSISTENT)
        channel.basic_nack(channel.basic_get("q")[0].delivery_tag)
        eq([channel.basic_get("q", auto_ack=True)[2] for _ in range(2)], [b"good", b"bad"])
    return_one_of_two()
    bed[first].kill()
    return_one_of_two()


@case(2, weight=6, oracle=False)
def test_stopping_two_nodes_in_turn_marks_only_the_delivered_message(bed):
    bed.channel("n1").queue_declare("q", durable=True)
    bed.await_complete("n1", "n2")
    hold_first_of_backlog(bed, "n2")
    bed["n1"].stop()
    bed["n2"].stop()
    bed.start("n1", "n2")
    eq(marked(bed, "n1"), [0])


@case(1, weight=4, oracle=False)
def test_a_restart_of_a_single_node_marks_only_the_delivered_message(bed):
    bed.channel("n1").queue_declare("q", durable=True)
    hold_first_of_backlog(bed, "n1")
    bed["n1"].stop()
    bed.start("n1")
    eq(marked(bed, "n1"), [0])
