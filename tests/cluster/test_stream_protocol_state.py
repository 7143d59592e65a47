"""Publishing ids, stored offsets and consumer groups of the stream protocol when nodes fail."""

import socket
import struct
import zlib

from harness import case, check, eq, sites, until
from timers import SHORT_OUTAGE_WAIT

PLUGIN = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_stream"}
CONFIRM, DELIVER, TUNE, CONSUMER_UPDATE, ANSWER = 3, 8, 20, 26, 0x8000
FIRST = struct.pack(">H", 1)


def text(value):
    return struct.pack(">H", len(value)) + value.encode()


def table(pairs):
    return struct.pack(">I", len(pairs)) + b"".join(text(key) + text(pairs[key]) for key in pairs)


def entry(number):
    """An AMQP 1.0 message whose data section is the number as text."""
    body = str(number).encode()
    return struct.pack(">I", 5 + len(body)) + b"\x00\x53\x75\xa0" + bytes([len(body)]) + body


class Client:
    """A connection of the stream protocol with one publisher and one subscription of "events"."""

    def __init__(self, bed, host):
        with bed[host].network():
            self.link = socket.create_connection(("127.0.0.1", 5552), timeout=60)
        self.input, self.early = self.link.makefile("rb"), []
        bed.on_end(self.close)
        self.call(17, table({}))
        self.call(18)
        login = b"\0guest\0guest"
        self.call(19, text("PLAIN") + struct.pack(">I", len(login)) + login)
        self.send(TUNE, self.expect(TUNE)[:4] + bytes(4))
        self.call(21, text("/"))

    def close(self):
        self.input.close()
        self.link.close()

    def send(self, key, body):
        self.link.sendall(struct.pack(">IHH", len(body) + 4, key, 1) + body)

    def expect(self, key):
        while not any(found == key for found, _ in self.early):
            size = self.input.read(4)
            check(size, "the connection was closed")
            frame = self.input.read(struct.unpack(">I", size)[0])
            self.early.append((struct.unpack_from(">H", frame)[0], frame[4:]))
        return self.early.pop([found for found, _ in self.early].index(key))[1]

    def call(self, key, body=b""):
        self.send(key, bytes(4) + body)
        answer = self.expect(key | ANSWER)
        eq(struct.unpack_from(">H", answer, 4)[0], 1, f"the code of the answer to command {key}")
        return answer[6:]

    def create(self):
        self.call(13, text("events") + table({"queue-leader-locator": "client-local"}))
        return self

    def declare_publisher(self):
        self.call(1, b"\1" + text("writer") + text("events"))
        return self

    def begin_publish(self, ids):
        entries = b"".join(struct.pack(">Q", number) + entry(number) for number in ids)
        self.send(2, struct.pack(">BI", 1, len(ids)) + entries)

    def await_confirms(self, count):
        while count > 0:
            count -= struct.unpack_from(">I", self.expect(CONFIRM), 1)[0]

    def publish(self, ids):
        self.begin_publish(ids)
        self.await_confirms(len(ids))

    def store_offset(self, offset):
        self.send(10, text("reader") + text("events") + struct.pack(">Q", offset))
        eq(self.tracking()[1], offset)

    def tracking(self):
        """The highest publishing id and the stored offset."""
        return tuple(struct.unpack(">Q", self.call(key, text(reference) + text("events")))[0]
                     for key, reference in ((5, "writer"), (11, "reader")))

    def subscribe(self, properties=None):
        self.call(7, b"\1" + text("events") + FIRST + struct.pack(">H", 1000) + table(properties or {}))
        return self

    def become_active(self):
        update = self.expect(CONSUMER_UPDATE)
        eq(update[5], 1, "active")
        self.send(CONSUMER_UPDATE | ANSWER, update[:4] + struct.pack(">H", 1) + FIRST)

    def reads(self, first, end):
        """The next chunks have exactly the messages from `first` to `end`, at these offsets."""
        while first < end:
            chunk = self.expect(DELIVER)[1:]
            records, _, _, offset, crc = struct.unpack_from(">IqQQI", chunk, 4)
            data = chunk[48:]
            eq((offset, crc), (first, zlib.crc32(data)))
            eq(data, b"".join(entry(number) for number in range(first, first + records)))
            first += records
        eq(first, end)


