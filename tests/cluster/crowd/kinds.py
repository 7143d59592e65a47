"""The kinds of client that take much memory, and the queues that they need.

A kind describes one visit: what a client does between its login and the end of its connection. The visit
calls `client.succeeds()` when it has done what the kind is about.
"""

import asyncio
import contextlib
import dataclasses
import typing

from crowd.protocols import ALL, UNLIMITED, Amqp10, Amqp091, Mqtt, Stomp, StreamProtocol

KB, MB = 1000, 1000_000
QUORUM = {"x-queue-type": "quorum", "x-delivery-limit": -1}
STREAM = {"x-queue-type": "stream"}
SINK = {"x-max-length-bytes": 20 * MB}
CONSUMERS = (Amqp091, Amqp10, Stomp)
KINDS = {}


@dataclasses.dataclass
class Stock:
    """Queues that are bound with one key, and the messages that they have when the crowd arrives."""

    key: str
    arguments: dict
    queues: int = 1
    messages: int = 0
    size: int = 0

    def names(self):
        return [self.key] + [f"{self.key}-{number}" for number in range(1, self.queues)]


@dataclasses.dataclass
class Kind:
    visit: typing.Callable
    clients: int  # in a crowd of the basic size
    protocols: tuple
    stocks: typing.Callable  # takes the bulk, which is 1 for the full amount of data


def kind(clients, protocols, stocks=lambda bulk: []):
    def register(visit):
        KINDS[visit.__name__] = Kind(visit, clients, protocols, stocks)
        return visit
    return register


def part(count, bulk):
    return max(1, int(count * bulk))


async def dawdle(client):
    """Takes a first piece of the deliveries, and then reads slowly or not at all."""
    link, chance = client.link, client.chance
    while link.skipped + len(link.unread) < 10 * KB:
        await link.skip(10 * KB)
    client.succeeds()
    if chance.random() < 0.5:
        await link.stall(client.stay_s())
    else:
        await link.read_slowly(client.stay_s(), chance.choice((4, 20, 100)) * KB)


@kind(400, (*CONSUMERS, StreamProtocol), lambda bulk: [Stock("events", STREAM, 1, 100, 100 * KB)])
async def stream_readers(client):
    await client.protocol.replay("events", 100)
    await dawdle(client)


@kind(50, (*CONSUMERS, StreamProtocol), lambda bulk: [Stock("films", STREAM, 1, 2, 16 * MB)])
async def readers_of_large_messages(client):
    await client.protocol.replay("films", 10)
    await dawdle(client)


@kind(200, CONSUMERS, lambda bulk: [Stock("tasks", QUORUM, 2, part(1000, bulk), 100 * KB),
                                    Stock("orders", {}, 2, part(1000, bulk), 100 * KB)])
async def queue_readers(client):
    await client.protocol.consume(client.any_queue(), client.chance.choice((5, 20, 100)))
    await dawdle(client)


@kind(150, (*CONSUMERS, Mqtt), lambda bulk: [Stock("news", {}, part(150, bulk), 1, 16 * MB)])
async def subscribers(client):
    """They read a durable queue, or a queue of their own that the announcers fill."""
    if isinstance(client.protocol, Mqtt):
        await client.protocol.subscribe("flash", client.chance.randrange(2))
    elif client.chance.random() < 0.5:
        await client.protocol.subscribe("flash")
    else:
        await client.protocol.consume(client.any_queue(), 10)
    await dawdle(client)


@kind(1, (Amqp091, Mqtt), lambda bulk: [Stock("flash", SINK)])
async def announcers(client):
    """All announcers together publish one message in about five seconds."""
    await asyncio.sleep(client.chance.uniform(0, client.stay_s(10) * client.peers))
    await client.protocol.aim("flash")
    size = client.chance.choice((100 * KB, 2 * MB, 16 * MB))
    await client.link.send(client.protocol.message("flash", size))
    await client.protocol.confirmed()
    client.succeeds()


@kind(40, (Amqp091,), lambda bulk: [Stock("parcels", QUORUM, part(40, bulk), 4, 8 * MB)])
async def getters(client):
    await client.link.send(Amqp091.method("basic.get", queue=client.any_queue()) * 4)
    await dawdle(client)


@kind(1, CONSUMERS, lambda bulk: [Stock("jobs", QUORUM, 1, part(1_500_000, bulk), 20)])
async def leavers(client):
    """They take all that they can get, acknowledge nothing, and leave."""
    await client.protocol.consume("jobs", UNLIMITED)
    while client.link.skipped + len(client.link.unread) < 10 * KB:
        await client.link.skip()
    client.succeeds()
    with contextlib.suppress(TimeoutError):
        while True:
            async with asyncio.timeout(client.stay_s(6)):
                await client.link.skip()


def upload_stocks(_bulk):
    return [Stock("pictures", SINK),
            Stock("reel", {**STREAM, **SINK, "x-stream-max-segment-size-bytes": 5 * MB})]


async def upload(protocol, size, seconds, fraction=1.0):
    key = "reel" if isinstance(protocol, StreamProtocol) else "pictures"
    await protocol.aim(key)
    await protocol.link.send_slowly(protocol.message(key, size), seconds, fraction)


@kind(800, ALL, upload_stocks)
async def uploaders(client):
    """A third of them stalls shortly before the end of the message."""
    size = client.chance.choices((100 * KB, 900 * KB, 3 * MB), (2, 17, 1))[0]
    if client.chance.random() < 1 / 3:
        await upload(client.protocol, size, client.stay_s(5), 0.95)
    else:
        await upload(client.protocol, size, client.stay_s(30))
        await client.protocol.confirmed()
        client.succeeds()
    await client.link.stall(client.stay_s())


@kind(100, (Amqp091,))
async def publishers_that_ignore_returns(client):
    message = Amqp091.message("nowhere", client.chance.choice((10 * KB, 500 * KB, 4 * MB)), mandatory=True)
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(client.stay_s()):
            while True:
                await client.link.send(message)
                client.succeeds()


@kind(2, (Amqp091, Stomp), lambda bulk: [Stock("imports", SINK)])
async def importers(client):
    """Their transactions are of any size up to the node's limit. Half of them are left open."""
    await client.protocol.begin()
    for _ in range(part(client.chance.choice((0.02, 0.15, 1)) * client.crowd.limit_mib, 1)):
        await client.protocol.add("imports", 10 * KB, 100)
        client.succeeds()
    if client.chance.random() < 0.5:
        await client.protocol.commit()
    await client.link.stall(client.stay_s(20))


@kind(20, ALL, lambda bulk: [Stock("silence", STREAM)])
async def channel_openers(client):
    await client.protocol.spread("silence")
    client.succeeds()
    await client.link.stall(client.stay_s())


@kind(4, (Amqp091, StreamProtocol), lambda bulk: [Stock("partition", STREAM, 1, 50, 50 * KB)])
async def readers_with_many_subscriptions(client):
    await client.protocol.subscribe_at_once("partition", 200, from_first=True)
    await dawdle(client)


@kind(1, (Amqp091,), lambda bulk: [Stock("backlog", {})])
async def transient_publishers(client):
    """Each leaves 200 MB in a queue without consumers, over as many visits as that takes."""
    await client.protocol.aim("backlog")
    batch, sent = Amqp091.message("backlog", 10 * KB, delivery_mode=1) * 100, 0
    while client.successes < part(200, client.crowd.bulk):
        await client.link.send(batch)
        sent += 100
        await client.protocol.confirmed(sent)
        client.succeeds()
    await client.link.stall(client.stay_s())
