"""Copies compare digests of their state: row REP-6. The unit tests have a copy that differs."""

from harness import case, eq, until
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


@case(weight=15, oracle=False, conf="warren.copy_compare_interval = 200\n",
      env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_prometheus"})
def test_REP_6_sound_copies_agree_also_after_a_restart(bed):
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
