"""No crowd of clients takes a node past its limit of memory, or keeps it from serving light clients."""

import asyncio
import contextlib
import os
import random
import time

from crowd.clients import LONG_PATIENCE_S, Client, Crowd
from crowd.kinds import KB, KINDS, MB, QUORUM, Stock, upload
from crowd.link import Ended, Link
from crowd.protocols import ALL, Amqp10, Amqp091, Stomp, StreamProtocol, stream_wire
from crowd.watch import NODES, Watch
from harness import case, check, shows, until

SEED = int(os.environ.get("WARREN_SEED") or random.randrange(1 << 32))
CHOSEN = os.environ.get("WARREN_CROWD_KINDS", "").split() or list(KINDS)
WAVE_S = int(os.environ.get("WARREN_CROWD_SECONDS", 45))  # longer than a node waits for a stalled client
WAVES = 3
MATRIX = {f"{mib} MiB, {threads} I/O threads": (mib, threads)
          for mib in (256, 512, 2048) for threads in (0, 2)}


@contextlib.contextmanager
def noted(crowd, what):
    """Prints the figures of a part of a test, also if it fails."""
    begin = time.monotonic()
    try:
        yield
    except AssertionError:
        for host in crowd.bed:
            print(f"       {host.name}: {crowd.watch.breakdown(host.name)}")
        raise
    finally:
        print(f"NOTE {what}, {time.monotonic() - begin:.0f} s: {crowd.watch.figures()}", flush=True)
        crowd.report()


def serve_light_clients(crowd, when):
    behind = crowd.watch.further_rounds(3)
    crowd.run(lambda: not behind(), lambda: f"the light clients are served {when}: {behind()}")


def gather(bed, limit_mib, io_threads, **sizes):
    print(f"NOTE WARREN_SEED={SEED}, {limit_mib} MiB, {io_threads} I/O threads", flush=True)
    crowd = Crowd(bed, Watch(bed, limit_mib, io_threads), SEED, **sizes)
    crowd.watch.add_light_clients()
    with noted(crowd, "filling the queues"):
        for name in CHOSEN:
            crowd.prepare(name)
    return crowd


def wave(crowd, names, times, seconds):
    """The clients act, become idle with their connections open, and at last leave all at once."""
    watch = crowd.watch
    with noted(crowd, "all kinds" if len(names) == len(KINDS) else " ".join(names)):
        for name in names:
            crowd.add(name, KINDS[name].clients * times)
        crowd.run(lambda: not crowd.newcomers, "all clients have arrived", LONG_PATIENCE_S, seconds=1)
        crowd.run(lambda: True, "the wave ends", seconds=seconds)
        serve_light_clients(crowd, "beside the crowd")
        check(crowd.successes, "no client of the crowd has achieved anything")
        idle_since = time.monotonic()
        until(lambda: watch.deaths or not watch.alarms(), "the alarms end while the clients are idle",
              pause=0.5, last=watch.alarms)
        print(f"       no alarm after {time.monotonic() - idle_since:.0f} s of idleness")
        crowd.leave()
        serve_light_clients(crowd, "after the crowd has left")


@case(alone=True, weight=40, **NODES)
def test_nodes_stay_within_their_limit_beside_a_mixed_crowd(bed):
    crowd = gather(bed, 256, random.Random(SEED).choice((0, 2)), bulk=0.2, patience=0.3)
    wave(crowd, CHOSEN, 1, 12)


@case(stage="memory", table=MATRIX, alone=True, weight=900, **NODES)
def test_nodes_stay_within_their_limit_beside_crowds_of_thousands(bed, cell):
    """One kind can keep the others from the memory, so the kinds first come in groups."""
    crowd = gather(bed, *cell)
    names = [name for name in CHOSEN if name != "announcers"]
    crowd.chance.shuffle(names)
    for group in (names[first::WAVES] for first in range(WAVES) if len(names) > WAVES):
        wave(crowd, group + ["announcers"] * ("subscribers" in group), 10, WAVE_S)
    wave(crowd, CHOSEN, 10, WAVE_S)


@case(1, alone=True, weight=10, **NODES)
def test_each_kind_of_client_succeeds_in_each_protocol_when_there_is_room(bed):
    """A client that is refused for a fault of its own would prove nothing in a crowd."""
    crowd, wanted = Crowd(bed, Watch(bed, 8192, 0), 1, bulk=0.02, patience=0.02), set()
    for name, kind in KINDS.items():
        crowd.prepare(name)
        for protocol in kind.protocols:
            for way in protocol.PORTS if name in ("uploaders", "subscribers") else ["tcp"]:
                wanted.add(key := (name, protocol.__name__, way))
                life = Client(crowd, name, key, 1).live(protocol, way, bed.test.hosts)
                crowd.start(life if name == "announcers" else until_success(crowd, key, life))
    crowd.run(lambda: wanted <= set(crowd.successes),
              lambda: f"these succeed: {wanted - set(crowd.successes)}; endings: {crowd.endings}")


