"""A body that many queues share is stored once on each disc, and lives as long as its last queue."""

import random
import re

import pika

from harness import case, check, eq, shows, until
from store_files import flip_bit, store_of
from timers import LATE_BALANCING
from traffic import PERSISTENT

ALL = ("n1", "n2", "n3")
QUEUES = {f"{kind}{number}": {"x-queue-type": kind} for kind in ("classic", "quorum") for number in range(4)}
BODIES = [random.Random(number).randbytes(100_000).hex() for number in range(5)]
BYTES = sum(map(len, BODIES))
CONF = LATE_BALANCING + "queue_leader_locator = client-local\n"


def fan_out(bed):
    channel = bed.channel("n1", confirm=True)
    for queue, arguments in QUEUES.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)
        channel.queue_bind(queue, "amq.fanout")
        channel.basic_publish("", queue, "first", PERSISTENT)
    for body in BODIES:
        channel.basic_publish("amq.fanout", "", body, PERSISTENT)
    channel.connection.close()
    bed.await_complete(*bed.test.hosts)


def scrub(bed, name, code=0):
    """It also writes checkpoints, and moves the write buffers into table files."""
    return bed.ctl(name, "scrub", tool="rabbitmq-diagnostics", code=code).text


def table_bytes(host):
    try:
        return sum(table.stat().st_size for table in store_of(host).glob("*.sst"))
    except FileNotFoundError:  # a compaction has replaced it
        return table_bytes(host)


def flip(host, body):
    """Damages every row with this body. A copy that had to catch up has a row of its own."""
    marks = "|".join(body[at:at + 24] for at in range(20_000, 21_000, 24)).encode()
    for table in store_of(host).glob("*.sst"):
        for found in re.finditer(marks, table.read_bytes()):
            flip_bit(table, found.start())


def drains_whole(bed, queue):
    check(bed.drain("n1", queue) == ["first"] + BODIES, "messages of", queue, "are missing or changed")


@case(1, weight=25, oracle=False)
def test_a_shared_body_is_stored_once_and_goes_with_its_last_queue(bed):
    fan_out(bed)
    bed["n1"].kill()
    bed.start("n1")
    scrub(bed, "n1")
    check(BYTES / 2 < table_bytes(bed["n1"]) < BYTES * 3 / 2, table_bytes(bed["n1"]), "bytes are stored")
    deleted, *consumed, last = QUEUES
    bed.ctl("n1", "delete_queue", deleted)
    for queue in consumed:
        drains_whole(bed, queue)
    scrub(bed, "n1")
    bed["n1"].kill()
    bed.start("n1")
    drains_whole(bed, last)
    until(lambda: table_bytes(bed["n1"]) < BYTES / 4, "the space comes back", 120, 0.5)


@case(1, weight=40, oracle=False)
def test_small_waiting_messages_keep_no_consumed_bodies_on_disc(bed):
    """Bodies of 20 kB could share a log entry with their neighbours, and those of 100 kB a table file."""
    channel = bed.channel("n1")
    channel.queue_declare("work", durable=True, arguments={"x-max-priority": 5})
    channel.tx_select()
    large = [random.Random(number).randbytes(100_000 if number % 6 == 0 else 20_000) for number in range(300)]
    for number, body in enumerate(large):
        channel.basic_publish("", "work", body, pika.BasicProperties(delivery_mode=2, priority=5))
        channel.basic_publish("", "work", str(number), pika.BasicProperties(delivery_mode=2, priority=0))
    channel.tx_commit()
    scrub(bed, "n1")
    stored = table_bytes(bed["n1"])
    check(stored > sum(map(len, large)), stored, "bytes are stored")
    for body in large:
        method, _, got = channel.basic_get("work")
        check(got == body, "a large message is missing or changed")
        channel.basic_ack(method.delivery_tag)
    channel.tx_commit()
    channel.connection.close()
    bed["n1"].kill()
    bed.start("n1")
    until(lambda: table_bytes(bed["n1"]) < stored / 10, "the space comes back", 120, 0.5,
          last=lambda: table_bytes(bed["n1"]))
    bed["n1"].kill()
    bed.start("n1")
    eq(bed.drain("n1", "work"), [str(number) for number in range(len(large))])


