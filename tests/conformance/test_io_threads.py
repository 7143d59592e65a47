"""Back-pressure and the end of connections on I/O threads, with and without TLS."""

import concurrent.futures
import os
import re
import ssl
import urllib.request

from harness import case, count, eq, until
from node import free_port
from test_http import certificate

OURS = dict(node="own", oracle=False, reason="RabbitMQ has no I/O threads", table={"tcp": False, "tls": True})


class ThreadedNode:
    def __init__(self, env, tls):
        self.env, self.metrics_port, tls_port = env, free_port(), free_port()
        node = env.suite.nodes.make(env.name("io"), plugins=("rabbitmq_prometheus",),
                                    env={"WARREN_TEST_IO_THREADS": "3"})
        node.config_path.write_text(certificate(node.folder).replace("management.ssl", "ssl_options")
                                    + f"listeners.ssl.default = {tls_port}\n"
                                    + f"prometheus.tcp.port = {self.metrics_port}\n")
        self.ctl = node.start().ctl
        env.undo(node.stop)
        self.ctl("await_startup")
        self.way = dict(port=tls_port, tls=ssl._create_unverified_context()) if tls else dict(port=node.port)

    def channel(self, **more):
        return self.env.conn(**self.way, **more).channel()

    def of_threads(self, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics_port}/metrics") as answer:
            text = answer.read().decode()
        return [float(value) for value in re.findall(rf"^warren_io_thread_{name}{{.*}} (\S+)", text, re.M)]


@case(**OURS)
def test_io_threads_share_the_connections_and_outlast_stop_app(env, tls):
    node = ThreadedNode(env, tls)
    channels = [node.channel() for _ in range(6)]
    eq(node.of_threads("connections"), [2, 2, 2])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        stopped = pool.submit(node.ctl, "stop_app")
        eq([channel.conn.wait_close().code for channel in channels], [320] * 6)
        for channel in channels:
            channel.conn.shut()
        stopped.result()
    node.ctl("start_app")
    node.channel().sync()
    eq(node.of_threads("connections"), [1, 0, 0])


@case(**OURS)
def test_io_threads_hold_little_for_a_blocked_publisher_or_a_slow_consumer(env, tls):
    node = ThreadedNode(env, tls)
    publisher, observer, consumer = node.channel(), node.channel(), node.channel(rcvbuf=65536)
    queue = observer.declare("work", durable=True).queue
    consumer.consume(queue, no_ack=True)
    bodies = [os.urandom(size) for size in (10, 3_000, 70_000, 900_000) * 30]
    publisher.confirm()
    node.ctl("set_vm_memory_high_watermark", "0.00001")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        published = pool.submit(lambda: [publisher.publish("", queue, body) for body in bodies])
        until(lambda: "blocked" in node.ctl("list_connections", "state").out, "the publisher is blocked")
        waiting, has_sent_all = sum(node.of_threads("input_bytes")), published.done()
        node.ctl("set_vm_memory_high_watermark", "0.6")
        published.result()
    assert waiting < 1 << 20 and not has_sent_all, (waiting, has_sent_all)
    publisher.wait_confirms()
    assert count(observer, queue) > len(bodies) // 2, "the backlog of a slow consumer stays in its queue"
    assert [message.body for message in consumer.deliveries(len(bodies))] == bodies
