"""A bit flips in a stored message of one node. The node must repair it, and then deliver the message."""

import os

import pika
from hosts import ClusterError, Host
from running import Drill

QUEUE = "drill-flipped-bit"


def scrub(host: Host) -> str:
    done = host.run("rabbitmq-diagnostics", "scrub")
    if done.returncode:
        raise ClusterError(f"the scrub of {host.name} failed: {(done.stderr or done.stdout).strip()}")
    return str(done.stdout)


def flip(host: Host, mark: bytes) -> bool:
    """Flips one bit of these bytes in a table file. False when no table file has them."""
    for table in host.lib.rglob("*.sst"):
        if (at := table.read_bytes().find(mark)) >= 0:
            with table.open("r+b") as file:
                file.seek(at)
                file.write(bytes([mark[0] ^ 0x10]))
            return True
    return False


def play(cluster: Drill, host: Host) -> None:
    body = os.urandom(50_000)
    with cluster.dial(host.name) as link:
        channel = link.channel()
        channel.confirm_delivery()
        channel.queue_declare(QUEUE, durable=True)
        channel.basic_publish("", QUEUE, body, pika.BasicProperties(delivery_mode=2))
    # A scrub first moves what the node holds in memory into table files.
    cluster.until(lambda: scrub(host) and flip(host, body[20_000:20_032]), "the message is in no table file")
    if "no message is lost" not in scrub(host):
        raise ClusterError(f"the scrub of {host.name} did not find the flipped bit")
    # A leader may have the body in memory. A copy that takes the lead reads it from its disc.
    for name in (next(other for other in cluster.load.nodes if other != host.name), host.name):
        command = ("rabbitmq-queues", "transfer_leadership", QUEUE, f"rabbit@{name}")
        cluster.until(lambda: not host.run(*command).returncode, f"{name} does not take the lead")
    with cluster.dial(host.name) as link:
        channel = link.channel()
        if channel.basic_get(QUEUE, auto_ack=True)[2] != body:
            raise ClusterError(f"{host.name} does not deliver the message in which the bit was flipped")
        channel.queue_delete(QUEUE)
