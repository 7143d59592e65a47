"""Syncs that take longer than an election's timeout, as on shared storage."""

import time

from harness import case, eq, until
from traffic import Publisher, drained, nothing_lost


def begin(bed):
    """A cluster whose discs can be made slow."""
    for host in bed:
        host.start(env=bed.slow_disc())
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.await_votes("n1", "n2", "n3")


def slow_down(bed, ms, *names):
    for name in names:
        (bed[name].folder / "run" / "slow-sync").write_text(str(ms))


def publishing(bed):
    """n1 leads the queue, a client of n3 publishes."""
    begin(bed)
    bed.channel("n1").queue_declare("q", durable=True)
    publisher = Publisher(bed, "n3", "q", pause=0.01)
    publisher.wait_more(5)
    return publisher


def slow_down_all(bed, ms, publisher):
    """The leader must hear of the other slow discs first, or it has a reason to move."""
    slow_down(bed, ms, "n3", "n2")
    publisher.wait_more(4)
    slow_down(bed, ms, "n1")


def nothing_lost_in_the_end(bed, publisher):
    slow_down(bed, 0, "n1", "n2", "n3")
    publisher.wait_more(5)
    publisher.finish()
    nothing_lost([publisher], drained(bed, "n3"))


@case(start=False, weight=15, oracle=False, steady=False)
def test_a_cluster_whose_discs_are_all_slow_keeps_its_leaders(bed):
    publisher = publishing(bed)
    slow_down_all(bed, 600, publisher)
    publisher.wait_more(3)
    bed.channel("n2").queue_declare("meanwhile", durable=True)
    publisher.wait_more(3)
    nothing_lost_in_the_end(bed, publisher)
    eq([publisher.nacked, bed.rows("n2", "failover_history")], [0, []])


@case(start=False, weight=15, oracle=False, table={"all": (450, "n2", "n3"), "one_survivor": (900, "n2")},
      long={"all"}, steady=False)
def test_nodes_with_slow_discs_elect_a_leader(bed, slow):
    publisher = publishing(bed)
    slow_down(bed, *slow)
    publisher.wait_more(1)
    bed["n1"].kill()
    publisher.wait_more(3)
    bed.channel("n2").queue_declare("meanwhile", durable=True)
    nothing_lost_in_the_end(bed, publisher)


@case(4, start=False, weight=20, oracle=False, steady=False)
def test_no_node_stands_still_for_its_state_file(bed):
    publisher = publishing(bed)
    slow_down_all(bed, 450, publisher)
    bed.ctl("n4", "stop_app")
    bed.ctl("n4", "join_cluster", bed["n1"].node)
    bed.ctl("n2", "drain", tool="rabbitmq-upgrade")
    nothing_lost_in_the_end(bed, publisher)
    eq(bed.rows("n3", "failover_history"), [])


@case(start=False, weight=49, oracle=False, steady=False)
def test_nodes_with_slow_discs_hand_their_votes_over(bed):
    publisher = publishing(bed)
    slow_down(bed, 900, "n1", "n2", "n3")
    publisher.wait_more(2)
    for name in ("n1", "n2"):
        bed.ctl(name, "stop")
        bed[name].wait_gone()
    nothing_lost_in_the_end(bed, publisher)
    bed.channel("n3").queue_declare("alone", durable=True)


@case(start=False, weight=20, oracle=False, steady=False)
def test_an_auto_delete_queue_is_gone_before_cancel_ok_on_slow_discs(bed):
    begin(bed)
    first, second = bed.channel("n2"), bed.channel("n3", confirm=True)
    first.queue_declare("q", durable=True, auto_delete=True)
    tag = first.basic_consume("q", lambda *_: None)
    slow_down(bed, 800, "n3", "n1", "n2")
    first.basic_cancel(tag)
    second.queue_declare("q", durable=True, auto_delete=True)
    slow_down(bed, 0, "n1", "n2", "n3")
    second.basic_publish("", "q", "for the new queue")
    eq(bed.drain("n3", "q"), ["for the new queue"])


@case(start=False, weight=38, oracle=False,
      conf="warren.rebalance_after = 1000\nwarren.demotion_period = 1000\n", steady=False)
def test_leaders_do_not_spread_to_a_slow_disc(bed):
    begin(bed)
    slow_down(bed, 700, "n2")
    until(lambda: any(row["node"] == bed["n2"].node for row in bed.status("n1")["impaired"]),
          "n1 knows of the slow disc")
    for n in range(12):
        bed.channel("n1").queue_declare(f"q{n}", durable=True)
    publisher = Publisher(bed, "n3", "q0", pause=0.05)

    def got_queues():
        return {row["to"] for row in bed.rows("n1", "failover_history")}
    time.sleep(12)  # time is the subject: each node has looked at the leaders by now
    eq(got_queues(), set())
    slow_down(bed, 0, "n2")
    until(lambda: bed["n2"].node in got_queues(), "the node leads when its disc has recovered", pause=0.5)
    publisher.finish()
