"""The data and backups of clusters of earlier releases open whole. stored/README.md says what they hold."""

import contextlib
import tarfile
import time

import pika
import test_stream_protocol_state as stream
from harness import PATIENCE_S, TOP, case, check, eq, until
from test_amqp10_failover import proton
from test_mqtt_failover import Device, retained
from wall_clock import shift_clock

STORED = TOP / "tests" / "cluster" / "stored"
PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt,rabbitmq_stream"}
NODES = [f"case{number}@localhost" for number in (1, 2, 3)]
# Just after the archives of each release were made. Their MQTT session lasts a day.
RECORDED_S = {"0.2.0": 1_798_358_400, "0.3.0": 1_798_358_400, "0.4.0": 1_798_634_400, "0.5.0": 1_798_782_900}
WITH_PROTOCOLS = {release: release for release in ("0.3.0", "0.4.0", "0.5.0")}
ONE_HOST = {"count": 1, "start": False, "oracle": False, "weight": 10}


def start_nodes(bed, release):
    """All three run on n1. The first has the standard ports, and is the one that the tools ask."""
    clock = shift_clock(bed, "n1", RECORDED_S[release] - int(time.time()))
    for number, node in enumerate(NODES):
        bed["n1"].spawn("rabbitmq-server", env={
            "RABBITMQ_NODENAME": node, "RABBITMQ_NODE_PORT": str(5672 + number),
            **clock, **(PLUGINS if number == 0 else {})})
    for node in NODES:
        until(lambda n=node: bed.ctl("n1", "-n", n, "await_startup"), f"{node} runs")
    eq(list(bed["n1"].lib.rglob("store.*")), [], "stores that were set aside")


def open_archive(bed, release, name):
    with tarfile.open(STORED / f"{release}-{name}.tar.xz") as archive:
        archive.extractall(bed["n1"].lib / "mnesia")
    (bed["n1"].etc / "rabbitmq-env.conf").write_text(f"NODENAME={NODES[0]}\n")
    start_nodes(bed, release)


def enable_flags_and_crash(bed, release):
    until(lambda: bed.ctl("n1", "enable_feature_flag", "all"), "the flags are enabled")
    bed.power_off("n1")
    start_nodes(bed, release)


def peek(bed, queue, count, **arguments):
    """The properties and bodies of a queue that must have so many messages. They stay in it."""
    channel = bed.channel("n1")

    def length():
        return channel.queue_declare(queue, passive=True).method.message_count
    until(lambda: length() == count, f"{count} messages in {queue}", last=length)
    channel.basic_qos(prefetch_count=count)
    deliveries = channel.consume(queue, arguments=arguments, inactivity_timeout=PATIENCE_S)
    found = [next(deliveries)[1:] for _ in range(count)]
    channel.connection.close()
    return found


def peek_stream(bed, name, count):
    found = peek(bed, name, count, **{"x-stream-offset": "first"})
    eq([properties.headers["x-stream-offset"] for properties, _ in found], [*range(count)], "offsets")
    return found


def are_numbered(messages, numbers, queue):
    eq([int(properties.message_id) for properties, _ in messages], numbers, queue)
    for number, (properties, body) in zip(numbers, messages):
        wanted = b"L" * 2_000_000 if number == 600 else b"%d:" % number + b"x" * (number % 200)
        check(body == wanted, "the body of message", number, "in", queue)
        eq((properties.priority, properties.headers["ü"]), (number % 5, [number, "x"]), queue)


def has_queues(bed):
    with contextlib.suppress(pika.exceptions.NackError):  # The length shows whether it was dropped.
        bed.channel("n1", confirm=True).basic_publish(
            "", "once", "a duplicate", pika.BasicProperties(headers={"x-deduplication-header": "d7"}))
    everything, unacknowledged = [*range(601)], [*range(1, 200, 2), *range(200, 601)]
    for queue, numbers in {"classic": unacknowledged, "quorum": unacknowledged, "once": everything,
                           "priority": sorted(everything, key=lambda number: -(number % 5))}.items():
        are_numbered(peek(bed, queue, len(numbers)), numbers, queue)
    are_numbered(peek_stream(bed, "stream", 601), everything, "stream")

    def delayed():
        rows = bed.rows("n1", "list_exchanges", "name", "messages_delayed")
        return [row["messages_delayed"] for row in rows if row["name"] == "later"]
    until(lambda: delayed() == [50], "the delayed messages", last=delayed)


@case(**ONE_HOST, table={release: release for release in RECORDED_S})
def test_the_queues_of_a_crashed_cluster_open_whole_from_release(bed, release):
    open_archive(bed, release, "queues")
    has_queues(bed)
    enable_flags_and_crash(bed, release)
    has_queues(bed)
    bed.channel("n1", confirm=True).basic_publish("", "from", "shovelled")
    eq(until(lambda: bed.drain("n1", "to"), "the shovel runs")[0], "shovelled")


def has_protocol_state(bed):
    bodies = [(b"%d." % size * size)[:size] for size in (20_000, 300_000, 5_000_000)]
    for queue, wanted in {"fan1": bodies[1:], "fan2": bodies, "fan3": bodies}.items():
        check([body for _, body in peek(bed, queue, len(wanted))] == wanted, "the bodies in", queue)
    eq([body for _, body in peek_stream(bed, "events", 30)], [b"event %d" % n for n in range(1, 31)])
    eq(stream.Client(bed, "n1").tracking(), (30, 17), "the publishing id and the stored offset")
    with contextlib.closing(proton(bed, "n1")) as link:
        receiver = link.create_receiver("/queues/native")
        got = receiver.receive()
        receiver.close()
    eq((got.body, got.id, got.subject, got.properties), ({"k": [1, 2.5, "ü"]}, "m1", "s", {"p": 7}))
    eq(set(retained(bed, "n1")), {f"state/{number}" for number in range(20)})
    watcher = Device(bed, "n1", "watcher", clean=True).subscribe("state/#", 1)
    eq({watcher.take() for _ in range(20)}, {f"on {number}" for number in range(20)})
    watcher.publish("plant/new/heat", "new")
    sleeper = Device(bed, "n1", "sleeper")
    eq(sleeper.present, 1, "the session is present")
    eq([sleeper.take() for _ in range(21)], [*map(str, range(20)), "new"])


@case(**ONE_HOST, table=WITH_PROTOCOLS)
def test_the_state_of_all_protocols_opens_whole_from_release(bed, release):
    open_archive(bed, release, "protocols")
    enable_flags_and_crash(bed, release)
    has_protocol_state(bed)


@case(1, oracle=False, weight=4, env=PLUGINS, table=WITH_PROTOCOLS)
def test_a_backup_is_restored_whole_from_release(bed, release):
    bed.ctl("n1", "backup", "restore", STORED / f"{release}-protocols.bak")
    has_protocol_state(bed)
