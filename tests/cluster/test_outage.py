"""Clients without confirms come through an outage, and a failed commit loses no work."""

import signal

import pika

from harness import case, closes, eq, shows, until
from test_amqp10_failover import amqp10, durable, message
from test_mqtt_failover import PLUGIN, Device, text
from test_stomp_failover import stomp
from timers import SHORT_OUTAGE_WAIT
from traffic import PERSISTENT


def enable_plugins(bed):
    bed.ctl("n1", "enable", "rabbitmq_stomp", "rabbitmq_prometheus", tool="rabbitmq-plugins")


def outage_metric(bed, name):
    return next(float(line.split()[1]) for line in bed.metrics("n1").splitlines()
                if line.startswith(f"warren_outage_{name} "))


@case(oracle=False, weight=20, steady=False, conf=SHORT_OUTAGE_WAIT)
def test_publishers_and_subscribers_of_each_protocol_outlast_a_lost_majority(bed):
    enable_plugins(bed)
    for queue in ("amqp091", "amqp10", "stomp"):
        bed.channel("n2").queue_declare(queue, durable=True)
    bed.await_copies("n1")
    bed.cut("n1")

    def publish_and_leave(body):
        channel, sender, client = bed.channel("n1"), amqp10(bed, "n1"), stomp(bed, "n1")
        channel.basic_publish("", "amqp091", body, PERSISTENT)
        channel.connection.close()
        sender.transfer(sender.sender("/queues/amqp10"), durable(body), settled=True)
        sender.sync()
        sender.shut()
        client.send("SEND", {"destination": "/amq/queue/stomp"}, body)
        client.shut()
    for count, body in ((3, b"early"), (6, b"late")):
        publish_and_leave(body)
        until(lambda n=count: outage_metric(bed, "waiting_messages") == n, "the messages wait", 60)
    told = stomp(bed, "n1")
    told.send("SEND", {"destination": "/queue/stomp", "receipt": "r"}, "refused")
    told.error("Message refused", closes=True)
    unsure = amqp10(bed, "n1")
    unsure.attach(True, "/queues/unknown", wait=False)
    shows(unsure.expect("close").error.description, "no_majority")
    unsure = amqp10(bed, "n1")
    unsure.transfer(unsure.sender(None), message(b"m", properties={"to": "/exchanges/unknown"}), settled=True)
    shows(unsure.expect("close").error.description, "no_majority")

    channel, receiver, subscriber, got = bed.channel("n1"), amqp10(bed, "n1"), stomp(bed, "n1"), []
    channel.queue_declare("amqp091", passive=True)
    channel.basic_consume("amqp091", lambda *delivery: got.append(delivery[3]))
    source = receiver.receiver("/queues/amqp10")
    subscriber.call("SUBSCRIBE", {"destination": "/queue/stomp", "id": "s"})
    elsewhere = bed.channel("n2")
    elsewhere.queue_declare("new", durable=True)
    channel.basic_publish("", "nowhere", "blind copy", pika.BasicProperties(headers={"BCC": ["new"], "k": 1}))
    until(lambda: outage_metric(bed, "waiting_messages") == 7, "the unroutable message waits")
    bed.heal()
    eq(until(lambda: elsewhere.basic_get("new")[1], "it is routed again", 60).headers, {"k": 1})
    until(lambda: channel.connection.process_data_events(0.1) or len(got) == 2, "both messages", 60)
    eq(got, [b"early", b"late"])
    eq([receiver.receive(source).data for _ in got], got)
    eq([subscriber.expect("MESSAGE").body for _ in got], got)
    eq(outage_metric(bed, "dropped_messages_total"), 0)


@case(oracle=False, weight=12, steady=False)
def test_stomp_messages_without_receipts_pass_a_node_without_a_lease(bed):
    enable_plugins(bed)
    channel, client = bed.channel("n1"), stomp(bed, "n1")
    channel.queue_declare("local")
    channel.queue_bind("local", "amq.topic", "#")
    bed.cut("n1")
    until(lambda: len(bed.running("n2")) == 2, "n1 counts as down")
    bed.channel("n2").exchange_declare("news")  # The answer comes when the lease of n1 has ended.
    for count in (1, 2, 3):
        client.send("SEND", {"destination": "/topic/key", "persistent": "true"}, "m")
        until(lambda n=count: channel.queue_declare("local", passive=True).method.message_count == n,
              "it arrives")
    client.send("DISCONNECT", {"receipt": "r"})
    client.error("Message refused", closes=True)


