"""The cluster suite's vocabulary: tests, the bed of hosts each of them gets, waiting, checks.

A test is a function `test_<what>(bed)` marked with @case; README.md explains the prefixes of older
names. Its hosts are made for it and end with it, whatever happens.
"""

import contextlib
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading
import time
import urllib.request
import zlib

import pika

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "deploy" / "lib" / "cluster"))
sys.path.append(str(TOP / "tests" / "support"))

import timers  # noqa: E402
from build_folder import BUILD  # noqa: E402, F401
from scratch import is_in_memory, memory_folder  # noqa: E402

# A suite is a program named `run`. The benchmarks also import this file, and they need the real disc.
# `hosts` reads the variable when it is imported, and so do the tools that a test starts.
if pathlib.Path(sys.argv[0]).name == "run" and (memory := memory_folder()):
    os.environ.setdefault("WARREN_CLUSTER_DIR", f"{memory}/warren-cluster")
import faults  # noqa: E402
import hosts  # noqa: E402
import incidents  # noqa: E402
import limping  # noqa: E402
import pika_connections  # noqa: E402
import sites  # noqa: E402

TESTS = []
PATIENCE_S = 60  # the time-out of a wait that only guards against a hang
MOST_VOTERS = 7
BULK = 100  # `drain` takes a longer queue with a consumer, which saves a round trip for each message.
# Every second test of these files runs with I/O threads, as a node on three or more cores does by default.
THREADED_FILES = re.compile(r"test_(\w+_failover|clients|copies|durable|join|maintenance|streams|tls)")
DISC = pathlib.Path("/var/cache")
_serial, _beds, _lock = itertools.count(1), set(), threading.Lock()


class Skip(Exception):
    """The test cannot be made here; the text says why."""


class Test:
    second = ()  # the hosts of a second site
    on_disc = steady = False
    io_threads = ""

    def __init__(self, function, name, args, settings):
        self.function, self.name, self.args = function, name, args
        self.__dict__.update(settings)

    def tolerates_load(self):
        """Some settings of a steady test leave it the shipped failure detector (see timers.BOUNDS)."""
        return self.steady and "warren.suspect_min" in self.conf + timers.steady_conf(self.conf)


def case(count=3, *, names=None, joined=True, start=True, ram=(), conf="", cookie=None, disc_mb=0,
         env=None, long=False, alone=False, weight=1, oracle=True, waits="", table=None, second_site=0,
         stage="", on_disc=False, steady=True):
    """Registers a test and says what it needs.

    count, names  hosts (n1, n2, ... without names)
    joined        all nodes are members of one cluster; `ram` of them as RAM nodes
    second_site   so many more hosts (s1, s2, ...) form a cluster of their own, with another cookie
    start         nodes run when the test begins
    conf, env     text of rabbitmq.conf and environment of every node
    long          only with --long; a set of suffixes keeps only those entries of the table for it
    stage         only with `--stage` and this name; {suffix: name} puts only those entries into a stage
    on_disc       its files are on a real file system, also where those of other tests are in memory
    steady        a short stall must not move leaders or drop nodes from listings; a kill is noticed as usual.
                  A test of failure detection says False, and gets the shipped timers and spare processor time
    alone, weight it measures time and runs by itself, with the shipped timers; its seconds, roughly
    oracle        False when RabbitMQ 3.10 cannot or does not do this
    waits         what is missing for it to pass; such a test runs only with --pending
    table         {suffix: argument}: one test per entry
    """
    settings = {"hosts": tuple(names or (f"n{n}" for n in range(1, count + 1))), "joined": joined,
                "start": start, "ram": tuple(ram), "conf": conf, "cookie": cookie, "disc_mb": disc_mb,
                "env": env, "long": long, "alone": alone, "weight": weight, "oracle": oracle,
                "waits": waits, "second": tuple(sites.second_names(second_site)), "stage": stage,
                "on_disc": on_disc, "steady": steady and not alone}

    def register(function):
        assert not isinstance(long, set) or long < set(table), f"{function.__name__}: wrong entries in `long`"
        for suffix, arg in (table or {None: None}).items():
            name = function.__name__ + ("" if suffix is None else f"[{suffix}]")
            own = {**settings, "long": suffix in long} if isinstance(long, set) else settings
            if isinstance(stage, dict):
                own = {**own, "stage": stage.get(suffix, "")}
            if THREADED_FILES.fullmatch(function.__module__) and zlib.crc32(name.encode()) % 2:
                own = {**own, "io_threads": "2"}
            TESTS.append(Test(function, name, () if table is None else (arg,), own))
        return function
    return register


