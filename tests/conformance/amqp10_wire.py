"""A small AMQP 1.0 client on a raw socket, with its own codec. Values keep their AMQP types."""

import collections
import itertools
import socket
import struct
import uuid

SASL_HEADER, AMQP_HEADER = b"AMQP\3\1\0\0", b"AMQP\0\1\0\0"

Described = collections.namedtuple("Described", "descriptor value")
Sym = type("Sym", (str,), {})
Raw = type("Raw", (bytes,), {})  # a value that is already encoded
Array = type("Array", (list,), {})
Float = type("Float", (float,), {})
UByte, UShort, UInt, ULong, Byte, Short, Int, Long, Timestamp, Char = (
    type(name, (int,), {}) for name in "UByte UShort UInt ULong Byte Short Int Long Timestamp Char".split())

FIXED = {0x50: (UByte, "B"), 0x60: (UShort, "H"), 0x52: (UInt, "B"), 0x70: (UInt, "I"), 0x53: (ULong, "B"),
         0x80: (ULong, "Q"), 0x51: (Byte, "b"), 0x61: (Short, "h"), 0x54: (Int, "b"), 0x71: (Int, "i"),
         0x55: (Long, "b"), 0x81: (Long, "q"), 0x83: (Timestamp, "q"), 0x72: (Float, "f"), 0x82: (float, "d"),
         0x73: (Char, "I"), 0x56: (bool, "?")}
CODES = {kind: code for code, (kind, _) in FIXED.items()} | {int: 0x81}
CONSTANTS = {0x40: None, 0x41: True, 0x42: False, 0x43: UInt(0), 0x44: ULong(0)}

# The composite types: descriptor and fields. A letter behind a colon names the field's type.
COMPOSITES = {
    "open": (0x10, "container_id hostname max_frame_size:I channel_max:H idle_time_out:I outgoing_locales "
                   "incoming_locales offered_capabilities desired_capabilities properties:M"),
    "begin": (0x11, "remote_channel:H next_outgoing_id:I incoming_window:I outgoing_window:I handle_max:I "
                    "offered_capabilities desired_capabilities properties:M"),
    "attach": (0x12, "name handle:I role snd_settle_mode:B rcv_settle_mode:B source target unsettled "
                     "incomplete_unsettled initial_delivery_count:I max_message_size:Q offered_capabilities "
                     "desired_capabilities properties:M"),
    "flow": (0x13, "next_incoming_id:I incoming_window:I next_outgoing_id:I outgoing_window:I handle:I "
                   "delivery_count:I link_credit:I available:I drain echo properties:M"),
    "transfer": (0x14, "handle:I delivery_id:I delivery_tag message_format:I settled more "
                       "rcv_settle_mode:B state resume aborted batchable"),
    "disposition": (0x15, "role first:I last:I settled state batchable"),
    "detach": (0x16, "handle:I closed error"), "end": (0x17, "error"), "close": (0x18, "error"),
    "error": (0x1d, "condition:S description info:M"),
    "accepted": (0x24, ""), "rejected": (0x25, "error"), "released": (0x26, ""),
    "modified": (0x27, "delivery_failed undeliverable_here message_annotations:M"),
    "source": (0x28, "address durable:I expiry_policy:S timeout:I dynamic dynamic_node_properties:M "
                     "distribution_mode:S filter:M default_outcome outcomes capabilities"),
    "target": (0x29, "address durable:I expiry_policy:S timeout:I dynamic dynamic_node_properties:M "
                     "capabilities"),
    "coordinator": (0x30, "capabilities"),
    "sasl_mechanisms": (0x40, "mechanisms"), "sasl_init": (0x41, "mechanism:S initial_response hostname"),
    "sasl_challenge": (0x42, "challenge"), "sasl_response": (0x43, "response"),
    "sasl_outcome": (0x44, "code:B additional_data"),
    "header": (0x70, "durable priority:B ttl:I first_acquirer delivery_count:I"),
    "properties": (0x73, "message_id user_id to subject reply_to correlation_id content_type:S "
                         "content_encoding:S absolute_expiry_time:T creation_time:T group_id "
                         "group_sequence:I reply_to_group_id"),
}
KINDS = {code: kind for kind, (code, _) in COMPOSITES.items()}
SECTIONS = {0x71: "delivery_annotations", 0x72: "annotations", 0x74: "application", 0x75: "data",
            0x76: "sequence", 0x77: "value", 0x78: "footer"}


