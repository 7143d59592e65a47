"""The program of docs/develop/exactly-once.md gives one result for each job through kills, cuts and stalls.

WARREN_SEED repeats the choice of faults. The test sleeps where the length of a fault is the subject.
"""

import itertools
import os
import random
import re
import subprocess
import threading
import time

from harness import PATIENCE_S, TOP, case, check, eq, until
from jobs import await_lengths, column, each_once, ready, wire
from test_hiccups import stalled

PAGE = TOP / "docs" / "develop" / "exactly-once.md"
ALL = ("n1", "n2", "n3")
# Cuts and stalls lie on both sides of this grace, so that some jobs go to a second worker.
CONF = "loopback_users = none\nwarren.consumer_grace = 1500\n"
FAULT_S = (0.2, 2.5)


class Application:
    """A publisher and two workers on each host. Each of them connects to any node."""

    def __init__(self, bed):
        self.bed, self.program = bed, bed["n1"].lib / "jobs.py"
        self.program.write_text(re.search(r"^```python\n(.*?)^```$", PAGE.read_text(), re.M | re.S)[1])
        self.confirmed, self.failures, self.over = [], [], threading.Event()
        eq(self.start("n1", "declare").wait(PATIENCE_S), 0, "the exit code of the declarations")
        self.workers = [self.start(name, "work") for name in ALL * 2]
        self.feeders = [threading.Thread(target=self.feed, args=(name,), daemon=True) for name in ALL]
        for feeder in self.feeders:
            feeder.start()

    def start(self, name, role):
        uris = [f"amqp://guest:guest@{host.address}" for host in self.bed]
        with self.bed[name].network(), open(self.bed[name].log / f"{role}.txt", "a") as errors:
            process = subprocess.Popen(["/usr/bin/python3", self.program, role, *uris], text=True,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)
        self.bed.on_end(process.kill)
        return process

    def feed(self, name):
        publisher = self.start(name, "publish")
        for number in itertools.takewhile(lambda _: not self.over.is_set(), itertools.count()):
            job = f"job {name} {number}"
            print(job, file=publisher.stdin, flush=True)
            if publisher.stdout.readline() != f"confirmed {job}\n":
                self.failures.append(f"the publisher on {name} has ended")
                return
            self.confirmed.append(job)

    def replace_worker(self, chance):
        index = chance.randrange(len(self.workers))
        self.workers[index].kill()
        self.workers[index].wait()
        self.workers[index] = self.start(chance.choice(ALL), "work")

    def await_progress(self, node):
        channel = wire(self.bed, node)
        jobs, results = len(self.confirmed) + 20, ready(channel, "results") + 20
        until(lambda: len(self.confirmed) >= jobs and ready(channel, "results") >= results,
              "further jobs and results")
        channel.conn.shut()
        eq(self.failures + [worker.returncode for worker in self.workers if worker.poll() is not None], [],
           "clients that have ended")

    def finish(self):
        """Returns all jobs, when each has its confirm."""
        self.over.set()
        for feeder in self.feeders:
            feeder.join(PATIENCE_S)
            check(not feeder.is_alive(), "a job gets no confirm")
        eq(self.failures, [])
        return self.confirmed


def kill(bed, victim, _):
    bed[victim].kill()
    bed.start(victim)


def cut(bed, victim, chance):
    bed.cut(victim, one_way=chance.random() < 0.3)
    time.sleep(chance.uniform(*FAULT_S))
    bed.heal()


def stall(bed, victim, chance):
    with stalled(bed, victim):
        time.sleep(chance.uniform(*FAULT_S))


def run_through_faults(bed, count):
    seed = int(os.environ.get("WARREN_SEED") or random.randrange(10**9))
    print(f"WARREN_SEED={seed} repeats these faults", flush=True)
    chance, application = random.Random(seed), Application(bed)
    bed.await_copies("n1")
    hopeless = wire(bed, "n1")
    hopeless.confirm()
    hopeless.publish_confirmed("", "jobs", b"", {"delivery_mode": 2})
    hopeless.conn.shut()
    bed.delay(3)  # Each client then spends most of its time waiting for a confirm or a commit.
    application.await_progress("n1")
    for fault in itertools.islice(itertools.cycle((kill, cut, stall)), count):
        leaders = [node.partition("@")[2] for node in column(bed, "n1", "leader").values() if node]
        victim = chance.choice([*ALL, *leaders])
        if chance.random() < 0.3:
            application.replace_worker(chance)
        fault(bed, victim, chance)
        application.await_progress(next(name for name in ALL if name != victim))
    jobs = application.finish()
    until(lambda: column(bed, "n1", "messages")["results"] >= len(jobs), f"{len(jobs)} results",
          last=lambda: column(bed, "n1", "messages"))
    await_lengths(bed, "n1", jobs=0, failed=1)
    each_once(bed.drain("n1", "results"), [job.upper() for job in jobs], f"the results of seed {seed}")


@case(conf=CONF, weight=20, oracle=False, steady=False)
def test_each_job_gives_exactly_one_result_through_kills_cuts_and_stalls(bed):
    run_through_faults(bed, 6)


@case(conf=CONF, weight=600, long=True, oracle=False, steady=False)
def test_each_job_gives_exactly_one_result_through_200_faults(bed):
    run_through_faults(bed, 200)
