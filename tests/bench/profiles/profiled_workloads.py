"""The workloads of tests/bench/unoptimised. Their sizes are fixed, so that load changes them little."""

import collections.abc
import dataclasses
import json
import os
import re
import socket
import subprocess

from harness import PATIENCE_S, until
from traffic import PERSISTENT

PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt,rabbitmq_stomp,rabbitmq_stream"}
TLS = """listeners.ssl.default = 5671
ssl_options.certfile = /etc/rabbitmq/host.pem
ssl_options.keyfile = /etc/rabbitmq/host.key
"""
DURABLE = "--durable -f -c 1000 -q 1000 -A 50"
QUORUM = f"{DURABLE} --queue-type quorum"
QUEUES = 1000
BACKLOG = 200_000


@dataclasses.dataclass
class Workload:
    nodes: int
    what: str
    run: collections.abc.Callable  # It gets the bed and the recorder, which it starts after its preparation.

    @property
    def name(self):
        return f"{self.nodes} node{'s' * (self.nodes > 1)}, {self.what}"

    def settings(self):
        return {"hosts": ("n1", "n2", "n3")[:self.nodes], "joined": True, "start": True, "ram": (),
                "conf": "loopback_users = none\n", "cookie": None, "disc_mb": 0, "env": PLUGINS,
                "steady": True}


def perf(bed, options, host="n1"):
    """Runs `warren perf` on a host. `{n2}` in the options stands for the address of that host."""
    words = options.format(**{host.name: host.address for host in bed}).split()
    done = bed[host].run("warren", "perf", "--quiet", "--random", "100", "--wait", "120", *words, timeout=600)
    if done.returncode:
        raise AssertionError(f"warren perf has ended with {done.returncode}: {done.stderr.strip()[-300:]}")


def traffic(options, scheme="amqp"):
    """A workload of `warren perf`. Its queues are declared before the recording, and are not deleted."""
    def run(bed, recorder):
        common = f"-h {scheme}://guest:guest@127.0.0.1 --keep {options}"
        perf(bed, f"{common} -C 1")
        recorder.start()
        perf(bed, common)
    return run


def tls(bed, recorder):
    subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=bench -keyout host.key "
                   "-addext subjectAltName=IP:127.0.0.1 -out host.pem".split(),
                   cwd=bed["n1"].etc, check=True, capture_output=True)
    bed["n1"].stop()
    (bed["n1"].etc / "rabbitmq.conf").write_text(TLS)
    bed.start("n1")
    traffic(f"--cacert /etc/rabbitmq/host.pem -s 1024 {DURABLE} -C 100000", "amqps")(bed, recorder)


def stomp(bed, recorder):
    """`warren perf` does not speak STOMP, so this client sends batches and acknowledges each of them."""
    with bed["n1"].network():
        link = socket.create_connection(("127.0.0.1", 61613), PATIENCE_S)

    def exchange(frames, answers):
        link.sendall(frames)
        received = b""
        while received.count(b"\0") < answers:
            received += (more := link.recv(1 << 20))
            if not more or b"ERROR\n" in received:
                raise AssertionError(f"the STOMP connection has ended: {received[-300:]}")
        return received

    with link:
        exchange(b"CONNECT\naccept-version:1.2\nhost:/\nlogin:guest\npasscode:guest\n\n\0", 1)
        exchange(b"SUBSCRIBE\nid:1\ndestination:/queue/q\nack:client\nreceipt:1\n\n\0", 1)
        recorder.start()
        batch = 500 * (b"SEND\ndestination:/queue/q\npersistent:true\n\n%b\0" % os.urandom(50).hex().encode())
        for _ in range(300):
            last = re.findall(rb"\nack:(.*)", exchange(batch, 500))[-1]
            link.sendall(b"ACK\nid:" + last + b"\n\n\0")


def depth(channel, queue):
    return channel.queue_declare(queue, passive=True).method.message_count


def expiry(policy):
    """A policy lets a backlog expire at once."""
    def run(bed, recorder):
        channel = bed.channel("n1")
        channel.queue_declare("dead", durable=True)
        perf(bed, f"-u old {DURABLE} -s 100 -y 0 -C {BACKLOG * (1 if policy else 5)} --keep")
        recorder.start()
        bed.ctl("n1", "set_policy", "expiry", "^old$", json.dumps({"message-ttl": 1, **policy}))
        until(lambda: depth(channel, "old") == 0 and depth(channel, "dead") == (BACKLOG if policy else 0),
              "the backlog has expired", timeout=300, pause=0.2)
    return run


def many_queues(bed):
    """Declares quorum queues on n1 with a few messages in each, and returns their names."""
    names = [f"q{number}" for number in range(QUEUES)]
    channel = bed.channel("n1")
    channel.exchange_declare("all", "fanout", durable=True)
    queues = [{"name": name, "vhost": "/", "durable": True, "auto_delete": False,
               "arguments": {"x-queue-type": "quorum"}} for name in names]
    bindings = [{"source": "all", "vhost": "/", "destination": name, "destination_type": "queue",
                 "routing_key": "", "arguments": {}} for name in names]
    (bed["n1"].lib / "queues.json").write_text(json.dumps({"queues": queues, "bindings": bindings}))
    bed.ctl("n1", "import_definitions", "/var/lib/rabbitmq/queues.json", timeout=300)
    publish_to_all(bed, "n1", 5)
    return names


