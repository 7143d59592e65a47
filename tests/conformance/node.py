"""Starts, stops and asks one broker node: Warren, or RabbitMQ as the oracle.

A node lives in its own folder with its own ports, cookie, config and logs, so any number can run
side by side.  Both brokers are started through the same environment variables.
"""

import base64
import collections
import contextlib
import hashlib
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

import amqp_wire

ROOT = pathlib.Path(__file__).resolve().parents[2]
HTTP_TIMEOUT = 2 * amqp_wire.DEFAULT_TIMEOUT
sys.path.append(str(ROOT / "tests" / "support"))
sys.path.append(str(ROOT / "deploy" / "lib" / "cluster"))

import incidents  # noqa: E402
import timers  # noqa: E402
from build_folder import BIN  # noqa: E402
from scratch import memory_folder  # noqa: E402

ORACLE_BIN = pathlib.Path("/usr/lib/rabbitmq/bin")
Done = collections.namedtuple("Done", "rc out err")


# The range lies between the default ports of the plugins and the ephemeral ones.
_unused_ports = random.sample(range(16000, 31000), 15000)
_all_nodes = []


def free_port():
    """A port that was free a moment ago, below the ephemeral range, never given twice."""
    while True:
        port = _unused_ports.pop()  # This is one step, so two threads cannot get the same port.
        with socket.socket() as s:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                s.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port


class Process(subprocess.Popen):
    """Remembers the signals that the tests have sent, which tell a requested exit from a crash."""

    signals = ()

    def send_signal(self, sig):
        if self.poll() is None:
            self.signals += (sig,)
        super().send_signal(sig)


