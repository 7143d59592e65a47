"""Queues end, fail, and are restored or copied while the previous release runs beside the current one."""

import shutil

from harness import case, eq, shows, until
from test_backup import backup, counts, forwarding_to, send
from test_backup_stores import fill_stores, has_stores, publish_due_messages
from test_debts import KEPT_LETTERS, close_without_cancel, depth, reject_all_replies, start_with_slow_discs
from test_first_release import restart
from test_mixed_consumers import CURRENT, OTHER, PREVIOUS, THIRD, move_leaders, start_mixed_cluster
from test_out_of_service import fail, numbers
from test_previous_release import previous_programs
from test_slow_discs import slow_down
from test_standby import caught_up, follow, has_depths, standby, status
from traffic import PERSISTENT

UPGRADE = {"stage": "upgrade", "oracle": False, "joined": False, "start": False, "weight": 15}


@case(**UPGRADE, table={"led_by_the_previous": PREVIOUS, "led_by_the_current": CURRENT})
def test_an_auto_delete_queue_sends_its_dead_letters_beside_the_previous_release(bed, home):
    """Only a leader of the current release makes a declaration wait for the end of the queue."""
    bed[PREVIOUS].bin = previous_programs()
    start_with_slow_discs(bed)
    successor = bed.channel(OTHER[home], confirm=True)
    close_without_cancel(reject_all_replies(bed, home, OTHER[home]), whole_connection=False)
    if home == PREVIOUS:
        until(lambda: "replies" not in counts(bed, CURRENT), "the queue ends")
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
def test_an_exposed_restore_waits_for_the_end_of_the_upgrade_from_the_previous_release(bed):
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
    exposed = f"restore {PREVIOUS}.bak --queue source"
    shows(backup(bed, CURRENT, exposed, code=70), "enable_feature_flag restore_marks")
    shows(bed.ctl(CURRENT, "enable_feature_flag", "restore_marks", code=64).stderr, bed[PREVIOUS].node)
    restart(bed, PREVIOUS, bed.bin, kill=True)
    until(lambda: bed.ctl(CURRENT, "enable_feature_flag", "all"), "the flags are enabled")
    backup(bed, CURRENT, exposed)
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
def test_a_standby_of_the_previous_release_waits_for_the_flags_of_its_primary(bed):
    bed["s1"].bin = previous_programs()
    bed.start("n1", "s1")
    channel = bed.channel("n1", confirm=True)
    fill_stores(bed, channel)
    publish_due_messages(bed, channel, "second")
    shows(follow(bed, "s1", ("n1",), code=None).text + str(status(bed, "s1")),
          "atomic_transfers|copied_routes|restore_marks")
    bed["s1"].stop()
    bed["s1"].bin = bed.bin
    bed.start("s1")
    bed.ctl("s1", "enable_feature_flag", "all")
    follow(bed, "s1", ("n1",), code=None)
    caught_up(bed, "s1")
    standby(bed, "s1", "switchover")
    has_stores(bed, "s1")
