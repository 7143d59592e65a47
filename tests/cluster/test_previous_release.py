"""A cluster of the real previous release is upgraded node by node, under load in all protocols."""

import random

from harness import case, check, eq, shows
from jobs import declare
from protocol_load import PLUGINS, start_writers
from test_copies import leader
from test_faults import ALL
from test_first_release import previous_programs, restart
from test_hiccups import JOBS, Subscriber, await_empty_queues, publish
from test_repeated_publishes import LONG_MS, confirming, named
from test_standby import caught_up, follow, standby
from test_stored_upgrades import (CLUSTER, HOSTS, QUEUES, await_three_copies, disabled_flags,
                                  has_messages, has_retired_flags, keeps_hash_mappings, unpack_cluster)
from traffic import PERSISTENT, Publisher, drained, nothing_lost


@case(stage="upgrade", oracle=False, joined=False, start=False, weight=40, env=PLUGINS,
      table={"drained": False, "killed": True})
def test_a_rolling_upgrade_from_the_previous_release_loses_nothing(bed, kill):
    previous, current = previous_programs(), bed.bin
    for host in bed:
        host.bin = previous
    bed.start(*ALL)
    for name in ALL[1:]:
        bed.join(name, "n1")
    bed.await_votes(*ALL)
    writers = start_writers(bed)

    def await_progress():
        for writer in writers:
            writer.await_more()

    def install(name, programs):
        await_progress()
        bed.await_copies(name)
        restart(bed, name, programs, kill)

    install("n1", current)
    install("n2", current)
    install("n1", previous)  # A node can go back as long as the new flags are disabled.
    install("n3", current)
    if disabled_flags(bed, "n2"):  # A release need not have new flags.
        shows(bed.ctl("n2", "enable_feature_flag", "all", code=64).stderr, "rabbit@n1")
    install("n1", current)
    bed.ctl("n1", "enable_feature_flag", "all")
    eq(disabled_flags(bed), [])
    install("n2", current)
    await_progress()
    bed.power_off(*ALL)
    bed.start(*ALL)
    await_progress()
    for writer in writers:
        writer.finish()
    for writer in writers:
        writer.verify("n3")


@case(1, stage="upgrade", oracle=False, start=False, weight=10)
def test_large_bodies_pass_between_the_releases_through_kills(bed):
    """Without its flag, the new release writes them into table files that the previous one reads."""
    previous, current = previous_programs(), bed.bin
    bodies = []
    for programs in (previous, current, previous, current, previous):
        bed["n1"].bin = programs
        bed.start("n1")
        channel = bed.channel("n1", confirm=True)
        channel.queue_declare("q", durable=True)
        for size in (9 << 20, 1 << 20, 1 << 20, 5 << 20):
            bodies.append(random.Random(len(bodies)).randbytes(size))
            channel.basic_publish("", "q", bodies[-1], PERSISTENT)
        for number, body in enumerate(bodies):
            check(channel.basic_get("q")[2] == body, "message", number, "is missing or changed")
        bed["n1"].kill()


def begin_without_flags(bed):
    """Starts the previous release with only the flags of 0.1.0; the folder of its programs."""
    unpack_cluster(bed, "0.8.0-unflagged")
    for name in HOSTS:
        bed[name].bin = previous_programs()
    bed.start(*HOSTS)
    eq(len(disabled_flags(bed)), 58)
    return previous_programs()


@case(**CLUSTER, stage="upgrade", weight=40,
      table={"drained": ("n1", False), "killed": ("n1", True), "the RAM node first": ("n4", False)})
