"""How long messages stay, how many, how often, and in which order."""

import time

from amqp_wire import Typed
from harness import bodies, case, count, drain, eq, until, until_count
from test_que import QQ, gone, unrouted


def dead_target(ch, **args):
    """A dead-letter target and the arguments that lead to it."""
    dead = ch.declare(exclusive=True).queue
    return dead, {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead, **args}


# -- time ----------------------------------------------------------------------------------------

@case(table={"classic": {}, "quorum": QQ})
def test_messages_are_dead_lettered_in_order_after_their_ttl(env, extra):
    ch = env.ch()
    dead, args = dead_target(ch, **extra, **{"x-message-ttl": 300})
    q = ch.declare(env.name(), durable=True, arguments=args).queue
    begin = time.monotonic()
    for i in range(3):
        ch.publish("", q, str(i))
    until(lambda: count(ch, dead) > 0, "the first dead letter")
    waited = time.monotonic() - begin
    assert waited > 0.25, waited
    until_count(ch, dead, 3)
    eq(count(ch, q), 0)
    eq(bodies(drain(ch, dead)), ["0", "1", "2"])
    ch.delete(q)


@case()
def test_ttl_0_drops_unless_delivered_at_once(env):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-message-ttl": 0}).queue
    ch.publish("", q, "lost")
    ch.sync()
    eq(count(ch, q), 0)
    eq(ch.get(q), None)
    ch.consume(q, no_ack=True)
    ch.publish("", q, "kept")
    eq(ch.delivery().body, b"kept")


@case(table={"0": 0, "largest": Typed("l", 315360000000)})
def test_the_bounds_of_a_ttl_are_accepted(env, value):
    env.ch().declare(exclusive=True, arguments={"x-message-ttl": value})


@case()
def test_unacked_messages_do_not_expire_until_requeued(env):
    ch = env.ch()
    dead, args = dead_target(ch, **{"x-message-ttl": 200})
    q = ch.declare(exclusive=True, arguments=args).queue
    tag = ch.consume(q)  # A basic.get could come after the message has expired.
    ch.publish("", q, "held")
    m = ch.delivery()
    ch.cancel(tag)
    ch.publish("", q, "other")
    until_count(ch, dead, 1)
    eq(ch.get(dead, no_ack=True).body, b"other")
    ch.reject(m.delivery_tag, requeue=True)
    until_count(ch, dead, 1)
    eq(ch.get(dead, no_ack=True).body, b"held")


@case(table={"message-lower": ("200", 60000), "queue-lower": ("60000", 200)})
def test_the_lower_ttl_wins(env, arg):
    ch = env.ch()
    dead, args = dead_target(ch, **{"x-message-ttl": arg[1]})
    q = ch.declare(exclusive=True, arguments=args).queue
    begin = time.monotonic()
    ch.publish("", q, props={"expiration": arg[0]})
    until_count(ch, dead, 1, 5)
    assert time.monotonic() - begin > 0.15


@case(table={"classic": {}, "quorum": QQ})
def test_expired_in_the_middle_leaves_at_the_head(env, extra):
    ch = env.ch()
    dead, args = dead_target(ch, **extra)
    q = ch.declare(env.name(), durable=True, arguments=args).queue
    ch.publish("", q, "long")
    ch.publish("", q, "short", {"expiration": "100"})
    ch.publish("", q, "long2")
    until_count(ch, q, 3)
    time.sleep(0.3)  # an expiry that must not show has no event
    eq((count(ch, q), count(ch, dead)), (3, 0), "the expired one waits behind the head")
    eq(ch.get(q, no_ack=True).body, b"long")
    until_count(ch, dead, 1)
    eq(ch.get(dead, no_ack=True).body, b"short")
    eq(ch.get(q, no_ack=True).body, b"long2")
    ch.delete(q)


