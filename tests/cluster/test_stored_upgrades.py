"""Stopped clusters of earlier releases start with this one. stored/README.md lists their data."""

import json
import tarfile
import time

import pika
from harness import TOP, case, check, eq, shows, until
from test_durable import copies, may_stop
from test_faults import ALL
from test_hiccups import Subscriber
from test_standby import caught_up, has_depths, publish, standby

STORED = TOP / "tests" / "cluster" / "stored"
HOSTS = (*ALL, "n4")  # n4 is a RAM node.
CLUSTER = {"count": 4, "ram": ("n4",), "start": False, "oracle": False}
QUEUES = [f"{kind}.{host}" for kind in ("classic", "quorum") for host in HOSTS]
HASHES = {"ring": "x-consistent-hash", "modulus": "x-modulus-hash"}
PARTS = "abc"
KEYS = [f"key {number}" for number in range(30)]
# The numbers in each of QUEUES.
WITHOUT_FLAGS = {"0.1.0-cluster": range(10, 50), "0.8.0-unflagged": range(10, 60)}
ARCHIVES = {name: name for name in WITHOUT_FLAGS}


def unpack_cluster(bed, archive_name):
    with tarfile.open(STORED / f"{archive_name}.tar.xz") as archive:
        for host in bed:
            archive.extractall(host.lib / "mnesia",
                               [entry for entry in archive.getmembers() if entry.name.startswith(host.node)])


def disabled_flags(bed, name="n1"):
    rows = bed.rows(name, "list_feature_flags", "name", "state", "stability")
    return [row["name"] for row in rows if row["state"] != "enabled" and row["stability"] != "experimental"]


def flags_of_0_8_0():
    """A cluster of that release has recorded their names."""
    with tarfile.open(STORED / "0.8.0-standby.tar.xz") as archive:
        return set(json.load(archive.extractfile("rabbit@n1/cluster.json"))["flags"])


def has_retired_flags(bed, name):
    rows = bed.rows(name, "list_feature_flags", "name", "state")
    enabled = {row["name"] for row in rows if row["state"] == "enabled"}
    eq(flags_of_0_8_0() - enabled, set(), f"the disabled flags on {name}")


def take(bed, name, queue):
    """A queue may have no leader just after a start."""
    return until(lambda: bed.drain(name, queue), f"the messages of {queue}")


def has_messages(bed, name, archive_name, queues=QUEUES):
    for queue in queues:
        eq(take(bed, name, queue), [str(number) for number in WITHOUT_FLAGS[archive_name]], queue)


def await_three_copies(bed):
    for queue in QUEUES:
        until(lambda q=queue: copies(bed, "n1", q) == set(ALL), f"three copies of {queue}", 90)
    until(lambda: may_stop(bed, "n1"), "three votes", 90)


def route_keys(channel):
    for exchange in HASHES:
        for key in KEYS:
            channel.basic_publish(exchange, key, key, pika.BasicProperties(delivery_mode=2))


