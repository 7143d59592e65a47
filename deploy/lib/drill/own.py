"""A cluster of the drill's own, made with deploy/cluster, and how each fault is played there.

Each host has a node, except `clients`, from which the load connects. Owner: deploy/drill.
"""

import argparse
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import time
from collections.abc import Callable
from typing import Any

import exactly_once
import faults
import flipped_bit
import hosts
import layout
import limping
import noisy_host
import pika
import pika_connections
import sick_host
from hosts import ClusterError
from load import Load
from plan import Fault
from report import Gaps, Played, Row
from running import Found

TOP = pathlib.Path(__file__).resolve().parents[3]
DISC_MB = 700
ZONES, WITNESS = ("a", "b", "c"), "witness"
LAYOUTS = {"plain": "three hosts with a node each",
           "small-discs": f"three hosts with a node each, with discs of {DISC_MB} MB",
           "zones": "six hosts with a node each, in three zones",
           "witness": "two hosts with a data node each, and one with a witness",
           "sites": "two sites of three hosts each, a primary and its standby"}
# Programs that were installed below a prefix, as RabbitMQ's may be, would otherwise share that folder.
HOST_FOLDERS = {"RABBITMQ_CONFIG_FILE": "/etc/rabbitmq/rabbitmq.conf",
                "RABBITMQ_ENABLED_PLUGINS_FILE": "/etc/rabbitmq/enabled_plugins",
                "RABBITMQ_MNESIA_BASE": "/var/lib/rabbitmq/mnesia",
                "RABBITMQ_LOG_BASE": "/var/log/rabbitmq"}
CALM_S = 0.5  # of load before each fault


def config_of(nodes: list[str]) -> str:
    return "loopback_users = none\ncluster_formation.peer_discovery_backend = classic_config\n" + "".join(
        f"cluster_formation.classic_config.nodes.{number} = rabbit@{name}\n"
        for number, name in enumerate(nodes, 1))