class Bed:
    """What a test gets: a cluster of hosts, ctl, connections; all of it ends with the test."""

    def __init__(self, test, options):
        self.test, self.oracle, self.bin = test, options.oracle, options.bin
        self.name = f"t{os.getpid()}-{next(_serial)}"
        if test.on_disc:  # A cluster whose name is an absolute path lives there.
            self.name = str(DISC / f"warren-cluster-{self.name}")
        self.cluster, self._open, self._stops = None, [], []
        self._expected = []
        self.stalls = contextlib.ExitStack()  # Closing it ends the random stalls of --stalls.
        self.slow = 6 if self.oracle else 1  # its tools take seconds
        self.timed = options.long  # whether verdicts that need a fast machine are made
        self.measured = {}  # the figures that the suite collects from the test's process

    def make(self):
        test = self.test
        with _lock:
            _beds.add(self.name)
        if not test.hosts:
            return
        if test.on_disc and is_in_memory(DISC):
            raise Skip(f"this machine keeps {DISC} in memory")
        self.cluster = hosts.create(self.name, test.hosts + test.second, self.bin, cookie=test.cookie,
                                    tied_to=os.getpid(), disc_mb=test.disc_mb)
        for host in self:
            (host.etc / "rabbitmq.conf").write_text(test.conf)
            self._configure(host)
        sites.separate([self[name] for name in test.second])
        if test.start:
            self.start(*test.hosts, *test.second)
            for site in (test.hosts, test.second) if test.joined else ():
                for name in site[1:]:
                    self.join(name, site[0], ram=name in test.ram)
                if len(site) > 1 and not self.oracle:
                    self.await_votes(*site)

    def expect(self, *patterns):
        """The test provokes the incidents that match these regular expressions (see incidents.py)."""
        self._expected += patterns

    def expect_refused_start(self, name):
        self.expect(f"^{name}: the node {incidents.REFUSED_START}")

    def incidents(self):
        """The unrequested exits and the alarming log lines that the test has not expected."""
        cluster = self.cluster or hosts.find(self.name)  # The test may have called deploy/cluster.
        return cluster.incidents(self._expected) if cluster and not self.oracle else []

    def finish(self):
        """Ends the test's clients. The hosts stay, so that they can be examined."""
        self.stalls.close()
        for stop in self._stops:
            with contextlib.suppress(Exception):
                stop()
        for link in self._open:
            with contextlib.suppress(Exception):
                link._impl._transport.abort() if hasattr(link, "_impl") else link.close()
        self._open, self._stops = [], []
        if os.environ.get("WARREN_TEST_CLEAN_STOP"):  # LeakSanitizer examines only a process that exits.
            for host in self:
                host.stop()

    def end(self):
        self.finish()
        hosts.destroy(self.name)
        with _lock:
            _beds.discard(self.name)

    def on_end(self, stop):
        """Runs `stop` before the hosts go."""
        self._stops.append(stop)

    def keep_logs(self, folder):
        """Copies every host's logs; where to."""
        shutil.rmtree(folder, ignore_errors=True)
        for host in self:
            shutil.copytree(host.log, folder / host.name, dirs_exist_ok=True)
        return folder

    def library(self, source):
        """Compiles a C file for LD_PRELOAD, once; its path."""
        made = self.cluster.folder / f"{source.stem}.so"
        if not made.exists():
            subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", str(made), str(source), "-ldl"], check=True)
        return str(made)

    def slow_disc(self):
        """The environment in which a node's syncs wait for as many ms as its file run/slow-sync says."""
        return limping.slow_disc_environment(self.cluster)

    def __getitem__(self, name):
        return self.cluster[name]

    def __iter__(self):
        return iter(self.cluster or ())

    # -- nodes -------------------------------------------------------------------------------------

    def _configure(self, host):
        """Sets the timers and the I/O threads. Another release gets only the settings that all releases know."""
        if self.oracle:
            return
        own, other_release = (host.etc / "rabbitmq.conf").read_text(), str(host.bin) != str(self.bin)
        text = timers.steady_conf(own, other_release) if self.test.steady else ""
        threads = os.environ.get("WARREN_TEST_IO_THREADS", self.test.io_threads)
        if threads and not other_release and "io_threads" not in own:
            text += f"warren.io_threads = {threads}\n"
        (host.etc / "conf.d").mkdir(exist_ok=True)
        (host.etc / "conf.d" / "00-harness.conf").write_text(text)

    def start(self, *names, wait=True, timeout=60, env=None):
        for name in names:
            self._configure(self[name])
            self[name].start(env={**(self.test.env or {}), **(env or {})}, wait=False)
        # The ports of plugins open later than the AMQP port.
        has_plugins = "RABBITMQ_ENABLED_PLUGINS" in (self.test.env or {})
        for name in names if wait else ():
            self[name].wait_ready(timeout * self.slow)
            if self.oracle or has_plugins:
                self.ctl(name, "await_startup")

    def power_off(self, *names):
        """kill -9 of all at once, before any of them can see that another is gone."""
        for name in names:
            self[name].signal(9)
        for name in names:
            self[name].wait_gone()

    def ctl(self, name, *words, code=0, tool="rabbitmqctl", timeout=60, env=None, stdin=None):
        """A command on a host; `code` is the exit code it must have (None: any)."""
        more = {"input": stdin} if stdin is not None else {}
        done = self[name].run(tool, *words, timeout=timeout * self.slow, env=env, **more)
        done.stdout, done.stderr = (re.sub(r"\x1b\[[0-9;]*m", "", text) for text in (done.stdout, done.stderr))
        if code is not None and done.returncode != code:
            raise AssertionError(f"[{name}] {tool} {' '.join(map(str, words))}: exit {done.returncode}, wanted "
                                 f"{code}\n{said(done.stdout + done.stderr)}")
        done.text = done.stdout + done.stderr
        return done

    def shell(self, name, line, code=0, timeout=60):
        """A line typed into a shell of the host; its output, both streams."""
        done = self[name].run("bash", "-c", f"exec 2>&1; {line}", timeout=timeout * self.slow)
        text = re.sub(r"\x1b\[[0-9;]*m", "", done.stdout)
        if code is not None and done.returncode != code:
            raise AssertionError(f"[{name}]# {line}: exit {done.returncode}, wanted {code}\n{text[-1500:]}")
        return text

    def join(self, name, to, ram=False):
        """stop_app, join_cluster, start_app, as they are typed."""
        self.ctl(name, "stop_app")
        self.ctl(name, "join_cluster", *(["--ram"] if ram else []), self[to].node)
        self.ctl(name, "start_app")

    def await_votes(self, *names):
        """Waits until these members see each other, and the disc nodes among them vote on the metadata."""
        wanted = min(MOST_VOTERS, len(set(names) - set(self.test.ram)))

        def voters():
            return sum(row["Membership"] == "voter" for row in self.rows(names[0], "metadata_store_status"))

        until(lambda: voters() == wanted, f"{wanted} nodes vote", last=voters)
        self.until_running(names, names)

    def await_counted(self, name):
        """Waits until this node has heard all members, and none abstains. Until then they get no leaders."""
        def tolerance():
            return self.status(name)["can_lose"]["text"]

        until(lambda: "counts as down" not in tolerance(), f"{name} counts all members", last=tolerance)

    def await_copies(self, name):
        """Waits until the other copies of every queue could go on without this node."""
        self.ctl(name, "await_online_quorum_plus_one", "-t", PATIENCE_S, tool="rabbitmq-upgrade",
                 timeout=2 * PATIENCE_S)

    def await_complete(self, *names):
        """Waits until these nodes' copies have every confirmed message. A confirm needs only a majority."""
        for name in names:
            until(lambda n=name: self.ctl(n, "check_if_new_quorum_queue_replicas_have_finished_initial_sync",
                                          tool="rabbitmq-queues"), f"the copies on {name} are complete")

    def await_leaders(self, *names):
        """Waits until these nodes know the leader of every queue. A node opens its ports before that."""
        for name in names:
            until(lambda n=name: "recovery" not in self.status(n), f"{name} knows all leaders")

    def await_log(self, name, *patterns):
        """Waits for lines in a node's log. Another thread writes them, so a reply can arrive earlier."""
        until(lambda: shows(self[name].tail(10**6), *patterns), f"the log of {name} has {patterns}")

    def in_time(self, seconds, what):
        """Like `within`, but the time is judged only with --long."""
        return within(seconds, what) if self.timed else contextlib.nullcontext()

    # -- asking ------------------------------------------------------------------------------------

    def status(self, name, code=0):
        """cluster_status as JSON."""
        out = self.ctl(name, "cluster_status", "--formatter", "json", code=code).stdout
        return json.loads(out[out.index("{"):])

    def rows(self, name, command, *columns, options=(), tool="rabbitmqctl"):
        """A list_* command as a list of dicts."""
        out = self.ctl(name, "--silent", "--formatter", "json", command, *options, *columns, tool=tool).stdout
        return json.loads(out[out.index("["):]) if "[" in out else []

    def metrics(self, name):
        """The text of a node's /metrics. Requires the plugin rabbitmq_prometheus."""
        with self[name].network():
            return urllib.request.urlopen("http://127.0.0.1:15692/metrics", timeout=30).read().decode()

    def running(self, name):
        """The short names of the members that this node sees running."""
        return {node.split("@")[1] for node in self.status(name)["running_nodes"]}

    def members(self, name):
        status = self.status(name)
        return {node.split("@")[1] for node in status["disk_nodes"] + status.get("ram_nodes", [])}

    def until_members(self, asked, wanted):
        """Every asked node knows exactly these members."""
        for name in asked:
            until(lambda n=name: self.members(n) == set(wanted), f"{name} knows the members {wanted}",
                  last=lambda n=name: self.members(n))

    def until_running(self, asked, wanted, timeout=PATIENCE_S):
        """Every asked node sees exactly these running."""
        for name in asked:
            until(lambda n=name: self.running(n) == set(wanted), f"{name} sees {wanted} running",
                  timeout * self.slow, last=lambda n=name: self.running(n))

    # -- clients -----------------------------------------------------------------------------------

    def connect(self, name, **parameters):
        """A Pika connection to the node of that host, from the host itself."""
        parameters = {"socket_timeout": PATIENCE_S, "stack_timeout": PATIENCE_S,
                      "blocked_connection_timeout": PATIENCE_S, "heartbeat": 0, **parameters}
        with self[name].network():
            link = pika_connections.connect(pika.ConnectionParameters("127.0.0.1", 5672, **parameters))
        self._open.append(link)
        return link

    def channel(self, name, confirm=False, **parameters):
        """A channel on a connection of its own."""
        channel = self.connect(name, **parameters).channel()
        if confirm:
            channel.confirm_delivery()
        return channel

    def drain(self, name, queue, settle=0.0):
        """Gets everything out of the queue; with `settle` only after that long without a message."""
        channel, found, quiet = self.channel(name), [], None
        while True:
            method, _, body = channel.basic_get(queue, auto_ack=True)
            if method is not None:
                found.append(body.decode())
                if method.message_count >= BULK:
                    found += consume(channel, queue, min(method.message_count, 50 * BULK))
                quiet = None
                continue
            quiet = quiet or time.monotonic()
            if time.monotonic() - quiet >= settle:
                channel.connection.close()
                return found
            time.sleep(0.02)

    # -- faults ------------------------------------------------------------------------------------

    def cut(self, first, *others, one_way=False):
        faults.cut(self.cluster, first, others, one_way)

    def split(self, *groups):
        faults.split(self.cluster, *groups)

    def heal(self, first=None, *others):
        faults.heal(self.cluster, first, others)

    def lose(self, percent, *names):
        faults.lose(self.cluster, percent, names)

    def rate(self, kbytes, *names):
        faults.slow(self.cluster, kbytes, names)

    def delay(self, ms, *names):
        faults.delay(self.cluster, ms, names)

    def cut_sites(self):
        sites.cut(self.cluster)

    def site_delay(self, ms):
        sites.delay(self.cluster, ms)


