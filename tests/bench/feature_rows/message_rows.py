"""The rows for the features of queues and exchanges, in AMQP 0-9-1."""

import time

from batch_clients import Amqp, ack_together, batches, message, method
from measured_broker import until
from trial import Awaited, Scene, check, require, rows

HOUR_MS = 3_600_000
MESSAGES = Scene("messages", 700)
BACKLOG = Scene("waiting messages", 700)
BINDINGS = Scene("bindings", 100)
TARGETS = Scene("bound queues", 5)
CONSUMERS = Scene("consumers", 20)


def fill(t, queue, count=None, properties=dict, exchange="", client=None):
    bodies = t.bodies(count)
    (client or Amqp(t)).send([message(exchange, queue, body, properties()) for body in bodies])
    return bodies


def flow(t, queue=None, properties=dict, exchange="", key=None, source=None, times=1, copies=1, order=None,
         members=(0, 0), tls=False, **reading):
    """Publishes a backlog `copies` times, and receives each message `times` times from `source`.

    `order` maps a message's properties to its rank among the deliveries.
    """
    queue = queue or t.queue()
    publisher, consumer = (Amqp(t, member=member, tls=tls) for member in members)
    for _ in t.rounds():
        sent = {body: properties() for body in t.bodies()}
        messages = [message(exchange, key or queue, body, given) for body, given in sent.items()] * copies
        awaited = Awaited(list(sent) * times)
        with t.timed(len(messages)):
            publisher.send(messages)
            consumer.read(source or queue, awaited, **reading)
        if order:
            check(awaited.arrived, sorted(sent, key=lambda body: order(sent[body])), "the order")
    consumer.close()
    t.await_depth(source or queue, 0)


def live(t, queue=None, batch=100):
    """The consumer is subscribed while the messages arrive."""
    queue, publisher, consumer = queue or t.queue(), Amqp(t), Amqp(t)
    consumer.subscribe(queue)

    def pass_on():
        bodies = t.bodies(batch)
        publisher.send(publisher.encode(queue, bodies))
        consumer.receive(Awaited(bodies))
    t.repeat(pass_on, batch)


def each(name, **fields):
    return lambda deliveries: b"".join(method(name, delivery_tag=tag, **fields) for tag, _ in deliveries)


def shuffled_acks(t):
    return lambda deliveries: each("basic.ack")(t.draw.sample(deliveries, len(deliveries)))


def requeue_once(deliveries):
    return b"".join(method("basic.ack", delivery_tag=tag) if is_redelivered
                    else method("basic.reject", delivery_tag=tag, requeue=True)
                    for tag, is_redelivered in deliveries)


def dead_letters_to(queue):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}


def expiring(t, arguments=None, properties=dict, kind=None):
    dead = t.queue(kind=kind)
    flow(t, t.queue({**dead_letters_to(dead), **(arguments or {})}, kind), properties, source=dead)


def rejected(t, arguments=None, kind=None, requeue=False):
    dead = t.queue(kind=kind)
    queue, client = t.queue({**dead_letters_to(dead), **(arguments or {})}, kind), Amqp(t)
    for _ in t.rounds():
        bodies = t.bodies()
        messages = client.encode(queue, bodies)
        with t.timed(t.size):
            client.send(messages)
            client.read(queue, Awaited(bodies), settle=each("basic.reject", requeue=requeue))
            client.read(dead, Awaited(bodies))


def overflowing(t, overflow):
    """The queue is full. A classic queue is used, because RabbitMQ's quorum queue exceeds its limit."""
    queue, client = t.queue({"x-max-length": t.size, "x-overflow": overflow}, "classic"), Amqp(t)
    kept = fill(t, queue, client=client)
    for _ in t.rounds():
        bodies = t.bodies()
        messages = client.encode(queue, bodies)
        with t.timed(t.size):
            client.send(messages, refused=0 if overflow == "drop-head" else t.size)
        kept = bodies if overflow == "drop-head" else kept
    client.read(queue, Awaited(kept))


def returned(t):
    client = Amqp(t)
    for _ in t.rounds():
        messages = [message("amq.direct", t.name(), body, mandatory=True) for body in t.bodies()]
        with t.timed(t.size):
            client.send(messages, returned=t.size)


def bound(t, kind, arguments=None):
    """The arguments of `flow` for a queue behind a new exchange."""
    queue, exchange = t.queue(), t.exchange(kind, arguments)
    t.channel.bind(queue, exchange, queue)
    return {"queue": queue, "exchange": exchange}


def alternate(t):
    route = bound(t, "fanout")
    flow(t, route["queue"], exchange=t.exchange("direct", {"alternate-exchange": route["exchange"]}))


