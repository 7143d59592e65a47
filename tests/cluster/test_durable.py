"""Durable classic queues, the default kind, outlive their node."""

import threading
import time

from harness import case, check, eq, until
from test_copies import STRIKES, leader
from traffic import PERSISTENT, Consumer, Publisher

import pika

ALL = ("n1", "n2", "n3")


def copies(bed, asked, queue="q"):
    """The hosts that have a copy, as `asked` sees it."""
    rows = bed.rows(asked, "list_queues", "name", "members")
    return {node.partition("@")[2] for row in rows if row["name"] == queue for node in row["members"]}


def may_stop(bed, name):
    """No queue would lose its majority with that node."""
    done = bed.ctl(name, "check_if_node_is_quorum_critical", tool="rabbitmq-queues", code=None)
    return done.returncode == 0


@case(weight=18, oracle=False, table=STRIKES, long={"hangs"}, steady=False)
def test_clients_see_but_a_pause_when_the_queues_node(bed, strike):
    bed.channel("n1").queue_declare("q", durable=True)
    here, there = "n2", "n3"
    publisher, consumer = Publisher(bed, here, "q", pause=0.001), Consumer(bed, there, "q", prefetch=10)
    publisher.wait_more(300)
    strike(bed, "n1")
    publisher.wait_more(300)
    publisher.finish()
    until(lambda: len(consumer.got) >= publisher.sent, "everything came", last=lambda: len(consumer.got))
    eq([publisher.errors, publisher.nacked, consumer.errors, consumer.channels], [[], 0, [], 1])
    eq(consumer.got, [f"{here}-q {number}" for number in range(1, publisher.sent + 1)])
    changes = [row for row in bed.rows(here, "failover_history") if row["name"] == "q"]
    check(changes and changes[-1]["from"] == "rabbit@n1", "the change is in the history:", changes)


@case(weight=8, oracle=False)
def test_what_a_queue_does_goes_on_with_another_node(bed):
    """Priorities, dead letters, transient messages, the exclusive consumer."""
    channel = bed.channel("n2", confirm=True)
    channel.queue_declare("dead", durable=True)
    channel.queue_declare("ranked", durable=True, arguments={"x-max-priority": 9})
    channel.queue_declare("short", durable=True, arguments={
        "x-max-length": 2, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    for rank in (1, 9, 5):
        channel.basic_publish("", "ranked", str(rank), pika.BasicProperties(priority=rank))
    got = []
    mine = bed.channel("n3")
    mine.basic_consume("short", lambda _, method, __, body: got.append(body), exclusive=True)
    bed["n2"].kill()
    channel = bed.channel("n1", confirm=True)
    eq([channel.basic_get("ranked", True)[2] for _ in range(3)], [b"9", b"5", b"1"])
    try:
        bed.channel("n1").basic_consume("short", lambda *_: None)
        check(False, "a second consumer beside an exclusive one")
    except pika.exceptions.ChannelClosedByBroker as closed:
        eq(closed.reply_code, 403)
    channel.basic_publish("", "short", "to the one", PERSISTENT)
    until(lambda: mine.connection.process_data_events(0) or got, "the exclusive consumer gets it")
    mine.connection.close()
    for i in range(4):
        channel.basic_publish("", "short", str(i), PERSISTENT)
    until(lambda: channel.queue_declare("dead", passive=True).method.message_count >= 2, "dead letters came")


@case(4, names=("n1", "n2", "n3", "n4"), weight=10, oracle=False)
def test_a_node_that_has_just_started_leads(bed):
    """It asks first what clients of the others hold: neither that nor what they acknowledged comes again."""
    bed.ctl("n1", "stop")
    bed["n1"].wait_gone()
    bed.channel("n2").queue_declare("q", durable=True)  # no copy on n1
    bed.start("n1")
    bed.until_running(("n1",), {"n1", "n2", "n3", "n4"})
    channel = bed.channel("n1", confirm=True)
    for number in range(20):
        channel.basic_publish("", "q", str(number), PERSISTENT)
    held = [channel.basic_get("q")[0] for _ in range(10)]
    for method in held[:5]:
        channel.basic_ack(method.delivery_tag)
    for name in ("n2", "n3", "n4"):
        bed[name].kill()
    bed.start("n2", "n3", "n4")
    eq(bed.drain("n1", "q", settle=1), [str(number) for number in range(10, 20)])
    for method in held[5:]:
        channel.basic_ack(method.delivery_tag)
    channel.connection.close()
    eq(bed.drain("n1", "q", settle=1), [])


@case(weight=8, joined=False, oracle=False)
def test_copies_come_with_the_nodes(bed):
    """One node, one copy; with two either may die and the other's queues go on; with three any."""
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True)
    for i in range(300):
        channel.basic_publish("", "q", str(i), PERSISTENT)
    channel.connection.close()
    bed.join("n2", "n1")
    until(lambda: copies(bed, "n1") == {"n1", "n2"}, "a second copy", last=lambda: copies(bed, "n1"))
    bed["n2"].kill()
    channel = bed.channel("n1", confirm=True)
    channel.basic_publish("", "q", "300", PERSISTENT)
    channel.connection.close()
    bed.start("n2")
    bed["n1"].stop()
    until(lambda: leader(bed, "n2") == "n2", "a planned stop hands the queue over")
    bed.start("n1")
    bed.join("n3", "n1")
    until(lambda: copies(bed, "n1") == set(ALL), "a third copy")
    until(lambda: all(may_stop(bed, name) for name in ALL), "three votes")
    first = until(lambda: leader(bed, "n1"), "a leader")
    bed[first].kill()
    eq(bed.drain(next(name for name in ALL if name != first), "q"), [str(i) for i in range(301)])


def force_boot(bed):
    bed["n2"].stop()
    bed.ctl("n2", "force_boot")
    bed.start("n2")


def force_recover(bed):
    bed.ctl("n2", "go_on_alone")
    bed.ctl("n2", "forget_cluster_node", "rabbit@n1")
    rows = bed.rows("n2", "force_recover", options=("--dry-run",))
    eq([(row["name"], row["messages"]) for row in rows], [("q", 200)])
    bed.ctl("n2", "force_recover", "--token", rows[0]["token"])


@case(2, conf="warren.force_boot_wait = 1000\n", weight=8, oracle=False,
      table={"force_boot": force_boot, "force_recover": force_recover})
def test_the_second_copy_goes_on_when_it_is_told_to(bed, tell):
    """The node with the only vote is lost for good: the other has everything, and may be told to use it."""
    until(lambda: bed.running("n2") == {"n1", "n2"}, "both run")
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True)
    for i in range(200):
        channel.basic_publish("", "q", str(i), PERSISTENT)
    until(lambda: copies(bed, "n1") == {"n1", "n2"}, "a second copy")
    bed.await_complete("n2")
    time.sleep(2)  # nothing tells that a copy without a vote has applied what it has
    bed["n1"].kill()
    tell(bed)
    eq(bed.drain("n2", "q"), [str(i) for i in range(200)])


