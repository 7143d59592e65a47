"""The packets of an MQTT client take effect in their order, also if it waits for no answer."""

import contextlib
import itertools
import socket
import ssl

import transports
from harness import eq
from mqtt_site import rule, topics_until
from mqtt_wire import DISCONNECT, PUBCOMP, PUBLISH, PUBREC, PUBREL, UNSUBSCRIBE, packet, text

SESSIONS = {"clean": False, "stored": True}
# Each kind of PUBLISH is a pair of its QoS and its retain flag.
MESSAGES = list(itertools.product((0, 1, 2), (False, True)))


def publish(client, topic, payload, kind):
    return client.publish_packet(topic, payload, *kind, id=next(client.ids))


def unsubscribe(client, topic):
    head = next(client.ids).to_bytes(2, "big") + client.properties(None)
    return packet(UNSUBSCRIBE, head + text(topic), 2)


def messages_until(client, last):
    """Returns (topic, payload, retain) of each message before the topic `last`, and acknowledges none."""
    found = []
    while (got := client.receive()).topic != last:
        if got.kind == PUBLISH:
            found.append((got.topic, got.payload.decode(), got.retain))
    return found


@rule(SESSIONS, web=True)
def test_every_pair_of_packets_takes_effect_in_order(site, stored):
    watcher, client = site.client(version=4, filters={"#": 0}), site.client(version=4, clean=not stored)
    data, published, received, retained = client.subscribe_packet({"end": 0}), [], [], {}
    pairs = itertools.product(MESSAGES + ["subscribe", "unsubscribe"], repeat=2)
    for number, (pair, first) in enumerate(itertools.product(pairs, ([], ["subscribe"]))):
        topic, subscribed = f"t/{number}", False
        for step, kind in enumerate([*first, *pair]):
            if kind == "subscribe":
                data, subscribed = data + client.subscribe_packet({topic: 0}), True
                received += [(topic, retained[topic], True)] if topic in retained else []
            elif kind == "unsubscribe":
                data, subscribed = data + unsubscribe(client, topic), False
            else:
                data += publish(client, topic, str(step), kind)
                published.append((topic, str(step), False))
                received += published[-1:] if subscribed else []
                retained |= {topic: str(step)} if kind[1] else {}
    client.write(data + client.publish_packet("end"))
    eq(messages_until(watcher, "end"), published)
    eq(sorted(messages_until(client, "end")), sorted(received))
    late = site.client(version=4, filters=dict.fromkeys(retained, 0))
    eq({got.topic: got.payload.decode() for got in (late.message() for _ in retained)}, retained)


@rule(SESSIONS)
def test_disconnect_and_the_will_follow_the_last_messages(site, stored):
    watcher = site.client(filters={"#": 0})
    for number, pair in enumerate(itertools.product(MESSAGES, repeat=2)):
        topic, will = f"t/{number}", {"topic": "will", "payload": ""}
        client = site.stored("c", will=will) if stored else site.client(will=will)
        client.ids = itertools.count(2 * number + 1)  # No packet id is released.
        client.write(b"".join(publish(client, topic, str(step), kind) for step, kind in enumerate(pair))
                     + packet(DISCONNECT, b"\4"))
        client.last_packets()
        eq(messages_until(watcher, "will"), [(topic, "0", False), (topic, "1", False)], str(pair))


@rule(SESSIONS)
def test_a_retained_message_is_stored_when_disconnect_has_closed_the_connection(site, stored):
    reader = site.client(filters={"end": 0})
    for qos in (0, 1, 2):
        client = site.stored("c") if stored else site.client()
        client.write(client.publish_packet(f"t/{qos}", qos=qos, retain=True) + packet(DISCONNECT))
        client.last_packets()
        reader.write(reader.subscribe_packet({f"t/{qos}": 0}) + reader.publish_packet("end"))
        eq(messages_until(reader, "end"), [(f"t/{qos}", "m", True)])


