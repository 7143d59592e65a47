"""A small client of the stream protocol on a raw socket. It sends frames as told, also invalid ones."""

import dataclasses
import io
import itertools
import socket
import struct
import zlib

(DECLARE_PUBLISHER, PUBLISH, CONFIRM, PUBLISH_ERROR, QUERY_SEQUENCE, DELETE_PUBLISHER, SUBSCRIBE, DELIVER,
 CREDIT, STORE_OFFSET, QUERY_OFFSET, UNSUBSCRIBE, CREATE, DELETE, METADATA, METADATA_UPDATE, PEER_PROPERTIES,
 SASL_HANDSHAKE, SASL_AUTHENTICATE, TUNE, OPEN, CLOSE, HEARTBEAT, ROUTE, PARTITIONS, CONSUMER_UPDATE,
 COMMAND_VERSIONS, STATS, CREATE_SUPER, DELETE_SUPER) = range(1, 31)
RESPONSE = 0x8000
NONE, FIRST, LAST, NEXT = (struct.pack("!H", kind) for kind in range(4))


def at_offset(offset):
    return struct.pack("!HQ", 4, offset)


def at_time(milliseconds):
    return struct.pack("!Hq", 5, milliseconds)


def text(value):
    return struct.pack("!H", len(value.encode())) + value.encode()


def sized(data):
    return struct.pack("!I", len(data)) + data


def texts(values):
    return struct.pack("!I", len(values)) + b"".join(map(text, values))


def pairs(values):
    return struct.pack("!I", len(values)) + b"".join(text(key) + text(value) for key, value in values.items())


def frame(key, body=b"", version=1):
    return sized(struct.pack("!HH", key, version) + body)


def message(body):
    """An AMQP 1.0 message with one data section."""
    return b"\0Su\xb0" + sized(body.encode() if isinstance(body, str) else body)


def body_of(data):
    """The content of the data section that ends an AMQP 1.0 message."""
    at = data.index(b"\0Su") + 3
    return data[at + (2 if data[at] == 0xA0 else 5):]


def sub_entry(messages, compression=0, pack=bytes):
    plain = b"".join(map(sized, messages))
    return struct.pack("!BHI", 0x80 + 16 * compression, len(messages), len(plain)) + sized(pack(plain))


class Fields(io.BytesIO):
    def take(self, form):
        values = struct.unpack("!" + form, self.read(struct.calcsize("!" + form)))
        return values if len(values) > 1 else values[0]

    def text(self):
        return self.read(self.take("H")).decode()

    def each(self, read):
        return [read() for _ in range(self.take("I"))]

    def pairs(self):
        return dict(self.each(lambda: (self.text(), self.text())))


@dataclasses.dataclass
class Chunk:
    subscription: int
    committed: int  # None in version 1
    entries: int
    records: int
    time_ms: int
    offset: int
    data: bytes

    def bodies(self):
        """Requires: the chunk has no sub-entries."""
        fields = Fields(self.data)
        return [body_of(fields.read(fields.take("I"))).decode() for _ in range(self.entries)]


