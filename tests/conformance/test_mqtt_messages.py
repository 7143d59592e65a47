"""MQTT messages on one node: topics, properties, QoS, shared subscriptions and retained messages."""

import time
from unittest import mock

from amqp_wire import Typed
from harness import case, eq, until, untyped
from mqtt_site import WHY, closes, rule, topics_until
from mqtt_wire import (AS_PUBLISHED, NO_LOCAL, NO_RETAINED, ONLY_IF_NEW, PUBACK, PUBCOMP, PUBLISH, PUBREC,
                       PUBREL)
from test_mqtt_limits import start

FORWARDED = {"format": 1, "content_type": "text/plain", "response_topic": "reply/to", "correlation": b"42",
             "user": [("b", "1"), ("a", "2"), ("b", "3")]}


@rule()
def test_mqtt_messages_are_converted_to_amqp(site):
    amqp, client = site.amqp(), site.client()
    client.publish("a/b", "plain", qos=0)
    got = amqp.delivery()
    eq([got.routing_key, got.body, got.props], ["a.b", b"plain", {"delivery_mode": 1}])
    client.publish("a/b.c", props=FORWARDED | {"expiry": 600})
    got = amqp.delivery()
    props = untyped(got.props)
    eq([got.routing_key, props.pop("timestamp") > 0], ["a.b.c", True])
    eq(props,
       {"content_type": "text/plain", "correlation_id": "42", "delivery_mode": 2, "expiration": "600000",
        "headers": {"x-reply-to-topic": "reply.to", "b": "1", "a": "2"}})
    client.publish("a", props={"correlation": b"c" * 300})
    eq(untyped(amqp.delivery().props), {"delivery_mode": 2, "headers": {"x-correlation-id": "c" * 300}})


@rule()
def test_amqp_messages_are_converted_to_mqtt(site):
    amqp, client = site.amqp("none"), site.client(filters={"a/#": 2})
    headers = {"x-reply-to-topic": "reply.to", "text": "t", "number": 5, "truth": True,
               "void": Typed("V", None),
               "table": {"a": 1}, "array": [1]}
    amqp.publish("amq.topic", "a.b/c", b"m", {
        "delivery_mode": 2, "content_type": "a/b", "correlation_id": "42", "headers": headers,
        "expiration": "600000", "reply_to": "q", "message_id": "id", "priority": 3})
    got = client.message()
    eq([got.topic, got.qos, got.props], ["a/b/c", 1, {
        "content_type": "a/b", "correlation": b"42", "response_topic": "reply/to",
        "user": [("text", "t"), ("number", "5"), ("truth", "true"), ("void", "")]}])
    amqp.publish("amq.topic", "a.#")
    got = client.message()
    eq([got.topic, got.qos, got.props], ["a/_", 0, {}])


@rule(web=True)
def test_properties_pass_and_expiry_counts_down(site):
    publisher, old = site.client(), site.client(version=4, filters={"t": 1})
    site.stored("c", filters={"t": 1}).disconnect()
    publisher.publish("t", "brief", props={"expiry": 1})
    publisher.publish("t", "kept", retain=True, props=FORWARDED | {"expiry": 600})
    time.sleep(1.1)
    for client in (site.stored("c"), site.client(filters={"t": 1})):
        got = client.message()
        eq([got.payload, 0 < got.props.pop("expiry") < 600, got.props], [b"kept", True, FORWARDED])
    until(lambda: old.message().payload == b"kept", "version 3.1.1 gets the payload alone")


@rule()
def test_mqtt_deliveries_follow_the_subscription_options(site):
    client, other = site.client(filters={"own/#": 1 | NO_LOCAL, "kept": 1 | AS_PUBLISHED,
                                         "end": 1}), site.client()
    client.publish("own/1")
    other.publish("own/2", retain=True)
    other.publish("kept", retain=True)
    eq([(got.topic, got.retain) for got in (client.message(), client.message())],
       [("own/2", False), ("kept", True)])
    for name, options, wanted in (("kept", 1, ["kept"]), ("kept", 1 | ONLY_IF_NEW, []),
                                  ("+", 1 | ONLY_IF_NEW, ["kept"]), ("+/2", 1 | NO_RETAINED, [])):
        client.subscribe({name: options})
        other.publish("end")
        eq(topics_until(client, "end"), wanted, f"{name} with {options}")
    other.subscribe({"id/+": 1}, {"subscription_id": 300})
    other.subscribe({"id/#": 2}, {"subscription_id": 5})
    client.publish("id/a", qos=2)
    got = other.message()
    eq([got.qos, sorted(got.props["subscription_id"])], [2, [5, 300]])


