"""Commands that take copies, leaders or nodes away answer when it is done."""

import json
import threading

from harness import case, eq, shows, until
from test_copies import QUORUM, fill, leader, members, until_copies
from test_durable import ALL, copies, may_stop
from test_lag import BACKLOG, QUEUES, SLOW, UPGRADE, fails, leave_behind, publish_backlog
from timers import SHORT_DEMOTION

ONE_COPY = {**QUORUM, "x-quorum-initial-group-size": 1}


@case(weight=8, oracle=False)
def test_forget_names_the_queues_that_it_deletes(bed):
    bed.channel("n3").queue_declare("q", durable=True, arguments=ONE_COPY)
    until_copies(bed, ("n3",))
    bed["n3"].kill()
    bed.until_running(("n1",), {"n1", "n2"})
    shows(bed.ctl("n1", "forget_cluster_node", bed["n3"].node).stderr,
          "Warning: deleted queue 'q' in vhost '/': the only copy was on rabbit@n3")


@case(weight=25, oracle=False, steady=False)
def test_a_copy_that_is_removed_counts_until_it_has_gone(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=ONE_COPY)
    publish_backlog(bed)
    bed.rate(SLOW, "n2")
    bed.ctl("n1", "add_member", "q", bed["n2"].node, **QUEUES)
    until(lambda: fails(bed, "n1", "shrink", bed["n1"].node, "-t", "3", saying="the copy stays", **QUEUES),
          "shrink waits")
    eq(copies(bed, "n3"), {"n1", "n2"})
    eq(may_stop(bed, "n1"), False)
    bed.ctl("n1", "explain", "stop", bed["n1"].node, code=1)
    bed.ctl("n1", "stop_app")
    shows(bed.ctl("n3", "forget_cluster_node", bed["n1"].node, code=69).text, "no leader for queue 'q'")
    bed.ctl("n1", "start_app")
    bed.rate(0)
    bed.ctl("n3", "delete_member", "q", bed["n1"].node, **QUEUES)
    eq(copies(bed, "n3"), {"n2"})
    bed["n1"].kill()
    eq(len(bed.drain("n3", "q")), BACKLOG)


@case(joined=False, weight=8, oracle=False)
def test_nobody_waits_for_copies_that_a_policy_does_not_want(bed):
    bed.channel("n1").queue_declare("q", durable=True)
    bed.ctl("n1", "set_policy", "one", ".*", '{"replicas": 1}', "--apply-to", "queues")
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.ctl("n1", "await_online_quorum_plus_one", "-t", "20", **UPGRADE)
    bed.ctl("n1", "check_if_node_is_mirror_sync_critical", **QUEUES)


@case(weight=8, oracle=False)
def test_a_copy_stays_while_the_other_one_is_in_maintenance(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=ONE_COPY)
    bed.ctl("n2", "drain", **UPGRADE)
    bed.ctl("n1", "add_member", "q", bed["n2"].node, **QUEUES)
    shows(bed.ctl("n1", "delete_member", "q", bed["n1"].node, code=69, **QUEUES).text, "maintenance")
    bed.ctl("n2", "revive", **UPGRADE)
    until_copies(bed, ("n2",))


@case(4, weight=8, oracle=False)
def test_a_node_that_is_down_gets_no_copy(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=ONE_COPY)
    bed["n4"].kill()
    bed.until_running(("n1",), set(ALL))
    shows(bed.ctl("n1", "add_member", "q", bed["n4"].node, code=69, **QUEUES).text, "node_not_running")
    eq(members(bed, "n1"), {"n1": "voter"})
    shows(bed.ctl("n1", "add_member", "q", bed["n2"].node, "--membership", "non_voter", **QUEUES).stderr,
          "Warning: --membership non_voter has no effect")
    until_copies(bed, ("n1", "n2"))


