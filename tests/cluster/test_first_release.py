"""The real programs of the first release (541eac9) beside today's.

test_upgrade.py only imitates that release. releases/build makes its programs.
"""

from harness import BUILD, Skip, case, eq, shows, until
from test_durable import copies, may_stop
from test_faults import ALL
from traffic import PERSISTENT, Publisher, drained, nothing_lost

KINDS = ("classic", "quorum")


def programs_of(commit):
    folder = BUILD / "releases" / commit / "build" / "bin"
    if not (folder / "rabbitmq-server").exists():
        raise Skip(f"the release is not built: tests/cluster/releases/build {commit}")
    return str(folder)


def begin_with_first_release(bed):
    """Makes a cluster of that release; the folder of its programs."""
    first = programs_of("541eac9")
    for host in bed:
        host.bin = first
    bed.start(*bed.test.hosts)
    for name in bed.test.hosts[1:]:
        bed.join(name, "n1")
    return first


def restart(bed, name, folder, kill=False):
    """The node comes back with the programs of that folder."""
    if kill:
        bed[name].kill()
    else:
        bed.ctl(name, "drain", tool="rabbitmq-upgrade")
        bed.ctl(name, "stop")
        bed[name].wait_gone()
    bed[name].bin = folder
    bed.start(name)
    bed.until_running(bed.test.hosts, bed.test.hosts)


def load(bed):
    """A queue of each kind at each node, and a publisher from each node to each of them."""
    queues = []
    for home in ALL:
        channel = bed.channel(home)
        for kind in KINDS:
            queues.append(f"{kind}.{home}")
            channel.queue_declare(queues[-1], durable=True, arguments={"x-queue-type": kind})
        channel.connection.close()
    return [Publisher(bed, host, queue, pause=0.05) for host in ALL for queue in queues]


def all_get_on(publishers):
    for publisher in publishers:
        publisher.wait_more(2)


@case(stage="upgrade", oracle=False, joined=False, start=False, weight=40)
def test_first_release_forth_and_back_under_load(bed):
    """Nodes of both releases are stopped, killed and go back; in the end all queues outlive a node."""
    first, today = begin_with_first_release(bed), bed.bin
    publishers = load(bed)
    for name, folder, kill in (("n1", today, False), ("n2", first, True), ("n2", today, True),
                               ("n1", first, True), ("n2", first, False),
                               ("n1", today, False), ("n2", today, False), ("n3", today, False)):
        all_get_on(publishers)
        restart(bed, name, folder, kill)
    bed.ctl("n1", "enable_feature_flag", "all")
    for name in ALL:  # a node takes its classic queues over when it starts
        all_get_on(publishers)
        restart(bed, name, today, kill=True)
        until(lambda n=name: copies(bed, n, f"classic.{n}") == set(ALL), f"copies of {name}'s queue", 60)
        until(lambda: all(may_stop(bed, n) for n in ALL), "three votes", 60)
    bed["n1"].kill()
    all_get_on([publisher for publisher in publishers if publisher.host != "n1"])
    for publisher in publishers:
        publisher.finish()
    nothing_lost(publishers, drained(bed, "n2"))


@case(2, stage="upgrade", oracle=False, joined=False, start=False, weight=15)
def test_first_release_tools_and_flags(bed):
    """The tools of each release work with the nodes of both. The flags wait for the last node,
    and end the way back."""
    first, today = begin_with_first_release(bed), bed.bin
    for name in ("n1", "n2"):
        channel = bed.channel(name, confirm=True)
        channel.queue_declare(name, durable=True)
        channel.basic_publish("", name, "kept", PERSISTENT)
        channel.connection.close()
    restart(bed, "n1", today)
    shows(bed.ctl("n1", "pause_balancing", code=69).stderr, "rabbit@n2 runs an earlier release")
    for name, tools in (("n1", first), ("n1", today), ("n2", today), ("n2", first)):
        bed[name].bin = tools
        eq(bed.running(name), {"n1", "n2"})
        rows = bed.rows(name, "list_queues", "name", "messages")
        eq(sorted((row["name"], row["messages"]) for row in rows), [("n1", 1), ("n2", 1)], f"{tools}, {name}")
    shows(bed.ctl("n1", "enable_feature_flag", "all", code=64).stderr, "rabbit@n2")
    restart(bed, "n2", today)
    bed.ctl("n1", "enable_feature_flag", "all")
    bed.ctl("n2", "stop")
    bed["n2"].wait_gone()
    bed["n2"].bin = first
    bed.expect_refused_start("n2")
    bed.start("n2", wait=False)
    until(lambda: "BOOT FAILED" in bed["n2"].tail(4000), "the first release refuses the data")
    shows(bed["n2"].tail(4000), "no way back")
    bed["n2"].wait_gone()
    bed["n2"].bin = today
    bed.start("n2")
    for queue in ("n1", "n2"):
        eq(until(lambda q=queue: bed.drain("n1", q), f"the message of {queue}"), ["kept"])
