"""Held queues in each protocol. The limit of a virtual host holds them, since it needs no full disc."""

import time

import amqp10_wire
import stomp_wire
import stream_wire
import transports
from harness import await_log, bodies, case, count, drain, eq, has, until, until_count
from mqtt_site import Site

OURS = dict(oracle=False, reason="RabbitMQ blocks all publishers or none")
LARGE = b"x" * (2 << 20)


def http_publish(site, queue="q", node=None):
    return (node or site.node).http("POST", f"/api/exchanges/{site.vhost}/amq.default/publish", {
        "routing_key": queue, "payload": "http", "payload_encoding": "string", "properties": {}})


def held_queues(site):
    return [row for row in site.get("overview")["held_queues"] if row["vhost"] == site.vhost]


class Tenant(Site):
    """A virtual host whose queue "q" receives everything from amq.topic, and has one message."""

    def __init__(self, env):
        super().__init__(env)
        self.ch = env.ch(vhost=self.vhost)
        self.ch.declare("q", durable=True)
        self.ch.bind("q", "amq.topic", "#")
        self.ch.publish("", "q", "before")
        until_count(self.ch, "q", 1)

    def hold(self):
        """Returns when the limit holds on every node. Each node reads the limits once a second."""
        self.ch.declare("probe", durable=True)
        self.put(f"vhost-limits/{self.vhost}/max-stored-bytes", {"value": 0})
        until(lambda: self.get(f"queues/{self.vhost}/q").get("held"), "the hold")
        peers = self.env.suite.nodes.joined if self.node is self.env.suite.nodes.running.get("main") else []
        for node in (self.node, *peers):
            until(lambda: http_publish(self, "probe", node)[0] == 503, "the hold on every node")

    def until_a_publisher_waits(self):
        until(lambda: [row["publisher_count"] for row in held_queues(self)] == [1], "a publisher waits")

    def stomp(self):
        client = stomp_wire.Client(transports.connect(self.node, "stomp", "tcp"))
        self.env.undo(client.shut)
        client.connect(login="guest", passcode="guest", host=self.vhost)
        return client

    def stream(self):
        """Returns a client whose publisher 0 writes to the stream "s"."""
        listens = "/api/health/checks/protocol-listener/stream"
        until(lambda: self.env.http("GET", listens)[0] == 200, "the port")
        client = stream_wire.Client(transports.connect(self.node, "stream", "tcp"))
        self.env.undo(client.shut)
        eq([client.open(self.vhost), client.create("s"), client.declare(0, "s")], [1, 1, 1])
        return client

    def release(self):
        eq(self.node.http("DELETE", f"/api/vhost-limits/{self.vhost}/max-stored-bytes")[0], 204)


@case(**OURS)
def test_a_held_amqp_publisher_is_told_and_named_and_its_consumer_goes_on(env):
    site = Tenant(env)
    until(lambda: site.get(f"vhosts/{site.vhost}")["stored_bytes"] > len("before"), "the stored bytes")
    eq(site.get(f"queues/{site.vhost}/q")["stored_bytes"], site.get(f"vhosts/{site.vhost}")["stored_bytes"])
    site.hold()
    ch = env.ch(vhost=site.vhost)
    ch.confirm()
    ch.publish("", "q", "held")
    reason = ch.conn.expect(0, "connection.blocked").reason
    has(reason, "max-stored-bytes (0)")
    has(reason, "queue 'q'")
    site.until_a_publisher_waits()
    eq([one["user"] for one in held_queues(site)[0]["publishers"]], ["guest"])
    explanation = env.ctl("explain", "queue", "q", "-p", site.vhost, check=False).out
    has(explanation, "its publishers are held back")
    if not env.suite.nodes.joined:  # The leader names only the publishers of its own node.
        has(explanation, "waiting: user 'guest' on")
    status, answer = http_publish(site)[:2]
    eq(status, 503)
    has(str(answer), "max-stored-bytes")
    eq(bodies(drain(ch.conn.channel(), "q")), ["before"])
    site.release()
    ch.conn.expect(0, "connection.unblocked")
    ch.wait_confirms()
    eq(bodies(drain(ch, "q")), ["held"])


