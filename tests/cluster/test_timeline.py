"""One timeline has the events of all nodes, and survives the loss of any node and a restart of all."""

import time

from harness import case, check, eq, until
from test_http import ALL, PLUGIN, ask, get, queue_at
from test_stored import data_of

OURS = {"env": PLUGIN, "oracle": False}


def events(bed, asked, *options):
    columns = ("time", "kind", "node", "reporter", "name", "action", "details")
    return bed.rows(asked, "list_events", *columns, options=options)[::-1]


def kinds(bed, asked, *options):
    return [row["kind"] for row in events(bed, asked, *options)]


def now():
    return str(int(time.time() * 1000))


@case(weight=12, **OURS)
def test_a_dead_node_leaves_one_event_and_its_audited_changes(bed):
    queue_at(bed, "n3", "orders", 1, {"x-queue-type": "quorum"})
    bed.await_copies("n3")
    since = now()
    bed.ctl("n3", "add_vhost", "billing")
    until(lambda: b"billing" in (data_of(bed["n1"]) / "timeline").read_bytes(), "n1 has it without asking")
    bed["n3"].kill()
    for asked in ("n1", "n2"):
        until(lambda: kinds(bed, asked, "--since", since) == ["audit", "node_lost", "failover"], asked,
              last=lambda: events(bed, asked, "--since", since))
    _, lost, failover = events(bed, "n2", "--since", since)
    eq((lost["node"], lost["details"]), ("rabbit@n3", {"cause": "died"}))
    eq((failover["name"], failover["details"]["from"]), ("orders", "rabbit@n3"))
    eq([row["unavailable_ms"] for row in bed.rows("n1", "failover_history")][:1],
       [failover["details"]["unavailable_ms"]])
    eq([(row["name"], row["node"]) for row in get(bed, "n1", "audit?text=billing")],
       [("billing", "rabbit@n3")])
    eq(len(bed.rows("n1", "list_audit_events", options=("--text", "add_vhost user=rmq-cli"))), 1)

    bed.ctl("n1", "delete_vhost", "billing")
    bed.start("n3")
    eq([row["action"] for row in events(bed, "n3", "--text", "billing")], ["add_vhost", "delete_vhost"])
    eq(kinds(bed, "n3", "--since", since).count("node_lost"), 1)
    eq(kinds(bed, "n1", "--since", since, "--queue", "orders")[0], "failover")
    eq(kinds(bed, "n1", "--since", since, "--until", str(lost["time"]), "--about-node", "rabbit@n3"),
       ["audit", "node_lost"])
    eq(get(bed, "n1", f"events?since={since}&kind=node_&node=rabbit@n2"), [])
    ask(bed, "n1", "GET", "events?since=yesterday", code=400)
    bed.ctl("n1", "list_events", "--since", "yesterday", code=64)


@case(weight=15, **OURS)
def test_events_are_recorded_without_a_majority_and_survive_a_power_failure(bed):
    since = now()
    bed.ctl("n1", "set_vm_memory_high_watermark", "0.00001")
    until(lambda: "alarm_raised" in kinds(bed, "n2", "--since", since), "the alarm")
    bed.ctl("n1", "set_vm_memory_high_watermark", "0.6")
    until(lambda: "alarm_cleared" in kinds(bed, "n2", "--since", since), "its end")
    bed.power_off("n1", "n2")
    until(lambda: "majority_lost" in kinds(bed, "n3", "--since", since), "the loss of the majority")
    before = events(bed, "n3")
    eq(sorted(row["node"] for row in events(bed, "n3", "--since", since, "--kind", "node_lost")),
       ["rabbit@n1", "rabbit@n2"])
    until(lambda: b"majority_lost" in (data_of(bed["n3"]) / "timeline").read_bytes(), "it is written")
    bed.power_off("n3")
    bed.start(*ALL)
    for asked in ALL:
        until(lambda: events(bed, asked)[:len(before)] == before, f"{asked} has the earlier events")


def leaders(bed, asked):
    return {row["name"]: row["leader"] for row in bed.rows(asked, "list_queues", "name", "leader")}


@case(weight=20, **OURS)
def test_every_change_of_leader_after_a_lost_majority_has_its_event_and_its_cause(bed):
    for number in range(18):
        queue_at(bed, ALL[number % 3], f"q{number}", 1, {"x-queue-type": "quorum"})
    bed.await_complete(*ALL)
    bed.await_leaders(*ALL)
    before = leaders(bed, "n1")
    since = now()
    for host in ("n2", "n3"):
        bed[host].pause()  # Neither may take a queue over from the other.
    for host in ("n2", "n3"):
        bed[host].kill()
    until(lambda: "majority_lost" in kinds(bed, "n1", "--since", since), "the loss of the majority")
    bed.start("n2", "n3")
    bed.await_leaders(*ALL)

    def changes():
        return get(bed, "n1", f"failovers?since={since}")[::-1]

    until(lambda: before | {row["name"]: row["to"] for row in changes()} == leaders(bed, "n1"),
          "an event for each new leader", last=changes)
    first = {row["name"]: row for row in reversed(changes())}
    check(first, "no queue has changed its leader")
    for name, row in first.items():
        eq((row["from"], row["cause"]), (before[name], "deposed" if before[name] == "rabbit@n1" else "died"))


