"""A cluster of the real previous release is upgraded node by node, under load in all protocols."""

from harness import TOP, case, eq, shows
from protocol_load import PLUGINS, start_writers
from test_faults import ALL
from test_first_release import programs_of, restart
from test_hiccups import JOBS, Subscriber, await_empty_queues, publish


def previous_programs():
    return programs_of((TOP / "tests" / "cluster" / "releases" / "previous").read_text().strip())


def disabled_flags(bed, name="n1"):
    rows = bed.rows(name, "list_feature_flags", "name", "state", "stability")
    return [row["name"] for row in rows if row["state"] != "enabled" and row["stability"] != "experimental"]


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