@case(weight=25, oracle=False, conf=CONF)
def test_shared_bodies_are_repaired_with_one_bit_on_each_node(bed):
    fan_out(bed)
    for name in ALL:
        scrub(bed, name)
    check(table_bytes(bed["n1"]) < BYTES * 3 / 2, table_bytes(bed["n1"]), "bytes are stored")
    bed.power_off(*ALL)
    for name, body in zip(ALL, BODIES):
        flip(bed[name], body)
    bed.start(*ALL)
    for name in ALL:
        until(lambda n=name: "No damage was found" in scrub(bed, n, None), f"{name} is sound", 60)
        check(not list(bed[name].lib.rglob("store.damaged-*")), name, "gave its store up")
    bed.await_log("n1", "damaged blocks taken out")
    for queue in QUEUES:
        drains_whole(bed, queue)


@case(weight=25, oracle=False, conf=CONF)
def test_a_new_copy_gets_shared_bodies_and_every_disc_is_freed(bed):
    """After a checkpoint a new copy starts from a snapshot. It then serves the queue alone."""
    fan_out(bed)
    moved = "quorum1"

    def change(command, name):
        bed.ctl("n1", command, moved, bed[name].node, tool="rabbitmq-queues")

    change("delete_member", "n3")
    for name in ALL:
        scrub(bed, name)
    change("add_member", "n3")
    change("delete_member", "n2")
    change("delete_member", "n1")
    bed.power_off(*ALL)
    bed.start(*ALL)
    for queue in QUEUES:
        drains_whole(bed, queue)
    for name in ALL:
        scrub(bed, name)
    until(lambda: all(table_bytes(bed[name]) < BYTES / 4 for name in ALL), "the space comes back", 120, 0.5,
          last=lambda: [table_bytes(bed[name]) for name in ALL])


@case(1, weight=10, oracle=False)
def test_the_only_copy_of_a_shared_body_is_missed_in_each_queue(bed):
    fan_out(bed)
    scrub(bed, "n1")
    bed["n1"].stop()
    eq(len(bed.ctl("n1", "export_kept_messages", "store").stdout.splitlines()), len(QUEUES) * 6)
    flip(bed["n1"], BODIES[2])
    bed.start("n1")
    shows(scrub(bed, "n1", 69), *(f"queue '{queue}' in vhost '/' is damaged" for queue in QUEUES))
    for queue in ("classic0", "quorum3"):
        row, = bed.rows("n1", "repair_queue", queue, options=("--dry-run",))
        bed.ctl("n1", "repair_queue", queue, "--token", row["token"])
        check(bed.drain("n1", queue) == ["first"] + BODIES[:2] + BODIES[3:], "other messages differ")
    rest = sorted(set(QUEUES) - {"classic0", "quorum3"})
    rows = bed.rows("n1", "repair_queue", options=("--all", "--dry-run"))
    eq([(row["name"], row["position"], row["messages"]) for row in rows], [(queue, 4, 1) for queue in rest])
    token, = {row["token"] for row in rows}
    shows(bed.ctl("n1", "repair_queue", "--all", "--token", "00000000", code=69).text, "--dry-run")
    bed.ctl("n1", "repair_queue", "--all", "--token", token)
    for queue in rest:
        check(bed.drain("n1", queue) == ["first"] + BODIES[:2] + BODIES[3:], "other messages differ")


@case(weight=20, oracle=False, conf=CONF)
def test_one_repair_serves_all_queues_that_lost_a_body_on_every_node(bed):
    fan_out(bed)
    for name in ALL:
        scrub(bed, name)
    bed.power_off(*ALL)
    for name in ALL:
        flip(bed[name], BODIES[2])
    bed.start(*ALL)
    for name in ALL:
        scrub(bed, name, 69)
    rows = bed.rows("n2", "repair_queue", options=("--all", "--dry-run"))
    eq([row["name"] for row in rows], sorted(QUEUES))
    rows = bed.rows("n3", "repair_queue", options=("--all", "--token", rows[0]["token"]))
    eq([(row["name"], row["result"]) for row in rows], [(queue, "lost") for queue in sorted(QUEUES)])
    for queue in QUEUES:
        check(bed.drain("n1", queue) == ["first"] + BODIES[:2] + BODIES[3:], "other messages differ")
