"""A client for each protocol that sends and receives in batches, so that Python does not set the pace.

All have the same methods: `encode` prepares messages, `send` returns when they are confirmed, and `read`
subscribes, acknowledges the awaited messages and unsubscribes. The place at which `read` begins in a stream
is `offset`, and `value` is a filter value.
"""

import base64
import itertools
import struct

import amqp10_wire
import amqp_wire
import mqtt_wire
import stomp_wire
import stream_wire
from amqp10_wire import Composite, Described, Sym
from trial import check, require

BATCH, PREFETCH, FRAME_BYTES = 100, 500, 100_000
DELIVER, ACK, NACK, RETURN = (struct.pack(">HH", 60, method) for method in (60, 80, 120, 50))


def batches(items, size=BATCH):
    return [items[first:first + size] for first in range(0, len(items), size)]


def method(name, **fields):
    return amqp_wire.frame(amqp_wire.METHOD, 1, amqp_wire.method_payload(name, **fields))


def message(exchange, key, body, properties=None, mandatory=False):
    """A persistent message of AMQP 0-9-1, unless the properties say otherwise."""
    header = amqp_wire.header_payload(len(body), {"delivery_mode": 2, **(properties or {})})
    return b"".join([method("basic.publish", exchange=exchange, routing_key=key, mandatory=mandatory),
                     amqp_wire.frame(amqp_wire.CONTENT_HEADER, 1, header),
                     *(amqp_wire.frame(amqp_wire.BODY, 1, part) for part in batches(body, FRAME_BYTES))])


def ack_together(deliveries):
    return method("basic.ack", delivery_tag=deliveries[-1][0], multiple=True)


class Amqp:
    def __init__(self, trial, **options):
        self.channel = trial.new_channel(**options)
        self.connection = self.channel.conn
        self.channel.confirm()
        self.sent = self.settled_up_to = self.refused = self.returned = 0
        self.unconfirmed = set()

    def encode(self, queue, bodies, value=None):
        properties = value and {"headers": {"x-stream-filter-value": value}}
        return [message("", queue, body, properties) for body in bodies]

    def send(self, messages, refused=0, returned=0):
        self.refused = self.returned = 0
        for batch in batches(messages):
            self.connection.send(b"".join(batch))
            self.unconfirmed.update(range(self.sent + 1, self.sent + len(batch) + 1))
            self.sent += len(batch)
            self._await_confirms(PREFETCH)
        self._await_confirms(0)
        check((self.refused, self.returned), (refused, returned), "refused and returned messages")

    def _await_confirms(self, most_open):
        while len(self.unconfirmed) > most_open:
            kind, _, payload = self.connection.recv_frame()
            if kind != amqp_wire.METHOD:
                continue
            if payload[:4] == RETURN:
                self.returned += 1
            elif payload[:4] in (ACK, NACK):
                tag, flags = struct.unpack_from(">QB", payload, 4)
                first = self.settled_up_to if flags & 1 else tag
                tags = self.unconfirmed.intersection(range(first, tag + 1))
                self.unconfirmed -= tags
                self.refused += len(tags) * (payload[:4] == NACK)
                self.settled_up_to = tag if flags & 1 else self.settled_up_to
            else:
                raise AssertionError(f"{amqp_wire.decode_method(payload)} instead of a confirm")

    def subscribe(self, queue, arguments=None, no_ack=False, prefetch=PREFETCH):
        self.channel.qos(prefetch)
        self.channel.send("basic.consume", queue=queue, consumer_tag=queue, no_ack=no_ack, nowait=True,
                          arguments=arguments or {})

    def receive(self, awaited, settle=ack_together):
        """`settle` makes the answer to a list of pairs of a delivery tag and the flag `redelivered`."""
        deliveries = []
        while awaited:
            payload = self.connection.recv_frame().payload
            if payload[:4] != DELIVER:
                raise AssertionError(f"{amqp_wire.decode_method(payload)} instead of a delivery")
            deliveries.append(struct.unpack_from(">Q?", payload, 5 + payload[4]))
            size, body = struct.unpack_from(">Q", self.connection.recv_frame().payload, 4)[0], b""
            while len(body) < size:
                body += self.connection.recv_frame().payload
            awaited.strike(body)
            if settle and (len(deliveries) == BATCH or not self.connection.buffer or not awaited):
                self.connection.send(settle(deliveries))
                deliveries = []

    def read(self, queue, awaited, offset=None, value=None, settle=ack_together):
        stream = {"x-stream-offset": offset, "x-stream-filter": value}
        self.subscribe(queue, {key: given for key, given in stream.items() if given is not None}, not settle)
        self.receive(awaited, settle)
        self.channel.cancel(queue)
        self.channel.inbox.clear()

    def close(self):
        self.connection.close()