@case(2, oracle=False)
def test_a_queue_that_lacks_discs_stores_messages_without_confirms(bed):
    enable_plugins(bed)
    bed.ctl("n1", "set_policy", "three", ".*", '{"min-confirm-discs": 3}')
    for node, last_frame in (("n1", "DISCONNECT"), ("n2", "BEGIN")):
        bed.channel(node).queue_declare(node, durable=True)
        channel, client = bed.channel("n1"), stomp(bed, "n1")

        def await_count(count):
            until(lambda: channel.queue_declare(node, passive=True).method.message_count == count,
                  "it is stored")
        channel.basic_publish("", node, "1", PERSISTENT)
        await_count(1)
        for count in (2, 3):
            client.send("SEND", {"destination": f"/amq/queue/{node}", "persistent": "true"}, str(count))
            await_count(count)
        client.send(last_frame, {"receipt": "covers both", "transaction": "t"})
        eq(client.error("Message refused", closes=True)["receipt-id"], "covers both")
        eq(bed.drain("n1", node), ["1", "2", "3"])
    eq(outage_metric(bed, "dropped_messages_total"), 0)


@case(oracle=False, weight=8, steady=False)
def test_a_commit_that_loses_a_required_disc_closes_the_connection(bed):
    bed.ctl("n1", "set_policy", "three", ".*", '{"min-confirm-discs": 3}')
    channel = bed.channel("n1")
    channel.queue_declare("q", durable=True)
    bed.await_copies("n1")
    channel.tx_select()
    channel.basic_publish("", "q", "m", PERSISTENT)
    bed["n3"].pause()
    with closes(541, "partial tx completion"):
        channel.tx_commit()


@case(oracle=False, weight=15, env=PLUGIN, steady=False, conf=SHORT_OUTAGE_WAIT)
def test_an_mqtt_subscription_that_an_outage_prevents_closes_the_connection(bed):
    device = Device(bed, "n1", "worker", clean=True)
    bed.cut("n1")
    device.send(0x82, b"\0\1" + text("$share/workers/jobs") + b"\1")
    eq(device.input.read(1), b"", "the answer to the SUBSCRIBE")


@case(oracle=False, weight=10)
def test_a_node_that_stops_during_an_outage_logs_its_waiting_messages(bed):
    channel = bed.channel("n1")
    channel.queue_declare("q", durable=True)
    bed.await_copies("n1")
    bed.power_off("n2", "n3")
    for _ in range(3):
        channel.basic_publish("", "q", "m", PERSISTENT)
    channel.connection.close()
    bed["n1"].signal(signal.SIGTERM)
    bed["n1"].wait_gone(120)
    shows(bed["n1"].tail(20000), "stops and gives up 3 messages without confirms")


@case(oracle=False, weight=6, table={"crashes": "kill", "stops": "stop"})
def test_messages_without_confirms_are_neither_doubled_nor_reordered_when_their_node(bed, end):
    """The publisher is on n3. Each queue is named after the node that leads it."""
    queues, stored = ("n1", "n3"), 100
    for queue in queues:
        bed.channel(queue).queue_declare(queue, durable=True)
    bed.await_copies("n3")
    publisher, observer = bed.channel("n3"), bed.channel("n2", confirm=True)

    def publish(numbers):
        for number in numbers:
            for queue in queues:
                publisher.basic_publish("", queue, str(number), PERSISTENT)
    publish(range(stored))
    for queue in queues:
        until(lambda: observer.queue_declare(queue, passive=True).method.message_count >= stored,
              "they arrive")
        observer.basic_publish("", queue, str(stored), PERSISTENT)  # Its confirm covers the earlier ones.
    bed.delay(50, "n3")  # The last messages are still on their way when the node ends.
    publish(range(stored + 1, 2000))
    getattr(bed["n3"], end)()
    bed.delay(0, "n3")
    bed.start("n3")
    bed.await_leaders("n2", "n3")
    for queue in queues:
        got = [int(body) for body in bed.drain("n2", queue)]
        eq(got, sorted({*range(stored + 1), *got}), queue)


@case(1, oracle=False)
def test_a_stomp_commit_acknowledges_only_if_its_messages_are_stored(bed):
    enable_plugins(bed)
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("in", durable=True)
    channel.queue_declare("out", durable=True, arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
    for body in ("fits", "refused"):
        channel.basic_publish("", "in", body, PERSISTENT)
    worker = stomp(bed, "n1")
    worker.call("SUBSCRIBE", {"destination": "/amq/queue/in", "id": "s", "ack": "client-individual"})
    inside = {"transaction": "t"}
    for work in [worker.expect("MESSAGE") for _ in range(2)]:
        worker.send("BEGIN", inside)
        worker.send("ACK", {"id": work["ack"], **inside})
        worker.send("SEND", {"destination": "/amq/queue/out", "persistent": "true", **inside}, work.body)
        worker.send("COMMIT", inside)
    worker.error("Message refused", closes=True)
    eq((bed.drain("n1", "in"), bed.drain("n1", "out")), (["refused"], ["fits"]))
