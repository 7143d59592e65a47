"""MQTT sessions, wills, QoS 2 and retained messages in a cluster whose nodes are killed."""

import socket
import struct

from harness import case, check, eq, shows, sites, until

PLUGIN = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt"}
CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBACK = 2, 3, 4, 5, 6, 7, 9


def text(value):
    return struct.pack(">H", len(value)) + value.encode()


class Device:
    """An MQTT 3.1.1 client that sends each packet only when the test says so."""

    def __init__(self, bed, host, client_id, clean=False, will=None):
        with bed[host].network():
            self.link = socket.create_connection(("127.0.0.1", 1883), timeout=60)
        self.input = self.link.makefile("rb")
        bed.on_end(self.close)
        flags = (2 if clean else 0) | (0x0C if will else 0)
        last_words = text("wills") + text(will) if will else b""
        self.send(0x10, text("MQTT") + bytes([4, flags, 0, 0]) + text(client_id) + last_words)
        self.present, code = self.expect(CONNACK)
        eq(code, 0, f"the answer to the CONNECT of {client_id}")

    def close(self):
        self.input.close()
        self.link.close()

    def send(self, first, body=b""):
        size, length = len(body), b""
        while size > 127:
            size, length = size >> 7, length + bytes([size & 127 | 128])
        self.link.sendall(bytes([first]) + length + bytes([size]) + body)

    def expect(self, kind):
        first = self.input.read(1)
        check(first, "the connection was closed")
        size = shift = 0
        while (byte := self.input.read(1)[0]) > 127:
            size, shift = size | (byte & 127) << shift, shift + 7
        self.flags, body = first[0] & 15, self.input.read(size | byte << shift)
        eq(first[0] >> 4, kind, f"the type of the packet {body!r}")
        return body

    def subscribe(self, topic_filter, qos):
        self.send(0x82, b"\0\1" + text(topic_filter) + bytes([qos]))
        eq(self.expect(SUBACK)[2], qos)
        return self

    def begin_publish(self, topic, body, qos=1, number=1, retain=False):
        self.send(0x30 | qos << 1 | retain, text(topic) + struct.pack(">H", number) + body.encode())

    def publish(self, topic, body, retain=False):
        self.begin_publish(topic, body, retain=retain)
        self.expect(PUBACK)

    def answer(self, kind, number):
        self.send(kind << 4 | (2 if kind == PUBREL else 0), struct.pack(">H", number))

    def message(self):
        """The packet id and the body of a delivery with QoS 1 or 2."""
        body = self.expect(PUBLISH)
        behind_topic = 2 + struct.unpack_from(">H", body)[0]
        return struct.unpack_from(">H", body, behind_topic)[0], body[behind_topic + 2:].decode()

    def take(self):
        number, body = self.message()
        self.answer(PUBACK, number)
        return body


def await_all_copies(bed):
    until(lambda: bed.status("n3")["can_lose"]["queues"] == 1, "all copies vote", 60)


def retained(bed, host, *topic_filter):
    return [row["topic"] for row in bed.rows(host, "list_retained_messages", *topic_filter)]


@case(oracle=False, weight=8, env=PLUGIN, table={"that leads its queue": "n1", "that leads none": "n3"})
def test_a_session_is_resumed_after_the_death_of_a_node(bed, dies):
    Device(bed, "n1", "sensor").subscribe("orders/#", 1).close()
    await_all_copies(bed)
    device, sender = Device(bed, dies, "sensor"), Device(bed, "n2", "sender", clean=True)
    for number in range(4):
        sender.publish("orders/a.b", f"m{number}")
    held = [device.message() for _ in range(4)]
    bed[dies].kill()
    sender.publish("orders/a.b", "later")
    back = Device(bed, "n2", "sensor")
    eq(back.present, 1)
    for delivery in held:
        eq((back.message(), back.flags), (delivery, 0b1010), "the delivery, with DUP and QoS 1")
    eq(back.take(), "later")
    shows(bed.ctl("n2", "list_mqtt_sessions").text, r"^sensor\s+true\s+rabbit@n2\s")


@case(oracle=False, weight=15, env=PLUGIN)
def test_wills_of_a_dead_node_go_out_once_unless_the_device_is_back(bed):
    watcher = Device(bed, "n2", "watcher", clean=True).subscribe("wills", 1)
    moved = Device(bed, "n2", "moved", clean=True, will="taken over")
    Device(bed, "n3", "moved", clean=True)
    eq((moved.input.read(1), watcher.take()), (b"", "taken over"))
    names = [f"device{number}" for number in range(200)]
    for number, name in enumerate(names):
        Device(bed, "n1", name, clean=number % 4 < 2, will=name)
    bed["n1"].kill()
    back = names[:6]
    for name in back:
        Device(bed, "n3", name, clean=True)
    eq(sorted(watcher.take() for _ in names[len(back):]), sorted(names[len(back):]))
    bed.start("n1")
    until(lambda: not any(row["will_topic"] for row in bed.rows("n1", "list_mqtt_sessions")), "no wills")
    Device(bed, "n1", "last", clean=True).publish("wills", "the end")
    eq(watcher.take(), "the end")


