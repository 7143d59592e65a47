"""Copies compare digests of their state."""

import base64
import json
import random

from harness import case, check, eq, until
from store_files import rewrite_row, store_of
from timers import LATE_BALANCING
from traffic import PERSISTENT

KINDS = {"classic": {}, "quorum": {"x-queue-type": "quorum"}, "stream": {"x-queue-type": "stream"}}


def compared(bed, name):
    """The comparisons of that node's copies, by result."""
    text = bed.metrics(name)
    return {line.split('"')[1]: float(line.split()[1]) for line in text.splitlines()
            if line.startswith("warren_copy_comparisons_total")}


def all_agree(bed):
    for name in ("n1", "n2", "n3"):
        goal = compared(bed, name)["agreed"] + 2 * len(KINDS)
        until(lambda n=name, g=goal: compared(bed, n)["agreed"] >= g, f"{name} compares its copies", 60, 0.2)
        counts = compared(bed, name)
        eq((counts["undecided"], counts["outvoted"]), (0, 0), name)


def checkpoint_and_stop_n3(bed):
    def applied():
        return {row[key] for row in bed.rows("n1", "quorum_status", "q", tool="rabbitmq-queues")
                for key in ("Last Written", "Last Applied")}
    until(lambda: len(applied()) == 1, "all copies have applied their logs", 60)
    bed.ctl("n3", "scrub", tool="rabbitmq-diagnostics")  # It makes the copy write a checkpoint.
    bed["n3"].stop()


@case(weight=15, oracle=False, conf="warren.copy_compare_interval = 200\n",
      env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_prometheus"})
def test_sound_copies_agree_also_after_a_restart(bed):
    channel = bed.channel("n1", confirm=True)
    for queue, arguments in KINDS.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)
        for number in range(20):
            channel.basic_publish("", queue, str(number), PERSISTENT)
    for queue in ("classic", "quorum"):
        tags = [channel.basic_get(queue)[0].delivery_tag for _ in range(6)]
        for tag in tags[::2]:
            channel.basic_ack(tag)
        channel.basic_nack(tags[1])
    all_agree(bed)
    bed.ctl("n1", "stop_app")
    bed.ctl("n1", "start_app")
    bed["n3"].kill()
    bed.start("n3")
    all_agree(bed)


@case(weight=20, oracle=False, conf="warren.copy_compare_interval = 200\n" + LATE_BALANCING,
      env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_prometheus"})
def test_a_copy_with_another_stored_state_is_logged_counted_and_rebuilt(bed):
    channel = bed.channel("n1")
    channel.queue_declare("q", durable=True, arguments=KINDS["quorum"])
    channel.tx_select()  # one log entry holds all four messages
    for body in "abcd":
        channel.basic_publish("", "q", body, PERSISTENT)
    channel.tx_commit()
    channel.basic_ack(channel.basic_get("q")[0].delivery_tag)
    channel.tx_commit()
    checkpoint_and_stop_n3(bed)
    # The checkpoint says that three messages of the entry remain, from the second on. Now: from the first on.
    check(rewrite_row(bed["n3"], rb"(\x01\x04.{1,2}\x01\x01)\x01\x03", b"\\g<1>\x00\x03"),
          "no checkpoint was found")
    bed.expect("queue 'q' in vhost '/' on this node differs from")
    bed.start("n3")
    until(lambda: "warren_outvoted_copies_rebuilt_total 1" in bed.metrics("n3"),
          "the copy is rebuilt", 60, 0.2)
    bed.await_log("n3", "queue 'q' in vhost '/' on this node differs from the majority",
                  "1 messages of queue 'q'")
    saved, = (store_of(bed["n3"]).parent / "outvoted").glob("*.jsonl")
    eq(base64.b64decode(json.loads(saved.read_text())["payload"]), b"a")
    until(lambda: bed.ctl("n1", "transfer_leadership", "q", "rabbit@n3", tool="rabbitmq-queues",
                          code=None).returncode == 0, "n3 leads", 60)
    eq(bed.drain("n3", "q"), list("bcd"))
    eq([compared(bed, name)["outvoted"] for name in ("n1", "n2", "n3")], [0, 0, 1])


@case(weight=10, oracle=False, conf="warren.copy_compare_interval = 200\n" + LATE_BALANCING,
      env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_prometheus"})
def test_a_copy_with_another_stored_message_is_rebuilt(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments=KINDS["quorum"])
    noise = random.Random(1)  # It keeps the block uncompressed.
    for word in (b"first", b"sound message", b"last"):
        channel.basic_publish("", "q", word + noise.randbytes(1000), PERSISTENT)
    checkpoint_and_stop_n3(bed)
    check(rewrite_row(bed["n3"], b"sound message", b"wrong message"), "the message was not found")
    bed.expect("queue 'q' in vhost '/' on this node differs from")
    bed.start("n3")
    until(lambda: "warren_outvoted_copies_rebuilt_total 1" in bed.metrics("n3"),
          "the copy is rebuilt", 60, 0.2)
    bed.await_log("n3", "in the messages of log entry", "2 messages of queue 'q'")
    eq([compared(bed, name)["outvoted"] for name in ("n1", "n2", "n3")], [0, 0, 1])
