"""The conversion between AMQP 1.0 and MQTT 5, and requests with replies across both."""

import uuid

from amqp10_wire import Byte, Described, Sym, Timestamp, ULong, connect, message
from harness import case, eq
from mqtt_site import Site
from node import free_port

ID = uuid.UUID("550e8400-e29b-41d4-a716-446655440000")
OWN = dict(oracle=False, reason="Warren converts more than RabbitMQ 4.2 does")


class Peers:
    """An MQTT device that subscribes to down/#, and an AMQP 1.0 service with a queue for up.#."""

    def __init__(self, env, arguments=None, node=None, exchange="amq.topic"):
        site = self.site = Site(env, node=node)
        self.ch = env.ch(vhost=site.vhost, port=site.node.port)
        if exchange != "amq.topic":
            self.ch.exchange(exchange, "topic")
        self.ch.declare("up", arguments or {}, durable=True)
        self.ch.bind("up", exchange, "up.#")
        self.device = site.client(filters={"down/#": 1})
        self.service = connect(env, site.node).start(site.vhost)
        self.relay = self.service.sender(None)
        self.inbox = self.service.receiver("/queues/up")

    def up(self, **props):
        eq(self.device.publish("up/x", b"payload", props=props), 0)
        return self.service.receive(self.inbox)

    def down(self, data=b"payload", properties=None, **sections):
        properties = {"to": "/exchanges/amq.topic/down.x", **(properties or {})}
        payload = message(data, properties=properties, **sections)
        eq(self.service.publish(self.relay, payload).kind, "accepted")
        return self.device.message()

    def reply(self, asked):
        return self.down(b"answer", {"to": asked.properties.reply_to,
                                     "correlation_id": asked.properties.correlation_id})


@case("plain_mqtt", oracle=4)
def test_a_service_answers_a_device(env):
    peers = Peers(env)
    for data, seen in ((b"\xff\0", b"\xff\0"), (b"text", b"text"), (b"", b""), (b"l" * 300, b"l" * 300),
                       (ID.urn.encode(), ID)):
        asked = peers.up(response_topic="down/é 1%", correlation=data)
        eq([asked.properties.reply_to, asked.properties.correlation_id],
           ["/exchanges/amq.topic/down.%C3%A9%201%25", seen])
        got = peers.reply(asked)
        eq([got.topic, got.payload, got.props], ["down/é 1%", b"answer", {"correlation": data}])


@case("plain_mqtt", oracle=4)
def test_a_device_answers_a_service(env):
    peers = Peers(env)
    for sent, data, returned in ((ID, ID.urn.encode(), ID), (b"\xff", b"\xff", b"\xff"),
                                 ("text", b"text", b"text"), (ULong(7), b"7", b"7")):
        asked = peers.down(properties={"reply_to": "/exchanges/amq.topic/up.a%20b", "correlation_id": sent})
        eq(asked.props, {"response_topic": "up/a b", "correlation": data})
        peers.device.publish(asked.props["response_topic"], b"answer", props={"correlation": data})
        eq(peers.service.receive(peers.inbox).properties.correlation_id, returned)
    for address in ("/queues/up", "/exchanges/amq.direct/a", "/exchanges/amq.topic",
                    "/exchanges/amq.topic2/a"):
        eq(peers.down(properties={"reply_to": address}).props, {}, address)


@case("plain_mqtt", oracle=4)
def test_the_properties_of_an_mqtt_message(env):
    peers, long = Peers(env), "l" * 256
    got = peers.up(content_type=long, format=1, expiry=3600, user=[
        ("b", "1"), ("CC", "2"), ("b", "3"), ("x-a", "4"), ("x-a", "5"), ("x-é", "6"), ("é", "7"),
        (long, "8"), ("x-exchange", "9")])
    eq([got.data, got.header.durable, got.properties.content_type], [b"payload", True, long])
    eq(list(got.application.items()), [("b", "1"), ("CC", "2"), ("é", "7"), (long, "8")])
    eq(got.annotations, {"x-a": "4", "x-exchange": "amq.topic", "x-routing-key": "up.x"})
    eq(peers.up(content_type="tëxt").properties.content_type, None)


