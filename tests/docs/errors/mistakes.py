"""Each function yields the errors of one section of docs/develop/errors.md, in the order of its rows."""

import socket

import proton.utils

import amqp_wire
import mqtt_wire
import node
import stomp_wire
import stream_wire
from harness import until

QUORUM, STREAM = {"x-queue-type": "quorum"}, {"x-queue-type": "stream"}


class Site:
    """A node with all protocols, and a second node that joins it for the outages."""

    def __init__(self, folder):
        self.ports = {protocol: node.free_port() for protocol in ("mqtt", "stomp", "stream")}
        config = "max_message_size = 1048576\nwarren.outage_wait = 500\n" + "".join(
            f"{protocol}.listeners.tcp.1 = 127.0.0.1:{port}\n" for protocol, port in self.ports.items())
        plugins = [f"rabbitmq_{name}" for name in ("management", *self.ports)]
        self.node = node.Node("warren", "a", folder, config=config, plugins=plugins, steady=True)
        self.other = node.Node("warren", "b", folder, steady=True)

    def start(self):
        self.node.start()
        self.node.ctl("add_user", "kevin", "secret")
        self.node.ctl("set_permissions", "kevin", "^$", "^$", "^$")
        self.node.ctl("add_vhost", "billing")
        channel = self.channel()
        channel.declare("orders", durable=True)
        channel.exchange("shop", "topic", durable=True)

    def stop(self):
        self.other.stop()
        self.node.stop()

    def channel(self, **login):
        return amqp_wire.Connection("127.0.0.1", self.node.port).open(**login).channel()

    def socket(self, protocol):
        return socket.create_connection(("127.0.0.1", self.ports[protocol]))

    def error(self, *steps, **login):
        """Takes the steps on a new channel, and returns the error and the thing that it closes."""
        try:
            channel = self.channel(**login)
            for step in steps:
                step(channel)
            channel.dies(60)
        except amqp_wire.Closed as closed:
            scope = "channel" if isinstance(closed, amqp_wire.ChannelClosed) else "connection"
            return f"{closed.code} {closed.text} | {scope}"


KEVIN = {"user": "kevin", "password": "secret"}


def logins(site):
    yield site.error(password="wrong")
    yield site.error(vhost="biling")
    yield site.error(vhost="billing", **KEVIN)
    site.node.ctl("set_user_limits", "kevin", '{"max-connections": 0}')
    yield site.error(**KEVIN)
    site.node.ctl("clear_user_limits", "kevin", "all")
    yield site.error(lambda c: c.consume("orders"), **KEVIN)
    yield site.error(lambda c: c.publish("", "orders"), **KEVIN)


def declarations(site):
    yield site.error(lambda c: c.declare("orders"))
    yield site.error(lambda c: c.declare("orders", QUORUM, durable=True))
    yield site.error(lambda c: c.exchange("shop", "direct", durable=True))
    yield site.error(lambda c: c.declare("jobs", {"x-message-ttl": "60000"}))
    yield site.error(lambda c: c.declare("jobs", QUORUM))
    yield site.error(lambda c: c.declare("amq.jobs"))
    yield site.error(lambda c: c.bind("orders", ""))
    yield site.error(lambda c: c.exchange("events", "topics"))
    owner = site.channel()
    owner.declare("replies", exclusive=True)
    yield site.error(lambda c: c.declare("replies", exclusive=True))
    owner.confirm()
    owner.publish_confirmed("", "orders")
    yield site.error(lambda c: c.delete("orders", if_empty=True))
    site.node.ctl("set_policy", "keep", "^orders$", '{"protected": true}', "--apply-to", "queues")
    yield site.error(lambda c: c.purge("orders"))
    site.node.ctl("set_vhost_limits", '{"max-queues": 1}')
    yield site.error(lambda c: c.declare("jobs"))
    site.node.ctl("clear_vhost_limits")


def publishing(site):
    yield site.error(lambda c: c.publish("shpo", ""))
    yield site.error(lambda c: c.publish("", "orders", bytes(2_000_000)))
    yield site.error(lambda c: c.publish("", "orders", props={"expiration": "1m"}))
    yield site.error(lambda c: c.publish("", "orders", props={"user_id": "kevin"}))
    yield site.error(lambda c: c.publish("", "orders", props={"reply_to": "amq.rabbitmq.reply-to"}))
    yield site.error(lambda c: c.confirm(), lambda c: c.call("tx.select"))
    yield site.error(lambda c: c.send("basic.publish"), lambda c: c.send("basic.publish"))
    channel = site.channel()
    channel.publish("shop", "unknown", mandatory=True)
    returned = channel.wait("basic.return")
    yield f"{returned.reply_code} {returned.reply_text} | nothing"
    channel.declare("full", {"x-max-length": 1, "x-overflow": "reject-publish"})
    channel.confirm()
    channel.publish_confirmed("", "full")
    yield f"basic.{channel.publish_confirmed('', 'full')} | nothing"
    site.node.ctl("set_vm_memory_high_watermark", "0")
    channel.publish("shop", "unknown")
    reason = channel.conn.expect(0, "connection.blocked").reason
    site.node.ctl("set_vm_memory_high_watermark", "0.4")
    yield f"connection.blocked with {reason} | nothing"


