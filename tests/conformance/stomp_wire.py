"""A small STOMP client on a raw socket or a WebSocket. It sends and shows headers exactly as they are."""

import dataclasses
import itertools
import socket

import websocket_wire


@dataclasses.dataclass
class Frame:
    command: str
    lines: list
    body: bytes

    @property
    def headers(self):
        return dict(line.split(":", 1) for line in reversed(self.lines))

    def __getitem__(self, name):
        return self.headers[name]


def encode(command, headers=None, body=b""):
    lines = "".join(f"{name}:{value}\n" for name, value in (headers or {}).items())
    return f"{command}\n{lines}\n".encode() + (body.encode() if isinstance(body, str) else body) + b"\0"


class Client:
    """`sock` is a connected socket. With `web`, the frames travel in WebSocket messages."""

    def __init__(self, sock, web=False):
        self.sock, self.web, self.buffer, self.beats = sock, web, b"", 0
        self.receipts, self.early = itertools.count(1), []
        sock.settimeout(30)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = sock.makefile("rb")
        if web:
            sock.sendall(b"GET /ws HTTP/1.1\r\nHost: localhost\r\n"
                         b"Upgrade: websocket\r\nConnection: Upgrade\r\n"
                         b"Sec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\nSec-WebSocket-Version: 13\r\n\r\n")
            assert b" 101 " in self.file.readline()
            while self.file.readline().strip():
                pass

    def shut(self):
        self.file.close()
        self.sock.close()

    def write(self, data):
        self.sock.sendall(websocket_wire.frame(websocket_wire.BINARY, data) if self.web else data)

    def more(self):
        """Reads further bytes into the buffer. Raises EOFError when the server has closed."""
        try:
            data = self._web_message() if self.web else self.file.read1(1 << 20)
        except ConnectionResetError:
            data = b""
        if not data:
            raise EOFError
        self.buffer += data

    def _web_message(self):
        head = self.file.read(2)
        if len(head) < 2 or head[0] & 15 == 8:
            return b""
        size = head[1] if head[1] < 126 else int.from_bytes(self.file.read(2 if head[1] == 126 else 8), "big")
        return self.file.read(size)

    def read(self):
        """The next frame of the server. Heart-beats are counted in `beats`."""
        if self.early:
            return self.early.pop(0)
        while True:
            rest = self.buffer.lstrip(b"\n")
            self.beats, self.buffer = self.beats + len(self.buffer) - len(rest), rest
            head, blank, rest = rest.partition(b"\n\n")
            if blank:
                command, *lines = head.decode().split("\n")
                frame = Frame(command, lines, b"")
                size = int(frame.headers.get("content-length", 0))
                if len(rest) >= size + 2:
                    assert rest[size:size + 2] == b"\0\n", f"{frame} does not end with NUL and a newline"
                    frame.body, self.buffer = rest[:size], rest[size + 2:]
                    return frame
            self.more()

    def expect(self, command):
        frame = self.read()
        assert frame.command == command, f"expected {command}, got {frame}"
        return frame

    def send(self, command, headers=None, body=b""):
        self.write(encode(command, headers, body))

    def call(self, command, headers=None, body=b""):
        """Sends a frame and waits for its receipt. Messages that come first are kept for read()."""
        receipt = f"r{next(self.receipts)}"
        self.send(command, {**(headers or {}), "receipt": receipt}, body)
        messages, self.early = self.early, []
        while (frame := self.read()).command == "MESSAGE":
            messages.append(frame)
        assert frame == Frame("RECEIPT", [f"receipt-id:{receipt}"], b""), frame
        self.early = messages

    def connect(self, version="1.2", **headers):
        self.send("CONNECT", {"accept-version": version, **headers})
        self.session = self.expect("CONNECTED")["session"]
        return self

    def error(self, message, closes=False):
        """Expects this ERROR, checks whether the connection closes, and returns the frame."""
        frame = self.expect("ERROR")
        assert frame["message"] == message, f"expected {message}, got {frame}"
        if closes:
            self.expect_close()
        return frame

    def expect_close(self):
        try:
            frame = self.read()
        except EOFError:
            return
        raise AssertionError(f"expected the end of the connection, got {frame}")