@case(**OURS)
def test_an_amqp10_link_to_a_held_queue_has_no_credit_and_receivers_go_on(env):
    site = Tenant(env)
    client = amqp10_wire.connect(env).start(site.vhost)
    old, receiver = client.sender("/queues/q"), client.receiver("/queues/q")
    eq(client.receive(receiver).data, b"before")
    site.hold()
    eq(client.publish(old, amqp10_wire.message(b"within the credit")).kind, "accepted")
    client.expect("flow", handle=old, link_credit=0)
    new = client.attach(False, "/queues/q").handle
    eq(client.expect("flow", handle=new).link_credit, 0)
    eq(client.receive(receiver).data, b"within the credit")
    site.until_a_publisher_waits()
    beyond = client.transfer(new, amqp10_wire.message(b"beyond the credit"))
    site.release()
    for link in (old, new):
        assert client.expect("flow", handle=link).link_credit > 0
    eq(client.expect("disposition", first=beyond).state.kind, "accepted")
    eq(client.receive(receiver).data, b"beyond the credit")


@case(**OURS)
def test_an_amqp10_link_that_keeps_to_its_credit_does_not_stop_its_connection(env):
    site = Tenant(env)
    client = amqp10_wire.connect(env).start(site.vhost)
    links = [client.sender("/queues/q"), client.sender(None)]
    message = amqp10_wire.message(b"m", properties={"to": "/queues/q"})
    # The first message of an anonymous link waits if any queue of the node was held when it was attached.
    eq(client.publish(links[1], message).kind, "accepted")
    site.hold()
    for link in links:
        eq(client.publish(link, message).kind, "accepted")
        client.expect("flow", handle=link, link_credit=0)
    eq(client.receive(client.receiver("/queues/q")).data, b"before")


@case("mqtt", **OURS)
def test_an_mqtt_client_does_not_evade_the_hold_by_disconnecting(env):
    site = Tenant(env)
    client = site.client()
    site.hold()
    client.write(client.publish_packet("t", b"evades"))
    client.disconnect()
    await_log(site.node, "held back: 1 messages with QoS 0 are dropped")
    site.release()
    site.client().publish("t", b"after")
    eq(bodies(drain(site.ch, "q")), ["before", "after"])


@case("mqtt", table={"qos0": 0, "qos1": 1}, **OURS)
def test_a_held_mqtt_publisher_gets_no_acknowledgement_but_its_pings_are_answered(env, qos):
    site = Tenant(env)
    client = site.client()
    site.hold()
    for number in (1, 2):
        client.write(client.publish_packet("t", b"%d" % number, qos=qos, id=number))
    client.ping()
    site.until_a_publisher_waits()
    eq(count(site.ch, "q"), 1)
    site.release()
    until_count(site.ch, "q", 3)
    eq(bodies(drain(site.ch, "q")), ["before", "1", "2"])


@case("mqtt", table={"retained": dict(qos=1, retain=True), "qos2": dict(qos=2)}, **OURS)
def test_an_mqtt_message_that_the_cluster_keeps_first_is_held_too(env, how):
    site = Tenant(env)
    client = site.stored("c")
    site.hold()
    client.write(client.publish_packet("t", b"held", **how))
    site.until_a_publisher_waits()
    eq(count(site.ch, "q"), 1)
    site.release()
    until_count(site.ch, "q", 2)


@case("stomp", **OURS)
def test_a_held_stomp_publisher_gets_its_receipt_afterwards(env):
    site = Tenant(env)
    client = site.stomp()
    site.hold()
    client.send("SEND", {"destination": "/amq/queue/q", "receipt": "r"}, "held")
    site.until_a_publisher_waits()
    eq(count(site.ch, "q"), 1)
    site.release()
    client.expect("RECEIPT")
    eq(bodies(drain(site.ch, "q")), ["before", "held"])


@case("stream", **OURS)
def test_a_held_stream_publisher_waits_while_its_consumer_gets_credit(env):
    site = Tenant(env)
    client = site.stream()
    for number, chunk in enumerate("ab", 1):
        client.publish(0, chunk, first_id=number)
    client.subscribe(0, "s", credit=1)
    eq(client.chunk().bodies(), ["a"])
    site.hold()
    client.send_entries(0, {3: stream_wire.sized(stream_wire.message("c"))})
    client.credit(0, 10)
    eq(client.chunk().bodies(), ["b"])
    site.until_a_publisher_waits()
    site.release()
    eq([client.confirms(1), client.chunk().bodies()], [[3], ["c"]])