def consuming(site):
    yield site.error(lambda c: c.consume("odrers"))
    yield site.error(lambda c: c.ack(1))
    yield site.error(lambda c: c.declare("slow", {"x-consumer-timeout": 1000}),
                     lambda c: c.publish("", "slow"), lambda c: c.consume("slow"))
    first = site.channel()
    first.declare("mail")
    first.consume("mail", exclusive=True)
    yield site.error(lambda c: c.consume("mail"))
    yield site.error(lambda c: c.consume("orders", "worker"), lambda c: c.consume("orders", "worker"))
    first.declare("history", STREAM, durable=True)
    yield site.error(lambda c: c.consume("history"))
    yield site.error(lambda c: c.get("history"))
    first.declare("accounts", {"x-group-by": "routing-key"}, durable=True)
    yield site.error(lambda c: c.consume("accounts", no_ack=True))
    site.channel().delete("mail")
    yield f"{first.wait('basic.cancel').name} | nothing"


def amqp10(site):
    for login, address in (("guest:guest", "/queues/odrers"), ("kevin:secret", "/queues/orders")):
        connection = proton.utils.BlockingConnection(f"amqp://{login}@127.0.0.1:{site.node.port}", timeout=30)
        link = connection.container.create_receiver(connection.conn, address)
        try:
            connection.wait(lambda: link.remote_condition or link.session.remote_condition)
        except proton.utils.LinkDetached:
            pass
        condition = link.remote_condition or link.session.remote_condition
        yield f"{condition.name} | {condition.description}"
        connection.close()


def mqtt(site):
    for login in ({"user": "kevin", "password": "wrong"}, {**KEVIN, "user": "billing:kevin"}):
        old, new = (mqtt_wire.Client(site.socket("mqtt"), version).connect("device", **login).reason
                    for version in (4, 5))
        yield f"CONNACK {new} ({old} in 3.1.1)"
    first, second = (mqtt_wire.Client(site.socket("mqtt")) for _ in range(2))
    first.connect("device")
    yield f"PUBACK {first.publish('unknown')}"
    second.connect("device", **KEVIN)
    yield f"DISCONNECT {first.expect(mqtt_wire.DISCONNECT).reason}"
    second.publish("forbidden", qos=0)
    yield f"DISCONNECT {second.expect(mqtt_wire.DISCONNECT).reason}"


def stomp(site):
    login = {"login": "guest", "passcode": "guest"}
    for command, headers in (("CONNECT", {**login, "passcode": "wrong"}),
                             ("CONNECT", {**login, "host": "localhost"}),
                             ("SEND", {"destination": "/queues/orders"}),
                             ("SUBSCRIBE", {"destination": "/amq/queue/odrers", "id": "1"}),
                             ("SEND", {"destination": "/queue/orders", "x-max-length": "5"})):
        client = stomp_wire.Client(site.socket("stomp"))
        if command != "CONNECT":
            client.connect(**login)
        client.send(command, headers)
        frame = client.expect("ERROR")
        yield f"{frame['message']} | {' '.join(frame.body.decode().split())}"


def stream_protocol(site):
    guest, kevin, stranger = (stream_wire.Client(site.socket("stream")) for _ in range(3))
    guest.open()
    yield str(guest.subscribe(1, "unknown"))
    guest.create("events")
    yield str(guest.create("events"))
    yield str(stranger.open("billing", **KEVIN))
    kevin.open(**KEVIN)
    yield str(kevin.subscribe(1, "events"))
    yield str(guest.create("events", {"max-age": "7D"}))


def http_api(site):
    for path, login in (("overview", {"password": "wrong"}), ("overview", KEVIN), ("queues/%2F/odrers", {})):
        status, answer = site.node.http("GET", f"/api/{path}", **login)
        yield f"{status} | {answer['reason']}"


def outages(site):
    """Runs last, because it leaves the cluster without a majority."""
    yield site.error(lambda _: site.node.ctl("stop_app"))
    site.node.ctl("start_app")
    yield site.error(lambda _: site.node.ctl("drain", tool="rabbitmq-upgrade"))
    site.node.ctl("revive", tool="rabbitmq-upgrade")
    site.other.start()
    for command in (["stop_app"], ["join_cluster", site.node.name], ["start_app"]):
        site.other.ctl(*command)
    remote = amqp_wire.Connection("127.0.0.1", site.other.port).open().channel()
    remote.declare("payments", QUORUM, durable=True)
    site.other.kill9()
    until(lambda: not all(one["running"] for one in site.node.http("GET", "/api/nodes")[1]), "a node is down")
    yield site.error(lambda c: c.send("queue.declare", queue="jobs", durable=True, arguments={}))
    yield site.error(lambda c: c.send("basic.get", queue="payments"))


SECTIONS = {"Logins and permissions": logins, "Declarations": declarations, "Publishing": publishing,
            "Consuming": consuming, "AMQP 1.0": amqp10, "MQTT": mqtt, "STOMP": stomp,
            "The stream protocol": stream_protocol, "The HTTP API": http_api, "Stops and outages": outages}
