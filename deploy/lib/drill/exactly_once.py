"""A host is killed, cut off and stalled while workers turn jobs into results. Each job must give one result.

The clients work like the program of docs/develop/exactly-once.md.
"""

import random
import threading
from collections.abc import Callable, Iterable

import faults
import pika
from hosts import ClusterError, Host
from load import KINDS, PAUSE_S, PERSISTENT, Client, Load
from pika.adapters.blocking_connection import BlockingChannel
from running import Drill

WINDOW_MS = 3_600_000
RETRY_MS = 200
REJECTED_SHARE = 0.1
DELAY_MS = 5  # of the packets of each node, so that a fault nearly always meets open commits


class Line:
    """The three queues that a job can pass."""

    def __init__(self, prefix: str, kind: str) -> None:
        self.jobs, self.retry, self.results = (f"{prefix}.{name}" for name in ("jobs", "retry", "results"))
        self.arguments: dict[str, dict[str, object]] = {
            self.jobs: {**KINDS[kind], "x-deduplication-window": WINDOW_MS, **dead_letters_to(self.retry)},
            self.retry: {**KINDS[kind], "x-message-ttl": RETRY_MS, **dead_letters_to(self.jobs)},
            self.results: {**KINDS[kind]}}


def dead_letters_to(queue: str) -> dict[str, str]:
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}


class Participant(Client):
    """Stays with its node, so that each fault of that node meets its requests."""

    def __init__(self, load: Load, line: Line, node: str, name: str, done: threading.Event) -> None:
        super().__init__(load, line.jobs, node, name)
        self.line, self.done = line, done

    def run(self) -> None:
        while not self.done.is_set():
            self.node = self.home
            self.session()


class Repeater(Participant):
    """Repeats a job on a new connection until it has a confirm."""

    def __init__(self, load: Load, line: Line, node: str, done: threading.Event) -> None:
        super().__init__(load, line, node, f"{line.jobs}.{node}", done)
        self.stream = load.ledger.stream(self.name)
        self.is_last = self.has_finished = False
        self.job: tuple[int, str] | None = None

    def work(self, channel: BlockingChannel) -> None:
        channel.confirm_delivery()
        while (self.job or not self.is_last) and not self.done.is_set():
            number, body = self.job = self.job or self.stream.send()
            properties = pika.BasicProperties(delivery_mode=2, message_id=body)
            channel.basic_publish("", self.queue, body, properties)
            self.stream.confirm(number)
            self.job = None
            self.tick()
            self.done.wait(PAUSE_S)
        self.has_finished = True
        self.done.wait()


class Committer(Participant):
    def work(self, channel: BlockingChannel) -> None:
        channel.basic_qos(prefetch_count=10)
        channel.tx_select()
        for method, _, body in channel.consume(self.queue, inactivity_timeout=0.2):
            if self.done.is_set():
                return
            if method is None:
                continue
            if random.random() < REJECTED_SHARE:
                channel.basic_reject(method.delivery_tag, requeue=False)
            else:
                channel.basic_publish("", self.line.results, body, PERSISTENT)
                channel.basic_ack(method.delivery_tag)
            channel.tx_commit()
            self.tick()


def await_progress(drill: Drill, clients: list[Participant]) -> None:
    before = [client.count for client in clients]
    drill.until(lambda: all(client.count > count for client, count in zip(clients, before)),
                "not every publisher and worker of the jobs gets on")


def await_idle(drill: Drill, lines: list[Line]) -> None:
    """A job can move while the queues are listed, so two listings in a row must show none."""
    def is_idle() -> bool:
        lengths = {row["name"]: row["messages"] for row in drill.ask("list_queues", "name", "messages")}
        return all(lengths[line.jobs] == lengths[line.retry] == 0 for line in lines)
    drill.until(lambda: is_idle() and is_idle(), "not every job has been done")


def count_results(drill: Drill, line: Line) -> None:
    """The results are read after the faults, so a second one was stored twice, and not redelivered."""
    with drill.dial(drill.nodes[0]) as link:
        channel = link.channel()
        count = channel.queue_declare(line.results, passive=True).method.message_count
        deliveries = channel.consume(line.results, auto_ack=True, inactivity_timeout=30)
        for _, (method, _, body) in zip(range(count), deliveries):
            if method is None:
                raise ClusterError(f"{line.results} does not deliver its {count} results")
            drill.load.ledger.deliver(body, redelivered=False, is_ordered=False)
        for queue in line.arguments:
            link.channel().queue_delete(queue)


def play(drill: Drill, host: Host, strikes: Iterable[Callable[[Host], None]]) -> None:
    load, done = drill.load, threading.Event()
    lines = [Line(f"drill.once.{kind}.{len(load.ledger.pages)}", kind) for kind in load.kinds]
    with drill.dial(host.name) as link:
        for line in lines:
            for queue, arguments in line.arguments.items():
                link.channel().queue_declare(queue, durable=True, arguments=arguments)
    places = [(line, node) for line in lines for node in drill.nodes]
    repeaters = [Repeater(load, line, node, done) for line, node in places]
    clients = [*repeaters, *(Committer(load, line, node, f"worker-{node}", done) for line, node in places)]
    try:
        faults.delay(drill.cluster, DELAY_MS, drill.nodes)
        for client in clients:
            client.start()
        for strike in strikes:
            for line in lines:  # The previous fault has moved the leaders away.
                command = ("rabbitmq-queues", "transfer_leadership", line.jobs, host.node)
                drill.until(lambda: not host.run(*command).returncode, f"{host.name} does not take the lead")
            await_progress(drill, clients)
            strike(host)
            await_progress(drill, clients)
        for repeater in repeaters:
            repeater.is_last = True
        drill.until(lambda: all(repeater.has_finished for repeater in repeaters), "a job gets no confirm")
        await_idle(drill, lines)
    finally:
        done.set()
        faults.delay(drill.cluster, 0, drill.nodes)
    for line in lines:
        count_results(drill, line)
