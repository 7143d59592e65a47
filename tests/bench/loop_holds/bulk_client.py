"""An AMQP 0-9-1 client that sends thousands of requests at once, and only counts the answers."""

import select
import socket
import struct
from collections.abc import Iterable

from amqp_wire import decode_method, frame, header_payload, method_payload

PATIENCE_S = 300
DELIVER, CLOSES = (60, 60), ((10, 50), (20, 40))


def request(name: str, channel: int = 1, **fields: object) -> bytes:
    return frame(1, channel, method_payload(name, **fields))


def message(exchange: str, key: str, **properties: object) -> bytes:
    return (request("basic.publish", exchange=exchange, routing_key=key)
            + frame(2, 1, header_payload(16, {"delivery_mode": 2, **properties})) + frame(3, 1, bytes(16)))


class BulkClient:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.unread = self.last_answer = b""
        self.awaited = self.deliveries = 0
        self.channels = 1

    @classmethod
    def connect(cls, port: int, count: int = 1, vhost: str = "/", user: str = "guest") -> list["BulkClient"]:
        """Each client has channel 1 open."""
        steps = (b"AMQP\0\0\x09\x01",
                 request("connection.start-ok", 0, mechanism="PLAIN", response=f"\0{user}\0{user}"),
                 request("connection.tune-ok", 0, channel_max=2047, frame_max=131072)
                 + request("connection.open", 0, virtual_host=vhost), request("channel.open"))
        clients = []
        while group := [cls(port) for _ in range(min(100, count - len(clients)))]:
            for step in steps:
                for client in group:
                    client.send(step, answers=1)
                for client in group:
                    client.wait()
            clients += group
        return clients

    def receive(self) -> None:
        if not (more := self.socket.recv(1 << 16)):
            raise ConnectionError("the node has closed the connection")
        data, at = self.unread + more, 0
        while at + 7 < len(data):
            kind, _, size = struct.unpack_from(">BHI", data, at)
            if at + size + 8 > len(data):
                break
            if kind == 1:
                self._count(data[at + 7:at + 7 + size])
            at += size + 8
        self.unread = data[at:]

    def _count(self, method: bytes) -> None:
        key = struct.unpack_from(">HH", method)
        if key in CLOSES:
            raise ConnectionError(decode_method(method).reply_text)
        if key == DELIVER:
            self.deliveries += 1
        else:
            self.awaited, self.last_answer = self.awaited - 1, method

    def send(self, data: bytes, answers: int = 0) -> None:
        self.awaited += answers
        rest, ready = memoryview(data), select.poll()
        ready.register(self.socket, select.POLLIN | select.POLLOUT)
        while rest:
            if any(events & select.POLLIN for _, events in ready.poll(PATIENCE_S * 1000)):
                self.receive()
            else:
                rest = rest[self.socket.send(rest):]

    def wait(self, deliveries: int = 0) -> None:
        """Waits for all answers, and for so many further deliveries."""
        while self.awaited > 0 or self.deliveries < deliveries:
            self.receive()
        self.deliveries -= deliveries

    def call(self, name: str, **fields: object) -> None:
        self.send(request(name, **fields), answers=1)
        self.wait()

    def call_many(self, name: str, calls: Iterable[dict[str, object]], channels: int = 250) -> None:
        """Keeps one call in flight on each channel."""
        while self.channels < channels:
            self.channels += 1
            self.send(request("channel.open", self.channels), answers=1)
        frames = [request(name, 1 + number % channels, **fields) for number, fields in enumerate(calls)]
        for first in range(0, len(frames), channels):
            part = frames[first:first + channels]
            self.send(b"".join(part), answers=len(part))
            self.wait()

    def depth(self, queue: str) -> int:
        self.call("queue.declare", queue=queue, passive=True)
        return decode_method(self.last_answer).message_count
