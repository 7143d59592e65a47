"""MQTT connections on one node: login, permissions, listings, bad input and limits."""

import re
import socket
import struct
import urllib.request

import transports
from harness import case, eq, has, until
from mqtt_site import WHY, Site, closes, rule
from mqtt_wire import (CONNACK, CONNECT, DISCONNECT, PINGREQ, PUBACK, PUBLISH, PUBREC, SUBACK, SUBSCRIBE,
                       UNSUBSCRIBE, packet, text, varint)


@rule(web=True)
def test_connack_names_the_limits(site):
    got = site.raw().connect("", props={"session_expiry": 1 << 30}, **site.login())
    eq(bool(got.props.pop("assigned_id")), True)
    eq(got.props, {"session_expiry": 86400, "receive_maximum": 1024, "packet_maximum": 16777216,
                   "alias_maximum": 16})
    eq([site.raw(4).connect("", clean=clean, **site.login()).reason for clean in (True, False)], [0, 2])
    site.client(version=3).ping()
    eq(site.raw(3).connect("", **site.login()).reason, 2)


@rule()
def test_connack_gives_the_result_of_a_login(site):
    stranger = site.user(allowed=False)
    for login, reasons in (({}, [0, 0]), ({"user": "guest", "password": "guest"}, [0, 0]),
                           ({"user": "guest", "password": "wrong"}, [4, 134]), ({"user": "guest"}, [4, 134]),
                           ({"user": "nowhere:guest", "password": "guest"}, [4, 134]),
                           (site.login(stranger), [5, 135])):
        eq([site.raw(version).connect("login", **login).reason for version in (4, 5)], reasons, str(login))
    site.put(f"vhost-limits/{site.vhost}/max-connections", {"value": 0})
    eq([site.raw(version).connect("c", **site.login()).reason for version in (4, 5)], [5, 151])


def restricted_user(site):
    user = site.user()
    pattern = r"^{vhost}\.{username}\.{client_id}\."
    site.put(f"topic-permissions/{site.vhost}/{user}",
             {"exchange": "amq.topic", "write": pattern, "read": pattern})
    return user, f"{site.vhost}/{user}/me/"


@rule({"v4": 4, "v5": 5})
def test_a_refused_topic_closes_the_connection(site, version):
    user, own = restricted_user(site)
    client = site.client("me", version, user, {own + "#": 1})
    client.publish(own + "a")
    eq(client.message().topic, own + "a")
    client.write(client.publish_packet("other", qos=1))
    closes(client, 135)
    client = site.client("me", version, user)
    eq(client.subscribe({"other": 1}), [135 if version == 5 else 128])
    closes(client, 135)
    will = {"topic": "other", "payload": ""}
    eq(site.raw(version).connect("me", will=will, **site.login(user)).reason, 135 if version == 5 else 5)


@rule()
def test_a_session_is_not_discarded_without_the_right_to_its_queues(site):
    site.stored("c", filters={"t": 1}).disconnect()
    user = site.user(allowed=False)
    site.put(f"permissions/{site.vhost}/{user}", {"configure": "^$", "write": ".*", "read": ".*"})
    eq([site.raw().connect("c", **site.login(user)).reason, site.client(user=user).publish("t")], [135, 0])
    eq(site.stored("c").message().topic, "t")