class Cluster:
    """Joined nodes under load, from `with` to its end."""

    cluster: hosts.Cluster  # `make` sets these two.
    load: Load

    def __init__(self, options: argparse.Namespace, say: Callable[[str], None], kind: str) -> None:
        self.options, self.say, self.kind = options, say, kind
        self.nodes = [f"n{number + 1}" for number in range({"zones": 6, "witness": 2}.get(kind, 3))]
        self.name, self.last_victim, self.no_slow_disc = f"drill-{os.getpid()}", "", ""
        self.rows: Played = []
        self.env = dict(HOST_FOLDERS)

    def __enter__(self) -> "Cluster":
        try:
            self.make()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        if hasattr(self, "load"):
            self.load.stop()
        hosts.destroy(self.name)

    def host_names(self) -> list[str]:
        return [*self.nodes, *([WITNESS] if self.kind == "witness" else [])]

    def make(self) -> None:
        names = [*self.host_names(), "clients"]
        command = [str(TOP / "deploy" / "cluster"), "up", "--names", ",".join(names),
                   "--no-start", "--no-ports", "--cluster", self.name, "--while", str(os.getpid())]
        command += ["--bin", self.options.bin] if self.options.bin else []
        command += ["--disc", str(DISC_MB)] if self.kind == "small-discs" else []
        if subprocess.run(command, stdout=None if self.options.verbose else subprocess.DEVNULL).returncode:
            raise ClusterError("the hosts could not be made")
        self.cluster = hosts.find(self.name)
        self.prepare_slow_disc()
        self.start_nodes()
        self.say(f"{', '.join(names[:-1])} are up and joined (deploy/cluster shell n1 --cluster {self.name})")
        self.load = Load("drill", self.nodes, self.dial, self.options.queues)
        self.load.start()
        if self.options.mqtt and self.kind == "sites":
            self.say("the faults of two sites are played without MQTT clients")
        elif self.options.mqtt:
            self.add_mqtt_clients()

    def prepare_slow_disc(self) -> None:
        """Nodes are started with a library that can delay their syncs and reads."""
        if sick_host.DISC_FAULTS.intersection(self.options.only):
            try:
                self.env |= limping.slow_disc_environment(self.cluster)
            except ClusterError as why:
                self.no_slow_disc = str(why)

    def add_mqtt_clients(self) -> None:
        import mqtt_load  # Paho is needed only here.

        def connect(client: Any, name: str) -> None:
            with self.cluster["clients"].network():
                client._connect_timeout = 1  # Paho 1.6 has no public setting for it.
                client.connect(self.cluster[name].address, mqtt_load.PORT)

        for name in self.nodes:
            if (done := self.cluster[name].run("rabbitmq-plugins", "enable", "rabbitmq_mqtt")).returncode:
                raise ClusterError(f"MQTT cannot be enabled on {name}: {done.stderr.strip()}")
        mqtt_load.add_clients(self.load, connect)

    def start_nodes(self) -> None:
        nodes = [self.cluster[name] for name in self.nodes]
        layout.assign_zones(nodes, ZONES if self.kind == "zones" else ())
        self.form(self.nodes)
        if self.kind == "witness":
            self.cluster[WITNESS].start()
            layout.join(self.cluster[WITNESS], nodes[0], "witness")

    def form(self, names: list[str]) -> None:
        """Starts the nodes of these hosts as one cluster."""
        for name in names:
            (self.cluster[name].etc / "rabbitmq.conf").write_text(config_of(names))
            self.cluster[name].start(env=self.env, wait=False)
        for name in names:
            self.cluster[name].wait_ready(120)
        self.until(lambda: len(self.ask("cluster_status", on=names[0])["running_nodes"]) == len(names),
                   "the nodes do not find each other")

    def dial(self, name: str) -> pika.BlockingConnection:
        with self.cluster["clients"].network():
            return pika_connections.connect(pika.ConnectionParameters(
                self.cluster[name].address, hosts.AMQP_PORT, socket_timeout=1, stack_timeout=3))

    # -- between faults --------------------------------------------------------------------------------

    def ask(self, *words: str, on: str = "") -> Any:
        """The answer of rabbitmqctl in JSON."""
        host = self.cluster[on or self.nodes[0]]
        text = host.run("rabbitmqctl", "--silent", "--formatter", "json", *words).stdout
        return json.loads(text[min(text.index(sign) for sign in "[{" if sign in text):])

    def until(self, probe: Callable[[], Found], trouble: str, timeout: float = 90) -> Found:
        """Polls until `probe` returns a true value, and returns it."""
        deadline, told = time.monotonic() + timeout, time.monotonic()
        while True:
            with contextlib.suppress(ValueError, KeyError, subprocess.TimeoutExpired):
                if found := probe():
                    return found
            if time.monotonic() > deadline:
                raise ClusterError(f"{trouble} (waited {timeout} s)\n"
                                   + self.cluster[self.nodes[0]].run("rabbitmqctl", "cluster_status").stdout)
            if time.monotonic() - told > 10:
                self.say(f"   still waiting: {trouble}")
                told = time.monotonic()
            time.sleep(0.2)

    def whole(self) -> list[dict[str, Any]]:
        """The queues' rows once every replica is online, so that the next fault is the only one."""
        if self.kind == "witness" and self.ask("cluster_status")["out_of_sync_nodes"]:
            return []
        rows: list[dict[str, Any]] = self.ask("list_queues", "name", "leader", "members", "online")
        complete = all(len(row.get("online") or ()) >= len(row.get("members") or ()) for row in rows)
        return rows if complete else []

    def leaders(self, rows: list[dict[str, Any]]) -> dict[str, str]:
        """{queue: host of its leader}, for the queues whose leader is known."""
        found = {row["name"]: (row.get("leader") or "").partition("@")[2] for row in rows}
        return {queue: leader for queue, leader in found.items() if leader in self.nodes}

    def settle(self) -> dict[str, str]:
        """Waits for all replicas, balances the leaders, and places clients where they will see a failover."""
        leaders = self.leaders(self.until(self.whole, "not every copy of every queue is back"))
        if len({list(leaders.values()).count(name) for name in self.nodes}) > 1:
            self.cluster[self.nodes[0]].run("rabbitmq-queues", "rebalance", "all")
            leaders = self.leaders(self.ask("list_queues", "name", "leader"))
        self.load.place(leaders)
        self.load.go_home()
        self.require_flow()
        return leaders

    def require_flow(self) -> None:
        if late := self.load.wait_flow():
            raise ClusterError("with nothing broken, clients do not get on: " + "; ".join(late))

    def victim(self, leaders: dict[str, str]) -> str:
        """The node that leads the most queues, other than the previous victim."""
        led = {name: list(leaders.values()).count(name) for name in self.nodes if name != self.last_victim}
        self.last_victim = max(led, key=lambda name: led[name])
        return self.last_victim

    def calm(self) -> None:
        """The baseline row, measured without a fault."""
        page = self.load.ledger.turn()
        self.settle()
        self.rows.append((Row("nothing broken", gaps=self.load.calm()), page))

    # -- playing ---------------------------------------------------------------------------------------

    def play(self, fault: Fault) -> bool:
        """Injects one fault and repairs it. Returns False if the cluster did not recover."""
        if reason := self.why_not(fault):
            self.rows.append((Row(fault.name, note=reason), None))
            return True
        try:
            self.play_on(fault)
        except (ClusterError, subprocess.TimeoutExpired) as why:
            self.say(f"!! {why}")
            self.rows.append((Row(fault.name, note=str(why).splitlines()[0], broken=True), None))
            return False
        return True

    def play_on(self, fault: Fault) -> None:
        page, gaps, note, pace = self.load.ledger.turn(), Gaps(), "", None
        for step in self.nodes if fault.each else (None,):
            leaders = self.settle()
            victim = step or self.victim(leaders)
            zone = layout.zone_of(self.cluster[victim])
            self.say(f"{fault.name}{'' if fault.together else ' ' + (zone or victim)}: {fault.about}")
            self.load.measure(set(layout.hosts_in(self.cluster, zone)) if zone else {victim})
            time.sleep(CALM_S)
            if fault.limps:
                pace = sick_host.play(self, fault, self.cluster[victim])
            else:
                getattr(self, "do_" + fault.name.replace("-", "_"))(self.cluster[victim])
            if fault.blocks:
                self.load.measure({victim}, afresh=True)
            if late := self.load.wait_flow():
                note = "clients that did not get on within 60 s: " + "; ".join(late)
            gaps = gaps.worst(self.load.gaps())
            self.say(f"   longest gap: {gaps}")
        name = fault.name if fault.each or fault.together else f"{fault.name} {zone or victim}"
        row = Row(name, fault.budget_ms, gaps, note=note, pace=pace)
        self.load.count(row, page, 30)
        self.rows.append((row, page))

    def incidents(self) -> list[Row]:
        """A failed row for each crash and each alarming log line, which a failover hides from clients."""
        return [Row("incident", note=text, is_incident=True) for text in self.cluster.incidents()]

    def why_not(self, fault: Fault) -> str:
        if fault.name in sick_host.DISC_FAULTS:
            return self.no_slow_disc
        if fault.name == "rolling-upgrade" and not self.options.to:
            return "no release to go to; name the folder with its programs: --to FOLDER"
        return ""

    def hold(self) -> None:
        time.sleep(self.options.hold)

    def do_kill(self, host: hosts.Host) -> None:
        host.kill()
        self.hold()
        host.start(env=self.env)

    def do_power_failure(self, _: hosts.Host) -> None:
        nodes = [self.cluster[name] for name in self.nodes]
        for host in nodes:
            host.signal(signal.SIGKILL)
        for host in nodes:
            host.wait_gone()
        self.hold()
        for host in nodes:
            host.start(env=self.env, wait=False)
        for host in nodes:
            host.wait_ready(120)

    def do_pause(self, host: hosts.Host) -> None:
        host.pause()
        self.hold()
        host.resume()

    def do_cut(self, host: hosts.Host, one_way: bool = False) -> None:
        faults.cut(self.cluster, host.name, one_way=one_way)
        self.hold()
        faults.heal(self.cluster)

    do_witness_kill, do_witness_pause = do_kill, do_pause

    def do_zone(self, host: hosts.Host) -> None:
        layout.cut_zone(self.cluster, layout.zone_of(host))
        self.hold()
        faults.heal(self.cluster)

    def do_one_way(self, host: hosts.Host) -> None:
        self.do_cut(host, one_way=True)

    def do_restart(self, host: hosts.Host) -> None:
        host.stop()
        host.start(env=self.env)

    do_rolling_restart = do_restart

    def do_rolling_upgrade(self, host: hosts.Host) -> None:
        host.run("rabbitmq-upgrade", "drain")
        host.stop()
        host.bin = self.options.to
        host.start(env=self.env)

    def do_noisy_host(self, host: hosts.Host) -> None:
        noisy_host.play(self, host)

    def do_exactly_once(self, host: hosts.Host) -> None:
        exactly_once.play(self, host, (self.do_kill, self.do_cut, self.do_pause))

    def do_flipped_bit(self, host: hosts.Host) -> None:
        flipped_bit.play(self, host)

    def do_full_disc(self, host: hosts.Host) -> None:
        faults.fill(host)
        self.hold()
        faults.empty(host)