@case(table={"classic": {}, "quorum": QQ})
def test_get_counts_none_that_expired_behind_its_message(env, extra):
    """asked RabbitMQ 3.10.8: `message_count` of basic.get-ok leaves them out."""
    ch = env.ch()
    q = ch.declare(env.name(), durable=True, arguments=extra).queue
    env.undo(lambda: env.ch().delete(q))
    # A transaction stores the messages together, so they are all in memory when the first one is,
    # however much the queues of other tests hold.
    ch.call("tx.select")
    ch.publish("", q, "first")
    for _ in range(3):
        ch.publish("", q, "short", {"expiration": "50"})
    ch.publish("", q, "last")
    ch.call("tx.commit")
    until_count(ch, q, 5)
    time.sleep(0.1)  # they stay behind the first, so nothing shows that their time is over
    m = ch.get(q, no_ack=True)
    eq((m.body, m.message_count), (b"first", 1))
    eq(ch.get(q, no_ack=True).body, b"last")


@case(node="own", oracle=False, reason="RabbitMQ moves bodies to disc by rules of its own")
def test_get_counts_expired_messages_on_disc_but_delivers_none(env):
    """Beside 30 MiB in another queue, a quorum queue keeps only its first message in memory."""
    node = env.suite.nodes.make("expired-on-disc").start()
    env.undo(node.stop)
    ch = env.ch(port=node.port)
    ch.confirm()
    neighbour = ch.declare(exclusive=True).queue
    for _ in range(30):
        ch.publish_confirmed("", neighbour, bytes(1 << 20))
    q = ch.declare(env.name(), durable=True, arguments=QQ).queue
    ch.publish_confirmed("", q, "first")
    for _ in range(3):
        ch.publish_confirmed("", q, "short", props={"expiration": "50"})
    ch.publish_confirmed("", q, "last")
    time.sleep(0.1)
    got = [(m.body, m.message_count) for m in drain(ch, q)]
    eq(got, [(b"first", 4), (b"last", 0)])


@case()
def test_a_message_with_expiration_0_is_not_kept(env):
    ch = env.ch()
    q = ch.declare(exclusive=True).queue
    ch.publish("", q, props={"expiration": "0"})
    ch.sync()
    eq(ch.get(q), None)


@case(table={"classic": {}, "quorum": QQ})
def test_an_unused_queue_expires(env, extra):
    ch, q = env.ch(), env.name()
    begin = time.monotonic()
    ch.declare(q, durable=True, arguments={"x-expires": 500, **extra})
    # A redeclare renews the lease of a classic queue, not that of a quorum queue.
    until(lambda: gone(env, q) if extra else unrouted(ch, q), "queue to expire", 10)
    assert time.monotonic() - begin > 0.4


@case()
def test_get_and_redeclare_renew(env):
    ch, q = env.ch(), env.name()
    ch.declare(q, arguments={"x-expires": 2000})
    for action in (lambda: ch.get(q), lambda: ch.declare(q, arguments={"x-expires": 2000}),
                   lambda: ch.declare(q, passive=True)):
        time.sleep(1.1)  # the lease's own clock is the subject
        action()
    time.sleep(1.1)
    assert not gone(env, q)


@case()
def test_a_consumer_keeps_a_queue_from_expiring(env):
    ch, q = env.ch(), env.name()
    ch.declare(q, arguments={"x-expires": 2000})
    tag = ch.consume(q)
    time.sleep(2.4)  # an expiry that must not happen has no event
    assert not gone(env, q)
    ch.cancel(tag)
    until(lambda: unrouted(ch, q), "queue to expire")


# -- bounds and order ----------------------------------------------------------------------------

@case()
def test_max_length_drops_the_head(env):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-max-length": 10}).queue
    for i in range(15):
        ch.publish("", q, str(i))
    ch.sync()
    eq(bodies(drain(ch, q)), [str(i) for i in range(5, 15)])


@case()
def test_max_length_counts_ready_only(env):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-max-length": 2}).queue
    for i in range(2):
        ch.publish("", q, str(i))
    ch.sync()
    held = [ch.get(q), ch.get(q)]
    for i in range(2, 5):
        ch.publish("", q, str(i))
    ch.sync()
    eq(count(ch, q), 2)
    ch.ack(held[1].delivery_tag, multiple=True)
    eq(bodies(drain(ch, q)), ["3", "4"])


