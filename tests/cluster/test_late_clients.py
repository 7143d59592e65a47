"""Messages and requests of clients that have left while their node was stalled or cut off.

The tests sleep where the length of a fault is the subject.
"""

import base64
import contextlib
import http.client
import json
import select
import socket
import time

import pika
from pika import spec

from harness import case, eq, until
from test_amqp10_failover import amqp10, durable
from test_hiccups import cut_off, stalled
from test_mqtt_failover import Device, text
from test_stomp_failover import stomp
from test_stream_protocol_state import Client as StreamClient
from traffic import PERSISTENT

import amqp10_wire  # The modules above have put its folder on the path.

PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt,rabbitmq_stomp,rabbitmq_stream,rabbitmq_management"}
SHIPPED = {"oracle": False, "env": PLUGINS, "steady": False}
GROUPED = {"x-group-by": "routing-key"}
DOWN_S = 4.5  # A silent node counts as down after 3 s.
MQTT_PUBLISH, MQTT_UNSUBSCRIBE, DELETE_STREAM = 0x30, 0xA2, 14


class HastyClient:
    """A client of AMQP 0-9-1 that reads no answers."""

    def __init__(self, bed, node, confirm=False):
        self.link = bed.channel(node, confirm=confirm).connection._impl._transport._sock

    def send(self, *methods, channel=1):
        self.link.sendall(b"".join(pika.frame.Method(channel, each).marshal() for each in methods))

    def publish(self, body, exchange="amq.topic", properties=PERSISTENT):
        self.send(spec.Basic.Publish(exchange=exchange, routing_key="key"))
        self.link.sendall(pika.frame.Header(1, len(body), properties).marshal()
                          + pika.frame.Body(1, body.encode()).marshal())

    def close(self):
        self.send(spec.Connection.Close(200, "", 0, 0), channel=0)
        self.link.shutdown(socket.SHUT_WR)


def abandon_http_request(bed, node, method, path, body=None):
    link = http.client.HTTPConnection("127.0.0.1", 15672, timeout=60)
    with bed[node].network():
        link.connect()
    link.request(method, f"/api/{path}", body and json.dumps(body),
                 {"authorization": b"Basic " + base64.b64encode(b"guest:guest")})
    link.close()


def declare_queues(bed, exchange="amq.topic"):
    """n1 leads the queues "grouped" and "plain", which get the same messages."""
    channel = bed.channel("n1", confirm=True)
    for queue, arguments in (("grouped", GROUPED), ("plain", None)):
        channel.queue_declare(queue, durable=True, arguments=arguments)
        channel.queue_bind(queue, exchange, "key")
    bed.await_copies("n1")
    return channel


def await_departures(bed, node):
    def connections():
        return [row for row in bed.rows(node, "list_connections", "node") if row["node"].endswith(node)]
    bed.until_running([node], ["n1", "n2", "n3"])
    until(lambda: not connections(), f"{node} has read its connections to their ends", last=connections)
    bed.await_leaders(node)


def take_all(bed, queue, exchange="amq.topic"):
    """Takes the messages up to one that follows all those of n3."""
    bed.channel("n3", confirm=True).basic_publish(exchange, "key", "end", PERSISTENT)
    channel, bodies = bed.channel("n1"), []
    for method, _, body in channel.consume(queue, inactivity_timeout=30):
        if body == b"end":
            return bodies
        bodies.append(body.decode())
        channel.basic_ack(method.delivery_tag)


@case(**SHIPPED, weight=12,
      table={"a_stall": (stalled, 0, DOWN_S), "a_cut": (cut_off, 0, DOWN_S),
             "a_wait_for_bindings": (cut_off, 2.5, 1.5)})
