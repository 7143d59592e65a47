"""Messages that a backup can reach only by a special way: those in no log, and very large ones."""

import os

import pika
from harness import case, check, eq, shows, until


def backup(bed, host, line, code=0):
    return bed.shell(host, f"cd /var/lib/rabbitmq && rabbitmqctl backup {line}", code=code, timeout=120)


@case(1, conf="warren.queues_memory = 2MiB\n", oracle=False)
def test_a_lone_node_saves_transient_messages_also_from_pages(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("mixed", durable=True)
    sent = [f"{n:05}".ljust(20_000, "x") for n in range(400)]
    for n, body in enumerate(sent):
        channel.basic_publish("", "mixed", body, pika.BasicProperties(delivery_mode=2 if n % 50 == 0 else 1))
    until(lambda: bed.rows("n1", "list_queues", "messages_ram")[0]["messages_ram"] < 300, "paging")
    shows(backup(bed, "n1", "create all.bak --pace 100"), "400 messages")
    backup(bed, "n1", "restore all.bak --queue mixed --as beside")
    check(bed.drain("n1", "beside") == sent, "the restored messages differ")
    check(bed.drain("n1", "mixed") == sent, "the backup has changed the queue")


@case(3, oracle=False, weight=20)
def test_a_message_of_several_log_entries_passes_through_a_node_without_a_copy(bed):
    large = os.urandom(70 << 20)
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("large", durable=True, arguments={"x-replicas": 1})
    for body in (b"before", large, b"after"):
        channel.basic_publish("", "large", body, pika.BasicProperties(delivery_mode=2))
    backup(bed, "n2", "create all.bak --pace 100")
    channel.queue_purge("large")
    backup(bed, "n2", "restore all.bak --queue large")
    got = [channel.basic_get("large", auto_ack=True)[2] for _ in range(4)]
    eq([len(body or "") for body in got], [6, len(large), 5, 0])
    check(got[1] == large, "the large message differs")
