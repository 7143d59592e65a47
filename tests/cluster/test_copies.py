"""Quorum queues with copies on several nodes: what a client and an operator see when their leader goes."""

import json
import os
import random
import shutil
import time

from harness import case, check, closes, eq, shows, until
from test_faults import Load, one_fault
from test_lost_entries import said_by
from timers import LATE_BALANCING, SHORT_OUTAGE_WAIT
from traffic import PERSISTENT, Consumer, Publisher

ALL = ("n1", "n2", "n3")
QUORUM = {"x-queue-type": "quorum"}


@case(weight=8, oracle=False)
def test_QUE_22_a_quorum_queue_survives_its_leader(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    channel = bed.channel("n2", confirm=True)
    for i in range(100):
        channel.basic_publish("", "q", str(i), PERSISTENT)
    bed["n1"].kill()
    for i in range(100, 200):
        channel.basic_publish("", "q", str(i), PERSISTENT)
    eq(bed.drain("n3", "q"), [str(i) for i in range(200)])


def leader(bed, asked, queue="q"):
    """The host whose copy leads, as `asked` sees it; None while there is none."""
    rows = [row for row in bed.rows(asked, "list_queues", "name", "leader") if row["name"] == queue]
    return (rows[0]["leader"] or "").partition("@")[2] or None if rows else None


STRIKES = {
    "dies": lambda bed, host: bed[host].kill(),
    "hangs": lambda bed, host: bed[host].pause(),
    "stops": lambda bed, host: bed[host].stop(),
    "is_cut_off": lambda bed, host: bed.split([host], [name for name in ALL if name != host]),
    "has_its_app_stopped": lambda bed, host: bed.ctl(host, "stop_app"),
}


@case(weight=10, oracle=False, table=STRIKES, long={"is_cut_off", "stops", "has_its_app_stopped"},
      steady=False)
def test_QUE_22_clients_see_but_a_pause_when_the_leader(bed, strike):
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    first = until(lambda: leader(bed, "n1"), "a leader")
    here, there = (name for name in ALL if name != first)
    publisher, consumer = Publisher(bed, here, "q", pause=0.001), Consumer(bed, there, "q", prefetch=10)
    publisher.wait_more(300)
    strike(bed, first)
    before = publisher.sent
    publisher.wait_more(300)
    check(leader(bed, here) in (here, there), leader(bed, here))
    publisher.finish()
    until(lambda: len(consumer.got) >= publisher.sent, "everything came", last=lambda: len(consumer.got))
    # One connection each, and every message once, in order. What the former leader had may have been seen, for all the
    # new one knows: it is marked so, and nothing behind it.
    eq([publisher.errors, publisher.nacked, consumer.errors, consumer.channels], [[], 0, [], 1])
    eq(consumer.got, [f"{here}-q {number}" for number in range(1, publisher.sent + 1)])
    late = [body for body in consumer.redelivered if int(body.rpartition(" ")[2]) > before]
    check(not late, "marked as redelivered though published later:", late[:5])


@case(weight=10, oracle=False, steady=False, conf="warren.consumer_grace = 1000\n")
def test_I14_a_leader_that_was_asleep_delivers_nothing(bed):
    """Its client's acknowledgement asks for the next message, which somebody else has had by then."""
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    first = until(lambda: leader(bed, "n1"), "a leader")
    channel = bed.channel(first, confirm=True)
    for i in range(20):
        channel.basic_publish("", "q", str(i), PERSISTENT)
    channel.basic_qos(prefetch_count=1)
    got = []
    channel.basic_consume("q", lambda _, method, __, body: got.append((body, method.delivery_tag)))
    until(lambda: channel.connection.process_data_events(0) or got, "the first message")
    bed[first].pause()
    channel.basic_ack(got[0][1])
    other = next(name for name in ALL if name != first)
    rest = set()
    until(lambda: rest.update(bed.drain(other, "q")) or len(rest) == 20, "all messages after the grace", last=lambda: rest)
    bed[first].resume()
    channel.connection.process_data_events(2)  # time is the subject
    eq([body for body, _ in got], [b"0"])


# -- faults under load: nine publishers, from each node to a queue of each (test_faults.py) --------


def load(bed):
    return Load(bed, arguments=QUORUM)


@case(weight=19, oracle=False, steady=False)
def test_C3_copies_of_a_killed_node(bed):
    """Its queues go on without it; it comes back and catches up."""
    all_of_them = load(bed)
    bed["n1"].kill()
    for publisher in all_of_them.of(("n2", "n3"), ALL):
        publisher.wait_more(20)
    bed.start("n1")
    all_of_them.check()


@case(weight=22, oracle=False, long=True, steady=False)
def test_C3_copies_of_a_node_that_hangs(bed):
    all_of_them = load(bed)
    bed["n2"].pause()
    for publisher in all_of_them.of(("n1", "n3"), ALL):
        publisher.wait_more(20)
    time.sleep(3)  # time is the subject
    bed["n2"].resume()
    all_of_them.check()


@case(weight=12, oracle=False, long=True, steady=False)
def test_C3_copies_when_all_are_killed_at_once(bed):
    all_of_them = load(bed)
    bed.power_off(*ALL)
    bed.start(*ALL)
    all_of_them.check()


@case(weight=29, oracle=False, long=True, steady=False)
def test_CLU_16_copies_on_two_sides(bed):
    """The majority serves every queue; the one alone confirms nothing."""
    all_of_them = load(bed)
    bed.split(["n1", "n2"], ["n3"])
    for publisher in all_of_them.of(("n1", "n2"), ALL):
        publisher.wait_more(20)
    alone = all_of_them.of(["n3"], ALL)
    before = {publisher.name: len(publisher.confirmed) for publisher in alone}
    time.sleep(2)  # time is the subject
    late = [p.name for p in alone if len(p.confirmed) > before[p.name]]
    check(not late, "confirmed without a majority:", late)
    bed.heal()
    all_of_them.check()


@case(weight=27, oracle=False, long=True, steady=False)
def test_CLU_16_copies_that_do_not_all_hear_each_other(bed):
    all_of_them = load(bed)
    bed.cut("n1", "n3")
    time.sleep(3)  # time is the subject
    bed.heal()
    bed.cut("n2", "n1", one_way=True)
    time.sleep(3)  # time is the subject
    bed.heal()
    all_of_them.check()


@case(weight=300, oracle=False, long=True, steady=False)
def test_C3_soak_of_copies(bed):
    """Five minutes of random faults under load; the seed is in the failure's text."""
    seed = random.randrange(1 << 30)
    dice, all_of_them = random.Random(seed), load(bed)
    try:
        end = time.monotonic() + 300
        while time.monotonic() < end:
            victim, other = dice.sample(ALL, 2)
            one_fault(bed, dice, victim, other)
            time.sleep(dice.random() * 3)
        all_of_them.check()
    except AssertionError as why:
        raise AssertionError(f"seed {seed}: {why}") from None


# -- who has one -----------------------------------------------------------------------------------


def members(bed, asked, queue="q"):
    """{host: membership} of a queue's copies, as `asked` tells it."""
    return {row["Node Name"].partition("@")[2]: row["Membership"]
            for row in bed.rows(asked, "quorum_status", queue, tool="rabbitmq-queues")}


def until_copies(bed, wanted, queue="q"):
    asked = sorted(wanted)[0]
    until(lambda: members(bed, leader(bed, asked, queue) or asked, queue) == {host: "voter" for host in wanted},
          f"{queue} has copies on {wanted}", last=lambda: members(bed, asked, queue))


def fill(bed, host, first, last, queue="q"):
    channel = bed.channel(host, confirm=True)
    for i in range(first, last):
        channel.basic_publish("", queue, str(i), PERSISTENT)


@case(weight=6, oracle=False)
def test_QUE_25_as_many_copies_as_asked(bed):
    """By argument or policy; two are three, and a policy for mirrors means nothing to quorum queues."""
    bed.ctl("n1", "set_policy", "copies", "^two$", '{"replicas": 2}')
    bed.ctl("n1", "set_policy", "mirrors", "^three$", '{"ha-mode": "exactly", "ha-params": 2}')
    for name, wanted, more in (("one", 1, {"x-replicas": 1}), ("two", 3, {}), ("three", 3, {}),
                               ("first", 1, {"x-quorum-initial-group-size": 1})):
        bed.channel("n1").queue_declare(name, durable=True, arguments=QUORUM | more)
        until(lambda name=name, wanted=wanted: len(members(bed, "n1", name)) == wanted, f"{name} has {wanted} copies",
              last=lambda name=name: members(bed, "n1", name))


@case(weight=12, oracle=False)
def test_QUE_25_copies_are_taken_away_and_added(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    until_copies(bed, ALL)
    fill(bed, "n1", 0, 100)
    for gone in ("n1", "n3"):
        bed.ctl("n2", "delete_member", "q", bed[gone].node, tool="rabbitmq-queues")
        until_copies(bed, [name for name in ALL if name != gone])
        until(lambda gone=gone: leader(bed, "n2") not in (gone, None), "a copy that stays leads")
        fill(bed, gone, 100, 150)
        bed.ctl("n2", "add_member", "q", bed[gone].node, tool="rabbitmq-queues")
        until_copies(bed, ALL)
        bed[gone].kill()
        bed.start(gone)
    # The new copies are as good as the others.
    bed.await_copies("n2")
    bed["n2"].kill()
    fill(bed, "n1", 150, 200)
    eq(bed.drain("n3", "q"), [str(i) for i in [*range(150), *range(100, 200)]])


@case(weight=20, oracle=False, steady=False)
def test_QUE_25_the_copy_of_a_replaced_node_votes(bed):
    """It has to fetch more than comes in a moment; then the next node may go."""
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    channel = bed.channel("n1", confirm=True)
    for _ in range(200):
        channel.basic_publish("", "q", os.urandom(25_000).hex(), PERSISTENT)
    bed["n3"].kill()
    until(lambda: bed.running("n1") == {"n1", "n2"}, "n3 is seen as down")
    bed.ctl("n1", "forget_cluster_node", bed["n3"].node)
    shutil.rmtree(bed["n3"].lib / "mnesia")
    bed.start("n3")
    bed.rate(2_000, "n3")
    bed.join("n3", "n1")
    until_copies(bed, ALL)
    bed["n1"].kill()
    fill(bed, "n2", 0, 10)
    eq(len(bed.drain("n3", "q")), 210)


@case(weight=25, oracle=False, long=True, steady=False)
def test_QUE_25_the_last_two_meet_over_a_slow_link(bed):
    """Heartbeats do not wait behind the backlog: the queue keeps its leader until the other copy has all of it."""
    bed.channel("n2").queue_declare("q", durable=True, arguments=QUORUM)
    until_copies(bed, ALL)
    bed["n3"].kill()
    channel = bed.channel("n2", confirm=True)
    for _ in range(300):
        channel.basic_publish("", "q", os.urandom(25_000).hex(), PERSISTENT)
    bed.rate(2_000, "n3")
    bed.start("n3")
    bed["n1"].kill()
    fill(bed, "n2", 0, 10)
    eq(said_by(bed["n2"]).count("became leader of 1 queues, 'q'"), 1)
    eq(len(bed.drain("n3", "q")), 310)


@case(joined=False, weight=12, oracle=False)
def test_QUE_25_copies_grow_with_the_cluster(bed):
    bed.join("n2", "n1")
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    until_copies(bed, ("n1", "n2"))
    fill(bed, "n2", 0, 100)
    bed.join("n3", "n1")
    until_copies(bed, ALL)
    bed.await_votes(*ALL)
    bed["n1"].kill()
    fill(bed, "n3", 100, 200)
    eq(bed.drain("n3", "q"), [str(i) for i in range(200)])


@case(weight=10, oracle=False)
def test_RQ_08_rebalance_spreads_the_leads(bed):
    for i in range(9):
        bed.channel("n1").queue_declare(f"q{i}", durable=True, arguments=QUORUM)

    def leads(asked="n1"):
        return [row["leader"].partition("@")[2] for row in bed.rows(asked, "list_queues", "name", "leader")]
    until(lambda: leads() == ["n1"] * 9, "whoever declares leads", last=leads)
    bed.await_copies("n1")
    until(lambda: "recovery" not in bed.status("n2"), "n2 knows all leaders")
    shown = bed.rows("n2", "rebalance", "all", tool="rabbitmq-queues")
    eq({row["Node name"]: row["Number of quorum queues"] for row in shown}, {bed[name].node: 3 for name in ALL})
    until(lambda: sorted(leads()) == sorted(ALL * 3), "n1 knows the new leaders", last=leads)


def import_queues(bed, count):
    """Declares durable queues, which n1 leads."""
    (bed["n1"].lib / "queues.json").write_text(json.dumps({"queues": [
        {"name": f"q{i}", "vhost": "/", "durable": True, "auto_delete": False} for i in range(count)]}))
    bed.ctl("n1", "import_definitions", "/var/lib/rabbitmq/queues.json")

    def await_rest():
        for name in ALL:
            until(lambda n=name: "recovery" not in bed.status(n), f"{name} knows all leaders")
    await_rest()
    bed.await_copies("n1")
    await_rest()  # A copy that is late counts as a recovery only once its leader's timer is due.


@case(weight=10, oracle=False, conf=LATE_BALANCING)
def test_rebalance_and_drain_move_more_leaders_than_fit_into_their_windows(bed):
    import_queues(bed, 900)

    def rebalance(asked):
        rows = bed.rows(asked, "rebalance", "all", tool="rabbitmq-queues")
        return {row["Node name"]: row["Number of replicated classic queues"] for row in rows}
    eq(rebalance("n2"), {bed[name].node: 300 for name in ALL})
    check("still have" not in bed.ctl("n1", "drain", tool="rabbitmq-upgrade").text, "the drain gave up")
    until(lambda: "recovery" not in bed.status("n3"), "n3 knows all leaders")
    eq(rebalance("n3"), {"rabbit@n2": 450, "rabbit@n3": 450})


@case(weight=10, oracle=False)
def test_cluster_status_counts_the_queues_without_a_leader_until_they_have_recovered(bed):
    import_queues(bed, 20)
    check("Recovery" not in bed.ctl("n3", "cluster_status").stdout, "a line without a recovery")
    bed.power_off("n1", "n2")
    stuck = {"queues_without_leader": 20, "replicated_queues": 20, "elections_under_way": False,
             "copies_catching_up": 0,
             "text": "20 of 20 replicated queues have no leader and are not recovering"}
    until(lambda: bed.status("n3").get("recovery") == stuck, "the queues are counted",
          last=lambda: bed.status("n3").get("recovery"))
    shows(bed.ctl("n3", "cluster_status").stdout, f"^Recovery: {stuck['text']}$")
    bed.start("n1")
    until(lambda: "recovery" not in bed.status("n3"), "the recovery has ended")


@case(weight=12, oracle=False, conf="warren.rebalance_after = 1000\n")
def test_D06_leaders_return_when_their_node_is_back(bed):
    """By themselves, and no client notices."""
    for name in ALL:
        for i in range(4):
            bed.channel(name).queue_declare(f"{name}.{i}", durable=True)
    publisher, consumer = Publisher(bed, "n2", "n1.0", pause=0.001), Consumer(bed, "n3", "n1.0", prefetch=10)

    def leads():
        led = [(row["leader"] or "").partition("@")[2] for row in bed.rows("n2", "list_queues", "name", "leader")]
        return {name: led.count(name) for name in ALL}
    bed["n1"].kill()
    until(lambda: leads()["n1"] == 0 and sum(leads().values()) == 12, "the others lead", last=leads)
    bed.start("n1")
    until(lambda: min(leads().values()) >= 3, "all nodes lead nearly as many", last=leads)
    publisher.finish()
    until(lambda: len(set(consumer.got)) >= publisher.sent, "everything came", last=lambda: len(consumer.got))
    eq([publisher.errors, publisher.nacked, consumer.errors], [[], 0, []])
    eq(sorted(set(consumer.got)), sorted(f"n2-n1.0 {number}" for number in range(1, publisher.sent + 1)))


@case(count=2, weight=10, oracle=False)
def test_CLU_07_a_ram_node_keeps_no_only_copy(bed):
    """It is said, and nothing is lost; what others have a copy of may go."""
    for name, size in (("alone", 1), ("empty", 1), ("both", 2)):
        bed.channel("n2").queue_declare(name, durable=True, arguments={**QUORUM, "x-quorum-initial-group-size": size})
    fill(bed, "n1", 0, 10, "alone")
    fill(bed, "n1", 0, 10, "both")
    bed.ctl("n2", "stop_app")
    text = bed.ctl("n2", "change_cluster_node_type", "ram", code=69).text
    check("these queues hold some here: 'alone'." in text, text)
    bed.ctl("n2", "start_app")
    eq(bed.drain("n1", "alone"), [str(i) for i in range(10)])
    bed.ctl("n2", "stop_app")
    bed.ctl("n2", "change_cluster_node_type", "ram")
    eq(bed.drain("n1", "both"), [str(i) for i in range(10)])


@case(count=2, ram=("n2",), weight=10, oracle=False, table={"classic": {}, "quorum": QUORUM})
def test_CLU_07_no_durable_queue_in_a_ram_nodes_memory(bed, arguments):
    """Also when the only disc node is in maintenance, and whoever declares it."""
    bed.ctl("n1", "drain", tool="rabbitmq-upgrade")
    channel = bed.channel("n2", confirm=True)
    until(lambda: bed.status("n2")["maintenance_status"][bed["n1"].node] != "not under maintenance", "n2 has heard of it")
    channel.queue_declare("q", durable=True, arguments=arguments)
    fill(bed, "n2", 0, 10)
    bed["n2"].kill()
    bed.ctl("n1", "revive", tool="rabbitmq-upgrade")
    bed.start("n2")
    eq(bed.drain("n2", "q"), [str(i) for i in range(10)])


@case(weight=15, oracle=False, conf=SHORT_OUTAGE_WAIT)
def test_D7_a_queue_without_a_majority_is_explained_and_can_be_deleted(bed):
    """The metadata have their majority, the queue has not: who declared it is not to blame."""
    two = {**QUORUM, "x-quorum-initial-group-size": 2}
    bed.channel("n1").queue_declare("q", durable=True, arguments=two)
    fill(bed, "n1", 0, 10)
    copies = next(row["members"] for row in bed.rows("n1", "list_queues", "name", "members"))
    other = next(name for name in ("n2", "n3") if bed[name].node in copies)
    shows(bed.ctl("n1", "explain", "queue", "q", code=1).text, r"led by rabbit@n1, term \d+, 2 copies")
    bed[other].kill()
    for asked in ("n1", next(name for name in ("n2", "n3") if name != other)):
        until(lambda asked=asked: "has no leader" in bed.ctl(asked, "explain", "queue", "q", code=1).text, "it is noticed")
        text = bed.ctl(asked, "explain", "queue", "q", code=1).text
        shows(text, r"has no leader; its 2 copies are in term \d+", rf"the copy on rabbit@{other} has been missing for \d+ s")
        check("copy on rabbit@n1" not in text, text)
    with closes(541, f"these of its nodes are down or inaccessible: 'rabbit@{other}'$"):
        bed.channel("n1").basic_get("q")
    bed.channel("n1", socket_timeout=30).queue_delete("q")
    remainder, = bed.rows("n1", "list_queues", "name")
    shows(remainder["name"], r"^amq\.deleted-\d+-q$")
    bed.ctl("n1", "delete_queue", remainder["name"])
    eq(bed.rows("n1", "list_queues", "name"), [])
    bed.start(other)
    bed.channel(other).queue_declare("q", durable=True, arguments=two)
    eq(bed.drain("n1", "q"), [])


@case(weight=10, oracle=False)
def test_D8_a_queue_whose_leader_is_down_is_explained_by_every_other_node(bed):
    """Its node cannot be asked: the others say which nodes have copies, which of them is down, and what to do."""
    for name, arguments in (("one", {"x-replicas": 1}), ("two", {"x-queue-type": "quorum", "x-quorum-initial-group-size": 2})):
        bed.channel("n2").queue_declare(name, durable=True, arguments=arguments)
    members = {row["name"]: row["members"] for row in bed.rows("n1", "list_queues", "name", "members")}
    eq((len(members["one"]), len(members["two"])), (1, 2))
    until(lambda: leader(bed, "n1", "one") and leader(bed, "n1", "two"), "both have a leader")
    shows(bed.ctl("n1", "explain", "queue", "one", code=None).text, "led by rabbit@n2", "1 copy;")
    shows(bed.ctl("n1", "explain", "queue", "two", code=None).text, "led by rabbit@n2", "2 copies;")
    bed["n2"].kill()
    for asked in ("n1", "n3"):
        for name in ("one", "two"):
            said = until(lambda asked=asked, name=name: ask_why(bed, asked, name, "missing for"), "it is noticed")
            shows(said, "has no leader", "the copy on rabbit@n2 has been missing for", "start rabbit@n2", *members[name])


@case(weight=12, oracle=False)
def test_OBS_03_a_failover_is_remembered_when_its_new_leader_is_gone_too(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    first = until(lambda: leader(bed, "n1"), "a leader")
    witness = next(name for name in ALL if name != first)
    bed.await_copies(first)
    bed.await_leaders(*ALL)
    bed[first].kill()

    def history(asked):
        return [(row["from"], row["to"]) for row in bed.rows(asked, "failover_history") if row["name"] == "q"]
    change, = until(lambda: history(witness), "the change is told")
    second = change[1].partition("@")[2]
    bed.start(first)
    bed.until_running(ALL, set(ALL))
    bed.await_copies(second)
    bed[second].kill()
    last = next(name for name in ALL if name not in (first, second))
    for asked in (first, last):
        until(lambda asked=asked: len(history(asked)) > 1, "the second change is told", last=lambda asked=asked: history(asked))
        eq(history(asked)[-1], change)
    bed.start(second)
    eq(history(second)[-1], change, "it forgot, the others did not")


def ask_why(bed, asked, queue, wanted):
    text = bed.ctl(asked, "explain", "queue", queue, code=1).text
    return text if wanted in text else None


@case(2, weight=8, oracle=False)
def test_D8_a_second_copy_without_a_vote_is_missed_too(bed):
    bed.channel("n1").queue_declare("q", durable=True)
    until(lambda: "2 copies" in bed.ctl("n1", "explain", "queue", "q", code=None).text, "it has its second copy")
    bed["n2"].kill()
    until(lambda: "the copy on rabbit@n2 has been missing for" in bed.ctl("n1", "explain", "queue", "q", code=None).text, "n2 is missed")


@case(weight=10, oracle=False)
def test_CLU_24_may_this_node_go_as_queues_see_it(bed):
    """The metadata would live on, a queue with two copies would not; and one without a majority has no leader."""
    critical, leaderless = ("check_if_node_is_quorum_critical",), ("check_for_quorum_queues_without_an_elected_leader",)
    first = {"x-quorum-initial-group-size": 2}
    bed.channel("n1").queue_declare("two", durable=True, arguments={**QUORUM, **first})
    bed.channel("n1").queue_declare("three", durable=True, arguments=QUORUM)
    copies = next(row["members"] for row in bed.rows("n1", "list_queues", "name", "members") if row["name"] == "two")
    other = next(name for name in ("n2", "n3") if bed[name].node in copies)
    until(lambda: bed.ctl("n1", *leaderless, tool="rabbitmq-diagnostics", code=None).returncode == 0, "leaders")
    bed.await_copies(next(name for name in ("n2", "n3") if name != other))
    text = bed.ctl("n1", *critical, tool="rabbitmq-queues", code=69).text
    check("1 queues would lose their majority" in text and "'two'" in text, text)
    bed.ctl(next(name for name in ("n2", "n3") if name != other), *critical, tool="rabbitmq-queues")
    bed.ctl("n1", "check_if_new_quorum_queue_replicas_have_finished_initial_sync", tool="rabbitmq-queues")
    bed[other].kill()
    until(lambda: bed.ctl("n1", *leaderless, tool="rabbitmq-diagnostics", code=None).returncode == 69, "it is noticed")
    text = bed.ctl("n1", *leaderless, tool="rabbitmq-diagnostics", code=69).text
    check("two" in text and "three" not in text, text)
    done = bed.ctl("n1", *leaderless, "two", "--formatter", "json", tool="rabbitmq-diagnostics", code=69)
    eq((done.stdout, json.loads(done.stderr)["queues"]),
       ("", [{"name": "two", "readable_name": "queue 'two' in vhost '/'", "virtual_host": "/", "vhost": "/",
              "type": "rabbit_quorum_queue"}]))
    eq(json.loads(bed.ctl("n1", *leaderless, "absent", "--formatter", "json", tool="rabbitmq-diagnostics").stdout), [])


@case(weight=10, oracle=False)
def test_CLU_23_maintenance_hands_over_queues(bed):
    """Also when another node leads the metadata."""
    for name in ALL:
        bed.channel(name).queue_declare(f"q.{name}", durable=True, arguments=QUORUM)
    for name in ALL:
        bed.ctl(name, "drain", tool="rabbitmq-upgrade")
        other = next(n for n in ALL if n != name)
        until(lambda: leader(bed, other, f"q.{name}") not in (None, name), f"{name} leads nothing")
        bed.ctl(name, "revive", tool="rabbitmq-upgrade")


@case(weight=32, oracle=False, table={"classic": ({}, 100), "quorum": (QUORUM, 40)}, long={"classic"})
def test_PUB_11_large_messages_between_nodes(bed, kind):
    """To a queue on another node and from there."""
    arguments, megabytes = kind
    bed.channel("n1").queue_declare("q", durable=True, arguments=arguments)
    body = random.Random(1).randbytes(1 << 20) * megabytes
    sent = bed.channel("n2", confirm=True)
    for _ in range(2):
        sent.basic_publish("", "q", body, PERSISTENT)
    sent.basic_publish("", "q", b"small", PERSISTENT)
    got = bed.channel("n3")
    for _ in range(2):
        check(got.basic_get("q", auto_ack=True)[2] == body, "the body came as it was sent")
    eq(got.basic_get("q", auto_ack=True)[2], b"small")


@case(weight=12, oracle=False)
def test_CLU_10_copies_of_a_node_that_leaves(bed):
    bed.channel("n3").queue_declare("q", durable=True, arguments=QUORUM)
    fill(bed, "n3", 0, 100)
    bed["n3"].stop()
    bed.ctl("n1", "forget_cluster_node", bed["n3"].node)
    until_copies(bed, ("n1", "n2"))
    fill(bed, "n1", 100, 200)
    eq(bed.drain("n2", "q"), [str(i) for i in range(200)])


@case(weight=10, oracle=False)
def test_QUE_32_a_queue_deleted_while_a_copy_is_away(bed):
    for name in ("q", "other"):
        bed.channel("n1").queue_declare(name, durable=True, arguments=QUORUM)
    fill(bed, "n1", 0, 10)
    fill(bed, "n1", 0, 10, "other")
    bed["n3"].kill()
    bed.channel("n2").queue_delete("q")
    bed.start("n3")
    bed.channel("n3").queue_declare("q", durable=True, arguments=QUORUM)
    fill(bed, "n3", 10, 20)
    eq([bed.drain("n3", "q"), bed.drain("n3", "other")], [[str(i) for i in range(10, 20)], [str(i) for i in range(10)]])


@case(weight=10, oracle=False, table={"stopped": lambda bed, host: bed.ctl(host, "stop"),
                                      "terminated": lambda bed, host: bed[host].stop()}, long={"terminated"})
def test_D1_a_node_without_clients_hands_its_queues_over_before_it_stops(bed, stop):
    """Each queue has its next leader by then: nobody has to miss the old one first."""
    for number in range(20):
        bed.channel("n1").queue_declare(f"q{number}", durable=True)
    first = until(lambda: leader(bed, "n2", "q0"), "a leader")
    for link in bed["n1"], bed["n2"], bed["n3"]:
        eq(len(bed.rows(link.name, "list_queues", "name")), 20)
    other = next(name for name in ALL if name != first)
    bed.await_copies(first)
    before = len(bed.rows(other, "failover_history"))
    stop(bed, first)
    rows = until(lambda: (rows := bed.rows(other, "failover_history"))[before + 19:] and rows[before:], "all have moved")
    eq({row["cause"] for row in rows}, {"moved"})
