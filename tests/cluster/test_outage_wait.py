"""Requests that need a majority wait for it, for as long as `warren.outage_wait` says."""

import concurrent.futures
import struct

from proton import Endpoint
from proton.utils import BlockingConnection

from harness import case, closes, eq, shows, until, within
from large_bodies import amqp10_wire, connect, mqtt_wire
from test_amqp10_failover import amqp10
from test_outage import enable_plugins, outage_metric
from test_stomp_failover import stomp
from test_stream_protocol_nodes import connect as stream_client
from traffic import PERSISTENT

import stream_wire  # The modules above have put its folder on the path.

# The majority must not give up the clients of the node that is cut off.
LONG_WAIT_AND_GRACE = "warren.outage_wait = 600000\nwarren.consumer_grace = 60000\n"


def lose_majority(bed):
    bed.await_copies("n1")
    bed.cut("n1")
    until(lambda: bed.status("n1")["can_lose"]["text"].startswith("no majority"), "no majority", 60)


@case(oracle=False, weight=20, steady=False, conf="warren.outage_wait = 600000\n")
def test_requests_wait_for_the_majority_and_then_succeed(bed):
    enable_plugins(bed)
    setup = bed.channel("n2", confirm=True)
    for queue in ("read", "purged", "deleted"):
        setup.queue_declare(queue, durable=True)
        setup.basic_publish("", queue, b"m", PERSISTENT)
    lose_majority(bed)
    setup.queue_declare("unknown", durable=True)

    requests = (lambda channel: channel.queue_declare("reply", exclusive=True),
                lambda channel: channel.queue_declare("unknown", passive=True),
                lambda channel: channel.exchange_declare("new"),
                lambda channel: channel.queue_bind("read", "amq.direct"),
                lambda channel: eq(channel.basic_get("read")[2], b"m"),
                lambda channel: eq(channel.queue_purge("purged").method.message_count, 1),
                lambda channel: channel.queue_delete("deleted"))
    pool = concurrent.futures.ThreadPoolExecutor(len(requests))
    answers = [pool.submit(request, bed.channel("n1")) for request in requests]
    receiver, sender = amqp10(bed, "n1"), stomp(bed, "n1")
    receiver.attach(True, "/queues/unknown", wait=False)
    sender.send("SEND", {"destination": "/queue/by-stomp", "receipt": "r"}, b"m")
    with bed["n1"].network():
        proton = BlockingConnection("amqp://guest:guest@127.0.0.1", timeout=60, allowed_mechs="PLAIN")
    session = proton.conn.session()
    session.open()
    link = proton.container.create_receiver(session, "/queues/unknown")
    proton.create_sender("/exchanges/amq.fanout")  # Its other session goes on.
    until(lambda: outage_metric(bed, "waiting_requests") == len(requests) + 3, "all requests wait", 60)
    shows(bed.ctl("n1", "add_vhost", "new", code=None).text, "no[ _]majority")

    bed.heal()
    for answer in answers:
        answer.result(60)
    receiver.expect("attach")
    proton.wait(lambda: link.state & Endpoint.REMOTE_ACTIVE)
    eq(link.remote_source.address, "/queues/unknown")
    proton.close()
    sender.expect("RECEIPT")
    until(lambda: outage_metric(bed, "waiting_requests") == 0, "no request waits")


