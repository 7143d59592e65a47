"""The rows for messages and streams in each protocol."""

import functools

import stomp_wire
import stream_wire
from amqp10_wire import Sym
from batch_clients import BATCH, Amqp, Amqp10, Http, Mqtt, Stomp, Stream, batches
from measured_broker import until
from message_rows import AMQP, BACKLOG, MESSAGES, fill
from trial import Awaited, Scene, check, require, rows

BODY = Scene("KiB in a body", 64, follows_scale=False)  # A frame of the stream protocol has at most 1 MiB.
LOG = Scene("messages in the stream", 2000, lambda t: write_log(t))
TOPICS = Scene("topics", 50)
LASTING = {"clean": False, "props": {"session_expiry": 3600}}
FILTER_VALUES = 10


def large_bodies(t):
    return [t.draw.randbytes(t.draw.randint(900 * t.size, 1100 * t.size)) for _ in range(20)]


def amount(t, bodies, is_large):
    return sum(map(len, bodies)) / 1024 if is_large else len(bodies)


def through(t, writer, reader=None, is_large=False):
    queue, publisher, consumer = t.queue(), writer(t), (reader or writer)(t)
    for _ in t.rounds():
        bodies = large_bodies(t) if is_large else t.bodies()
        messages = publisher.encode(queue, bodies)
        with t.timed(amount(t, bodies, is_large)):
            publisher.send(messages)
            consumer.read(queue, Awaited(bodies))
    consumer.close()
    t.await_depth(queue, 0)


def publish_alone(t, writer):
    queue, publisher = t.queue(), writer(t)
    fill(t, queue)
    t.await_depth(queue, t.size + t.repeat(lambda: publisher.send(publisher.encode(queue, t.bodies(1)))))


def get_over_http(t):
    queue = t.queue()
    for _ in t.rounds():
        awaited = Awaited(fill(t, queue))
        with t.timed(t.size):
            Http(t).read(queue, awaited)


def stomp_commits(t):
    queue, client = t.queue(), Stomp(t)

    def commit():
        name = {"transaction": t.name()}
        sends = b"".join(client.encode(queue, t.bodies(t.size), **name))
        client.wire.write(stomp_wire.encode("BEGIN", name) + sends + stomp_wire.encode("COMMIT", name))
        for _ in range(t.size):
            client.wire.expect("RECEIPT")
    t.await_depth(queue, t.size * t.repeat(commit, t.size))


def write_stream(t, writer, is_large=False):
    stream, publisher, written = t.queue(kind="stream"), writer(t), 0
    for _ in t.rounds():
        bodies = large_bodies(t) if is_large else t.bodies()
        messages = publisher.encode(stream, bodies)
        with t.timed(amount(t, bodies, is_large)):
            publisher.send(messages)
        written += len(bodies)
    Amqp(t).read(stream, Awaited(bodies), written - len(bodies))


def replay_large(t):
    stream, client, bodies = t.queue(kind="stream"), Stream(t, per_frame=1), large_bodies(t)
    client.send(client.encode(stream, bodies))
    t.repeat(lambda: client.read(stream, Awaited(bodies)), amount(t, bodies, True))


def write_log(t):
    """Each run of messages has a filter value, which is also its subject and its property `region`."""
    stream, client, values = t.queue(kind="stream"), Amqp10(t), [t.name() for _ in range(FILTER_VALUES)]
    runs = [(t.draw.choice(values), bodies) for bodies in batches(t.bodies())]
    for value, bodies in runs:
        client.send(client.encode(stream, bodies, value, properties={"subject": value},
                                  application={"region": value}))
    return stream, runs


def replay(t, reader):
    (stream, runs), client = t.shared, reader(t)
    bodies = [body for _, run in runs for body in run]
    t.repeat(lambda: client.read(stream, Awaited(bodies), 0), t.size)


def replay_own_frames(t, per_frame):
    stream, client, bodies = t.queue(kind="stream"), Stream(t, per_frame=per_frame), t.bodies()
    client.send(client.encode(stream, bodies))
    t.repeat(lambda: client.read(stream, Awaited(bodies)), t.size)


def filtered(t, reader, filters=None):
    """The value is that of the last run, so the broker examines the whole stream."""
    (stream, runs), client = t.shared, reader(t)
    value = runs[-1][0]
    bodies = [body for other, run in runs if other == value for body in run]
    options = {"filters": filters(value)} if filters else {"value": value}
    t.repeat(lambda: client.read(stream, Awaited(bodies, allows_others=not filters), 0, **options), t.size)


