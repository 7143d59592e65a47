"""The load: confirmed, persistent publishers and acknowledging consumers, connected to every node.

A client whose node is gone connects to the next one, as users' clients do. Each notes its longest time
without a confirm or a delivery.
Owner: the drill; `Load` needs names of nodes and a function that connects to one.
"""

import contextlib
import itertools
import logging
import socket
import statistics
import threading
import time
from collections.abc import Callable, Iterable, Iterator

import pika
from ledger import Ledger, Page
from pika.adapters.blocking_connection import BlockingChannel
from pika.adapters.utils.connection_workflow import AMQPConnectorStackTimeout
from report import Gaps, Row

LOST = (pika.exceptions.AMQPError, AMQPConnectorStackTimeout, OSError)
PERSISTENT = pika.BasicProperties(delivery_mode=2)
PAUSE_S = 0.03     # of a publisher, between a confirm and the next message
PATIENCE_S = 3.0   # a client gives up a node that has not answered for so long
LARGE_BYTES = 2000  # a message that does not fit into one packet
KINDS: dict[str, dict[str, str]] = {"classic": {}, "quorum": {"x-queue-type": "quorum"}}

logging.getLogger("pika").setLevel(logging.CRITICAL + 1)  # broken connections are the subject


class LoadError(Exception):
    """An error whose text is shown to the user."""


def reason(why: BaseException) -> str:
    """Describes an exception. Pika wraps the real cause in exceptions without a message."""
    def inside(one: BaseException) -> list[Exception]:
        parts = (getattr(one, "exception", None), *getattr(one, "exceptions", ()), *one.args)
        return [part for part in parts if isinstance(part, Exception)]
    while inside(why):
        why = inside(why)[-1]
    return str(why) or type(why).__name__


class Client(threading.Thread):
    """One connection to one node at a time, for as long as it is wanted."""

    def __init__(self, load: "Load", queue: str, home: str, name: str) -> None:
        super().__init__(name=name, daemon=True)
        self.load, self.queue, self.home, self.node = load, queue, home, home
        self.link: pika.BlockingConnection = None
        self.waits_since: float | None = None
        self.crash: Exception | None = None
        self.blocked = False
        self.count, self.last = 0, time.monotonic()
        self.longest = [0.0, 0.0]  # gaps on one connection, and those in which it was lost
        self.breaks, self.breaks_then, self.why = 0, 0, ""  # then: at the last confirm or delivery

    def run(self) -> None:
        try:
            while not self.load.over.is_set():
                self.session()
        except Exception as why:  # told by Load.check_clients
            self.crash = why

    def session(self) -> None:
        """Runs one connection until it ends, and then selects the next node."""
        self.link = None
        try:
            self.link = self.load.dial(self.node)
            self.link.add_on_connection_blocked_callback(lambda *_: setattr(self, "blocked", True))
            self.link.add_on_connection_unblocked_callback(lambda *_: setattr(self, "blocked", False))
            self.work(self.link.channel())
            self.waits_since = time.monotonic()
            self.link.close()
            self.node = self.home
        except LOST as why:
            self.breaks, self.why = self.breaks + 1, f"{self.node}: {reason(why)}"[:200]
            self.node = self.load.after(self.node)
            self.load.over.wait(0.02)
        finally:
            self.waits_since, self.blocked = None, False
            if self.link:
                with contextlib.suppress(Exception):
                    self.link._impl._transport.abort()

    def work(self, channel: BlockingChannel) -> None:
        """Returns when the client should disconnect, and raises if its node fails."""
        raise NotImplementedError

    def leaves(self) -> bool:
        return self.load.over.is_set() or self.node != self.home and self.load.homing

    def tick(self) -> None:
        """Records a confirm or a delivery."""
        self.longest = self.gaps()
        self.last, self.count, self.breaks_then = time.monotonic(), self.count + 1, self.breaks

    def gaps(self) -> list[float]:
        """`longest` with the gap that has not ended yet."""
        found, lost = list(self.longest), self.breaks != self.breaks_then
        found[lost] = max(found[lost], time.monotonic() - self.last)
        return found

    def give_up(self) -> None:
        """Wakes the thread that waits inside Pika: its connection breaks."""
        with contextlib.suppress(Exception):
            self.link._impl._transport._sock.shutdown(socket.SHUT_RDWR)