@case(table={"classic": ({}, ["0"], ["1", "2"]), "quorum": (QQ, [], ["0", "1", "2"])})
def test_returned_messages_beyond_the_limit(env, arg):
    """asked RabbitMQ 3.10.8: a classic queue drops them before a consumer gets them; quorum queues do not."""
    kind, dropped, again = arg
    ch, consumer = env.ch(), env.ch()
    dead, args = dead_target(ch, **kind, **{"x-max-length": 2})
    q = ch.declare(env.name(), durable=True, arguments=args).queue
    env.undo(lambda: env.ch().delete(q))
    consumer.qos(3)
    consumer.consume(q)
    ch.confirm()
    for i in range(3):
        ch.publish_confirmed("", q, str(i))
    last = consumer.deliveries(3)[-1]
    consumer.nack(last.delivery_tag, multiple=True)
    eq(bodies(consumer.deliveries(len(again))), again)
    until_count(ch, dead, len(dropped))
    eq(bodies(drain(ch, dead)), dropped)


@case()
def test_max_length_bytes_counts_bodies(env):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-max-length-bytes": 1000}).queue
    for i in range(15):
        ch.publish("", q, b"%03d" % i + b"x" * 97, {"headers": {"big": "y" * 500}})
    ch.sync()
    eq([m.body[:3] for m in drain(ch, q)], [b"%03d" % i for i in range(5, 15)])


@case(table={"count-first": (2, 1000, 2), "bytes-first": (100, 300, 3)})
def test_first_limit_hit_applies(env, arg):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-max-length": arg[0],
                                              "x-max-length-bytes": arg[1]}).queue
    for i in range(10):
        ch.publish("", q, b"x" * 100)
    ch.sync()
    eq(count(ch, q), arg[2])


@case()
def test_max_length_0_keeps_nothing(env):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-max-length": 0}).queue
    ch.publish("", q)
    ch.sync()
    eq(count(ch, q), 0)


@case(table={"drop-head": ("drop-head", "ack", ["1", "2", "3"], ["0"]),
             "default": (None, "ack", ["1", "2", "3"], ["0"]),
             "reject-publish": ("reject-publish", "nack", ["0", "1", "2"], []),
             "reject-publish-dlx": ("reject-publish-dlx", "nack", ["0", "1", "2"], ["3"])})
def test_a_full_queue_follows_its_overflow_mode(env, arg):
    mode, answer, kept, died = arg
    ch = env.ch()
    dead, args = dead_target(ch, **{"x-max-length": 3})
    if mode:
        args["x-overflow"] = mode
    q = ch.declare(exclusive=True, arguments=args).queue
    ch.confirm()
    eq([ch.publish_confirmed("", q, str(i)) for i in range(4)], ["ack"] * 3 + [answer])
    if died:
        until_count(ch, dead, len(died))
    eq((bodies(drain(ch, q)), bodies(drain(ch, dead))), (kept, died))


@case()
def test_reject_publish_recovers(env):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-max-length": 1, "x-overflow": "reject-publish"}).queue
    ch.confirm()
    eq(ch.publish_confirmed("", q, "a"), "ack")
    eq(ch.publish_confirmed("", q, "b"), "nack")
    ch.get(q, no_ack=True)
    eq(ch.publish_confirmed("", q, "c"), "ack")


@case(table={f"{kind}-{n}": (args, limit, "nack" if kind == "classic" else "ack")
             for kind, args in (("classic", {}), ("quorum", QQ))
             for n, limit in (("bytes", {"x-max-length-bytes": 3}), ("length-0", {"x-max-length": 0}))})
