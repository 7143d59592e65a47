"""A fault on a node that has only subscribers stays on that node."""

import pika

from harness import case, eq, until
from test_amqp10_failover import amqp10, durable
from test_mqtt_failover import PUBACK, PUBREC, Device
from test_stomp_failover import stomp

PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt,rabbitmq_stomp"}
FAULTS = {
    "dies": (lambda bed: bed["n3"].kill(), None),
    "hangs": (lambda bed: bed["n3"].pause(), lambda bed: bed["n3"].resume()),
    "is_cut_off": (lambda bed: bed.cut("n3"), lambda bed: bed.heal()),
}


def subscribe_on_n3(bed):
    """Returns the channel that owns the exclusive queue "named"."""
    for qos in (0, 1):
        Device(bed, "n3", f"dashboard{qos}", clean=True).subscribe("#", qos)
    stomp(bed, "n3").call("SUBSCRIBE", {"destination": "/topic/#", "id": "all"})
    channel = bed.channel("n3")
    for name in ("", "named"):
        channel.queue_bind(channel.queue_declare(name, exclusive=True).method.queue, "amq.topic", "#")
    return channel


@case(oracle=False, weight=8, env=PLUGINS, table=FAULTS, long={"is_cut_off"}, steady=False)
def test_publishers_of_each_protocol_go_on_when_a_node_with_subscribers(bed, fault):
    begin, end = fault
    owner = subscribe_on_n3(bed)
    healthy = bed.channel("n1")
    healthy.queue_declare("healthy", exclusive=True)
    healthy.queue_bind("healthy", "amq.topic", "#")
    sensor, exact = Device(bed, "n2", "sensor", clean=True, will="gone"), Device(bed, "n2", "exact")
    channel, by_stomp, by_amqp10 = bed.channel("n2", confirm=True), stomp(bed, "n2"), amqp10(bed, "n2")
    link = by_amqp10.sender("/exchanges/amq.topic/readings")
    sent = []

    def body(protocol):
        sent.append(f"{protocol} {len(sent)}")
        return sent[-1]

    begin(bed)
    for number in (1, 2):  # before and after n2 has given n3 up
        sensor.begin_publish("readings", body("QoS 1"))
        exact.begin_publish("readings", body("QoS 2"), qos=2, number=number)
        by_stomp.send("SEND", {"destination": "/topic/readings", "receipt": "sent"}, body("STOMP").encode())
        transfer = by_amqp10.transfer(link, durable(body("AMQP 1.0").encode()))
        channel.basic_publish("amq.topic", "readings", body("AMQP"), pika.BasicProperties(delivery_mode=2))
        sensor.expect(PUBACK)
        exact.expect(PUBREC)
        by_stomp.expect("RECEIPT")
        eq(by_amqp10.expect("disposition", first=transfer).state.kind, "accepted")

    def expect_all(reader, queue):
        got = [until(lambda: reader.basic_get(queue, auto_ack=True)[2], f"a message of {queue}")
               for _ in sent]
        eq(sorted(each.decode() for each in got), sorted(sent), queue)
        eq(reader.basic_get(queue)[2], None, f"a will or a duplicate in {queue}")

    expect_all(healthy, "healthy")
    if end:
        end(bed)
        expect_all(owner, "named")
