"""The majority is gone for good: force_boot and forget_cluster_node --offline.

Never by itself and never twice: a node goes on alone only when it is told to, and those it left
behind are refused instead of making a second history.
"""

import shutil

from harness import case, check, eq, shows, until
from test_forced_start import settled
from traffic import PERSISTENT

QUORUM = {"x-queue-type": "quorum"}
ALONE = "THIS NODE GOES ON ALONE"
SHORT = "warren.force_boot_wait = 1000\n"


def filled(bed, name="n1"):
    """A durable queue with a confirmed message on that node."""
    channel = bed.channel(name, confirm=True)
    channel.queue_declare(f"at.{name}", durable=True)
    channel.basic_publish("", f"at.{name}", "kept", PERSISTENT)


def refused(bed, name, by):
    """The member left behind starts, is told why and what to do, and does not serve."""
    bed.expect_refused_start(name)
    bed.start(name, wait=False)
    until(lambda: "went on without this node" in bed[name].tail(8000), f"{name}'s log says why")
    shows(bed[name].tail(8000), f"rabbitmqctl join_cluster rabbit@{by}")
    check(not bed[name].answers(), f"{name} serves clients")
    bed[name].kill()


def anew(bed, name, by):
    """What the refusal says: wiped, started, joined."""
    shutil.rmtree(bed[name].lib / "mnesia")
    bed.start(name)
    bed.join(name, by)


@case(3, conf=SHORT, weight=15, oracle=False)
def test_CLU_14_force_boot_of_a_stopped_node(bed):
    """Two of three are lost. The third serves its own copy, counts as the whole cluster, grows again."""
    for name in ("n1", "n2", "n3"):
        filled(bed, name)
        bed.ctl("n1", "sync_queue", f"at.{name}")  # A confirm does not wait for the third copy.
    bed.ctl("n1", "add_user", "kevin", "kevin")
    bed.power_off("n1", "n2", "n3")
    bed.start("n1", wait=False)
    until(lambda: "force_boot" in bed["n1"].tail(8000), "the log of the waiting node names the way out")
    check(not bed["n1"].answers(), "serves without a majority and without being told to")
    bed["n1"].kill()
    check(ALONE not in bed["n1"].tail(100000), "it went on alone unasked")
    eq(bed.ctl("n1", "force_boot").text.strip(), "")
    bed.start("n1")
    shows(bed["n1"].tail(20000), ALONE)
    eq(bed.members("n1"), {"n1"})
    for name in ("n1", "n2", "n3"):
        eq(bed.drain("n1", f"at.{name}"), ["kept"])
    eq(sorted(row["user"] for row in bed.rows("n1", "list_users")), ["guest", "kevin"])
    bed.channel("n1").queue_declare("new", durable=True)
    for name in ("n2", "n3"):
        refused(bed, name, "n1")
    for name in ("n2", "n3"):
        anew(bed, name, "n1")
    bed.await_votes("n1", "n2", "n3")
    bed["n1"].kill()
    bed.start("n1")
    bed.until_running(("n1", "n2", "n3"), {"n1", "n2", "n3"})
    eq(sorted(row["name"] for row in bed.rows("n3", "list_queues", "name")), ["at.n1", "at.n2", "at.n3", "new"])


@case(3, conf=SHORT, weight=15, oracle=False)
def test_CLU_14_force_boot_keeps_quorum_queues(bed):
    """Every copy on the survivor goes on: those that others led, too, and the next nodes get theirs."""
    for name in ("n1", "n2", "n3"):
        channel = bed.channel(name, confirm=True)
        channel.queue_declare(f"q.{name}", durable=True, arguments=QUORUM)
        for i in range(20):
            channel.basic_publish("", f"q.{name}", str(i), PERSISTENT)
        settled(bed, "n3", f"q.{name}")  # A confirm does not wait for the third copy.
    until(lambda: all(row["messages"] == 20 for row in bed.rows("n3", "list_queues", "name", "messages")), "all are there")
    bed.power_off("n1", "n2", "n3")
    bed.ctl("n3", "force_boot")
    bed.start("n3")
    for name in ("n1", "n2", "n3"):
        channel = bed.channel("n3", confirm=True)
        channel.basic_publish("", f"q.{name}", "20", PERSISTENT)
        eq(sorted(map(int, bed.drain("n3", f"q.{name}"))), list(range(21)), f"q.{name}")
    channel.basic_publish("", "q.n1", "again", PERSISTENT)
    anew(bed, "n1", "n3")
    anew(bed, "n2", "n3")
    until(lambda: voters(bed, "n3", "q.n1") == 3, "the queue has three copies again", last=lambda: voters(bed, "n3", "q.n1"))
    bed.await_votes("n3", "n1", "n2")
    bed["n3"].kill()
    eq(bed.drain("n1", "q.n1"), ["again"])


