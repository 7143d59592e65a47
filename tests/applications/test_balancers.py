"""Clients that know a single address leave a failed node with the help of HAProxy or keepalived.

The clients have no heartbeats and no time limit for confirms, so only the balancer can move them.
The tests print how long that takes, and do not judge the time.
"""

import contextlib
import subprocess
import threading
import time

import pika
from balancers import VIRTUAL_ADDRESS, holder_of_address, start_haproxy, start_keepalived
from bed_setup import form_cluster
from events import NODES
from harness import case, until
from name_server import NameServer
from test_http import get
from traffic import PERSISTENT


class Clients:
    """A publisher and a consumer of one queue. Each message holds the time at which it was published."""

    def __init__(self, bed, address, queue, heartbeat=0):
        self._host, self._queue, self._stopped = bed["client"], queue, threading.Event()
        self._parameters = pika.ConnectionParameters(address, heartbeat=heartbeat)
        self.confirmed, self.arrivals = set(), {}
        bed.on_end(self._stopped.set)
        for role in (self._publish, self._consume):
            threading.Thread(target=self._keep_connected, args=(role,), daemon=True).start()
        self.await_message_after(0)

    def _keep_connected(self, role):
        while not self._stopped.wait(0.1):
            with contextlib.suppress(Exception):
                with self._host.network():
                    channel = pika.BlockingConnection(self._parameters).channel()
                channel.queue_declare(self._queue, durable=True)
                role(channel)

    def _publish(self, channel):
        channel.confirm_delivery()
        while not self._stopped.wait(0.1):
            now = time.monotonic()
            with contextlib.suppress(pika.exceptions.NackError):
                channel.basic_publish("", self._queue, repr(now), PERSISTENT)
                self.confirmed.add(now)

    def _consume(self, channel):
        for method, _, body in channel.consume(self._queue):
            self.arrivals.setdefault(float(body), time.monotonic())
            channel.basic_ack(method.delivery_tag)

    def await_message_after(self, moment):
        until(lambda: max(list(self.arrivals), default=0) > moment, f"a new message in {self._queue}")

    def longest_pause_after(self, moment):
        times = [moment, *(arrival for arrival in list(self.arrivals.values()) if arrival > moment)]
        return max(later - earlier for earlier, later in zip(times, times[1:]))


def freeze(bed, name):
    bed[name].pause()


def cut(bed, name):
    bed.cut(name, *(other for other in NODES if other != name))


def kill(bed, name):
    bed[name].kill()


def drain(bed, name):
    bed.ctl(name, "drain", tool="rabbitmq-upgrade")


def lost_host(bed, name):
    """Takes the host off the switch, which also stops its ARP packets."""
    subprocess.run(["nsenter", "-t", str(bed.cluster.keeper), "-n",
                    "ip", "link", "set", f"h{bed[name].number}", "nomaster"], check=True)


def cut_of_another_node(bed, name):
    other = next(other for other in NODES if other != name)
    cut(bed, other)
    until(lambda: get(bed, other, "health/checks/ready-to-serve-clients", code=503), f"{other} is not ready")
    holder_of_address(bed)


FAULTS = {fault.__name__: fault for fault in (freeze, cut, kill, drain, lost_host)}
LONG = {"kill", "drain", "lost_host"}


def check_recovery(bed, all_clients, fault, name):
    bed.await_copies(name)
    began = time.monotonic()
    fault(bed, name)
    failed = time.monotonic()
    for clients in all_clients:
        clients.await_message_after(failed)
        confirmed = set(clients.confirmed)
        until(lambda: confirmed <= set(clients.arrivals), "every confirmed message arrives")
    pause = max(clients.longest_pause_after(began) for clients in all_clients)
    print(f"     {bed.test.name}: the clients paused for {pause:.1f} s", flush=True)


@case(names=(*NODES, "client", "proxy"), start=False, oracle=False, table=FAULTS, long=LONG)
def test_haproxy_moves_the_clients_of_a_failed_node(bed, fault):
    form_cluster(bed)
    start_haproxy(bed, "proxy")
    all_clients = [Clients(bed, bed["proxy"].address, f"orders-{number}") for number in range(3)]
    name = bed.rows("n1", "list_connections", "node")[0]["node"].split("@")[1]
    check_recovery(bed, all_clients, fault, name)
    until(lambda: get(bed, "proxy", "whoami"), "the management API answers through HAProxy")


@case(names=("old", "new", "proxy"), joined=False, start=False, oracle=False)
def test_haproxy_starts_with_missing_names_and_follows_a_new_address(bed):
    names = NameServer(bed).names
    names["n1"] = [bed["old"].address]
    start_haproxy(bed, "proxy")
    for host in (bed["old"], bed["new"]):
        (host.etc / "rabbitmq.conf").write_text("loopback_users = none\n")
        host.start(env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_management"})
        names["n1"] = [host.address]
        until(lambda: get(bed, "proxy", "overview")["node"] == host.node, f"HAProxy reaches {host.name}")


@case(names=(*NODES, "client"), start=False, oracle=False,
      table={**FAULTS, "cut_of_another_node": cut_of_another_node}, long={*LONG, "cut_of_another_node"})
def test_keepalived_moves_the_clients_of_a_failed_node(bed, fault):
    form_cluster(bed)
    start_keepalived(bed)
    # A lost host resets no connection. The next holder does that when the client sends something.
    clients = Clients(bed, VIRTUAL_ADDRESS, "orders", heartbeat=5 if fault is lost_host else 0)
    check_recovery(bed, [clients], fault, holder_of_address(bed))


@case(names=(*NODES, "client", "proxy"), start=False, oracle=False, long=True, alone=True)
def test_a_short_stall_of_all_nodes_ends_no_session(bed):
    form_cluster(bed)
    start_haproxy(bed, "proxy")
    start_keepalived(bed)
    holder_of_address(bed)
    with bed["client"].network():
        connections = [pika.BlockingConnection(pika.ConnectionParameters(address))
                       for address in (bed["proxy"].address, VIRTUAL_ADDRESS)]
    for name in NODES:
        bed[name].pause()
    time.sleep(3.5)
    for name in NODES:
        bed[name].resume()
    for connection in connections:
        connection.sleep(1)
        connection.channel().queue_declare("orders", durable=True)
