"""MQTT deliveries that do not come from the session's own queue: retained messages, shared subscriptions
and dead letters."""

from harness import eq, until
from mqtt_site import rule, topics_until
from mqtt_wire import DISCONNECT, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, packet


def seen(got):
    return got.topic, got.payload, got.id, got.qos, got.retain, got.props


@rule({"qos1": 1, "qos2": 2})
def test_unacknowledged_retained_messages_come_again_with_their_packet_ids(site, qos):
    publisher, topics = site.client(), [f"r/{number:02}" for number in range(25)]
    for topic in topics:
        publisher.publish(topic, qos=2, retain=True)
    client = site.stored("c")
    eq(client.subscribe({"r/+": qos}, {"subscription_id": 7}), [qos])
    first = [client.expect(PUBLISH) for _ in range(10)]
    eq([(got.topic, got.qos, got.retain, got.dup, got.props) for got in first],
       [(topic, qos, True, False, {"subscription_id": [7]}) for topic in topics[:10]])
    client.disconnect()
    publisher.publish(topics[3], "newer", retain=True)
    client = site.stored("c")
    again = [client.message() for _ in first]
    eq([(seen(got), got.dup) for got in again], [(seen(got), True) for got in first])
    eq([(got.topic, got.dup) for got in (client.message() for _ in topics[10:])],
       [(topic, False) for topic in topics[10:]])
    live = client.message()
    eq((live.payload, live.retain), (b"newer", False))
    client.disconnect()
    publisher.publish("r/end")
    eq([topic for topic in topics_until(site.stored("c"), "r/end") if topic != live.topic], [])


@rule()
def test_a_released_retained_message_is_not_sent_again(site):
    publisher = site.client()
    publisher.publish("r", qos=2, retain=True)
    client = site.stored("c", filters={"r": 2})
    id = client.expect(PUBLISH).id
    client.answer(PUBREC, id)
    client.expect(PUBREL)
    client = site.stored("c")
    eq(client.expect(PUBREL).id, id)
    client.subscribe({"r": 2})
    second = client.message()
    assert second.id != id and not second.dup, second
    client.answer(PUBCOMP, id)
    publisher.publish("r", "live")
    eq(client.message().payload, b"live")


@rule()
def test_a_completed_message_that_its_queue_still_has_is_not_sent_again(site):
    publisher, topics = site.client(), [f"r/{number:02}" for number in range(30)]
    for topic in topics:
        publisher.publish(topic, retain=True)
    client = site.stored("c", filters={"t": 2})
    publisher.publish("t", qos=2)
    id = client.expect(PUBLISH).id
    client.subscribe({"r/+": 1})  # The queue is held back until all retained messages are sent.
    client.write(packet(PUBREC, id.to_bytes(2, "big")) + packet(DISCONNECT))
    client.last_packets()
    client = site.stored("c")
    eq(client.expect(PUBREL).id, id)
    client.answer(PUBCOMP, id)
    client.disconnect()
    publisher.publish("r/end")
    eq(topics_until(site.stored("c"), "r/end"), topics)


@rule()
def test_a_retained_message_that_is_acknowledged_with_disconnect_stays_acknowledged(site):
    publisher = site.client()
    publisher.publish("r", retain=True)
    client = site.stored("c", filters={"r": 1})
    client.answer(PUBACK, client.expect(PUBLISH).id)
    client.disconnect()
    publisher.publish("r", "live")
    eq(site.stored("c").message().payload, b"live")


@rule({"stored": True, "clean": False})
def test_a_qos_2_message_stays_with_its_member(site, stored):
    publisher, shared = site.client(), {"$share/g/t": 2}
    member = site.stored("c", filters=shared) if stored else site.client(filters=shared)
    publisher.publish("t", "first", qos=2)
    first = member.expect(PUBLISH)
    eq(first.qos, 2)
    other = site.client(filters=shared)
    member.disconnect()
    publisher.publish("t", "second", qos=2)
    eq(other.message().payload, b"second")
    if stored:
        again = site.stored("c").message()
        eq((seen(again), again.dup), (seen(first), True))


@rule()
def test_a_returned_qos_2_message_that_was_sent_with_qos_1_goes_to_another_member(site):
    member = site.client(filters={"$share/g/t": 1})
    site.client().publish("t", qos=2)
    member.expect(PUBLISH)
    other = site.client(filters={"$share/g/t": 2})
    member.disconnect()
    eq(other.message().qos, 2)


@rule()
def test_a_group_ends_with_the_session_of_its_last_member(site):
    publisher = site.client()
    site.stored("stays", filters={"$share/g/#": 1}).disconnect()
    site.client("expires", clean=False, props={"session_expiry": 1}, filters={"$share/g/$a": 1}).disconnect()
    site.stored("cleaned", filters={"$share/g/$b": 1}).disconnect()
    site.client("cleaned")
    publisher.publish("kept")
    for topic in ("$a", "$b"):
        until(lambda topic=topic: publisher.publish(topic) == 16, f"the group for {topic} ends", 60)
    eq(site.stored("stays").message().topic, "kept")


@rule({"same_key": (None, "a/b.c"), "new_key": ("a.d", "a/d")})
def test_a_dead_letter_keeps_its_topic_unless_it_gets_another_key(site, case):
    key, topic = case
    channel = site.env.ch(vhost=site.vhost, port=site.node.port)
    arguments = {"x-dead-letter-exchange": "amq.topic", **({"x-dead-letter-routing-key": key} if key else {})}
    queue = channel.declare(arguments=arguments, exclusive=True).queue
    channel.bind(queue, "amq.topic", "a.b.c")
    site.client().publish("a/b.c")
    client = site.client(filters={"a/+": 1})
    channel.reject(channel.get(queue).delivery_tag, requeue=False)
    eq(client.message().topic, topic)
