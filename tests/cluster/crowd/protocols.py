"""The few operations that the crowd needs, in each protocol, on a non-blocking link.

A message goes to amq.topic with its key, or to the stream of that name in the stream protocol. An operation
raises Ended if the node refuses it.
"""

import functools
import itertools
import os
import struct

from crowd.link import Ended  # This import makes the conformance suite's codecs visible.

import amqp10_wire
import amqp_wire
import mqtt_wire
import stomp_wire
import stream_wire

PIECE = 100_000  # of a body in one frame
UNLIMITED = 0  # as a prefetch count


@functools.cache
def noise(size):
    """Bytes that the store cannot compress."""
    return os.urandom(size)


class Protocol:
    PORTS = {}  # for each way

    def __init__(self, link):
        self.link, self.numbers = link, itertools.count(1)

    async def aim(self, key):
        """Prepares for one message with this key, after which confirmed() awaits the confirm."""


class Amqp091(Protocol):
    PORTS = {"tcp": 5672, "tls": 5671}

    @staticmethod
    def method(name, channel=1, **fields):
        return amqp_wire.frame(amqp_wire.METHOD, channel, amqp_wire.method_payload(name, **fields))

    @staticmethod
    @functools.cache
    def message(key, size, mandatory=False, delivery_mode=2):
        head = Amqp091.method("basic.publish", exchange="amq.topic", routing_key=key, mandatory=mandatory)
        header = amqp_wire.header_payload(size, {"delivery_mode": delivery_mode})
        return b"".join([head, amqp_wire.frame(amqp_wire.CONTENT_HEADER, 1, header),
                         *(amqp_wire.frame(amqp_wire.BODY, 1, noise(size)[at:at + PIECE])
                           for at in range(0, size, PIECE))])

    async def expect(self, name):
        while True:
            kind, _, size = struct.unpack(">BHI", await self.link.take(7))
            payload = (await self.link.take(size + 1))[:-1]
            if kind != amqp_wire.METHOD:
                continue
            got = amqp_wire.decode_method(payload)
            if got.name == name:
                return got
            if got.name in ("connection.close", "channel.close", "basic.nack"):
                raise Ended(f"{got.name} {got.fields.get('reply_code')} {got.fields.get('reply_text')}")

    async def call(self, name, channel=1, **fields):
        await self.link.offer(self.method(name, channel, **fields))
        return await self.expect(f"{name}-ok")

    async def open(self):
        await self.link.send(amqp_wire.HEADER)
        await self.expect("connection.start")
        await self.link.send(self.method("connection.start-ok", 0, mechanism="PLAIN", locale="en_US",
                                         response=amqp_wire.plain("guest", "guest")))
        await self.expect("connection.tune")
        await self.link.send(self.method("connection.tune-ok", 0, channel_max=2047, frame_max=131072))
        await self.call("connection.open", 0, virtual_host="/")
        await self.call("channel.open")

    async def consume(self, queue, prefetch, **arguments):
        await self.call("basic.qos", prefetch_count=prefetch)
        await self.call("basic.consume", queue=queue, arguments=arguments)

    async def replay(self, stream, prefetch):
        await self.consume(stream, prefetch, **{"x-stream-offset": "first"})

    async def subscribe_at_once(self, queue, times, from_first=False):
        await self.call("basic.qos", prefetch_count=200)
        arguments = {"x-stream-offset": "first"} if from_first else {}
        await self.link.offer(self.method("basic.consume", queue=queue, arguments=arguments) * times)

    async def subscribe(self, key):
        queue = (await self.call("queue.declare", exclusive=True)).queue
        await self.call("queue.bind", queue=queue, exchange="amq.topic", routing_key=key)
        await self.call("basic.consume", queue=queue, no_ack=True)

    async def aim(self, key):
        await self.call("confirm.select")

    async def confirmed(self, count=1):
        while (await self.expect("basic.ack")).delivery_tag < count:
            pass

    async def begin(self):
        await self.call("tx.select")

    async def add(self, key, size, count):
        """Adds messages to the transaction, and returns when the node has read them."""
        await self.link.offer(self.message(key, size) * count)
        await self.call("basic.qos")

    async def commit(self):
        await self.call("tx.commit")

    async def spread(self, stream):
        """Opens as many channels as a connection may have, each with a consumer."""
        for first in range(2, 2000, 100):
            await self.link.send(b"".join(
                self.method("channel.open", channel) + self.method("basic.qos", channel, prefetch_count=10)
                + self.method("basic.consume", channel, queue=stream, nowait=True)
                for channel in range(first, first + 100)))
            await self.call("basic.qos")


