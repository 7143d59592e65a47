"""Thousands of clients on one event loop. They act only during Crowd.run(), and are idle in between."""

import asyncio
import collections
import contextlib
import itertools
import random
import re
import resource
import socket
import time

from crowd.kinds import KINDS, MB
from crowd.link import Ended, Link
from crowd.protocols import Amqp091
from harness import PATIENCE_S

LONG_PATIENCE_S = 5 * PATIENCE_S
LOGINS_AT_ONCE = 500  # More would make a turn of the loop so long that logins time out.


class Client:
    """Makes visits of one kind, and goes to the next node after each of them."""

    def __init__(self, crowd, name, number, peers):
        self.crowd, self.name, self.kind, self.peers = crowd, name, KINDS[name], peers
        self.chance = random.Random(f"{crowd.seed} {name} {number}")
        self.successes, self.link, self.protocol = 0, None, None

    def stay_s(self, longest=60):
        return self.chance.uniform(longest / 4, longest) * self.crowd.patience

    def any_queue(self):
        return self.chance.choice(self.chance.choice(self.kind.stocks(self.crowd.bulk)).names())

    def succeeds(self):
        self.successes += 1
        self.crowd.successes[self.name, type(self.protocol).__name__, self.link.way] += 1

    async def live(self, protocol, way, hosts):
        self.crowd.newcomers.add(self)
        await asyncio.sleep(self.chance.uniform(0, self.stay_s(4)))
        for host in itertools.cycle(hosts):
            try:
                async with self.crowd.connection(host, protocol, way) as self.protocol:
                    self.link = self.protocol.link
                    self.crowd.newcomers.discard(self)
                    self.crowd.logins[self.name] += 1
                    # A client that gets nothing gives up in the end, as a real one does.
                    async with asyncio.timeout(90 * self.crowd.patience + 5):
                        await self.kind.visit(self)
            except (Ended, OSError) as why:
                self.crowd.newcomers.discard(self)
                words = re.sub(r"(?<![ \d])\d+|\d{4,}|[\d.]+(?= ?[KMG]i?B)", "N", str(why) or repr(why))
                self.crowd.endings[f"{self.name}, {protocol.__name__}: {words[:170]}"] += 1
                await asyncio.sleep(self.stay_s(8))


class Crowd:
    """`bulk` scales the amounts of data, and `patience` the times for which clients stay."""

    def __init__(self, bed, watch, seed, bulk=1.0, patience=1.0):
        self.bed, self.watch, self.seed, self.bulk, self.patience = bed, watch, seed, bulk, patience
        self.limit_mib, self.chance = watch.limit_mib, random.Random(seed)
        self.loop, self.tasks = asyncio.new_event_loop(), []
        self.logins, self.successes, self.endings = (collections.Counter() for _ in range(3))
        self.gate, self.spare = asyncio.Semaphore(LOGINS_AT_ONCE), collections.defaultdict(list)
        self.newcomers = set()  # the clients that have not yet tried to log in
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        bed.on_end(self.leave)
        bed.on_end(self.loop.close)

    def new_socket(self, host):
        """Entering a host's network is expensive, so sockets are made in batches."""
        if not self.spare[host]:
            with self.bed[host].network():
                self.spare[host] = [socket.socket() for _ in range(25)]
        return self.spare[host].pop()

    @contextlib.asynccontextmanager
    async def connection(self, host, protocol=Amqp091, way="tcp"):
        with contextlib.closing(Link(self.new_socket(host), way)) as link:
            speaker = protocol(link)
            async with self.gate, asyncio.timeout(PATIENCE_S):
                await link.connect(protocol.PORTS[way])
                await speaker.open()
            yield speaker

    def start(self, coroutine):
        self.tasks.append(self.loop.create_task(coroutine))
        return self.tasks[-1]

    def run(self, done, what, timeout=PATIENCE_S, seconds=0):
        """Lets the clients act for `seconds`, and then until done() is true. A client's error is raised."""
        begin = time.monotonic()
        while time.monotonic() < begin + seconds or not done():
            if time.monotonic() > begin + seconds + timeout:
                raise AssertionError(f"not within {timeout:.0f} s: {what() if callable(what) else what}")
            self.loop.run_until_complete(asyncio.sleep(0.1))
            self.watch.check()
            for task in self.tasks:
                if task.done():
                    task.result()

    def complete(self, coroutine, what, timeout=PATIENCE_S):
        task = self.start(coroutine)
        self.run(task.done, what, timeout)
        return task.result()

    def leave(self):
        while [task for task in self.tasks if task.cancel()]:
            self.loop.run_until_complete(asyncio.wait(self.tasks, timeout=1))
        self.tasks.clear()
        self.spare.clear()

    def provide(self, stock, leader):
        self.complete(self._fill(stock, leader), f"the queues '{stock.key}' are filled", LONG_PATIENCE_S)

    async def _fill(self, stock, leader):
        async with self.connection(leader) as amqp:
            for queue in stock.names():
                await amqp.call("queue.declare", queue=queue, durable=True, arguments=stock.arguments)
                await amqp.call("queue.bind", queue=queue, exchange="amq.topic", routing_key=stock.key)
            await amqp.aim(stock.key)
            step = max(1, 2 * MB // (stock.size + 100))
            for sent in range(0, stock.messages, step):
                count = min(step, stock.messages - sent)
                await amqp.link.send(amqp.message(stock.key, stock.size) * count)
                await amqp.confirmed(sent + count)

    def prepare(self, name):
        for stock in KINDS[name].stocks(self.bulk):
            self.provide(stock, self.chance.choice(self.bed.test.hosts))

    def add(self, name, count):
        """Most of the clients begin on the same node, and most use plain TCP."""
        hosts = self.chance.sample(self.bed.test.hosts, len(self.bed.test.hosts))
        for number in range(count):
            protocol = self.chance.choice(KINDS[name].protocols)
            way = "tcp" if self.chance.random() < 0.6 else self.chance.choice(list(protocol.PORTS))
            first = 0 if self.chance.random() < 0.5 else self.chance.randrange(len(hosts))
            self.start(Client(self, name, number, count).live(protocol, way, hosts[first:] + hosts[:first]))

    def report(self):
        """Prints what the clients have achieved, and forgets it."""
        for name, logins in self.logins.items():
            successes = sum(count for key, count in self.successes.items() if key[0] == name)
            print(f"       {name}: {logins} logins, {successes} successes")
        for words, count in self.endings.most_common(12):
            print(f"       {count} times {words}", flush=True)
        for counter in (self.logins, self.successes, self.endings):
            counter.clear()
