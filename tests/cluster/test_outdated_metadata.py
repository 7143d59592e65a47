"""A node that is behind on the metadata confirms nothing and admits nobody by its old copy."""

import contextlib

import pika

from harness import case, check, closes, eq, until
from test_amqp10_failover import amqp10, durable
from test_http import ask
from test_mqtt_routing import connect
from test_slow_discs import slow_down
from test_stomp_failover import stomp
from test_stream_protocol_nodes import PUBLISH_ERROR, connect as connect_stream, message, sized
from timers import SHORT_OUTAGE_WAIT
from traffic import PERSISTENT

PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt,rabbitmq_stomp,rabbitmq_management,rabbitmq_stream"}


def declare_queues(bed):
    """Declares the queues "old" and "new" through n1, and binds only the first."""
    channel = bed.channel("n1")
    for queue in ("old", "new"):
        channel.queue_declare(queue, durable=True)
    channel.queue_bind("old", "amq.topic", "#")
    return channel


@case(start=False, weight=15, oracle=False, steady=False, conf=SHORT_OUTAGE_WAIT)
def test_a_node_with_a_hung_disc_refuses_durable_messages_and_logins(bed):
    for host in bed:
        host.start(env={**bed.slow_disc(), **PLUGINS})
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.await_votes("n1", "n2", "n3")
    admin = declare_queues(bed)
    ask(bed, "n1", "PUT", "users/leaver", {"password": "leaver", "tags": "management"}, code=201)
    bed.ctl("n1", "set_permissions", "leaver", ".*", ".*", ".*")
    confirming, transaction = bed.channel("n3", confirm=True), bed.channel("n3")
    transaction.tx_select()
    by_mqtt, by_stomp, by_amqp10 = connect(bed, "n3", "sensor"), stomp(bed, "n3"), amqp10(bed, "n3")
    link = by_amqp10.sender("/exchanges/amq.topic/key")
    admin.queue_declare("events", durable=True, arguments={"x-queue-type": "stream"})
    by_stream = connect_stream(bed, "n3")
    eq(by_stream.declare(0, "events"), 1)
    slow_down(bed, 600_000, "n3")
    for number in range(50):  # The leader sends a follower only 4 MiB that it has not synced.
        admin.exchange_declare(f"filler{number}", arguments={"note": "x" * 100_000})
    admin.queue_bind("new", "amq.topic", "#")
    bed.ctl("n1", "delete_user", "leaver")

    with contextlib.suppress(pika.exceptions.NackError):
        confirming.basic_publish("amq.topic", "key", "m", PERSISTENT, mandatory=True)
        check(False, "the message is confirmed")
    transaction.basic_publish("amq.topic", "key", "m", PERSISTENT)
    with closes(541, "may lack the latest bindings"):
        transaction.tx_commit()
    check(by_mqtt.publish("key") >= 128, "the MQTT message is acknowledged")
    check(by_amqp10.publish(link, durable(b"m")).kind != "accepted", "the AMQP 1.0 message is accepted")
    by_stomp.send("SEND", {"destination": "/topic/key", "persistent": "true", "receipt": "sent"})
    by_stomp.expect("ERROR")
    by_stream.send_entries(0, {1: sized(message(b"m"))})
    by_stream.expect(PUBLISH_ERROR)
    ask(bed, "n3", "GET", "whoami", user="leaver", code=503)
    with contextlib.suppress(pika.exceptions.AMQPConnectionError):
        bed.connect("n3", credentials=pika.PlainCredentials("leaver", "leaver"))
        check(False, "the deleted user logs in")
    bed["n3"].kill()


@case(weight=8, oracle=False, env=PLUGINS, conf="warren.command_timeout = 30000\n", steady=False)
def test_a_message_waits_for_the_bindings_that_were_made_during_a_short_cut(bed):
    admin, publisher = declare_queues(bed), stomp(bed, "n3")
    bed.cut("n3")
    admin.queue_bind("new", "amq.topic", "#")
    publisher.send("SEND", {"destination": "/topic/key", "persistent": "true", "receipt": "sent"}, b"m")
    request = {"routing_key": "key", "payload": "refused", "payload_encoding": "string"}
    answer = ask(bed, "n3", "POST", "exchanges/%2F/amq.topic/publish", request, code=None)
    check(answer.status >= 500 and "latest bindings" in answer.text, answer.status, answer.text)
    bed.heal()
    until(lambda: len(bed.running("n3")) == 3, "n3 is back")
    publisher.expect("RECEIPT")
    eq([bed.drain("n1", queue) for queue in ("old", "new")], [["m"], ["m"]])


@case(weight=12, oracle=False, conf="warren.replicas = 1\nquorum_queue.initial_cluster_size = 1\n",
      steady=False)
def test_dead_letters_and_delayed_messages_wait_for_the_bindings_that_were_made_during_a_cut(bed):
    admin, local = declare_queues(bed), bed.channel("n3", confirm=True)
    strategies = {"default": {}, "kept": {"x-queue-type": "quorum", "x-overflow": "reject-publish",
                                          "x-dead-letter-strategy": "at-least-once"}}
    tags = []
    for name, more in strategies.items():
        local.queue_declare(name, durable=True,
                            arguments={"x-dead-letter-exchange": "amq.topic", **more})
        local.basic_publish("", name, name, PERSISTENT)
        tags.append(local.basic_get(name)[0].delivery_tag)
    local.exchange_declare("later", "x-delayed-message", durable=True, arguments={"x-delayed-type": "fanout"})
    local.exchange_bind("amq.topic", "later")
    local.basic_publish("later", "", "delayed",
                        pika.BasicProperties(delivery_mode=2, headers={"x-delay": 4000}))
    bed.cut("n3")
    admin.queue_bind("new", "amq.topic", "#")
    for tag in tags:
        local.basic_reject(tag, requeue=False)
    for name in strategies:  # The confirm shows that the queue has handled the rejection.
        local.basic_publish("", name, "next", PERSISTENT)
    local.connection.sleep(4)
    bed.heal()
    until(lambda: admin.queue_declare("new", passive=True).method.message_count == 3, "all arrive")
    eq([sorted(bed.drain("n1", queue)) for queue in ("old", "new")], [["default", "delayed", "kept"]] * 2)