def voters(bed, asked, queue):
    return sum(row["Membership"] == "voter" for row in bed.rows(asked, "quorum_status", queue, tool="rabbitmq-queues"))


@case(5, weight=25, oracle=False)
def test_D7_a_queue_that_lost_most_of_its_copies_is_recovered(bed):
    """Two of its three nodes are gone for good; the cluster of five lives on, and says beforehand what can be kept."""
    channel = bed.channel("n1", confirm=True)
    for name in ("q", "other"):
        channel.queue_declare(name, durable=True, arguments=QUORUM)
        for i in range(50):
            channel.basic_publish("", name, str(i), PERSISTENT)
    copies = next(row["members"] for row in bed.rows("n1", "list_queues", "name", "members") if row["name"] == "q")
    gone = [name for name in ("n2", "n3", "n4", "n5") if bed[name].node in copies]
    eq(len(gone), 2)
    asked = next(name for name in ("n2", "n3", "n4", "n5") if name not in gone)
    eq(bed.rows(asked, "force_recover"), [], "nothing is lost")
    bed.power_off(*gone)
    until(lambda: "has no leader" in bed.ctl("n1", "explain", "queue", "q", code=None).text, "its leader gives up")
    text = bed.ctl(asked, "force_recover", "--queue", "^q$", code=69).text
    check("do not answer" in text and "forget_cluster_node" in text, text)
    for name in gone:
        bed.ctl("n1", "forget_cluster_node", bed[name].node)
    shows(bed.ctl("n1", "explain", "queue", "q", code=1).text, "2 nodes that had copies have left the cluster", "force_recover --dry-run")
    row, = bed.rows(asked, "force_recover", options=("--dry-run", "--queue", "^q$"))
    eq((row["name"], row["node"], row["messages"]), ("q", "rabbit@n1", 50))
    check(row["last_index"] > 0 and row["last_term"] > 0 and row["result"].startswith("can go on"), row)
    bed.ctl("n1", "explain", "queue", "q", code=1)
    eq(bed.rows(asked, "force_recover", options=("--dry-run", "--from", bed[asked].node)), [], "others have less")
    token = row["token"]
    shows(bed.ctl(asked, "force_recover", "--queue", "^q$", code=69).text, "type the same command with --dry-run")
    shows(bed.ctl(asked, "force_recover", "--queue", "^q$", "--token", "12345678", code=69).text, "have changed")
    row, = bed.rows(asked, "force_recover", options=("--queue", "^q$", "--from", "rabbit@n1", "--token", token))
    check(row["result"].startswith("goes on with 50 messages"), row)
    eq(bed.drain(asked, "q"), [str(i) for i in range(50)])
    until(lambda: voters(bed, "n1", "q") == 3, "it has three copies again", last=lambda: voters(bed, "n1", "q"))


@case(3, weight=10, oracle=False)
def test_CLU_14_force_boot_is_not_needed(bed):
    """A majority answers: the node starts as a member, as if nobody had typed it; running it is refused."""
    shows(bed.ctl("n1", "force_boot", code=64).stderr, "requires the 'rabbit' app to be stopped")
    bed.ctl("n1", "stop_app")
    bed.ctl("n1", "force_boot")
    bed.ctl("n1", "start_app")
    bed.until_running(("n1", "n2", "n3"), {"n1", "n2", "n3"})
    check(ALONE not in bed["n1"].tail(100000), "it left the others behind")
    bed["n1"].kill()
    bed.start("n1")
    bed.until_running(("n1", "n2", "n3"), {"n1", "n2", "n3"})


