"""The compatibility level 4.3, and what stays the same at level 4.2."""

import time

from amqp10_wire import Timestamp, UInt, connect, message
from harness import bodies, case, closes_channel, drain, eq, has, until, until_count
from test_compat_level import DEAD, QUORUM, api, channel_to, deliveries_of_one, node_at, versions
from test_http import rates_node

OURS = {"oracle": False, "reason": "the rules are those of RabbitMQ 4.3"}
SINGLE = {**QUORUM, "x-single-active-consumer": True}


def begin(env, level="4.3", config="", **queues):
    """Starts a node with these durable queues. Returns it, and a channel with confirms."""
    node = rates_node(env, "level", config=f"warren.compat_level = {level}\n{config}")
    ch = channel_to(env, node)
    ch.confirm()
    for name, arguments in queues.items():
        ch.declare(name, durable=True, arguments=arguments)
    return node, ch


def client(env, node):
    return connect(env, node).start()


def counts(got):
    return got.headers.get("x-acquired-count"), got.headers.get("x-delivery-count")


def is_active(c, link):
    return c.expect("flow", handle=link).properties["rabbitmq:active"]


def further_frames(c):
    c.sync()
    return c.early


@case(**OURS)
def test_a_switch_to_level_4_3_changes_the_version_and_only_new_queues(env):
    node = node_at(env, "4.2")
    ch = channel_to(env, node)
    ch.confirm()
    ch.declare("old", durable=True, arguments=QUORUM)
    node.ctl("set_compat_level", "4.3")
    eq(versions(env, node) | {client(env, node).opened.properties["version"]}, {"4.3.0"})
    ch.declare("new", durable=True, arguments=QUORUM)
    exported = api(node, "definitions")
    node.ctl("set_compat_level", "4.2")
    for queue in ("old", "new"):
        ch.delete(queue)
    eq(node.http("POST", "/api/definitions", exported)[0], 204)
    eq([api(node, f"queues/%2f/{queue}")["compat_level"] for queue in ("old", "new")], ["4.2", "4.3"])
    eq((deliveries_of_one(ch, "old"), deliveries_of_one(ch, "new")), (21, 30))


@case(**OURS)
def test_priorities_are_strict_for_both_protocols(env):
    node, ch = begin(env, q=QUORUM)
    c = client(env, node)
    link = c.sender("/queues/q")
    for priority in (0, None, 3, 200, 5):
        ch.publish_confirmed("", "q", f"old {priority}", {} if priority is None else {"priority": priority})
        c.publish(link, message(f"new {priority}".encode(), header={"priority": priority}))
    eq(bodies(drain(ch, "q")),
       [f"{protocol} {priority}" for priority in (200, 5, None, 3, 0) for protocol in ("old", "new")])


@case(**OURS)
def test_reject_and_a_closed_channel_are_failures_and_nack_is_not(env):
    node, ch = begin(env, dead=QUORUM, q={**QUORUM, **DEAD, "x-delivery-limit": 2})
    ch.publish_confirmed("", "q")
    ch.nack(ch.get("q").delivery_tag)
    got = ch.get("q")
    eq(counts(got), (1, None))
    ch.reject(got.delivery_tag)
    other = channel_to(env, node)
    other.consume("q")
    eq(counts(other.delivery()), (2, 1))
    other.close()
    has(node.ctl("peek", "q", "1", tool="rabbitmq-queues").out, "x-acquired-count")

    c = client(env, node)
    link = c.receiver("/queues/q")
    for acquired, outcome in enumerate(("released", "modified"), 3):
        got = c.receive(link)
        eq((got.annotations["x-acquired-count"], got.header.delivery_count), (acquired, 2))
        c.settle(got, outcome)
    c.settle(c.receive(link), "modified", delivery_failed=True)
    eq(until(lambda: ch.get("dead"), "the dead letter").headers["x-first-death-reason"], "delivery_limit")


@case(**OURS)
def test_only_the_chosen_kind_of_return_waits(env):
    def retry(kind):
        return {**QUORUM, "x-delayed-retry-type": kind, "x-delayed-retry-min": 3_600_000}

    node, ch = begin(env, failed=retry("failed"), returned=retry("returned"))
    for queue, at_once, later in (("failed", ch.nack, ch.reject), ("returned", ch.reject, ch.nack)):
        ch.publish_confirmed("", queue)
        at_once(ch.get(queue).delivery_tag)
        later(ch.get(queue).delivery_tag)
        eq(ch.get(queue), None, queue)

    c = client(env, node)
    ch.publish_confirmed("", "failed", "chosen")
    link = c.receiver("/queues/failed")
    due = Timestamp(time.time() * 1000 + 300)
    c.settle(c.receive(link), "modified", delivery_failed=True,
             message_annotations={"x-opt-delivery-time": due})
    eq(c.receive(link).data, b"chosen")
    assert time.time() * 1000 >= due, "the message came before its time"


@case(**OURS)
def test_a_timeout_releases_the_delivery_and_stops_the_link_until_it_is_settled(env):
    node, ch = begin(env, q={**QUORUM, "x-delivery-limit": 0})
    c = client(env, node)
    link = c.receiver("/queues/q", properties={"rabbitmq:consumer-timeout": UInt(100)})
    ch.publish_confirmed("", "q", "slow")
    late = c.receive(link)
    released = c.expect("disposition", first=late.transfer.delivery_id)
    eq((released.role, released.settled, released.state.kind), (False, False, "released"))
    until_count(ch, "q", 1)
    eq(further_frames(c), [])
    c.settle(late)
    again = c.receive(link)
    eq((again.data, again.header.delivery_count, again.annotations["x-acquired-count"]), (b"slow", 0, 1))
    refused = c.attach(True, "/queues/q", properties={"rabbitmq:consumer-timeout": "soon"})
    has(c.expect("detach", handle=refused.handle).error.description, "x-consumer-timeout")