@case("own", oracle=False, reason=WHY, table={way: way for way in transports.KEYS}, long={"ws", "tls", "wss"})
def test_settings_and_alarms_apply_to_mqtt_clients(env, way):
    name, plugins = f"mqtt-settings-{way}", ("rabbitmq_management", "rabbitmq_mqtt", "rabbitmq_web_mqtt")
    node = env.suite.nodes.make(name, plugins=plugins, config=lambda folder: (
        transports.listeners(folder / name, "mqtt") + "mqtt.disconnect_on_unauthorized = false\n"
        "mqtt.allow_anonymous = false\nmqtt.prefetch = 2\nmqtt.durable_queue_type = quorum\n"
        "mqtt.max_session_expiry_interval_seconds = 600\nmqtt.topic_alias_maximum = 1\n"
        "mqtt.max_packet_size_authenticated = 70000\n"))
    node.start()
    site, port = Site(env, way, node), transports.port(node, "mqtt", way)
    eq(site.raw().connect("c").reason, 134)
    user, own = restricted_user(site)
    client = site.stored("me", user=user)
    eq(client.connack.props, {"session_expiry": 600, "receive_maximum": 1024, "packet_maximum": 70000,
                              "alias_maximum": 1})
    eq([client.publish("other"), client.subscribe({"other": 1, own + "#": 1})], [135, [135, 1]])
    eq(site.get(f"queues/{site.vhost}/mqtt-subscription-meqos1")["type"], "quorum")

    site.put("global-parameters/mqtt_port_to_vhost_mapping", {"value": {str(port): site.vhost}})
    publisher = site.raw()
    publisher.connect("mapped", user="guest", password="guest")
    eq([publisher.publish(own + "a") for _ in range(3)], [0] * 3)
    node.ctl("set_vm_memory_high_watermark", "0.00001")
    until(lambda: "blocking" in node.ctl("list_connections", "state").out, "the alarm", 30)
    publisher.write(publisher.publish_packet(own + "late", qos=1))
    until(lambda: "blocked" in node.ctl("list_connections", "state").out, "the publisher is blocked", 30)
    eq([client.message().topic for _ in range(3)], [own + "a"] * 3)
    node.ctl("set_vm_memory_high_watermark", "0.6")
    eq([publisher.expect(PUBACK).reason, client.message().topic], [0, own + "late"])
    node.stop()


@rule()
def test_mqtt_subscriptions_become_queues_and_bindings(site):
    clean = site.client("a", filters={"x/+": 0})
    clean.subscribe({"y/#": 1 | 4}, {"subscription_id": 7})
    site.client("b", 4, clean=False, filters={"x/+": 0, "y": 1})
    queues = {row["name"].removeprefix("mqtt-subscription-"): row for row in site.get(f"queues/{site.vhost}")}
    eq({name: (row["type"], row["durable"], row["auto_delete"], row["exclusive"],
               row["arguments"].get("x-expires"))
        for name, row in queues.items()},
       {"aqos0": ("rabbit_mqtt_qos0_queue", True, False, True, None),
        "aqos1": ("classic", True, False, True, None),
        "bqos0": ("classic", True, False, False, 86400000),
        "bqos1": ("classic", True, False, False, 86400000)})
    eq([row["consumer_tag"] for row in site.get(f"consumers/{site.vhost}")], ["mqtt"] * 4)
    bindings = {row["destination"][-5:]: (row["routing_key"], row["arguments"])
                for row in site.get(f"exchanges/{site.vhost}/amq.topic/bindings/source")}
    options = {"id": 7, "no-local": True, "qos": 1, "retain-as-published": False, "retain-handling": 0}
    eq([bindings["bqos0"], bindings["aqos1"]],
       [("x.*", {}), ("y.#", {"x-binding-key": "y.#", "x-mqtt-subscription-opts": options})])
    eq(clean.unsubscribe("x/+", "never"), [0, 17])
    eq([clean.publish("y/1"), clean.disconnect()], [0, []])
    until(lambda: len(site.get(f"queues/{site.vhost}")) == 2, "the exclusive queues go", 30)
    resumed = site.client("b", clean=False, props={"session_expiry": 60})
    resumed.ping()
    site.node.ctl("delete_queue", "-p", site.vhost, "mqtt-subscription-bqos1")
    closes(resumed, 128)


@rule(web=True)
def test_session_present_and_expiry(site):
    first = site.stored("c")
    eq([first.connack.present, first.disconnect()], [False, []])
    second = site.stored("c", filters={"t": 1})
    eq([second.connack.present, second.disconnect(props={"session_expiry": 0})], [True, []])
    third = site.client("c", clean=False)
    eq([third.connack.present, third.publish("t")], [False, 16])
    eq([got.reason for got in third.disconnect(props={"session_expiry": 5})], [130])