async def until_success(crowd, key, life):
    async with asyncio.TaskGroup() as group:
        task = group.create_task(life)
        while key not in crowd.successes:
            await asyncio.sleep(0.05)
        task.cancel()


@case(1, alone=True, weight=10, **NODES)
def test_all_slow_uploads_complete_although_they_do_not_fit_together(bed):
    crowd = Crowd(bed, Watch(bed, 256, 0), SEED)
    crowd.prepare("uploaders")
    ways = [(protocol, way) for protocol in ALL for way in protocol.PORTS]
    everybody = asyncio.Barrier(30 * len(ways))

    async def device(protocol, way):
        async with crowd.connection("n1", protocol, way) as speaker:
            await everybody.wait()
            await upload(speaker, 900 * KB, 4)
            await speaker.confirmed()

    with noted(crowd, "slow uploads"):
        devices = [crowd.start(device(*pair)) for pair in ways * 30]
        crowd.run(lambda: all(task.done() for task in devices),
                  lambda: f"all uploads are confirmed: {sum(task.done() for task in devices)} are",
                  LONG_PATIENCE_S)


@case(2, alone=True, weight=35, **NODES)
def test_a_healthy_consumer_is_served_beside_stalled_ones(bed):
    crowd, count = Crowd(bed, Watch(bed, 256, 0), SEED), 200
    crowd.provide(*KINDS["stream_readers"].stocks(1), "n1")
    crowd.provide(Stock("reports", QUORUM, 1, count, 100 * KB), "n1")
    subscribed, received = [], []

    async def stalled(protocol):
        async with crowd.connection("n2", protocol) as speaker:
            await speaker.replay("events", 100)
            subscribed.append(speaker)
            await asyncio.Future()

    async def healthy():
        async with crowd.connection("n2") as amqp:
            await amqp.consume("reports", 10)
            while len(received) < count:
                received.append((await amqp.expect("basic.deliver")).delivery_tag)
                await amqp.link.send(amqp.method("basic.ack", delivery_tag=received[-1]))

    with noted(crowd, "stalled consumers"):
        for protocol in KINDS["stream_readers"].protocols * 100:
            crowd.start(stalled(protocol))
        crowd.run(lambda: len(subscribed) == 400, "the stalled consumers have subscribed", seconds=3)
    with noted(crowd, "the healthy consumer"):
        crowd.complete(healthy(), lambda: f"the healthy consumer gets {count} messages: {len(received)} came")


@case(2, weight=6, table={"AMQP 0-9-1": Amqp091, "STOMP": Stomp}, **NODES)
def test_an_oversized_transaction_is_refused_in_words_while_others_go_on(bed, protocol):
    crowd = Crowd(bed, Watch(bed, 256, 0), SEED)
    crowd.watch.add_light_clients()
    crowd.provide(Stock("imports", {}), "n1")

    async def refusal():
        async with crowd.connection("n1", protocol) as large, crowd.connection("n1", protocol) as small:
            for speaker in (small, large):
                await speaker.begin()
                await speaker.add("imports", 10 * KB, 7)
            try:
                for _ in range((256 << 20) // MB):
                    await large.add("imports", 10 * KB, 100)
            except Ended as why:
                await small.commit()
                return str(why)
        return "the node has taken it all"

    shows(crowd.complete(refusal(), "the transaction is refused"), "(?i)transaction", "(?i)memory|large")
    serve_light_clients(crowd, "after the refusal")
    until(lambda: {"name": "imports", "messages": 7} in bed.rows("n1", "list_queues", "name", "messages"),
          "the queue has the messages of the small transaction, and no others")


@case(1, weight=10, **NODES)
def test_subscriptions_and_connections_without_memory_are_refused_in_words(bed):
    crowd = Crowd(bed, Watch(bed, 256, 0), SEED)
    crowd.provide(Stock("silence", {"x-queue-type": "stream"}), "n1")
    bed.ctl("n1", "set_vm_memory_high_watermark", "absolute", str(64 << 20))

    async def refusal(protocol, links):
        """Connects until the node refuses. Subscriptions fill the memory, and do not end a connection."""
        while True:
            speaker = protocol(links.enter_context(contextlib.closing(Link(crowd.new_socket("n1"), "tcp"))))
            await speaker.link.connect(protocol.PORTS["tcp"])
            try:
                await speaker.open()
            except Ended as why:
                return await speaker.expect(stream_wire.CLOSE) if protocol is StreamProtocol else why
            if protocol is StreamProtocol:
                with contextlib.suppress(Ended):
                    await speaker.spread("silence")

    with contextlib.ExitStack() as links:
        for protocol in (StreamProtocol, Amqp10, Amqp091, Stomp):
            shows(str(crowd.complete(refusal(protocol, links), "a refusal")), "has no memory for another")
    shows(bed.shell("n1", "cat /var/log/rabbitmq/*.log"), "has no memory for another consumer")