def symbol_keys(entries):
    return {Sym(key) if type(key) is str else key: value for key, value in entries.items()}


CASTS = {"B": UByte, "H": UShort, "I": UInt, "Q": ULong, "S": Sym, "T": Timestamp, "M": symbol_keys,
         "": lambda value: value}


class Composite:
    """A performative, terminus, outcome or section. Its fields are attributes, and absent ones are None."""

    def __init__(self, kind, /, **given):
        self.kind, self.fields, self.payload, self.channel = kind, {}, b"", 0
        for name, _, cast in (field.partition(":") for field in COMPOSITES[kind][1].split()):
            value = given.pop(name, None)
            self.fields[name] = value if value is None or type(value) is Raw else CASTS[cast](value)
        assert not given, f"{kind} has no fields {list(given)}"

    def __getattr__(self, name):
        if name not in self.fields:
            raise AttributeError(name)
        return self.fields[name]

    def __repr__(self):
        present = {name: value for name, value in self.fields.items() if value is not None}
        return f"{self.kind}{present}"


def encode(value):
    kind = type(value)
    if value is None or kind is Raw:
        return value or b"\x40"
    if kind is Composite:
        return encode(Described(ULong(COMPOSITES[value.kind][0]), list(value.fields.values())))
    if kind is Described:
        descriptor = {int: ULong, str: Sym}.get(type(value.descriptor), lambda same: same)(value.descriptor)
        return b"\0" + encode(descriptor) + encode(value.value)
    if kind in CODES:
        return struct.pack(">B" + FIXED[CODES[kind]][1], CODES[kind], value)
    if kind is uuid.UUID:
        return b"\x98" + value.bytes
    if kind in (bytes, str, Sym):
        data = value if kind is bytes else value.encode()
        return struct.pack(">BI", {bytes: 0xb0, str: 0xb1, Sym: 0xb3}[kind], len(data)) + data
    items = [encode(item) for item in (itertools.chain(*value.items()) if kind is dict else value)]
    data = b"".join(items)
    if kind is Array:
        data = (items[0][:1] if items else b"\x40") + b"".join(item[1:] for item in items)
    return struct.pack(">BII", {list: 0xd0, dict: 0xd1, Array: 0xf0}[kind], len(data) + 4, len(items)) + data


def decode(data, at=0, code=None):
    """Returns the value at that place, and the place behind it."""
    if code is None:
        code, at = data[at], at + 1
    if code == 0:
        descriptor, at = decode(data, at)
        value, at = decode(data, at)
        if descriptor not in KINDS:
            return Described(descriptor, value), at
        made = Composite(KINDS[descriptor])
        made.fields.update(zip(list(made.fields), value))
        return made, at
    if code in CONSTANTS or code == 0x45:
        return CONSTANTS.get(code, []), at
    if code in FIXED:
        kind, layout = FIXED[code]
        return kind(struct.unpack_from(">" + layout, data, at)[0]), at + struct.calcsize(layout)
    if code < 0xa0:
        end = at + {0x74: 4, 0x84: 8, 0x94: 16, 0x98: 16}[code]
        return uuid.UUID(bytes=data[at:end]) if code == 0x98 else Raw(bytes([code]) + data[at:end]), end
    width = 4 if code & 0x10 else 1
    at, end = at + width, at + width + int.from_bytes(data[at:at + width], "big")
    if code < 0xc0:
        kind = {0: bytes, 1: str, 3: Sym}[code & 15]
        return data[at:end] if kind is bytes else kind(data[at:end].decode()), end
    count, at, element, items = int.from_bytes(data[at:at + width], "big"), at + width, None, []
    if code >= 0xe0:
        element, at = data[at], at + 1
    for _ in range(count):
        item, at = decode(data, at, element)
        items.append(item)
    assert at == end, "a compound value has a wrong size"
    return Array(items) if code >= 0xe0 else dict(zip(items[::2], items[1::2])) if code & 1 else items, end