@rule()
def test_take_over_and_keep_alive(site):
    old = site.client("c", filters={"t": 1})
    new = site.client("c", filters={"t": 1})
    closes(old, 142)
    eq([new.publish("t"), new.message().topic], [0, "t"])
    closes(site.client(keep_alive=1), 141)


@rule()
def test_the_will_goes_out_unless_the_client_says_goodbye(site):
    watcher = site.client(filters={"will/+": 2})

    def client(name, **more):
        return site.client(name, will={"topic": f"will/{name}", "payload": "gone", "qos": 2,
                                       "props": {"content_type": "a/b"}}, **more)

    client("polite").disconnect()
    for name, end in (("lo.st", lambda c: c.shut()), ("asked", lambda c: c.disconnect(4)),
                      ("wrong", lambda c: c.write(b"\0\0"))):
        end(client(name))
        got = watcher.message()
        eq([got.topic, got.payload, got.qos, got.props],
           [f"will/{name}", b"gone", 2, {"content_type": "a/b"}])


@rule()
def test_a_subscriber_that_does_not_read_loses_only_its_own_messages(site):
    def dropped():
        port = re.search(r"^prometheus\.tcp\.port = (\d+)", site.node.config_path.read_text(), re.M)[1]
        metrics = urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=60).read().decode()
        name = r'maxlen_total\{[^}]*queue_type="rabbit_mqtt_qos0_queue"[^}]*\} (\d+)'
        return sum(map(int, re.findall(name, metrics)))

    before, stopped = dropped(), site.client("stopped", filters={"t": 0})
    stopped.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    publisher = site.client()
    eq({publisher.publish("t", bytes(1 << 20)) for _ in range(48)}, {0})
    until(lambda: dropped() > before, "drops are counted", 30)
    held = site.get(f"queues/{site.vhost}/mqtt-subscription-stoppedqos0")["message_bytes"]
    eq(held <= 25 << 20, True, f"{held} bytes are held")


@rule(web=True)
def test_a_connection_is_listed_and_can_be_closed(site):
    client = site.client("seen", keep_alive=600, props={"user": ("a", "b")})
    row, = until(lambda: site.get(f"vhosts/{site.vhost}/connections"), "the connection is listed", 30)
    eq([row[key] for key in ("protocol", "timeout", "channel_max", "frame_max", "client_properties")],
       ["Web " * site.web + "MQTT 5-0", 600, 0, 0, {"client_id": "seen", "user_property": {"a": "b"}}])
    has(site.node.ctl("list_web_mqtt_connections" if site.web else "list_mqtt_connections").out, "seen")
    site.node.ctl("close_all_connections", "-p", site.vhost, "enough")
    closes(client, 152)