def seek(t):
    (stream, runs), client = t.shared, Amqp10(t)

    def read_one():
        offset = t.draw.randrange(t.size)
        client.read(stream, Awaited([runs[offset // BATCH][1][offset % BATCH]]), offset)
    t.repeat(read_one)


def store_offsets(t):
    stream, wire, reference = t.shared[0], Stream(t).wire, t.name()

    def store():
        for offset in (offsets := [t.draw.randrange(t.size) for _ in range(20)]):
            wire.store_offset(reference, stream, offset)
        until(lambda: wire.query(stream_wire.QUERY_OFFSET, reference, stream) == (1, offsets[-1]),
              "the offset is stored")
    t.repeat(store, 20)


def ask_about_stream(t, ask):
    wire = Stream(t).wire
    t.repeat(lambda: check(ask(wire, t.shared[0])[0], 1, "the code"))


def mqtt_live(t, is_large=False, prefix="", **options):
    """Batches keep below the number of messages that RabbitMQ holds for a subscriber with QoS 0."""
    topic, publisher, subscriber = f"{t.name()}/{t.name()}", Mqtt(t, **options), Mqtt(t, **options)
    subscriber.subscribe(prefix + topic)
    for _ in t.rounds():
        bodies = large_bodies(t) if is_large else t.bodies()
        parts = [(publisher.encode(topic, part), Awaited(part)) for part in batches(bodies)]
        with t.timed(amount(t, bodies, is_large)):
            for packets, awaited in parts:
                publisher.send(packets)
                subscriber.receive(awaited)


def mqtt_offline(t):
    topic, client_id, publisher = t.name(), t.name(), Mqtt(t)
    subscriber = Mqtt(t, client_id=client_id, **LASTING)
    subscriber.subscribe(topic)
    for _ in t.rounds():
        subscriber.close()
        packets = publisher.encode(topic, bodies := t.bodies())
        with t.timed(t.size):
            publisher.send(packets)
            subscriber = Mqtt(t, client_id=client_id, **LASTING)
            subscriber.receive(Awaited(bodies))
            subscriber.wire.ping()


def retain(t, publisher, topics):
    bodies = t.bodies(len(topics))
    publisher.send([publisher.encode(topic, [body], retain=True)[0] for topic, body in zip(topics, bodies)])
    return dict(zip(topics, bodies))


def retained_topics(t):
    root = t.name()
    return root, retain(t, Mqtt(t), [f"{root}/{t.name()}" for _ in range(t.size)])


def mqtt_retain(t):
    publisher, subscriber, (_, kept) = Mqtt(t), Mqtt(t), retained_topics(t)
    t.repeat(lambda: kept.update(retain(t, publisher, list(kept))), t.size)
    topic = t.draw.choice(list(kept))
    t.broker.rest()
    subscriber.subscribe(topic)
    subscriber.receive(Awaited([kept[topic]]))


def mqtt_read_retained(t, by_wildcard):
    subscriber, (root, kept) = Mqtt(t), retained_topics(t)
    topics = list(kept)

    def read():
        topic = f"{root}/#" if by_wildcard else t.draw.choice(topics)
        subscriber.subscribe(topic)
        subscriber.receive(Awaited(list(kept.values()) if by_wildcard else [kept[topic]]))
        check(subscriber.wire.unsubscribe(topic), [0], "UNSUBACK")
    t.repeat(read, t.size if by_wildcard else 1)


def mqtt_many_filters(t):
    publisher, subscriber, names = Mqtt(t), Mqtt(t), [t.name() for _ in range(t.size)]
    subscriber.subscribe(*(f"site/{name}/+" for name in names))

    def pass_on():
        bodies = t.bodies(BATCH)
        publisher.send([publisher.encode(f"site/{t.draw.choice(names)}/{t.name()}", [body])[0]
                        for body in bodies])
        subscriber.receive(Awaited(bodies))
    t.repeat(pass_on, BATCH)


def mqtt_broadcast(t):
    topic, publisher, subscribers = t.name(), Mqtt(t), [Mqtt(t) for _ in range(t.size)]
    for subscriber in subscribers:
        subscriber.subscribe(topic)

    def pass_on():
        publisher.send(publisher.encode(topic, bodies := t.bodies(10)))
        for subscriber in subscribers:
            subscriber.receive(Awaited(bodies))
    t.repeat(pass_on, 10 * t.size)


def mqtt_to_queue(t):
    queue, publisher, consumer = t.queue(), Mqtt(t), Amqp(t)
    t.channel.bind(queue, "amq.topic", queue)
    for _ in t.rounds():
        packets = publisher.encode(queue, bodies := t.bodies())
        with t.timed(t.size):
            publisher.send(packets)
            consumer.read(queue, Awaited(bodies))


def list_retained(t, list_them):
    root, kept = retained_topics(t)
    t.repeat(lambda: require(list_them(root).count(root) >= min(len(kept), 100), "the topics are listed"))


QUEUE_CLIENTS = {"AMQP 1.0": Amqp10, "STOMP": Stomp}
STREAM_CLIENTS = {AMQP: Amqp, **QUEUE_CLIENTS, "stream protocol": Stream}


def for_each(clients, scene, unit, feature, run, **options):
    return [row for interface, client in clients.items() for row in rows(
        scene, interface, unit, {feature: lambda t, client=client: run(t, client, **options)})]


ROWS = [
    *for_each({**QUEUE_CLIENTS, "STOMP over WebSocket": functools.partial(Stomp, web=True)},
              MESSAGES, "message", "plain message", through),
    *for_each(QUEUE_CLIENTS, MESSAGES, "message", "message for AMQP 0-9-1", through, reader=Amqp),
    *for_each({AMQP: Amqp, **QUEUE_CLIENTS, "HTTP": Http}, BODY, "KiB", "large body", through, is_large=True),
    *for_each({**QUEUE_CLIENTS, "HTTP": Http}, BACKLOG, "message", "lone publish", publish_alone),
    *for_each(STREAM_CLIENTS, MESSAGES, "message", "writing a stream", write_stream),
    *for_each(STREAM_CLIENTS, LOG, "message", "replay of a stream", replay),
    *for_each(STREAM_CLIENTS, LOG, "message", "replay with a filter value", filtered),
    *rows(MESSAGES, "AMQP 1.0", "message", {"message from AMQP 0-9-1": lambda t: through(t, Amqp, Amqp10)}),
    *rows(LOG, "AMQP 1.0", "message", {
        "replay with a property filter": lambda t: filtered(
            t, Amqp10, lambda value: {"amqp:properties-filter": {Sym("subject"): value}}),
        "replay with an SQL filter": lambda t: filtered(
            t, Amqp10, lambda value: {"amqp:sql-filter": f"region = '{value}' AND p.subject LIKE 'n%'"}),
    }),
    *rows(LOG, "AMQP 1.0", "request", {"reading at a random offset": seek}),
    *rows(Scene("messages in a commit", 5), "STOMP", "message", {"transaction": stomp_commits}),
    *rows(Scene("messages to get", 200), "HTTP", "message", {"get": get_over_http}),
    *rows(MESSAGES, "stream protocol", "message", {
        "writing frames of one message": lambda t: write_stream(t, functools.partial(Stream, per_frame=1)),
        "writing with deduplication": lambda t: write_stream(t, functools.partial(Stream, reference="app")),
    }),
    *rows(LOG, "stream protocol", "message", {
        "replay of its own batches": lambda t: replay_own_frames(t, BATCH),
        "replay of frames of one message": lambda t: replay_own_frames(t, 1),
    }),
    *rows(BODY, "stream protocol", "KiB", {
        "writing large bodies": lambda t: write_stream(t, functools.partial(Stream, per_frame=1), True),
        "replay of large bodies": replay_large,
    }),
    *rows(LOG, "stream protocol", "request", {
        "storing an offset": store_offsets,
        "statistics of a stream": lambda t: ask_about_stream(t, stream_wire.Client.stats),
        "metadata of a stream": lambda t: ask_about_stream(t, lambda wire, name: wire.metadata(name)[name]),
    }),
    *rows(MESSAGES, "MQTT", "message", {
        "QoS 0": lambda t: mqtt_live(t, qos=0),
        "QoS 1": mqtt_live,
        "QoS 1 in version 3.1.1": lambda t: mqtt_live(t, version=4),
        "backlog of an offline session": mqtt_offline,
        "message for AMQP 0-9-1": mqtt_to_queue,
    }),
    *rows(MESSAGES, "MQTT over WebSocket", "message", {"QoS 1": lambda t: mqtt_live(t, web=True)}),
    *rows(MESSAGES, "MQTT", "message", in_rabbitmq=False, table={
        "QoS 2": lambda t: mqtt_live(t, qos=2),
        "shared subscription": lambda t: mqtt_live(t, prefix=f"$share/{t.name()}/"),
    }),
    *rows(BODY, "MQTT", "KiB", {"large body": lambda t: mqtt_live(t, is_large=True)}),
    *rows(Scene("subscribers", 10), "MQTT", "message", {"broadcast": mqtt_broadcast}),
    *rows(TOPICS, "MQTT", "message", {
        "many topic filters": mqtt_many_filters,
        "retaining a message": mqtt_retain,
        "subscribing to a retained message": lambda t: mqtt_read_retained(t, by_wildcard=False),
    }),
    *rows(TOPICS, "MQTT", "message", in_rabbitmq=False, table={
        "retained messages by a wildcard": lambda t: mqtt_read_retained(t, by_wildcard=True),
    }),
    *rows(Scene("retained topics", 200), "HTTP", "request", in_rabbitmq=False, table={
        "page of retained messages": lambda t: list_retained(
            t, lambda root: str(t.api("GET", f"/mqtt/retained/{{}}?filter={root}/%23&page_size=100"))),
    }),
]