def message(data=None, header=None, delivery_annotations=None, annotations=None, properties=None,
            application=None, footer=None, **body):
    """Encodes a message. Its body is `data` (bytes, or a list of them), `value` or `sequence`."""
    parts = [header is not None and Composite("header", **header),
             delivery_annotations and Described(0x71, symbol_keys(delivery_annotations)),
             annotations and Described(0x72, symbol_keys(annotations)),
             properties is not None and Composite("properties", **properties),
             application and Described(0x74, application),
             *(Described(0x75, piece) for piece in ([data] if isinstance(data, bytes) else data or [])),
             *(Described({"sequence": 0x76, "value": 0x77}[name], content) for name, content in body.items()),
             footer and Described(0x78, symbol_keys(footer))]
    return b"".join(encode(part) for part in parts if part)


class Message:
    """The sections of a message as attributes. `data` joins the data sections; `raw` has their bytes."""

    def __init__(self, payload, transfer=None):
        self.payload, self.transfer, self.raw = payload, transfer, {}
        self.header, self.properties = Composite("header"), Composite("properties")
        self.annotations, self.application, self.data = {}, {}, b""
        self.delivery_annotations = self.value = self.sequence = self.footer = None
        at = 0
        while at < len(payload):
            section, end = decode(payload, at)
            name, value = ((section.kind, section) if type(section) is Composite
                           else (SECTIONS[section.descriptor], section.value))
            setattr(self, name, self.data + value if name == "data" else value)
            self.raw[name], at = self.raw.get(name, b"") + payload[at:end], end


def frame(performative, channel=0, payload=b"", kind=0):
    body = encode(performative) + payload
    return struct.pack(">IBBH", len(body) + 8, 2, kind, channel) + body


