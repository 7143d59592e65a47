"""The ports that deploy/cluster publishes on the machine's loopback address."""

import base64
import http.client
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile

import pika
from harness import TOP, case, check, eq, hosts, shows, until
from test_command import NOTHING, PROGRAM, Typed

ADDRESSES = re.compile(r"^(\S+) +amqp://guest:guest@127\.0\.0\.1:(\d+)  http://127\.0\.0\.1:(\d+)$", re.M)


def published(text):
    """Returns the AMQP port and the page's port of each host that the text names."""
    return {name: (int(amqp), int(page)) for name, amqp, page in ADDRESSES.findall(text)}


def api(port, path):
    link = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    login = b"Basic " + base64.b64encode(b"guest:guest")
    link.request("GET", f"/api/{path}", headers={"authorization": login})
    answer = json.load(link.getresponse())
    link.close()
    return answer


def running_nodes(port):
    return [node["name"] for node in api(port, "nodes") if node["running"]]


def is_closed_without_answer(link):
    link.settimeout(30)
    try:
        return link.recv(1) == b""
    except ConnectionResetError:
        return True


def forwarders(cluster):
    return [pid for host in hosts.find(cluster.name) for pid, words in host.processes().items()
            if words[:1] == ["socat"]]


@case(**NOTHING, weight=15)
def test_published_ports_follow_a_node_through_a_cut_a_kill_and_a_start(bed):
    cluster = Typed(bed)
    ports = published(cluster.up("3"))
    eq([api(page, "overview")["node"] for _, page in ports.values()], ["rabbit@n1", "rabbit@n2", "rabbit@n3"])
    amqp, page = ports["n3"]

    cluster("cut", "n3")
    until(lambda: running_nodes(ports["n1"][1]) == ["rabbit@n1", "rabbit@n2"], "n1 shows the cut", 60)
    until(lambda: running_nodes(page) == ["rabbit@n3"], "n3 shows its side of the cut", 60)
    cluster("heal")
    until(lambda: len(running_nodes(page)) == 3, "n3 is back", 60)

    client = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", amqp, heartbeat=0))
    cluster("kill", "n3")
    try:
        client.sleep(30)
    except pika.exceptions.StreamLostError:
        pass
    check(client.is_closed, "the connection outlives its node")
    for port in (amqp, page):
        with socket.create_connection(("127.0.0.1", port)) as link:
            check(is_closed_without_answer(link), f"port {port} answers for a dead node")

    cluster("start", "n3")
    eq(published(cluster("status")), ports)
    pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", amqp)).close()
    eq(api(page, "overview")["node"], "rabbit@n3")


@case(**NOTHING, weight=4)
def test_two_clusters_publish_ports_of_their_own_for_nodes_that_start_later(bed):
    first, second = Typed(bed), Typed(bed)
    second.name += "-second"
    bed.on_end(lambda: hosts.destroy(second.name))
    ports = {}
    for cluster, name in ((first, "a"), (second, "b")):
        ports |= published(cluster.up("--names", name, "--no-start", "--while", str(os.getpid())))
        cluster("start")
    eq([api(page, "overview")["node"] for _, page in ports.values()], ["rabbit@a", "rabbit@b"])
    second("down")
    eq(api(ports["a"][1], "overview")["node"], "rabbit@a")
    for pid in forwarders(first):
        subprocess.run(["kill", str(pid)], capture_output=True, check=False)
    until(lambda: "no longer published" in first("status"), "status tells of the lost ports")


@case(**NOTHING)
def test_down_ends_the_forwarders_after_a_failed_up(bed):
    cluster = Typed(bed)
    with tempfile.NamedTemporaryFile("w") as conf:
        conf.write("heartbeat = never\n")
        conf.flush()
        shows(cluster.up("2", "--conf", conf.name, code=1), "the node on n1")
    eq(list(published(cluster("status"))), ["n1", "n2"])
    started = forwarders(cluster)
    check(len(started) >= 4, started)
    cluster("down")
    eq([pid for pid in started if hosts.start_time(pid) is not None], [])


