"""Consumers of every kind stay connected to both releases while their queues change between those."""

import pika
import test_stream_protocol_state as stream
from harness import case, eq, until
from protocol_load import PLUGINS
from test_amqp10_failover import amqp10
from test_faults import ALL
from test_hiccups import Subscriber, await_empty_queues, publish
from test_message_groups import Workers, fill
from test_mqtt_failover import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, Device, text
from test_previous_release import previous_programs
from test_stomp_failover import stomp

PREVIOUS, CURRENT, THIRD = ALL
OTHER = {PREVIOUS: CURRENT, CURRENT: PREVIOUS}
MIXED = {"stage": "upgrade", "oracle": False, "joined": False, "start": False, "weight": 20, "env": PLUGINS,
         "table": {"most_nodes_previous": [PREVIOUS, THIRD], "most_nodes_current": [PREVIOUS]}}


def start_mixed_cluster(bed, not_upgraded):
    for name in not_upgraded:
        bed[name].bin = previous_programs()
    bed.start(*ALL)
    for name in (CURRENT, THIRD):
        bed.join(name, PREVIOUS)
    bed.await_votes(*ALL)


def leaders(bed, host):
    """The leader of each replicated queue. The other queues stay on their nodes."""
    rows = bed.rows(host, "list_queues", "name", "durable", "exclusive", "leader")
    return {row["name"]: row.get("leader") for row in rows
            if row.get("durable") is not False and row.get("exclusive") is not True}


def move_leaders(bed, host):
    def led_elsewhere():
        return [queue for queue, node in leaders(bed, host).items() if node != bed[host].node]
    for queue in led_elsewhere():
        until(lambda q=queue: bed.ctl(host, "transfer_leadership", q, bed[host].node, tool="rabbitmq-queues"),
              f"{host} leads {queue}")
    until(lambda: not led_elsewhere(), f"{host} leads all queues", last=led_elsewhere)


def leader_changes(bed):
    """Yields after each planned move of all leaders, and after the death of their last node."""
    bed.await_copies(THIRD)
    for host in (PREVIOUS, CURRENT, PREVIOUS, THIRD):
        move_leaders(bed, host)
        yield
    bed.power_off(THIRD)
    survivors = {bed[PREVIOUS].node, bed[CURRENT].node}
    for host in OTHER:
        until(lambda h=host: set(leaders(bed, h).values()) <= survivors, f"{host} knows the new leaders")
    yield


class Reader:
    """Reads a queue of its own, to which a client of the other release publishes."""

    arguments, flags = {}, {"durable": True}

    def __init__(self, bed, host):
        self.bed, self.host, self.queue = bed, host, f"{type(self).__name__}.{host}"
        self.writer = bed.channel(OTHER[host], confirm=True)
        self.declare()
        self.subscribe()

    def declare(self):
        self.writer.queue_declare(self.queue, arguments=self.arguments, **self.flags)

    def publish(self, body):
        publish(self.writer, self.queue, [body])

    def finish(self):
        self.acknowledge()


class Manual(Reader):
    options = {}

    def subscribe(self):
        self.subscriber, self.seen = Subscriber(self.bed, self.host, self.queue, **self.options), []

    def expect(self, body):
        self.seen.append(body)
        self.subscriber.expect(self.seen)

    def acknowledge(self):
        self.subscriber.acknowledge_all()


class Quorum(Manual):
    arguments = {"x-queue-type": "quorum"}


class Exclusive(Manual):
    options = {"exclusive": True}


class AutoAck(Manual):
    options = {"auto_ack": True}

    def acknowledge(self):
        pass


class NonDurable(Manual):
    """The queue is on the writer's node."""

    flags = {}


class AutoDelete(Manual):
    flags = {"auto_delete": True}

    def finish(self):
        self.subscriber.channel.close()
        until(lambda: {"name": self.queue} not in self.bed.rows(self.host, "list_queues", "name"),
              f"{self.queue} ends with its consumer")