class Publisher(Client):
    """Never sends a body twice, so any duplicate delivery comes from the broker."""

    def __init__(self, load: "Load", queue: str, home: str, name: str) -> None:
        super().__init__(load, queue, home, name)
        self.stream, self.refused = load.ledger.stream(name), 0
        self.asks_since: float | None = None  # the first attempt after the last confirm
        self.latencies: list[float] = []

    def median_confirm(self) -> float:
        """A wait that has not ended yet counts with its present length."""
        since = self.asks_since
        return statistics.median(self.latencies + ([time.monotonic() - since] if since else []) or [0.0])

    def work(self, channel: BlockingChannel) -> None:
        channel.confirm_delivery()
        self.stream.new_channel()
        while not self.leaves() and not self.load.quiet.is_set():
            number, body = self.stream.send()
            self.waits_since = time.monotonic()
            self.asks_since = self.asks_since or self.waits_since
            try:
                channel.basic_publish("", self.queue, body.ljust(self.load.body_bytes), PERSISTENT)
            except pika.exceptions.NackError:
                self.refused += 1
                time.sleep(PAUSE_S)
                continue
            self.stream.confirm(number)
            self.tick()
            self.latencies.append(self.last - self.asks_since)
            self.waits_since = self.asks_since = None
            time.sleep(PAUSE_S)
        if self.load.quiet.is_set():
            self.load.over.wait()


class Consumer(Client):
    def work(self, channel: BlockingChannel) -> None:
        channel.basic_qos(prefetch_count=50)
        self.waits_since = time.monotonic()
        for method, _, body in channel.consume(self.queue, inactivity_timeout=0.2):
            if method is not None:
                self.load.ledger.deliver(body, method.redelivered)
                channel.basic_ack(method.delivery_tag)
                self.tick()
                self.waits_since = self.last
            if self.leaves():
                return
        raise ConnectionError("the node cancelled the consumer")