@case(**NOTHING, weight=4, table={"plain": (), "small-disc": ("--disc", "300")})
def test_a_node_with_published_ports_has_no_rights_of_root(bed, options):
    cluster = Typed(bed)
    ports = published(cluster.up("1", *options))
    for _ in ("first start", "restart"):
        node, = hosts.find(cluster.name)["n1"].servers()
        status = pathlib.Path(f"/proc/{node}/status").read_text()
        for line in re.findall(r"^(?:Uid|Gid|Groups):(.*)$", status, re.M):
            check("0" not in line.split(), status)
        shows(status, r"^CapPrm:\s+0+$")
        eq(api(ports["n1"][1], "overview")["node"], "rabbit@n1")
        cluster("run", "n1", "--", "rabbitmq-plugins", "enable", "rabbitmq_stomp")
        cluster("kill", "n1")
        cluster("start", "n1")


@case(**NOTHING)
def test_no_ports_starts_no_forwarder(bed):
    cluster = Typed(bed)
    eq(published(cluster.up("1", "--no-start", "--no-ports") + cluster("status")), {})
    eq(forwarders(cluster), [])


class Machine:
    """A private network and folder of clusters, in which the usual ports and the name `main` are free."""

    def __init__(self, bed, folder):
        self.bed, self.enter = bed, ["unshare", "--net"]
        self.env = {**os.environ, "WARREN_CLUSTER_DIR": f"{folder}/clusters"}
        holder = self.start("sh", "-c", "ip link set lo up && echo && exec sleep infinity")
        holder.stdout.readline()
        self.pid, self.enter = holder.pid, ["nsenter", "-t", str(holder.pid), "-n"]

    def start(self, *command):
        process = subprocess.Popen([*self.enter, *command], env=self.env, stdout=subprocess.PIPE, text=True)
        self.bed.on_end(lambda: (process.kill(), process.wait()))
        return process

    def run(self, *command):
        done = subprocess.run([*self.enter, *command], env=self.env, capture_output=True, text=True,
                              timeout=120, check=False)
        eq(done.returncode, 0, f"{command}\n{done.stdout}{done.stderr}")
        return done.stdout


@case(**NOTHING, weight=12)
def test_the_first_programs_run_against_the_trial_cluster_from_an_ordinary_shell(bed):
    readme = (TOP / "README.md").read_text()
    programs = dict(re.findall(r"^```python\n# (\w+)\.py\n(.*?)^```$", readme, re.M | re.S))
    nodes = re.search(r"^nodes = .* for port in .*$", readme, re.M)[0]
    send, receive = (re.sub(r"(?m)^nodes = .*$", nodes, programs[name]) for name in ("send", "receive"))
    with tempfile.TemporaryDirectory() as folder:
        machine = Machine(bed, folder)
        occupy = ("import socket, time; s = socket.create_server(('', 15674));"
                  "print(flush=True); time.sleep(600)")
        machine.start(sys.executable, "-c", occupy).stdout.readline()
        try:
            ports = published(machine.run(PROGRAM, "up", "3", "--bin", bed.bin, "--while", str(machine.pid)))
            eq([ports["n1"], ports["n2"], ports["n3"][0]], [(5672, 15672), (5673, 15673), 5674])
            check(ports["n3"][1] != 15674, "a port that is in use was taken")
            eq(set(re.findall(r"(\S+):\d+ +\S+:\* .*socat", machine.run("ss", "-Hltnp"))), {"127.0.0.1"})

            log = pathlib.Path(folder, "received")
            log.touch()
            machine.start("sh", "-c", 'exec "$0" -c "$1" > "$2"', sys.executable, receive, log)
            eq(machine.run(sys.executable, "-c", programs["send"]), "sent\n")
            until(lambda: "Hello" in log.read_text(), "the first message")
            machine.run(PROGRAM, "kill", "n1")
            eq(machine.run(sys.executable, "-c", send.replace("Hello", "Again")), "sent\n")
            until(lambda: "Again" in log.read_text(), "a message after the kill", 60)
        finally:
            machine.run(PROGRAM, "down")
        check("socat" not in machine.run("ss", "-Hltnp"), "a port is still published")
