"""The data and backups of clusters of earlier releases open whole. stored/README.md says what they hold."""

import contextlib
import hashlib
import tarfile
import time

import pika
import test_stream_protocol_state as stream
from harness import PATIENCE_S, TOP, case, check, eq, until
from test_amqp10_failover import proton
from test_backup import counts
from test_delayed import held
from test_hiccups import Subscriber
from test_message_groups import Workers
from test_mqtt_failover import Device, retained
from wall_clock import shift_clock

STORED = TOP / "tests" / "cluster" / "stored"
PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt,rabbitmq_stream"}
NODES = [f"case{number}@localhost" for number in (1, 2, 3)]
# Just after the archives of each release were made. Their MQTT session lasts a day.
RECORDED_S = {"0.2.0": 1_798_358_400, "0.3.0": 1_798_358_400, "0.4.0": 1_798_634_400, "0.5.0": 1_798_782_900,
              "0.6.0": 1_798_887_600, "0.7.0": 1_798_999_500, "0.8.0": 1_799_188_200}
MOVED_S = {"0.6.0": RECORDED_S["0.6.0"], "0.7.0": 1_799_058_100, "0.8.0": 1_799_403_600}
WITH_PROTOCOLS = {release: release for release in ("0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0")}
ONE_HOST = {"count": 1, "start": False, "oracle": False, "weight": 10}
DAY_S = 86_400
JOBS = [f"job {number}" for number in range(10)]
# A node cannot compress such a body, but the archive stores the noise only once.
NOISE = hashlib.shake_128(b"backlog").digest(100_000)
BACKLOG = [b"%d:" % number + NOISE for number in range(60)]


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


@case(**ONE_HOST, table={release: release for release in ("0.7.0", "0.8.0")})
def test_an_altered_queue_keeps_its_former_arguments_and_its_pace_from_release(bed, release):
    open_archive(bed, release, "queues")
    enable_flags_and_crash(bed, release)
    declared = bed.channel("n1").queue_declare("altered", durable=True, arguments={"x-max-length": 1000})
    eq(declared.method.message_count, 50)
    check({"name": "altered", "type": "quorum"} in bed.rows("n1", "list_queues", "name", "type"), "the type")
    worker = Subscriber(bed, "n1", "altered", prefetch=0)
    until(lambda: "max-unacked" in bed.ctl("n1", "list_queues", "limited_by").text, "the limit is reached")
    worker.expect(["old"] * 3)
    bed.ctl("n1", "clear_policy", "pace")
    worker.expect(["old"] * 50)


def repeat_stored_jobs(channel):
    for number in range(21):  # Only the last one is new.
        channel.basic_publish("", "window", "job", pika.BasicProperties(
            delivery_mode=2, message_id=str(number), priority=number % 5,
            headers={"x-deduplication-header": f"d{number}", "ü": [number, "x"]}))


@case(**ONE_HOST)
def test_a_deduplication_window_and_the_results_of_commits_open_whole_from_release_0_8_0(bed):
    open_archive(bed, "0.8.0", "queues")
    enable_flags_and_crash(bed, "0.8.0")
    channel = bed.channel("n1", confirm=True)
    repeat_stored_jobs(channel)
    for queue, numbers in {"window": [*range(15, 21)], "results": [*range(15)]}.items():
        eq([int(properties.message_id) for properties, _ in peek(bed, queue, len(numbers))], numbers, queue)


@case(**ONE_HOST)
def test_a_window_of_release_0_8_0_drops_the_repetitions_of_a_consumer_of_another_queue(bed):
    open_archive(bed, "0.8.0", "queues")
    channel = bed.channel("n1", confirm=True)
    until(lambda: channel.basic_get("results")[0], "a result")
    repeat_stored_jobs(channel)
    eq([int(properties.message_id) for properties, _ in peek(bed, "window", 6)], [*range(15, 21)])