def keeps_hash_mappings(bed, name):
    """Each part holds the keys that the first release has routed to it, and must get the same ones again."""
    channel = bed.channel(name, confirm=True)
    for exchange, kind in HASHES.items():
        channel.exchange_declare(exchange, kind, durable=True)
    route_keys(channel)
    for exchange in HASHES:
        parts = [take(bed, name, f"{exchange}.{part}") for part in PARTS]
        eq(sorted(sum(parts, [])), sorted(2 * KEYS), exchange)
        for keys in parts:
            eq(keys[len(keys) // 2:], keys[:len(keys) // 2], exchange)


@case(**CLUSTER, weight=15, table=ARCHIVES)
def test_a_cluster_without_flags_enables_them_and_keeps_its_behaviour(bed, archive_name):
    unpack_cluster(bed, archive_name)
    bed.start(*HOSTS)
    for name in HOSTS:
        has_retired_flags(bed, name)
    eq(bed.status("n4")["ram_nodes"], ["rabbit@n4"])
    eq(bed.connect("n4")._impl.server_properties["version"], "3.10.8", "the compatibility level")
    keeps_hash_mappings(bed, "n4")
    Subscriber(bed, "n4", "stream", arguments={"x-stream-offset": "first"}).expect(["in a stream"])
    publish(bed.channel("n4", confirm=True), "", ["delayed"], exchange="later", headers={"x-delay": 100})
    eq(take(bed, "n4", "due"), ["delayed"])
    await_three_copies(bed)
    bed["n1"].kill()
    has_messages(bed, "n4", archive_name)


@case(**CLUSTER, weight=15, table=ARCHIVES, long={"0.8.0-unflagged"})
def test_an_upgrade_waits_for_a_majority_but_not_for_every_member(bed, archive_name):
    unpack_cluster(bed, archive_name)
    bed.start("n1", "n4", wait=False)
    for name in ("n1", "n4"):
        bed.await_log(name, "waiting for the cluster's metadata")
    bed.start("n2")
    for name in ("n1", "n4"):
        bed[name].wait_ready(60)
        has_retired_flags(bed, name)
    bed.ctl("n1", "enable_feature_flag", "quotas")
    early = ["classic.n1", "classic.n2", "quorum.n3"]
    has_messages(bed, "n4", archive_name, early)
    bed.start("n3")
    has_messages(bed, "n3", archive_name, [queue for queue in QUEUES if queue not in early])


@case(**CLUSTER, weight=8, conf="warren.force_boot_wait = 1000\n")
def test_the_last_node_of_a_cluster_without_flags_is_upgraded_by_a_forced_start(bed):
    unpack_cluster(bed, "0.1.0-cluster")
    bed.ctl("n1", "force_boot")
    bed.start("n1")
    has_retired_flags(bed, "n1")
    has_messages(bed, "n1", "0.1.0-cluster", ["classic.n1", "quorum.n1", "quorum.n2"])


@case(**CLUSTER, weight=25, table=ARCHIVES, long={"0.8.0-unflagged"})
def test_a_cluster_that_loses_its_power_during_the_conversion_loses_nothing(bed, archive_name):
    """Slow syncs stretch the steps, so that each power failure hits another one."""
    unpack_cluster(bed, archive_name)
    for name in ALL:
        (bed[name].folder / "run" / "slow-sync").write_text("50")

    def conversions():
        return sum(bed[name].tail(10**6).count("of an earlier release get copies") for name in ALL)
    for delay in (0, 0.06, 0.15):
        before = conversions()
        bed.start(*ALL, wait=False, env=bed.slow_disc())
        until(lambda b=before: conversions() > b or all(bed[name].answers() for name in ALL),
              "a conversion begins, or none is left", 60, pause=0.005)
        time.sleep(delay)
        bed.power_off(*ALL)
    check(conversions() >= 2, "no conversion was repeated")
    bed.start(*HOSTS)
    await_three_copies(bed)
    bed["n1"].kill()
    has_messages(bed, "n4", archive_name)


@case(2, ram=("n2",), second_site=1, start=False, oracle=False, weight=8)
def test_a_standby_and_its_primary_with_a_ram_node_go_on_from_release_0_8_0(bed):
    unpack_cluster(bed, "0.8.0-standby")
    bed.start("s1")
    has_depths(bed, "s1", {"classic": 20, "quorum": 20})
    bed.start("n1", "n2")
    eq(bed.status("n2")["ram_nodes"], ["rabbit@n2"])
    publish(bed.channel("n2", confirm=True), "classic", ["after the upgrade"])
    caught_up(bed, "s1")
    bed.power_off("n1", "n2")
    shows(standby(bed, "s1", "promote").stdout, "complete up to")
    numbers = [str(number) for number in range(30)]
    eq(take(bed, "s1", "classic"), [*numbers, "after the upgrade"])
    eq(take(bed, "s1", "quorum"), numbers)
