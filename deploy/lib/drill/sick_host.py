"""Plays the faults in which a host limps, and measures how fast the other nodes confirm meanwhile."""

import contextlib
import os
import threading
import time
from collections.abc import Callable, Iterator

import limping
from hosts import Host
from load import LOST, PERSISTENT
from plan import ADAPT_S, Fault
from report import Pace
from running import Drill

BASELINE_S = 2.0
BACKLOG, BACKLOG_MESSAGES, BACKLOG_BODY_BYTES = "drill.backlog", 2000, 64 * 1024
DISC_FAULTS = {"slow-disc", "hung-disc", "slow-reads", "witness-slow-disc"}


def store_backlog(drill: Drill, host: Host) -> None:
    """Stores more messages on this host alone than its node keeps in memory."""
    with drill.dial(host.name) as link:
        channel = link.channel()
        channel.queue_declare(BACKLOG, durable=True, arguments={"x-replicas": 1})
        channel.confirm_delivery()
        for _ in range(BACKLOG_MESSAGES):
            channel.basic_publish("", BACKLOG, os.urandom(BACKLOG_BODY_BYTES), PERSISTENT)


@contextlib.contextmanager
def slow_reads(drill: Drill, host: Host) -> Iterator[None]:
    """Delays the node's reads while a consumer works through the backlog."""
    over = threading.Event()

    def consume() -> None:
        with contextlib.suppress(*LOST), drill.dial(host.name) as link:
            channel = link.channel()
            channel.basic_qos(prefetch_count=20)
            for method, _, _ in channel.consume(BACKLOG, inactivity_timeout=0.2):
                if over.wait(0.005):
                    return
                if method:
                    channel.basic_ack(method.delivery_tag)

    consumer = threading.Thread(target=consume, daemon=True)
    try:
        with limping.slow_disc(host, read_ms=100):
            consumer.start()
            yield
    finally:
        over.set()
    consumer.join(30)
    with drill.dial(host.name) as link:
        link.channel().queue_delete(BACKLOG)


def play(drill: Drill, fault: Fault, host: Host) -> Pace:
    peers = [drill.cluster[name] for name in drill.nodes if name != host.name]
    injections: dict[str, Callable[[], contextlib.AbstractContextManager[None]]] = {
        "slow-disc": lambda: limping.slow_disc(host, sync_ms=1000),
        "hung-disc": lambda: limping.slow_disc(host, sync_ms=limping.HUNG_MS),
        "slow-reads": lambda: slow_reads(drill, host),
        "mtu-hole": lambda: limping.mtu_hole(host, peers[0]),
        "starved-link": lambda: limping.starved(host),
        "packet-loss": lambda: limping.lossy(host, peers),
        "throttled": lambda: limping.throttled(host),
        "witness-slow-disc": lambda: limping.slow_disc(host, sync_ms=3000),
    }
    if fault.name == "slow-reads":
        store_backlog(drill, host)
    with drill.load.beside_limping_host():
        healthy = drill.load.median_confirm(BASELINE_S)
        drill.load.measure({host.name})
        with injections[fault.name]():
            time.sleep(ADAPT_S)
            return Pace(healthy, drill.load.median_confirm(drill.options.hold))