@case(oracle=False, weight=25, steady=False, conf=LONG_WAIT_AND_GRACE)
def test_commits_wait_before_they_begin_and_store_each_message_once(bed):
    enable_plugins(bed)
    setup = bed.channel("n2")
    setup.queue_declare("jobs", durable=True)
    setup.queue_bind("jobs", "amq.direct")
    local = bed.channel("n1")
    local.queue_declare("local", exclusive=True)
    local.queue_bind("local", "amq.fanout")
    setup.queue_bind("jobs", "amq.headers")
    early = bed.channel("n1")
    early.tx_select()
    early.basic_publish("amq.direct", "jobs", b"early", PERSISTENT)
    early.queue_declare("jobs", passive=True)
    lose_majority(bed)
    pool = concurrent.futures.ThreadPoolExecutor(6)
    answers = [pool.submit(bed.channel("n1").basic_get, "jobs")]
    until(lambda: outage_metric(bed, "waiting_requests") == 1, "the queue is unavailable", 60)

    def commit(channel, exchange, body):
        channel.tx_select()
        channel.basic_publish(exchange, "jobs", body, PERSISTENT, mandatory=True)
        channel.tx_commit()
    answers += [pool.submit(early.tx_commit), pool.submit(commit, bed.channel("n1"), "", b"by name"),
                pool.submit(commit, bed.channel("n1"), "amq.direct", b"by binding"),
                pool.submit(commit, bed.channel("n1"), "amq.headers", b"by headers"),
                pool.submit(commit, bed.channel("n1"), "amq.fanout", b"local")]
    sender = stomp(bed, "n1")
    sender.send("BEGIN", {"transaction": "t"})
    sender.send("SEND", {"destination": "/amq/queue/jobs", "transaction": "t"}, b"stomp")
    sender.send("COMMIT", {"transaction": "t", "receipt": "r"})
    until(lambda: outage_metric(bed, "waiting_requests") == 7, "all commits wait", 60)

    bed.heal()
    got, *_ = [answer.result(60) for answer in answers]
    sender.expect("RECEIPT")
    reader = bed.channel("n2")
    bodies = [got[2], *iter(lambda: reader.basic_get("jobs")[2], None)]
    eq(sorted(filter(None, bodies)), [b"by binding", b"by headers", b"by name", b"early", b"stomp"])
    eq(local.basic_get("local")[2], b"local")


@case(oracle=False, weight=20, steady=False, conf=LONG_WAIT_AND_GRACE)
def test_super_streams_mqtt_sessions_and_management_requests_wait_for_the_majority(bed):
    wire = stream_wire
    bed.ctl("n1", "enable", "rabbitmq_mqtt", "rabbitmq_stream", "rabbitmq_prometheus",
            tool="rabbitmq-plugins")

    def super_stream(name):
        return wire.text(name) + wire.texts([f"{name}-0"]) + wire.texts(["0"]) + wire.pairs({})
    bed.ctl("n2", "enable", "rabbitmq_stream", tool="rabbitmq-plugins")
    deleting = stream_client(bed, "n1")
    streams, device = stream_client(bed, "n1"), mqtt_wire.Client(connect(bed, "n1", 1883))
    eq(streams.code(wire.CREATE_SUPER, super_stream("old")), 1)
    eq(device.connect("device", props={"session_expiry": 600}).reason, 0)
    retaining, sharing = (mqtt_wire.Client(connect(bed, "n1", 1883)) for _ in range(2))
    eq([retaining.connect("retaining").reason, sharing.connect("sharing").reason], [0, 0])
    eq(streams.create("events"), 1)
    manager, pair = amqp10(bed, "n1"), {"name": "pair", "properties": {"paired": True}}
    requests, responses = manager.sender("/management", **pair), manager.receiver("/management", **pair)
    lose_majority(bed)

    streams.send(wire.CREATE_SUPER, struct.pack("!I", 101) + super_stream("new"))
    streams.send(wire.DELETE_SUPER, struct.pack("!I", 102) + wire.text("old"))
    streams.send(wire.PARTITIONS, struct.pack("!I", 103) + wire.text("unknown"))
    streams.send(wire.QUERY_OFFSET, struct.pack("!I", 104) + wire.text("app") + wire.text("events"))
    sharing.write(sharing.subscribe_packet({"$share/group/jobs": 1}))
    manager.transfer(requests, amqp10_wire.message(value=None, properties={
        "message_id": "1", "subject": "GET", "reply_to": "$me", "to": "/bindings?src=x&dstq=q&key=k"}), True)
    deleting.send(wire.DELETE, struct.pack("!I", 105) + wire.text("younger"))
    until(lambda: outage_metric(bed, "waiting_requests") == 7, "the node knows of the outage", 60)
    device.write(device.publish_packet("news", qos=2))
    retaining.write(retaining.publish_packet("state", qos=1, retain=True))
    for client in (device, retaining, sharing):
        client.ping()
    manager.begin(channel=1)
    newcomer = mqtt_wire.Client(connect(bed, "n1", 1883))
    eq(newcomer.connect("newcomer", props={"session_expiry": 600}).reason, 136, "a login waits only briefly")

    eq(stream_client(bed, "n2").create("younger"), 1)

    bed.heal()
    eq(deleting.expect(wire.DELETE | wire.RESPONSE).take("IH"), (105, 6), "a later stream of that name stays")
    eq([streams.expect(key | wire.RESPONSE).take("IH")
        for key in (wire.CREATE_SUPER, wire.DELETE_SUPER, wire.PARTITIONS)], [(101, 1), (102, 1), (103, 2)])
    eq([streams.streams(wire.PARTITIONS, name) for name in ("new", "old")], [(1, ["new-0"]), (2, [])])
    device.expect(mqtt_wire.PUBREC)
    eq([retaining.expect(mqtt_wire.PUBACK).reason, sharing.expect(mqtt_wire.SUBACK).codes], [16, [1]])
    eq(streams.expect(wire.QUERY_OFFSET | wire.RESPONSE).take("IH"), (104, 19))
    eq(manager.receive(responses).properties.subject, "200")


