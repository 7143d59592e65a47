"""Damage outside the messages does not cost a store, and a damaged store can be exported."""

import json
import random

import pika

from harness import case, check, eq, shows
from store_files import flip_bit, store_of
from traffic import PERSISTENT

ALL = ("n1", "n2", "n3")
LARGE = [random.Random(number).randbytes(25_000).hex() for number in range(4)]


def fill(bed, queue, bodies):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare(queue, durable=True)
    for body in bodies:
        channel.basic_publish("", queue, body, PERSISTENT)
    channel.connection.close()


def damage_every_file(host, chance):
    """One bit in each file. In a table with messages it is behind them, in the index or the footer."""
    store = store_of(host)
    for path in [*store.glob("*.sst"), *store.glob("MANIFEST-??????"), store / "CURRENT"]:
        size = path.stat().st_size
        flip_bit(path, chance.randrange(size - 800 if size > 50_000 else 0, size), chance.randrange(8))
    flip_bit(store / "WARREN_STORE", chance.randrange(12))


@case(1, weight=12, oracle=False)
def test_a_single_node_starts_with_a_flipped_bit_in_every_file(bed):
    fill(bed, "q", LARGE)
    for seed in range(4):
        bed["n1"].stop()
        written = sum(len(log.read_bytes().rstrip(b"\0")) for log in store_of(bed["n1"]).glob("*.log"))
        check(written < 200, written, "bytes are only in the write-ahead log")
        damage_every_file(bed["n1"], random.Random(seed))
        bed.start("n1")
    bed.await_log("n1", "restored from its safety copy")
    check(bed.drain("n1", "q") == LARGE, "messages are missing or changed")


@case(weight=15, oracle=False)
def test_a_cluster_starts_with_flipped_bits_on_every_node(bed):
    fill(bed, "q", LARGE)
    for name in ALL:
        bed[name].stop()
        damage_every_file(bed[name], random.Random(name))
    bed.start(*ALL)
    check(bed.drain("n1", "q") == LARGE, "messages are missing or changed")
    for name in ALL:
        check(not list(bed[name].lib.rglob("store.damaged-*")), name, "gave its store up")


@case(1, weight=8, oracle=False)
def test_the_scrub_restores_the_files_of_a_running_node(bed):
    fill(bed, "q", LARGE)
    bed.ctl("n1", "scrub", tool="rabbitmq-diagnostics")
    tables = {path: path.read_bytes() for path in store_of(bed["n1"]).glob("*.sst")}
    for path, data in tables.items():
        flip_bit(path, len(data) - 300)
    shows(bed.ctl("n1", "scrub", tool="rabbitmq-diagnostics").text, "no message is lost")
    check(all(path.read_bytes() == data for path, data in tables.items() if path.exists()), "a table differs")
    check(bed.drain("n1", "q") == LARGE, "messages are missing or changed")


@case(1, weight=8, oracle=False)
def test_a_damaged_store_gives_its_other_messages_and_the_delayed_ones(bed):
    fill(bed, "hit", LARGE)
    fill(bed, "other", ["whole"])
    channel = bed.channel("n1", confirm=True)
    channel.exchange_declare("later", "x-delayed-message", durable=True,
                             arguments={"x-delayed-type": "direct"})
    channel.basic_publish("later", "key", "due tomorrow",
                          pika.BasicProperties(delivery_mode=2, headers={"x-delay": 86_400_000}))
    channel.connection.close()
    bed.ctl("n1", "scrub", tool="rabbitmq-diagnostics")  # It makes the queues write checkpoints.
    bed["n1"].stop()
    marks = [LARGE[1][at:at + 24].encode() for at in range(20_000, 21_000, 24)]
    flip_bit(*next((table, at) for table in store_of(bed["n1"]).glob("*.sst") for mark in marks
                   if (at := table.read_bytes().find(mark)) >= 0))
    done = bed.ctl("n1", "export_kept_messages", "store", code=65)
    shows(done.stderr, "queue 'hit' in vhost '/' was exported only in part")
    rows = [json.loads(line) for line in done.stdout.splitlines()]
    eq([(row["delayed_exchange"], row["payload"]) for row in rows if "delayed_exchange" in row],
       [("later", "due tomorrow")])
    eq([row["payload"] for row in rows if row.get("queue") == "other"], ["whole"])
    eq([LARGE.index(row["payload"]) for row in rows if row.get("queue") == "hit"], [0, 2, 3])