def test_late_messages_of_each_protocol_keep_promised_orders_after(bed, fault):
    silence, before_s, patience_s = fault
    Device(bed, "n1", "reader").subscribe("key", 1).close()
    successor = declare_queues(bed)
    confirming, careless = HastyClient(bed, "n3", confirm=True), HastyClient(bed, "n3")
    by_amqp10, by_stomp = amqp10(bed, "n3"), stomp(bed, "n3")
    by_mqtt = Device(bed, "n3", "clean", clean=True)
    link = by_amqp10.sender("/exchanges/amq.topic/key")
    with silence(bed, "n3"):
        time.sleep(before_s)
        confirming.publish("amqp091")
        careless.publish("without confirm")
        by_amqp10.transfer(link, durable(b"amqp10"))
        by_stomp.send("SEND", {"destination": "/topic/key", "receipt": "r"}, b"stomp")
        by_mqtt.begin_publish("key", "mqtt")
        abandon_http_request(bed, "n3", "POST", "exchanges/%2F/amq.topic/publish",
                             {"routing_key": "key", "payload": "http", "payload_encoding": "string"})
        time.sleep(patience_s)
        for leave in (confirming.close, careless.close, by_amqp10.shut, by_stomp.shut, by_mqtt.close):
            leave()
        successor.basic_publish("amq.topic", "key", "successor", PERSISTENT)
    await_departures(bed, "n3")
    ordered = ["successor", "without confirm"]
    eq(take_all(bed, "grouped"), ordered)
    eq(take_all(bed, "mqtt-subscription-readerqos1"), ordered)
    # Some protocols drop a message that still waits for its bindings when the connection ends.
    late = {"amqp091"} if before_s else {"amqp091", "amqp10", "stomp", "mqtt", "http"}
    eq({*ordered, *late} - set(take_all(bed, "plain")), set(), "missing in the plain queue")


@contextlib.contextmanager
def stalled_then_cut_from_n2(bed, node):
    with stalled(bed, node):
        yield
        bed.cut(node, "n2")


@contextlib.contextmanager
def cut_off_longer_from_n2(bed, node):
    bed.cut(node)
    yield
    bed.heal(node, "n1")


@case(**SHIPPED, weight=10,
      table={"a_stall": stalled, "a_cut": cut_off,
             "a_stall_without_a_notice": stalled_then_cut_from_n2,
             "a_cut_without_a_notice": cut_off_longer_from_n2})
def test_a_resumed_mqtt_publisher_whose_old_socket_stays_open_keeps_its_order_after(bed, silence):
    declare_queues(bed)
    device = Device(bed, "n3", "sensor")
    device.publish("key", "1")
    with silence(bed, "n3"):
        device.begin_publish("key", "2")
        time.sleep(DOWN_S)
        resumed = Device(bed, "n2", "sensor")
        for state in "23":
            resumed.publish("key", state)
    # While n3 does not hear n2, it learns of the new connection only from the metadata.
    select.select([device.link], [], [], 15)
    bed.heal()
    await_departures(bed, "n3")
    eq(take_all(bed, "plain"), ["1", "2", "3"])


@case(**SHIPPED, weight=20)
def test_a_late_unsubscribe_takes_nothing_from_a_session_that_was_resumed_elsewhere(bed):
    Device(bed, "n1", "reader").subscribe("key", 1).close()
    bed.await_copies("n1")
    device = Device(bed, "n3", "reader")
    with stalled_then_cut_from_n2(bed, "n3"):
        device.send(MQTT_UNSUBSCRIBE, b"\0\2" + text("key"))
        time.sleep(DOWN_S)
        resumed = Device(bed, "n2", "reader").subscribe("key", 1)
    select.select([device.link], [], [], 15)
    bed.heal()
    await_departures(bed, "n3")
    bed.channel("n3", confirm=True).basic_publish("amq.topic", "key", "routed", PERSISTENT)
    eq(resumed.take(), "routed")


@case(**SHIPPED, weight=6)
def test_messages_with_qos_0_are_stored_around_a_late_one(bed):
    declare_queues(bed)
    device = Device(bed, "n3", "sensor")
    with stalled(bed, "n3"):
        device.send(MQTT_PUBLISH, text("key") + b"before")
        device.begin_publish("key", "late")
        device.send(MQTT_PUBLISH, text("key") + b"after")
        time.sleep(2)
        device.close()
    await_departures(bed, "n3")
    eq(take_all(bed, "grouped"), ["before", "after"])


@case(**SHIPPED, weight=8)
def test_a_deduplicating_exchange_drops_a_late_message_whose_connection_seems_alive(bed):
    def numbered(event):
        return pika.BasicProperties(delivery_mode=2, headers={"x-deduplication-header": f"key-{event}"})
    bed.channel("n1").exchange_declare("events", "topic", durable=True, arguments={
        "x-message-deduplication": True, "x-cache-size": 100_000})
    successor, former = declare_queues(bed, "events"), HastyClient(bed, "n3", confirm=True)
    with stalled(bed, "n3"):
        former.publish("1", "events", numbered(1))
        time.sleep(DOWN_S)
        for event in "123":
            successor.basic_publish("events", "key", event, numbered(event))
    former.link.settimeout(60)
    eq(pika.frame.decode_frame(former.link.recv(4096))[1].method.NAME, "Basic.Ack")
    eq(take_all(bed, "grouped", "events"), ["1", "2", "3"])


