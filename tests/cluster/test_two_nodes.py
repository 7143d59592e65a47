"""Who goes hands its vote over first, so that those who stay go on with everything; the smallest cluster, two
disc nodes, through maintenance, crash and cut. What may leave for good, and what would stop the others.
"""

import time

import pika
from harness import case, check, closes, eq, shows, until, within
from timers import SHORT_OUTAGE_WAIT
from traffic import PERSISTENT

QUORUM = {"x-queue-type": "quorum"}
STREAM = {"x-queue-type": "stream"}
BOTH = {"n1", "n2"}
ALL = {"n1", "n2", "n3"}

STOPS = {
    "stop": lambda bed, host: bed.ctl(host, "stop"),
    "stop_app": lambda bed, host: bed.ctl(host, "stop_app"),
    "SIGTERM": lambda bed, host: bed[host].signal(15),
    "drain": lambda bed, host: bed.ctl(host, "drain", tool="rabbitmq-upgrade"),
}
RETURNS = {
    "stop": lambda bed, host: (bed[host].wait_gone(30), bed.start(host)),
    "stop_app": lambda bed, host: bed.ctl(host, "start_app"),
    "SIGTERM": lambda bed, host: (bed[host].wait_gone(30), bed.start(host)),
    "drain": lambda bed, host: bed.ctl(host, "revive", tool="rabbitmq-upgrade"),
}


def can_lose(bed, name):
    return bed.status(name)["can_lose"]["text"]


def survives_a_loss(bed, name):
    said = bed.status(name)["can_lose"]
    return said["metadata"] == said["queues"] == 1


def voters(bed, name):
    """As that node knows them."""
    rows = bed.rows(name, "metadata_store_status")
    return {row["Node Name"].split("@")[1] for row in rows if row["Membership"] == "voter"}


def stop_in_order(bed, *names):
    for name in names:
        bed.ctl(name, "stop")
        bed[name].wait_gone(30)


def everything(bed, name, tag):
    """What clients do when they start: each of it changes the metadata or a queue's group."""
    channel = bed.channel(name, confirm=True)
    reply = channel.queue_declare("", exclusive=True).method.queue
    for queue, arguments in ((f"new.{tag}", {}), (f"quorum.{tag}", QUORUM), (f"stream.{tag}", STREAM)):
        channel.queue_declare(queue, durable=True, arguments=arguments)
        channel.queue_bind(queue, "amq.topic", f"{tag}.#")
    channel.basic_publish("amq.topic", f"{tag}.b", tag, PERSISTENT)
    channel.basic_publish("", reply, tag)
    channel.basic_publish("", "copied", tag, PERSISTENT)
    channel.connection.close()


@case(2, weight=10, oracle=False, table={how: how for how in STOPS}, long={"SIGTERM"})
def test_the_other_of_two_goes_on_whole(bed, how):
    """Whichever of them leads, one after the other is away for maintenance."""
    bed.channel("n1").queue_declare("copied", durable=True, arguments=QUORUM)
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    for goes, stays in (("n2", "n1"), ("n1", "n2")):
        STOPS[how](bed, goes)
        everything(bed, stays, goes)
        until(lambda n=stays: "goes on alone" in can_lose(bed, n), f"{goes} has handed its votes over")
        RETURNS[how](bed, goes)
        bed.until_running(("n1", "n2"), BOTH)
        until(lambda n=stays: voters(bed, n) == BOTH, f"{goes} has its vote back")
        bed.channel(goes).queue_declare(f"new.{goes}", durable=True, passive=True)
    eq(bed.drain("n1", "copied"), ["n2", "n1"])


@case(2, weight=8, oracle=False)
def test_a_restart_of_both_leaves_no_gap(bed):
    """n1 stops as soon as n2 is back: it waits until n2 has its votes again."""
    bed.channel("n1").queue_declare("copied", durable=True, arguments=QUORUM)
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    bed.ctl("n2", "stop")
    bed["n2"].wait_gone(30)
    ups = bed["n1"].tail(50000).count("peer up: peer=rabbit@n2")
    bed.start("n2", wait=False)
    until(lambda: bed["n1"].tail(50000).count("peer up: peer=rabbit@n2") > ups, "n2 is back")
    bed.ctl("n1", "stop")
    bed["n1"].wait_gone(30)
    bed["n2"].wait_ready(30)
    everything(bed, "n2", "alone")


