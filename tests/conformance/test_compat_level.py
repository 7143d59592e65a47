"""The compatibility level, and what differs between the levels 3.10 and 4.2."""

from harness import bodies, case, closes_channel, closes_connection, drain, eq, has, until
from test_http import ask_or_none, rates_node

OURS = {"oracle": False, "reason": "RabbitMQ 3.10 has no compatibility level"}
QUORUM = {"x-queue-type": "quorum"}
DEAD = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}


def node_at(env, level):
    return rates_node(env, "level", config=f"warren.compat_level = {level}\n")


def channel_to(env, node):
    return env.conn(port=node.port).channel()


def api(node, path):
    status, answer = node.http("GET", "/api/" + path)
    eq(status, 200, path)
    return answer


def versions(env, node):
    return {env.conn(port=node.port).server.server_properties["version"],
            api(node, "overview")["rabbitmq_version"], api(node, "definitions")["rabbit_version"]}


def publish_priorities(ch, queue, priorities):
    for priority in priorities:
        ch.publish_confirmed("", queue, priority, {"priority": int(priority), "delivery_mode": 2})


def order_of(ch, queue):
    return "".join(bodies(drain(ch, queue)))


def deliveries_of_one(ch, queue, most=30):
    """Returns one message again and again. The result is `most` if the queue never gives it up."""
    ch.publish_confirmed("", queue)
    for number in range(most):
        got = ch.get(queue)
        if got is None:
            return number
        ch.nack(got.delivery_tag)
    ch.purge(queue)
    return most


@case(**OURS)
def test_a_switch_changes_the_version_and_only_new_queues(env):
    node = node_at(env, "3.10")
    ch = channel_to(env, node)
    ch.confirm()
    ch.declare("old", durable=True, arguments=QUORUM)
    eq(versions(env, node), {"3.10.8"})
    has(node.ctl("set_compat_level", "5", check=False).err, "3.10, 4.2 or 4.3")
    node.ctl("set_compat_level", "4.2")
    node.ctl("set_cluster_name", "renamed")
    for queue in ("old", "new"):
        ch.declare(queue, durable=True, arguments=QUORUM)
        publish_priorities(ch, queue, "009")
    node.kill9()
    node.start()
    until(lambda: ask_or_none(node), "the API")
    eq(versions(env, node), {"4.2.5"})
    has(node.ctl("status").out, "4.2.5")
    exported = api(node, "definitions")
    node.ctl("set_compat_level", "3.10")
    eq(versions(env, node), {"3.10.8"})
    ch = channel_to(env, node)
    ch.confirm()
    eq((order_of(ch, "old"), order_of(ch, "new")), ("009", "900"))
    for queue in ("old", "new"):
        ch.delete(queue)
    eq(node.http("POST", "/api/definitions", exported)[0], 204)
    eq((deliveries_of_one(ch, "old"), deliveries_of_one(ch, "new")), (30, 21))


@case(**OURS)
def test_level_4_2_has_a_default_delivery_limit_and_names_the_queue_type(env):
    node = node_at(env, "4.2")
    ch = channel_to(env, node)
    ch.confirm()
    node.ctl("set_policy", "p", "^by-policy$", '{"delivery-limit": -1}')
    for queue, arguments, deliveries, shown in (("default", QUORUM, 21, 20),
                                                ("none", {**QUORUM, "x-delivery-limit": -1}, 30, "unlimited"),
                                                ("higher", {**QUORUM, "x-delivery-limit": 25}, 26, 25),
                                                ("by-policy", QUORUM, 30, "unlimited"),
                                                ("classic", {}, 30, None)):
        ch.declare(queue, durable=True, arguments=arguments)
        eq(deliveries_of_one(ch, queue), deliveries, queue)
        eq(api(node, f"queues/%2f/{queue}").get("delivery_limit"), shown, queue)
    eq(api(node, "queues/%2f/classic")["arguments"], {"x-queue-type": "classic"})
    eq(api(node, "vhosts/%2f")["default_queue_type"], "classic")