class Load:
    """Queues and their clients. `dial(node)` gives a Pika connection; `nodes` are its arguments."""

    def __init__(self, name: str, nodes: Iterable[str], dial: Callable[[str], pika.BlockingConnection],
                 kinds: Iterable[str] = tuple(KINDS)) -> None:
        self.name, self.nodes, self.dial, self.kinds = name, list(nodes), dial, kinds
        self.ledger = Ledger(name)
        self.clients: list[Client] = []
        self.queues: list[str] = []
        self.over, self.quiet, self.homing = threading.Event(), threading.Event(), False
        self.stall, self.body_bytes = 0.0, 0
        self.victims: set[str] | None = None
        self.near: list[Client] = []
        self.staying: list[Client] = []

    def after(self, node: str) -> str:
        return self.nodes[(self.nodes.index(node) + 1) % len(self.nodes)]

    def start(self) -> None:
        """Declares a queue of each kind through every node and connects its clients."""
        for kind, node in itertools.product(self.kinds, self.nodes):
            queue = f"{self.name}.{kind}.{self.nodes.index(node) + 1}"
            link = self.dial(node)
            self.queues.append(queue)
            link.channel().queue_declare(queue, durable=True, arguments=KINDS[kind])
            link.close()
            one, other = self.homes(queue, node)[:2]
            self.clients += [Publisher(self, queue, one, f"{kind}{len(self.queues)}a"),
                             Publisher(self, queue, other, f"{kind}{len(self.queues)}b"),
                             Consumer(self, queue, self.homes(queue, node)[2], f"{kind}{len(self.queues)}c")]
        for client in self.clients:
            client.start()
        threading.Thread(target=self.watch, daemon=True).start()

    def homes(self, queue: str, leader: str) -> tuple[str, str, str]:
        """Where a queue's two publishers and its consumer connect: not to its leader, if there is another."""
        first, second = self.after(leader), self.after(self.after(leader))
        second = first if second == leader else second
        return first, second, (first, second)[self.queues.index(queue) % 2]

    def place(self, leaders: dict[str, str]) -> None:
        """Moves the clients so that the loss of a leader's node measures only the failover."""
        for queue, leader in leaders.items():
            mine = [client for client in self.clients if client.queue == queue]
            for client, home in zip(mine, self.homes(queue, leader)):
                client.home = home

    def go_home(self, timeout: float = 30) -> bool:
        """Clients that moved to other nodes return; True when all are where they belong."""
        self.homing, deadline = True, time.monotonic() + timeout
        while away := [client for client in self.clients if client.node != client.home]:
            if time.monotonic() > deadline:
                break
            time.sleep(0.05)
        self.homing = False
        return not away

    def watch(self) -> None:
        """Gives up connections that do not answer, and notes when this machine is too busy to measure."""
        last = time.monotonic()
        while not self.over.is_set():
            time.sleep(0.01)
            now = time.monotonic()
            self.stall, last = max(self.stall, now - last - 0.01), now
            if any(client.blocked for client in self.clients):
                continue  # an alarm: these publishers wait as they should
            for client in self.clients:
                since = None if client in self.staying else client.waits_since
                if since and now - since > PATIENCE_S and not self.quiet.is_set():
                    client.waits_since = now
                    client.give_up()

    # -- measuring -------------------------------------------------------------------------------------

    def measure(self, victims: set[str] | None = None, afresh: bool = False) -> None:
        """Begins to measure. `victims`: the nodes that will be broken; None: whichever clients lose.

        afresh: from this moment on, not from each client's last confirm or delivery.
        """
        self.stall, self.victims = 0.0, victims
        self.near = [client for client in self.clients if client.node not in (victims or ())]
        for client in self.clients:
            client.longest = [0.0, 0.0]
            client.last = time.monotonic() if afresh else client.last

    def gaps(self) -> Gaps:
        """The gaps seen since measure() was called."""
        found = Gaps(stall=self.stall)
        for client in self.clients:
            steady, lost = client.gaps()
            if client not in self.near:
                found.moved = max(found.moved, steady, lost)
                continue
            if self.victims is None:
                found.moved, lost = max(found.moved, lost), 0.0
            one = Gaps(who=f"{type(client).__name__.lower()} of {client.queue} through {client.node}")
            setattr(one, "confirms" if isinstance(client, Publisher) else "deliveries", max(steady, lost))
            found = found.worst(one)
        return found

    @contextlib.contextmanager
    def beside_limping_host(self) -> Iterator[None]:
        """Sends large messages. Clients of healthy nodes stay there, because a move would hide a stall."""
        self.body_bytes, self.staying = LARGE_BYTES, self.near
        try:
            yield
        finally:
            self.body_bytes, self.staying = 0, []

    def median_confirm(self, seconds: float) -> float:
        """Measures for this long, and returns the median of the slowest publisher on an untouched node."""
        publishers = [client for client in self.near if isinstance(client, Publisher)]
        for publisher in publishers:
            publisher.latencies = []
        time.sleep(seconds)
        return max(publisher.median_confirm() for publisher in publishers)

    def calm(self, seconds: float = 3.0) -> Gaps:
        """Measures the gaps without any fault, which is this machine's baseline."""
        self.measure(set())
        time.sleep(seconds)
        return self.gaps()

    def wait_flow(self, timeout: float = 60, count: int = 3) -> list[str]:
        """Waits until every client makes progress. Returns the names of those that do not."""
        goals = {client: client.count + count for client in self.clients}
        deadline = time.monotonic() + timeout
        while late := [client for client, goal in goals.items() if client.count < goal]:
            for client in self.clients:
                if client.crash:
                    raise client.crash
            if time.monotonic() > deadline:
                break
            time.sleep(0.02)
        return [f"{client.queue} through {client.node}" + (f" ({client.why})" if client.why else "")
                for client in late]

    # -- the end ---------------------------------------------------------------------------------------

    def drain(self, timeout: float = 60) -> None:
        """Stops publishing, and waits until all confirmed messages have arrived and the queues are quiet."""
        self.quiet.set()
        deadline, consumers = time.monotonic() + timeout, [c for c in self.clients if isinstance(c, Consumer)]
        while time.monotonic() < deadline:
            quiet = min(time.monotonic() - consumer.last for consumer in consumers) if consumers else 9
            if quiet > 1 and not self.ledger.lost():
                return
            time.sleep(0.1)

    def count(self, row: Row, page: Page, timeout: float = 0.0) -> None:
        """Writes the outcome of a fault's messages into its row, after a wait for those in flight."""
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline and self.ledger.lost(page):
            time.sleep(0.1)
        row.lost, row.disorder = len(self.ledger.lost(page)), self.ledger.disordered(page)
        row.within_lag = len(self.ledger.lost(page, excused=True))
        row.twice, row.marked = page.twice, page.marked

    def stop(self) -> None:
        self.quiet.set()
        self.over.set()
        for client in self.clients:
            client.join(0.5)
            if client.is_alive():
                client.give_up()
        for client in self.clients:
            client.join(5)

    def delete(self, timeout: float = 15) -> list[str]:
        """Deletes the queues. Returns those that could not be deleted."""
        deadline, node, left = time.monotonic() + timeout, self.nodes[0], list(self.queues)
        while left and time.monotonic() < deadline:
            try:
                link = self.dial(node)
                while left:
                    link.channel().queue_delete(left[0])
                    left.pop(0)
                link.close()
            except LOST:
                node = self.after(node)
                time.sleep(0.1)
        return left