@case(3, weight=8, oracle=False, table={"together": 0, "one after the other": 0.08},
      long={"one after the other"})
def test_two_of_three_stop(bed, gap):
    """The leader first; the second must neither take its leaderships nor count on its vote."""
    bed.channel("n1").queue_declare("copied", durable=True, arguments=QUORUM)
    until(lambda: voters(bed, "n1") == ALL, "all vote")
    bed["n1"].signal(15)
    time.sleep(gap)
    bed["n2"].signal(15)
    for name in BOTH:
        bed[name].wait_gone(30)
    everything(bed, "n3", "alone")
    eq(bed.drain("n3", "copied"), ["alone"])


@case(3, weight=8, oracle=False)
def test_a_node_in_maintenance_hands_its_votes_over_when_another_crashes(bed):
    """Nobody needed them when it was drained."""
    bed.channel("n2").queue_declare("copied", durable=True, arguments=QUORUM)
    until(lambda: survives_a_loss(bed, "n2"), "all vote")
    bed.ctl("n1", "drain", tool="rabbitmq-upgrade")
    time.sleep(0.5)  # nothing tells that the leaders have looked at their groups
    bed["n3"].kill()
    bed.ctl("n1", "stop")
    bed["n1"].wait_gone(30)
    everything(bed, "n2", "alone")


@case(2, weight=8, oracle=False, steady=False)
def test_a_stop_ends_though_the_other_hangs(bed):
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    bed["n1"].pause()
    bed.ctl("n2", "stop")
    bed["n2"].wait_gone(30)
    bed["n1"].resume()
    bed.start("n2")
    bed.until_running(("n1", "n2"), BOTH)


@case(2, weight=5, oracle=False)
def test_the_other_of_two_is_forgotten(bed):
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    bed.ctl("n2", "stop")
    bed["n2"].wait_gone(30)
    bed.ctl("n1", "forget_cluster_node", "rabbit@n2")
    eq(bed.members("n1"), {"n1"})


@case(2, weight=19, oracle=False)
def test_who_stopped_first_waits_for_the_last(bed):
    """Both are stopped, one behind the other. The first knows less: started alone it decides nothing."""
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    bed.ctl("n2", "stop")
    bed["n2"].wait_gone(30)
    bed.channel("n1").queue_declare("meanwhile", durable=True)
    bed.ctl("n1", "stop")
    bed["n1"].wait_gone(30)
    bed.start("n2", wait=False)
    until(lambda: "waiting for the cluster's metadata" in bed["n2"].tail(8000), "n2 waits")
    check(not bed["n2"].answers(), "n2 serves clients without what n1 did last")
    bed.start("n1")
    bed["n2"].wait_ready(30)
    bed.channel("n2").queue_declare("meanwhile", durable=True, passive=True)
    bed.power_off("n1", "n2")  # at any moment: both are needed again, or the one that has the vote is there
    bed.start("n1", "n2", wait=False)
    bed.until_running(("n1", "n2"), BOTH)


@case(3, weight=15, oracle=False)
def test_the_last_of_three_goes_on_whole(bed):
    bed.channel("n1").queue_declare("copied", durable=True, arguments=QUORUM)
    until(lambda: voters(bed, "n1") == ALL, "all vote")
    for goes in ("n3", "n2"):
        bed.ctl(goes, "stop")
        bed[goes].wait_gone(30)
        everything(bed, "n1", goes)
    bed.start("n2", "n3")
    until(lambda: survives_a_loss(bed, "n1"), "all vote again", last=lambda: can_lose(bed, "n1"))
    bed["n1"].kill()
    everything(bed, "n2", "n1")


@case(3, weight=10, oracle=False)
def test_the_last_of_three_knows_that_it_is_alone(bed):
    """The others are members of no group then. New queues wait for neither, also right after a start."""
    until(lambda: voters(bed, "n1") == ALL, "all vote")
    stop_in_order(bed, "n3", "n2")
    bed.channel("n1").queue_declare("copied", durable=True)
    everything(bed, "n1", "alone")
    row, = (row for row in bed.rows("n1", "list_queues", "name", "online") if row["name"] == "copied")
    eq(row["online"], ["rabbit@n1"])
    bed.ctl("n1", "stop_app")
    bed.ctl("n1", "start_app")
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("spread", durable=True, arguments={**QUORUM, "x-queue-leader-locator": "balanced"})
    channel.basic_publish("", "spread", "on the node that runs", PERSISTENT)
    everything(bed, "n1", "again")
    bed.start("n2", "n3")
    until(lambda: survives_a_loss(bed, "n1"), "three votes each", last=lambda: can_lose(bed, "n1"))
    bed["n1"].kill()
    eq((bed.drain("n2", "quorum.alone"), bed.drain("n3", "quorum.again")), (["alone"], ["again"]))


