"""The real programs of the first release (541eac9), which are too old to share a cluster with today's.

test_upgrade.py only imitates such a release. releases/build makes its programs.
"""

from harness import BUILD, TOP, Skip, case, eq, shows, until
from test_faults import ALL
from test_stored_upgrades import has_retired_flags, take
from traffic import PERSISTENT

STEP = "upgrade through 0.8.0, or stop all nodes and upgrade them together"


def programs_of(commit):
    folder = BUILD / "releases" / commit / "build" / "bin"
    if not (folder / "rabbitmq-server").exists():
        raise Skip(f"the release is not built: tests/cluster/releases/build {commit}")
    return str(folder)


def previous_programs():
    return programs_of((TOP / "tests" / "cluster" / "releases" / "previous").read_text().strip())


def begin_with_first_release(bed):
    """Makes a cluster of that release, with a message in a queue on each node; the folder of its programs."""
    first = programs_of("541eac9")
    for host in bed:
        host.bin = first
    bed.start(*bed.test.hosts)
    for name in bed.test.hosts[1:]:
        bed.join(name, "n1")
    for name in bed.test.hosts:
        channel = bed.channel(name, confirm=True)
        channel.queue_declare(name, durable=True)
        channel.basic_publish("", name, "kept", PERSISTENT)
        channel.connection.close()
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


def install_and_stop(bed, name):
    """A package replaces the tools before they stop the old node."""
    bed[name].bin = bed.bin
    bed.ctl(name, "stop")
    bed[name].wait_gone()


def has_everything(bed):
    for name in ALL:
        has_retired_flags(bed, name)
        eq(take(bed, "n1", name), ["kept"])


@case(stage="upgrade", oracle=False, joined=False, start=False, weight=15)
def test_nodes_of_the_first_release_are_refused_until_all_are_upgraded(bed):
    """An upgraded node can go back for as long as it waits."""
    first = begin_with_first_release(bed)
    install_and_stop(bed, "n1")
    bed.start("n1", wait=False)
    bed.await_log("n1", f"waits until rabbit@n. is stopped or upgraded.*runs 0.1.0.*{STEP}")
    bed.await_log("n2", STEP)
    bed["n1"].stop()
    bed["n1"].bin = first
    bed.start("n1")
    bed.until_running(ALL, ALL)
    install_and_stop(bed, "n1")
    bed.start("n1", wait=False)
    for name in ("n2", "n3"):
        install_and_stop(bed, name)
    bed.start("n2", "n3")
    bed["n1"].wait_ready(60)
    has_everything(bed)
    shows(bed.shell("n1", f"{first}/rabbitmqctl list_users"), "guest")

    bed.ctl("n2", "stop")
    bed["n2"].wait_gone()
    bed["n2"].bin = first
    bed.expect_refused_start("n2")
    bed.start("n2", wait=False)
    until(lambda: "BOOT FAILED" in bed["n2"].tail(4000), "the first release refuses the data")
    shows(bed["n2"].tail(4000), "no way back")


@case(stage="upgrade", oracle=False, joined=False, start=False, weight=15)
def test_no_flag_reaches_the_first_release_through_the_previous_one(bed):
    begin_with_first_release(bed)
    restart(bed, "n2", previous_programs())
    install_and_stop(bed, "n1")
    bed.start("n1", wait=False)
    bed.await_log("n1", f"waits until rabbit@n3 is stopped or upgraded.*{STEP}")
    shows(bed.ctl("n2", "list_feature_flags").stdout, r"^witness\s+(disabled|unavailable)")
    install_and_stop(bed, "n3")
    bed.start("n3")
    bed["n1"].wait_ready(60)
    has_everything(bed)