class Amqp10(Protocol):
    PORTS = Amqp091.PORTS
    WINDOW = {"next_outgoing_id": 0, "incoming_window": 1 << 30, "outgoing_window": 1 << 30}

    @staticmethod
    def frame(kind, channel=0, payload=b"", **fields):
        return amqp10_wire.frame(amqp10_wire.Composite(kind, **fields), channel, payload,
                                 int(kind.startswith("sasl")))

    @staticmethod
    @functools.cache
    def message(_key, size):
        data = amqp10_wire.message(noise(size), header={"durable": True})
        return b"".join(Amqp10.frame("transfer", 0, data[at:at + PIECE], handle=0, delivery_id=0,
                                     delivery_tag=b"0", message_format=0, more=at + PIECE < len(data))
                        for at in range(0, len(data), PIECE))

    @staticmethod
    @functools.cache
    def attach(address, receives, channel=0, handle=0, from_first=False):
        start = {"filter": {"rabbitmq:stream-offset-spec": "first"}} if from_first else {}
        source = amqp10_wire.Composite("source", address=address if receives else None, **start)
        target = amqp10_wire.Composite("target", address=None if receives else address)
        return Amqp10.frame("attach", channel, name=f"{channel}.{handle}", handle=handle, role=receives,
                            source=source, target=target, initial_delivery_count=None if receives else 0)

    async def expect(self, kind):
        while True:
            size, offset = struct.unpack(">IB3x", await self.link.take(8))
            if body := (await self.link.take(size - 8))[offset * 4 - 8:]:
                got = amqp10_wire.decode(body)[0]
                if got.kind == kind:
                    return got
                if got.kind in ("detach", "end", "close"):
                    raise Ended(f"{got.kind} {got.error}")

    async def open(self):
        await self.link.send(amqp10_wire.SASL_HEADER + self.frame(
            "sasl_init", mechanism="PLAIN", initial_response=amqp_wire.plain("guest", "guest")))
        await self.link.take(8)
        await self.expect("sasl_outcome")
        await self.link.send(amqp10_wire.AMQP_HEADER + self.frame("open", container_id="crowd")
                             + self.frame("begin", **self.WINDOW))
        await self.link.take(8)
        self.first_id = (await self.expect("begin")).next_outgoing_id

    async def receive(self, address, credit, from_first=False):
        await self.link.send(self.attach(address, True, from_first=from_first))
        if (await self.expect("attach")).source is None:
            await self.expect("the reason")
        await self.link.send(self.frame("flow", next_incoming_id=self.first_id, handle=0, delivery_count=0,
                                        link_credit=credit or 1 << 30, **self.WINDOW))

    async def consume(self, queue, prefetch):
        await self.receive(f"/queues/{queue}", prefetch)

    async def replay(self, stream, prefetch):
        await self.receive(f"/queues/{stream}", prefetch, from_first=True)

    async def subscribe(self, key):
        await self.receive(f"/topic/{key}", UNLIMITED)

    async def aim(self, key):
        await self.link.send(self.attach(f"/exchanges/amq.topic/{key}", False))
        while not ((flow := await self.expect("flow")).link_credit and flow.incoming_window):
            if flow.handle is None and flow.incoming_window:  # The end of an alarm opens the window.
                return

    async def confirmed(self):
        if (state := (await self.expect("disposition")).state).kind != "accepted":
            raise Ended(repr(state))

    async def spread(self, stream):
        for channel in range(1, 41):
            await self.link.send(self.frame("begin", channel, **self.WINDOW) + b"".join(
                self.attach(f"/queues/{stream}", True, channel, handle) for handle in range(50)))
            for _ in range(50):
                await self.expect("attach")


class Mqtt(Protocol):
    PORTS = {"tcp": 1883, "tls": 8883, "ws": 15675, "wss": 15676}

    @staticmethod
    @functools.cache
    def message(key, size):
        return mqtt_wire.packet(mqtt_wire.PUBLISH, mqtt_wire.text(key) + b"\0\1\0" + noise(size), 2)

    async def expect(self, kind):
        while True:
            got, length = (await self.link.take(1))[0] >> 4, await self.link.take(1)
            while length[-1] & 128:
                length += await self.link.take(1)
            body = await self.link.take(sum((byte & 127) << 7 * at for at, byte in enumerate(length)))
            if got == kind:
                return body
            if got == mqtt_wire.DISCONNECT:
                raise Ended(f"DISCONNECT {body!r}")

    async def call(self, kind, body, answer, reason_at, flags=0):
        await self.link.send(mqtt_wire.packet(kind, body, flags))
        if (reason := (await self.expect(answer))[reason_at]) >= 128:
            raise Ended(f"reason code {reason} for a packet of type {kind}")

    async def open(self):
        """Version 5, a clean session, no keep-alive, and an id that the node assigns."""
        await self.call(mqtt_wire.CONNECT, mqtt_wire.text("MQTT") + b"\5\2\0\0\0" + mqtt_wire.text(""),
                        mqtt_wire.CONNACK, 1)

    async def subscribe(self, key, qos=0):
        await self.call(mqtt_wire.SUBSCRIBE, b"\0\1\0" + mqtt_wire.text(key) + bytes([qos]),
                        mqtt_wire.SUBACK, -1, flags=2)

    async def confirmed(self):
        if reason := int.from_bytes((await self.expect(mqtt_wire.PUBACK))[2:3], "big"):
            raise Ended(f"PUBACK {reason}")

    async def spread(self, stream):
        for number in range(200):
            await self.subscribe(f"{stream}/{number}", number % 2)


