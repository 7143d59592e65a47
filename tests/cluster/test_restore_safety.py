"""A restore harms no live data: copies are inert, and a restore that would remove messages is refused."""

import contextlib
import json
import os
import signal

import pika
from harness import case, check, eq, shows, until
from test_backup import HOME, backup, bodies, counts, forwarding_to, load, send, start_tool
from test_copies import leader

ALL = ("n1", "n2", "n3")
SHORT_SEGMENTS = {"x-queue-type": "stream", "x-stream-max-segment-size-bytes": 100}


def fill(channel, queue, count, arguments=None, auto_delete=False, **properties):
    channel.queue_declare(queue, durable=True, auto_delete=auto_delete, arguments=arguments)
    for number in range(count):
        send(channel, queue, f"{number:0200}", **properties)


def policy(bed, name, pattern, definition):
    bed.ctl("n1", "set_policy", name, pattern, json.dumps(definition), "--apply-to", "queues")


def delayed_in(bed, host, exchange):
    rows = bed.rows(host, "list_exchanges", "name", "messages_delayed")
    return next(row["messages_delayed"] for row in rows if row["name"] == exchange)


@case(3, oracle=False, weight=20)
def test_a_copy_is_inert_across_failover_and_restart_until_it_is_activated(bed):
    channel = bed.channel("n1", confirm=True)
    fill(channel, "work", 0)
    fill(channel, "timed", 0, forwarding_to("work"))
    fill(channel, "retry", 4, {"x-queue-type": "quorum", "x-delivery-limit": 0, **forwarding_to("work")})
    fill(channel, "passing", 2, auto_delete=True)
    fill(channel, "log", 5, SHORT_SEGMENTS)
    channel.exchange_declare("later", "x-delayed-message", durable=True,
                             arguments={"x-delayed-type": "fanout"})
    channel.queue_bind("work", "later")
    for wait_ms in (1000, 4000, 16_000, 64_000):  # until the backup is quicker than the two timers
        bed.ctl("n1", "purge_queue", "work")
        send(channel, "timed", "timed", expiration=str(wait_ms))
        send(channel, "", "due", exchange="later", headers={"x-delay": wait_ms})
        saved = backup(bed, "n1", "create all.bak --pace 100")
        until(lambda: counts(bed, "n1")["work"] == 2, "both timers end", 120)
        if "13 messages" in saved and "work\tclassic\t0" in backup(bed, "n1", "list all.bak"):
            break
    bed.ctl("n1", "purge_queue", "work")
    policy(bed, "harsh", "^retry.copy$", {"message-ttl": 1, "max-length": 1})
    policy(bed, "unused", "^passing.copy$", {"expires": 1})
    policy(bed, "short", "^log.copy$", {"max-length-bytes": 1})

    shows(backup(bed, "n1", "restore all.bak --queue retry --as retry.copy --dry-run"),
          "^Inert until", "if activated now: 4 expired, 0 dropped, 4 dead-lettered")
    for name in ("retry", "timed", "passing", "log", "later"):
        shows(backup(bed, "n1", f"restore all.bak --queue {name} --as {name}.copy"), "^Inert until")
    kept = {"work": 0, "retry.copy": 4, "timed.copy": 1, "passing.copy": 2, "log.copy": 5}

    def is_kept(host):
        for name in ("retry.copy", "timed.copy", "passing.copy"):  # delivered and returned
            until(lambda: counts(bed, host)[name] == kept[name], f"{name} has its messages", 60)
            eq(len(bodies(bed, host, name)), kept[name])
        until(lambda: kept.items() <= counts(bed, host).items() and delayed_in(bed, host, "later.copy") == 1,
              "the copies keep their messages", 60)

    is_kept("n2")
    first = leader(bed, "n1", "retry.copy")
    bed[first].kill()
    is_kept(next(name for name in ALL if name != first))
    bed.start(first)
    for name in ALL:
        bed[name].stop()
    bed.start(*ALL)
    is_kept("n3")

    try:
        bed.channel("n1").queue_declare("mine", durable=True, arguments={"x-warren-inert": True})
        check(False, "a client has declared an inert queue")
    except pika.exceptions.ChannelClosedByBroker as closed:
        eq(closed.reply_code, 406)
    shows(bed.ctl("n1", "activate_queue", "work").text, "is not inert")
    shows(bed.ctl("n1", "activate_queue", "none", code=69).text, "no queue 'none'")
    for name in ("retry", "timed", "passing", "log"):
        bed.ctl("n2", "activate_queue", f"{name}.copy")
    bed.ctl("n2", "activate_queue", "later.copy", "--exchange")

    def has_settings():
        found = counts(bed, "n1")
        return (found["work"], found["log.copy"], "passing.copy" in found) == (6, 1, False)
    until(has_settings, "the settings act", 60)