def chained(t):
    route, first = bound(t, "direct"), t.exchange("fanout")
    t.channel.xbind(route["exchange"], first)
    flow(t, route["queue"], exchange=first)


def carbon_copy(t):
    queue = t.queue()
    flow(t, queue, lambda: {"headers": {"CC": [t.name(), queue]}}, key=t.name())


def with_policy(t, definition):
    queue = t.queue()
    t.policy(queue, definition)
    check(t.api("GET", "/queues/{}/" + queue)["effective_policy_definition"], definition, "the policy")
    return queue


def delaying(t):
    return bound(t, "x-delayed-message", {"x-delayed-type": "direct"})


def delayed(t, least_ms, most_ms):
    began = time.monotonic()
    flow(t, properties=lambda: {"headers": {"x-delay": t.draw.randint(least_ms, most_ms)}}, **delaying(t))
    require(time.monotonic() - began > least_ms / 1000, "the messages were delayed")


def header(name, draw):
    return lambda: {"headers": {name: draw()}}


def grouped(t, keys):
    names = [t.name() for _ in range(keys)]
    flow(t, t.queue({"x-group-by": "header:key"}), header("key", lambda: t.draw.choice(names)))


def commits(t, per_commit):
    queue, channel = t.queue(), t.new_channel()
    channel.call("tx.select")

    def commit():
        channel.conn.send(b"".join(message("", queue, body) for body in t.bodies(per_commit)))
        channel.call("tx.commit")
    t.await_depth(queue, per_commit * t.repeat(commit, per_commit))


def job_and_result(t):
    jobs, results, channel = t.queue(), t.queue(), t.new_channel()
    awaited = Awaited(fill(t, jobs))
    channel.qos(10)
    channel.call("tx.select")
    channel.consume(jobs)

    def work():
        job = channel.delivery()
        awaited.strike(job.body)
        channel.conn.send(message("", results, t.body()) + method("basic.ack", delivery_tag=job.delivery_tag))
        channel.call("tx.commit")
    done = t.repeat(work, most=t.size)
    channel.close()
    t.await_depth(results, done)
    t.await_depth(jobs, t.size - done)


def one_by_one(t, polls):
    queue, channel = t.queue(), t.new_channel()
    awaited = Awaited(fill(t, queue))
    if not polls:
        channel.qos(1)
        channel.consume(queue)

    def take():
        got = channel.get(queue) if polls else channel.delivery()
        awaited.strike(got.body)
        channel.ack(got.delivery_tag)
    taken = t.repeat(take, most=t.size)
    channel.close()
    t.await_depth(queue, t.size - taken)


def lone_message(t):
    fill(t, t.queue())
    live(t, batch=1)


def direct_reply(t):
    queue, server, client = t.queue(), t.new_channel(), t.new_channel()
    fill(t, t.queue())
    server.consume(queue, no_ack=True)
    client.consume("amq.rabbitmq.reply-to", no_ack=True)

    def call():
        client.publish("", queue, body := t.body(), {"reply_to": "amq.rabbitmq.reply-to"})
        request = server.delivery()
        server.publish("", request.props["reply_to"], request.body)
        check(client.delivery().body, body, "the reply")
    t.repeat(call)


def routed(t, kind, binding, route):
    """Each of many names has a binding to one of four queues, and each message is for one name."""
    exchange, queues, client = t.exchange(kind), [t.queue() for _ in range(4)], Amqp(t)
    targets = {t.name(): t.draw.choice(queues) for _ in range(t.size)}
    bindings = [dict(zip(("routing_key", "arguments"), binding(name)), source=exchange, destination=queue,
                     destination_type="queue") for name, queue in targets.items()]
    t.api("POST", "/definitions/{}", {"bindings": bindings})
    for _ in t.rounds():
        sent = dict(zip(t.bodies(500), t.draw.choices(list(targets), k=500)))
        messages = [message(exchange, key, body, {"headers": headers})
                    for body, name in sent.items() for key, headers in [route(name)]]
        with t.timed(len(sent)):
            client.send(messages)
            for queue in queues:
                client.read(queue, Awaited([body for body, name in sent.items() if targets[name] == queue]))


def spread(t, kind, queue_type=None):
    """A fanout exchange gives each message to all queues, and the other types give it to one."""
    exchange, queues = t.exchange(kind), [t.queue(kind=queue_type) for _ in range(t.size)]
    publisher, consumer = Amqp(t), Amqp(t)
    for queue in queues:
        t.channel.bind(queue, exchange, "1" if kind == "x-consistent-hash" else "")
    for queue in queues:
        consumer.subscribe(queue)
    count, copies = (100, t.size) if kind == "fanout" else (1000, 1)
    for _ in t.rounds():
        bodies = t.bodies(count)
        messages = [message(exchange, t.name(), body) for body in bodies]
        with t.timed(count * copies):
            publisher.send(messages)
            consumer.receive(Awaited(bodies * copies))