@case(oracle=False, weight=20, env=PLUGIN)
def test_qos_2_gives_one_copy_when_the_node_dies_at_each_step(bed):
    Device(bed, "n3", "reader").subscribe("exact", 2).close()

    def kill_and_return(client_id):
        bed["n1"].kill()
        return Device(bed, "n2", client_id)

    def restart():
        bed.start("n1")
        await_all_copies(bed)

    await_all_copies(bed)
    for step in ("PUBLISH", "PUBREC", "PUBREL"):
        sender = Device(bed, "n1", "sender")
        sender.begin_publish("exact", step, qos=2, number=7)
        if step != "PUBLISH":
            sender.expect(PUBREC)
        if step == "PUBREL":
            sender.answer(PUBREL, 7)
        sender = kill_and_return("sender")
        if step != "PUBREL":
            sender.begin_publish("exact", step, qos=2, number=7)
            sender.expect(PUBREC)
        sender.answer(PUBREL, 7)
        sender.expect(PUBCOMP)
        restart()
    Device(bed, "n3", "other", clean=True).publish("exact", "the end")

    reader = Device(bed, "n1", "reader")
    first = [reader.message() for _ in range(4)]
    eq([body for _, body in first], ["PUBLISH", "PUBREC", "PUBREL", "the end"])
    for number, _ in first[:2]:
        reader.answer(PUBREC, number)
        reader.expect(PUBREL)
    reader = kill_and_return("reader")
    eq([reader.expect(PUBREL) for _ in range(2)], [struct.pack(">H", number) for number, _ in first[:2]])
    eq([reader.message() for _ in range(2)], first[2:], "a released message is not sent again")


@case(oracle=False, weight=10, env=PLUGIN)
def test_retained_messages_survive_a_node_and_a_restart_of_all(bed):
    sender = Device(bed, "n1", "sender")
    for topic in ("r/a", "r/b.c", "r/d/e", "$x/y"):
        sender.publish(topic, topic, retain=True)
    bed["n1"].kill()
    reader = Device(bed, "n2", "reader", clean=True).subscribe("r/+", 1)
    eq([reader.take(), reader.take(), reader.flags], ["r/a", "r/b.c", 0b0011])
    bed.power_off("n2", "n3")
    bed.start("n1", "n2", "n3")
    eq(Device(bed, "n3", "sender").present, 1)
    eq(retained(bed, "n1"), ["$x/y", "r/a", "r/b.c", "r/d/e"])
    shows(bed.ctl("n1", "clear_retained_messages", "r/#/e", code=None).text, "not an MQTT topic filter")
    bed.ctl("n1", "clear_retained_messages", "r/+")
    eq((retained(bed, "n2"), retained(bed, "n2", "#")), (["$x/y", "r/d/e"], ["r/d/e"]))


@case(oracle=False, weight=12, env=PLUGIN)
def test_deliveries_in_flight_survive_a_node_and_a_restart_of_all(bed):
    sender, topics = Device(bed, "n2", "sender", clean=True), [f"r/{number:02}" for number in range(12)]

    def publish(topic, body, retain=False):
        sender.begin_publish(topic, body, qos=2, retain=retain)
        sender.expect(PUBREC)
        sender.answer(PUBREL, 1)
        sender.expect(PUBCOMP)

    for topic in topics:
        publish(topic, topic, retain=True)
    device = Device(bed, "n1", "device").subscribe("$share/g/work", 2)
    await_all_copies(bed)
    publish("work", "job")
    held = [device.message()]
    device.subscribe("r/+", 2)
    held += [device.message() for _ in range(9)]
    eq([body for _, body in held], ["job", *topics[:9]])
    Device(bed, "n2", "other").subscribe("$share/g/work", 2).close()

    def resume(host):
        back = Device(bed, host, "device")
        eq([(back.message(), back.flags) for _ in held], list(zip(held, [0b1100] + [0b1101] * 9)),
           "the deliveries, with DUP, QoS 2 and the retain flag")
        return back

    bed["n1"].kill()
    resume("n2")
    bed.power_off("n2", "n3")
    bed.start("n1", "n2", "n3")
    bed.await_leaders("n1", "n3")
    other = Device(bed, "n3", "other")
    Device(bed, "n3", "last", clean=True).publish("work", "next")
    eq(other.take(), "next", "the job stays with its member")
    device = resume("n1")
    for (number, _), topic in zip(held, topics[9:]):
        device.answer(PUBREC, number)
        device.expect(PUBREL)
        device.answer(PUBCOMP, number)
        eq((device.message()[1], device.flags), (topic, 0b0101), "the remaining retained messages")


def fill(bed):
    Device(bed, "n1", "sensor").subscribe("orders", 1).close()
    sender = Device(bed, "n1", "sender")
    sender.publish("orders", "waiting")
    for number in range(300):
        sender.begin_publish(f"state/{number}", "on", number=number + 1, retain=True)
    for _ in range(300):
        sender.expect(PUBACK)


def has_all(bed, host):
    eq(Device(bed, host, "sender").present, 1, "a session without subscriptions")
    eq(Device(bed, host, "sensor").take(), "waiting")
    eq(len(retained(bed, host)), 300)
    eq(Device(bed, host, "reader", clean=True).subscribe("state/299", 1).take(), "on")


@case(1, second_site=1, oracle=False, weight=5, env=PLUGIN)
def test_a_backup_has_sessions_and_retained_messages(bed):
    fill(bed)
    bed.ctl("n1", "backup", "create", "/var/lib/rabbitmq/all.bak")
    (bed["s1"].lib / "all.bak").write_bytes((bed["n1"].lib / "all.bak").read_bytes())
    bed.ctl("s1", "backup", "restore", "/var/lib/rabbitmq/all.bak")
    has_all(bed, "s1")


@case(1, second_site=1, oracle=False, weight=5, env=PLUGIN)
def test_a_standby_has_sessions_and_retained_messages(bed):
    fill(bed)
    Device(bed, "n1", "other", clean=True).publish("state/gone", "on", retain=True)
    sites.follow(bed["s1"], [bed["n1"]])
    bed.ctl("n1", "clear_retained_messages", "state/gone")
    bed.ctl("s1", "standby", "wait")
    bed["n1"].kill()
    bed.ctl("s1", "standby", "promote")
    has_all(bed, "s1")
