"""Starts nodes with a limit of memory, kills those that pass it, and watches the light clients."""

import os
import pathlib
import re
import signal
import threading

from crowd import light
from crowd.link import SOCKET_BUFFER, transports
from harness import PATIENCE_S, check

PLUGINS = ",".join(f"rabbitmq_{name}" for name in ("mqtt", "web_mqtt", "stomp", "web_stomp", "stream"))
SETTINGS = f"""heartbeat = 3600
handshake_timeout = {PATIENCE_S * 1000}
ssl_handshake_timeout = {PATIENCE_S * 1000}
mqtt.login_timeout = {PATIENCE_S * 1000}
stomp.login_timeout = {PATIENCE_S * 1000}
tcp_listen_options.backlog = 4096
tcp_listen_options.sndbuf = {SOCKET_BUFFER}
tcp_listen_options.recbuf = {SOCKET_BUFFER}
listeners.ssl.1 = 5671
mqtt.listeners.ssl.1 = 8883
stomp.listeners.ssl.1 = 61614
stream.listeners.ssl.1 = 5551
web_mqtt.ssl.port = 15676
web_stomp.ssl.port = 15673
ssl_options.certfile = /etc/rabbitmq/ca.pem
ssl_options.keyfile = /etc/rabbitmq/ca.key
"""
# The arguments of @case for a test that calls Watch().
NODES = {"start": False, "oracle": False, "env": {"RABBITMQ_ENABLED_PLUGINS": PLUGINS}}
POLL_S = 0.02


class Watch:
    """Does what the kernel does to a container, except that only the private memory of a node counts."""

    def __init__(self, bed, limit_mib, io_threads):
        self.bed, self.limit_mib, self.lights = bed, limit_mib, []
        self._start_nodes(io_threads)
        self.peaks_kib, self.files_kib = (dict.fromkeys(bed.test.hosts, 0) for _ in range(2))
        self.pids = {host.name: host.servers()[0] for host in bed}
        self.deaths, self.over, self.lock = {}, threading.Event(), threading.Lock()
        bed.on_end(self.over.set)
        threading.Thread(target=self._poll, daemon=True).start()

    def _start_nodes(self, io_threads):
        bed, names = self.bed, self.bed.test.hosts
        for host in bed:
            transports.certify(host.etc, "ca", "/CN=localhost")
            (host.etc / "rabbitmq.conf").write_text(
                f"{SETTINGS}warren.io_threads = {io_threads}\n"
                f"total_memory_available_override_value = {self.limit_mib << 20}\n")
        bed.start(*names)
        for name in names[1:]:
            bed.join(name, names[0])
        if len(names) > 1:
            bed.await_votes(*names)

    def restart(self, name):
        """The next poll sees the peak of the start."""
        with self.lock:
            self.bed[name].stop()
            self.bed.start(name)
            self.pids[name] = self.bed[name].servers()[0]

    def _poll(self):
        while not self.over.wait(POLL_S):
            for name in self.pids.keys() - self.deaths.keys():
                try:
                    with self.lock:
                        self._measure(name)
                except (OSError, KeyError):
                    self.deaths[name] = f"{name} has ended by itself"

    def _measure(self, name):
        """The kernel's peak, less the mapped files, shows what has happened between two polls."""
        status = pathlib.Path(f"/proc/{self.pids[name]}/status").read_text()
        kib = {field: int(value) for field, value in re.findall(r"(\w+):\s+(\d+) kB", status)}
        self.files_kib[name] = max(self.files_kib[name], kib["RssFile"] + kib["RssShmem"])
        peak = max(self.peaks_kib[name], kib["RssAnon"], kib["VmHWM"] - self.files_kib[name])
        self.peaks_kib[name] = peak
        if peak > self.limit_mib << 10:
            os.kill(self.pids[name], signal.SIGKILL)
            self.deaths[name] = f"{name} was killed with {peak >> 10} of {self.limit_mib} MiB"

    def add_light_clients(self):
        """Each node gets one of each protocol, whose queue is led by the next node."""
        names = self.bed.test.hosts
        self.lights = [light.LightClient(self.bed, protocol, name, leader)
                       for name, leader in zip(names, names[1:] + names[:1]) for protocol in light.PROTOCOLS]

    def check(self):
        check(not self.deaths, *self.deaths.values())
        for client in self.lights:
            check(not client.failure, client.failure)
            if client.waiting_s() >= PATIENCE_S:
                raise AssertionError(f"{client.name} has been waiting for {PATIENCE_S} s: {client.step()}")

    def further_rounds(self, count):
        """Returns a function that lists the light clients which have not made `count` further rounds."""
        goals = {client: client.rounds + count for client in self.lights}
        return lambda: [client.name for client, goal in goals.items() if client.rounds < goal]

    def alarms(self):
        text = self.bed.ctl(self.bed.test.hosts[0], "-q", "alarms", tool="rabbitmq-diagnostics").text
        return [line for line in text.splitlines() if re.search("memory|disk", line, re.I)]

    def breakdown(self, name):
        """The uses of at least 2 MB, as the node reports them."""
        text = self.bed.ctl(name, "-q", "memory_breakdown", "--unit", "mb", tool="rabbitmq-diagnostics",
                            code=None).stdout
        return ", ".join(f"{use} {mb} MB" for use, mb in re.findall(r"^(\w+): (\d+)", text, re.M)
                         if int(mb) >= 2)

    def figures(self):
        """The peaks and the longest wait of a light client since the last call."""
        with self.lock:
            peaks = [f"{100 * peak / (self.limit_mib << 10):.0f} %" for peak in self.peaks_kib.values()]
            for name in self.pids.keys() - self.deaths.keys():
                pathlib.Path(f"/proc/{self.pids[name]}/clear_refs").write_text("5")
                self.peaks_kib[name] = 0
        text = f"peaks {', '.join(peaks)} of {self.limit_mib} MiB"
        if self.lights:
            wait_s, name = max((max(one.longest_s, one.waiting_s()), one.name) for one in self.lights)
            text += f"; longest wait {wait_s:.1f} s ({name})"
        for client in self.lights:
            client.longest_s = 0
        return text