def consume(channel, queue, most):
    """Takes up to `most` bodies. They are acknowledged after the cancel, so that no further ones arrive."""
    bodies, last_tag = [], None
    channel.basic_qos(prefetch_count=most)
    for method, _, body in itertools.islice(channel.consume(queue, inactivity_timeout=PATIENCE_S), most):
        check(method, f"{queue} had {most} messages, and has delivered {len(bodies)}")
        bodies.append(body.decode())
        last_tag = method.delivery_tag
    channel.cancel()
    if last_tag:
        channel.basic_ack(last_tag, multiple=True)
    return bodies


def end_all():
    """Ends what is left of all beds."""
    with _lock:
        left = list(_beds)
    for name in left:
        with contextlib.suppress(Exception):
            hosts.destroy(name)


def said(text):
    """A tool's words for a failure's text: of the block about an unreachable node only the reason."""
    reasons = re.findall(r"^ +\* reason: (.*)", text, re.M)
    return f"{text[:300].splitlines()[0]} ... {reasons}" if reasons else text[-900:]


# -- waiting and checking ------------------------------------------------------------------------------


def until(probe, what, timeout=PATIENCE_S, pause=0.05, last=None):
    """Polls until `probe()` is true and returns its value; an AssertionError at the deadline.

    A probe that raises is not true yet; the last error is told at the deadline.
    The default time-out only guards against a hang. A shorter one must hold on a busy machine too.
    """
    deadline, error = time.monotonic() + timeout, ""
    while True:
        try:
            value, error = probe(), ""
        except Exception as why:  # asked too early
            value, error = None, f" ({type(why).__name__}: {str(why)[:400]})"
        if value:
            return value
        if time.monotonic() > deadline:
            seen = ""
            if last:
                with contextlib.suppress(Exception):
                    seen = f" (last: {last()!r})"
            raise AssertionError(f"not within {timeout:.0f} s: {what}{seen}{error}")
        time.sleep(pause)


