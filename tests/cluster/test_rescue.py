"""The rescue commands save all readable messages of a store whose write-ahead log is damaged."""

import json
import random

from harness import case, check, eq, shows
from store_files import flip_bit, store_of
from test_backup import backup, counts, send


def body(queue, number):
    return random.Random(f"{queue} {number}").randbytes(300).hex()


def flip_in_log(host, mark):
    flip_bit(*next((log, at) for log in store_of(host).glob("*.log")
                   if (at := log.read_bytes().find(mark.encode())) >= 0))


@case(1, oracle=False, weight=4)
def test_damage_in_the_write_ahead_log_costs_only_the_damaged_writes(bed):
    channel = bed.channel("n1", confirm=True)

    def fill(queue, **arguments):
        channel.queue_declare(queue, durable=True, arguments=arguments)
        for number in range(5):
            send(channel, queue, body(queue, number))

    fill("flushed")
    bed.ctl("n1", "scrub", tool="rabbitmq-diagnostics")  # It moves everything into table files.
    fill("middle")
    fill("events", **{"x-queue-type": "stream"})
    fill("last")
    send(channel, "flushed", body("flushed", 5))  # It separates two damaged writes.
    fill("nameless", note="a mark in its declaration")
    fill("after")
    bed["n1"].kill()
    for mark in (body("middle", 2)[:20], body("events", 1)[:20], body("last", 4)[:20], "a mark in its"):
        flip_in_log(bed["n1"], mark)

    done = bed.ctl("n1", "export_kept_messages", "store", code=65)
    found = {}
    for row in map(json.loads, done.stdout.splitlines()):
        found.setdefault(row["queue"], []).append(row["payload"])
    nameless = next(name for name in found if name.startswith("rescued."))
    lost = {("middle", 2), ("events", 1), ("last", 4)}
    for queue in ("flushed", "middle", "events", "last", "nameless", "after"):
        numbers = range(6 if queue == "flushed" else 5)
        eq(found[nameless if queue == "nameless" else queue],
           [body(queue, number) for number in numbers if (queue, number) not in lost], queue)
    shows(done.stderr, "write-ahead log is damaged in .* at offset", f"saved as queue '{nameless}'",
          *(f"queue '{queue}' .* only in part" for queue, _ in lost))
    check("'flushed'" not in done.stderr and "'after'" not in done.stderr, done.stderr)

    shows(backup(bed, "n1", "create rescued.bak --data-dir store"), "28 messages",
          "may lack messages of queue 'last'")
    flip_in_log(bed["n1"], body("middle", 3)[:20])
    shows(backup(bed, "n1", "create vague.bak --data-dir store"), "27 messages",
          "writes affected: 2", "may lack messages of queue 'flushed'")
    bed.ctl("n1", "force_reset")
    bed.start("n1")
    backup(bed, "n1", "restore rescued.bak")
    eq({name: count for name, count in counts(bed, "n1").items() if name != "events"},
       {name: len(bodies) for name, bodies in found.items() if name != "events"})


@case(1, oracle=False, weight=2)
def test_a_start_that_cannot_write_its_state_file_says_how_much_space_it_needs(bed):
    bed["n1"].stop()
    text = bed.shell("n1", "cd /var/lib/rabbitmq && mkdir small && unshare -m sh -c '"
                           "mount -t tmpfs -o size=64k none small; cat /dev/zero > small/filler;"
                           "RABBITMQ_MNESIA_BASE=$PWD/small rabbitmq-server 2>&1; echo exit $?'")
    shows(text, r"cluster.json.* is full: free some space \(64 MiB will do\)", "^exit 1$")
