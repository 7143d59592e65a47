"""Starts the node for attention.mjs, with the MQTT and stream clients that a browser cannot play."""

import contextlib

import amqp_wire
import mqtt_wire
import node
import stream_wire
import transports

PLUGINS = ("rabbitmq_management", "rabbitmq_mqtt", "rabbitmq_stream", "rabbitmq_shovel",
           "rabbitmq_federation")


def device(broker, client_id):
    client = mqtt_wire.Client(transports.connect(broker, "mqtt", "tcp"))
    client.connect(client_id, clean=False, user="guest", password="guest", props={"session_expiry": 3600})
    return client


def add_devices(broker):
    for name in ("pump/1", "valve"):
        client = device(broker, name)
        client.subscribe({f"commands/{name}": 1})
        client.disconnect()
    gateway = device(broker, "gateway")
    gateway.publish("commands/pump/1")
    for number in range(30):
        gateway.publish(f"sensors/{number:02}/state", retain=True)
    return gateway


def add_readers(broker):
    client = stream_wire.Client(transports.connect(broker, "stream", "tcp"))
    assert [client.open(), client.create("events", {"max-age": "7D"})] == [1, 1]
    assert client.declare(1, "events") == 1
    client.publish(1, [b"m"] * 10)
    client.store_offset("billing", "events", 3)
    connection = amqp_wire.Connection("127.0.0.1", broker.port)
    connection.open()
    channel = connection.channel()
    channel.qos(2)
    channel.consume("events", "audit", {"x-stream-offset": 1})
    return client, connection


@contextlib.contextmanager
def running(folder):
    config = f"mqtt.listeners.tcp.1 = {node.free_port()}\nstream.listeners.tcp.1 = {node.free_port()}\n"
    broker = node.Node("warren", "troubles", folder, config=config, plugins=PLUGINS)
    broker.start()
    try:
        clients = [add_devices(broker), *add_readers(broker)]
        yield broker
        for client in clients:
            client.shut()
    finally:
        broker.stop()