@case(weight=10, oracle=False)
def test_an_only_copy_moves_to_the_node_that_the_policy_names(bed):
    def name_in_policy(name):
        policy = {"ha-mode": "nodes", "ha-params": [bed[name].node]}
        bed.ctl("n1", "set_policy", "there", ".*", json.dumps(policy), "--apply-to", "queues")
        until(lambda: copies(bed, "n3") == {name}, f"{name} alone has it", last=lambda: copies(bed, "n3"))
    bed.channel("n1").queue_declare("q", durable=True)
    name_in_policy("n1")
    fill(bed, "n3", 0, 50)
    name_in_policy("n2")
    bed.ctl("n1", "stop_app")
    bed.ctl("n1", "reset")
    eq(bed.drain("n3", "q"), [str(i) for i in range(50)])


@case(2, weight=8, oracle=False)
def test_a_node_may_be_switched_off_when_drain_has_answered(bed):
    queues = [f"q{n}" for n in range(20)]
    channel = bed.channel("n1", confirm=True)
    for queue in queues:
        channel.queue_declare(queue, durable=True)
        fill(bed, "n1", 0, 1, queue)
    bed.ctl("n1", "await_online_synchronized_mirror", "-t", "20", **UPGRADE)
    eq(bed.ctl("n1", "drain", **UPGRADE).stderr, "")
    bed["n1"].kill()
    for queue in queues:
        eq(bed.drain("n2", queue), ["0"])


@case(2, weight=25, oracle=False, steady=False)
def test_drain_says_what_the_node_still_leads(bed):
    leave_behind(bed, "n2", ("n1", "n2"))
    until(lambda: fails(bed, "n1", "drain", "-t", "2", saying="still have their leader", **UPGRADE),
          "drain fails")
    until(lambda: fails(bed, "n1", "await_online_quorum_plus_one", "-t", "2", saying="queue 'q'", **UPGRADE),
          "the node is still needed")
    bed.rate(0)
    bed.ctl("n1", "await_online_quorum_plus_one", "-t", "50", **UPGRADE)
    bed.ctl("n1", "stop")
    eq(len(bed.drain("n2", "q")), BACKLOG)


@case(weight=25, oracle=False, conf=SHORT_DEMOTION, steady=False)
def test_transfer_leadership_says_whether_the_leader_moved(bed):
    leave_behind(bed, "n3", ALL)
    bed.ctl("n2", "transfer_leadership", "q", bed["n3"].node, "-t", "2", code=69, **QUEUES)
    bed.ctl("n3", "check_if_new_quorum_queue_replicas_have_finished_initial_sync", code=69, **QUEUES)
    bed.rate(0)
    bed.ctl("n2", "sync_queue", "q")
    bed.ctl("n3", "check_if_new_quorum_queue_replicas_have_finished_initial_sync", **QUEUES)
    until(lambda: bed.ctl("n2", "transfer_leadership", "q", bed["n3"].node, **QUEUES), "n3 may lead again")
    eq(leader(bed, "n2"), "n3")
    bed.ctl("n1", "drain", **UPGRADE)
    shows(bed.ctl("n2", "transfer_leadership", "q", bed["n1"].node, code=69, **QUEUES).text, "in maintenance")


@case(weight=6, oracle=False,
      conf="warren.suspect_min = 20000\nwarren.suspect_max = 20000\n")
def test_transfer_leadership_outlasts_a_short_stall_of_its_target(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments=QUORUM)
    bed.await_copies("n1")
    bed["n2"].pause()
    channel.basic_publish("", "q", "n2 lacks this")
    threading.Timer(1, bed["n2"].resume).start()  # The leader abandons a transfer after half a second.
    bed.ctl("n1", "transfer_leadership", "q", bed["n2"].node, **QUEUES)
    eq(leader(bed, "n1"), "n2")


@case(weight=6, oracle=False)
def test_post_upgrade_spreads_the_leaders(bed):
    channel = bed.channel("n1")
    for n in range(6):
        channel.queue_declare(f"q{n}", durable=True)
    until(lambda: may_stop(bed, "n1"), "all copies vote")
    bed.await_leaders("n2")
    bed.ctl("n2", "post_upgrade", **UPGRADE)
    bed.await_leaders("n2")
    eq({row["leader"] for row in bed.rows("n2", "list_queues", "leader")}, {bed[name].node for name in ALL})