class Amqp10:
    """One client either sends or reads."""

    READER = 0  # The handle is reused, because RabbitMQ allows only 256 in a session.

    def __init__(self, trial):
        self.wire, self.senders = amqp10_wire.Client(trial.socket("amqp")), {}
        trial.callback(self.wire.shut)
        self.wire.start(trial.vhost, window=2**30)
        self.credit_limits, self.counts = {}, {}

    def encode(self, queue, bodies, value=None, **sections):
        if queue not in self.senders:
            self.senders[queue] = handle = self.wire.attach(False, f"/queues/{queue}").handle
            self.credit_limits[handle] = self.counts[handle] = 0
        annotations = value and {"x-stream-filter-value": value}
        return [self._transfer(self.senders[queue],
                               amqp10_wire.message(body, {"durable": True}, None, annotations, **sections))
                for body in bodies]

    def _transfer(self, handle, payload):
        number, parts = next(self.wire.ids), batches(payload, FRAME_BYTES)
        return handle, [amqp10_wire.frame(Composite(
            "transfer", handle=handle, delivery_id=number, delivery_tag=b"%d" % number, message_format=0,
            settled=False, more=place < len(parts)), 0, part) for place, part in enumerate(parts, 1)]

    def send(self, transfers):
        """Requires: all transfers are for one queue."""
        handle, done, unsettled = transfers[0][0], 0, 0
        while done < len(transfers) or unsettled:
            credit = self.credit_limits[handle] - self.counts[handle]
            if batch := transfers[done:done + max(0, min(credit, BATCH, PREFETCH - unsettled))]:
                frames = [frame for _, parts in batch for frame in parts]
                self.wire.sock.sendall(b"".join(frames))
                self.wire.sent += len(frames)
                self.counts[handle] += len(batch)
                done, unsettled = done + len(batch), unsettled + len(batch)
            else:
                unsettled -= self._take_answer()

    def _take_answer(self):
        """Returns the number of messages that the next frame accepts."""
        got = self.wire.early.pop(0) if self.wire.early else self.wire.read_frame()
        if got and got.kind == "disposition":
            check(got.state.kind, "accepted", "the outcome")
            return (got.first if got.last is None else got.last) - got.first + 1
        require(not got or got.kind in ("flow", "transfer"), f"{got} is an answer to a transfer")
        if got and got.kind == "flow" and got.handle is not None:
            self.credit_limits[got.handle] = (got.delivery_count or 0) + got.link_credit
        return 0

    def read(self, queue, awaited, offset=None, value=None, filters=None):
        given = {"rabbitmq:stream-offset-spec": None if offset is None else amqp10_wire.ULong(offset),
                 "rabbitmq:stream-filter": value, **(filters or {})}
        named = {"sql-filter" if name == "amqp:sql-filter" else name: Described(Sym(name), content)
                 for name, content in given.items() if content is not None}
        handle = self.wire.receiver(f"/queues/{queue}", 0, {"filter": named or None}, handle=self.READER)
        while awaited:
            self.wire.credit(handle, credit := min(PREFETCH, awaited.left))
            got = [self.wire.receive(handle) for _ in range(credit)]
            for one in got:
                awaited.strike(one.data)
            self.wire.send("disposition", role=True, first=got[0].transfer.delivery_id,
                           last=got[-1].transfer.delivery_id, settled=True, state=Composite("accepted"))
        self.wire.detach(handle)
        self.wire.early.clear()

    def close(self):
        self.wire.send("close")
        self.wire.expect("close")
        self.wire.shut()


