"""`warren perf`, the load generator."""

import json
import subprocess

from harness import case, eq, has, until
from node import free_port
from test_tls import tls_node


@case(node="own", oracle=False, reason="RabbitMQ has no such program")
def test_perf_speaks_tls_and_verifies_the_broker(env):
    node, port = tls_node(env, "perftls", "ssl_options.fail_if_no_peer_cert = false\n")

    def perf(*words):
        return subprocess.run([node.bin / "warren", "perf", "-h", f"amqps://guest:guest@127.0.0.1:{port}",
                               "--quiet", "--json", "-", "--wait", "100", *words],
                              capture_output=True, text=True, timeout=120)

    for size in ("16", "1000000"):
        done = perf("--cacert", node.folder / "ca.pem", "-s", size, "-c", "8", "-C", "40")
        eq((done.returncode, done.stderr), (0, ""))
        result = json.loads(done.stdout)
        eq((result["received"], result["lost"]), (40, 0))
    has(perf("-C", "1").stderr, "the certificate of 127.0.0.1 was refused")
    has(perf("--cacert", node.folder / "missing.pem").stderr, "cannot read a CA certificate from")


@case(node="own", oracle=False, reason="RabbitMQ has no such program")
def test_perf_speaks_mqtt(env):
    port = free_port()
    node = env.suite.nodes.make(env.name("perfmqtt"), config=f"mqtt.listeners.tcp.1 = 127.0.0.1:{port}\n",
                                plugins=("rabbitmq_mqtt",)).start()
    env.undo(node.stop)
    until(lambda: f"{port}" in node.ctl("listeners", tool="rabbitmq-diagnostics").out, "the MQTT listener")

    def perf(*words, login="guest:guest"):
        return subprocess.run([node.bin / "warren", "perf", "-h", f"mqtt://{login}@127.0.0.1:{port}",
                               "--quiet", "--json", "-", "--wait", "100", *words],
                              capture_output=True, text=True, timeout=120)

    for more in (("--mqtt-qos", "0"), ("--mqtt-qos", "1", "--durable", "-s", "20000"), ("--mqtt-qos", "2")):
        done = perf("-x", "2", "-y", "3", "--queues", "2", "-c", "8", "-C", "40", *more)
        eq((done.returncode, done.stderr), (0, ""))
        result = json.loads(done.stdout)
        eq((result["published"], result["received"], result["lost"]), (80, 120, 0))
    has(perf(login="guest:wrong").stderr, "refused CONNECT with code 4")
    has(perf("--fanout", "2").stderr, "an option for AMQP cannot be used with MQTT")