@case("plain_mqtt", oracle=4)
def test_the_properties_of_an_amqp_message(env):
    peers, long = Peers(env), "l" * 256
    got = peers.down(header={"durable": True, "ttl": 3_600_000},
                     properties={"message_id": b"id", "content_type": long},
                     annotations={"x-a": "1", "x-list": [1]},
                     application={"t": True, "u": ULong(2**64 - 1), "n": Byte(-1), "at": Timestamp(5500),
                                  "s": Sym("é"), "none": None, "list": [1], "bytes": b"\xff",
                                  "x-a": "2", long: "3"})
    eq([got.qos, got.props], [1, {"content_type": long, "user": [
        ("x-a", "1"), ("t", "true"), ("u", str(2**64 - 1)), ("n", "-1"), ("at", "5"), ("s", "é"),
        ("none", ""), ("x-a", "2"), (long, "3")]}])
    got = peers.down(None, {"content_type": "text/plain"}, value="text")
    eq([got.payload, got.props], [message(value="text"), {"content_type": "message/vnd.rabbitmq.amqp"}])


@case("plain_mqtt", oracle=4)
def test_a_stream_filter_sees_the_converted_properties(env):
    peers = Peers(env, {"x-queue-type": "stream"})
    for topic in ("down/a", "down/b"):
        peers.up(response_topic=topic)
    wanted = {Sym("reply-to"): "/exchanges/amq.topic/down.b"}
    link = peers.service.receiver("/queues/up", terminus={"filter": {
        "rabbitmq:stream-offset-spec": "first", "amqp:properties-filter": Described(0x173, wanted)}})
    eq(peers.reply(peers.service.receive(link)).topic, "down/b")


@case("plain_mqtt", **OWN)
def test_the_time_to_live_and_the_headers_of_amqp_091_are_converted_too(env):
    peers = Peers(env)
    got = peers.up(expiry=3600, response_topic="down/a")
    eq([got.header.ttl, got.annotations["x-reply-to-topic"]], [3_600_000, "down.a"])
    got = peers.down(annotations={"x-reply-to-topic": "up.a"}, application={"x-correlation-id": b"\xff"})
    eq([got.props["response_topic"], got.props["correlation"]], ["up/a", b"\xff"])


@case("plain_mqtt", **OWN)
def test_no_value_makes_an_invalid_packet(env):
    peers = Peers(env)
    got = peers.down(properties={"reply_to": "/exchanges/amq.topic/a.%2B.%23",
                                 "correlation_id": b"c" * 70_000},
                     application={"zero": "a\0b", "long": "l" * 70_000, "huge": "h" * 200_000,
                                  "id": ID, "r": 1.5})
    eq(got.props, {"response_topic": "a/_/_",
                   "user": [("id", ID.urn), ("r", "1.5"), ("x-omitted-headers", "1")]})


@case("own", oracle=False, reason="the rule for another MQTT exchange is Warren's own")
def test_a_dead_letter_is_answered_through_the_mqtt_exchange(env):
    node = env.suite.nodes.make("mqtt10", plugins=("rabbitmq_management", "rabbitmq_mqtt"),
                                config=f"mqtt.listeners.tcp.1 = {free_port()}\nmqtt.exchange = devices\n")
    env.undo(node.start().stop)
    peers = Peers(env, {"x-dead-letter-exchange": "amq.fanout"}, node, "devices")
    peers.ch.declare("dead", durable=True)
    peers.ch.bind("dead", "amq.fanout", "")
    peers.service.settle(peers.up(response_topic="down/a"), "rejected")
    asked = peers.service.receive(peers.service.receiver("/queues/dead"))
    eq([asked.properties.reply_to, peers.reply(asked).topic], ["/exchanges/devices/down.a", "down/a"])
    got = peers.down(properties={"to": "/exchanges/devices/down.b", "reply_to": "/exchanges/devices/up.b"})
    eq(got.props, {"response_topic": "up/b"})
