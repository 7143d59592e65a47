"""The nodes on which some rows run one after the other, and the measurement of a row."""

import contextlib
import http.client
import json
import pathlib
import time
from collections.abc import Callable
from typing import NamedTuple

import node
from bulk_client import PATIENCE_S, BulkClient
from hold_probe import HoldProbe

VHOST = USER = "bench"
CONFIG = """distribution.listener.interface = 127.0.0.1
management.http.max_body_size = 100000000
prometheus.tcp.ip = 127.0.0.1
log.connection.level = error
warren.suspect_min = 3000
warren.suspect_max = 10000
"""


class Row(NamedTuple):
    run: Callable[["Scene"], None]
    is_needed: bool


def row(run: Callable[["Scene"], None]) -> Row:
    return Row(run, False)


def needed_row(run: Callable[["Scene"], None]) -> Row:
    """The later rows of the scene build on this one."""
    return Row(run, True)


def until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError("the work has not ended")
        time.sleep(0.1)


class Scene:
    FULL_SIZE = 100_000
    NODES = 1  # The third node is not measured, so that a row may kill it.

    def __init__(self, size: int, programs: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.size, self.stack, self.nodes = size, stack, []
        folder = node.workplace()
        stack.callback(node.remove, folder)
        self.metrics_ports = [node.free_port() for _ in range(self.NODES)]
        for number, port in enumerate(self.metrics_ports):
            member = node.Node("warren", f"held{number}", folder, f"{CONFIG}prometheus.tcp.port = {port}\n",
                               ("rabbitmq_management", "rabbitmq_prometheus"), bin_dir=programs.resolve())
            stack.callback(lambda member=member: member.process and member.kill9())
            self.nodes.append(member.start())
        for member in self.nodes[1:]:
            for words in (("stop_app",), ("join_cluster", self.nodes[0].name), ("start_app",)):
                member.ctl(*words)
        self.probes = [HoldProbe(member.process.pid, member.port, stack) for member in self.nodes[:2]]
        self.ctl("add_vhost", VHOST)
        self.ctl("add_user", USER, USER)
        self.ctl("set_permissions", "-p", VHOST, USER, ".*", ".*", ".*")
        self.client = self.connect()[0]

    @classmethod
    def rows(cls) -> dict[str, Row]:
        return {f"{cls.__name__.lower()}.{name}": step for name, step in vars(cls).items()
                if isinstance(step, Row)}

    def measure(self, step: Row) -> tuple[float, float]:
        """Returns the longest hold and the CPU time in ms, with the work that the nodes have deferred."""
        began_ms = [probe.cpu_ms() for probe in self.probes]
        for probe in self.probes:
            probe.longest_ms.value = 0
        step.run(self)
        until(self._is_quiet)
        if not all(probe.process.is_alive() for probe in self.probes):
            raise ConnectionError("an idle client has lost its connection")
        return (max(probe.longest_ms.value for probe in self.probes),
                max(probe.cpu_ms() - began for probe, began in zip(self.probes, began_ms)))

    def _is_quiet(self) -> bool:
        running = 0
        for _ in range(10):
            time.sleep(0.007)
            running += any(probe.is_runnable() for probe in self.probes)
        return running <= 3

    def connect(self, count: int = 1, member: int = 0) -> list[BulkClient]:
        clients = BulkClient.connect(self.nodes[member].port, count, VHOST, USER)
        for client in clients:
            self.stack.callback(client.socket.close)
        return clients

    def ctl(self, *words: str, tool: str = "rabbitmqctl") -> None:
        self.nodes[0].ctl(*words, tool=tool, timeout=PATIENCE_S)

    def set_policy(self, pattern: str, definition: dict[str, object]) -> None:
        self.ctl("set_policy", "-p", VHOST, "--apply-to", "queues", "bench", pattern, json.dumps(definition))

    def http(self, path: str, body: bytes | None = None) -> bytes:
        port = self.metrics_ports[0] if path.startswith("/metrics") else self.nodes[0].http_port
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)) as link:
            link.request("POST" if body else "GET", path, body, {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
            answer = link.getresponse()
            if answer.status >= 300:
                raise RuntimeError(f"{path}: {answer.status} {answer.read(300)!r}")
            return answer.read()

    def await_count(self, objects: str, count: int) -> None:
        until(lambda: json.loads(self.http(f"/api/{objects}?page=1&page_size=1"))["total_count"] == count)

    def await_depth(self, queue: str, count: int) -> None:
        until(lambda: self.client.depth(queue) == count)
