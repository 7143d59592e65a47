"""Light clients of each protocol, which publish a small message, await its confirm and consume it."""

import itertools
import socket
import sys
import threading
import time
import traceback

from crowd.protocols import amqp10_wire, amqp_wire, mqtt_wire, stomp_wire, stream_wire
from harness import PATIENCE_S, eq

PAUSE_S = 0.25
NEVER_S = 3600  # The watch judges the waits.


def connect(port):
    return socket.create_connection(("127.0.0.1", port), PATIENCE_S)


def amqp091(queue):
    """Like the other protocols, returns a client, and a function that returns the body that came back."""
    client = amqp_wire.Connection("127.0.0.1", 5672, timeout=NEVER_S).open()
    channel = client.channel()
    channel.confirm()
    channel.consume(queue)

    def exchange(body):
        eq(channel.publish_confirmed("", queue, body, {"delivery_mode": 2}), "ack", "the confirm")
        got = channel.delivery()
        channel.ack(got.delivery_tag)
        return got.body
    return client, exchange


def amqp10(queue):
    client = amqp10_wire.Client(connect(5672)).start()
    target, source = client.sender(f"/queues/{queue}"), client.receiver(f"/queues/{queue}", 100_000)

    def exchange(body):
        outcome = client.publish(target, amqp10_wire.message(body, header={"durable": True}))
        eq(outcome.kind, "accepted", "the outcome")
        got = client.receive(source)
        client.settle(got)
        return got.data
    return client, exchange


def mqtt(queue):
    client = mqtt_wire.Client(connect(1883))
    client.connect(queue, clean=False, props={"session_expiry": 600})
    client.subscribe({queue: 1})

    def exchange(body):
        eq(client.publish(queue, body), 0, "the reason code")
        return client.message().payload
    return client, exchange


def stomp(queue):
    client, destination = stomp_wire.Client(connect(61613)).connect(), {"destination": f"/amq/queue/{queue}"}
    client.call("SUBSCRIBE", {**destination, "id": "0", "ack": "client"})

    def exchange(body):
        client.call("SEND", {**destination, "persistent": "true"}, body)
        got = client.expect("MESSAGE")
        client.send("ACK", {"id": got["ack"]})
        return got.body
    return client, exchange


def stream_protocol(stream):
    client, ids = stream_wire.Client(connect(5552)), itertools.count(1)
    client.open()
    client.declare(1, stream)
    client.subscribe(1, stream)

    def exchange(body):
        client.publish(1, [body], next(ids))
        client.credit(1, 1)
        return client.chunk().bodies()[0].encode()
    return client, exchange


PROTOCOLS = (amqp091, amqp10, mqtt, stomp, stream_protocol)


class LightClient(threading.Thread):
    """Never reconnects. Its queue is led by the node `leader`."""

    def __init__(self, bed, protocol, host, leader):
        super().__init__(name=f"light-{protocol.__name__}-{host}", daemon=True)
        self.rounds, self.longest_s, self.failure, self.over = 0, 0, None, threading.Event()
        kind = "stream" if protocol is stream_protocol else "quorum"
        with bed.connect(leader) as link:
            link.channel().queue_declare(self.name, durable=True, arguments={"x-queue-type": kind})
        with bed[host].network():
            client, self.exchange = protocol(self.name)
        client.sock.settimeout(NEVER_S)
        bed.on_end(self.over.set)
        self.since = time.monotonic()
        self.start()

    def waiting_s(self):
        return time.monotonic() - self.since

    def step(self):
        """The calls in which the client waits, which tell a missing confirm from a missing delivery."""
        return " > ".join(call.name for call in traceback.extract_stack(sys._current_frames()[self.ident]))

    def run(self):
        try:
            while not self.over.wait(PAUSE_S):
                self.since, body = time.monotonic(), b"%d" % self.rounds
                eq(self.exchange(body), body, "the message")
                self.rounds, self.longest_s = self.rounds + 1, max(self.longest_s, self.waiting_s())
        except Exception as error:  # each protocol has its own
            self.failure = f"{self.name} failed: {error!r:.300}"
