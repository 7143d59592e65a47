"""A node that leaves takes no confirmed message of a replicated queue with it."""

from harness import case, eq, shows, until
from test_two_nodes import QUORUM, stop_in_order, survives_a_loss
from traffic import PERSISTENT


@case(4, weight=30, oracle=False, table={"reset": ("reset",), "ram": ("change_cluster_node_type", "ram")},
      long={"ram"})
def test_the_only_voter_of_a_queue_does_not_leave(bed, command):
    """The nodes of its other copies are stopped, and lack what was confirmed since."""
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments=QUORUM)
    until(lambda: survives_a_loss(bed, "n1"), "all vote")
    row, = bed.rows("n1", "list_queues", "members")
    others = sorted({member.split("@")[1] for member in row["members"]} - {"n1"})
    stop_in_order(bed, *others)
    channel.basic_publish("", "q", "kept", PERSISTENT)
    channel.connection.close()
    shows(bed.ctl("n1", "explain", "stop", "rabbit@n1", code=1).text, "have their last running copy here")
    bed.ctl("n1", "stop_app")
    shows(bed.ctl("n1", *command, code=69).text, "no_majority_left", "queue 'q'")
    bed.start(*others)
    bed.ctl("n1", *command)
    eq(bed.drain(others[0], "q"), ["kept"])


@case(3, joined=False, weight=20, oracle=False)
def test_the_first_node_leaves_its_queues_to_those_that_have_just_joined(bed):
    """It is refused for as long as they lack copies."""
    queues = [f"q{n}" for n in range(400)]
    channel = bed.channel("n1", confirm=True)
    for queue in queues:
        channel.queue_declare(queue, durable=True)
        channel.basic_publish("", queue, queue, PERSISTENT)
    channel.connection.close()
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.ctl("n1", "stop_app")
    until(lambda: bed.ctl("n1", "reset"), "n1 leaves", 90)
    wanted = [{"name": queue, "messages": 1} for queue in sorted(queues)]
    until(lambda: sorted(bed.rows("n2", "list_queues", "name", "messages", options=("--online",)),
                         key=str) == wanted, "all queues with their messages")


@case(ram=("n3",), conf="warren.forget_ram_nodes_after = 3s\nnet_ticktime = 3\n", weight=8, oracle=False,
      steady=False)
def test_an_absent_ram_node_is_forgotten_and_joins_again_when_it_returns(bed):
    bed.channel("n3").queue_declare("kept", durable=True)
    bed["n3"].kill()
    bed.until_members(("n1", "n2"), ("n1", "n2"))
    bed.start("n3")
    bed.until_running(("n1", "n3"), ("n1", "n2", "n3"))
    eq(bed.status("n1")["ram_nodes"], [bed["n3"].node])
    bed.channel("n3").queue_declare("kept", passive=True)