@case(2, conf=SHORT, weight=15, oracle=False)
def test_CLU_14_force_boot_of_a_waiting_node(bed):
    """Typed while the node waits for the other; it goes on alone without another start."""
    filled(bed)
    bed.power_off("n1", "n2")
    bed.start("n1", wait=False)
    until(lambda: "waiting for the cluster's metadata" in bed["n1"].tail(8000), "n1 waits")
    bed.ctl("n1", "force_boot")
    bed["n1"].wait_ready(60)
    eq((bed.members("n1"), bed.drain("n1", "at.n1")), ({"n1"}, ["kept"]))


@case(2, weight=24, oracle=False)
def test_CLU_14_a_force_boot_that_was_not_needed_is_over(bed):
    """Typed while the node waits; the other comes back first. It must not come true at a later start, alone."""
    bed.power_off("n1", "n2")
    bed.start("n1", wait=False)
    until(lambda: "waiting for the cluster's metadata" in bed["n1"].tail(8000), "n1 waits")
    bed.ctl("n1", "force_boot")
    bed.start("n2")
    bed.until_running(("n1", "n2"), {"n1", "n2"})
    for name in ("n1", "n2"):
        bed[name].kill()
    bed.start("n1", wait=False)
    until(lambda: bed["n1"].tail(20000).count("waiting for the cluster's metadata") >= 2, "n1 waits again")
    check(ALONE not in bed["n1"].tail(100000), "it left the other behind")
    bed.start("n2")
    bed.until_running(("n1", "n2"), {"n1", "n2"})


@case(2, weight=12, oracle=False)
def test_CLU_10_forget_offline_the_other_of_two(bed):
    """Two disc nodes, one is gone for good: it cannot be forgotten online; told offline, the other goes on."""
    filled(bed)
    bed["n2"].kill()
    until(lambda: bed.running("n1") == {"n1"}, "n2 is seen as down")
    shows(bed.ctl("n1", "forget_cluster_node", "rabbit@n2", code=69).stderr,
          "force_boot", "forget_cluster_node --offline")
    shows(bed.ctl("n1", "forget_cluster_node", "--offline", "rabbit@n2", code=64).stderr,
          "requires the target node to be stopped")
    bed["n1"].kill()
    shows(bed.ctl("n1", "forget_cluster_node", "--offline", "rabbit@n7", code=69).stderr, "not_a_cluster_node")
    shows(bed.ctl("n1", "forget_cluster_node", "--offline", "rabbit@n1", code=69).stderr, "failed_to_remove_node")
    shows(bed.ctl("n1", "forget_cluster_node", "--offline", "rabbit@n2").stdout,
          r"^Removing node rabbit@n2 from the cluster\. Warning: ")
    bed.start("n1")
    eq((bed.members("n1"), bed.drain("n1", "at.n1")), ({"n1"}, ["kept"]))
    refused(bed, "n2", "n1")
    anew(bed, "n2", "n1")
    bed.until_running(("n1", "n2"), {"n1", "n2"})


@case(3, weight=10, oracle=False)
def test_CLU_10_forget_offline_where_two_stay(bed):
    """Told to a stopped node of three: it is done when the two that stay have their majority."""
    for name in ("n1", "n2", "n3"):
        bed[name].kill()
    bed.ctl("n1", "forget_cluster_node", "--offline", "rabbit@n3")
    bed.start("n2", "n1", wait=False)
    for name in ("n1", "n2"):
        bed[name].wait_ready(60)
    for name in ("n1", "n2"):
        until(lambda n=name: bed.members(n) == {"n1", "n2"}, "n3 is forgotten", last=lambda n=name: bed.members(n))
    check(ALONE not in bed["n1"].tail(100000), "it left n2 behind")