class Stomp(Protocol):
    PORTS = {"tcp": 61613, "tls": 61614, "ws": 15674, "wss": 15673}

    @staticmethod
    @functools.cache
    def message(key, size, header=("receipt", "sent")):
        headers = {"destination": f"/topic/{key}", "persistent": "true", "content-length": size}
        return stomp_wire.encode("SEND", {**headers, header[0]: header[1]}, noise(size))

    async def expect(self, command):
        while True:
            got, *lines = (await self.link.take_through(b"\n\n")).decode().strip().split("\n")
            frame = stomp_wire.Frame(got, lines, b"")
            await self.link.take(int(frame.headers.get("content-length", 0)) * (got == "MESSAGE"))
            body = await self.link.take_through(b"\0\n")
            if got == command:
                return
            if got == "ERROR":
                raise Ended(f"ERROR {frame['message']} {body[:-2].decode(errors='replace')}")

    async def call(self, command, **headers):
        await self.link.offer(stomp_wire.encode(command, {**headers, "receipt": "done"}))
        await self.expect("RECEIPT")

    async def open(self):
        await self.link.send(stomp_wire.encode("CONNECT", {"accept-version": "1.2"}))
        await self.expect("CONNECTED")

    async def consume(self, queue, prefetch, **headers):
        await self.call("SUBSCRIBE", destination=f"/amq/queue/{queue}", id=next(self.numbers), ack="client",
                        **({"prefetch-count": prefetch} if prefetch else {}), **headers)

    async def replay(self, stream, prefetch):
        await self.consume(stream, prefetch, **{"x-stream-offset": "first"})

    async def subscribe(self, key):
        await self.call("SUBSCRIBE", destination=f"/topic/{key}", id=next(self.numbers))

    async def confirmed(self):
        await self.expect("RECEIPT")

    async def begin(self):
        await self.call("BEGIN", transaction="t")

    async def add(self, key, size, count):
        """A frame of a transaction has its receipt only after the commit, so another one shows progress."""
        await self.link.offer(self.message(key, size, ("transaction", "t")) * count)
        await self.call("BEGIN", transaction="mark")
        await self.call("ABORT", transaction="mark")

    async def commit(self):
        await self.call("COMMIT", transaction="t")

    async def spread(self, stream):
        for _ in range(500):
            await self.consume(stream, 10)


class StreamProtocol(Protocol):
    PORTS = {"tcp": 5552, "tls": 5551}

    @staticmethod
    @functools.cache
    def message(_key, size):
        entry = stream_wire.sized(stream_wire.message(noise(size)))
        return stream_wire.frame(stream_wire.PUBLISH, struct.pack("!BIQ", 1, 1, 1) + entry)

    async def expect(self, key):
        while True:
            frame = await self.link.take(int.from_bytes(await self.link.take(4), "big"))
            got = int.from_bytes(frame[:2], "big")
            if got == key:
                return frame[4:]
            if got in (stream_wire.CLOSE, stream_wire.PUBLISH_ERROR):
                raise Ended(f"command {got} {frame[4:]!r}")

    async def call(self, key, body=b""):
        await self.link.send(stream_wire.frame(key, struct.pack("!I", 1) + body))
        if (code := struct.unpack_from("!IH", await self.expect(key | stream_wire.RESPONSE))[1]) != 1:
            raise Ended(f"response code {code} for command {key}")

    async def open(self):
        await self.call(stream_wire.PEER_PROPERTIES, stream_wire.pairs({}))
        await self.call(stream_wire.SASL_HANDSHAKE)
        await self.call(stream_wire.SASL_AUTHENTICATE,
                        stream_wire.text("PLAIN") + stream_wire.sized(amqp_wire.plain("guest", "guest")))
        await self.expect(stream_wire.TUNE)
        await self.link.send(stream_wire.frame(stream_wire.TUNE, struct.pack("!II", 1 << 20, 0)))
        await self.call(stream_wire.OPEN, stream_wire.text("/"))

    def subscription(self, stream, credit):
        return (bytes([next(self.numbers)]) + stream_wire.text(stream) + stream_wire.FIRST
                + struct.pack("!H", credit) + stream_wire.pairs({}))

    async def replay(self, stream, prefetch):
        await self.call(stream_wire.SUBSCRIBE, self.subscription(stream, prefetch))

    async def subscribe_at_once(self, stream, times, from_first=True):
        await self.link.offer(b"".join(
            stream_wire.frame(stream_wire.SUBSCRIBE, struct.pack("!I", 1) + self.subscription(stream, 10))
            for _ in range(times)))

    async def aim(self, key):
        await self.call(stream_wire.DECLARE_PUBLISHER, b"\1" + stream_wire.text("") + stream_wire.text(key))

    async def confirmed(self):
        await self.expect(stream_wire.CONFIRM)

    async def spread(self, stream):
        for _ in range(255):
            await self.replay(stream, 10)


ALL = (Amqp091, Amqp10, Mqtt, Stomp, StreamProtocol)