@case(**OURS)
def test_two_high_messages_to_one_normal(env):
    ch = channel_to(env, node_at(env, "4.2"))
    ch.confirm()
    for queue in ("fetched", "consumed", "older-high"):
        ch.declare(queue, durable=True, arguments=QUORUM)
        publish_priorities(ch, queue, "5678900" if queue == "older-high" else "0044595959")
    eq(order_of(ch, "fetched"), "5905905944")
    eq(order_of(ch, "older-high"), "5678900")
    ch.consume("consumed", no_ack=True)
    eq("".join(bodies(ch.deliveries(10))), "5905905944")
    with closes_channel(406):
        ch.declare("refused", durable=True, arguments={**QUORUM, "x-max-priority": 5})


@case(**OURS)
def test_a_consumer_of_higher_priority_takes_over_when_all_is_settled(env):
    node = node_at(env, "4.2")
    ch, low, high = (channel_to(env, node) for _ in range(3))
    ch.confirm()
    ch.declare("q", durable=True, arguments={**QUORUM, "x-single-active-consumer": True})
    low.consume("q", arguments={"x-priority": 1})
    ch.publish_confirmed("", "q", "first")
    held = low.delivery()
    tag = high.consume("q", arguments={"x-priority": 10})
    ch.publish_confirmed("", "q", "second")
    low.nothing()
    high.nothing()
    low.ack(held.delivery_tag)
    eq(high.delivery().body, b"second")
    high.cancel(tag)
    ch.publish_confirmed("", "q", "third")
    eq(low.delivery().body, b"third")


@case(table={"3.10": ("3.10", 2, 0), "4.2": ("4.2", 1, None)}, **OURS)
def test_the_level_decides_death_counts_and_the_error_for_an_unknown_exchange_type(env, arg):
    level, republished_count, first_delivery_count = arg
    ch = channel_to(env, node_at(env, level))
    ch.declare("q", durable=True, arguments={**QUORUM, **DEAD})
    ch.declare("dead", arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q"})

    def take(queue):
        return until(lambda: ch.get(queue), f"a message in {queue}")

    def count_in_q(message):
        return next(death["count"] for death in message.headers["x-death"] if death["queue"] == "q")

    ch.publish("", "q", props={"headers": {"x-death": [{"queue": "q", "reason": "rejected", "count": 1}]}})
    got = take("q")
    eq(got.headers.get("x-delivery-count"), first_delivery_count)
    ch.reject(got.delivery_tag, requeue=False)
    got = take("dead")
    eq(count_in_q(got), republished_count)
    ch.reject(got.delivery_tag, requeue=False)
    ch.reject(take("q").delivery_tag, requeue=False)
    eq(count_in_q(take("dead")), republished_count + 1, "the broker's own x-death is counted on")
    with closes_channel(406) if level == "4.2" else closes_connection(503):
        ch.exchange("x", "no-such-type")


@case(oracle=False, reason="the oracle runs without the federation plugin")
def test_an_upstream_exchange_limits_hops_and_breaks_cycles(env):
    ch, exchange = env.ch(), env.name("x")
    ch.confirm()
    ch.exchange(exchange, "x-federation-upstream", auto_delete=True,
                arguments={"x-max-hops": 2, "x-downstream-name": "down", "x-downstream-vhost": "/"})
    queue = ch.declare(exclusive=True).queue
    ch.bind(queue, exchange)
    other, other_vhost = {"cluster-name": "up", "vhost": "/"}, {"cluster-name": "down", "vhost": "v"}
    for body, hops in (("new", None), ("one hop", [other]), ("two hops", [other, other]),
                       ("cycle", [{"cluster-name": "down", "vhost": "/"}]), ("other vhost", [other_vhost])):
        ch.publish_confirmed(exchange, "key", body, {"headers": {"x-received-from": hops} if hops else {}})
    eq(bodies(drain(ch, queue)), ["new", "one hop", "other vhost"])
    with closes_channel(406):
        ch.exchange(env.name("x"), "x-federation-upstream")
