"""Members of replicated queues, as operators ask about them and change them."""

import os
import threading
import time
from collections import Counter

import pika
from harness import case, check, closes, eq, until
from test_copies import ALL, QUORUM, fill, leader, members, until_copies
from test_durable import copies, may_stop
from test_http import PLUGIN, get
from test_links import rss_mb
from timers import SHORT_OUTAGE_WAIT
from traffic import PERSISTENT, cut_socket


def leads(bed, prefix):
    """{host: queues that it leads}, of those whose names begin so."""
    rows = bed.rows("n1", "list_queues", "name", "leader")
    return Counter((row["leader"] or "").partition("@")[2] for row in rows if row["name"].startswith(prefix))


def tell(bed, asked, *words):
    """A command of rabbitmq-queues that prints rows."""
    return bed.rows(asked, *words, tool="rabbitmq-queues")


# -- who leads -------------------------------------------------------------------------------------


@case(weight=10, table={"quorum": "quorum", "stream": "stream"})
def test_leaders_of_new_queues_are_spread(bed, kind):
    """By each of the three words for it."""
    if not bed.oracle:
        bed.await_counted("n1")
    channel = bed.channel("n1")
    for word in ("client-local", "balanced", "least-leaders", "random"):
        for number in range(12):
            channel.queue_declare(f"{word}.{number}", durable=True,
                                  arguments={"x-queue-type": kind, "x-queue-leader-locator": word})
        wanted = {"n1": 12} if word == "client-local" else dict.fromkeys(ALL, 4)
        until(lambda word=word, wanted=wanted: leads(bed, word) == wanted, f"{word}: {wanted}",
              last=lambda word=word: leads(bed, word))
        for number in range(12):
            channel.queue_delete(f"{word}.{number}")


@case(weight=10, oracle=False)
def test_a_consumer_keeps_what_it_holds_when_the_leader_moves(bed):
    """Twice because somebody said so on any node, and once because the leader dies."""
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    until_copies(bed, ALL)
    fill(bed, "n1", 0, 20)
    channel, held, got, ended = bed.channel("n3"), [], [], []

    def take(_, method, __, body):
        held.append(method.delivery_tag)
        got.append(body.decode())

    def wait_for(count):
        until(lambda: channel.connection.process_data_events(0) or len(got) == count, f"{count} messages",
              last=lambda: got)
    channel.basic_qos(prefetch_count=5)
    channel.add_on_cancel_callback(ended.append)
    channel.basic_consume("q", take)
    wait_for(5)
    for asked, to in (("n1", "n2"), ("n3", "n1")):
        bed.ctl(asked, "transfer_leadership", "q", bed[to].node, tool="rabbitmq-queues")
        until(lambda to=to: leader(bed, "n3") == to, f"{to} leads")
        channel.basic_ack(held.pop(0))
        wait_for(len(got) + 1)
    bed["n1"].kill()
    while held:
        channel.basic_ack(held.pop(0))
        wait_for(min(20, len(got) + 1))
    eq((got, ended), ([str(number) for number in range(20)], []))
    channel.connection.close()
    eq(bed.drain("n2", "q", settle=0.5), [])


@case(weight=8, oracle=False)
def test_queues_of_one_type_are_spread(bed):
    """Whichever node is asked; the others stay."""
    for kind in ("stream", "classic"):
        for number in range(3):
            name = f"{kind}.{number}"
            bed.channel("n1").queue_declare(name, durable=True, arguments={"x-queue-type": kind})
            until(lambda name=name: copies(bed, "n1", name) == set(ALL), f"{name} has its copies")
    until(lambda: may_stop(bed, "n1"), "all copies vote")
    until(lambda: "recovery" not in bed.status("n2"), "n2 knows all leaders")
    even = dict.fromkeys(ALL, 1)
    for kind, column, others in (("stream", "streams", {"n1": 3}),
                                 ("classic", "replicated classic queues", even)):
        shown = {row["Node name"]: row[f"Number of {column}"] for row in tell(bed, "n2", "rebalance", kind)}
        eq(shown, {bed[name].node: 1 for name in ALL})
        until(lambda: "recovery" not in bed.status("n1"), "n1 knows all leaders")
        eq(leads(bed, "classic" if kind == "stream" else "stream"), others, f"others than {kind}")


# -- who is a member -------------------------------------------------------------------------------