@rule({"disconnect": packet(DISCONNECT), "lost": b"", "malformed": b"\0\0"})
def test_a_message_seen_live_is_retained_although_its_publisher_has_gone(site, ending):
    reader = site.client(filters={"t/#": 0, "end": 0})
    for number in range(30):
        client, topic = site.client(), f"t/{number}"
        client.write(client.publish_packet(topic, retain=True) + client.publish_packet("end") + ending)
        client.shut()
        eq(messages_until(reader, "end"), [(topic, "m", False)])
        reader.write(reader.subscribe_packet({topic: 0}) + reader.publish_packet("end"))
        eq(messages_until(reader, "end"), [(topic, "m", True)])


@rule()
def test_a_qos_2_message_precedes_the_will_of_a_lost_connection(site):
    watcher = site.client(filters={"#": 0})
    client = site.stored("c", will={"topic": "will", "payload": ""})
    client.write(client.publish_packet("last", qos=2))
    client.shut()
    eq(topics_until(watcher, "will"), ["last"])


@rule()
def test_a_packet_id_can_be_released_and_used_again_without_waiting(site):
    watcher, client = site.client(filters={"#": 0}), site.stored("c")
    client.write(b"".join(client.publish_packet(topic, qos=2, id=7) + packet(PUBREL, b"\0\7", 2)
                          for topic in "abc") + client.publish_packet("end"))
    eq([(got.kind, got.reason) for got in (client.receive() for _ in range(6))],
       [(PUBREC, 0), (PUBCOMP, 0)] * 3)
    eq(topics_until(watcher, "end"), list("abc"))


@rule()
def test_a_retained_message_behind_subscribe_is_not_sent_as_retained_too(site):
    client, topics = site.client(), [f"r/{number:02}" for number in range(20)]
    for topic in topics:
        client.publish(topic, retain=True)
    client.subscribe({"r/+": 1})
    client.publish("r/new", retain=True)  # The older ones wait for acknowledgements meanwhile.
    eq([(got.topic, got.retain) for got in (client.message() for _ in range(21))],
       [(topic, True) for topic in topics] + [("r/new", False)])


@rule()
def test_only_a_later_subscription_gets_the_clients_own_retained_message_as_retained(site):
    client, topics = site.client(), [f"r/{number:02}" for number in range(20)]
    for topic in topics:
        client.publish(topic, retain=True)
    client.subscribe({"r/+": 1})
    client.publish("r/new", retain=True)
    client.subscribe({"+/new": 1})
    eq([(got.topic, got.retain) for got in (client.message() for _ in range(22))],
       [(topic, True) for topic in topics] + [("r/new", True), ("r/new", False)])


@rule()
def test_packets_that_arrive_with_the_end_of_tls_take_effect(site):
    watcher, incoming, outgoing = site.client(filters={"#": 0}), ssl.MemoryBIO(), ssl.MemoryBIO()
    context = ssl.create_default_context(cafile=transports.setting(site.node, "ssl_options.cacertfile"))
    tls = context.wrap_bio(incoming, outgoing, server_hostname="localhost")
    port = transports.port(site.node, "mqtt", "tls")
    with socket.create_connection(("127.0.0.1", port), 60) as plain:
        def complete(call):
            while True:
                with contextlib.suppress(ssl.SSLWantReadError):
                    return call()
                plain.sendall(outgoing.read())
                incoming.write(plain.recv(65536))

        complete(tls.do_handshake)
        tls.write(watcher.connect_packet("c", props={"session_expiry": 60}, **site.login()))
        complete(tls.read)
        tls.write(watcher.publish_packet("a", qos=2) + watcher.publish_packet("b")
                  + watcher.subscribe_packet({"x": 0}) + watcher.publish_packet("end"))
        with contextlib.suppress(ssl.SSLWantReadError):
            tls.unwrap()
        plain.sendall(outgoing.read())
        eq(topics_until(watcher, "end"), ["a", "b"])
        while plain.recv(65536):  # The node closes the connection.
            pass
