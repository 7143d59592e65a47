"""A small WebSocket client that sends frames exactly as they are given."""

import socket
import ssl
import struct

TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
MASK = b"\x11\x22\x33\x44"
HEADERS = {"Host": "localhost", "Upgrade": "websocket", "Connection": "keep-alive, Upgrade",
           "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Version": "13"}


def frame(opcode, payload=b"", fin=True, masked=True, size=None):
    """`opcode` may include reserved bits. `size` is the length to announce."""
    size, flag = len(payload) if size is None else size, 0x80 if masked else 0
    length = bytes([flag | size]) if size < 126 else struct.pack("!BH", flag | 126, size) if size < 65536 \
        else struct.pack("!BQ", flag | 127, size)
    if masked:
        mask = (MASK * (len(payload) // 4 + 1))[:len(payload)]
        mixed = int.from_bytes(payload, "big") ^ int.from_bytes(mask, "big")
        payload = MASK + mixed.to_bytes(len(payload), "big")
    return bytes([(0x80 if fin else 0) | opcode]) + length + payload


class WebSocket:
    """Sends the upgrade request without the headers that are None, and keeps the answer."""

    def __init__(self, port, path="/ws", headers=None, tls=False, before=b"", behind=b""):
        self.sock = socket.create_connection(("127.0.0.1", port), timeout=30)
        self.sock.sendall(before)
        if tls:
            self.sock = ssl._create_unverified_context().wrap_socket(self.sock)
        self.file = self.sock.makefile("rb")
        headers = {**HEADERS, **(headers or {})}
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items() if value)
        self.sock.sendall(f"GET {path} HTTP/1.1\r\n{lines}\r\n".encode() + behind)
        self.status, self.headers = int(self.file.readline().split()[1]), {}
        while line := self.file.readline().decode().strip():
            name, _, value = line.partition(": ")
            self.headers[name.lower()] = value

    def shut(self):
        self.file.close()
        self.sock.close()

    def send(self, *args, **more):
        self.sock.sendall(frame(*args, **more))

    def read(self):
        """Returns the opcode and the payload of the next message."""
        first, size = self.file.read(2)
        if size >= 126:
            size = int.from_bytes(self.file.read(2 if size == 126 else 8), "big")
        payload = self.file.read(size)
        return first & 15, payload if first & 0x80 else payload + self.read()[1]

    def close_code(self):
        """Skips messages up to the close frame, and returns its code."""
        while (got := self.read())[0] != CLOSE:
            pass
        return int.from_bytes(got[1][:2], "big")