@case(weight=10)
def test_members_of_many_queues_are_added_and_removed(bed):
    names, third = ("a1", "a2", "b"), bed["n3"].node
    for name in names:
        bed.channel("n1").queue_declare(name, durable=True, arguments=QUORUM)
        until(lambda name=name: copies(bed, "n1", name) == set(ALL), f"{name} has its members")

    def change(*words):
        return {row["name"]: (row["size"], row["result"]) for row in tell(bed, "n1", *words)}
    eq(change("shrink", third), dict.fromkeys(names, (2, "ok")))
    eq(copies(bed, "n2", "b"), {"n1", "n2"})
    eq(change("grow", third, "even", "--queue-pattern", "^a"), dict.fromkeys(("a1", "a2"), (3, "ok")))
    eq(change("grow", third, "all"), {"b": (3, "ok")})
    eq(change("grow", third, "all"), {})
    eq(copies(bed, "n2", "b"), set(ALL))


@case(4, weight=10, oracle=False)
def test_queues_grow_to_a_number_of_members(bed):
    """On the nodes that have the fewest, and as far as there are nodes."""
    for name, size in (("one", 1), ("three", 3), ("other", 1)):
        bed.channel("n1").queue_declare(name, durable=True, arguments={
            **QUORUM, "x-quorum-initial-group-size": size})
        until(lambda name=name, size=size: len(copies(bed, "n1", name)) == size, f"{name} has {size}")

    def grown(*words):
        return {row["name"]: (row["size"], row["result"]) for row in tell(bed, "n2", "grow_to_count", *words)}
    eq(grown("3", "all", "--queue-pattern", "^(one|three)$"), {"one": (3, "ok")})
    eq(len(copies(bed, "n3", "one")), 3)
    eq(grown("5", "all"), dict.fromkeys(("one", "three", "other"), (4, "error: no further disc node is up")))