@case(**OURS)
def test_neither_a_queue_nor_a_consumer_lifts_the_timeout_of_an_operator_policy(env):
    node, ch = begin(env, zero={**QUORUM, "x-consumer-timeout": 0}, plain=QUORUM)
    node.ctl("set_operator_policy", "bound", ".*", '{"consumer-timeout": 100}')
    for queue, properties in (("zero", {}), ("plain", {"rabbitmq:consumer-timeout": UInt(3_600_000)})):
        c = client(env, node)
        link = c.receiver(f"/queues/{queue}", properties=properties)
        ch.publish_confirmed("", queue)
        eq(c.expect("disposition", first=c.receive(link).transfer.delivery_id).state.kind, "released")


@case(**OURS)
def test_a_timeout_cancels_a_consumer_of_amqp_0_9_1_and_spares_classic_queues(env):
    node, ch = begin(env, config="consumer_timeout = 100\n", classic={}, q={**QUORUM, "x-delivery-limit": 0})
    for queue in ("classic", "q"):
        ch.publish_confirmed("", queue)
        tag = ch.consume(queue)
        late = ch.delivery()
    eq(ch.wait("basic.cancel").consumer_tag, tag)
    ch.ack(late.delivery_tag)
    eq([ch.declare(queue, passive=True).message_count for queue in ("classic", "q")], [0, 1])

    deaf = env.conn(port=node.port, capabilities={}).channel()
    deaf.consume("q")
    eq(counts(deaf.delivery()), (1, None))
    with closes_channel(406, "PRECONDITION_FAILED - delivery acknowledgement"):
        deaf.dies(10)
    until_count(ch, "q", 1)


@case(**OURS)
def test_receivers_hear_who_is_active_and_a_timeout_passes_that_on(env):
    node, ch = begin(env, q=SINGLE)
    first, second = client(env, node), client(env, node)
    slow = first.receiver("/queues/q", properties={"rabbitmq:consumer-timeout": UInt(100)})
    eq(is_active(first, slow), True)
    waiting = second.receiver("/queues/q")
    eq(is_active(second, waiting), False)

    ch.publish_confirmed("", "q", "job")
    late = first.receive(slow)
    eq((is_active(first, slow), is_active(second, waiting)), (False, True))
    second.settle(second.receive(waiting))
    first.settle(late, "released")
    second.detach(waiting)
    eq(is_active(first, slow), True)

    higher = second.receiver("/queues/q", properties={"rabbitmq:priority": 5})
    eq((is_active(first, slow), is_active(second, higher)), (False, True))
    second.detach(higher)
    ch.publish_confirmed("", "q", "next")
    eq(first.receive(slow).data, b"next")


@case(**OURS)
def test_a_rejected_outcome_names_the_queue_and_the_reason(env):
    node, ch = begin(env, roomy=QUORUM, full={"x-max-length": 1, "x-overflow": "reject-publish"})
    for queue in ("roomy", "full"):
        ch.bind(queue, "amq.fanout")
    c = client(env, node)
    link = c.sender("/exchanges/amq.fanout")
    eq(c.publish(link, message(b"first")).kind, "accepted")
    error = c.publish(link, message(b"second")).error
    eq((error.condition, error.info), ("amqp:resource-limit-exceeded", {"queue": "full", "reason": "maxlen"}))
    ch.purge("full")
    eq(c.publish(link, message(b"third")).kind, "accepted")


@case(**OURS)
def test_level_4_2_keeps_its_answers(env):
    node, ch = begin(env, "4.2", q={**SINGLE, "x-consumer-timeout": 100},
                     full={"x-max-length": 0, "x-overflow": "reject-publish"}, plain=QUORUM)
    ch.publish_confirmed("", "plain")
    ch.reject(ch.get("plain").delivery_tag)
    c = client(env, node)
    eq(c.opened.properties["version"], "4.2.5")
    got = c.receive(c.receiver("/queues/plain"))
    eq((got.annotations["x-delivery-count"], got.header.delivery_count), (1, 0))
    c.settle(got)
    eq(c.publish(c.sender("/queues/full"), message(b"m")).error, None)
    link = c.receiver("/queues/q")
    eq(further_frames(c), [])
    ch.publish_confirmed("", "q")
    c.receive(link)
    has(c.expect("end").error.description, "timed out")


@case(**OURS)
def test_no_dead_letter_has_a_first_acquirer(env):
    node, ch = begin(env, "4.2", dead=QUORUM, q={**QUORUM, **DEAD, "x-delivery-limit": 0})
    c = client(env, node)
    dead = c.receiver("/queues/dead")
    ch.publish_confirmed("", "q", "expired", {"expiration": "0"})
    eq(c.receive(dead).header.first_acquirer, False)
    for requeue in (False, True):
        ch.publish_confirmed("", "q")
        ch.nack(ch.get("q").delivery_tag, requeue=requeue)
        eq(c.receive(dead).header.first_acquirer, False)
    ch.publish_confirmed("", "q")
    got = c.receive(c.receiver("/queues/q"))
    eq(got.header.first_acquirer, True)
    c.settle(got, "rejected")
    eq(c.receive(dead).header.first_acquirer, False)
