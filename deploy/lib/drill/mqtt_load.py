"""MQTT clients for the load: QoS 1 publishers, and a subscriber with a persistent session for each node.

A subscriber subscribes only once. After a fault it resumes its session at whichever node it reaches.
Owner: the `Load` that they are added to.
"""

import contextlib
import socket
import time
from collections.abc import Callable

from load import PATIENCE_S, PAUSE_S, Client, Consumer, Load, Publisher
from paho.mqtt import client as paho

PORT = 1883
Connect = Callable[[paho.Client, str], object]  # connects the Paho client to that node


class Device(Client):
    """A client that speaks MQTT. It uses a new Paho client for each connection, so nothing is sent twice."""

    connect: Connect  # `add_clients` sets these two.
    topic: str
    clean_session = True
    mqtt: paho.Client = None

    def open(self) -> None:
        self.mqtt = paho.Client(client_id=f"{self.load.name}.{self.name}", clean_session=self.clean_session,
                                reconnect_on_failure=False)
        self.mqtt.on_message = lambda _, __, message: self.on_message(message)
        self.connect(self.mqtt, self.node)
        self.wait_for(self.mqtt.is_connected, PATIENCE_S)

    def poll(self) -> None:
        if code := self.mqtt.loop(0.05):
            raise ConnectionError(paho.error_string(code))

    def wait_for(self, done: Callable[[], object], seconds: float = float("inf")) -> None:
        deadline = time.monotonic() + seconds
        while not done():
            if time.monotonic() > deadline:
                raise TimeoutError("the node did not answer")
            self.poll()

    def session(self) -> None:
        try:
            self.open()
            self.exchange_messages()
            self.mqtt.disconnect()
            self.node = self.home
        except OSError as why:
            self.breaks, self.why = self.breaks + 1, f"{self.node}: {why}"[:200]
            self.node = self.load.after(self.node)
            self.load.over.wait(0.02)
        finally:
            self.waits_since = None
            self.give_up()

    def give_up(self) -> None:
        with contextlib.suppress(Exception):
            self.mqtt.socket().shutdown(socket.SHUT_RDWR)

    def exchange_messages(self) -> None:
        """Returns when the client should disconnect, and raises if its node fails."""
        raise NotImplementedError

    def on_message(self, message: paho.MQTTMessage) -> None:
        self.load.ledger.deliver(message.payload, bool(message.dup))
        self.tick()
        self.waits_since = self.last


class MqttPublisher(Device, Publisher):
    def exchange_messages(self) -> None:
        self.stream.new_channel()
        while not self.leaves() and not self.load.quiet.is_set():
            number, body = self.stream.send()
            self.waits_since = time.monotonic()
            sent = self.mqtt.publish(self.topic, body, qos=1)
            if sent.rc:
                raise ConnectionError(paho.error_string(sent.rc))
            self.wait_for(sent.is_published)
            self.stream.confirm(number)
            self.tick()
            self.waits_since = None
            time.sleep(PAUSE_S)
        if self.load.quiet.is_set():
            self.load.over.wait()


class MqttSubscriber(Device, Consumer):
    clean_session = False

    def subscribe(self) -> None:
        """Creates the session before anything is published."""
        granted: list[tuple[int, ...]] = []
        self.open()
        self.mqtt.on_subscribe = lambda _, __, ___, codes: granted.append(codes)
        self.mqtt.subscribe(self.topic, qos=1)
        self.wait_for(lambda: granted, 30)
        self.mqtt.disconnect()

    def exchange_messages(self) -> None:
        self.waits_since = time.monotonic()
        self.wait_for(self.leaves)


def add_clients(load: Load, connect: Connect) -> None:
    """Adds a session through each node, with two publishers. Requires: `load` has started."""
    for number, node in enumerate(load.nodes, 1):
        name = f"mqtt{number}"
        queue = f"mqtt-subscription-{load.name}.{name}cqos1"
        load.queues.append(queue)
        one, other, third = load.homes(queue, node)
        subscriber = MqttSubscriber(load, queue, node, name + "c")
        devices = [MqttPublisher(load, queue, one, name + "a"), MqttPublisher(load, queue, other, name + "b"),
                   subscriber]
        for device in devices:
            device.connect, device.topic = connect, f"{load.name}/{name}"
        subscriber.subscribe()
        subscriber.home = subscriber.node = third
        load.clients += devices
        for device in devices:
            device.start()