class DurableAutoDelete(AutoDelete):
    flags = {"durable": True, "auto_delete": True}


class ExclusiveQueue(Manual):
    def declare(self):
        owner = self.bed.channel(self.host)
        owner.queue_declare(self.queue, exclusive=True)
        self.options = {"channel": owner}


class DirectReply(AutoAck):
    """The writer learns the address from one request, and sends all its messages there."""

    def subscribe(self):
        reply_to = "amq.rabbitmq.reply-to"
        self.subscriber, self.seen = Subscriber(self.bed, self.host, reply_to, **self.options), []
        self.subscriber.channel.basic_publish("", self.queue, "", pika.BasicProperties(reply_to=reply_to))
        request = until(lambda: self.writer.basic_get(self.queue, auto_ack=True)[1], "the request")
        self.address = request.reply_to

    def publish(self, body):
        self.writer.basic_publish("", self.address, body)


class SingleActive(Manual):
    """The waiting consumer is on the other release, and gets nothing before the active one leaves."""

    arguments = {"x-single-active-consumer": True}

    def subscribe(self):
        super().subscribe()
        self.waiting = Subscriber(self.bed, OTHER[self.host], self.queue)

    def finish(self):
        self.waiting.expect([])
        self.subscriber.channel.close()
        self.waiting.expect(self.seen[-1:])
        self.waiting.acknowledge_all()


class Get(Reader):
    def subscribe(self):
        self.channel = self.bed.channel(self.host)

    def expect(self, body):
        self.held, _, got = self.channel.basic_get(self.queue)
        eq(got, body.encode(), self.queue)

    def acknowledge(self):
        self.channel.basic_ack(self.held.delivery_tag)


class Amqp10(Reader):
    options = {}

    def subscribe(self):
        self.client = amqp10(self.bed, self.host)
        self.link = self.client.receiver(f"/queues/{self.queue}", 100, **self.options)

    def expect(self, body):
        self.held = self.client.receive(self.link)
        eq(self.held.data, body.encode(), self.queue)

    def acknowledge(self):
        self.client.settle(self.held)


class Amqp10AutoAck(Amqp10):
    options = {"snd_settle_mode": 1}

    def acknowledge(self):
        pass


class Stomp(Reader):
    ack = "client"

    def subscribe(self):
        self.client = stomp(self.bed, self.host)
        self.client.call("SUBSCRIBE", {"destination": f"/amq/queue/{self.queue}", "id": "s", "ack": self.ack})

    def expect(self, body):
        self.held = self.client.expect("MESSAGE")
        eq(self.held.body, body.encode(), self.queue)

    def acknowledge(self):
        self.client.send("ACK", {"id": self.held["ack"]})


class StompAutoAck(Stomp):
    ack = "auto"

    def acknowledge(self):
        pass


class Mqtt(Reader):
    qos, clean, share = 1, False, ""

    def declare(self):
        """The subscription makes the queue."""

    def subscribe(self):
        self.topic = self.queue.replace(".", "/")
        self.device = Device(self.bed, self.host, self.queue, clean=self.clean)
        self.device.subscribe(self.share + self.topic, self.qos)
        self.sender = Device(self.bed, OTHER[self.host], f"to-{self.queue}", clean=self.clean)

    def publish(self, body):
        self.sender.publish(self.topic, body)

    def expect(self, body):
        self.held, got = self.device.message()
        eq(got, body, self.queue)

    def acknowledge(self):
        self.device.answer(PUBACK, self.held)


class MqttClean(Mqtt):
    clean = True


class MqttShared(Mqtt):
    share = "$share/workers/"


class MqttQos0(Mqtt):
    qos = 0

    def expect(self, body):
        eq(self.device.expect(PUBLISH), text(self.topic) + body.encode(), self.queue)

    def acknowledge(self):
        pass


class MqttCleanQos0(MqttQos0):
    clean = True