def read_with_amqp(bed, host, count):
    channel, found = bed.channel(host), []
    channel.basic_qos(prefetch_count=count)
    for method, _, body in channel.consume("events", arguments={"x-stream-offset": "first"},
                                           inactivity_timeout=60):
        check(method, f"only {len(found)} messages came")
        found.append((method.exchange, method.routing_key, int(body)))
        if len(found) == count:
            break
    channel.connection.close()
    return found


@case(oracle=False, weight=10, env=PLUGIN)
def test_clients_go_on_after_the_death_of_the_leader(bed):
    group = {"single-active-consumer": "true", "name": "group"}
    Client(bed, "n1").create()
    until(lambda: all(bed.rows(host, "list_queues", "name") for host in ("n2", "n3")), "the stream")
    until(lambda: bed.status("n3")["can_lose"]["queues"] == 1, "all copies vote", 60)
    writer = Client(bed, "n2").declare_publisher()
    active = Client(bed, "n3").subscribe(group)
    active.become_active()
    waiting = Client(bed, "n2").subscribe(group)
    writer.publish(range(10))
    writer.store_offset(7)
    for first in range(10, 200, 10):
        writer.begin_publish(range(first, first + 10))
    bed["n1"].kill()
    writer.await_confirms(190)
    Client(bed, "n3").declare_publisher().publish(range(190, 210))
    active.reads(0, 210)
    eq(waiting.tracking(), (209, 7))
    eq((active.tracking(), active.early, waiting.early), ((209, 7), [], []), "no role has changed")
    active.close()
    waiting.become_active()
    waiting.reads(0, 210)

    for host in ("n2", "n3"):
        bed[host].kill()
    bed.start("n1", "n2", "n3")
    until(lambda: bed.status("n1")["can_lose"]["queues"] == 1, "all copies are back", 60)
    bed.await_leaders("n1")
    eq(Client(bed, "n1").tracking(), (209, 7))
    eq(read_with_amqp(bed, "n1", 210), [("", "events", number) for number in range(210)])


@case(2, oracle=False, weight=5, env=PLUGIN, conf=SHORT_OUTAGE_WAIT)
def test_offsets_for_an_unavailable_stream_are_reported_once(bed):
    Client(bed, "n1").call(13, text("events") + table({"queue-leader-locator": "client-local",
                                                       "initial-cluster-size": "1"}))
    until(lambda: bed.rows("n2", "list_queues", "name"), "the stream")
    client = Client(bed, "n2")
    client.store_offset(1)
    bed["n1"].kill()
    for offset in (2, 3):
        client.send(10, text("reader") + text("events") + struct.pack(">Q", offset))
    client.send(11, bytes(4) + text("reader") + text("events"))
    client.expect(11 | ANSWER)  # The query ends after both offsets.
    line = "no offset was stored for stream 'events': the stream has no leader"
    until(lambda: line in bed["n2"].tail(200000), "the warning", 60)
    eq(bed["n2"].tail(200000).count(line), 1)


def fill(bed):
    client = Client(bed, "n1").create().declare_publisher()
    client.publish(range(5))
    client.publish(range(5, 10))
    client.store_offset(3)
    return client


def listens(bed, host):
    with bed[host].network(), socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", 5552)) == 0


def has_all(bed, host, offset):
    until(lambda: listens(bed, host), "the port of the stream protocol", 60)
    client = Client(bed, host).declare_publisher()
    eq(client.tracking(), (9, offset))
    client.publish(range(8, 12))
    client.subscribe().reads(0, 12)


@case(1, second_site=1, oracle=False, weight=5, env=PLUGIN)
def test_a_backup_has_entries_ids_and_offsets(bed):
    fill(bed)
    bed.ctl("n1", "backup", "create", "/var/lib/rabbitmq/all.bak")
    (bed["s1"].lib / "all.bak").write_bytes((bed["n1"].lib / "all.bak").read_bytes())
    bed.ctl("s1", "backup", "restore", "/var/lib/rabbitmq/all.bak")
    has_all(bed, "s1", 3)


@case(1, second_site=1, oracle=False, weight=5, env=PLUGIN)
def test_a_standby_has_entries_ids_and_offsets(bed):
    client = fill(bed)
    sites.follow(bed["s1"], [bed["n1"]])
    bed.ctl("s1", "standby", "wait")
    client.store_offset(6)
    bed.ctl("s1", "standby", "wait")
    bed["n1"].kill()
    bed.ctl("s1", "standby", "promote")
    has_all(bed, "s1", 6)
