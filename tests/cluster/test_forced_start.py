"""The last resort does no harm, and a node keeps the stores that it gives up."""

import json
import re
import shlex
import shutil

from harness import case, check, eq, incidents, shows, until
from timers import LATE_BALANCING
from traffic import PERSISTENT

ALL = ("n1", "n2", "n3")
FIVE = ALL + ("n4", "n5")
QUORUM = {"x-queue-type": "quorum"}
SHORT = "warren.force_boot_wait = 1000\n" + LATE_BALANCING
LONG = "warren.force_boot_wait = 600000\n"


def fill(bed, name, queue, bodies, arguments=QUORUM):
    channel = bed.channel(name, confirm=True)
    channel.queue_declare(queue, durable=True, arguments=arguments)
    for body in bodies:
        channel.basic_publish("", queue, body, PERSISTENT)
    channel.connection.close()


def numbers(count):
    return [str(i) for i in range(count)]


def copies(bed, asked, queue):
    return bed.rows(asked, "quorum_status", queue, tool="rabbitmq-queues")


def settled(bed, asked, queue):
    """Waits until three copies vote and have applied the same entries. Returns their hosts."""
    def probe():
        rows = [row for row in copies(bed, asked, queue) if row["Membership"] == "voter"]
        same = {row[key] for row in rows for key in ("Last Written", "Last Applied")}
        return len(rows) == 3 and len(same) == 1 and sorted(row["Node Name"].split("@")[1] for row in rows)
    return until(probe, f"the copies of {queue} are equal", 60)


def data(bed, name):
    return bed[name].lib / "mnesia" / bed[name].node


def kept_stores(bed, name):
    return sorted(path.name for path in data(bed, name).glob("store.*"))


def exported(bed, name, store, *options):
    lines = bed.ctl(name, "export_kept_messages", store, *options).stdout.splitlines()
    return [(row["queue"], row["payload"]) for row in map(json.loads, lines)]


def logs(bed, name, text):
    until(lambda: text in bed[name].tail(200000), f"{name} logs '{text}'", 60)


@case(3, conf=LONG, weight=10, oracle=False)
def test_force_boot_before_every_start_keeps_the_cluster(bed):
    fill(bed, "n1", "q", ["once"])
    before = bed.status("n1")["cluster_id"]
    bed.power_off(*ALL)
    for name in ALL:
        bed.ctl(name, "force_boot")
        bed.start(name, wait=False)
        logs(bed, name, "force_boot: ")
    bed.until_running(ALL, set(ALL), 60)
    eq({bed.status(name)["cluster_id"] for name in ALL}, {before})
    eq([body for name in ALL for body in bed.drain(name, "q")], ["once"])
    for name in ALL:
        eq(json.loads((data(bed, name) / "cluster.json").read_text())["force_boot"], False)


@case(3, conf=SHORT + "warren.kept_stores = 2\n", weight=20, oracle=False)
def test_late_forced_nodes_join_the_successor_and_keep_their_stores(bed):
    fill(bed, "n1", "q", numbers(5))
    fill(bed, "n3", "s", ["read", "again"], {"x-queue-type": "stream", "x-replicas": 1})
    fill(bed, "n2", "only here", ["taken", "last copy"], {"x-replicas": 1})
    channel = bed.channel("n2")
    channel.basic_get("only here", auto_ack=True)
    fill(bed, "n2", "only here", ["behind it"], {"x-replicas": 1})
    settled(bed, "n1", "q")
    bed.power_off(*ALL)
    for old in ("store.damaged-9", "store.kept-10"):
        (data(bed, "n2") / old).mkdir()
    for name in ALL:
        bed.ctl(name, "force_boot")
        bed.start(name)
    bed.until_running(ALL, set(ALL), 60)
    eq([body for name in ALL for body in bed.drain(name, "q")], numbers(5))
    eq(kept_stores(bed, "n2"), ["store.damaged-9", "store.kept-10", "store.kept-11"])
    eq(exported(bed, "n2", "store.kept-11", "--queue", "only here"),
       [("only here", "last copy"), ("only here", "behind it")])
    eq(exported(bed, "n3", "store.kept-1"),
       [("q", body) for body in numbers(5)] + [("s", "read"), ("s", "again")])
    shows(bed.ctl("n3", "export_kept_messages", "store.kept-7", code=65).stderr, "is not a store")
    shows(bed.ctl("n3", "export_kept_messages", "store.kept-1", "--queue", "x", code=65).stderr,
          "no queue 'x'")
    bed.ctl("n3", "export_kept_messages", "store", code=65)


