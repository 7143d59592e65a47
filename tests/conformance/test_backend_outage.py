"""Logins and requests wait for a failing login backend, and its failure never looks like a refusal."""

import socket
import struct
import threading

import amqp10_wire
import mqtt_wire
import stomp_wire
import stream_wire
from harness import case, closes_channel, closes_connection, eq, has, until, until_count
from test_login_chain import ANN, NEW, Site

FAILURE = (503, "")


def _site_with_protocols(env, name, **more):
    site = Site(env, name, protocols=True, **more)
    until(lambda: site.node.http("GET", "/api/health/checks/protocol-listener/stream")[0] == 200, "the port")
    return site


def _fail(site, condition):
    """Makes the backend fail the requests that meet the condition."""
    working = site.service.answer
    site.service.answer = lambda request: FAILURE if condition(request) else working(request)


@case(**NEW)
def test_every_protocol_outlasts_a_failure_of_each_question(env):
    site, seen = _site_with_protocols(env, "blips"), set()

    def is_first(request):
        question = (request.path, request.fields["username"])
        return question not in seen and not seen.add(question)
    _fail(site, is_first)
    env.ch(user="amqp091", password="pw").declare("q", durable=True)
    sender = amqp10_wire.connect(env).start(user="amqp10", password="pw")
    eq(sender.publish(sender.sender("/queues/q"), amqp10_wire.message(b"m")).kind, "accepted")
    device = site.client(mqtt_wire, "mqtt")
    eq([device.connect("c", user="mqtt", password="pw").reason, device.subscribe({"news": 1})], [0, [1]])
    stomp = site.client(stomp_wire, "stomp")
    stomp.connect(login="stomp", passcode="pw")
    stomp.call("SEND", {"destination": "/amq/queue/q"}, b"m")
    stream = site.client(stream_wire, "stream")
    eq([stream.open("/", "stream", "pw"), stream.create("s")], [1, 1])


@case(**NEW)
def test_a_request_waits_beside_other_channels_and_is_checked_afterwards(env):
    site, is_back = Site(env, "waits-for-backend"), threading.Event()
    conn = env.conn(**ANN)
    allowed, denied, other = conn.channel(), conn.channel(), conn.channel()
    _fail(site, lambda _: not is_back.is_set())
    site.asked()
    allowed.send("queue.declare", queue="q")
    denied.send("queue.declare", queue="private")
    until(lambda: len(site.service.asked) >= 4, "the checks are repeated")
    other.sync()
    is_back.set()
    allowed.wait("queue.declare-ok")
    with closes_channel(403, "ACCESS_REFUSED"):
        denied.dies()


def _site_that_cannot_check(env, name, *resources):
    """Also returns the event that ends the failure."""
    settings, is_back = "auth_backends.1 = internal\nauth_backends.2 = http\n", threading.Event()
    site = _site_with_protocols(env, name, settings=settings + "warren.outage_wait = 3600000\n")
    _fail(site, lambda request: request.fields.get("name") in resources and not is_back.is_set())
    return site, is_back


@case(**NEW)
def test_other_amqp10_sessions_go_on_and_a_waiting_one_keeps_its_order(env):
    _, is_back = _site_that_cannot_check(env, "sessions", "late")
    ch = env.ch()
    for queue in ("late", "other"):
        ch.declare(queue, durable=True)
    client = amqp10_wire.connect(env).start(**ANN)
    client.begin(channel=1)
    client.attach(True, "/queues/late", wait=False, channel=1, handle=7)
    client.send("detach", 1, handle=7, closed=True)
    client.send("end", 1)

    eq(client.publish(client.sender("/queues/other"), amqp10_wire.message(b"m")).kind, "accepted")
    eq(client.receive(client.receiver("/queues/other")).data, b"m")
    client.sync()
    eq([got for got in client.early if got.channel == 1], [])
    client.send("close")
    is_back.set()
    eq(client.expect("attach", channel=1).source.address, "/queues/late")
    eq([client.expect(kind).error for kind in ("detach", "end", "close")], [None] * 3)


