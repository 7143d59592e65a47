"""Delayed and returned messages outlive nodes, as does what is known of duplicates."""

import time

import pika

from harness import case, eq, shows, until
from test_previous_release import previous_programs

DELAYED = {"x-delayed-type": "direct"}


def declare(bed, name, exchange="later", queue="work"):
    """A delayed exchange and a queue behind it, through that node; the channel has confirms."""
    channel = bed.channel(name, confirm=True)
    channel.exchange_declare(exchange, "x-delayed-message", durable=True, arguments=DELAYED)
    channel.queue_declare(queue, durable=True)
    channel.queue_bind(queue, exchange, queue)
    return channel


def publish(channel, body, delay_ms, exchange="later", queue="work"):
    """Comes back when it is confirmed; gives the time at which it is due."""
    due = time.time() + delay_ms / 1000
    properties = pika.BasicProperties(delivery_mode=2, headers={"x-delay": delay_ms})
    channel.basic_publish(exchange, queue, body, properties)
    return due


def count(channel, queue):
    return channel.queue_declare(queue, passive=True).method.message_count


def held(bed, name, exchange="later"):
    """What the exchange holds back, as that node says."""
    rows = bed.rows(name, "list_exchanges", "name", "messages_delayed")
    return next(row.get("messages_delayed") for row in rows if row["name"] == exchange)


@case(3, weight=15, oracle=False)
def test_a_killed_leader_loses_and_repeats_nothing(bed):
    """Its node is killed while they wait: each message comes once, and none before its time."""
    declare(bed, "n1")
    channel = bed.channel("n2", confirm=True)
    begin = time.time() + 15  # behind the kill, also on a busy machine
    due = {f"{i}": publish(channel, f"{i}", int((begin - time.time()) * 1000) + i % 50) for i in range(100)}
    until(lambda: held(bed, "n3") == 100, "a node that does not lead tells the number",
          last=lambda: held(bed, "n3"))
    assert time.time() < begin, "too slow for this test"
    bed["n1"].kill()
    got = {}

    def take():
        method, _, body = channel.basic_get("work", auto_ack=True)
        if method is not None:
            assert body.decode() not in got, f"{body} came twice"
            assert time.time() >= due[body.decode()] - 0.001, f"{body} came early"
            got[body.decode()] = time.time()
        return len(got) == len(due)

    until(take, "all messages come", pause=0, last=lambda: len(got))
    eq(bed.drain("n3", "work", settle=0.5), [], "left over")
    until(lambda: held(bed, "n3") == 0, "nothing is held back")


@case(3, weight=25, oracle=False, table={"and_its_queues_leader": "n1", "alone": "n2"},
      long={"and_its_queues_leader"})
def test_a_leader_killed_while_it_sends_repeats_nothing(bed, queue_leader):
    """Its node is killed while thousands are on their way to their queue: each is in the queue once."""
    bed.channel(queue_leader).queue_declare("work", durable=True)
    declare(bed, "n1")
    total, publishers = 4000, [bed.channel("n2", confirm=False) for _ in range(2)]
    begin = time.time() + 4
    for i in range(total):
        publish(publishers[i % 2], str(i), max(1, int((begin - time.time()) * 1000) + i % 400))
    channel = bed.channel("n2")
    until(lambda: count(channel, "work") > total / 10, "they are on their way", pause=0)
    bed["n1"].kill()
    other = bed.channel("n3")
    until(lambda: held(bed, "n3") == 0 and count(other, "work") >= total, "all of them",
          last=lambda: (held(bed, "n3"), count(other, "work")))
    got = bed.drain("n3", "work", settle=0.5)
    eq(sorted(map(int, got)), list(range(total)))


@case(3, weight=15, oracle=False)
def test_cancellations_and_releases_survive_a_failover_and_a_restart(bed):
    """The queue refuses the released message until the end, so the exchange has to remember the release."""
    bed.ctl("n1", "set_policy", "full", "^work$", '{"max-length": 0, "overflow": "reject-publish"}')
    channel = declare(bed, "n1")
    for name in ("first", "second", "released", "stays"):
        channel.basic_publish("later", "work", name, pika.BasicProperties(
            delivery_mode=2, message_id=name, headers={"x-delay": 3_600_000}))
    bed.await_copies("n1")
    bed.ctl("n2", "release_delayed_messages", "later", "released")
    bed.ctl("n3", "cancel_delayed_messages", "later", "first")
    bed["n1"].kill()
    shows(bed.ctl("n2", "cancel_delayed_messages", "later", "first", "second", "released", code=69).stdout,
          "of 3 delayed messages", "Too late for 1", "has the id 'first'")
    for name in ("n2", "n3"):
        bed[name].kill()
    bed.start("n1", "n2", "n3")
    until(lambda: bed.ctl("n1", "clear_policy", "full"), "the end of the limit")
    until(lambda: held(bed, "n1") == 1, "the released message leaves", last=lambda: held(bed, "n1"))
    eq([row["message_id"] for row in bed.rows("n1", "list_delayed_messages", "later")], ["stays"])
    eq(bed.drain("n2", "work"), ["released"])