@rule()
def test_aliases_and_the_clients_maximum_packet_size(site):
    client = site.client(filters={"#": 1}, props={"alias_maximum": 1, "packet_maximum": 100})
    client.publish("large", bytes(100))
    for topic, props in (("a", {"alias": 16}), ("", {"alias": 16}), ("b", {})):
        client.publish(topic, props=props)
    eq([(got.topic, got.props) for got in (client.message() for _ in range(3))],
       [("a", {"alias": 1}), ("", {"alias": 1}), ("b", {})])


@rule()
def test_puback_is_a_confirm(site):
    amqp, client = site.amqp("none"), site.client()
    amqp.declare("full", durable=True, arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
    amqp.bind("full", "amq.topic", "t")
    client.write(b"".join(client.publish_packet(topic, qos=1, id=id) for id, topic in enumerate("tnt", 1)))
    eq([(got.id, got.reason) for got in (client.expect(PUBACK) for _ in range(3))],
       [(1, 0), (2, 16), (3, 131)])
    eq([client.publish("t", qos=2), site.stored("s").publish("t", qos=2)], [131, 131])
    old = site.client(version=4)
    old.write(old.publish_packet("t", qos=1))
    closes(old, None)


@rule({"prefetch": (100, 10), "receive_maximum": (3, 3)}, web=True)
def test_unacknowledged_messages_come_first_with_the_same_ids(site, limits):
    props, window = {"session_expiry": 600, "receive_maximum": limits[0]}, limits[1]
    client, publisher = site.client("c", clean=False, props=props, filters={"t": 1}), site.client()
    for number in range(15):
        publisher.publish("t", str(number))
    sent = [client.expect(PUBLISH) for _ in range(window)]
    client.ping()
    eq([client.early, any(got.dup for got in sent)], [[], False])
    client = site.client("c", clean=False, props=props)
    again = [client.message() for _ in range(15)]
    eq([int(got.payload) for got in again], list(range(15)))
    eq([(got.id, got.dup) for got in again[:window]], [(got.id, True) for got in sent])


@rule({"clean": False, "stored": True}, web=True)
def test_a_repeated_publish_is_routed_once(site, stored):
    reader = site.client(filters={"#": 2})
    client = site.stored("c") if stored else site.client()
    for dup in (False, True):
        client.write(client.publish_packet("once", qos=2, id=9, dup=dup))
        eq(client.expect(PUBREC).reason, 0)
        client = site.stored("c") if stored else client
    for reason in (0, 146):
        client.answer(PUBREL, 9)
        eq(client.expect(PUBCOMP).reason, reason)
    client.write(client.publish_packet("end", qos=2, id=9))
    eq(topics_until(reader, "end"), ["once"])


@rule()
def test_a_released_message_is_never_sent_again(site):
    client, publisher = site.stored("c", filters={"#": 2}), site.client()
    publisher.publish("once", qos=2)
    first = client.expect(PUBLISH)
    client = site.stored("c")
    again = client.expect(PUBLISH)
    eq([first.qos, again.id, again.dup], [2, first.id, True])
    client.answer(PUBREC, first.id)
    client.expect(PUBREL)
    client = site.stored("c")
    eq(client.expect(PUBREL).id, first.id)
    client.answer(PUBCOMP, first.id)
    publisher.publish("end")
    eq(topics_until(client, "end"), [])


@rule({"v4": 4, "v5": 5})
def test_members_of_a_shared_subscription_take_turns(site, version):
    publisher, shared = site.client(), {"$share/g/a.b/+": 1}
    publisher.publish("a.b/retained", retain=True)
    members = [site.client(version=version, filters=shared) for _ in range(2)]
    other_group = site.client(version=version, filters={"$share/h/a.b/+": 0})
    for topic in ("$share/g/a.b/x", "a.b/0", "a.b/1", "a.b/2", "a.b/3"):
        publisher.publish(topic)
    eq([other_group.message().topic for _ in range(4)], [f"a.b/{number}" for number in range(4)])
    held = [members[0].expect(PUBLISH).topic for _ in range(2)]
    taken = [members[1].message().topic for _ in range(2)]
    eq(sorted(held + taken), [f"a.b/{number}" for number in range(4)])
    members[0].shut()
    eq([members[1].message().topic for _ in range(2)], held)
    members[1].unsubscribe(*shared)
    other_group.disconnect()
    until(lambda: publisher.publish("a.b/x") == 16, "the groups end with their last members", 30)


@rule()
def test_a_stored_session_stays_a_member(site):
    member = site.stored("c")
    eq([member.subscribe({"$share/g/t": 2}), member.disconnect()], [[2], []])
    site.client(filters={"$share/g/t": 1}).disconnect()
    eq(site.client().publish("t", qos=2), 0)
    eq(site.stored("c").message().qos, 2)


@rule({"shared": ("$share/g/t", "t"), "dotted": ("a.b/+", "a.b/c")})
def test_a_resumed_session_that_subscribes_again_keeps_its_subscription(site, names):
    wanted, topic = names
    for _ in range(2):
        device = site.stored("c")
        eq([device.subscribe({wanted: 2}), device.disconnect()], [[2], []])
    eq(site.client().publish(topic, qos=2), 0)
    eq(site.stored("c").message().topic, topic)


@rule(web=True)
def test_retained_messages_come_before_live_ones(site):
    publisher, topics = site.client(), [f"r/{number:03}" for number in range(300)]
    live = site.client(filters={"r/+": 1})
    publisher.write(b"".join(publisher.publish_packet(topic,
                                                      retain=True) + publisher.publish_packet("r/between")
                             for topic in topics[:2]))
    eq([live.message().topic for _ in range(4)], [topics[0], "r/between", topics[1], "r/between"])
    publisher.write(b"".join(publisher.publish_packet(topic, qos=1, retain=True, id=id)
                             for id, topic in enumerate(topics, 1)))
    eq([publisher.expect(PUBACK).id for _ in topics], list(range(1, 301)))
    publisher.publish(topics.pop(), "", retain=True)
    client = site.client(filters={"r/+": 1})
    publisher.publish("r/live")
    eq([(got.topic, got.retain) for got in (client.message() for _ in range(300))],
       [(topic, True) for topic in topics] + [("r/live", False)])


@rule()
def test_the_read_permission_applies_to_each_retained_topic(site):
    user, publisher = site.user(), site.client()
    site.put(f"topic-permissions/{site.vhost}/{user}",
             {"exchange": "amq.topic", "write": "", "read": "^r.[*b]$"})
    for topic in ("r/a", "r/b"):
        publisher.publish(topic, retain=True)
    eq(site.client(user=user, filters={"r/+": 0}).message().topic, "r/b")


MATCHES = {"a/+": ["a/", "a/*", "a/b", "a/b.c"], "a/b/c": ["a/b/c"], "a/*": ["a/*"], "a/b.c": ["a/b.c"],
           "a/#": ["a", "a/", "a/*", "a//c", "a/b", "a/b.c", "a/b/c"], "a/+/c": ["a//c", "a/b/c"],
           "+/x": ["/x"], "$SYS/#": ["$SYS/x"], "+": ["a", "a.b"],
           "#": ["/x", "a", "a.b", "a/", "a/*", "a//c", "a/b", "a/b.c", "a/b/c"]}


@rule({"live": False, "retained": True}, web=True)
def test_topics_match_by_mqtt_rules(site, retained):
    def subscribers():
        return {name: site.client(version=4, filters={name: 1, "$end": 1}) for name in MATCHES}

    publisher, clients = site.client(version=4), None if retained else subscribers()
    for topic in sorted({topic for topics in MATCHES.values() for topic in topics}):
        publisher.publish(topic, retain=retained)
    clients = clients or subscribers()
    publisher.publish("$end")
    eq({name: sorted(topics_until(client, "$end")) for name, client in clients.items()}, MATCHES)


@case("own", oracle=False, reason=WHY)
def test_interceptors_annotate_every_message_of_a_client(env):
    site = start(env, "mqtt.message_interceptors.incoming.set_client_id_annotation.enabled = true\n"
                      "message_interceptors.incoming.set_header_routing_node.overwrite = true\n"
                      "message_interceptors.incoming.set_header_timestamp.overwrite = true\n")
    amqp, watcher = site.amqp(), site.client(filters={"#": 0})
    client = site.stored("meter", will={"topic": "will", "payload": ""})
    stamps = {"x-opt-mqtt-client-id": "meter", "x-routed-by": site.node.name, "timestamp_in_ms": mock.ANY}
    forged = {"user": [("x-opt-mqtt-client-id", "other")]}
    for more in ({"qos": 0}, {"qos": 1}, {"qos": 2}, {"retain": True}, {"props": {"expiry": 60}},
                 {"props": forged}):
        client.publish("t", **more)
        headers = untyped(amqp.delivery().props)["headers"]
        eq(headers, stamps, str(more))
        eq(watcher.message().props.get("user"), more.get("props", {}).get("user"), str(more))
    client.shut()
    eq(untyped(amqp.delivery().props)["headers"], stamps, "the will")
