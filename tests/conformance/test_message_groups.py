"""Message groups in each protocol, and the requests that a queue with groups refuses."""

from amqp10_wire import ULong, message
from harness import bodies, case, closes_channel, drain, eq, has, until, until_count
from mqtt_site import Site
from mqtt_wire import PUBACK, PUBLISH
from test_amqp10 import SETTLED, client, filled, refusal
from test_shovels import Shovels
from test_shovels_amqp10 import ends
from test_stomp import raw

OURS = {"oracle": False, "reason": "RabbitMQ has no message groups"}
BY_HEADER = {"x-group-by": "header:k"}
AUTO_ACK = "automatic acknowledgement cannot keep the order"


def publish(channel, queue, *texts):
    """The key of a message is its first letter."""
    for text in texts:
        channel.publish_confirmed("", queue, text.encode(), {"headers": {"k": text[0]}, "delivery_mode": 2})


@case(**OURS, table={"classic": "classic", "quorum": "quorum"})
def test_a_key_waits_for_its_unacknowledged_message(env, kind):
    first, queue, _ = filled(env, kind=kind, arguments=BY_HEADER)
    publish(first, queue, "a1", "a2", "b1")
    first.qos(1)
    first.consume(queue)
    eq(first.delivery().body, b"a1")
    second = env.ch()
    second.consume(queue)
    eq(second.delivery().body, b"b1")
    first.close()
    returned = second.delivery()
    publish(filled(env)[0], queue, "c1")
    eq(bodies([returned, second.delivery()]), ["a1", "c1"])
    second.ack(returned.delivery_tag)
    eq(second.delivery().body, b"a2")


@case(**OURS)
def test_settings_that_cannot_keep_the_order_are_refused(env):
    for arguments, text in (({"x-group-by": "customer"}, "expected routing-key, header:NAME or group-id"),
                            ({"x-group-window": 2}, "needs the argument x-group-by"),
                            (BY_HEADER | {"x-group-window": 0}, "value_zero"),
                            (BY_HEADER | {"x-queue-type": "stream"}, "rabbit_stream_queue"),
                            (BY_HEADER | {"x-requeue-to": "back"}, "would break the order")):
        with closes_channel(406, f".*{text}"):
            env.ch().declare(env.name(), arguments, durable=True)
    for definition, text in (({"group-by": "header:"}, "use routing-key"),
                             ({"group-window": 2}, "needs group-by"),
                             ({"group-by": "group-id", "requeue-to": "back"}, "would break the order")):
        policy = {"pattern": "^$", "definition": definition}
        has(env.http("PUT", f"/api/policies/%2F/{env.name()}", policy)[1]["reason"], text)
    queue = env.name()
    env.policy(f"^{queue}$", {"requeue-to": "back"})
    with closes_channel(406, ".*a policy sets"):
        env.ch().declare(queue, BY_HEADER, durable=True)
    for arguments in ({}, {"x-group-by": "group-id"}):
        channel, queue, _ = filled(env, arguments=arguments)
        with closes_channel(406, ".*inequivalent arg 'x-group-by'"):
            channel.declare(queue, BY_HEADER, durable=True)


@case(**OURS)
def test_auto_ack_is_refused_unless_the_consumer_is_alone(env):
    channel, queue, address = filled(env, arguments=BY_HEADER)
    with closes_channel(406, f".*{AUTO_ACK}"):
        channel.consume(queue, no_ack=True)
    eq(refusal(client(env), True, address, snd_settle_mode=SETTLED), "precondition-failed")
    for is_single in (True, False):
        channel, queue, _ = filled(env, arguments=BY_HEADER | {"x-single-active-consumer": is_single})
        channel.consume(queue, no_ack=True, exclusive=not is_single)
        publish(channel, queue, "a1", "a2")
        eq(bodies(channel.deliveries(2)), ["a1", "a2"])


