"""A planned move keeps the transient messages that a queue took while it had one copy."""

import pika
from harness import case, check, eq, until
from test_previous_release import previous_programs
from test_slow_discs import begin, slow_down


def fill(channel, queue, count, size=0):
    """Every tenth message is persistent. Returns the bodies."""
    channel.queue_declare(queue, durable=True)
    bodies = [str(n).ljust(size, ".") for n in range(count)]
    for n, body in enumerate(bodies):
        channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2 if n % 10 == 5 else 1))
    return bodies


def leaders(bed):
    return {row["leader"] for row in bed.rows("n2", "list_queues", "leader")}


def set_copies(bed, count):
    bed.ctl("n1", "set_policy", "copies", "^jobs$", f'{{"replicas": {count}}}', "--apply-to", "queues")


@case(3, joined=False, conf="warren.rebalance_after = 1000\n", oracle=False)
def test_the_balancer_keeps_the_transient_messages_of_a_node_that_grew_to_three(bed):
    channel = bed.channel("n1", confirm=True)
    sent = {f"q{n}": fill(channel, f"q{n}", 20) for n in range(9)}
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    until(lambda: leaders(bed) == {host.node for host in bed}, "each node leads a queue", pause=0.3)
    eq({queue: bed.drain("n2", queue) for queue in sent}, sent)


@case(2, joined=False, conf="warren.queues_memory = 2MiB\n", oracle=False)
def test_a_stop_just_after_a_join_hands_paged_transient_messages_over(bed):
    sent = fill(bed.channel("n1", confirm=True), "jobs", 400, size=20_000)
    until(lambda: bed.rows("n1", "list_queues", "messages_ram")[0]["messages_ram"] < 300, "paging")
    bed.join("n2", "n1")
    bed.ctl("n1", "stop_app")
    check(bed.drain("n2", "jobs") == sent, "the messages differ")


@case(3, oracle=False)
def test_empty_node_moves_an_only_copy_with_its_unacknowledged_transient_messages(bed):
    set_copies(bed, 1)
    channel = bed.channel("n1", confirm=True)
    sent = fill(channel, "jobs", 50)
    eq(leaders(bed), {bed["n1"].node})
    tags = [channel.basic_get("jobs")[0].delivery_tag for _ in range(3)]
    until(lambda: bed.ctl("n2", "empty_node", bed["n1"].node, tool="rabbitmq-queues"), "n1 is empty")
    check(bed["n1"].node not in leaders(bed), "the queue has not moved")
    channel.basic_ack(tags[1])
    eq(bed.drain("n2", "jobs"), sent[3:])
    channel.close()
    eq(bed.drain("n1", "jobs", settle=0.3), [sent[0], sent[2]])


@case(3, oracle=False)
def test_transient_messages_survive_a_crash_once_the_new_copies_vote(bed):
    set_copies(bed, 1)
    sent = fill(bed.channel("n1", confirm=True), "jobs", 50)
    set_copies(bed, 3)
    until(lambda: len(bed.rows("n1", "list_queues", "members")[0]["members"]) == 3, "three copies")
    bed.await_copies("n1")
    bed.power_off("n1")
    eq(bed.drain("n2", "jobs"), sent)


@case(3, stage="upgrade", oracle=False, joined=False, start=False, weight=15)
def test_a_transient_backlog_moves_to_the_previous_release(bed):
    bed["n2"].bin = previous_programs()
    bed.start("n1", "n2", "n3")
    for name in ("n1", "n3"):
        bed.join(name, "n2")
    set_copies(bed, 1)
    sent = fill(bed.channel("n1", confirm=True), "jobs", 50)
    set_copies(bed, 3)
    until(lambda: len(bed.rows("n1", "list_queues", "members")[0]["members"]) == 3, "three copies")
    bed.await_copies("n1")
    until(lambda: bed.ctl("n1", "transfer_leadership", "jobs", bed["n2"].node, tool="rabbitmq-queues"),
          "the previous release leads")
    bed.ctl("n1", "stop_app")
    eq(bed.drain("n2", "jobs"), sent)


@case(3, start=False, oracle=False, weight=10, steady=False)
def test_transient_messages_of_a_lone_copy_survive_a_disc_that_hangs(bed):
    begin(bed)
    set_copies(bed, 1)
    channel = bed.channel("n1", confirm=True)
    sent = fill(channel, "jobs", 20)
    slow_down(bed, 4000, "n1")
    channel.basic_publish("", "jobs", "late", pika.BasicProperties(delivery_mode=2))
    slow_down(bed, 0, "n1")
    eq(bed.drain("n1", "jobs"), [*sent, "late"])
