"""An empty or renamed node does not serve as a second cluster."""

import re
import shutil

from harness import TOP, case, check, eq, until
from traffic import PERSISTENT

PODS = ("w-0", "w-1", "w-2")
SHIPPED = (TOP / "deploy" / "kubernetes" / "20-cluster.conf").read_text()
QUICK = "cluster_formation.discovery_retry_interval = 100\n"
ONE_BY_ONE = QUICK + "cluster_formation.peer_discovery_backend = k8s\nwarren.founding_wait = 300\n"


def publish(bed, name, body):
    channel = bed.channel(name, confirm=True)
    channel.queue_declare("orders", durable=True)
    channel.basic_publish("", "orders", body, PERSISTENT)
    channel.connection.close()


def start_until_logged(bed, name, text):
    """Starts a node that must log the text once more, and must not serve."""
    before = bed[name].tail(10**6).count(text)
    bed.start(name, wait=False)
    until(lambda: bed[name].tail(10**6).count(text) > before, f"{name} logs '{text}'", last=bed[name].tail)
    check(not bed[name].answers(), f"{name} serves")


@case(names=PODS, conf=SHIPPED + QUICK, joined=False, weight=8, oracle=False)
def test_the_first_pod_of_the_manifests_waits_for_its_peers_on_a_new_volume(bed):
    bed.await_votes(*PODS)
    publish(bed, "w-1", "before")
    bed.await_copies("w-0")
    bed.power_off(*PODS)
    shutil.rmtree(bed["w-0"].lib / "mnesia")
    start_until_logged(bed, "w-0", "are known to have no cluster")
    bed.start("w-1", "w-2")
    bed["w-0"].wait_ready()
    eq(until(lambda: bed.drain("w-0", "orders"), "the message"), ["before"])


@case(names=PODS, conf=SHIPPED + QUICK + "cluster_formation.k8s.seed_node = rabbit@w-2\n",
      joined=False, weight=8, oracle=False)
def test_a_seed_node_on_a_new_volume_asks_the_pods_that_sort_before_it(bed):
    check("this node founds the cluster" in bed["w-2"].tail(10**6), "another pod is the founder")
    bed.await_votes(*PODS)
    publish(bed, "w-1", "before")
    for name in PODS:
        bed.await_copies(name)
    bed.power_off("w-2")
    shutil.rmtree(bed["w-2"].lib / "mnesia")
    bed.start("w-2")
    bed.until_running(PODS, PODS)
    eq(until(lambda: bed.drain("w-2", "orders"), "the message"), ["before"])


@case(names=PODS, conf=ONE_BY_ONE + "cluster_formation.target_cluster_size_hint = 1\n",
      joined=False, weight=8, oracle=False)
def test_a_founder_that_knows_no_peers_stops_when_the_running_cluster_dials_it(bed):
    bed.await_votes(*PODS)
    bed.power_off("w-0")
    shutil.rmtree(bed["w-0"].lib / "mnesia")
    bed.start("w-0", wait=False)
    until(lambda: "second cluster" in bed["w-0"].tail(10**6) and not bed["w-0"].answers(), "w-0 stops")
    publish(bed, "w-1", "after")


@case(names=PODS, conf=ONE_BY_ONE, joined=False, start=False, weight=12, oracle=False)
def test_all_members_of_a_second_cluster_stop_until_the_operator_gives_the_older_one_up(bed):
    for name in PODS:
        bed.start(name)
    bed.await_votes(*PODS)
    bed.power_off(*PODS)
    new = PODS[:2]
    for name in new:
        shutil.rmtree(bed[name].lib / "mnesia")
        bed.start(name)
    publish(bed, "w-1", "after")
    bed.start("w-2", wait=False)
    for name in new:
        until(lambda n=name: "second cluster" in bed[n].tail(10**6) and not bed[n].answers(), f"{name} stops")
    bed["w-2"].kill()
    for name in new:
        bed[name].stop()
    for name in new:
        start_until_logged(bed, name, "second cluster")
    for name in new:
        bed.ctl(name, "force_boot")
    for name in new:
        bed[name].wait_ready()
    eq(until(lambda: bed.drain("w-0", "orders"), "the message"), ["after"])


@case(names=("n1", "old", "new"), joined=False, start=False, weight=6, oracle=False)
def test_a_member_on_a_renamed_host_refuses_to_start_and_names_the_cure(bed):
    bed.start("n1", "old")
    bed.join("old", "n1")
    publish(bed, "old", "before")
    bed["old"].stop()
    shutil.copytree(bed["old"].lib / "mnesia", bed["new"].lib / "mnesia", dirs_exist_ok=True)
    for _ in range(2):
        refusal = bed.shell("new", "rabbitmq-server", code=1)
    bed.shell("new", re.search(r"type '(mv [^']*)'", refusal)[1])
    bed.start("new")
    bed.until_running(("n1", "new"), {"n1", "new"})
    eq(until(lambda: bed.drain("new", "orders"), "the message"), ["before"])


@case(names=("old", "new", "clone"), joined=False, start=False, weight=4, oracle=False)
def test_a_single_node_on_a_renamed_host_refuses_to_start_only_if_it_had_queues(bed):
    def copy_to(name):
        bed["old"].kill()
        shutil.copytree(bed["old"].lib / "mnesia", bed[name].lib / "mnesia", dirs_exist_ok=True)

    bed.start("old")
    copy_to("clone")
    bed.start("clone", "old")
    publish(bed, "old", "before")
    copy_to("new")
    refusal = bed.shell("new", "rabbitmq-server", code=1)
    bed.shell("new", re.search(r"type '(mv [^']*)'", refusal)[1])
    bed.start("new")
    eq(until(lambda: bed.drain("new", "orders"), "the message"), ["before"])
