"""One node or a cluster of either broker on loopback, and the CPU time that it uses."""

import contextlib
import pathlib
import resource
import socket
import subprocess
import time

import node
import peer
import timers
import tokens
import transports

PATIENCE_S = 120
PLUGINS = tuple(f"rabbitmq_{name}" for name in (
    "management", "prometheus", "mqtt", "web_mqtt", "stomp", "web_stomp", "stream", "stream_management",
    "shovel", "federation", "consistent_hash_exchange", "random_exchange", "auth_backend_oauth2"))
LISTENERS = {"amqps": "listeners.ssl.1", "mqtt": "mqtt.listeners.tcp.1", "stomp": "stomp.listeners.tcp.1",
             "stream": "stream.listeners.tcp.1"}
WEB_LISTENERS = ("web_mqtt", "web_stomp", "prometheus")
CONFIG = """distribution.listener.interface = 127.0.0.1
ssl_options.cacertfile = {folder}/ca.pem
ssl_options.certfile = {folder}/server.pem
ssl_options.keyfile = {folder}/server.key
auth_backends.1 = internal
auth_backends.2 = rabbit_auth_backend_oauth2
auth_oauth2.resource_server_id = mq
auth_oauth2.default_key = good
auth_oauth2.signing_keys.good = {folder}/issuer/good.pem
"""
REST_STEP_S, REST_STEPS, RESTING_SHARE = 0.01, 2, 0.1


def until(condition, what):
    deadline = time.monotonic() + PATIENCE_S
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain until {what}")
        time.sleep(0.02)
    return result


def with_descendants(pids):
    parents = {}
    for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            parents[int(path.parent.name)] = int(path.read_text().rpartition(")")[2].split()[1])
    found = list(pids)
    for known in found:
        found += [pid for pid, parent in parents.items() if parent == known]
    return found


def process_seconds(pid):
    """Reads the CPU clock of a process, which is exact, whereas /proc counts in steps of 10 ms."""
    return time.clock_gettime((~pid << 3) | 2)


def tool_seconds():
    """The CPU time of the child processes that have ended. While a row is timed, only tools end."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class MeasuredBroker:
    """Runs until `stack` closes. The `installation` is Warren's programs, or the folder of RabbitMQ."""

    def __init__(self, is_warren, installation, size, stack):
        self.is_warren, self.nodes, self.ports = is_warren, [], []
        self.folder = node.workplace()
        stack.callback(node.remove, self.folder)
        transports.certify(self.folder, "ca", "/CN=Benchmark CA")
        transports.certify(self.folder, "server", "/CN=localhost")
        self.issuer = tokens.Issuer(self.folder)
        most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(most_files, 65536), most_files))
        settings = ({"bin_dir": installation, "steady": size > 1} if is_warren
                    else self._prepare_erlang(installation, stack))
        for number in range(size):
            self._start_node(f"node{number}", settings, stack)
        for member in self.nodes[1:]:
            for words in (("stop_app",), ("join_cluster", self.nodes[0].name), ("start_app",)):
                member.ctl(*words, timeout=PATIENCE_S)
        for member, ports in zip(self.nodes, self.ports):
            for port in (member.http_port, *ports.values()):
                until(lambda: self._listens(port), f"port {port} is open")
        self._pids = with_descendants(member.process.pid for member in self.nodes)
        self.idle_share = 0
        self.idle_share = sorted(self._busy_share(1) for _ in range(3))[1]

    def _prepare_erlang(self, installation, stack):
        """Starts a port mapper, because the one that Erlang would start outlives the nodes."""
        own, port, tool_port = installation / "bin" / "epmd", node.free_port(), str(node.free_port())
        mapper = subprocess.Popen([own if own.exists() else "epmd", "-port", str(port),
                                   "-address", "127.0.0.1"])
        stack.callback(mapper.wait)
        stack.callback(mapper.kill)
        return {"bin_dir": peer.programs(installation, self.folder), "epmd_port": port,
                "env": {"RABBITMQ_CTL_DIST_PORT_MIN": tool_port, "RABBITMQ_CTL_DIST_PORT_MAX": tool_port}}

    def _start_node(self, name, settings, stack):
        ports = {listener: node.free_port() for listener in (*LISTENERS, *WEB_LISTENERS)}
        config = CONFIG.format(folder=self.folder) + (timers.LATE_BALANCING if self.is_warren else "")
        config += "".join(f"{key} = 127.0.0.1:{ports[listener]}\n" for listener, key in LISTENERS.items())
        config += "".join(f"{listener}.tcp.ip = 127.0.0.1\n{listener}.tcp.port = {ports[listener]}\n"
                          for listener in WEB_LISTENERS)
        member = node.Node("warren" if self.is_warren else "oracle", name, self.folder, config, PLUGINS,
                           **settings)
        stack.callback(lambda: member.process and member.kill9())
        self.nodes.append(member.start(PATIENCE_S))
        self.ports.append({"amqp": member.port, "http": member.http_port, **ports})

    @staticmethod
    def _listens(port):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
            return True
        return False

    def cpu_seconds(self):
        total = 0
        for pid in self._pids:
            with contextlib.suppress(OSError):  # The starting scripts have short-lived children.
                total += process_seconds(pid)
        return total

    def _busy_share(self, seconds):
        before, began = self.cpu_seconds(), time.monotonic()
        time.sleep(seconds)
        return (self.cpu_seconds() - before) / (time.monotonic() - began) - self.idle_share

    def rest(self, longest_s=2):
        """Waits until the nodes have done the work that they have deferred."""
        deadline, quiet = time.monotonic() + longest_s, 0
        while quiet < REST_STEPS and time.monotonic() < deadline:
            quiet = quiet + 1 if self._busy_share(REST_STEP_S) < RESTING_SHARE else 0