@case(**NEW)
def test_other_streams_go_on_and_the_commands_for_a_waiting_one_keep_their_order(env):
    wire = stream_wire
    site, is_back = _site_that_cannot_check(env, "streams", "late", "private")
    client = site.client(wire, "stream")
    eq(client.open("/", "ann", "pw"), 1)
    client.send(wire.CREATE, struct.pack("!I", 101) + wire.text("late") + wire.pairs({}))
    client.send(wire.DELETE, struct.pack("!I", 102) + wire.text("private"))
    client.send(wire.DECLARE_PUBLISHER, struct.pack("!IB", 103, 7) + wire.text("") + wire.text("late"))
    client.send_entries(7, {70: wire.sized(wire.message("waited"))})
    client.send(wire.SUBSCRIBE, struct.pack("!IB", 104, 7) + wire.text("late") + wire.FIRST + bytes(6))
    client.credit(7, 1)

    eq([client.create("other"), client.declare(0, "other"), client.subscribe(0, "other", credit=0)], [1] * 3)
    client.publish(0, ["passed"])
    client.credit(0, 1)
    eq([client.chunk().bodies(), client.early], [["passed"], []])
    is_back.set()
    eq([client.expect(key | wire.RESPONSE).take("IH")
        for key in (wire.CREATE, wire.DELETE, wire.DECLARE_PUBLISHER, wire.SUBSCRIBE)],
       [(101, 1), (102, 16), (103, 1), (104, 1)])
    eq([client.confirms(1), client.chunk().bodies()], [[70], ["waited"]])


@case(**NEW)
def test_the_frames_of_a_stream_do_not_wait_behind_those_of_another(env):
    wire = stream_wire
    site, _ = _site_that_cannot_check(env, "two-streams", "never")
    failing = {"soon"}
    _fail(site, lambda request: request.fields.get("name") in failing)
    client = site.client(wire, "stream")
    eq(client.open("/", "ann", "pw"), 1)
    for number, name in enumerate(("never", "soon"), 101):
        client.send(wire.CREATE, struct.pack("!I", number) + wire.text(name) + wire.pairs({}))
        client.send(wire.STATS, struct.pack("!I", number) + wire.text(name))
    eq(client.create("other"), 1)
    failing.clear()
    eq(client.expect(wire.STATS | wire.RESPONSE).take("IH"), (102, 1))


@case(**NEW)
def test_a_consumer_steps_down_only_after_its_waiting_offset(env):
    wire = stream_wire
    site, is_back = _site_that_cannot_check(env, "step-down", "late")
    first, second = site.client(wire, "stream"), site.client(wire, "stream")
    eq([first.open("/", "ann", "pw"), second.open()], [1, 1])
    eq(second.code(wire.CREATE_SUPER, wire.text("s") + wire.texts(["s-0", "s-1"]) + wire.texts(["0", "1"])
                   + wire.pairs({})), 1)
    group = {"single-active-consumer": "true", "name": "app", "super-stream": "s"}
    eq(first.subscribe(0, "s-1", properties=group), 1)
    first.consumer_update()[2]()
    eq(second.subscribe(0, "s-1", properties=group), 1)
    step_down = first.consumer_update()[2]
    first.send(wire.CREATE, struct.pack("!I", 101) + wire.text("late") + wire.pairs({}))
    first.send(wire.METADATA, struct.pack("!I", 102) + wire.texts(["late", "s-1"]))
    first.store_offset("app", "s-1", 7)
    step_down()
    eq([first.create("other"), second.stats("s-1")[0], second.early], [1, 1, []])
    is_back.set()
    eq([second.consumer_update()[1], second.query(wire.QUERY_OFFSET, "app", "s-1")], [True, (1, 7)])


@case(**NEW)
def test_mqtt_pings_are_answered_while_a_shared_subscription_and_later_packets_wait(env):
    site, is_back = _site_that_cannot_check(env, "pings", "mqtt-subscription-$share/g/news/shared")
    device, bodies = site.client(mqtt_wire, "mqtt"), [b"first", b"m" * 40_000, b"last"]
    eq(device.connect("c", **ANN).reason, 0)
    device.write(device.subscribe_packet({"$share/g/news": 0}))
    for body in bodies[:2]:
        device.publish("news", body, qos=0)
        device.ping()
    last = device.publish_packet("news", bodies[2])
    device.write(last[:5])
    is_back.set()
    eq(device.expect(mqtt_wire.SUBACK).codes, [0])
    device.write(last[5:])
    eq([device.message().payload for _ in bodies], bodies)


@case(**NEW)
def test_an_mqtt_client_that_disconnects_during_a_wait_loses_no_message(env):
    site, is_back = _site_that_cannot_check(env, "farewell", "amq.topic")
    reader, device = site.client(mqtt_wire, "mqtt"), site.client(mqtt_wire, "mqtt")
    eq([reader.connect("reader").reason, device.connect("device", **ANN).reason], [0, 0])
    reader.subscribe({"news": 0})
    device.write(device.publish_packet("news", b"offline") + mqtt_wire.packet(mqtt_wire.DISCONNECT))
    device.shut()
    until(lambda: sum(asked.fields.get("name") == "amq.topic" for asked in site.service.asked) > 3,
          "the check is repeated beyond the next look at the socket")
    is_back.set()
    eq(reader.message().payload, b"offline")