class MqttQos2(Mqtt):
    qos = 2

    def publish(self, body):
        self.sender.begin_publish(self.topic, body, qos=2, number=1)
        self.sender.expect(PUBREC)
        self.sender.answer(PUBREL, 1)
        self.sender.expect(PUBCOMP)

    def acknowledge(self):
        self.device.answer(PUBREC, self.held)
        self.device.expect(PUBREL)
        self.device.answer(PUBCOMP, self.held)


def check_readers(bed, not_upgraded, *kinds):
    """Each consumer holds a message through every change of the leader, and acknowledges it afterwards."""
    start_mixed_cluster(bed, not_upgraded)
    readers = [kind(bed, host) for kind in kinds for host in OTHER]
    for reader in readers:
        reader.publish("first")
        reader.expect("first")
    for number, _ in enumerate(leader_changes(bed)):
        for reader in readers:
            reader.acknowledge()
            reader.publish(f"after change {number}")
            reader.expect(f"after change {number}")
    for reader in readers:
        reader.finish()
    await_empty_queues(bed, CURRENT)


@case(**MIXED)
def test_consumers_keep_their_messages_beside_the_previous_release(bed, not_upgraded):
    check_readers(bed, not_upgraded, Manual, Quorum, Exclusive, AutoAck, SingleActive, Get,
                  Amqp10, Amqp10AutoAck, Stomp, StompAutoAck)


@case(**MIXED)
def test_consumers_keep_their_temporary_queues_beside_the_previous_release(bed, not_upgraded):
    check_readers(bed, not_upgraded, NonDurable, AutoDelete, DurableAutoDelete, ExclusiveQueue, DirectReply)


@case(**MIXED)
def test_mqtt_subscribers_get_each_message_once_beside_the_previous_release(bed, not_upgraded):
    check_readers(bed, not_upgraded, Mqtt, MqttClean, MqttShared, MqttQos0, MqttCleanQos0, MqttQos2)


@case(**MIXED)
def test_stream_readers_keep_their_roles_and_offsets_beside_the_previous_release(bed, not_upgraded):
    start_mixed_cluster(bed, not_upgraded)
    stream.Client(bed, THIRD).create()
    active, waiting, plain, amqp = [], [], [], []
    for host, other in OTHER.items():
        group = {"single-active-consumer": "true", "name": f"active-on-{host}"}
        active.append(stream.Client(bed, host).subscribe(group))
        active[-1].become_active()
        waiting.append(stream.Client(bed, other).subscribe(group))
        plain.append(stream.Client(bed, host).subscribe())
        amqp.append(Subscriber(bed, host, "events", prefetch=100, arguments={"x-stream-offset": "first"}))
    writers, end = [stream.Client(bed, host).declare_publisher() for host in OTHER], 0
    for _ in leader_changes(bed):
        for writer in writers:
            if end:
                eq(writer.tracking(), (end - 1, end - 2), "the id and the offset from the other release")
            writer.publish(range(max(end - 2, 0), end + 5))  # The stream drops the two repeated ids.
            for reader in active + plain:
                reader.reads(end, end + 5)
            end += 5
            writer.store_offset(end - 2)
        for subscriber in amqp:
            subscriber.expect([str(number) for number in range(end)])
    for member in active + waiting:
        eq((member.tracking(), member.early), ((end - 1, end - 2), []), "no role has changed")
    for leaving, successor in zip(active, waiting):
        leaving.close()
        successor.become_active()
        successor.reads(0, end)


@case(**MIXED)
def test_message_groups_keep_their_order_beside_the_previous_release(bed, not_upgraded):
    start_mixed_cluster(bed, not_upgraded)
    bed.channel(PREVIOUS).queue_declare("q", durable=True, arguments={"x-group-by": "header:k"})
    fill(bed.channel(CURRENT), 6)
    workers = Workers(bed, [PREVIOUS, CURRENT])
    workers.expect(0)
    for number, _ in enumerate(leader_changes(bed), 1):
        workers.acknowledge()
        workers.expect(number)
