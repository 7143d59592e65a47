"""A client closes its socket right behind its last frame, while the node still has work to do for it."""

import fcntl
import socket

import amqp10_wire
import mqtt_site
import stomp_wire
import test_stomp
from harness import case, count, eq, until, until_count

WHY = "the test depends on the way in which Warren divides its work"
# The node needs several turns to give one batch to so many queues.
QUEUES = [f"q{number:03}" for number in range(600)]
MESSAGES = 40
SIOCOUTQNSD = 0x894B  # asks Linux for the number of bytes that a socket has yet to send


def temporary_vhost(env):
    """The virtual host ends with the test, because its queues would change the placement of others."""
    vhost = env.vhost()
    env.undo(lambda: env.ctl("delete_vhost", vhost))
    return vhost


def subscribed_crowd(env, vhost):
    """Binds all queues to the key "news" of amq.topic, and returns a channel."""
    queues = [{"name": name, "durable": False, "auto_delete": False, "arguments": {}} for name in QUEUES]
    bindings = [{"source": "amq.topic", "destination": name, "destination_type": "queue",
                 "routing_key": "news", "arguments": {}} for name in QUEUES]
    status, answer = env.http("POST", f"/api/definitions/{vhost}", {"queues": queues, "bindings": bindings})
    assert status in (200, 201, 204), answer
    return env.ch(vhost=vhost)


def cork(client):
    """The last frames leave together with the end. A full segment still leaves at once."""
    client.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)


def depart(client):
    """Closes the socket as soon as all frames have left it, so the node's answers cause a reset.

    The node may have answered the first segment already. A bare close would then discard the unsent frames.
    """
    client.sock.shutdown(socket.SHUT_WR)
    until(lambda: fcntl.ioctl(client.sock, SIOCOUTQNSD, bytes(4)) == bytes(4), "all frames are sent")
    client.shut()


def expect_all_messages(channel):
    for queue in (QUEUES[0], QUEUES[-1]):
        until_count(channel, queue, MESSAGES)


# The messages are large, so that they fill several batches and the first is confirmed while others wait.
BODY = b"n" * 1000


@case(oracle=False, reason=WHY)
def test_a_broadcast_with_confirms_outlasts_its_publisher(env):
    vhost = temporary_vhost(env)
    observer = subscribed_crowd(env, vhost)
    publisher = env.ch(vhost=vhost)
    publisher.confirm()
    cork(publisher.conn)
    for _ in range(MESSAGES):
        publisher.publish("amq.topic", "news", BODY)
    depart(publisher.conn)
    expect_all_messages(observer)


@case(oracle=False, reason=WHY)
def test_an_unsettled_amqp10_broadcast_outlasts_its_publisher(env):
    vhost = temporary_vhost(env)
    observer = subscribed_crowd(env, vhost)
    client = amqp10_wire.connect(env).start(vhost)
    handle = client.sender("/exchanges/amq.topic/news")
    cork(client)
    for _ in range(MESSAGES):
        client.transfer(handle, amqp10_wire.message(BODY))
    depart(client)
    expect_all_messages(observer)


@mqtt_site.rule(web=True)
def test_an_mqtt_broadcast_with_qos_1_outlasts_its_publisher(site):
    observer = subscribed_crowd(site.env, site.vhost)
    client = site.client()
    cork(client)
    client.write(b"".join(client.publish_packet("news", BODY, qos=1, id=n + 1) for n in range(MESSAGES)))
    depart(client)
    expect_all_messages(observer)


@test_stomp.rule()
def test_a_stomp_broadcast_with_receipts_outlasts_its_publisher(env, make_client):
    vhost = temporary_vhost(env)
    observer = subscribed_crowd(env, vhost)
    client = make_client().connect(host=vhost)
    cork(client)
    client.write(b"".join(stomp_wire.encode("SEND", {"destination": "/topic/news", "receipt": str(n)}, BODY)
                          for n in range(MESSAGES)))
    depart(client)
    expect_all_messages(observer)


@case(oracle=False, reason=WHY)
def test_a_message_arrives_behind_the_declaration_of_its_queue(env):
    observer, publisher, queue, done = env.ch(), env.ch(), env.name(), env.name()
    observer.declare(done, durable=True)
    cork(publisher.conn)
    publisher.send("queue.declare", queue=queue, durable=True)
    publisher.publish("", queue)
    publisher.publish("", done)
    depart(publisher.conn)
    until_count(observer, done, 1)
    eq(count(observer, queue), 1)
