"""A cluster that has lived for a while loses its power: every kind of queue comes back as it was.

Each kind goes through idle and busy phases, with checkpoints between them. The store's write buffer is
small, so that a little traffic on another queue makes all groups write a checkpoint.
"""

import os

import pika

from harness import case, eq, until

STREAM = {"x-queue-type": "stream"}
KINDS = {"classic": {},
         "quorum": {"x-queue-type": "quorum"},
         "priority": {"x-max-priority": 3},
         "limited": {"x-max-length": 1000},
         "deduplicating": {"x-message-deduplication": True},
         "one copy": {"x-replicas": 1},
         "stream": STREAM}
# The phases in which a queue of each kind gets messages.
LIVES = {"never used": (), "used first": (0,), "used last": (2,), "paused": (0, 2), "busy": (0, 1, 2)}
PER_PHASE = 6
AN_HOUR_MS = 3_600_000


def persistent(**headers):
    return pika.BasicProperties(delivery_mode=2, headers=headers)


def tables(host):
    return {path.name for path in host.lib.rglob("*.sst")}


def force_checkpoints(bed, channel):
    """Publishes to another queue until every store has written a new table."""
    before = {host.name: tables(host) for host in bed}

    def flushed():
        for _ in range(4):
            channel.basic_publish("", "filler", os.urandom(250_000), persistent())
        return all(tables(host) - before[host.name] for host in bed)
    until(flushed, "every store has written a table", 60)
    channel.queue_purge("filler")


def read_stream(bed, node, stream):
    """The stream from its beginning, up to a marker that is published now."""
    channel, found = bed.channel(node, confirm=True), []
    channel.basic_publish("", stream, b"end", persistent())
    channel.basic_qos(prefetch_count=1000)
    for _, _, body in channel.consume(stream, arguments={"x-stream-offset": "first"}, inactivity_timeout=20):
        if body in (None, b"end"):
            break
        found.append(body.decode())
    channel.connection.close()
    return found


def age(bed):
    """Plays the phases; returns the contents that each queue must have."""
    channel = bed.channel("n1", confirm=True)
    wanted = {f"{kind}, {life}": [] for kind in KINDS for life in LIVES}
    for queue in wanted:
        channel.queue_declare(queue, durable=True, arguments=KINDS[queue.split(",")[0]])
    channel.queue_declare("filler", durable=True)
    channel.exchange_declare("later", "x-delayed-message", durable=True,
                             arguments={"x-delayed-type": "fanout"})
    for phase in range(3):
        force_checkpoints(bed, channel)
        for queue, bodies in wanted.items():
            kind, life = queue.split(", ")
            if phase not in LIVES[life]:
                continue
            for body in (f"{phase}.{number}" for number in range(PER_PHASE)):
                channel.basic_publish("", queue, body, persistent(**{"x-deduplication-header": body}))
                bodies.append(body)
            if kind != "stream":
                settle_one(bed, queue, bodies)
    channel.basic_publish("later", "", b"held back", persistent(**{"x-delay": AN_HOUR_MS}))
    force_checkpoints(bed, channel)
    return wanted


def settle_one(bed, queue, bodies):
    """Acknowledges the oldest message in a transaction, whose commit waits for the discs."""
    channel = bed.channel("n2")
    channel.tx_select()
    method, _, body = channel.basic_get(queue)
    eq(body.decode(), bodies.pop(0), queue)
    channel.basic_ack(method.delivery_tag)
    channel.tx_commit()
    channel.connection.close()


@case(3, conf="warren.store_write_buffer = 1MiB\n", oracle=False, weight=20, on_disc=True)
def test_an_aged_cluster_comes_back_whole_after_a_power_failure(bed):
    wanted = age(bed)
    for _ in range(2):  # the second start reads what the first one has written
        bed.power_off("n1", "n2", "n3")
        bed.start("n1", "n2", "n3")
        bed.await_leaders("n1", "n2", "n3")
        force_checkpoints(bed, bed.channel("n3", confirm=True))
    eq([str(path) for host in bed for path in host.lib.rglob("store.*")], [], "stores that were set aside")
    channel = bed.channel("n2", confirm=True)
    channel.basic_publish("", "deduplicating, busy", b"again",
                          persistent(**{"x-deduplication-header": "2.0"}))
    for queue, bodies in wanted.items():
        found = read_stream(bed, "n2", queue) if queue.startswith("stream") else bed.drain("n2", queue)
        eq(found, bodies, queue)
    delayed = {row["name"]: row for row in bed.rows("n3", "list_exchanges", "name", "messages_delayed")}
    eq(delayed["later"]["messages_delayed"], 1, "delayed messages")