@case(**ONE_HOST, table={"before_the_flags": False, "with_the_flags": True})
def test_the_fingerprints_of_release_0_8_0_drop_no_job_that_a_worker_publishes_again(bed, has_flags):
    open_archive(bed, "0.8.0", "queues")
    if has_flags:
        enable_flags_and_crash(bed, "0.8.0")
    policy = bed.ctl("n1", "set_policy", "text", "^none$", '{"deduplication-window": "5"}', code=None)
    eq(policy.returncode == 0, has_flags, "a number as a text needs the flag")
    peek(bed, "window", 5)
    channel = bed.channel("n1", confirm=True)
    for number in range(10):
        delivery, properties, body = until(lambda: (got := channel.basic_get("window"))[0] and got, "a job")
        channel.basic_ack(delivery.delivery_tag)
        if number == 0:  # like a job that was parked before the upgrade
            properties.headers = {name: properties.headers[name] for name in ("x-deduplication-header", "ü")}
        channel.basic_publish("", "window", body, properties)
    peek(bed, "window", 5)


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


def members_of_queues(bed):
    return {row["name"]: set(row["members"]) for row in bed.rows("n1", "list_queues", "name", "members")}


def start_hosts(bed, wall_s):
    for host in bed:
        bed.start(host.name, wait=False, env=shift_clock(bed, host.name, wall_s - int(time.time())))
    for host in bed:
        host.wait_ready(PATIENCE_S)
    bed.await_leaders(*bed.test.hosts)


def has_jobs_and_their_letters(bed):
    eq(counts(bed, "n1")["failed"], 0)
    bed.ctl("n1", "clear_policy", "closed")
    until(lambda: counts(bed, "n1")["failed"] == 3, "the dead letters arrive", 90)
    eq(sorted(bed.drain("n1", "failed")), JOBS[:3])
    bed.channel("n1").queue_declare("jobs", durable=True)
    worker = Subscriber(bed, "n1", "jobs", prefetch=0)
    until(lambda: "max-unacked" in bed.ctl("n1", "list_queues", "limited_by").text, "the limit is reached")
    until(lambda: len(worker.bodies()) == 2, "two jobs are delivered", last=worker.bodies)
    bed.ctl("n1", "clear_policy", "pace")
    worker.expect(JOBS[3:], order=sorted)


@case(4, start=False, oracle=False, weight=20, table={release: release for release in MOVED_S})
def test_a_move_with_message_groups_and_delayed_messages_is_finished_from_release(bed, release):
    with tarfile.open(STORED / f"{release}-moving.tar.xz") as archive:
        for host in bed:
            archive.extractall(host.lib / "mnesia", [entry for entry in archive.getmembers()
                                                     if entry.name.startswith(host.node)])
    start_hosts(bed, MOVED_S[release])
    has_letters = release != "0.6.0"
    queues = ("q", "work", "backlog", *(("jobs", "failed") if has_letters else ()))
    wanted = dict.fromkeys(queues, {"rabbit@n1", "rabbit@n2", "rabbit@n4"})
    until(lambda: members_of_queues(bed) == wanted, "n3 is emptied", pause=0.5,
          last=lambda: members_of_queues(bed))
    bed.ctl("n1", "clear_policy", "full")
    eq(until(lambda: bed.drain("n1", "work"), "the released message arrives"), ["released"])
    until(lambda: held(bed, "n1") == 1, "one message waits", last=lambda: held(bed, "n1"))
    bed.channel("n1").queue_purge("work")  # Its answer shows that the removal of the message is stored.

    until(lambda: bed.ctl("n1", "enable_feature_flag", "all"), "the flags are enabled")
    bed.power_off(*bed.test.hosts)
    start_hosts(bed, MOVED_S[release] + DAY_S)
    eq(until(lambda: bed.drain("n1", "work", settle=0.5), "the delay ends"), ["waiting"])
    for queue in ("q", "backlog"):
        until(lambda: bed.ctl("n4", "transfer_leadership", queue, "rabbit@n4", tool="rabbitmq-queues"),
              f"the new copy leads {queue}")
    reader = bed.channel("n4")
    check([reader.basic_get("backlog")[2] for _ in range(len(BACKLOG) + 1)] == [*BACKLOG, None],
          "the bodies of the backlog")
    workers = Workers(bed, ["n1", "n4"])
    for number in (1, 2, 3):
        workers.expect(number)
        workers.acknowledge()
    if has_letters:
        has_jobs_and_their_letters(bed)