@case(oracle=False, weight=18, steady=False, conf=LONG_WAIT_AND_GRACE,
      env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_stream,rabbitmq_prometheus"})
def test_the_latest_offset_of_each_reference_waits_for_its_stream(bed):
    wire = stream_wire
    one_copy = wire.pairs({"queue-leader-locator": "client-local", "initial-cluster-size": "1"})
    client = stream_client(bed, "n1")
    eq(stream_client(bed, "n3").code(wire.CREATE, wire.text("away") + one_copy), 1)
    eq(client.code(wire.CREATE, wire.text("here") + one_copy), 1)

    def query(reference, stream):
        client.send(wire.QUERY_OFFSET, bytes(4) + wire.text(reference) + wire.text(stream))

    def answer():
        return client.expect(wire.QUERY_OFFSET | wire.RESPONSE).take("IHQ")[1:]
    for reference in ("often", "rewound"):
        client.store_offset(reference, "away", 900)
        query(reference, "away")
        eq(answer(), (1, 900))
    bed["n3"].pause()
    # The node cannot know whether these two have been stored.
    client.store_offset("once", "away", 3)
    client.store_offset("rewound", "away", 3)
    until(lambda: outage_metric(bed, "waiting_requests") == 2, "the offsets wait", 60)
    bed["n3"].kill()
    for offset in (*range(600), 7):
        client.store_offset("often", "away", offset)
    query("often", "away")
    client.store_offset("often", "here", 5)
    query("often", "here")
    eq(answer(), (1, 5), "the other stream goes on")
    until(lambda: outage_metric(bed, "waiting_requests") == 4, "three offsets and a query wait", 60)

    bed.start("n3")
    eq(answer(), (1, 7))
    query("once", "away")
    eq(answer(), (1, 3))
    query("rewound", "away")
    eq(answer(), (1, 3), "no other offset was stored meanwhile, so the rewind counts")
    until(lambda: outage_metric(bed, "waiting_requests") == 0, "no request waits")


@case(2, oracle=False, weight=9, steady=False, conf="warren.outage_wait = 0\n")
def test_a_request_fails_in_an_outage_if_the_wait_is_switched_off(bed):
    bed.power_off("n2")
    with within(45, "the refusal"), closes(541, "no answer from rabbit@n2"):  # The shipped wait takes 60 s.
        bed.channel("n1").exchange_declare("new")


@case(2, oracle=False, weight=8, steady=False, conf="warren.outage_wait = 1000\n")
def test_a_request_closes_its_connection_when_the_wait_ends(bed):
    bed.power_off("n2")
    with closes(541, "no answer from rabbit@n2"):
        bed.channel("n1").exchange_declare("new")
