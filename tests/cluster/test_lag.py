"""A copy that is behind does not count when an operator asks whether a node may go."""

import os
import re
from concurrent.futures import ThreadPoolExecutor

from harness import case, eq, shows, until
from test_copies import QUORUM, fill
from test_durable import ALL, copies, may_stop
from test_http import PLUGIN, ask
from traffic import PERSISTENT

BACKLOG = 800  # messages of 50 kB: more than a minute on the slow link
SLOW = 500  # kB/s
QUEUES, UPGRADE = {"tool": "rabbitmq-queues"}, {"tool": "rabbitmq-upgrade"}


def fails(bed, name, *words, saying, tool="rabbitmqctl"):
    """The command fails each time. The slow link loses heartbeats, so it may give other reasons first."""
    for _ in range(10):
        text = bed.ctl(name, *words, code=69, tool=tool).text
        if re.search(saying, text):
            break
    shows(text, saying)
    return True


def publish_backlog(bed, scale=1):
    channel = bed.channel("n1", confirm=True)
    for _ in range(BACKLOG):
        channel.basic_publish("", "q", os.urandom(25_000 * scale).hex(), PERSISTENT)
    channel.connection.close()


def leave_behind(bed, name, hosts, arguments=None, scale=1):
    """Queue `q` is led by n1. The node misses a backlog, and comes back over a slow link.

    `scale` multiplies both the size of the backlog and the rate of the link.
    """
    bed.channel("n1").queue_declare("q", durable=True, arguments=arguments)
    until(lambda: copies(bed, "n1") == set(hosts), "every node has a copy")
    bed.ctl("n1", "await_online_synchronized_mirror", "-t", "20", **UPGRADE)
    if len(hosts) > 2:
        until(lambda: may_stop(bed, "n1"), "all copies vote")
        bed[name].kill()
    else:  # the metadata needs both votes unless one is handed over
        bed.ctl(name, "stop")
        bed[name].wait_gone()
    publish_backlog(bed, scale)
    bed.rate(4 * SLOW, name)
    bed.start(name, wait=False)
    bed[name].wait_ready()  # The copy must not catch up while the node's plugins start.
    bed.rate(scale * SLOW, name)


def lacking(bed, asked):
    """The nodes whose copy of `q` is not among its synchronised mirrors."""
    row, = bed.rows(asked, "list_queues", "slave_pids", "synchronised_slave_pids")
    return {name for name in ALL if f"rabbit@{name}." in str(row["slave_pids"])
            and f"rabbit@{name}." not in str(row["synchronised_slave_pids"])}


@case(weight=20, oracle=False, env=PLUGIN, table={"classic": None, "quorum": QUORUM}, long={"quorum"},
      steady=False)
def test_a_rolling_restart_waits_for_the_node_that_is_back(bed, arguments):
    bed.channel("n1").queue_declare("idle", durable=True)  # Its current copies must not speak for `q`.
    # A slower link counts as broken after five seconds, and the checks then give that reason instead.
    leave_behind(bed, "n3", ALL, arguments, scale=4)
    behind = "queue 'q' in vhost '/'.* would have to wait: the copy on rabbit@n3 is behind"
    with ThreadPoolExecutor() as pool:  # Each check waits a second for the copy.
        checks = [pool.submit(fails, bed, name, "check_if_node_is_quorum_critical", saying=behind, **QUEUES)
                  for name in ("n1", "n2")]  # n2 does not lead, and knows nothing of n3's copy
        checks.append(pool.submit(fails, bed, "n2", "await_online_quorum_plus_one", "-t", "2",
                                  saying=f"time is up.*{behind}", **UPGRADE))
        until(lambda: re.search(behind, bed.ctl("n1", "explain", "stop", bed["n2"].node, code=None).text),
              "explain stop names the copy")
        for one in checks:
            one.result()
    ask(bed, "n2", "GET", "health/checks/node-is-quorum-critical", code=503)
    until(lambda: may_stop(bed, "n3"), "nobody needs n3")
    bed.ctl("n3", "await_online_quorum_plus_one", "-t", "2", code=69, **UPGRADE)
    bed.rate(0)
    bed.ctl("n2", "await_online_quorum_plus_one", "-t", "50", **UPGRADE)
    bed["n2"].kill()
    fill(bed, "n1", 0, 10)
    eq(len(bed.drain("n1", "q")), BACKLOG + 10)


@case(weight=8, oracle=False, steady=False)
def test_a_copy_that_its_leader_does_not_reach(bed):
    """n2 hears both others, and yet the queue needs it."""
    bed.channel("n1").queue_declare("q", durable=True)
    until(lambda: may_stop(bed, "n2"), "all copies vote")
    bed.cut("n1", "n3")
    until(lambda: "queue 'q'" in bed.ctl("n2", "check_if_node_is_quorum_critical", code=69, **QUEUES).text,
          "n2 is needed")
    bed.heal()
    bed.ctl("n2", "await_online_quorum_plus_one", "-t", "30", **UPGRADE)


@case(2, weight=20, oracle=False, env=PLUGIN, steady=False)
def test_the_only_mirror_is_behind(bed):
    leave_behind(bed, "n2", ("n1", "n2"))
    alone = "only node rabbit@n1 has all messages of queue 'q' in vhost '/'"
    shows(bed.ctl("n1", "check_if_node_is_mirror_sync_critical", code=69, **QUEUES).text, alone)
    shows(bed.ctl("n1", "await_online_synchronized_mirror", "-t", "2", code=69, **UPGRADE).text, alone)
    shows(ask(bed, "n1", "GET", "health/checks/node-is-mirror-sync-critical", code=503).text, alone)
    bed.ctl("n2", "check_if_node_is_mirror_sync_critical", **QUEUES)
    bed.rate(0)
    bed.ctl("n1", "await_online_synchronized_mirror", "-t", "50", **UPGRADE)
    ask(bed, "n1", "GET", "health/checks/node-is-mirror-sync-critical")
    bed.ctl("n1", "stop")
    eq(len(bed.drain("n2", "q")), BACKLOG)


@case(weight=15, oracle=False, steady=False)
def test_sync_queue_answers_when_the_copies_have_everything(bed):
    leave_behind(bed, "n3", ALL)
    bed.until_running(("n1", "n2"), set(ALL))
    eq(lacking(bed, "n1"), {"n3"})
    bed.ctl("n1", "check_if_node_is_mirror_sync_critical", **QUEUES)
    until(lambda: "node rabbit@n3 is still catching up with queue 'q'"
          in bed.ctl("n2", "sync_queue", "q", "-t", "2", code=69).text, "sync_queue waits for n3")
    bed.rate(0)
    bed.ctl("n2", "sync_queue", "q")
    eq(lacking(bed, "n1"), set())