@case(5, conf=SHORT, weight=30, oracle=False)
def test_survivors_stay_and_the_dry_run_names_the_losses(bed):
    fill(bed, "n4", "doomed", ["x"], {"x-replicas": 1})
    fill(bed, "n2", "single", ["kept"], {"x-replicas": 1})
    fill(bed, "n1", "q", numbers(5), {**QUORUM, "x-quorum-initial-group-size": 5})
    shows(bed.ctl("n1", "force_boot", "--dry-run").text, "not needed")
    bed["n1"].kill()  # the node that is forced has the older copies
    fill(bed, "n2", "q", ["5", "6"], {**QUORUM, "x-quorum-initial-group-size": 5})
    bed.ctl("n2", "add_user", "kevin", "kevin")
    bed.await_complete("n2")
    bed.power_off("n3", "n4", "n5")
    wanted = {"remaining_nodes": ["rabbit@n1", "rabbit@n2"],
              "removed_nodes": ["rabbit@n3", "rabbit@n4", "rabbit@n5"],
              "lost_queues": [{"vhost": "/", "queue": "doomed"}]}

    def preview():
        said = json.loads(bed.ctl("n1", "force_boot", "--dry-run", "--formatter", "json").stdout)
        return {key: sorted(said[key], key=str) for key in wanted}
    until(lambda: preview() == wanted, "the dry run names the losses", 60, last=preview)
    eq(json.loads((data(bed, "n1") / "cluster.json").read_text())["force_boot"], False)
    bed.ctl("n1", "force_boot")
    bed.start("n1")
    bed.until_running(("n1", "n2"), {"n1", "n2"}, 60)
    logs(bed, "n2", "the recovery is complete")
    bed.await_log("n2", "node rabbit@n4 is removed", "queue 'doomed' in vhost '/' is lost")
    eq(bed.members("n1"), {"n1", "n2"})
    check("kevin" in [row["user"] for row in bed.rows("n1", "list_users")], "the newest metadata is lost")
    bed.power_off("n1", "n2")
    bed.start("n1", "n2")
    eq((bed.drain("n1", "q"), bed.drain("n1", "single")), (numbers(7), ["kept"]))
    eq(kept_stores(bed, "n1"), [])


@case(4, ram=("n4",), conf=SHORT, weight=20, oracle=False)
def test_two_nodes_go_on_without_the_one_that_has_their_votes(bed):
    fill(bed, "n1", "q", numbers(5))
    settled(bed, "n1", "q")
    for name in ALL:
        bed[name].stop()
    bed.start("n2", wait=False)
    logs(bed, "n2", "waiting for the cluster's metadata")
    bed.ctl("n1", "force_boot")
    bed.start("n1")
    # The RAM node sees the others before it follows them, and then closes its port for a moment.
    until(lambda: "started TCP listener" in bed["n4"].tail(200000).partition("starts its broker again")[2],
          "n4 has started its broker again", 60)
    left = ("n1", "n2", "n4")
    bed.until_running(left, set(left), 60)
    logs(bed, "n2", "the recovery is complete")
    eq(bed.drain("n4", "q"), numbers(5))


def follow(bed, name, advice, *commands):
    """Types these of the advised commands, which must be advised in this order."""
    advised = [shlex.split(line) for line in re.findall(r"'rabbitmqctl (-n [^']+)'", advice)]
    advised = [words for words in advised if words[2] in commands]
    eq(tuple(words[2] for words in advised), commands)
    for words in advised:
        bed.ctl(name, *[word.replace("FILE", "/var/lib/rabbitmq/saved.json") for word in words])


def advice_of(bed, name):
    return until(lambda: (text := bed.status(name)["can_lose"]["text"]).startswith("no majority") and text,
                 f"{name} has no majority")


@case(3, conf=SHORT, weight=10, oracle=False)
def test_the_advice_on_a_running_disc_node_works(bed):
    fill(bed, "n1", "q", numbers(3))
    settled(bed, "n1", "q")
    bed.power_off("n2", "n3")
    advice = advice_of(bed, "n1")
    until(lambda: "-n rabbit@n1 force_boot" in bed.ctl("n1", "explain", "queue", "q", code=None).text,
          "explain gives the same advice")
    follow(bed, "n1", advice, "stop_app", "force_boot", "start_app")
    eq((bed.members("n1"), bed.drain("n1", "q")), ({"n1"}, numbers(3)))