class Client:
    """`sock` is a connected socket. Frames that nobody has asked for yet wait in `early`."""

    def __init__(self, sock):
        self.sock, self.file = sock, sock.makefile("rb")
        self.correlations, self.early = itertools.count(1), []
        sock.settimeout(60)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def shut(self):
        self.file.close()
        self.sock.close()

    def send(self, key, body=b"", version=1):
        self.sock.sendall(frame(key, body, version))

    def receive(self):
        """The key, the version and the fields of the next frame. Raises EOFError at the end."""
        try:
            size = self.file.read(4)
        except ConnectionResetError:
            size = b""
        if len(size) < 4:
            raise EOFError("the server has closed the connection")
        fields = Fields(self.file.read(int.from_bytes(size, "big")))
        return *fields.take("HH"), fields

    def expect(self, key):
        """The fields of the next frame with this key. Its version is left in `version`."""
        while not any(got[0] == key for got in self.early):
            self.early.append(self.receive())
        _, self.version, fields = self.early.pop([got[0] for got in self.early].index(key))
        return fields

    def last_keys(self):
        """The keys of all frames that the server sends before it closes the connection."""
        keys = []
        try:
            while True:
                keys.append(self.receive()[0])
        except EOFError:
            return keys

    def ask(self, key, body=b""):
        """Sends a request, and returns the fields of its response behind the correlation id."""
        correlation = next(self.correlations)
        self.send(key, struct.pack("!I", correlation) + body)
        fields = self.expect(key | RESPONSE)
        assert fields.take("I") == correlation
        return fields

    def code(self, key, body=b""):
        return self.ask(key, body).take("H")

    def answer(self, key, body, read):
        """The response code, and what `read` makes of the fields behind it."""
        fields = self.ask(key, body)
        return fields.take("H"), read(fields)

    def authenticate(self, user="guest", password="guest", mechanism="PLAIN"):
        return self.code(SASL_AUTHENTICATE, text(mechanism) + sized(f"\0{user}\0{password}".encode()))

    def open(self, vhost="/", user="guest", password="guest", frame_max=1 << 20, heartbeat=0):
        """Makes the whole opening sequence, and returns the code of Open."""
        self.server = self.answer(PEER_PROPERTIES, pairs({"connection_name": "raw"}), Fields.pairs)[1]
        self.mechanisms = self.answer(SASL_HANDSHAKE, b"", lambda got: got.each(got.text))[1]
        assert self.authenticate(user, password) == 1
        self.tune = self.expect(TUNE).take("II")
        self.send(TUNE | RESPONSE, struct.pack("!II", frame_max, heartbeat))
        code, self.advertised = self.answer(OPEN, text(vhost), Fields.pairs)
        return code

    def create(self, stream, arguments=None):
        return self.code(CREATE, text(stream) + pairs(arguments or {}))

    def metadata(self, *streams):
        """{stream: (code, leader, replicas)}, where a node is (host, port) or None."""
        got = self.ask(METADATA, texts(streams))
        nodes = dict(got.each(lambda: (got.take("H"), (got.text(), got.take("I")))))
        return dict(got.each(lambda: (got.text(), (got.take("H"), nodes.get(got.take("H")),
                                                   got.each(lambda: nodes[got.take("H")])))))

    def declare(self, publisher, stream, reference=""):
        return self.code(DECLARE_PUBLISHER, bytes([publisher]) + text(reference) + text(stream))

    def send_entries(self, publisher, entries, version=1):
        """`entries` maps each publishing id to what follows it in the frame."""
        self.send(PUBLISH, struct.pack("!BI", publisher, len(entries))
                  + b"".join(struct.pack("!Q", id) + entry for id, entry in entries.items()), version)

    def confirms(self, count):
        """The next `count` confirmed ids."""
        ids = []
        while len(ids) < count:
            got = self.expect(CONFIRM)
            got.take("B")
            ids += got.each(lambda: got.take("Q"))
        return ids

    def errors(self):
        """The publisher of the next PublishError, and its pairs of an id and a code."""
        got = self.expect(PUBLISH_ERROR)
        return got.take("B"), got.each(lambda: got.take("QH"))

    def publish(self, publisher, bodies, first_id=1, filter_value=None):
        """Sends one frame and waits for its confirms."""
        before = b"" if filter_value is None else text(filter_value)
        entries = {id: before + sized(message(body)) for id, body in enumerate(bodies, first_id)}
        self.send_entries(publisher, entries, 1 if filter_value is None else 2)
        assert self.confirms(len(entries)) == list(entries)

    def subscribe(self, subscription, stream, start=FIRST, credit=100, properties=None):
        return self.code(SUBSCRIBE, bytes([subscription]) + text(stream) + start + struct.pack("!H", credit)
                         + pairs(properties or {}))

    def credit(self, subscription, chunks):
        self.send(CREDIT, struct.pack("!BH", subscription, chunks))

    def chunk(self):
        got = self.expect(DELIVER)
        subscription, committed = got.take("B"), got.take("Q") if self.version == 2 else None
        magic, kind, entries, records, time_ms, _, offset, crc, size, _, _ = got.take("BBHIqQQIIII")
        data = got.read()
        assert (magic, kind, size, crc) == (0x50, 0, len(data), zlib.crc32(data))
        return Chunk(subscription, committed, entries, records, time_ms, offset, data)

    def consumer_update(self):
        """The subscription, whether it is active, and a function that answers with a start."""
        correlation, subscription, active = self.expect(CONSUMER_UPDATE).take("IBB")
        return subscription, bool(active), lambda start=NONE: self.send(
            CONSUMER_UPDATE | RESPONSE, struct.pack("!IH", correlation, 1) + start)

    def store_offset(self, reference, stream, offset):
        self.send(STORE_OFFSET, text(reference) + text(stream) + struct.pack("!Q", offset))

    def query(self, key, reference, stream):
        """The code and the number of QueryOffset or QueryPublisherSequence."""
        return self.ask(key, text(reference) + text(stream)).take("HQ")

    def stats(self, stream):
        return self.answer(STATS, text(stream),
                           lambda got: dict(got.each(lambda: (got.text(), got.take("q")))))

    def streams(self, key, *names):
        """The code and the streams of Route or Partitions."""
        return self.answer(key, b"".join(map(text, names)), lambda got: got.each(got.text))