@case(2, weight=10, **OURS)
def test_an_orderly_stop_just_after_declarations_is_no_death(bed):
    for number in range(8):
        queue_at(bed, "n2", f"q{number}", 1, {"x-queue-type": "quorum"})
    until(lambda: all(len(row.get("online", ())) == 2 for row in get(bed, "n1", "queues")), "the copies")
    bed.ctl("n2", "stop_app")
    until(lambda: len(bed.rows("n1", "failover_history")) >= 8, "the changes of leader")
    eq({row["cause"] for row in bed.rows("n1", "failover_history")}, {"moved"})


@case(weight=15, steady=False, **OURS)
def test_a_frozen_node_is_silent_and_an_orderly_stop_is_no_loss(bed):
    since = now()
    bed["n2"].pause()
    lost = until(lambda: events(bed, "n1", "--since", since, "--kind", "node_lost"), "the silence")[0]
    eq((lost["node"], lost["details"]["cause"]), ("rabbit@n2", "silent"))
    bed["n2"].resume()
    until(lambda: "node_returned" in kinds(bed, "n1", "--since", since, "--about-node", "rabbit@n2"),
          "the return")
    bed.await_votes(*ALL)
    since = now()
    bed.ctl("n3", "stop_app")
    until(lambda: bed.running("n1") == {"n1", "n2"}, "n3 has gone")
    bed.ctl("n3", "start_app")
    told = kinds(bed, "n1", "--since", since, "--kind", "node_", "--about-node", "rabbit@n3")
    eq([kind for kind in told if kind != "node_returned"], ["node_stopping", "node_started"])


@case(joined=False, weight=12, **OURS)
def test_new_members_get_the_history_and_a_reset_node_forgets_it(bed):
    bed.ctl("n1", "add_vhost", "of-cluster")
    bed.ctl("n2", "add_vhost", "of-former-life")
    queue_at(bed, "n1", "q", 1, {"x-queue-type": "quorum"})
    bed.join("n2", "n1")
    bed.join("n3", "n1", ram=True)
    until(lambda: "copy_added" in kinds(bed, "n3", "--queue", "q"), "the queue's second copy")
    until(lambda: [row["node"] for row in events(bed, "n3", "--kind", "node_joined")]
          == ["rabbit@n2", "rabbit@n3"], "both joins", last=lambda: events(bed, "n3"))
    eq([row["name"] for row in events(bed, "n3", "--text", "of-")], ["of-cluster"])
    check(not (data_of(bed["n3"]) / "timeline").exists(), "a RAM node has stored the timeline")
    bed.ctl("n2", "stop_app")
    eq([row["name"] for row in events(bed, "n2", "--text", "of-")], ["of-cluster"])
    bed.ctl("n2", "reset")
    eq(events(bed, "n2", "--text", "of-"), [])
    until(lambda: "node_removed" in kinds(bed, "n1", "--about-node", "rabbit@n2"), "its departure")


@case(2, weight=10, **OURS)
def test_a_flood_of_changes_is_bounded_and_displaces_no_rare_event(bed):
    bed.ctl("n1", "add_vhost", "rare")
    exchanges = [{"name": f"x{n}", "vhost": "/", "type": "direct", "durable": True} for n in range(9000)]
    ask(bed, "n1", "POST", "definitions", {"exchanges": exchanges}, code=204)
    until(lambda: events(bed, "n2", "--text", "x8999"), "the last change")
    eq(len(events(bed, "n2", "--limit", "9999")), 4000)
    eq([row["action"] for row in events(bed, "n2", "--text", "rare")], ["add_vhost"])
    check((data_of(bed["n1"]) / "timeline").read_bytes().count(b"\n") <= 8001, "the file is not compacted")


@case(2, weight=10, **OURS)
def test_a_tenant_sees_no_event_of_a_deleted_vhost_even_if_its_deletion_is_forgotten(bed):
    def move_in(queue):
        bed.ctl("n1", "add_vhost", "flat")
        bed.ctl("n1", "set_permissions", "-p", "flat", "guest", ".*", ".*", ".*")
        ask(bed, "n1", "PUT", f"queues/flat/{queue}", {"durable": True}, code=201)

    def seen(host, route):
        return {row["name"] for row in get(bed, host, route) if row.get("vhost") == "flat"}

    move_in("former")
    bed.ctl("n1", "delete_vhost", "flat")
    move_in("present")
    bed.ctl("n2", "set_vhost_limits", "-p", "flat", '{"max-queues": 9}')
    check({"former", "present"} <= seen("n2", "events"), "an administrator sees both")
    check("vhost_id" not in str(get(bed, "n2", "events")), "the id is shown")
    bed.ctl("n1", "set_user_tags", "guest", "management")
    for host in ("n1", "n2"):
        bed[host].stop()
    for host in ("n1", "n2"):
        path = data_of(bed[host]) / "timeline"
        lines = path.read_bytes().splitlines(keepends=True)
        path.write_bytes(b"".join(line for line in lines if b" delete_vhost " not in line))
    bed.start("n1", "n2")
    for host in ("n1", "n2"):
        for route in ("events", "audit"):
            eq(seen(host, route), {"present"}, f"{route} on {host}")
