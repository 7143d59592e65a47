"""The policy keys max-delivery-rate and max-unacked in each protocol, and what the tools say about them."""

from harness import case, eq, has, until, until_count
from mqtt_site import Site
from mqtt_wire import PUBACK, PUBLISH
from test_amqp10 import client
from test_stomp import raw

OURS = {"oracle": False, "reason": "RabbitMQ cannot pace a queue"}


def paced(env, definition, bodies, kind="classic", operator=False):
    """The policy comes first, because it reaches the existing queues of a large virtual host in slices."""
    channel, queue = env.ch(), env.name()
    env.policy(f"^{queue}$", definition, operator=operator)
    channel.declare(queue, {"x-queue-type": kind}, durable=True)
    channel.confirm()
    for body in bodies:
        channel.publish("", queue, body)
    channel.wait_confirms()
    return channel, queue


def explanation(env, queue):
    return env.ctl("explain", "queue", queue, check=False).out


@case("stomp", **OURS, table={"classic": "classic", "quorum": "quorum"})
def test_the_clients_of_three_protocols_share_max_unacked(env, kind):
    channel, queue = paced(env, {"max-unacked": 3}, "abcde", kind)
    held = channel.get(queue, no_ack=False)
    stomp = raw(env).connect()
    stomp.send("SUBSCRIBE", {"destination": f"/amq/queue/{queue}", "id": "1", "ack": "client",
                             "prefetch-count": "1"})
    eq(stomp.expect("MESSAGE").body, b"b")
    peer = client(env)
    receiver = peer.receiver(f"/queues/{queue}")
    eq(peer.receive(receiver).data, b"c")
    eq(channel.get(queue), None)
    has(explanation(env, queue), "2 messages wait: a policy limits the unacknowledged messages to 3")
    channel.ack(held.delivery_tag)
    eq(peer.receive(receiver).data, b"d")
    until_count(channel, queue, 1)


@case("mqtt", **OURS)
def test_a_shared_mqtt_subscription_is_paced(env):
    site = Site(env)
    site.put(f"policies/{site.vhost}/all", {"pattern": "", "definition": {"max-unacked": 1}})
    worker, device = site.client(filters={"$share/workers/t": 1}), site.client()
    for body in (b"a", b"b"):
        device.publish("t", body)
    first = worker.expect(PUBLISH)
    until(lambda: "max-unacked" in env.ctl("list_queues", "-p", site.vhost, "limited_by").out,
          "the limit is reached")
    worker.answer(PUBACK, first.id)
    eq(worker.message().payload, b"b")


@case(**OURS)
def test_an_auto_ack_consumer_waits_for_the_rate_until_a_policy_raises_it(env):
    channel, queue = paced(env, {"max-delivery-rate": 0.001, "max-unacked": 1}, "abc", operator=True)
    channel.consume(queue, no_ack=True)
    eq(channel.delivery().body, b"a")
    text = explanation(env, queue)
    has(text, "2 messages wait: a policy limits the deliveries to 0.001 a second")
    has(text, "max-unacked does not limit its work")
    has(env.ctl("list_operator_policies").out, '"max-delivery-rate":0.001')
    env.policy(f"^{queue}$", {"max-delivery-rate": 50}, priority=1, operator=True)
    eq([channel.delivery().body for _ in range(2)], [b"b", b"c"])


@case(**OURS)
def test_a_wrong_pace_is_refused_in_words(env):
    for definition, text in (({"max-delivery-rate": 0}, "0 is not a valid number of deliveries a second"),
                             ({"max-unacked": 1.5}, "1.5 is not a valid whole number of messages above 0")):
        policy = {"pattern": "^$", "definition": definition}
        has(env.http("PUT", f"/api/policies/%2F/{env.name()}", policy)[1]["reason"], text)