def test_a_rolling_upgrade_of_a_cluster_without_flags_loses_nothing(bed, row):
    """The first upgraded node enables the retired flags while the others serve their clients."""
    first, kill = row
    previous, current = begin_without_flags(bed), bed.bin
    publishers = [Publisher(bed, host, queue, pause=0.05) for host in ("n2", "n4") for queue in QUEUES]

    def install(name, programs):
        for publisher in publishers:
            publisher.wait_more(2)
        restart(bed, name, programs, kill)

    install(first, current)
    has_retired_flags(bed, "n3")
    install(first, previous)
    for name in HOSTS:
        install(name, current)
    await_three_copies(bed)
    bed["n1"].kill()
    for publisher in publishers:
        publisher.wait_more(2)
    for publisher in publishers:
        publisher.finish()
    bodies_of = drained(bed, "n2")
    nothing_lost(publishers, bodies_of)
    for queue in QUEUES:
        eq(bodies_of(queue)[:50], [str(number) for number in range(10, 60)], queue)
    keeps_hash_mappings(bed, "n2")


@case(**{**CLUSTER, "count": 5}, stage="upgrade", weight=10)
def test_a_node_that_joins_a_cluster_without_flags_enables_them(bed):
    begin_without_flags(bed)
    bed.start("n5")
    bed.join("n5", "n1")
    has_retired_flags(bed, "n1")
    has_messages(bed, "n5", "0.8.0-unflagged")
    keeps_hash_mappings(bed, "n5")


@case(**CLUSTER, second_site=1, stage="upgrade", weight=15)
def test_an_upgraded_standby_copies_a_primary_that_lacks_most_flags(bed):
    begin_without_flags(bed)
    for flag in ("standby", "message_restore"):
        bed.ctl("n1", "enable_feature_flag", flag)
    bed.ctl("n1", "delete_queue", "stream")  # No standby can copy a stream of the first release.
    bed.start("s1")
    follow(bed, "s1", ALL)
    caught_up(bed, "s1")
    bed.power_off(*HOSTS)
    standby(bed, "s1", "promote")
    has_messages(bed, "s1", "0.8.0-unflagged")
    keeps_hash_mappings(bed, "s1")


@case(2, stage="upgrade", oracle=False, joined=False, start=False, weight=10,
      table={"queues_on_the_previous": ["n1", "n2"], "queues_on_the_current": ["n2", "n1"]})
def test_consumers_of_every_kind_read_the_queues_of_the_other_release(bed, nodes):
    home, away = nodes
    bed["n1"].bin = previous_programs()
    bed.start("n1", "n2")
    bed.join("n2", "n1")
    owner, getter = bed.channel(home, confirm=True), bed.channel(away)
    beyond_a_window = [str(number) * 300_000 for number in range(10)]
    for durable in (False, True):
        for kind, options in {"manual": {}, "auto": {"auto_ack": True}, "sole": {"exclusive": True}}.items():
            queue = f"{kind}.{durable}"
            owner.queue_declare(queue, durable=durable)
            publish(owner, queue, JOBS[:1] + beyond_a_window)
            eq(getter.basic_get(queue, auto_ack=True)[2].decode(), JOBS[0])
            subscriber = Subscriber(bed, away, queue, prefetch=0, **options)
            subscriber.expect(beyond_a_window)
            if kind != "auto":
                subscriber.acknowledge_all()
    await_empty_queues(bed, home)
    owner.queue_declare("stream", durable=True, arguments={"x-queue-type": "stream"})
    publish(owner, "stream", JOBS)
    Subscriber(bed, away, "stream", arguments={"x-stream-offset": "first"}).expect(JOBS)


@case(2, stage="upgrade", oracle=False, joined=False, start=False, weight=5)
def test_a_window_keeps_the_rule_of_the_previous_release_for_its_clients(bed):
    bed["n1"].bin = previous_programs()
    bed.start("n1", "n2")
    bed.join("n2", "n1")
    declare(bed, "n2", "q", {"x-deduplication-window": LONG_MS})
    eq(leader(bed, "n2", "q"), "n2")
    worker = confirming(bed, "n1")
    for attempt in range(3):
        eq(worker.publish_confirmed("", "q", "job", named("job")), "ack")
        check(worker.get("q", no_ack=True), f"attempt {attempt} of the worker arrives")
    eq(confirming(bed, "n1").publish_confirmed("", "q", "job", named("job")), "ack")
    check(not worker.get("q"), "the repetition on another channel is dropped")