def competing(t, arguments=None, consumer_arguments=dict, properties=dict):
    queue, publisher, consumer = t.queue(arguments), Amqp(t), Amqp(t)
    consumer.channel.qos(50)
    for _ in range(t.size):
        consumer.channel.consume(queue, arguments=consumer_arguments())
    for _ in t.rounds():
        bodies = t.bodies(1000)
        messages = [message("", queue, body, properties()) for body in bodies]
        with t.timed(len(bodies)):
            publisher.send(messages)
            consumer.receive(Awaited(bodies), ack_together)


def address(t, vhost):
    return f"amqp://guest:guest@127.0.0.1:{t.broker.nodes[0].port}/{vhost}"


def shovelled(t):
    source, target = t.queue(), t.queue()
    t.put("/parameters/shovel/{}/" + t.name(), {"value": {
        "src-uri": address(t, t.vhost), "src-queue": source, "dest-uri": address(t, t.vhost),
        "dest-queue": target}})
    until(lambda: t.channel.declare(source, passive=True).consumer_count, "the shovel runs")
    flow(t, source, source=target)


def federated(t, kind):
    """The upstream is another virtual host of the same broker."""
    upstream, link, route = t.name(), t.name(), bound(t, "direct")
    queue, exchange = route["queue"], route["exchange"] if kind == "exchanges" else ""
    t.add_vhost(upstream)
    publisher, consumer = Amqp(t, vhost=upstream), Amqp(t)
    publisher.channel.exchange(route["exchange"], "direct", durable=True)
    publisher.channel.declare(queue, {"x-queue-type": t.queue_type}, durable=True)
    t.put("/parameters/federation-upstream/{}/" + link,
          {"value": {"uri": address(t, upstream), "queue-type": t.queue_type}})
    t.policy(exchange or queue, {"federation-upstream": link}, kind)
    consumer.subscribe(queue)
    until(lambda: t.api("GET", f"/exchanges/{upstream}/{exchange}/bindings/source") if exchange
          else publisher.channel.declare(queue, passive=True).consumer_count, "the link runs")
    for _ in t.rounds():
        bodies = t.bodies()
        messages = [message(exchange, queue, body) for body in bodies]
        with t.timed(t.size):
            publisher.send(messages)
            consumer.receive(Awaited(bodies))


def store_mebibytes(t):
    queue, client = t.queue(), Amqp(t)
    for part in batches(range(t.size * 16), 160):
        client.send(client.encode(queue, [t.draw.randbytes(1 << 16) for _ in part]))


def many_properties(t):
    return {"content_type": "application/json", "message_id": t.name(), "correlation_id": t.name(),
            "headers": {f"header-{number}": t.name() for number in range(t.draw.randint(5, 15))}}