@case(1, oracle=False, weight=5)
def test_a_restore_counts_what_leaves_and_removes_no_live_message(bed):
    channel = bed.channel("n1", confirm=True)
    fill(channel, "ring", 4, {"x-max-length": 5})
    fill(channel, "sized", 3, {"x-max-length-bytes": 1000})
    fill(channel, "log", 3, {**SHORT_SEGMENTS, "x-max-length-bytes": 1200})
    fill(channel, "refusing", 2, {"x-max-length": 2, "x-overflow": "reject-publish"})
    fill(channel, "retry", 3, forwarding_to("ring"))
    fill(channel, "plain", 6)
    policy(bed, "former", "^growing$", {"max-length": 1})
    backup(bed, "n1", "create all.bak --pace 100")
    bed.ctl("n1", "clear_policy", "former")
    fill(channel, "growing", 2)
    bed.ctl("n1", "purge_queue", "retry")
    policy(bed, "old", "^retry$", {"message-ttl": 1})
    before = counts(bed, "n1")

    for options, text in (("--queue ring --append", "'ring' .* 4 live messages.* limit of 5 messages"),
                          ("--queue sized --append", "'sized' .* limit of 1000 bytes"),
                          ("--queue log --append", "'log' .* limit of 1200 bytes"),
                          ("--queue retry", "'ring' .* with 3 from the restore"),
                          ("--append", "'growing' .* max-length of a policy in the backup"),
                          ("--queue plain --as retry", "'retry' .* exists and is not inert")):
        for dry_run in ("", "--dry-run"):
            shows(backup(bed, "n1", f"restore all.bak {options} {dry_run}", code=70), text)
    eq(counts(bed, "n1"), before)
    backup(bed, "n1", "restore all.bak --queue refusing --append")
    eq(counts(bed, "n1")["refusing"], 4)

    for queue in ("ring", "plain"):
        bed.ctl("n1", "purge_queue", queue)
    policy(bed, "short", "^plain$", {"max-length": 2})
    line = "restore all.bak --queue '^(retry|plain)$'"
    shows(backup(bed, "n1", line + " --dry-run"), "would leave .*: 3 expired, 4 dropped, 3 dead-lettered$",
          "'plain' .*: 0 expired, 4 dropped, 0 dead-lettered$")
    result = json.loads(backup(bed, "n1", line + " --formatter json 2> /dev/null"))
    eq([result[key] for key in ("messages", "expired", "dropped", "dead_lettered")], [9, 3, 4, 3])
    until(lambda: {"ring": 3, "retry": 0, "plain": 2}.items() <= counts(bed, "n1").items(),
          "the counts come true", 60)

    backup(bed, "n1", "restore all.bak --to-vhost look --inert")
    rows = bed.rows("n1", "list_queues", "arguments", options=("-p", "look"))
    eq(["x-warren-inert" in str(row) for row in rows], [True] * 6)


def signal_restore(bed, number):
    for pid in bed["n1"].processes():
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as line:
            if b"restore" in line.read():
                os.kill(pid, number)


def publish_into_a_restore(bed, channel, pace, source="retry"):
    """Publishes one message to `dead` when a restore of `source` has filled it. The restore must stop."""
    def length():
        return channel.queue_declare("dead", passive=True).method.message_count
    tool = start_tool(bed, "n1", "restore", f"{HOME}/retry.bak", "--queue", source, "--pace", str(pace))
    until(lambda: length() == 100, "restored messages fill the queue", 120, pause=0.005)
    signal_restore(bed, signal.SIGSTOP)
    send(channel, "dead", "live")
    signal_restore(bed, signal.SIGCONT)
    # nsenter stops itself when its child stops.
    until(lambda: tool.send_signal(signal.SIGCONT) or tool.poll() is not None, "the restore ends", 180)
    _, errors = tool.communicate()
    eq(tool.returncode, 70, errors)
    shows(errors.decode(), "'dead' .* has reached its limit")
    eq(bodies(bed, "n1", "dead").count(b"live"), 1)


@case(1, oracle=False, weight=6)
def test_a_restore_stops_when_a_client_publishes_to_the_full_queue_of_its_dead_letters(bed):
    channel = bed.channel("n1", confirm=True)
    fill(channel, "dead", 0, {"x-max-length": 100})
    load(bed, "n1", "retry", 3000, 8000)
    backup(bed, "n1", "create retry.bak --pace 100")
    bed.ctl("n1", "purge_queue", "retry")
    policy(bed, "old", "^retry$",
           {"message-ttl": 1, "dead-letter-exchange": "", "dead-letter-routing-key": "dead"})
    shows(backup(bed, "n1", "restore retry.bak --queue retry"), "^Restored 3000 messages")
    until(lambda: counts(bed, "n1") == {"retry": 0, "dead": 100}, "all have expired", 60)
    bed.ctl("n1", "purge_queue", "dead")
    publish_into_a_restore(bed, channel, pace=3)


