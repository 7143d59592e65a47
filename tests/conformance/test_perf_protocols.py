"""`warren perf` with AMQP 1.0 and the stream protocol."""

import json
import lzma
import subprocess

import amqp_wire
from harness import case, eq, has, until
from node import free_port

OURS = {"oracle": False, "reason": "RabbitMQ has no such program"}


def perf(node, uri, words):
    return subprocess.run([node.bin / "warren", "perf", "-h", uri, "--quiet", "--json", "-", "--wait", "100",
                           *words.split()], capture_output=True, text=True, timeout=120)


def counts(done):
    eq((done.returncode, done.stderr), (0, ""))
    result = json.loads(done.stdout)
    return result["confirmed"], result["received"]


@case(**OURS)
def test_perf_speaks_amqp_1_0(env):
    uri = f"amqp10://guest:guest@127.0.0.1:{env.node.port}/{env.vhost()}"
    eq(counts(perf(env.node, uri, "-x 2 -y 2 -C 700 -q 50 --durable -f")), (1400, 1400))
    eq(counts(perf(env.node, uri, "-C 5 -s 300000 -a -u a/b")), (5, 5))
    eq(counts(perf(env.node, uri, "-y 0 -C 300 --keep --queue-type quorum")), (300, 0))
    eq(counts(perf(env.node, uri, "-x 0 -C 300 --keep --queue-type quorum")), (0, 300))
    empty = perf(env.node, uri, "-x 0 -C 300 --queue-type quorum --wait 0.2")
    eq((empty.returncode, json.loads(empty.stdout)["lost"]), (70, 300))
    has(perf(env.node, uri, "--fanout 2").stderr, "cannot be used with")


@case(node="own", **OURS)
def test_perf_speaks_the_stream_protocol(env):
    port = free_port()
    node = env.suite.nodes.make(env.name("perfstream"), config=f"stream.listeners.tcp.1 = 127.0.0.1:{port}\n",
                                plugins=("rabbitmq_stream",)).start()
    env.undo(node.stop)
    until(lambda: f"{port}" in node.ctl("listeners", tool="rabbitmq-diagnostics").out, "the stream listener")
    uri = f"rabbitmq-stream://guest:guest@127.0.0.1:{port}"
    eq(counts(perf(node, uri, "-x 2 -y 2 -C 550 -q 2")), (1100, 2200))
    eq(counts(perf(node, uri, "-y 0 -C 250 -s 20000 --keep")), (250, 0))
    eq(counts(perf(node, uri, "-x 0 -C 250 -s 20000")), (0, 250))
    has(perf(node, uri.replace(":guest@", ":wrong@"), "").stderr, "refused the login with code 8")


@case(node="own", **OURS)
def test_perf_sends_the_asked_share_of_random_bytes_in_every_protocol(env):
    stream, mqtt = free_port(), free_port()
    config = f"stream.listeners.tcp.1 = 127.0.0.1:{stream}\nmqtt.listeners.tcp.1 = 127.0.0.1:{mqtt}\n"
    node = env.suite.nodes.make(env.name("perfrandom"), config=config,
                                plugins=("rabbitmq_stream", "rabbitmq_mqtt")).start()
    env.undo(node.stop)
    for port in (stream, mqtt):
        until(lambda: f"{port}" in node.ctl("listeners", tool="rabbitmq-diagnostics").out, "the listeners")
    connection = amqp_wire.Connection("127.0.0.1", node.port).open()
    ports = {"amqp": node.port, "amqp10": node.port, "rabbitmq-stream": stream, "mqtt": mqtt}
    for scheme, port in ports.items():
        for percent, size, count in ((100, 1001, 50), (100, 300_000, 1), (50, 300_000, 1), (0, 1001, 50)):
            queue, channel = f"{scheme}-{percent}-{size}", connection.channel()
            words = f"-u {queue} -x 2 -y 0 -C {count} -s {size} -c 100 --keep --random {percent}"
            if scheme == "mqtt":
                channel.declare(queue, durable=True)
                channel.bind(queue, "amq.topic", "#")
                words += " --mqtt-qos 1"
            counts(perf(node, f"{scheme}://guest:guest@127.0.0.1:{port}", words))
            channel.qos(2 * count)
            channel.consume(queue, arguments={"x-stream-offset": "first"} if port == stream else {})
            bodies = b"".join(message.body for message in channel.deliveries(2 * count))
            eq((queue, round(len(lzma.compress(bodies, preset=1)) / len(bodies), 1)), (queue, percent / 100))