class Client:
    """One connection on a connected socket. start() logs in, opens it and begins a session on channel 0."""

    def __init__(self, sock):
        self.sock, self.file, self.beats, self.early = sock, sock.makefile("rb"), 0, []
        self.handles, self.ids = itertools.count(), itertools.count()
        self.sent = self.received = self.window = 0
        self.counts = collections.Counter()  # deliveries received, by handle
        sock.settimeout(30)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def shut(self):
        self.file.close()
        self.sock.close()

    def take(self, size):
        """Raises EOFError when the server has closed."""
        try:
            data = self.file.read(size)
        except ConnectionResetError:
            data = b""
        if len(data) < size:
            raise EOFError
        return data

    def send(self, kind, /, channel=0, payload=b"", **fields):
        self.sent += kind == "transfer"
        self.sock.sendall(frame(Composite(kind, **fields), channel, payload, int(kind.startswith("sasl"))))

    def read_frame(self):
        """Returns None for an empty frame, which is counted in `beats`."""
        size, offset, _, channel = struct.unpack(">IBBH", self.take(8))
        body = self.take(size - 8)[offset * 4 - 8:]
        if not body:
            self.beats += 1
            return None
        got, end = decode(body)
        got.payload, got.channel, got.size = body[end:], channel, size
        self.received += got.kind == "transfer"
        return got

    def expect(self, kind, **fields):
        """Returns the next frame of this kind with these fields. Other frames are kept in `early`."""
        for at in itertools.count():
            while at == len(self.early):
                self.early += filter(None, [self.read_frame()])
            got = self.early[at]
            if got.kind == kind and all(getattr(got, name) == value for name, value in fields.items()):
                return self.early.pop(at)
            assert got.kind not in ("end", "close") and (got.kind, kind) not in (
                ("detach", "transfer"), ("detach", "disposition")), f"expected {kind}, got {got}"

    def log_in(self, user="guest", password="guest", mechanism="PLAIN", response=None):
        """Returns the code of the outcome."""
        self.sock.sendall(SASL_HEADER)
        assert self.take(8) == SASL_HEADER
        self.mechanisms = self.expect("sasl_mechanisms").mechanisms
        self.send("sasl_init", mechanism=mechanism,
                  initial_response=f"\0{user}\0{password}".encode() if response is None else response)
        return self.expect("sasl_outcome").code

    def send_open(self, vhost=None, **fields):
        self.sock.sendall(AMQP_HEADER)
        assert self.take(8) == AMQP_HEADER
        self.send("open", **{"container_id": "raw", "hostname": vhost and f"vhost:{vhost}", **fields})

    def open(self, vhost=None, **fields):
        self.send_open(vhost, **fields)
        self.opened = self.expect("open")
        return self.opened

    def begin(self, window=100_000, channel=0, **fields):
        self.window, self.sent, self.received = window, 0, 0
        self.send("begin", channel, next_outgoing_id=0, incoming_window=window, outgoing_window=2**32 - 1,
                  **fields)
        self.begun = self.expect("begin")
        self.first_id = self.begun.next_outgoing_id
        return self.begun

    def start(self, vhost=None, user="guest", password="guest", window=100_000, **fields):
        assert self.log_in(user, password) == 0
        self.open(vhost, **fields)
        self.begin(window)
        return self

    def attach(self, receiver, address, terminus=None, wait=True, **fields):
        """Returns the server's attach, whose handle is also the client's. `terminus` has further fields."""
        handle = fields.pop("handle") if "handle" in fields else next(self.handles)
        ends = {"source": Composite("source"), "target": Composite("target")}
        own = "source" if receiver else "target"
        ends[own] = Composite(own, address=address, **(terminus or {}))
        self.send("attach", **{"name": f"link-{handle}", "handle": handle, "role": receiver, **ends,
                               "initial_delivery_count": None if receiver else 0, **fields})
        self.counts[handle] = 0
        return self.expect("attach") if wait else None

    def sender(self, address, terminus=None, **fields):
        """Attaches a link, waits for its credit and returns its handle."""
        attached = self.attach(False, address, terminus, **fields)
        assert attached.target is not None, self.expect("detach")
        self.expect("flow", handle=attached.handle)
        return attached.handle

    def receiver(self, address, credit=100, terminus=None, **fields):
        """Attaches a link, grants it credit and returns its handle."""
        attached = self.attach(True, address, terminus, **fields)
        assert attached.source is not None, self.expect("detach")
        if credit:
            self.credit(attached.handle, credit)
        return attached.handle

    def flow(self, **fields):
        self.send("flow", **{"next_incoming_id": (self.first_id + self.received) % 2**32,
                             "incoming_window": self.window, "next_outgoing_id": self.sent,
                             "outgoing_window": 2**32 - 1, **fields})

    def credit(self, handle, credit, **fields):
        self.flow(handle=handle, delivery_count=self.counts[handle], link_credit=credit, **fields)

    def sync(self):
        """Returns when the server has handled all earlier frames."""
        self.early = [got for got in self.early if got.kind != "flow" or got.handle is not None]
        self.flow(echo=True)
        return self.expect("flow", handle=None)

    def transfer(self, handle, payload, settled=False, piece=100_000):
        """Sends a message and returns its delivery id."""
        number = next(self.ids)
        for at in range(0, max(len(payload), 1), piece):
            self.send("transfer", payload=payload[at:at + piece], handle=handle, delivery_id=number,
                      delivery_tag=b"%d" % number, message_format=0, settled=settled,
                      more=at + piece < len(payload))
        return number

    def publish(self, handle, payload):
        """Sends a message and returns its outcome."""
        return self.expect("disposition", first=self.transfer(handle, payload)).state

    def receive(self, handle):
        first = last = self.expect("transfer", handle=handle)
        payload = first.payload
        while last.more:
            last = self.expect("transfer", handle=handle)
            payload += last.payload
        self.counts[handle] += 1
        return Message(payload, first)

    def settle(self, got, outcome="accepted", settled=True, **fields):
        self.send("disposition", role=True, first=got.transfer.delivery_id, settled=settled,
                  state=Composite(outcome, **fields))

    def detach(self, handle):
        self.send("detach", handle=handle, closed=True)
        return self.expect("detach", handle=handle)


def connect(env, node=None):
    """Returns a client of the test's node that has not sent anything yet."""
    node = node or env.node
    client = Client(socket.create_connection(("127.0.0.1", node.port)))
    env.undo(client.shut)
    return client
