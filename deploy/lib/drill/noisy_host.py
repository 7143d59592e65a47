"""A host stalls again and again while workers on all nodes are busy with jobs. No job may run twice."""

import functools
import threading
import time

from hosts import ClusterError, Host
from load import KINDS, Client, Load, Publisher
from pika.adapters.blocking_connection import BlockingChannel
from running import Drill

STALLS_S = (0.5, 0.7, 0.9) * 4
BETWEEN_STALLS_S = 0.8
JOB_S = 1.5


class Submitter(Publisher):
    is_done = False

    def leaves(self) -> bool:
        return self.is_done or self.load.over.is_set()

    def run(self) -> None:
        self.session()


class Worker(Client):
    """Runs many jobs side by side on one connection. A second run counts even if its delivery is marked."""

    def __init__(self, load: Load, queue: str, node: str, done: threading.Event) -> None:
        super().__init__(load, queue, node, f"worker-{node}")
        self.done = done

    def run(self) -> None:
        self.session()

    def work(self, channel: BlockingChannel) -> None:
        channel.basic_qos(prefetch_count=50)
        for method, _, body in channel.consume(self.queue, inactivity_timeout=0.2):
            if self.done.is_set():
                return
            if method is not None:
                self.load.ledger.deliver(body, redelivered=False, is_ordered=False)
                self.link.call_later(JOB_S, functools.partial(channel.basic_ack, method.delivery_tag))
                self.tick()
        raise ConnectionError("the node cancelled the consumer")


def play(drill: Drill, host: Host) -> None:
    load, done = drill.load, threading.Event()
    queues = {f"drill.jobs.{kind}.{len(load.ledger.pages)}": KINDS[kind] for kind in load.kinds}
    with drill.dial(host.name) as link:
        for queue, arguments in queues.items():
            link.channel().queue_declare(queue, durable=True, arguments=arguments)
    submitters = [Submitter(load, queue, load.after(host.name), queue) for queue in queues]
    workers = [Worker(load, queue, node, done) for queue in queues for node in drill.nodes]
    clients: list[Client] = [*submitters, *workers]
    try:
        for client in clients:
            client.start()
        drill.until(lambda: all(worker.count for worker in workers), "not every worker gets jobs")
        for seconds in STALLS_S:
            for queue in queues:  # The previous stall has moved the leaders away.
                host.run("rabbitmq-queues", "transfer_leadership", queue, host.node)
            host.pause()
            time.sleep(seconds)
            host.resume()
            time.sleep(BETWEEN_STALLS_S)
        for submitter in submitters:
            submitter.is_done = True
        drill.until(lambda: not any(one.is_alive() or one.stream.lost() for one in submitters),
                    "not every job has run")
        time.sleep(JOB_S)
    finally:
        done.set()
    if ended := [client.why for client in clients if client.breaks]:
        raise ClusterError(f"a client did not outlast the stalls: {ended[0]}")