@case(3, weight=10, oracle=False)
def test_new_queues_of_the_last_node_go_on_with_the_first_that_is_back(bed):
    """Their second copy may be meant for the node that stays away."""
    until(lambda: voters(bed, "n1") == ALL, "all vote")
    stop_in_order(bed, "n3", "n2")
    queues = {f"q{n}": QUORUM if n % 4 < 2 else {} for n in range(8)}
    channel = bed.channel("n1", confirm=True)
    for queue, arguments in queues.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)
        channel.basic_publish("", queue, queue, PERSISTENT)
        until(lambda: all(len(row["members"]) > 1 for row in bed.rows("n1", "list_queues", "members")),
              "a second copy")
    channel.connection.close()
    bed.start("n2")
    bed.ctl("n1", "stop")
    bed["n1"].wait_gone(30)
    for queue in queues:
        eq(bed.drain("n2", queue), [queue])


@case(2, weight=15, oracle=False, conf=SHORT_OUTAGE_WAIT)
def test_after_a_crash_one_command_lets_the_other_go_on(bed):
    """It serves what needs no change, says at once what is missing, goes on without a restart."""
    theirs = bed.channel("n2", confirm=True)
    theirs.queue_declare("theirs", durable=True)
    theirs.basic_publish("", "theirs", "kept", PERSISTENT)
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("copied", durable=True, arguments=QUORUM)
    channel.queue_declare("here", durable=True)
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    shows(bed.ctl("n1", "go_on_alone", code=69).text, "rabbit@n2 answers")
    bed["n2"].kill()
    until(lambda: "cannot be changed until rabbit@n2 is back" in bed["n1"].tail(8000), "n1 knows")
    channel.queue_declare("here", durable=True)
    channel.basic_publish("", "here", "1", PERSISTENT)
    with closes(541, "no answer from rabbit@n2"):
        bed.channel("n1").queue_declare("new", durable=True)
    shows(bed.ctl("n1", "go_on_alone").text, "goes on without rabbit@n2")
    until(lambda: bed.channel("n1").queue_declare("new", durable=True), "declares again")
    channel.queue_declare("by.an.old.connection", durable=True)
    everything(bed, "n1", "alone")
    bed["n1"].kill()
    bed.start("n1")  # alone again: it holds the only vote
    bed.start("n2")
    bed.until_running(("n1", "n2"), BOTH)
    until(lambda: voters(bed, "n1") == BOTH, "n2 votes again")
    eq((bed.drain("n1", "theirs"), bed.drain("n2", "copied")), (["kept"], ["alone"]))


@case(2, weight=15, oracle=False, conf=SHORT_OUTAGE_WAIT)
def test_queues_of_the_lost_one_are_listed_until_they_are_recovered(bed):
    """Classic queues have one vote, on the lost node: commands say that they are down, and what to do."""
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True)
    channel.basic_publish("", "q", "kept", PERSISTENT)
    until(lambda: len(bed.rows("n1", "list_queues", "members")[0]["members"]) == 2, "two copies")
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    bed.await_complete("n2")
    time.sleep(2)  # nothing tells that a copy without a vote has applied what it has
    bed["n1"].kill()
    until(lambda: "go_on_alone" in can_lose(bed, "n2"), "n2 says what to type")
    said = bed.ctl("n2", "go_on_alone").text
    shows(said, "0 of the 1 queues", "1 queues that rabbit@n1 led stay down", "force_recover")
    bed.ctl("n2", "forget_cluster_node", "rabbit@n1")
    for options in ((), ("--offline",)):
        rows = bed.rows("n2", "list_queues", "name", "state", options=options)
        eq(rows, [{"name": "q", "state": "down"}], options)
    with closes(541, "has no leader: too few of its copies are online"):
        bed.channel("n2").basic_get("q")
    row, = bed.rows("n2", "force_recover", options=("--dry-run",))
    bed.ctl("n2", "force_recover", "--token", row["token"])
    eq(bed.drain("n2", "q"), ["kept"])


