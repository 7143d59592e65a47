"""A non-blocking connection over TCP, TLS or WebSocket, which reads only when its client asks for bytes."""

import asyncio
import contextlib
import socket
import ssl
import struct
import sys
import time

from harness import TOP

sys.path.append(str(TOP / "tests" / "conformance"))
import transports  # noqa: E402
import websocket_wire  # noqa: E402

# Thousands of full sockets must stay below the kernel's limit for TCP, which all hosts share. Small buffers
# need small segments.
SOCKET_BUFFER, SEGMENT = 32768, 8000
STEP_S = 0.5  # between two reads or writes of a slow client
ESTABLISHED = 1
_tls = ssl._create_unverified_context()
_discarded = memoryview(bytearray(1 << 20))


class Ended(Exception):
    """The node has refused something or closed the connection. The text has its words."""


class Link:
    """`way` is a key of transports.KEYS. Bytes that nobody takes stay in the socket."""

    def __init__(self, sock, way):
        self.sock, self.way, self.is_web, self.unread, self.skipped = sock, way, False, bytearray(), 0
        self.sock.setblocking(False)
        for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
            self.sock.setsockopt(socket.SOL_SOCKET, option, SOCKET_BUFFER)
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, SEGMENT)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def close(self):
        self.sock.close()

    async def connect(self, port):
        await self._call(self.sock.connect, ("127.0.0.1", port), writes=True)
        if self.way in transports.SECURE:
            self.sock = _tls.wrap_socket(self.sock, do_handshake_on_connect=False)
            await self._call(self.sock.do_handshake)
        if self.way in transports.WEB:
            await self._upgrade("mqtt, v12.stomp")

    async def _upgrade(self, protocols):
        headers = {**websocket_wire.HEADERS, "Sec-WebSocket-Protocol": protocols}
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        await self.send(f"GET /ws HTTP/1.1\r\n{lines}\r\n".encode())
        status = (await self.take_through(b"\r\n\r\n")).splitlines()[0].decode()
        if " 101 " not in status:
            raise Ended(status)
        self.is_web = True

    async def _call(self, function, *arguments, writes=False):
        """Repeats a call of the socket until it does not block."""
        while True:
            try:
                return function(*arguments)
            except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError) as why:
                wants_room = isinstance(why, ssl.SSLWantWriteError) or writes and type(why) is BlockingIOError
            loop, ready = asyncio.get_running_loop(), asyncio.Event()
            (loop.add_writer if wants_room else loop.add_reader)(self.sock.fileno(), ready.set)
            try:
                await ready.wait()
            finally:
                (loop.remove_writer if wants_room else loop.remove_reader)(self.sock.fileno())

    # -- writing -----------------------------------------------------------------------------------

    async def _write(self, data):
        rest = memoryview(data)
        while rest:
            rest = rest[await self._call(self.sock.send, rest, writes=True):]
            await asyncio.sleep(0)

    async def _announce(self, size):
        """A mask of zeros leaves the payload as it is, so all clients can share one copy of it."""
        if self.is_web:
            await self._write(websocket_wire.frame(websocket_wire.BINARY, size=size)[:-4] + bytes(4))

    async def send(self, data):
        await self._announce(len(data))
        await self._write(data)

    async def offer(self, data):
        """Like send(), but leaves the error of a closed connection to the reader, who may find the reason."""
        with contextlib.suppress(ConnectionError):
            await self.send(data)

    async def send_slowly(self, data, seconds, fraction=1.0):
        """Spreads the first `fraction` of the data over that time. After a wait, the client catches up."""
        await self._announce(len(data))
        begin, steps = time.monotonic(), max(1, round(seconds / STEP_S))
        part = memoryview(data)[:int(len(data) * fraction)]
        for step in range(steps):
            await asyncio.sleep(begin + step * STEP_S - time.monotonic())
            await self._write(part[len(part) * step // steps:len(part) * (step + 1) // steps])

    # -- reading -----------------------------------------------------------------------------------

    async def _receive(self, most):
        if not (data := await self._call(self.sock.recv, most)):
            raise Ended("closed without words")
        return data

    async def _exactly(self, size):
        data = b""
        while len(data) < size:
            data += await self._receive(size - len(data))
        return data

    async def _more(self):
        if not self.is_web:
            self.unread += await self._receive(4096)
            return
        first, size = await self._exactly(2)
        if size >= 126:
            size = int.from_bytes(await self._exactly(2 if size == 126 else 8), "big")
        payload = await self._exactly(size)
        if first & 15 == websocket_wire.CLOSE:
            raise Ended(f"WebSocket closed: {payload!r}")
        self.unread += payload

    async def take(self, size):
        while len(self.unread) < size:
            await self._more()
        data = bytes(self.unread[:size])
        del self.unread[:size]
        return data

    async def take_through(self, mark):
        while mark not in self.unread:
            await self._more()
        return await self.take(self.unread.index(mark) + len(mark))

    async def skip(self, most=len(_discarded)):
        """Waits for bytes and drops up to `most` of them. No frames can be read afterwards."""
        got = await self._call(self.sock.recv_into, _discarded[:most])
        if not got:
            raise Ended("closed while it read")
        self.skipped += got
        await asyncio.sleep(0)
        return got

    async def read_slowly(self, seconds, bytes_per_second):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            wanted = int(bytes_per_second * STEP_S)
            while wanted:
                wanted -= await self.skip(wanted)
            await asyncio.sleep(STEP_S)

    async def stall(self, seconds):
        """Does nothing for that time, but notices a reset."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            await asyncio.sleep(4 * STEP_S)
            if self.sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] != ESTABLISHED:
                raise Ended("closed while it stalled")
