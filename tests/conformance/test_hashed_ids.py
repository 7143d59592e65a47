"""A consistent hash exchange hashes the ids of MQTT 5 and AMQP 1.0 as they were sent."""

import uuid

from amqp10_wire import ULong, connect, message
from harness import case, eq, until
from mqtt_site import rule
from test_amqp10_messages import NEW

IDS = [f"customer-{n}".encode() for n in range(8)]
# The places of the queues that RabbitMQ 4.2.5 chooses for these bytes.
PLACES = [2, 3, 2, 1, 3, 0, 0, 1]


class Ring:
    """An exchange with four queues. The body of each message is its number."""

    def __init__(self, channel, name, hashed):
        self.channel, self.name = channel, name
        channel.exchange(name, "x-consistent-hash", arguments={"hash-property": hashed}, auto_delete=True)
        self.queues = [channel.declare(exclusive=True).queue for _ in range(4)]
        for queue in self.queues:
            channel.bind(queue, name, "1")

    def places(self, count):
        found = {}

        def has_all():
            for place, queue in enumerate(self.queues):
                while got := self.channel.get(queue, no_ack=True):
                    found[int(got.body)] = place
            return len(found) == count
        until(has_all, "the messages")
        return [found[number] for number in range(count)]


@case(**NEW, table={name: name for name in ("message_id", "correlation_id")})
def test_the_ids_of_amqp_1_0_are_hashed_by_their_values(env, hashed):
    ring, client = Ring(env.ch(), env.name(), hashed), connect(env).start()
    sender = client.sender(f"/exchanges/{ring.name}")

    def places(ids):
        for number, one in enumerate(ids):
            client.publish(sender, message(b"%d" % number, properties={hashed: one}))
        return ring.places(len(ids))
    eq(places(IDS), PLACES)
    padded = [one.ljust(16, b"\xff") for one in IDS]
    eq(places([uuid.UUID(bytes=one) for one in padded]), places(padded))
    eq(len(set(places([ULong(number) for number in range(40)]))), 4)


@rule()
def test_the_binary_correlation_data_of_mqtt_are_spread(site):
    channel = site.env.ch(vhost=site.vhost, port=site.node.port)
    ring, client = Ring(channel, "requests", "correlation_id"), site.client()
    channel.xbind("requests", "amq.topic", "#")
    for number in range(40):
        client.publish("a", str(number), props={"correlation": bytes([255, number])})
    eq(len(set(ring.places(40))), 4)