def seen(bed):
    until(lambda: copies(bed, "n1") == {"n1", "n2"}, "a second copy")


def not_made_yet(bed):
    bed.ctl("n1", "list_queues")


@case(2, weight=8, oracle=False, table={"is_seen": seen, "is_not_made_yet": not_made_yet})
def test_the_node_with_the_first_copy_stops_when_the_second(bed, second):
    """The queue has one copy for a moment. What is transient goes along, as at any hand-over."""
    until(lambda: bed.running("n2") == {"n1", "n2"}, "both run")
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True)
    for i in range(100):
        channel.basic_publish("", "q", str(i), pika.BasicProperties(delivery_mode=1 + i % 2))
    second(bed)
    bed["n1"].stop()
    eq(bed.drain("n2", "q"), [str(i) for i in range(100)])


@case(1, oracle=False, conf="warren.confirm_after = majority-memory\n")
def test_a_weaker_confirm_is_said_to_mean_a_majoritys_discs(bed):
    bed.channel("n1").queue_declare("q", durable=True)
    bed.await_log("n1", "= majority-memory means majority-disc")
    done = bed.ctl("n1", "set_policy", "weak", "^q$", '{"confirm-after":"leader"}')
    check("confirm-after 'leader' means majority-disc" in done.stderr, done.text)
    until(lambda: "confirm-after 'leader' means majority-disc" in bed["n1"].tail(20000), "the log says it")
    eq(bed.rows("n1", "list_queues", "confirm_after"), [{"confirm_after": "majority-disc"}])


@case(weight=10, oracle=False, steady=False)
def test_confirms_wait_for_all_discs_where_a_policy_says_so(bed):
    bed.ctl("n1", "set_policy", "careful", "^careful$", '{"confirm-after":"all-disc"}')
    channel = bed.channel("n1", confirm=True)
    for name in ("careful", "usual"):
        channel.queue_declare(name, durable=True)
        until(lambda name=name: copies(bed, "n1", name) == set(ALL) and leader(bed, "n1", name) == "n1", name)
        channel.basic_publish("", name, "first", PERSISTENT)
    rows = bed.rows("n2", "list_queues", "name", "confirm_after")
    eq({row["name"]: row["confirm_after"] for row in rows}, {"careful": "all-disc", "usual": "majority-disc"})
    bed["n3"].pause()
    publisher = threading.Thread(target=bed.channel("n1", confirm=True).basic_publish,
                                 args=("", "careful", "second", PERSISTENT))
    publisher.start()
    until(lambda: channel.queue_declare("careful", passive=True).method.message_count == 2, "it has arrived")
    for i in range(200):
        channel.basic_publish("", "usual", str(i), PERSISTENT)
    check(publisher.is_alive(), "confirmed although a copy cannot have it")
    # Only confirms wait for that: consumers, and who empties the queue, do not.
    eq(bed.drain("n2", "careful"), ["first", "second"])
    other = bed.channel("n2")
    other.basic_publish("", "careful", "third", PERSISTENT)
    until(lambda: other.queue_purge("careful").method.message_count == 1, "a purge")
    check(publisher.is_alive(), "still confirmed too early")
    bed["n3"].resume()
    publisher.join(30)
    check(not publisher.is_alive(), "all copies have it")