def hold_large_message(site, client, frame, body):
    """The publisher is held although the node has only the beginning of its message."""
    site.hold()
    client.write(frame[:1000])
    site.until_a_publisher_waits()
    site.release()
    client.write(frame[1000:])
    until_count(site.ch, "q", 2)
    assert drain(site.ch, "q")[1].body == body


@case("mqtt", **OURS)
def test_a_large_mqtt_message_is_held_before_its_body_is_read(env):
    site = Tenant(env)
    client = site.client()
    hold_large_message(site, client, client.publish_packet("t", LARGE, qos=1), LARGE)


@case("stomp", **OURS)
def test_a_large_stomp_message_is_held_before_its_body_is_read(env):
    site = Tenant(env)
    body = LARGE[:290_000]  # This node's stomp.max_frame_size is 300,000.
    frame = stomp_wire.encode("SEND", {"destination": "/amq/queue/q", "content-length": len(body)}, body)
    hold_large_message(site, site.stomp(), frame, body)


def pause_amqp091(site):
    ch = site.env.ch(vhost=site.vhost)
    ch.publish("", "q", "held")
    ch.conn.send_method(0, "connection.close")
    return ch.conn


def pause_amqp10(site):
    client = amqp10_wire.connect(site.env).start(site.vhost)
    client.transfer(client.sender(None), amqp10_wire.message(b"held", properties={"to": "/queues/q"}))
    return client


def pause_stomp(site):
    client = site.stomp()
    client.send("SEND", {"destination": "/amq/queue/q"}, "held")
    return client


def pause_stream(site):
    client = site.stream()
    for number in (1, 2):  # The second frame takes the held ones beyond 1 MiB.
        client.send_entries(0, {number: stream_wire.sized(bytes(600_000))})
    return client


def leave_while_not_read(env, pause):
    site = Tenant(env)
    site.hold()
    client = pause(site)
    site.until_a_publisher_waits()
    client.shut()
    return site


def leaves_its_message_behind(env, pause):
    site = leave_while_not_read(env, pause)
    time.sleep(2)  # The node looks at the socket twice a second.
    eq(count(site.ch, "q"), 1)
    site.release()
    until_count(site.ch, "q", 2)
    until(lambda: len(site.get(f"vhosts/{site.vhost}/connections")) == 1, "the end of the connection")


@case(table={"amqp091": pause_amqp091, "amqp10": pause_amqp10}, **OURS)
def test_the_message_of_a_held_amqp_client_that_leaves_arrives_after_the_hold(env, pause):
    leaves_its_message_behind(env, pause)


@case("stomp", **OURS)
def test_the_message_of_a_held_stomp_client_that_leaves_arrives_after_the_hold(env):
    leaves_its_message_behind(env, pause_stomp)


@case("stream", **OURS)
def test_a_held_stream_client_that_leaves_is_noticed(env):
    site = leave_while_not_read(env, pause_stream)
    until(lambda: not held_queues(site), "the node notices that the client has left")
    eq(count(site.ch, "q"), 1)


def shovel(site, source):
    site.put(f"parameters/shovel/{site.vhost}/s", {"value": {
        "src-uri": f"amqp:///{source.vhost}", "src-queue": "q",
        "dest-uri": f"amqp:///{site.vhost}", "dest-queue": "q"}})
    until_count(site.ch, "q", 2)
    drain(site.ch, "q")


def federation(site, source):
    site.put(f"parameters/federation-upstream/{site.vhost}/u", {"value": {"uri": f"amqp:///{source.vhost}"}})
    site.put(f"policies/{site.vhost}/p", {"pattern": "^amq.topic$", "apply-to": "exchanges",
                                          "definition": {"federation-upstream": "u"}})
    until(lambda: len(site.get(f"exchanges/{source.vhost}/amq.topic/bindings/source")) == 2, "the link")
    drain(site.ch, "q")


@case(table={"shovel": shovel, "federation": federation}, **OURS)
def test_a_bridge_to_a_held_queue_waits_and_loses_nothing(env, connect):
    site, source = Tenant(env), Tenant(env)
    env.undo(lambda: site.node.http("DELETE", f"/api/vhosts/{site.vhost}"))
    connect(site, source)
    site.hold()
    drain(site.ch, "q")
    sent = [str(number) for number in range(50)]
    for body in sent:
        source.ch.publish("amq.topic", "t", body)
    site.until_a_publisher_waits()
    eq(count(site.ch, "q"), 0)
    site.release()
    until_count(site.ch, "q", len(sent))
    eq(bodies(drain(site.ch, "q")), sent)
