"""What deploy/ offers for zones and a witness: deploy/cluster, the drill, Compose and Kubernetes."""

import json
import re
import subprocess

from harness import TOP, case, check, eq, hosts, shows, until
from test_drill import drill

DEPLOY = TOP / "deploy"
NOTHING = {"count": 0, "start": False, "oracle": False}


def cluster(bed, *words, code=0):
    """deploy/cluster on a cluster that has the bed's name, and therefore ends with the test."""
    done = subprocess.run([DEPLOY / "cluster", "--cluster", bed.name, *words], capture_output=True, text=True,
                          timeout=300)
    eq(done.returncode, code, f"deploy/cluster {' '.join(words)}\n{done.stdout}{done.stderr}")
    return done.stdout + done.stderr


def status(bed, name):
    return json.loads(cluster(bed, "run", name, "--", "rabbitmqctl", "-q", "cluster_status", "--formatter",
                              "json"))


@case(**NOTHING, weight=20)
def test_deploy_cluster_makes_zones_and_cuts_one_off(bed):
    cluster(bed, "up", "4", "--zones", "a,b,c", "--bin", bed.bin)
    until(lambda: {zone["name"]: zone["nodes"] for zone in status(bed, "n2")["can_lose"]["zones"]} == {
        "a": ["rabbit@n1", "rabbit@n4"], "b": ["rabbit@n2"], "c": ["rabbit@n3"]}, "the zones are known", 60)
    shows(cluster(bed, "cut-zone", "d", code=1), "no host is in zone `d`; the zones are a, b, c")
    text = cluster(bed, "cut-zone", "a")
    shows(text, r"^n4 .* zone a$")
    eq(re.findall(r"^cut: (.*)", text, re.M), ["n1 <-> n2", "n1 <-> n3", "n2 <-> n4", "n3 <-> n4"])
    until(lambda: sorted(status(bed, "n2")["running_nodes"]) == ["rabbit@n2", "rabbit@n3"], "a is away", 60)


@case(**NOTHING, weight=15)
def test_deploy_cluster_makes_a_witness(bed):
    cluster(bed, "up", "3", "--witness", "n2", "--bin", bed.bin)
    eq(status(bed, "n1")["witness_nodes"], ["rabbit@n2"])
    cluster(bed, "kill", "n2")
    cluster(bed, "start", "n2")
    shows(cluster(bed, "status"), r"^n2 .* witness$", r"^n2 +a witness has no AMQP port +http://")
    until(lambda: len(status(bed, "n1")["running_nodes"]) == 3, "the witness is back", 60)


@case(**NOTHING)
def test_deploy_cluster_refuses_wrong_layouts(bed):
    for words, text in (("3 --witness n9", "--witness names no host: n9"),
                        ("3 --witness n1", "neither the first node"),
                        ("2 --witness n2", "an even number of disc nodes beside it, not 1"),
                        ("3 --witness n3 --apart", "neither --apart nor --no-start"),
                        ("2 --zones a,b,c", "only 2 data nodes"),
                        ("3 --zones a,,c", "is no name of a zone")):
        shows(cluster(bed, "up", *words.split(), "--bin", bed.bin, code=1), text)
    check(hosts.find(bed.name) is None, "a refused command made hosts")


@case(**NOTHING, weight=40, long=True)
def test_drill_cuts_a_zone_off(bed):
    text = drill("--only", "zone", "--hold", "3", "--no-times", "--bin", bed.bin)
    shows(text, r"^zone [abc] .* 0 +0.* 0 +ok$", r"^\d+ messages were confirmed; none was lost")


@case(**NOTHING, weight=40, long=True)
def test_drill_kills_and_pauses_a_data_node(bed):
    text = drill("--only", "witness-kill,witness-pause", "--hold", "3", "--no-times", "--bin", bed.bin)
    shows(text, r"^witness-kill n\d .* 0 +0.* 0 +ok$", r"^witness-pause n\d .* 0 +0.* 0 +ok$")


def install(host, files):
    """Puts files into the host's conf.d; `files` maps their names there to their paths."""
    (host.etc / "conf.d").mkdir(exist_ok=True)
    for name, path in files.items():
        (host.etc / "conf.d" / name).write_text(path.read_text())


@case(names=("broker1", "broker2", "witness"), joined=False, start=False, oracle=False, weight=20)
def test_settings_of_the_compose_file_form_a_witnessed_pair(bed):
    """Each host gets the files that Compose mounts for the service of its name."""
    services = re.split(r"^  (\w+):\n(?=    <<)", (DEPLOY / "compose-witness.yaml").read_text(), flags=re.M)
    for name, text in zip(services[1::2], services[2::2]):
        mounts = re.findall(r"\./(\S+):/etc/rabbitmq/conf\.d/(\S+):ro", text)
        install(bed[name], {target: DEPLOY / source for source, target in mounts})
    bed.start("witness", wait=False)
    bed.start("broker2", "broker1")
    until(lambda: bed.ctl("witness", "-q", "check_running", tool="rabbitmq-diagnostics"), "healthy", 90)
    eq(bed.status("broker1")["witness_nodes"], ["rabbit@witness"])
    bed.await_votes("witness", "broker1", "broker2")
    channel = bed.channel("broker1", confirm=True)
    channel.queue_declare("kept", durable=True, arguments={"x-queue-type": "quorum"})
    channel.basic_publish("", "kept", "one")
    until(lambda: bed.status("broker2")["out_of_sync_nodes"] == [], "both are in sync", 60)
    bed["broker1"].kill()
    eq(until(lambda: bed.drain("broker2", "kept"), "broker2 goes on", 60), ["one"])


@case(names=("w-0", "w-1"), joined=False, start=False, oracle=False, weight=10)
def test_kubernetes_manifests_tag_a_pod_with_its_zone(bed):
    """The second pod runs where Kubernetes gives no zone, so its variable is empty."""
    folder = DEPLOY / "kubernetes"
    variable = re.search(r"name: (\w+)\n.*\n.*\n.*labels\['topology.kubernetes.io/zone'\]",
                         (folder / "statefulset.yaml").read_text())[1]
    names = re.findall(r"- (\S+\.conf)$", (folder / "kustomization.yaml").read_text(), re.M)
    for host, zone in zip(bed, ("eu-1a", "")):
        install(host, {name: folder / name for name in names})
        host.start(env={variable: zone}, wait=False)  # The StatefulSet starts its pods in parallel.
    for host in bed:
        host.wait_ready()
    until(lambda: [(zone["name"], zone["nodes"]) for zone in bed.status("w-1")["can_lose"]["zones"]] == [
        ("eu-1a", ["rabbit@w-0"])], "one pod has a zone", 60, last=lambda: bed.status("w-1"))
