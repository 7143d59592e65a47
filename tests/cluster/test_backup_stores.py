"""Every kind of store reaches another cluster, through a backup and through a standby."""

import shutil

from harness import case, check, eq, shows, until
from test_backup import DAY_MS, backup, bodies, counts, peek, send
from test_standby import caught_up, follow, standby

KEY = "x-deduplication-header"
QUEUES = {"classic": {}, "ranked": {"x-max-priority": 3}, "quorum": {"x-queue-type": "quorum"},
          "unique": {"x-message-deduplication": True}, "stream": {"x-queue-type": "stream"}}
DELAYING = {"typed": ("x-delayed-message", {"x-delayed-type": "fanout"}),
            "argued": ("fanout", {"x-delayed-exchange": True}),
            "both": ("fanout", {"x-delayed-exchange": True, "x-message-deduplication": True})}
DEDUPLICATING = {"once": ("x-message-deduplication", {"x-cache-size": 9}),
                 "single": ("fanout", {"x-message-deduplication": True})}
EXCHANGES = {**DELAYING, **DEDUPLICATING}


def publish_due_messages(bed, channel, body):
    """Each message reaches one queue, and waits for another, which is then unbound."""
    for name in EXCHANGES:
        channel.queue_bind(f"{name}.full", name)
        channel.queue_unbind(f"{name}.late", name)
    before = counts(bed, "n1")
    for name in EXCHANGES:
        send(channel, "", body, exchange=name, headers={"x-delay": 1, KEY: body})
    until(lambda: all(counts(bed, "n1")[f"{name}.open"] > before[f"{name}.open"] for name in EXCHANGES),
          "the open queues have the message", 60)
    for name in EXCHANGES:
        channel.queue_unbind(f"{name}.full", name)
        channel.queue_bind(f"{name}.late", name)


def fill_stores(bed, channel):
    for name, arguments in QUEUES.items():
        channel.queue_declare(name, durable=True, arguments=arguments)
        send(channel, name, name, headers={KEY: name})
    for name, (kind, arguments) in EXCHANGES.items():
        channel.exchange_declare(name, kind, durable=True, arguments=arguments)
        for suffix in ("open", "full", "late"):
            channel.queue_declare(f"{name}.{suffix}", durable=True)
        channel.queue_bind(f"{name}.open", name)
        if name in DELAYING:
            send(channel, "", "later", exchange=name, headers={"x-delay": DAY_MS, KEY: "later"})
    bed.ctl("n1", "set_policy", "closed", r"\.full$", '{"max-length": 0, "overflow": "reject-publish"}')
    publish_due_messages(bed, channel, "first")


def has_stores(bed, host, vhost="/"):
    def holds(suffix, wanted, names):
        for name in names:
            queue = f"{name}.{suffix}"
            until(lambda: counts(bed, host, vhost)[queue] >= len(wanted), f"{queue} has {wanted}", 60)
            eq(bodies(bed, host, queue, vhost), wanted, queue)

    bed.ctl(host, "clear_policy", "-p", vhost, "closed")
    for name in QUEUES:
        start = {"x-stream-offset": "first"} if name == "stream" else {}
        eq(peek(bed, host, name, 1, vhost, **start)[0][2], name.encode())
    holds("full", [b"first", b"second"], EXCHANGES)
    channel = bed.channel(host, virtual_host=vhost, confirm=True)
    send(channel, "unique", "again", headers={KEY: "unique"})
    eq(bodies(bed, host, "unique", vhost), [b"unique"])
    for name in DELAYING:
        bed.ctl(host, "release_delayed_messages", "-p", vhost, name, "--all")
    for name in DEDUPLICATING:
        for body in ("first", "later"):
            send(channel, "", body, exchange=name, headers={KEY: body})
    holds("open", [b"first", b"second", b"later"], EXCHANGES)
    holds("late", [b"later"], EXCHANGES)


@case(1, second_site=1, oracle=False, weight=35)
def test_every_kind_of_store_passes_through_a_backup_and_a_standby(bed):
    channel = bed.channel("n1", confirm=True)
    fill_stores(bed, channel)
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    publish_due_messages(bed, channel, "second")
    bed["n1"].stop()  # stores the last routes, which an attempt does only at its end
    backup(bed, "n1", "create stopped.bak --data-dir mnesia/rabbit@n1")
    bed.start("n1")
    backup(bed, "n1", "create running.bak --pace 100")
    shows(backup(bed, "n1", "create one.bak --queue '^single$'"), "of 1 queue")
    caught_up(bed, "s1")
    standby(bed, "s1", "switchover")
    has_stores(bed, "s1")

    for name in ("stopped", "running"):
        shutil.copy(bed["n1"].lib / f"{name}.bak", bed["s1"].lib)
        shows(backup(bed, "s1", f"restore {name}.bak --to-vhost {name}"), "'single' .* keeps messages")
        has_stores(bed, "s1", name)


@case(2, joined=False, oracle=False, weight=10)
def test_a_backlog_that_was_logged_after_a_join_is_saved(bed):
    """Persistent and transient messages alternate, so their entries lie in two parts of the log."""
    channel = bed.channel("n1")
    channel.queue_declare("jobs", durable=True)
    sent = [b"%08d" % number * (3 if number % 7 else 700) for number in range(9000)]
    for number, body in enumerate(sent):
        send(channel, "jobs", body, delivery_mode=1 if number % 3 else 2)
    until(lambda: counts(bed, "n1")["jobs"] == len(sent), "the queue has all messages", 60)
    bed.join("n2", "n1")
    until(lambda: bed.rows("n1", "list_queues", "messages_persistent")[0]["messages_persistent"] == len(sent),
          "the backlog is logged", 120)
    for name in ("n2", "n1"):  # so that no entry is in memory
        bed[name].stop()
    bed.start("n1", "n2")
    backup(bed, "n1", "create all.bak --pace 100")
    backup(bed, "n1", "restore all.bak --queue jobs --as copy")
    check(bodies(bed, "n1", "copy") == sent, "the restored queue differs")