class Stomp:
    def __init__(self, trial, web=False):
        self.wire, self.ids = stomp_wire.Client(trial.socket("web_stomp" if web else "stomp"), web), 0
        trial.callback(self.wire.shut)
        self.wire.connect(login="guest", passcode="guest", host=trial.vhost)

    def encode(self, queue, bodies, value=None, **headers):
        headers = {"destination": f"/amq/queue/{queue}", "persistent": "true", **headers,
                   **({"x-stream-filter-value": value} if value else {})}
        return [stomp_wire.encode("SEND", {**headers, "content-length": len(body), "receipt": "sent"}, body)
                for body in bodies]

    def send(self, frames):
        for batch in batches(frames):
            self.wire.write(b"".join(batch))
            for _ in batch:
                self.wire.expect("RECEIPT")

    def read(self, queue, awaited, offset=None, value=None):
        self.ids += 1
        stream = {"x-stream-offset": None if offset is None else f"offset={offset}", "x-stream-filter": value}
        self.wire.send("SUBSCRIBE", {"destination": f"/amq/queue/{queue}", "id": self.ids, "ack": "client",
                                     "prefetch-count": 2 * BATCH,
                                     **{key: given for key, given in stream.items() if given}})
        for count in itertools.count(1):
            got = self.wire.expect("MESSAGE")
            awaited.strike(got.body)
            if count % BATCH == 0 or not awaited:
                self.wire.send("ACK", {"id": got["ack"]})
            if not awaited:
                break
        self.wire.call("UNSUBSCRIBE", {"id": self.ids})
        self.wire.early.clear()

    def close(self):
        self.wire.call("DISCONNECT")
        self.wire.shut()


