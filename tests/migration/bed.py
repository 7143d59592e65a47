"""The brokers of one test, and the operator's commands."""

import contextlib
import json
import shutil
import subprocess

import node as nodes
from brokers import PASSWORD, USER, Broker, RabbitMQ
from harness import eq, until


def long_test(test):
    test.is_long = True
    return test


def losses_in(account):
    """The data that was left behind, without the remarks that every account of this broker has."""
    general = ("the old broker cannot list its retained", "if AMQP 1.0 clients")
    return [text for text in account["left_behind"] if not text.startswith(general)]


class Workshop:
    """Keeps one RabbitMQ for the tests that run one after the other, because its start takes seconds."""

    def __init__(self, folder, programs, warren_bin):
        self.folder, self.programs, self.warren_bin = folder, programs, warren_bin
        self.epmd_port = nodes.free_port()
        self.rabbit = RabbitMQ("old", folder, programs, self.epmd_port)

    def __enter__(self):
        self.epmd = subprocess.Popen([self.programs[1] / "epmd", "-address", "127.0.0.1", "-port",
                                      str(self.epmd_port)])

    def __exit__(self, *_):
        if self.rabbit.process and not self.rabbit.died():
            self.rabbit.kill9()
        self.epmd.kill()
        self.epmd.wait()


class Bed:
    """`old` and `new` start when they are first used. A test may assign others."""

    def __init__(self, workshop, name):
        self.workshop, self.folder = workshop, workshop.folder / name[:60]
        self.folder.mkdir()
        self.nodes, self.undo = [], contextlib.ExitStack()
        self.steady = True  # A test of failure detection clears this before it uses a node.

    def __getattr__(self, name):
        if name not in ("old", "new"):
            raise AttributeError(name)
        setattr(self, name, self.warren("new") if name == "new" else self.shared_rabbitmq())
        return vars(self)[name]

    def shared_rabbitmq(self):
        rabbit = self.workshop.rabbit
        self.nodes.append(rabbit)
        if not rabbit.process or rabbit.died():
            rabbit.start()
        rabbit.clear()
        return rabbit

    def warren(self, name, **settings):
        self.nodes.append(Broker("warren", name, self.folder, bin_dir=self.workshop.warren_bin,
                                 steady=self.steady, **settings))
        return self.nodes[-1].start()

    def rabbitmq(self, name, **settings):
        self.nodes.append(RabbitMQ(name, self.folder, self.workshop.programs, self.workshop.epmd_port,
                                   **settings))
        return self.nodes[-1].start()

    def three_nodes(self):
        members = [self.new, self.warren("second"), self.warren("third")]
        for member in members[1:]:
            for words in (("stop_app",), ("join_cluster", self.new.name), ("start_app",)):
                member.ctl(*words)
        return members

    def kill_leader(self):
        """Kills the node that runs the migration, and returns it. `new` is then one of the others."""
        rows = json.loads(self.new.ctl("metadata_store_status", "--formatter", "json").out)
        name, = (row["Node Name"] for row in rows if row["Raft State"] == "leader")
        leader, = (node for node in self.nodes if node.name == name)
        leader.kill9()
        self.new = next(node for node in self.nodes if node.kind == "warren" and node.process)
        return leader

    def migrate(self, step, *words, code=0, login=None):
        """The output of a step. The steps that need the old broker's address and login get them."""
        if login or (login is None and step in ("plan", "rehearse", "start")):
            words = (self.old.url, "--username", USER, *words)
        done = self.new.ctl("migrate", step, *words, stdin=PASSWORD + "\n", check=False, timeout=300)
        eq(done.rc, code, f"migrate {step}: {done.out}{done.err}")
        return done.out if code == 0 else done.out + done.err

    def answer(self, step, *words, **more):
        return json.loads(self.migrate(step, *words, "--formatter", "json", **more))

    def await_status(self, holds, what, timeout=90):
        def probe():
            code, status = self.new.http("GET", "/api/migration", None, USER, PASSWORD)
            return code == 200 and status.get("checked", True) and holds(status) and status
        return until(probe, what, timeout, pause=0.1)

    def await_moved(self, count):
        return self.await_status(lambda s: s["moved"] >= count and s["left"] == 0, f"{count} moved messages")

    def describe(self):
        if "new" not in vars(self):
            return ""
        return "".join(self.new.ctl("migrate", "status", check=False)[1:])[:4000]

    def close(self):
        self.undo.close()
        for node in self.nodes:
            if node is not self.workshop.rabbit and node.process and not node.died():
                node.kill9()
        shutil.rmtree(self.folder, ignore_errors=True)
