"""An operator does at random what the manual allows, and clients work after every step.

The manual promises that the others go on with everything when a node is stopped in order, and when one
crashes while cluster_status says that metadata and queues can lose a node.
"""

import contextlib
import itertools
import os
import random
import threading

from harness import case, check, eq, until
from traffic import LOST, PERSISTENT

TYPES = ("classic", "quorum", "stream")
MOST_AWAY = 2  # of three copies one stays


class Operator:
    def __init__(self, bed, members, seed):
        self.bed, self.random = bed, random.Random(seed)
        self.names = [host.name for host in bed][:members]
        self.outside = [host.name for host in bed][members:]
        for name in self.names[1:]:
            bed.join(name, self.names[0])
        self.away = {}  # name: how it went
        self.steps = [f"seed {seed}"]
        self.sent = {}  # queue: bodies
        self.numbers = itertools.count()

    def serving(self):
        return [name for name in self.names if name not in self.away]

    def survives_a_loss(self):
        said = self.bed.status(self.random.choice(self.serving()))["can_lose"]
        return said["metadata"] > 0 and said["queues"] > 0

    def take_away(self):
        name = self.random.choice(self.serving())
        how = self.random.choice(["stop", "stop_app", "drain", "kill"])
        if how == "kill" and not self.survives_a_loss():
            how = "stop"
        self.steps.append(f"{how} {name}")
        self.away[name] = how
        if how == "kill":
            self.bed[name].kill()
        else:
            self.bed.ctl(name, how, tool="rabbitmq-upgrade" if how == "drain" else "rabbitmqctl")
        if how == "stop":
            self.bed[name].wait_gone(30)

    def stop_drained(self, name):
        self.steps.append(f"stop {name}")
        self.away[name] = "stop"
        self.bed.ctl(name, "stop")
        self.bed[name].wait_gone(30)

    def bring_back(self, name):
        self.steps.append(f"back {name}")
        how = self.away.pop(name)
        if how == "drain":
            self.bed.ctl(name, "revive", tool="rabbitmq-upgrade")
        elif how == "stop_app":
            self.bed.ctl(name, "start_app")
        else:
            self.bed.start(name)

    def join(self):
        name, to = self.outside.pop(0), self.random.choice(self.serving())
        self.steps.append(f"{name} joins {to}")
        self.bed.join(name, to)
        self.names.append(name)

    def leave(self):
        name = self.random.choice(self.serving())
        self.steps.append(f"{name} leaves")
        self.bed.ctl(name, "stop_app")
        reset = self.bed.ctl(name, "reset", code=None)
        self.bed.ctl(name, "start_app")
        if reset.returncode != 0:
            check(self.away and "no_majority_left" in reset.text, reset.text)
            self.steps.append("which is refused")
            return
        self.names.remove(name)
        self.outside.append(name)

    def want_copies(self):
        copies = self.random.choice([3, 5])
        self.steps.append(f"{copies} copies")
        name = self.random.choice(self.serving())
        self.bed.ctl(name, "set_policy", "copies", ".*", f'{{"replicas": {copies}}}')

    def step(self):
        may_go = len(self.away) < min(MOST_AWAY, len(self.names) - 1)
        drained = [name for name, how in self.away.items() if how == "drain"]
        chance = self.random.random()
        if chance < 0.1 and self.outside:
            self.join()
        elif 0.1 <= chance < 0.2 and may_go and len(self.names) > 2:
            self.leave()
        elif 0.2 <= chance < 0.3:
            self.want_copies()
        elif 0.3 <= chance < 0.6 and drained:
            self.stop_drained(drained[0])
        elif may_go and (not self.away or self.random.random() < 0.6):
            self.take_away()
        else:
            self.bring_back(self.random.choice(sorted(self.away)))

    @contextlib.contextmanager
    def while_a_client_declares(self):
        """Its node may go meanwhile. The queues for which it got declare-ok have to work afterwards."""
        name, over = self.random.choice(self.serving()), threading.Event()
        wanted = [(self.random.choice(TYPES), self.random.random() * 0.04) for _ in range(6)]

        def declare():
            with contextlib.suppress(*LOST):
                channel = self.bed.channel(name)
                for kind, pause in wanted:
                    if not over.wait(pause):
                        self.declare(channel, kind)
                channel.connection.close()
        client = threading.Thread(target=declare)
        client.start()
        try:
            yield
        finally:
            over.set()
            client.join()

    def declare(self, channel, kind):
        new = f"{kind}.{next(self.numbers)}"
        channel.queue_declare(new, durable=True, arguments={"x-queue-type": kind})
        self.sent[new] = []

    def clients_work(self):
        """A new queue, and a confirmed message to each."""
        name = self.random.choice(self.serving())
        self.steps.append(f"clients of {name}")
        channel = self.bed.channel(name, confirm=True)
        self.declare(channel, self.random.choice(TYPES))
        for queue, bodies in self.sent.items():
            self.steps.append(f"publish to {queue}")
            channel.basic_publish("", queue, str(len(bodies)), PERSISTENT)
            bodies.append(str(len(bodies)))
            self.steps.pop()
        channel.connection.close()

    def all_is_there(self):
        for name in sorted(self.away):
            self.bring_back(name)
        if len(self.names) > 2:
            until(self.survives_a_loss, "all copies vote again", 60,
                  last=lambda: self.bed.status(self.names[0])["can_lose"])
        rows = self.bed.rows(self.names[0], "list_queues", "name", "messages")
        messages = {row["name"]: row["messages"] for row in rows}
        for queue, bodies in self.sent.items():
            eq(messages.get(queue), len(bodies), queue)
            if not queue.startswith("stream"):
                eq(self.bed.drain(self.random.choice(self.names), queue), bodies, queue)


@case(5, joined=False, weight=15, long=True, oracle=False, table={f"{n} nodes": n for n in (2, 3, 4, 5)})
def test_an_operator_begins_with(bed, members):
    operator = Operator(bed, members, int(os.environ.get("WARREN_SEED") or random.randrange(1 << 32)))
    try:
        for _ in range(20):
            with operator.while_a_client_declares():
                operator.step()
            if operator.random.random() < 0.7:
                operator.clients_work()
        operator.all_is_there()
    except Exception as error:
        raise AssertionError(f"{error!r}\n     after {', '.join(operator.steps)}") from error