def test_message_beyond_the_limit_by_itself(env, arg):
    """asked RabbitMQ 3.10.8: a classic queue refuses it also while a consumer waits for it."""
    kind, limit, answer = arg
    ch, consumer = env.ch(), env.ch()
    args = {**kind, **limit, "x-overflow": "reject-publish"}
    q = ch.declare(env.name(), durable=True, arguments=args).queue
    env.undo(lambda: env.ch().delete(q))
    consumer.consume(q, no_ack=True)
    ch.confirm()
    eq([ch.publish_confirmed("", q, "long") for _ in range(2)], [answer] * 2)
    if answer == "ack":
        eq(bodies(consumer.deliveries(2)), ["long"] * 2)
    consumer.nothing(0.1)


@case()
def test_drop_head_on_quorum(env):
    ch, q = env.ch(), env.name()
    ch.declare(q, durable=True, arguments={**QQ, "x-max-length": 3})
    ch.confirm()
    for i in range(5):
        ch.publish("", q, str(i))
    ch.wait_confirms()
    until_count(ch, q, 3)
    eq(bodies(drain(ch, q)), ["2", "3", "4"])
    ch.delete(q)


@case()
def test_higher_priorities_are_delivered_first(env):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-max-priority": 10}).queue
    order = [3, 0, 9, 5, 9, 1, 200, 10, None, 3]
    for i, p in enumerate(order):
        ch.publish("", q, f"{i}", {} if p is None else {"priority": p})
    ch.sync()
    rank = sorted(range(len(order)), key=lambda i: (-min(order[i] or 0, 10), i))
    eq(bodies(drain(ch, q)), [str(i) for i in rank])


@case()
def test_requeued_keeps_its_level_and_place(env):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-max-priority": 2}).queue
    for i, p in enumerate((1, 1, 2, 0)):
        ch.publish("", q, str(i), {"priority": p})
    ch.sync()
    got = [ch.get(q) for _ in range(2)]
    eq(bodies(got), ["2", "0"])
    ch.nack(got[1].delivery_tag, multiple=True)
    eq(bodies(drain(ch, q)), ["2", "0", "1", "3"])


@case(table={"1": 1, "255": 255})
def test_priorities_are_capped_at_the_maximum_of_the_queue(env, n):
    ch = env.ch()
    q = ch.declare(exclusive=True, arguments={"x-max-priority": n}).queue
    for p in (0, 1, 255):
        ch.publish("", q, str(p), {"priority": p})
    ch.sync()
    eq(bodies(drain(ch, q)), ["255", "1", "0"] if n == 255 else ["1", "255", "0"])


@case()
def test_max_priority_0(env):
    """asked RabbitMQ 3.10.8: x-max-priority 0 is accepted (one level)."""
    env.ch().declare(exclusive=True, arguments={"x-max-priority": 0})


# -- delivery limit --------------------------------------------------------------------------------

@case(table={"2": (2, 3), "0": (0, 1)})
def test_a_message_is_dead_lettered_after_its_delivery_limit(env, arg):
    """x-delivery-limit N allows N+1 attempts, then dead-letters with reason delivery_limit."""
    limit, attempts = arg
    ch = env.ch()
    dead, args = dead_target(ch, **QQ, **{"x-delivery-limit": limit})
    q = ch.declare(env.name(), durable=True, arguments=args).queue
    ch.publish("", q, "m")
    ch.consume(q)
    for n in range(attempts):
        m = ch.delivery()
        eq(m.headers.get("x-delivery-count", 0), n)
        ch.reject(m.delivery_tag, requeue=True)
    until_count(ch, dead, 1)
    m = ch.get(dead, no_ack=True)
    eq((m.headers["x-death"][0]["reason"], m.headers["x-first-death-reason"]),
       ("delivery_limit", "delivery_limit"))
    ch.nothing(0.1)
    ch.delete(q)


@case()
def test_no_limit_by_default(env):
    """3.10 column: without the argument there is no limit (4.x: 20)."""
    ch, q = env.ch(), env.name()
    ch.declare(q, durable=True, arguments=QQ)
    ch.publish("", q)
    ch.consume(q)
    for _ in range(30):
        ch.reject(ch.delivery().delivery_tag, requeue=True)
    eq(ch.delivery().headers["x-delivery-count"], 30)
    ch.delete(q)