@case(2, weight=15, oracle=False, steady=False, conf=SHORT_OUTAGE_WAIT)
def test_cut_off_from_each_other_only_who_is_told_goes_on(bed):
    """The other half waits and follows when the network heals, without a restart."""
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    bed.cut("n2")
    until(lambda: bed.running("n1") == {"n1"}, "n2 is seen as away")
    shows(bed.ctl("n1", "go_on_alone").text, "must not be told to go on, too")
    until(lambda: bed.channel("n1").queue_declare("new", durable=True), "n1 goes on")
    try:
        bed.channel("n2").queue_declare("elsewhere", durable=True)
        check(False, "both halves go on")
    except pika.exceptions.AMQPError:
        pass
    bed.heal()
    until(lambda: voters(bed, "n1") == BOTH, "n2 votes again")
    bed.channel("n2").queue_declare("new", durable=True, passive=True)
    with closes(404):
        bed.channel("n1").queue_declare("elsewhere", durable=True, passive=True)


@case(2, weight=15, oracle=False, conf="cluster_partition_handling = autoheal\nwarren.suspect_max = 1000\n",
      steady=False)
def test_autoheal_lets_the_survivor_of_two_go_on(bed):
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    bed["n2"].kill()
    until(lambda: bed.channel("n1").queue_declare("new", durable=True), "n1 goes on by itself")
    bed.start("n2")
    until(lambda: voters(bed, "n1") == BOTH, "n2 votes again")
    bed.channel("n2").queue_declare("new", durable=True, passive=True)


@case(2, weight=25, oracle=False, conf="cluster_partition_handling = autoheal\nwarren.suspect_max = 1000\n",
      steady=False)
def test_autoheal_and_a_cut_make_two_clusters_that_are_never_mixed(bed):
    """The documented risk. Each says what to do; what the log names brings them together again."""
    until(lambda: voters(bed, "n1") == BOTH, "both vote")
    bed.cut("n2")
    for name in ("n1", "n2"):
        until(lambda n=name: bed.channel(n).queue_declare(f"of.{n}", durable=True), f"{name} goes on")
    bed.heal()
    for name in ("n1", "n2"):
        until(lambda n=name: "each of the two went on without" in bed[n].tail(20000), f"{name} says it")
    for name, other in (("n1", "n2"), ("n2", "n1")):
        bed.channel(name).queue_declare(f"of.{name}", durable=True, passive=True)
        with closes(404):
            bed.channel(name).queue_declare(f"of.{other}", durable=True, passive=True)
        eq(bed.rows(name, "list_queues", "name"), [{"name": f"of.{name}"}])
    bed.ctl("n2", "stop_app")
    bed.ctl("n2", "force_reset")
    bed.ctl("n1", "forget_cluster_node", "rabbit@n2")
    bed.ctl("n2", "join_cluster", "rabbit@n1")
    bed.ctl("n2", "start_app")
    bed.until_running(("n1", "n2"), BOTH)
    eq([row["name"] for row in bed.rows("n2", "list_queues", "name")], ["of.n1"])


@case(3, weight=65, oracle=False, steady=False)
def test_nobody_leaves_so_that_the_others_stop(bed):
    """n2 is down for a reboot: a queue's copy on n3 is needed, until n3 has handed its votes over."""
    bed.channel("n1").queue_declare("copied", durable=True, arguments=QUORUM)
    until(lambda: voters(bed, "n1") == ALL, "all vote")
    bed["n2"].kill()
    until(lambda: bed.running("n1") == {"n1", "n3"}, "n2 is seen as down")
    done = bed.ctl("n1", "delete_member", "copied", "rabbit@n3", "-t", "10", tool="rabbitmq-queues", code=69)
    shows(done.text, "no_majority_left", "queue 'copied'", "rabbit@n2 does not answer")
    everything(bed, "n1", "refused")
    bed.ctl("n3", "stop_app")
    bed.ctl("n3", "reset")
    bed.ctl("n3", "start_app")
    with within(45, "declaring after the leave"):  # the time-out for a silent member is 60 s
        everything(bed, "n1", "left")
    eq(bed.members("n1"), BOTH)
