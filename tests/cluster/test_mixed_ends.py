"""Queues end, fail, and are restored or copied while the previous release runs beside the current one."""

import shutil

from harness import case, eq, until
from test_backup import backup, counts, forwarding_to, send
from test_backup_stores import fill_stores, has_stores, publish_due_messages
from test_debts import KEPT_LETTERS, close_without_cancel, depth, reject_all_replies, start_with_slow_discs
from test_first_release import restart
from test_mixed_consumers import CURRENT, OTHER, PREVIOUS, THIRD, move_leaders, start_mixed_cluster
from test_out_of_service import fail, numbers
from test_previous_release import previous_programs
from test_slow_discs import slow_down
from test_standby import caught_up, follow, has_depths, standby
from traffic import PERSISTENT

UPGRADE = {"stage": "upgrade", "oracle": False, "joined": False, "start": False, "weight": 15}


@case(**UPGRADE, table={"led_by_the_previous": PREVIOUS, "led_by_the_current": CURRENT})
def test_an_auto_delete_queue_sends_its_dead_letters_beside_the_previous_release(bed, home):
    bed[PREVIOUS].bin = previous_programs()
    start_with_slow_discs(bed)
    successor = bed.channel(OTHER[home], confirm=True)
    close_without_cancel(reject_all_replies(bed, home, OTHER[home]), whole_connection=False)
    successor.queue_declare("replies", durable=True, auto_delete=True, arguments=KEPT_LETTERS)
    successor.basic_publish("", "replies", "request", PERSISTENT, mandatory=True)
    slow_down(bed, 0, *bed.test.hosts)
    until(lambda: depth(bed, THIRD, "dead") == 300, "all dead letters have arrived")
    eq(bed.drain(THIRD, "replies", settle=0.5), ["request"])


@case(**UPGRADE)
def test_a_queue_that_is_out_of_service_returns_whole_beside_the_previous_release(bed):
    start_mixed_cluster(bed, [PREVIOUS])
    channel = bed.channel(PREVIOUS, confirm=True)
    for queue in ("orders", "other"):
        channel.queue_declare(queue, durable=True)
    for body in numbers(20):
        send(channel, "orders", body)
    bed.await_copies(CURRENT)
    move_leaders(bed, CURRENT)
    for host in (THIRD, CURRENT):
        fail(bed, host, "orders", "--local")
    send(channel, "other", "fine")
    eq(bed.drain(PREVIOUS, "other"), ["fine"])
    bed.ctl(CURRENT, "retry_queue", "orders")
    eq(until(lambda: bed.drain(PREVIOUS, "orders"), "the queue is back"), numbers(20))


@case(2, **UPGRADE)
def test_a_backup_of_either_release_is_restored_by_the_other(bed):
    bed[PREVIOUS].bin = previous_programs()
    bed.start(PREVIOUS, CURRENT)
    bed.join(CURRENT, PREVIOUS)
    channel = bed.channel(PREVIOUS, confirm=True)
    channel.queue_declare("limited", durable=True, arguments={"x-max-length": 5})
    channel.queue_declare("source", durable=True, arguments=forwarding_to("limited"))
    send(channel, "source", "old")
    for host, other in OTHER.items():
        backup(bed, host, f"create {host}.bak --queue '^source$' --pace 100")
        shutil.copy(bed[host].lib / f"{host}.bak", bed[other].lib)
        backup(bed, other, f"restore {host}.bak --queue source --as from-{host}")
        until(lambda h=host: counts(bed, h).get(f"from-{h}") == 1, "the message is restored")
    bed.ctl(CURRENT, "purge_queue", "source")
    bed.ctl(CURRENT, "set_policy", "old", "^source$", '{"message-ttl": 1}', "--apply-to", "queues")
    backup(bed, CURRENT, f"restore {PREVIOUS}.bak --queue source")
    eq(bed.drain(PREVIOUS, "limited"), ["old"])


@case(1, second_site=1, **UPGRADE, table={"primary": "n1", "standby": "s1"})
def test_a_standby_takes_over_while_the_previous_release_runs_the(bed, not_upgraded):
    for host in bed:
        host.bin = previous_programs()
    bed.start("n1", "s1")
    channel = bed.channel("n1", confirm=True)
    channel.exchange_declare("later", "x-delayed-message", durable=True,
                             arguments={"x-delayed-type": "fanout"})
    channel.queue_declare("jobs", durable=True)
    channel.queue_bind("jobs", "later")
    send(channel, "", "delayed", exchange="later", headers={"x-delay": 3_600_000})
    send(channel, "jobs", "before")
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    upgraded = bed["s1" if not_upgraded == "n1" else "n1"]
    upgraded.stop()
    upgraded.bin = bed.bin
    bed.start(upgraded.name)
    send(bed.channel("n1", confirm=True), "jobs", "after")
    has_depths(bed, "s1", {"jobs": 2})
    caught_up(bed, "s1")
    standby(bed, "s1", "switchover")
    bed.ctl("s1", "release_delayed_messages", "later", "--all")
    has_depths(bed, "n1", {"jobs": 3})
    eq(bed.drain("s1", "jobs"), ["before", "after", "delayed"])


@case(1, second_site=1, **UPGRADE)
def test_a_standby_of_the_previous_release_copies_the_messages_of_exchanges(bed):
    bed["n1"].bin = bed["s1"].bin = previous_programs()  # The primary must not enable newer flags.
    bed.start("n1", "s1")
    restart(bed, "n1", bed.bin)
    channel = bed.channel("n1", confirm=True)
    fill_stores(bed, channel)
    publish_due_messages(bed, channel, "second")
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    standby(bed, "s1", "switchover")
    has_stores(bed, "s1")
