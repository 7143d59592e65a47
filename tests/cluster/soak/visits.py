"""Short-lived clients of every protocol. A visit creates something under a new name, uses it and leaves."""

import base64
import contextlib
import json
import os
import socket
import sys
import urllib.request

import pika
from harness import PATIENCE_S, TOP, eq, pika_connections
from traffic import PERSISTENT, cut_socket

sys.path.append(str(TOP / "tests" / "conformance"))
import amqp10_wire  # noqa: E402
import mqtt_wire  # noqa: E402
import stomp_wire  # noqa: E402
import stream_wire  # noqa: E402

PLUGINS = ",".join(f"rabbitmq_{name}" for name in (
    "mqtt", "web_mqtt", "stomp", "web_stomp", "stream", "management", "prometheus"))
LASTING = {"classic": {},
           "quorum": {"x-queue-type": "quorum"},
           "stream": {"x-queue-type": "stream", "x-max-length-bytes": 1_000_000,
                      "x-stream-max-segment-size-bytes": 100_000}}


class Visit(contextlib.ExitStack):
    """Owns the connections of one visit. Each goes to a random node, and half of the visits end abruptly."""

    def __init__(self, bed, name, chance):
        super().__init__()
        self.bed, self.name, self.chance = bed, name, chance
        self.is_abrupt = chance.random() < 0.5
        self.body = os.urandom(chance.choice((10, 500, 10_000))).hex().encode()

    def network(self):
        return self.bed[self.chance.choice(self.bed.test.hosts)].network()

    def client(self, wire, port, **options):
        with self.network():
            client = wire.Client(socket.create_connection(("127.0.0.1", port), PATIENCE_S), **options)
        self.callback(client.shut)
        return client

    def channel(self):
        with self.network():
            link = pika_connections.connect(pika.ConnectionParameters("127.0.0.1"))
        self.callback(self.hang_up, link)
        channel = link.channel()
        channel.confirm_delivery()
        return channel

    def hang_up(self, link):
        if self.is_abrupt:
            cut_socket(link)
        with contextlib.suppress(pika.exceptions.AMQPError):
            link.close()

    def http(self, method, path, body=None, port=15672):
        request = urllib.request.Request(
            f"http://127.0.0.1:{port}{path}", body and json.dumps(body).encode(), method=method,
            headers={"authorization": "Basic " + base64.b64encode(b"guest:guest").decode(),
                     "content-type": "application/json"})
        with self.network(), urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            return answer.read()


def declare_lasting_queues(bed):
    channel = bed.channel("n1")
    for queue, arguments in LASTING.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)
    channel.connection.close()


def next_body(channel, queue, **options):
    return next(channel.consume(queue, inactivity_timeout=PATIENCE_S, **options))[2]


def amqp_exclusive_queue(visit):
    channel = visit.channel()
    channel.exchange_declare(visit.name, "topic", auto_delete=True)
    channel.queue_declare(visit.name, exclusive=True)
    channel.queue_bind(visit.name, visit.name, f"{visit.name}.#")
    channel.basic_publish(visit.name, visit.name, visit.body)
    eq(next_body(channel, visit.name), visit.body)


def amqp_durable_queue(visit):
    channel = visit.channel()
    kind = visit.chance.choice(("classic", "quorum"))
    channel.queue_declare(visit.name, durable=True, arguments={"x-queue-type": kind})
    channel.basic_publish("", visit.name, visit.body, PERSISTENT)
    eq(next_body(visit.channel(), visit.name), visit.body)
    channel.queue_delete(visit.name)


def amqp_lasting_queues(visit):
    channel = visit.channel()
    for queue in LASTING:
        channel.basic_publish("", queue, visit.body, PERSISTENT, mandatory=True)
    for queue in ("classic", "quorum"):
        eq(channel.basic_get(queue, auto_ack=True)[2], visit.body, queue)


def amqp10_links(visit):
    client = visit.client(amqp10_wire, 5672).start()
    target = client.sender(f"/queue/{visit.name}", {"durable": 1})
    message = amqp10_wire.message(visit.body, header={"durable": True}, application={"of": visit.name})
    eq(client.publish(target, message).kind, "accepted")
    source = client.receiver(f"/queues/{visit.name}")
    got = client.receive(source)
    eq(got.application["of"], visit.name)
    if not visit.is_abrupt:
        client.settle(got)
        client.detach(source)
    visit.http("DELETE", f"/api/queues/%2F/{visit.name}")


def mqtt_device(visit, **options):
    web = visit.chance.random() < 0.3
    device = visit.client(mqtt_wire, 15675 if web else 1883, web=web)
    eq(device.connect(visit.name, **options).reason, 0)
    return device


def mqtt_clean_session(visit):
    device = mqtt_device(visit, will={"topic": f"wills/{visit.name}", "payload": "gone"})
    device.subscribe({visit.name: visit.chance.randrange(3)})
    device.publish(visit.name, visit.body, qos=visit.chance.choice((1, 2)), retain=True)
    eq(device.message().payload, visit.body)
    device.publish(visit.name, b"", retain=True)
    if not visit.is_abrupt:
        device.disconnect()


def mqtt_resumed_session(visit):
    """A second connection takes the session over, and then lets it expire."""
    first = mqtt_device(visit, clean=False, props={"session_expiry": 600})
    first.subscribe({visit.name: 1})
    first.publish(visit.name, visit.body)
    if not visit.is_abrupt:
        first.disconnect()
    eq(mqtt_device(visit, clean=False, props={"session_expiry": 2}).message().payload, visit.body)


def stomp_subscription(visit):
    web = visit.chance.random() < 0.3
    client = visit.client(stomp_wire, 15674 if web else 61613, web=web).connect()
    topic = {"destination": f"/topic/{visit.name}"}
    client.call("SUBSCRIBE", {**topic, "id": "0", "ack": "client"})
    client.call("SEND", topic, visit.body)
    eq(client.expect("MESSAGE").body, visit.body)
    if not visit.is_abrupt:
        client.call("DISCONNECT")


def stream_with_offsets(visit):
    client = visit.client(stream_wire, 5552)
    client.open()
    client.create(visit.name)
    client.declare(1, visit.name, "writer")
    client.publish(1, [visit.body])
    client.subscribe(1, visit.name)
    eq(client.chunk().bodies(), [visit.body.decode()])
    client.store_offset("reader", visit.name, 0)
    eq(client.code(stream_wire.DELETE, stream_wire.text(visit.name)), 1, "the response code")


def http_tenant(visit):
    """A virtual host comes and goes with a queue, and a monitor reads the figures."""
    visit.http("PUT", f"/api/vhosts/{visit.name}")
    visit.http("PUT", f"/api/queues/{visit.name}/work", {"durable": True})
    visit.http("GET", visit.chance.choice(("/api/overview", "/api/queues", "/api/connections")))
    visit.http("GET", "/metrics", port=15692)
    visit.http("DELETE", f"/api/vhosts/{visit.name}")


KINDS = (amqp_exclusive_queue, amqp_durable_queue, amqp_lasting_queues, amqp10_links, mqtt_clean_session,
         mqtt_resumed_session, stomp_subscription, stream_with_offsets, http_tenant)