@case(2, stage="upgrade", oracle=False, joined=False, start=False, weight=5)
def test_delayed_messages_on_the_previous_release_are_cancelled_and_released(bed):
    bed["n1"].bin = previous_programs()
    bed.start("n1", "n2")
    channel = declare(bed, "n1")
    publish(channel, "cancelled", 3_600_000)
    bed.join("n2", "n1")
    bed.ctl("n2", "cancel_delayed_messages", "later", "--all")
    publish(channel, "released", 3_600_000)
    bed.ctl("n2", "release_delayed_messages", "later", "--all")
    until(lambda: held(bed, "n1") == 0, "no message waits")
    eq(bed.drain("n2", "work"), ["released"])


@case(1, weight=5, oracle=False)
def test_what_became_due_while_nothing_ran_comes_at_the_start(bed):
    """In the order in which they were due; what is not due goes on waiting."""
    channel = declare(bed, "n1")
    publish(channel, "second", 4000)
    publish(channel, "first", 1000)
    publish(channel, "not yet", 3_600_000)
    over = time.monotonic() + 4.1
    channel.connection.close()
    bed.ctl("n1", "stop")
    bed["n1"].wait_gone()
    time.sleep(max(0, over - time.monotonic()))  # over their time
    bed.start("n1")
    got = []
    until(lambda: got.extend(bed.drain("n1", "work")) or len(got) >= 2, "they come", last=lambda: got)
    eq(got, ["first", "second"])
    eq(held(bed, "n1"), 1)
    bed.channel("n1").exchange_delete("later")
    said = "'later' in vhost '/' was deleted with 1 delayed messages"
    logs = bed["n1"].log
    until(lambda: any(said in path.read_text(errors="replace") for path in logs.glob("*.log")),
          "the log tells the number")


@case(3, weight=10, oracle=False)
def test_a_returned_message_waits_on_when_the_leader_dies(bed):
    """It is there once, after its time."""
    channel = bed.channel("n1")
    channel.tx_select()  # Only a commit shows that a majority has the rejection.
    channel.queue_declare("jobs", durable=True, arguments={
        "x-queue-type": "quorum", "x-delayed-retry-type": "all", "x-delayed-retry-min": 4000})
    channel.basic_publish("", "jobs", b"job")
    channel.tx_commit()
    method, _, _ = channel.basic_get("jobs")
    returned = time.time()
    channel.basic_reject(method.delivery_tag, requeue=True)
    channel.tx_commit()
    until(lambda: count(channel, "jobs") == 1, "it is back in the queue")
    bed["n1"].kill()
    other, got = bed.channel("n2"), []

    def take():
        method, _, body = other.basic_get("jobs", auto_ack=True)
        if method is not None:
            got.append((body, method.redelivered, time.time()))
        return got

    until(take, "it comes again")
    eq(got[0][:2], (b"job", True))
    assert got[0][2] >= returned + 3.9, f"{got[0][2] - returned} s after it was returned"
    eq(bed.drain("n3", "jobs", settle=0.5), [])


@case(3, weight=10, oracle=False)
def test_a_new_leader_knows_what_came_before(bed):
    """Of an exchange and of a queue: the same message once more, after the leader's death, goes nowhere."""
    channel = bed.channel("n1", confirm=True)
    channel.exchange_declare("once", "x-message-deduplication", durable=True, arguments={"x-cache-size": 100})
    channel.queue_declare("any", durable=True)
    channel.queue_bind("any", "once")
    channel.queue_declare("each", durable=True, arguments={"x-message-deduplication": True})

    def publish(channel, body):
        for exchange, key in (("once", ""), ("", "each")):
            channel.basic_publish(exchange, key, body, pika.BasicProperties(
                delivery_mode=2, headers={"x-deduplication-header": body.decode()}))

    publish(channel, b"a")
    publish(channel, b"a")
    until(lambda: count(channel, "any") == 1, "it is passed on")
    time.sleep(0.5)
    bed["n1"].kill()
    other = bed.channel("n2", confirm=True)
    publish(other, b"a")
    publish(other, b"b")
    until(lambda: count(other, "any") == 2, "b is passed on")
    for queue in ("any", "each"):
        eq(bed.drain("n3", queue, settle=0.5), ["a", "b"], queue)