@case(weight=15, oracle=False, steady=False)
def test_a_new_member_votes_when_it_has_everything(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    until_copies(bed, ALL)
    bed.ctl("n1", "delete_member", "q", bed["n3"].node, tool="rabbitmq-queues")
    channel = bed.channel("n1", confirm=True)
    for _ in range(300):
        channel.basic_publish("", "q", os.urandom(25_000).hex(), PERSISTENT)
    bed.rate(2_000, "n3")
    bed.ctl("n1", "add_member", "q", bed["n3"].node, tool="rabbitmq-queues")
    until(lambda: members(bed, "n1") == {"n1": "voter", "n2": "voter", "n3": "promotable"},
          "it gets the messages", last=lambda: members(bed, "n1"))
    bed.rate(0)
    until_copies(bed, ALL)


@case(weight=8, oracle=False)
def test_every_node_shows_how_far_each_member_is(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    until_copies(bed, ALL)
    fill(bed, "n2", 0, 10)

    def shown(asked, *columns):
        return {row["Node Name"].partition("@")[2]: tuple(row[column] for column in columns)
                for row in tell(bed, asked, "quorum_status", "q")}
    where = ("Last Log Index", "Last Written", "Last Applied", "Commit Index")
    for asked in ALL:
        until(lambda asked=asked: len({index for row in shown(asked, *where).values() for index in row}) == 1,
              "all are as far", last=lambda asked=asked: shown(asked, *where))
        check(shown(asked, *where)["n3"][0] >= 10, shown(asked, *where))
        eq(shown(asked, "Raft State"), {"n1": ("leader",), "n2": ("follower",), "n3": ("follower",)})
    bed["n3"].kill()
    until(lambda: shown("n2", "Raft State")["n3"] == ("noproc",), "n3 is gone")


# -- what a majority is for ------------------------------------------------------------------------


@case(joined=False, start=False, weight=12, oracle=False, steady=False)
def test_a_confirm_waits_for_the_discs_of_a_majority(bed):
    """The leader's disc has the message; the syncs of both others take a while."""
    slow = [bed[name].folder / "run" / "slow-sync" for name in ("n2", "n3")]
    bed.start("n1")
    for name in ("n2", "n3"):
        bed[name].start(env=bed.slow_disc())
        bed.join(name, "n1")
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    until_copies(bed, ALL)
    channel = bed.channel("n1", confirm=True)
    channel.basic_publish("", "q", b"before", PERSISTENT)
    for path in slow:
        path.write_text("3000")
    publisher = threading.Thread(target=channel.basic_publish, args=("", "q", b"after", PERSISTENT))
    publisher.start()
    publisher.join(1)  # time is the subject
    check(publisher.is_alive(), "confirmed with one disc of three")
    for path in slow:
        path.unlink()
    publisher.join(30)
    check(not publisher.is_alive(), "the discs work again")
    eq(bed.drain("n2", "q"), ["before", "after"])


@case(1, weight=10, oracle=False)
def test_a_backlog_waits_on_the_disc(bed):
    """500 MB of bodies, of which a few are in memory."""
    channel = bed.channel("n1")
    channel.queue_declare("q", durable=True, arguments=QUORUM)
    before = rss_mb(bed, "n1")
    for _ in range(5000):
        channel.basic_publish("", "q", b"x" * 100_000, PERSISTENT)
    until(lambda: channel.queue_declare("q", passive=True).method.message_count == 5000, "all came", 60)
    row, = bed.rows("n1", "list_queues", "message_bytes", "message_bytes_ram")
    check(row["message_bytes"] == 500_000_000 and row["message_bytes_ram"] < 100_000_000, row)
    grown = rss_mb(bed, "n1") - before
    check(grown < 350, f"the node grew by {grown} MB")


@case(weight=15, oracle=False, env=PLUGIN, conf=SHORT_OUTAGE_WAIT)
def test_without_a_majority_nothing_is_confirmed_and_consumers_wait(bed):
    """The queue's state says so. All goes on with the next node."""
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    until_copies(bed, ALL)
    fill(bed, "n1", 0, 1)
    consumer, got = bed.channel("n1"), []
    consumer.basic_consume("q", lambda _, __, ___, body: got.append(body))
    bed.power_off("n2", "n3")

    def state():
        row, = bed.rows("n1", "list_queues", "state", "online")
        return row["state"], row["online"]
    until(lambda: state() == ("minority", [bed["n1"].node]), "it is seen", last=state)
    eq(get(bed, "n1", "queues/%2F/q?columns=state")["state"], "minority")
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)  # the queue already exists
    bed.channel("n1").queue_declare("q", passive=True)
    with closes(541, "has no leader"):
        bed.channel("n1").basic_get("q")
    try:
        fill(bed, "n1", 1, 2)
        check(False, "confirmed by one of three")
    except pika.exceptions.NackError:
        pass
    bed.start("n2")
    until(lambda: leader(bed, "n1"), "a leader")
    fill(bed, "n1", 2, 3)
    until(lambda: consumer.connection.process_data_events(0) or b"2" in got, "the same consumer goes on",
          last=lambda: got)
    eq(got[0], b"0")


@case(weight=10, oracle=False)
def test_a_message_that_kills_its_consumers_is_given_up(bed):
    """The next leader knows how often it was delivered."""
    channel = bed.channel("n2")
    channel.queue_declare("dead", durable=True)
    bed.channel("n1").queue_declare("q", durable=True, arguments={
        **QUORUM, "x-delivery-limit": 3, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    until_copies(bed, ALL)
    fill(bed, "n1", 0, 1)
    for attempt in range(4):
        link = bed.connect("n2")
        until(lambda link=link: link.channel().basic_get("q")[0], f"attempt {attempt}")
        cut_socket(link)
        if attempt == 1:
            until(lambda: channel.queue_declare("q", passive=True).method.message_count == 1, "it came back")
            bed.ctl("n1", "stop_app")
    _, properties, body = until(lambda: (found := channel.basic_get("dead", auto_ack=True))[0] and found,
                                "the dead letter")
    eq((body, properties.headers["x-death"][0]["reason"]), (b"0", "delivery_limit"))
    eq(bed.drain("n3", "q", settle=0.5), [])


@case(weight=10, oracle=False)
def test_a_crash_with_many_messages_and_a_stop_of_the_workers_node_count_against_none(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments={**QUORUM, "x-delivery-limit": 0})
    until_copies(bed, ALL)
    fill(bed, "n1", 0, 5)
    channel = bed.channel("n3")

    def await_ready(count):
        until(lambda: channel.queue_declare("q", passive=True).method.message_count == count,
              f"{count} ready messages")

    for held, end in ((5, cut_socket), (1, lambda _: bed.ctl("n2", "stop_app"))):
        link = bed.connect("n2")
        link.channel().basic_consume("q", lambda *_: None)
        await_ready(5 - held)
        end(link)
        await_ready(5)


# -- who does not answer ---------------------------------------------------------------------------


@case(weight=8, oracle=False, steady=False)
def test_a_queue_whose_only_node_hangs_is_listed_as_unresponsive(bed):
    """One whose only node hangs, and since when; those with other members have a new leader."""
    bed.channel("n3").queue_declare("alone")
    bed.channel("n3").queue_declare("q", durable=True, arguments=QUORUM)
    bed.channel("n1").queue_declare("here")
    until_copies(bed, ALL)

    def unresponsive(*options):
        return {row["name"]: row["stale_since"] for row in bed.rows(
            "n1", "list_unresponsive_queues", "name", "stale_since", options=options)}
    eq(unresponsive("--queue-timeout", "15"), {})
    begin = time.time()
    bed["n3"].pause()
    until(lambda: list(unresponsive()) == ["alone"], "it is missed", last=unresponsive)
    since = unresponsive()["alone"] / 1000
    check(begin - 60 < since < time.time(), f"silent since {since}, paused at {begin}")
    eq(unresponsive("--local"), {})
    bed["n3"].resume()
    until(lambda: unresponsive() == {}, "it answers again", last=unresponsive)