class Node:
    """One broker process in `folder`; `config` is rabbitmq.conf text, `plugins` a list.

    A member of a cluster is made with `steady`, unless the failure detection is the subject of its test.
    """

    def __init__(self, kind, name, base, config="", plugins=(), env=None, bin_dir=None,
                 address="127.0.0.1", advanced=None, epmd_port=None, logs_env=True, steady=False):
        self.kind, self.folder = kind, pathlib.Path(base) / name
        self.folder.mkdir(parents=True, exist_ok=True)
        # Two runs on one host must not meet: node names are known to the whole host.
        tag = hashlib.sha1(str(base).encode()).hexdigest()[:6]
        self.name = f"{name}-{tag}@localhost"
        self.port, self.dist_port, self.http_port = free_port(), free_port(), free_port()
        self.bin = pathlib.Path(bin_dir) if bin_dir else (
            ORACLE_BIN if kind == "oracle" else BIN)
        self.process, self.log = None, self.folder / "node.log"
        self._processes, self._expected, self._lock = [], [], threading.Lock()
        self._found, self._reported, self._is_examined = collections.Counter(), collections.Counter(), True
        _all_nodes.append(self)
        self.config_path = self.folder / "rabbitmq.conf"
        self.plugins_path = self.folder / "enabled_plugins"
        config = f"management.tcp.port = {self.http_port}\n" \
                 "management.tcp.ip = 127.0.0.1\n" + config if "management" in str(plugins) \
            else config
        self.config_path.write_text(config)
        self.plugins_path.write_text(f"[{','.join(plugins)}].\n")
        self.env = {**os.environ, "HOME": str(self.folder),
                    "RABBITMQ_NODENAME": self.name, "RABBITMQ_NODE_PORT": str(self.port),
                    "RABBITMQ_NODE_IP_ADDRESS": address,
                    "RABBITMQ_DIST_PORT": str(self.dist_port),
                    "RABBITMQ_MNESIA_BASE": str(self.folder / "data"),
                    "RABBITMQ_LOG_BASE": str(self.folder / "log"),
                    "RABBITMQ_LOGS": str(self.log),
                    "RABBITMQ_CONFIG_FILE": str(self.config_path),
                    "RABBITMQ_CONF_ENV_FILE": str(self.folder / "rabbitmq-env.conf"),
                    "RABBITMQ_ENABLED_PLUGINS_FILE": str(self.plugins_path), **(env or {})}
        settings = timers.steady_conf(config) if steady else ""
        if threads := self.env.get("WARREN_TEST_IO_THREADS"):
            settings += f"warren.io_threads = {threads}\n"
        if kind != "oracle" and settings:
            (self.folder / "conf.d").mkdir(exist_ok=True)
            (self.folder / "conf.d" / "harness.conf").write_text(settings)
            self.env.setdefault("RABBITMQ_CONFIG_FILES", str(self.folder / "conf.d"))
        if not logs_env:  # RABBITMQ_LOGS silences the other log outputs of rabbitmq.conf
            del self.env["RABBITMQ_LOGS"]
            self.log = self.folder / "log" / f"{self.name}.log"
        (self.folder / "rabbitmq-env.conf").write_text("")
        if advanced:
            path = self.folder / "advanced.config"
            path.write_text(advanced)
            self.env["RABBITMQ_ADVANCED_CONFIG_FILE"] = str(path)
        cookie = self.folder / ".erlang.cookie"
        if not cookie.exists():
            cookie.write_text("CONFORMANCECOOKIE")
            cookie.chmod(0o400)
        if kind == "oracle":
            self.env["ERL_EPMD_PORT"] = str(epmd_port or 4369)

    # -- life ----------------------------------------------------------------------------------

    def start(self, timeout=90, wait=True, console=None):
        """Starts the process and waits until it answers AMQP."""
        out = console or open(self.folder / "stdout", "ab")
        self.process = Process([str(self.bin / "rabbitmq-server")], env=self.env, stdin=subprocess.DEVNULL,
                               stdout=out, stderr=out, cwd=self.folder, start_new_session=True)
        self._processes.append(self.process)
        self._is_examined = False
        if wait:
            try:
                self.wait_ready(timeout)
            except Exception:
                self.stop()
                raise
        return self

    def wait_ready(self, timeout=90):
        deadline = time.monotonic() + timeout
        while not self.answers():
            if self.process and self.process.poll() is not None:
                raise RuntimeError(f"{self.name} ended with {self.process.returncode}: "
                                   + self.tail())
            if time.monotonic() > deadline:
                raise RuntimeError(f"{self.name} did not answer in {timeout} s: " + self.tail())
            time.sleep(0.05)

    def answers(self):
        try:
            wire = amqp_wire.Connection("127.0.0.1", self.port, timeout=2)
        except OSError:
            return False
        try:
            return wire.start().name == "connection.start"
        except (OSError, amqp_wire.WireError):
            return False
        finally:
            wire.shut()

    def tail(self, size=1500):
        text = ""
        for path in (self.folder / "stdout", self.log):
            if path.exists():
                text += path.read_text(errors="replace")[-size:]
        return text

    def died(self):
        """True when the process ended by itself; says so once per crash in `folder`/stdout."""
        return self.process is not None and self.process.poll() is not None

    def kill9(self):
        """Kills the whole process group at once, as a power cut would."""
        self.process.kill()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait(20)
        self.process = None
        self._examine()  # The caller may remove the logs next.
        self._is_examined = True

    def stop(self):
        """Ends the node, politely first."""
        if not self.process:
            return
        self.process.terminate()
        try:
            self.process.wait(15)
        except subprocess.TimeoutExpired:
            pass
        self.kill9()

    # -- incidents -----------------------------------------------------------------------------

    def expect(self, *patterns):
        """The test provokes the incidents that match these regular expressions (see incidents.py)."""
        self._expected += patterns
        return self

    def expect_refused_start(self):
        return self.expect(incidents.REFUSED_START)

    def _examine(self):
        if self.kind == "oracle" or self._is_examined:
            return
        exits = [incidents.Exit(one.returncode, one.signals) for one in self._processes if one.poll() is not None]
        logs = [self.folder / "stdout", *self.log.parent.glob(f"{self.log.name}*")]
        found = collections.Counter(incidents.find(self.folder.name, exits, logs))
        with self._lock:
            self._found |= found

    def take_incidents(self):
        """The unexpected incidents that no earlier call has returned."""
        self._examine()
        with self._lock:
            new, self._reported = self._found - self._reported, self._found.copy()
        return incidents.unexpected(new.elements(), self._expected)

    # -- tools ---------------------------------------------------------------------------------

    def ctl(self, *args, tool="rabbitmqctl", check=True, stdin=None, timeout=60, env=None):
        """Runs a command-line tool against this node; check=True demands exit code 0."""
        # No pipe: it takes much text in small pieces, each of which waits for a busy processor.
        with tempfile.TemporaryFile("w+") as given:
            given.write(stdin or "")
            given.seek(0)
            done = subprocess.run([str(self.bin / tool), "-n", self.name, *map(str, args)],
                                  env={**self.env, **(env or {})}, capture_output=True, text=True,
                                  timeout=timeout, stdin=None if stdin is None else given,
                                  cwd=self.folder)
        if check and done.returncode != 0:
            raise AssertionError(f"{tool} {' '.join(map(str, args))}: exit {done.returncode}\n"
                                 f"{done.stdout}{done.stderr}")
        return Done(done.returncode, done.stdout, done.stderr)

    def http(self, method, path, body=None, user="guest", password="guest"):
        """One request to the management API; returns (status, decoded JSON or text)."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.http_port}{path}",
                                         method=method)
        token = base64.b64encode(f"{user}:{password}".encode()).decode()
        request.add_header("authorization", "Basic " + token)
        data = None
        if body is not None:
            data = json.dumps(body).encode()
            request.add_header("content-type", "application/json")
        try:
            with urllib.request.urlopen(request, data, timeout=HTTP_TIMEOUT) as response:
                status, raw = response.status, response.read()
        except urllib.error.HTTPError as error:
            status, raw = error.code, error.read()
        try:
            return status, json.loads(raw) if raw else None
        except ValueError:
            return status, raw.decode(errors="replace")

    def log_text(self):
        return self.log.read_text(errors="replace") if self.log.exists() else ""


def incidents_of(nodes=None):
    """The text of a failure for the new incidents of these nodes or of all, or "" if there are none."""
    found = [text for one in (_all_nodes if nodes is None else nodes) for text in one.take_incidents()]
    return incidents.describe(found) if found else ""


def check_incidents(nodes=None):
    if text := incidents_of(nodes):
        raise AssertionError(text)


def report_incidents():
    """A suite calls this after it has stopped its nodes. The result is the number of failures, 0 or 1."""
    if text := incidents_of():
        print(f"FAIL the nodes of the suite: {text}", flush=True)
    return int(bool(text))


def workplace(keep=None, in_memory=False):
    """A folder for a run; a kept one is given by name. A benchmark needs the real disc."""
    if keep:
        pathlib.Path(keep).mkdir(parents=True, exist_ok=True)
        return pathlib.Path(keep)
    parent = memory_folder() if in_memory else None
    return pathlib.Path(tempfile.mkdtemp(prefix="warren-conformance-", dir=parent))


def remove(folder):
    shutil.rmtree(folder, ignore_errors=True)
