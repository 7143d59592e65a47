"""Messages that have reached the node outlast their publisher, whatever they wait for."""

import socket
import struct
import time

import amqp10_wire
import stomp_wire
import transports
from harness import bodies, case, count, drain, eq, until, until_count
from test_alarms import Alarm
from test_quotas import limit, tenant

OURS = dict(oracle=False, reason="RabbitMQ has no quotas, and does not notice the end of a blocked client")
SENT = [str(number) for number in range(20)]


def amqp091(site, source=None):
    ch = site.env.ch(vhost=site.vhost, heartbeat=1)
    if source:
        ch.consume(source)
    return ch.conn, lambda body: ch.publish("", "q", body)


def amqp10(site, source=None):
    client = amqp10_wire.connect(site.env).start(site.vhost, idle_time_out=1000)
    if source:
        client.receiver(f"/queues/{source}")
    link = client.sender("/queues/q")
    return client, lambda body: client.transfer(link, amqp10_wire.message(body.encode()), settled=True)


def mqtt(site, source=None):
    client = site.client(filters={source: 0} if source else None)
    return client, lambda body: client.write(client.publish_packet("t", body.encode()))


def stomp(site, source=None):
    client = stomp_wire.Client(transports.connect(site.node, "stomp", "tcp"))
    client.connect(login="guest", passcode="guest", host=site.vhost, **{"heart-beat": "0,1000"})
    if source:
        client.call("SUBSCRIBE", {"destination": f"/amq/queue/{source}", "id": "s", "ack": "client"})
    return client, lambda body: client.send("SEND", {"destination": "/amq/queue/q"}, body.encode())


def publish_and_leave(client, publish):
    """The reset makes the node's next heartbeat fail, so it notices the end without reading."""
    for body in SENT:
        publish(body)
    client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    time.sleep(0.3)
    client.shut()
    time.sleep(2.5)


def all_arrive(site, ch):
    until_count(ch, "q", len(SENT))
    eq(bodies(drain(ch, "q")), SENT)
    until(lambda: len(site.get(f"vhosts/{site.vhost}/connections")) == 1, "the connection has ended")


PROTOCOLS = {"amqp091": amqp091, "amqp10": amqp10, "mqtt": mqtt, "stomp": stomp}


@case("departed", table=PROTOCOLS, **OURS)
def test_messages_behind_a_rate_quota_outlast_their_publisher(env, connect):
    site, ch = tenant(env)
    client, publish = connect(site)
    limit(site, "max-publish-rate", 0)
    publish_and_leave(client, publish)
    assert count(ch, "q") < len(SENT), "the publisher has evaded the quota"
    limit(site, "max-publish-rate", 1000)
    all_arrive(site, ch)


@case("departed", table=PROTOCOLS, **OURS)
def test_messages_behind_an_alarm_outlast_their_publisher(env, connect):
    site, ch = tenant(env)
    client, publish = connect(site)
    with Alarm(env, "disk"):
        publish_and_leave(client, publish)
        if connect is not amqp10:  # Its client may use the window that it had before.
            eq(count(ch, "q"), 0)
    all_arrive(site, ch)


@case("departed", table=PROTOCOLS, **OURS)
def test_messages_behind_an_alarm_outlast_a_publisher_that_also_consumes(env, connect):
    site, ch = tenant(env)
    ch.declare("jobs", durable=True)
    client, publish = connect(site, "jobs")
    ch.publish("", "jobs", "job")
    until_count(ch, "jobs", 1 if connect is mqtt else 0)
    with Alarm(env, "disk"):
        publish_and_leave(client, publish)
        until_count(env.ch(vhost=site.vhost), "jobs", 1)
    until_count(ch, "q", len(SENT))
    eq(bodies(drain(ch, "q")), SENT)