@case(1, oracle=False, weight=8)
def test_a_backlog_of_dead_letters_does_not_hide_a_live_message_from_a_restore(bed):
    """With at-least-once, a portion is loaded much faster than its dead letters leave."""
    channel = bed.channel("n1", confirm=True)
    fill(channel, "dead", 0, {"x-max-length": 100})
    load(bed, "n1", "retry", 100_000, 200)
    backup(bed, "n1", "create retry.bak --pace 100")
    bed.ctl("n1", "purge_queue", "retry")
    policy(bed, "old", "^retry$", {"message-ttl": 1, "dead-letter-strategy": "at-least-once",
                                   "dead-letter-exchange": "", "dead-letter-routing-key": "dead"})
    publish_into_a_restore(bed, channel, pace=100)


@case(3, oracle=False, weight=25)
def test_refused_letters_of_a_restore_wait_across_a_restart_and_arrive_later(bed):
    """Due messages of an exchange expire in one queue, and go on to a full queue on another node."""
    channel = bed.channel("n1", confirm=True)
    fill(bed.channel("n2"), "dead", 0, {"x-max-length": 100})
    fill(bed.channel("n3"), "middle", 0, forwarding_to("dead", ttl=1))
    fill(channel, "closed", 0, {"x-max-length": 0, "x-overflow": "reject-publish"})
    channel.exchange_declare("later", "fanout", durable=True, arguments={"x-delayed-exchange": True})
    channel.queue_bind("closed", "later")
    for _ in range(1000):
        send(channel, "", os.urandom(20_000), exchange="later", headers={"x-delay": 1})
    backup(bed, "n1", "create retry.bak --queue later --pace 100")
    channel.exchange_delete("later")
    channel.queue_delete("closed")
    channel.exchange_declare("later", "fanout", durable=True, arguments={"x-delayed-exchange": True})
    channel.queue_bind("middle", "later")
    publish_into_a_restore(bed, channel, pace=3, source="later")
    waiting = counts(bed, "n1")["middle"]
    check(waiting > 0, "the refused letters are gone")

    for name in ALL:
        bed[name].stop()
    bed.start(*ALL)
    line = "restore retry.bak --queue later"
    shows(backup(bed, "n1", line, code=70), "'dead' .* has reached its limit.* wait in queue 'middle'")
    eq(counts(bed, "n1")["middle"], waiting)
    channel = bed.channel("n1")
    eq([channel.basic_get("dead", auto_ack=True)[2] for _ in range(100)].count(b"live"), 1)
    shows(backup(bed, "n1", line), "^Restored 1000 messages")
    until(lambda: counts(bed, "n1") == {"middle": 0, "dead": 100}, "all letters have arrived", 60)


@case(3, oracle=False, weight=20)
def test_a_restore_does_not_end_while_its_dead_letters_wait_for_a_full_queue_that_is_down(bed):
    channel = bed.channel("n1", confirm=True)
    fill(bed.channel("n3"), "dead", 0, {"x-max-length": 100, "x-replicas": 1})
    load(bed, "n1", "retry", 1000, 8000)
    backup(bed, "n1", "create retry.bak --pace 100")
    bed.ctl("n1", "purge_queue", "retry")
    policy(bed, "old", "^retry$",
           {"message-ttl": 1, "dead-letter-exchange": "", "dead-letter-routing-key": "dead"})
    tool = start_tool(bed, "n1", "restore", f"{HOME}/retry.bak", "--queue", "retry", "--pace", "3")
    until(lambda: channel.queue_declare("dead", passive=True).method.message_count == 100,
          "restored messages fill the queue", 120, pause=0.005)
    signal_restore(bed, signal.SIGSTOP)
    send(channel, "dead", "live")
    bed["n3"].kill()
    signal_restore(bed, signal.SIGCONT)
    until(lambda: tool.send_signal(signal.SIGCONT) or tool.poll() is not None, "the restore ends", 180)
    shows(tool.communicate()[1].decode(), "'dead' .*(is unavailable|has reached its limit)")
    bed.start("n3")
    shows(backup(bed, "n1", "restore retry.bak --queue retry", code=70), "'dead' .* has reached its limit")
    eq(bodies(bed, "n1", "dead").count(b"live"), 1)