@case(**NEW)
def test_a_stomp_commit_sends_nothing_while_one_destination_waits(env):
    site, is_back = _site_that_cannot_check(env, "commit", "amq.topic")
    ch, client = env.ch(), site.client(stomp_wire, "stomp")
    ch.declare("q", durable=True)
    client.connect(login="ann", passcode="pw")
    client.send("BEGIN", {"transaction": "t"})
    for destination in ("/amq/queue/q", "/topic/news"):
        client.send("SEND", {"destination": destination, "transaction": "t"}, b"m")
    client.send("COMMIT", {"transaction": "t", "receipt": "r"})
    until(lambda: sum(asked.fields.get("name") == "amq.topic" for asked in site.service.asked) > 1,
          "the check is repeated")
    until_count(ch, "q", 0)
    is_back.set()
    client.expect("RECEIPT")
    until_count(ch, "q", 1)


@case(**NEW)
def test_a_client_that_leaves_while_its_request_waits_frees_its_deliveries(env):
    settings = "auth_backends.1 = internal\nauth_backends.2 = http\nwarren.outage_wait = 3600000\n"
    site = _site_with_protocols(env, "leaves", settings=settings)
    ch = env.ch()
    ch.declare("q", durable=True)
    ch.publish("", "q", "job")
    worker = site.client(stomp_wire, "stomp")
    worker.connect(login="ann", passcode="pw")
    worker.call("SUBSCRIBE", {"destination": "/amq/queue/q", "id": "s", "ack": "client"})
    worker.expect("MESSAGE")
    _fail(site, lambda _: True)
    site.asked()
    worker.send("SEND", {"destination": "/queue/results"}, b"done")
    until(lambda: len(site.service.asked) >= 2, "the check is repeated")
    worker.shut()
    until_count(ch, "q", 1)


@case(**NEW)
def test_a_login_that_cannot_be_checked_is_closed_only_after_tune(env):
    site = Site(env, "after-tune")
    _fail(site, lambda _: True)
    clients = [env.wire(), env.wire()]
    for client, capabilities in zip(clients, (None, {})):
        client.start()
        client.start_ok(**ANN, capabilities=capabilities)
    for client in clients:
        client.expect(0, "connection.tune")
        client.tune_ok()
        with closes_connection(541, "INTERNAL_ERROR - A login backend is unavailable"):
            client.open_vhost()


@case(**NEW)
def test_a_waiting_login_that_loses_its_place_is_closed_only_after_tune(env):
    site = Site(env, "evicted", "auth_backends.1 = http\nwarren.unauthenticated_connections = 16\n")
    site.released.clear()
    oldest = env.wire()
    oldest.start()
    oldest.start_ok(**ANN)
    until(lambda: site.service.asked, "the login waits")
    for _ in range(15):
        env.wire().start()
    with socket.create_connection(("127.0.0.1", site.node.port), source_address=("127.0.0.2", 0)):
        oldest.expect(0, "connection.tune")
        with closes_connection(320, "CONNECTION_FORCED - too many connections"):
            oldest.expect(0, "connection.open-ok")


@case(**NEW)
def test_a_failed_check_of_the_vhost_or_the_will_is_reported_as_an_outage(env):
    site, failing = _site_with_protocols(env, "vhost-fails", short_wait=True), ["/vhost"]
    _fail(site, lambda request: request.path in failing)
    with closes_connection(541, "INTERNAL_ERROR - access to vhost"):
        env.conn(**ANN)
    eq(site.client(mqtt_wire, "mqtt").connect("c", **ANN).reason, 136)
    stomp = site.client(stomp_wire, "stomp")
    stomp.send("CONNECT", {"accept-version": "1.2", "login": "ann", "passcode": "pw"})
    has(stomp.expect("ERROR").body.decode(), "a login backend is unavailable")
    eq(site.client(stream_wire, "stream").open("/", "ann", "pw"), 15)

    failing[:] = ["/resource"]
    will = {"topic": "will", "payload": b"gone"}
    eq(site.client(mqtt_wire, "mqtt").connect("c", will=will, **ANN).reason, 136)
    stream = site.client(stream_wire, "stream")
    eq([stream.open("/", "ann", "pw"), stream.create("s")], [1, 6])