@case(weight=10, oracle=False, steady=False)
def test_a_message_may_ask_for_all_discs_itself(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments={"x-message-deduplication": True})
    until(lambda: copies(bed, "n1", "q") == set(ALL) and leader(bed, "n1", "q") == "n1", "three copies")
    bed["n3"].pause()

    def publish(node, confirm_after, key=None):
        headers = {"x-confirm-after": confirm_after,
                   "x-deduplication-header": key or f"{node} {confirm_after}"}
        props = pika.BasicProperties(headers=headers, delivery_mode=2)
        bed.channel(node, confirm=True).basic_publish("", "q", confirm_after, props)
    careful = [threading.Thread(target=publish, args=(node, "all-disc")) for node in ("n1", "n2")]
    careful.append(threading.Thread(target=publish, args=("n2", "all-disc", "n1 all-disc")))  # comes again
    for publisher in careful:
        publisher.start()
    until(lambda: bed.rows("n1", "list_queues", "messages") == [{"messages": 2}], "both messages")
    for node in ("n1", "n2"):
        publish(node, "majority-disc")
    for i in range(200):
        channel.basic_publish("", "q", str(i), PERSISTENT)
    check(all(publisher.is_alive() for publisher in careful), "confirmed although a copy cannot have it")
    bed["n3"].resume()
    for publisher in careful:
        publisher.join(30)
        check(not publisher.is_alive(), "all copies have it")


@case(weight=10, oracle=False, steady=False)
def test_who_waits_for_all_discs_holds_up_no_others(bed):
    """Through the leader's node and through another one; memory for it is bounded."""
    bed.ctl("n1", "set_policy", "careful", "^careful$", '{"confirm-after":"all-disc"}')
    channel = bed.channel("n1")
    for name in ("careful", "usual"):
        channel.queue_declare(name, durable=True)
        until(lambda name=name: copies(bed, "n1", name) == set(ALL) and leader(bed, "n1", name) == "n1", name)
    bed["n3"].pause()

    def flood(node):
        flooding = bed.channel(node)
        for _ in range(120):
            flooding.basic_publish("", "careful", bytes(256 << 10), PERSISTENT)
        flooding.close()
    floods = [threading.Thread(target=flood, args=(node,)) for node in ("n1", "n2")]
    for one in floods:
        one.start()
    until(lambda: sum(row["state"] == "flow" for name in ("n1", "n2")
                      for row in bed.rows(name, "list_connections", "state")) >= 2, "both are held up")
    for node in ("n1", "n2"):
        usual = bed.channel(node, confirm=True)
        for i in range(20):
            usual.basic_publish("", "usual", str(i), PERSISTENT)
    waiting = {row["name"]: row["messages"] for row in bed.rows("n1", "list_queues", "name", "messages")}
    check(waiting["careful"] < 120, waiting)
    bed["n3"].resume()
    for one in floods:
        one.join(30)
        check(not one.is_alive(), "all copies have it")


@case(weight=12, oracle=False, table={"classic": "classic", "stream": "stream"})
def test_a_queue_declared_while_a_node_is_away_outlives_another(bed, kind):
    """It has three votes from the beginning: a confirm means two discs, and any two nodes serve it."""
    bed["n3"].kill()
    until(lambda: bed.running("n1") == {"n1", "n2"}, "n3 is known to be away")
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments={"x-queue-type": kind})
    eq(copies(bed, "n1", "q"), set(ALL))
    channel.basic_publish("", "q", b"kept", PERSISTENT)
    bed["n1"].kill()
    bed.start("n3")
    until(lambda: leader(bed, "n2", "q") in ("n2", "n3"), "the other two serve it")
    other = bed.channel("n2")
    got = []
    other.basic_qos(prefetch_count=10)
    other.basic_consume("q", lambda *delivery: got.append(delivery[3]),
                        arguments={"x-stream-offset": "first"} if kind == "stream" else {})
    until(lambda: other.connection.process_data_events(0) or got, "the message")
    eq(got, [b"kept"])


@case(3, joined=False, start=False, weight=12, oracle=False, steady=False)
def test_a_leader_whose_disc_stands_still_hands_over(bed):
    """Its syncs take 3 s: another node serves, and the history and the metric say why."""
    bed["n1"].start(env=bed.slow_disc())
    bed.start("n2", "n3")
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.await_votes(*ALL)
    bed.channel("n1").queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})
    channel = bed.channel("n2", confirm=True)
    channel.basic_publish("", "q", b"before")
    bed.await_copies("n1")
    slow = bed["n1"].folder / "run" / "slow-sync"
    slow.write_text("3000")
    channel.basic_publish("", "q", b"after")

    def causes():
        rows = [row for name in ("n2", "n3") for row in bed.rows(name, "failover_history")]
        return {row["cause"] for row in rows if row["name"] == "q"}
    until(lambda: causes() == {"stalled"}, "the cause", last=causes)
    slow.unlink()
    eq(bed.drain("n3", "q"), ["before", "after"])
