"""A node that answers but protects no data is named, and no verdict, stop or drain relies on it."""

import concurrent.futures
import socket

from harness import case, check, eq, limping, shows, until
from test_http import ask, get
from test_lost_entries import QUORUM, publish, said_by, snapshot_of

PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_management,rabbitmq_prometheus"}


def await_tolerance(bed, name, metadata, queues):
    def tolerance():
        return bed.status(name)["can_lose"]
    until(lambda: ((now := tolerance())["metadata"], now["queues"]) == (metadata, queues),
          f"the metadata can lose {metadata} and the queues {queues}", pause=0.3, last=tolerance)


def refusal_to_restart(bed, name):
    return bed.shell(name, "rabbitmq-upgrade await_online_quorum_plus_one -t 2", code=69)


def stop_without_waiting_in_vain(bed, name):
    bed[name].stop()
    check("did not take over in time" not in said_by(bed[name]), bed[name].tail())


def listens(host, port=5672):
    with host.network(), socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@case(start=False, weight=15, oracle=False, conf="cluster_partition_handling = pause_minority\n",
      steady=False)
def test_a_node_with_a_hung_disc_is_named_and_does_not_count(bed):
    for host in bed:
        host.start(env={**bed.slow_disc(), **PLUGINS})
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    await_tolerance(bed, "n1", 1, 1)
    sick = bed["n3"].node
    evidence = rf"{sick} has a disc that hangs \(a sync has waited for \d+ ms\)"
    client = bed.connect("n3")
    with limping.slow_disc(bed["n3"], sync_ms=limping.HUNG_MS):
        for name in ("n1", "n2", "n3"):
            until(lambda n=name: shows(bed.ctl(n, "cluster_status").text, evidence), f"{name} names the disc")
        await_tolerance(bed, "n1", 0, 0)
        shows(bed.shell("n1", "rabbitmqctl explain queue q", code=None), evidence)
        shows(bed.shell("n3", "rabbitmqctl node_health_check", code=70), evidence)
        problems = {row["kind"]: row["examples"] for row in get(bed, "n1", "problems")}
        shows(problems["node_not_counted"][0]["reason"], evidence)
        shows(bed.metrics("n1"), rf'warren_member_uncounted{{member="{sick}",reason="hung_disc"}} 1',
              rf'warren_sick_delay_seconds{{member="{sick}",peer="",symptom="syncs"}} [1-9]')
        until(lambda: get(bed, "n3", "health/checks/ready-to-serve-clients", code=503), "n3 is not ready")
        for path in ("health/checks/ready-to-serve-clients", "health/checks/is-in-service",
                     "aliveness-test/%2F", "healthchecks/node"):
            get(bed, "n3", path, code=503)
            get(bed, "n1", path)
        until(lambda: not listens(bed["n3"]), "n3 closes its port")
        check(client.channel().is_open, "n3 keeps its clients")
        shows(refusal_to_restart(bed, "n2"), f"{sick} has a disc that hangs")
        stop_without_waiting_in_vain(bed, "n2")
        publish(bed.channel("n1", confirm=True), range(3))
    bed.start("n2")
    await_tolerance(bed, "n1", 1, 1)
    until(lambda: ask(bed, "n3", "GET", "health/checks/ready-to-serve-clients", code=None).status == 200,
          "n3 is ready again")
    eq(bed.drain("n3", "q"), ["0", "1", "2"])


@case(2, start=False, weight=5, oracle=False, env=PLUGINS)
def test_a_joining_node_counts_as_running_only_when_the_ports_of_its_plugins_are_open(bed):
    bed.start("n1", "n2", env=bed.slow_disc())
    bed.ctl("n2", "stop_app")
    bed.ctl("n2", "join_cluster", bed["n1"].node)
    # The ports open when n2 has its vote, which takes several syncs.
    with limping.slow_disc(bed["n1"], sync_ms=300), concurrent.futures.ThreadPoolExecutor(1) as pool:
        starting = pool.submit(bed.ctl, "n2", "start_app")
        until(lambda: bed.ctl("n2", "check_running", tool="rabbitmq-diagnostics"), "n2 runs")
        check(listens(bed["n2"], 15672), "the port of the HTTP API is closed")
        starting.result()


@case(weight=8, oracle=False, steady=False)
def test_the_node_between_the_ends_of_a_cut_link_is_critical(bed):
    bed.channel("n3").queue_declare("q", durable=True, arguments=QUORUM)
    await_tolerance(bed, "n3", 1, 1)
    bed.cut("n1", "n2")
    await_tolerance(bed, "n3", 0, 0)
    shows(refusal_to_restart(bed, "n3"), "broken link")
    shows(bed.shell("n3", "rabbitmq-upgrade drain -t 4", code=69), "a needed vote on this node")
    bed.heal()
    bed.ctl("n3", "revive", tool="rabbitmq-upgrade")
    await_tolerance(bed, "n3", 1, 1)


@case(5, start=False, weight=25, oracle=False)
def test_restart_drain_and_stop_do_not_rely_on_an_abstaining_node(bed):
    """n1 returns with old data, and abstains on queues until it has compared its logs with those of n5."""
    for host, zone in zip(bed, "abbcc"):
        with open(host.etc / "rabbitmq.conf", "a") as conf:
            conf.write(f"node_tags.zone = {zone}\n")
        bed.start(host.name)
        if host.name != "n1":
            bed.join(host.name, "n1")
    until(lambda: len(bed.status("n4").get("node_tags", ())) == 5, "all zones are known")
    bed.channel("n4").queue_declare("q", durable=True, arguments=QUORUM)
    await_tolerance(bed, "n2", 2, 1)
    bed["n1"].stop()
    put_back = snapshot_of(bed["n1"])
    bed.start("n1")
    publish(bed.channel("n4", confirm=True), range(50))
    bed.await_complete("n1")
    await_tolerance(bed, "n2", 2, 1)
    bed.power_off("n1", "n5")
    put_back()
    bed.start("n1")
    outdated = f"{bed['n1'].node} runs on an older copy of its data"
    until(lambda: outdated in bed.status("n4")["can_lose"]["text"], "n1 is found outdated")

    shows(bed.shell("n2", "rabbitmqctl explain stop --zone c", code=1), "1 durable queue would", outdated)
    shows(refusal_to_restart(bed, "n4"), outdated)
    bed.ctl("n4", "drain", tool="rabbitmq-upgrade")
    bed.ctl("n4", "await_online_quorum_plus_one", "-t", "20", tool="rabbitmq-upgrade")
    bed["n4"].kill()
    publish(bed.channel("n2", confirm=True), range(50, 55))
    bed.start("n4")
    until(lambda: any(row["Node Name"] == bed["n4"].node and row["Membership"] == "voter"
                      for row in bed.rows("n2", "quorum_status", "q", tool="rabbitmq-queues")),
          "n4 votes again")
    stop_without_waiting_in_vain(bed, "n4")
    publish(bed.channel("n2", confirm=True), range(55, 60))
    eq(bed.drain("n2", "q"), [str(i) for i in range(60)])