AMQP = "AMQP 0-9-1"
PLAIN_MESSAGE, = rows(MESSAGES, AMQP, "message", {"plain message": flow})
LONE_MESSAGE, = rows(BACKLOG, AMQP, "message", {"lone message": lone_message})
ROWS = [
    PLAIN_MESSAGE,
    LONE_MESSAGE,
    *rows(MESSAGES, AMQP, "message", {
        "transient message, auto-ack": lambda t: flow(
            t, t.queue(kind="classic"), lambda: {"delivery_mode": 1}, settle=None),
        "quorum queue": lambda t: flow(t, t.queue(kind="quorum")),
        "TLS": lambda t: flow(t, tls=True),
        "many properties": lambda t: flow(t, properties=lambda: many_properties(t)),
        "acknowledgements out of order": lambda t: flow(t, settle=shuffled_acks(t)),
        "requeue": lambda t: flow(t, times=2, settle=requeue_once),
        "priorities": lambda t: flow(
            t, t.queue({"x-max-priority": 9}, "classic"), lambda: {"priority": t.draw.randint(0, 9)},
            order=lambda given: -given["priority"]),
        "TTLs that do not run out": lambda t: flow(
            t, properties=lambda: {"expiration": str(t.draw.randint(HOUR_MS, 2 * HOUR_MS))}),
        "dead letters by a queue's TTL": lambda t: expiring(t, {"x-message-ttl": t.draw.randint(50, 100)}),
        "dead letters by scattered TTLs": lambda t: expiring(
            t, properties=lambda: {"expiration": str(t.draw.randint(1, 200))}),
        "dead letters by rejection": rejected,
        "dead letters by a delivery limit": lambda t: rejected(t, {"x-delivery-limit": 0}, "quorum", True),
        "dead letters at least once": lambda t: rejected(
            t, {"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}, "quorum"),
        "full queue that drops": lambda t: overflowing(t, "drop-head"),
        "full queue that refuses": lambda t: overflowing(t, "reject-publish"),
        "mandatory message that returns": returned,
        "alternate exchange": alternate,
        "exchange bound to an exchange": chained,
        "header CC": carbon_copy,
        "shovel": shovelled,
        "federated exchange": lambda t: federated(t, "exchanges"),
        "federated queue": lambda t: federated(t, "queues"),
    }),
    *rows(MESSAGES, AMQP, "message", least_nodes=3, table={
        "clients on followers": lambda t: flow(t, members=(1, 2)),
    }),
    *rows(MESSAGES, AMQP, "message", in_rabbitmq=False, table={
        "one delay": lambda t: delayed(t, 300, 300),
        "scattered delays": lambda t: delayed(t, 100, 500),
        "delayed retry": lambda t: flow(
            t, t.queue({"x-delayed-retry-type": "all", "x-delayed-retry-min": t.draw.randint(50, 100)}),
            times=2, settle=requeue_once),
        "requeue to the back": lambda t: flow(
            t, t.queue({"x-requeue-to": "back"}), times=2, settle=requeue_once),
        "deduplication window": lambda t: flow(
            t, t.queue({"x-deduplication-window": HOUR_MS}), lambda: {"message_id": t.name()}, copies=2),
        "deduplicating queue": lambda t: flow(
            t, t.queue({"x-message-deduplication": True}), header("x-deduplication-header", t.name),
            copies=2),
        "deduplicating exchange": lambda t: flow(
            t, properties=header("x-deduplication-header", t.name), copies=2,
            **bound(t, "x-message-deduplication", {"x-cache-size": 2 * t.size})),
        "message groups, 100 keys": lambda t: grouped(t, 100),
        "message groups, few messages for each key": lambda t: grouped(t, t.size // 2),
        "max-unacked": lambda t: flow(t, with_policy(t, {"max-unacked": t.draw.randint(100, 200)})),
        "max-delivery-rate": lambda t: flow(t, with_policy(t, {"max-delivery-rate": 0.9 * t.size})),
        "confirms after all discs": lambda t: flow(t, with_policy(t, {"confirm-after": "all-disc"})),
    }),
    *rows(BACKLOG, AMQP, "message", {
        "basic.get": lambda t: one_by_one(t, polls=True),
        "prefetch of 1": lambda t: one_by_one(t, polls=False),
        "commit of an acknowledgement and a result": job_and_result,
        "request with a direct reply": direct_reply,
    }),
    *rows(Scene("messages in a commit", 5), AMQP, "message", {"transaction": lambda t: commits(t, t.size)}),
    *rows(Scene("messages in a batch", 10), AMQP, "message", {
        "consumer that keeps up": lambda t: live(t, batch=t.size),
    }),
    *rows(Scene("MiB in another queue", 30, store_mebibytes), AMQP, "message", {
        "beside a large store": live,
    }),
    *rows(BINDINGS, AMQP, "message", {
        "direct exchange": lambda t: routed(t, "direct", lambda name: (name, {}), lambda name: (name, {})),
        "topic exchange": lambda t: routed(
            t, "topic", lambda name: (t.draw.choice(("*.%s.*", "#.%s.#", "eu.%s.#")) % name, {}),
            lambda name: (f"eu.{name}.{t.name()}", {})),
        "headers exchange": lambda t: routed(
            t, "headers", lambda name: ("", {"x-match": "all", "region": "eu", "customer": name}),
            lambda name: ("", {"region": "eu", "customer": name, "order": t.name()})),
    }),
    *rows(TARGETS, AMQP, "message", {
        "fanout exchange": lambda t: spread(t, "fanout"),
        "consistent hash exchange": lambda t: spread(t, "x-consistent-hash"),
        "random exchange": lambda t: spread(t, "x-random"),
        "local random exchange": lambda t: spread(t, "x-local-random", "classic"),
    }),
    # RabbitMQ 4.2 has this type only in its sharding plugin, which would slow its other rows.
    *rows(TARGETS, AMQP, "message", in_rabbitmq=False, table={
        "modulus hash exchange": lambda t: spread(t, "x-modulus-hash"),
    }),
    *rows(CONSUMERS, AMQP, "message", {
        "competing consumers": competing,
        "single active consumer": lambda t: competing(t, {"x-single-active-consumer": True}),
        "consumer priorities": lambda t: competing(t, None, lambda: {"x-priority": t.draw.randint(0, 9)}),
    }),
    *rows(CONSUMERS, AMQP, "message", in_rabbitmq=False, table={
        "message groups, competing consumers": lambda t: competing(
            t, {"x-group-by": "header:key"}, properties=header("key", lambda: str(t.draw.randrange(300)))),
    }),
]