@case(2, ram=("n2",), weight=10, oracle=False)
def test_a_ram_node_without_its_disc_node(bed):
    def declare():
        channel = bed.channel("n2")
        channel.exchange_declare("x", "topic", durable=True)
        channel.exchange_bind("x", "amq.topic", "#")
        for queue, arguments in (("classic", {}), ("quorum", QUORUM)):
            channel.queue_declare(queue, durable=True, arguments=arguments)
            channel.queue_bind(queue, "x", "a.*")
    declare()
    bed.ctl("n1", "add_user", "kevin", "kevin")
    bed["n1"].kill()
    declare()
    until(lambda: {row["state"] for row in bed.rows("n2", "list_queues", "state")} == {"down"},
          "the queues are down")
    declare()
    advice = advice_of(bed, "n2")
    shows(bed.ctl("n2", "go_on_alone", code=69).text, "export_definitions")
    follow(bed, "n2", advice,
           "export_definitions", "stop_app", "force_reset", "start_app", "import_definitions")
    until(lambda: "kevin" in [row["user"] for row in bed.rows("n2", "list_users")], "the users are back")


@case(2, conf=SHORT, weight=10, oracle=False)
def test_stop_app_leaves_the_process_of_a_waiting_node(bed):
    fill(bed, "n2", "q", ["kept"])
    bed.power_off("n1", "n2")
    bed.start("n2", wait=False)
    until(lambda: bed.ctl("n2", "ping", code=None).returncode == 0, "n2 answers")
    bed.ctl("n2", "stop_app")
    shows(bed.ctl("n2", "force_boot", "--dry-run").text,
          "would be removed:\n  rabbit@n1", "would be lost: none")
    bed.ctl("n2", "force_boot")
    bed.ctl("n2", "start_app")
    eq(bed.drain("n2", "q"), ["kept"])


@case(2, start=False, weight=3, oracle=False,
      conf="cluster_formation.peer_discovery_backend = classic_config\n"
           "cluster_formation.classic_config.nodes.1 = rabbit@n1\n"
           "cluster_formation.classic_config.nodes.2 = rabbit@n2\n"
           "cluster_formation.discovery_retry_limit = 100000\n")
def test_stop_app_ends_the_search_for_peers(bed):
    bed.start("n2", wait=False)
    until(lambda: bed.ctl("n2", "ping", code=None).returncode == 0, "n2 answers")
    bed.ctl("n2", "stop_app")
    bed.ctl("n2", "force_reset")
    bed.start("n1")
    bed.ctl("n2", "start_app")
    bed.until_running(("n1", "n2"), {"n1", "n2"})


@case(5, conf=SHORT, weight=30, oracle=False)
def test_a_queue_recovered_in_a_lower_term_is_there_through_every_node(bed):
    fill(bed, "n1", "q", numbers(3))
    first, second, lagging = settled(bed, "n1", "q")
    other = next(name for name in FIVE if name not in (first, second, lagging))
    bed[lagging].kill()
    for name in (second, first) * 2:
        bed.ctl(first, "transfer_leadership", "q", bed[name].node, tool="rabbitmq-queues")
    bed.power_off(first, second)
    bed.start(lagging)
    for name in (first, second):
        until(lambda n=name: bed.ctl(lagging, "forget_cluster_node", bed[n].node, code=None).returncode == 0,
              f"{name} is forgotten", 60)
    row, = bed.rows(lagging, "force_recover", options=("--dry-run",))
    bed.ctl(lagging, "force_recover", "--token", row["token"])
    until(lambda: "has no leader" not in bed.ctl(other, "explain", "queue", "q", code=None).text,
          "the queue has a leader")
    eq(bed.drain(other, "q"), numbers(3))


@case(3, weight=25, oracle=False)
def test_a_node_that_is_outvoted_by_an_old_copy_keeps_its_messages(bed):
    fill(bed, "n1", "q", ["early"])
    settled(bed, "n1", "q")
    bed.power_off("n2", "n3")  # n3 hears of no later write, and cannot tell that the copy is old.
    snapshot = bed["n2"].lib / "snapshot"
    shutil.copytree(data(bed, "n2"), snapshot)
    bed.start("n2")
    fill(bed, "n1", "q", numbers(10))
    bed.power_off("n1", "n2")
    shutil.rmtree(data(bed, "n2"))
    snapshot.rename(data(bed, "n2"))
    bed.start("n2", "n3")
    fill(bed, "n3", "q", ["other history"])
    bed.expect(incidents.DIVERGED_STORE)
    bed.start("n1", wait=False)
    logs(bed, "n1", "the former store is kept in")
    bed.until_running(ALL, set(ALL), 60)
    eq([body for _, body in exported(bed, "n1", "store.kept-1")], ["early"] + numbers(10))
    eq(bed.drain("n1", "q"), ["early", "other history"])
    for name in ALL:
        check(not re.search("rabbit@n1 lost|this node lost", bed[name].tail(200000)), f"{name} blames n1")