def publish_to_all(bed, host, count):
    channel = bed.channel(host, confirm=True)
    for _ in range(count):
        channel.basic_publish("all", "", os.urandom(100), PERSISTENT)


def deletion_of_queues(bed, recorder):
    names, channel = many_queues(bed), bed.channel("n1")
    recorder.start()
    for name in names:
        channel.queue_delete(name)


def deletion_of_messages(bed, recorder):
    """A length limit shortens a backlog, and then drops a message for each new one."""
    channel = bed.channel("n1")
    for queue in ("purged", "deleted"):
        perf(bed, f"-u {queue} {DURABLE} -s 100 -y 0 -C {2 * BACKLOG} --keep")
    recorder.start()
    bed.ctl("n1", "set_policy", "limit", "^purged$", json.dumps({"max-length": BACKLOG}))
    perf(bed, f"-u purged {DURABLE} -s 100 -y 0 -C {3 * BACKLOG} --keep")
    until(lambda: depth(channel, "purged") <= BACKLOG, "the limit holds", timeout=300, pause=0.2)
    channel.queue_purge("purged")
    channel.queue_delete("deleted")


def failover(bed, recorder):
    many_queues(bed)
    perf(bed, f"-u deep {QUORUM} -s 100 -y 0 -C {BACKLOG} --keep")
    bed.await_copies("n1")
    recorder.start("n2", "n3")
    bed["n1"].kill()
    publish_to_all(bed, "n2", 1)
    until(lambda: depth(bed.channel("n2"), "deep") == BACKLOG, "the deep queue has a leader", pause=0.2)


def catching_up(bed, recorder):
    """A node starts with many queues, and fetches what it has missed."""
    many_queues(bed)
    perf(bed, f"-u deep {QUORUM} -y 0 -C 1 --keep")
    bed.await_copies("n1")
    bed["n3"].kill()
    publish_to_all(bed, "n1", 5)
    perf(bed, f"-u deep {QUORUM} -s 1024 -y 0 -C {BACKLOG // 2} --keep")
    recorder.start("n1", "n2")
    bed.start("n3", wait=False)
    until(bed["n3"].servers, "the process of n3 runs", pause=0.005)
    recorder.start("n3")
    bed["n3"].wait_ready()
    bed.await_complete("n3")


OTHER_NODES = "--producer-hosts {n2} --consumer-hosts {n3}"
WORKLOADS = [
    Workload(1, "transient, 16 B", traffic("-s 16 -a -C 2000000")),
    Workload(1, "classic, 1 KiB", traffic(f"-s 1024 {DURABLE} -C 100000")),
    Workload(1, "classic, 1 MiB", traffic("-s 1048576 --durable -f -c 8 -q 8 -C 200")),
    Workload(1, "classic, window 1", traffic("-s 100 --durable -f -c 1 -q 1 -C 3000")),
    Workload(1, "100 queues", traffic("-s 1024 --durable -f -c 1 -q 2 --queues 100 -x 100 -y 100 -C 300")),
    Workload(1, "fan-out", traffic(f"-s 4096 {DURABLE} --fanout 30 -C 5000")),
    Workload(1, "direct exchange", traffic("-s 16 -a -e jobs -t direct -C 1500000")),
    Workload(1, "topic exchange", traffic("-s 16 -a --topic 1000 -C 500000")),
    Workload(1, "backlog", traffic(f"-s 1024 {DURABLE} --drain -C 150000")),
    Workload(1, "stream with AMQP 0-9-1", traffic(f"-s 100 {DURABLE} --queue-type stream -C 500000")),
    Workload(1, "TLS", tls),
    Workload(1, "AMQP 1.0", traffic("-s 100 --durable -f -C 400000", "amqp10")),
    Workload(1, "MQTT, QoS 0", traffic("-c 1000 -C 1000000", "mqtt")),
    Workload(1, "MQTT, QoS 1", traffic("--mqtt-qos 1 --durable -C 100000", "mqtt")),
    Workload(1, "stream protocol", traffic("-s 100 -c 10000 -C 1000000", "rabbitmq-stream")),
    Workload(1, "STOMP", stomp),
    Workload(1, "mass expiry", expiry({})),
    Workload(1, "mass expiry with dead letters",
             expiry({"dead-letter-exchange": "", "dead-letter-routing-key": "dead"})),
    Workload(1, "deletion of messages", deletion_of_messages),
    Workload(3, "quorum, 16 B", traffic(f"-s 16 {QUORUM} -C 400000")),
    Workload(3, "quorum, 1 KiB, clients on other nodes", traffic(f"-s 1024 {QUORUM} {OTHER_NODES} -C 50000")),
    Workload(3, "quorum, 64 KiB, clients on other nodes",
             traffic(f"-s 65536 {QUORUM} -c 100 -q 100 -A 25 {OTHER_NODES} -C 1500")),
    Workload(3, "quorum, window 1", traffic(f"-s 100 {QUORUM} -c 1 -q 1 -A 1 -C 2000")),
    Workload(3, "stream protocol", traffic("-s 100 -c 10000 -C 500000", "rabbitmq-stream")),
    Workload(3, "deletion of queues", deletion_of_queues),
    Workload(3, "failover", failover),
    Workload(3, "catching up", catching_up),
]