@case(**SHIPPED, weight=5)
def test_publishing_and_closing_at_once_loses_nothing_even_soon_after_a_stall(bed):
    declare_queues(bed)
    clients = {str(number): HastyClient(bed, "n3", confirm=number % 2) for number in range(10)}
    with stalled(bed, "n3"):
        time.sleep(1.5)
    bed.connect("n3").close()
    bed.await_leaders("n3")
    for body, client in clients.items():
        client.publish(body)
        client.close()
    await_departures(bed, "n3")
    for queue in ("grouped", "plain"):
        eq(sorted(take_all(bed, queue)), list(clients), queue)


@case(**SHIPPED, weight=8)
def test_a_woken_node_skips_the_awaited_requests_of_clients_that_have_left(bed):
    channel = declare_queues(bed)
    for queue in ("purged by nowait", "purged by a patient client"):
        channel.queue_declare(queue, durable=True)
        channel.basic_publish("", queue, "old", PERSISTENT)
    StreamClient(bed, "n1").create()
    subscription = {"destination": "/topic/key", "id": "s", "durable": "true", "auto-delete": "false",
                    "ack": "client", "x-queue-name": "of stomp"}
    by_stomp, by_stream, by_amqp10 = stomp(bed, "n3"), StreamClient(bed, "n3"), amqp10(bed, "n3")
    by_stomp.call("SUBSCRIBE", subscription)
    by_mqtt = Device(bed, "n3", "reader").subscribe("key", 1)
    ends = {end: amqp10_wire.Composite(end, address="/management") for end in ("source", "target")}
    management, _ = (by_amqp10.attach(receives, None, name="pair", snd_settle_mode=1,
                                      properties={"paired": True}, **ends) for receives in (False, True))
    requests = (spec.Queue.Purge(queue="plain"), spec.Queue.Delete(queue="grouped"),
                spec.Queue.Unbind(queue="plain", exchange="amq.topic", routing_key="key"),
                spec.Basic.Get(queue="plain", no_ack=True),
                spec.Queue.Purge(queue="purged by nowait", nowait=True))
    clients, patient = [HastyClient(bed, "n3") for _ in requests], HastyClient(bed, "n3")
    channel.basic_publish("", "plain", "kept", PERSISTENT)
    bed.await_copies("n3")

    with stalled(bed, "n3"):
        for client, request in zip(clients, requests):
            client.send(request)
        clients[0].send(spec.Queue.Declare(queue="new", durable=True),
                        spec.Queue.Bind(queue="new", exchange="amq.fanout"))
        clients[0].publish("behind its declaration", "amq.fanout")
        patient.send(spec.Queue.Purge(queue="purged by a patient client"))
        by_stomp.send("UNSUBSCRIBE", {**subscription, "receipt": "r"})
        by_stream.send(DELETE_STREAM, bytes(4) + text("events"))
        by_mqtt.send(MQTT_UNSUBSCRIBE, b"\0\2" + text("key"))
        by_amqp10.transfer(management.handle, amqp10_wire.message(properties={
            "message_id": "id", "to": "/queues/plain/messages", "subject": "DELETE", "reply_to": "$me"},
            value=None), settled=True)
        abandon_http_request(bed, "n3", "DELETE", "queues/%2F/plain/contents")
        time.sleep(2)
        for client in (*clients, by_stream, by_mqtt):
            client.close()
        by_stomp.shut()
        by_amqp10.shut()
    patient.link.settimeout(60)
    eq(pika.frame.decode_frame(patient.link.recv(4096))[1].method.NAME, "Queue.PurgeOk")
    patient.close()
    await_departures(bed, "n3")
    bed.channel("n3", confirm=True).basic_publish("amq.topic", "key", "routed", PERSISTENT)

    def depths():
        return {row["name"]: row["messages"] for row in bed.rows("n1", "list_queues", "name", "messages")}
    wanted = {"plain": 2, "grouped": 1, "of stomp": 1, "mqtt-subscription-readerqos1": 1, "events": 0,
              "new": 1, "purged by nowait": 0, "purged by a patient client": 0}
    until(lambda: depths() == wanted, "the other requests have not acted", last=depths)