def bad_packets(client):
    """Packets of a connected client, each with the reason code that version 5.0 gets for it."""
    publish, subscribe, none = client.publish_packet, client.subscribe_packet, client.properties(None)
    both = {
        "wildcard": (publish("a/+"), 130), "empty topic": (publish(""), 130), "U+0000": (publish("a\0"), 129),
        "UTF-8": (publish(b"\xc0\x80"), 129), "surrogate": (publish(b"\xed\xa0\x80"), 129),
        "QoS 3": (publish("a", qos=3), 129), "id 0": (publish("a", qos=1, id=0), 130),
        "filter": (subscribe({"a/#/b": 0}), 130), "half a level": (subscribe({"a+": 0}), 130),
        "U+0000 in a filter": (subscribe({"\0": 0}), 129), "options": (subscribe({"a": 64}), 129),
        "no filter": (packet(UNSUBSCRIBE, b"\0\1" + none, 2), 130),
        "flags": (packet(SUBSCRIBE, b"\0\1" + none + text("a") + b"\0"), 129),
        "length": (b"\x30\x80\x80\x80\x80\x01", 129), "cut": (packet(PUBLISH, b"\0\5a"), 129),
        "second CONNECT": (client.connect_packet("c"), 130), "of a server": (packet(SUBACK), 130),
        "long ping": (packet(PINGREQ, b"\0"), 129), "empty group": (subscribe({"$share//a": 0}), 130),
        "wildcard group": (subscribe({"$share/+/a": 0}), 130), "too large": (b"\x30" + varint(1 << 24), 149)}
    return both if client.version != 5 else both | {
        "unknown property": (packet(PUBLISH, text("a") + b"\2\x7f\0"), 129),
        "repeated property": (publish("a", props={"expiry": [1, 2]}), 130),
        "response topic": (publish("a", props={"response_topic": "#"}), 130),
        "shared and no-local": (subscribe({"$share/g/a": 4}), 130),
        "alias 0": (publish("a", props={"alias": 0}), 148),
        "alias 17": (publish("a", props={"alias": 17}), 148),
        "unknown alias": (publish("", props={"alias": 1}), 130)}


@rule({"v4": 4, "v5": 5}, web=True)
def test_bad_input_closes_that_connection_alone(site, version):
    bystander = site.client(version=version, filters={"#": 2})
    for name, (data, reason) in bad_packets(bystander).items():
        client = site.client(version=version)
        client.write(data)
        closes(client, reason, name)
    bystander.publish("good", qos=2)
    got = bystander.expect(PUBLISH)
    eq(got.topic, "good")
    bystander.answer(PUBACK, got.id)
    closes(bystander, 130, "an acknowledgement of the wrong kind")


@rule({"v4": 4, "v5": 5})
def test_a_bad_connect_is_refused(site, version):
    connect = site.raw(version).connect_packet
    cases = [(connect("c", more_flags=1), 129), (connect("a\0"), 129), (connect("c", more_flags=8), 129),
             (connect("c", will={"topic": "", "payload": ""}), 130), (packet(PINGREQ), None),
             (b"\x10" + varint(70_000), None), (b"GET / HTTP/1.1\r\n\r\n", None)]
    if version == 5:
        cases += [(connect("c", props={"method": "SCRAM"}), 140),
                  (connect("c", props={"receive_maximum": 0}), 130)]
    for data, reason in cases:
        client = site.raw(version)
        client.write(data)
        eq([(got.kind, got.reason) for got in client.last_packets()],
           [(CONNACK, reason)] if reason and version == 5 else [], repr(data))
    client = site.raw(4)
    client.write(packet(CONNECT, text("MQTT") + struct.pack("!BBH", 6, 2, 0) + text("c")))
    eq([(got.kind, got.reason) for got in client.last_packets()], [(CONNACK, 1)])


@rule(web=True)
def test_long_names_and_large_messages(site):
    amqp, longest = site.amqp(), "ä" * 32767 + "x"
    first = site.client("c" * 300, filters={longest: 1, "t/" * 150 + "+": 1})
    second = site.client("c" * 299 + "d", filters={longest[:-1] + "y": 1, "end": 1})
    for topic, payload in ((longest, b"m"), ("t/" * 150 + "u", bytes(range(256)) * 12_000)):
        eq(first.publish(topic, payload), 0)
        got, other = first.message(), amqp.delivery()
        eq([got.topic == topic, got.payload == payload, other.body == payload], [True] * 3)
        eq(topic.replace("/", ".").startswith(other.routing_key), True)
    first.publish("end")
    eq(second.message().topic, "end")


@rule()
def test_more_than_the_receive_maximum(site):
    client = site.client()
    client.write(b"".join(client.publish_packet("t", qos=2, id=id) for id in range(1, 1025)))
    eq([client.expect(PUBREC).id for _ in range(1024)], list(range(1, 1025)))
    client.write(client.publish_packet("t", qos=2, id=1025))
    eq(client.expect(DISCONNECT).reason, 147)
