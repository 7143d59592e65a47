"""Publishes the AMQP port and the management page of each host on the machine's loopback address."""

import contextlib
import pathlib
import socket
import time

from hosts import AMQP_PORT, Cluster, ClusterError, Host

LOOPBACK = "127.0.0.1"
PAGE_PORT = 15672
START_LIMIT_S = 20


def reserve(wanted: int) -> socket.socket:
    """Binds the wanted port, or else any free one. socat can listen on it while this socket holds it."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        holder.bind((LOOPBACK, wanted))
    except OSError:
        holder.bind((LOOPBACK, 0))
    return holder


def listen_address(port: int) -> str:
    return f"TCP4-LISTEN:{port},bind={LOOPBACK},reuseaddr,fork,backlog=1024,nodelay"


def forward(host: Host, outer: int, inner: int) -> None:
    """Starts socat as a process of the host that listens in the machine's network.

    For each connection, a second socat enters the host's network and connects to the node."""
    inward = f"nsenter -t 1 -n socat -lf /dev/null FD:0,shut-down TCP4:{LOOPBACK}:{inner},nodelay"
    escaped = inward.replace(":", r"\:").replace(",", r"\,")
    host.spawn("socat", listen_address(outer), f"EXEC:{escaped},nofork", log="ports.log", in_network=False)


def await_listener(host: Host, port: int) -> None:
    deadline = time.monotonic() + START_LIMIT_S
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError), socket.create_connection((LOOPBACK, port), timeout=1):
            return
        time.sleep(0.01)
    raise ClusterError(f"port {port} could not be published for {host.name}:\n{host.tail()}")


def publish(cluster: Cluster, prefers_usual: bool) -> None:
    """Enables the page on every host and forwards two ports to it, until the cluster ends.

    With `prefers_usual`, the first host gets 5672 and 15672 if they are free, the second 5673 and 15673,
    and so on."""
    published: dict[str, list[int]] = {}
    with contextlib.ExitStack() as holders:
        for number, host in enumerate(cluster):
            pathlib.Path(host.etc, "enabled_plugins").write_text("[rabbitmq_management].\n")
            for inner in (AMQP_PORT, PAGE_PORT):
                holder = holders.enter_context(reserve(inner + number if prefers_usual else 0))
                outer = holder.getsockname()[1]
                forward(host, outer, inner)
                published.setdefault(host.name, []).append(outer)
        for name, ports in published.items():
            for port in ports:
                await_listener(cluster[name], port)
    with cluster.faults() as state:
        state["ports"] = published


def describe(cluster: Cluster) -> list[str]:
    """Returns a line with the addresses of each host that has published ports."""
    lines = []
    for name, (amqp, page) in cluster.settings().get("ports", {}).items():
        host = cluster[name]
        running = {word for words in host.processes().values() for word in words}
        if not {listen_address(amqp), listen_address(page)} <= running:
            addresses = "its socat has ended, so its ports are no longer published"
        else:
            url = f"amqp://guest:guest@{LOOPBACK}:{amqp}"
            clients = "a witness has no AMQP port" if host.witness_mark.exists() else url
            addresses = f"{clients:<{len(url)}}  http://{LOOPBACK}:{page}"
        lines.append(f"{name:<15} {addresses}")
    return lines