def eq(got, wanted, what=""):
    if got != wanted:
        raise AssertionError(f"{what}: got {got!r}, wanted {wanted!r}")


def check(truth, *what):
    if not truth:
        raise AssertionError(" ".join(map(str, what)))


def shows(text, *patterns):
    """Each pattern is found in the text, line by line."""
    for pattern in patterns:
        if not re.search(pattern, text, re.M):
            raise AssertionError(f"no {pattern!r} in:\n{text[-1500:]}")
    return text


@contextlib.contextmanager
def within(seconds, what):
    """The block must be over in time; measured on this busy machine, so goals stand in its callers."""
    begin = time.monotonic()
    yield
    took = time.monotonic() - begin
    if took > seconds:
        raise AssertionError(f"{what} took {took:.2f} s, wanted {seconds} s")


@contextlib.contextmanager
def closes(code, text="", kind=None):
    """The block must end in a channel or connection closed by the broker with this code and text."""
    kinds = kind or (pika.exceptions.ChannelClosedByBroker, pika.exceptions.ConnectionClosedByBroker)
    try:
        yield
    except kinds as why:
        eq(why.reply_code, code, f"reply code of {why}")
        if not re.search(text, why.reply_text):
            raise AssertionError(f"reply text {why.reply_text!r} has no {text!r}") from None
    else:
        raise AssertionError(f"nothing was closed; wanted {code} {text}")