class Stream:
    """With a `reference`, the broker deduplicates. `per_frame` is the size of a publisher's batch."""

    def __init__(self, trial, reference="", per_frame=BATCH):
        self.wire, self.publishers = stream_wire.Client(trial.socket("stream")), {}
        self.reference, self.per_frame, self.ids = reference, per_frame, itertools.count(1)
        trial.callback(self.wire.shut)
        check(self.wire.open(trial.vhost), 1, "the code of Open")

    def encode(self, stream, bodies, value=None):
        if stream not in self.publishers:
            self.publishers[stream] = len(self.publishers)
            check(self.wire.declare(self.publishers[stream], stream, self.reference), 1, "DeclarePublisher")
        before = stream_wire.text(value) if value else b""
        entries = [struct.pack("!Q", next(self.ids)) + before + stream_wire.sized(stream_wire.message(body))
                   for body in bodies]
        return [(len(batch), stream_wire.frame(
            stream_wire.PUBLISH, struct.pack("!BI", self.publishers[stream], len(batch)) + b"".join(batch),
            2 if value else 1)) for batch in batches(entries, self.per_frame)]

    def send(self, frames):
        for window in batches(frames, max(1, PREFETCH // self.per_frame)):
            self.wire.sock.sendall(b"".join(frame for _, frame in window))
            self.wire.confirms(sum(count for count, _ in window))

    def read(self, stream, awaited, offset=0, value=None):
        properties = {"filter.0": value} if value else None
        check(self.wire.subscribe(0, stream, stream_wire.at_offset(offset), 10, properties), 1, "Subscribe")
        while awaited:
            chunk = self.wire.chunk()
            self.wire.credit(0, 1)
            fields = stream_wire.Fields(chunk.data)
            for place in range(chunk.offset, chunk.offset + chunk.entries):
                data = fields.read(fields.take("I"))
                if place >= offset and awaited:
                    awaited.strike(amqp10_wire.Message(data).data)
        check(self.wire.code(stream_wire.UNSUBSCRIBE, b"\0"), 1, "Unsubscribe")
        self.wire.early.clear()

    def close(self):
        check(self.wire.code(stream_wire.CLOSE, struct.pack("!H", 1) + stream_wire.text("")), 1, "Close")
        self.wire.shut()


class Mqtt:
    """A topic takes the place of the queue, and `receive` that of `read`."""

    def __init__(self, trial, qos=1, web=False, client_id=None, version=5, **connect):
        self.wire, self.qos = mqtt_wire.Client(trial.socket("web_mqtt" if web else "mqtt"), version, web), qos
        trial.callback(self.wire.shut)
        self.connack = self.wire.connect(client_id or trial.name(), user=f"{trial.vhost}:guest",
                                         password="guest", **connect)
        check(self.connack.reason, 0, "the reason of CONNACK")

    def encode(self, topic, bodies, **more):
        return [self.wire.publish_packet(topic, body, self.qos, id=next(self.wire.ids), **more)
                for body in bodies]

    def send(self, packets):
        for batch in batches(packets):
            self.wire.write(b"".join(batch))
            if self.qos == 2:
                ids = [self._success(mqtt_wire.PUBREC) for _ in batch]
                self.wire.write(b"".join(self._answer(mqtt_wire.PUBREL, id) for id in ids))
            for _ in batch if self.qos else ():
                self._success(mqtt_wire.PUBACK if self.qos == 1 else mqtt_wire.PUBCOMP)

    def _success(self, kind):
        got = self.wire.expect(kind)
        require(got.reason < 128, "the publish is accepted")
        return got.id

    @staticmethod
    def _answer(kind, id):
        return mqtt_wire.packet(kind, struct.pack("!H", id), 2 if kind == mqtt_wire.PUBREL else 0)

    def subscribe(self, *filters):
        check(self.wire.subscribe(dict.fromkeys(filters, self.qos)), [self.qos] * len(filters), "SUBACK")

    def receive(self, awaited):
        """RabbitMQ sends ten unacknowledged messages at a time, so that is the size of a batch."""
        while awaited:
            got = [self.wire.expect(mqtt_wire.PUBLISH) for _ in range(min(10, awaited.left))]
            for one in got:
                awaited.strike(one.payload)
            if self.qos:
                kind = mqtt_wire.PUBACK if self.qos == 1 else mqtt_wire.PUBREC
                self.wire.write(b"".join(self._answer(kind, one.id) for one in got))
            if self.qos == 2:
                ids = [self._success(mqtt_wire.PUBREL) for _ in got]
                self.wire.write(b"".join(self._answer(mqtt_wire.PUBCOMP, id) for id in ids))

    def close(self):
        self.wire.disconnect()
        self.wire.shut()


class Http:
    """The management API takes one message in a request, and hands out many."""

    def __init__(self, trial):
        self.trial = trial

    def encode(self, queue, bodies):
        return [{"routing_key": queue, "properties": {"delivery_mode": 2}, "payload_encoding": "base64",
                 "payload": base64.b64encode(body).decode()} for body in bodies]

    def send(self, requests):
        for request in requests:
            check(self.trial.api("POST", "/exchanges/{}/amq.default/publish", request), {"routed": True},
                  "the answer")

    def read(self, queue, awaited):
        while awaited:
            got = self.trial.api("POST", f"/queues/{{}}/{queue}/get", {
                "count": min(BATCH, awaited.left), "ackmode": "ack_requeue_false", "encoding": "base64"})
            require(got, "the queue has a message")
            for one in got:
                awaited.strike(base64.b64decode(one["payload"]))

    def close(self):
        pass