@case(**OURS)
def test_a_policy_with_groups_refuses_no_client(env):
    channel, queue = env.ch(), env.name()
    env.policy(f"^{queue}$", {"group-by": "header:k"})
    channel.declare(queue, {"x-requeue-to": "back"}, durable=True)
    channel.confirm()
    channel.consume(queue, no_ack=True)
    publish(channel, queue, "a1", "a2")
    eq(bodies(channel.deliveries(2)), ["a1", "a2"])
    has(env.ctl("explain", "queue", queue, check=False).out, "ignores x-requeue-to")
    channel, queue, address = filled(env)
    env.policy(f"^{queue}$", {"group-by": "header:k"})
    peer = client(env)
    receiver = peer.receiver(address, snd_settle_mode=SETTLED)
    publish(channel, queue, "a1")
    eq(peer.receive(receiver).data, b"a1")


@case(**OURS)
def test_an_auto_ack_consumer_continues_when_a_policy_adds_groups(env):
    channel, queue, _ = filled(env)
    channel.consume(queue, no_ack=True)
    env.policy(f"^{queue}$", {"group-by": "header:k"})
    publish(channel, queue, "a1", "a2")
    eq(bodies(channel.deliveries(2)), ["a1", "a2"])


@case(**OURS, table={
    "group_id": ("group-id", [{"properties": {"group_id": "long" * 100 + end}} for end in "aab"]),
    "property": ("header:k", [{"application": {"k": key}} for key in (ULong(7), "7", 8)]),
    "annotation": ("header:x-k", [{"annotations": {"x-k": key}} for key in (-7, "-7", 7)])})
def test_amqp10_messages_are_grouped_by(env, row):
    group_by, sections = row
    _, _, address = filled(env, arguments={"x-group-by": group_by})
    peer = client(env)
    sender = peer.sender(address)
    for body, given in zip((b"a1", b"a2", b"b1"), sections):
        peer.publish(sender, message(body, **given))
    receiver = peer.receiver(address)
    first = peer.receive(receiver)
    eq((first.data, peer.receive(receiver).data), (b"a1", b"b1"))
    peer.settle(first)
    eq(peer.receive(receiver).data, b"a2")


@case("stomp", **OURS)
def test_stomp_declares_and_consumes_a_queue_with_groups(env):
    queue = {"destination": f"/queue/{env.name()}", "x-group-window": "2", **BY_HEADER}
    peer = raw(env).connect()
    for text in ("a1", "a2", "a3", "b1"):
        peer.call("SEND", {**queue, "k": text[0]}, text.encode())
    peer.call("SUBSCRIBE", {**queue, "id": "1", "ack": "client-individual"})
    got = [peer.expect("MESSAGE") for _ in range(3)]
    eq(sorted(bodies(got)), ["a1", "a2", "b1"])
    peer.send("ACK", {"id": got[0]["ack"]})
    eq(peer.expect("MESSAGE").body, b"a3")
    peer.send("SUBSCRIBE", {**queue, "id": "2"})
    has(peer.expect("ERROR").body.decode(), AUTO_ACK)


@case("mqtt", **OURS)
def test_a_broad_policy_groups_shared_mqtt_subscriptions_and_no_session(env):
    site = Site(env)
    site.put(f"policies/{site.vhost}/all", {"pattern": "", "definition": {"group-by": "header:k"}})
    sessions = [site.stored(env.name("c"), filters={"t": qos}) for qos in (0, 1)]
    worker, device = site.client(filters={"$share/workers/t": 1}), site.client()
    sent = [b"a1", b"a2", b"b1"]
    for body in sent:
        device.publish("t", body, props={"user": [("other", "x"), ("k", body[:1].decode())]})
    for session in sessions:
        eq([session.expect(PUBLISH).payload for _ in sent], sent)
    first = worker.expect(PUBLISH)
    eq((first.payload, worker.expect(PUBLISH).payload), (b"a1", b"b1"))
    worker.answer(PUBACK, first.id)
    eq(worker.message().payload, b"a2")


@case(**OURS, table={"amqp091": "amqp091", "amqp10": "amqp10"})
def test_a_shovel_moves_its_count_of_one_key_through(env, protocol):
    shovels = Shovels(env)
    env.policy("^a$", {"group-by": "routing-key"}, vhost=shovels.vhost)
    shovels.fill("a", range(10))
    shovels.start("s", src_delete_after=7, **ends(shovels, protocol, "amqp091"))
    until(lambda: env.http("GET", f"{shovels.path}/s")[0] == 404, "the shovel deletes itself")
    eq(bodies(drain(shovels.ch, "b")), list("0123456"))
    until_count(shovels.ch, "a", 3)
