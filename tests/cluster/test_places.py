"""How many copies a durable queue has, and on which nodes."""

import json

from harness import case, eq, until
from test_copies import QUORUM, fill, leader
from test_durable import ALL, copies, may_stop
from test_http import PLUGIN, get
from traffic import PERSISTENT


def until_on(bed, wanted, asked="n2", queue="q"):
    until(lambda: copies(bed, asked, queue) == set(wanted), f"{queue} has copies on {wanted}",
          last=lambda: copies(bed, asked, queue))


@case(weight=12, oracle=False, table={"classic": {}, "quorum": QUORUM})
def test_a_policy_changes_the_copies_of_a_queue_that_exists(bed, arguments):
    bed.channel("n1").queue_declare("q", durable=True, arguments=arguments)
    bed.channel("n1").queue_declare("asked", durable=True, arguments={**arguments, "x-replicas": 3})
    fill(bed, "n1", 0, 50)
    until_on(bed, ALL)
    bed.ctl("n2", "set_policy", "copies", ".*", '{"replicas": 1}', "--apply-to", "queues")
    until_on(bed, ("n1",))
    eq(leader(bed, "n1", "q"), "n1", "the leader's copy stays")
    eq(copies(bed, "n1", "asked"), set(ALL), "an argument goes before a policy")
    fill(bed, "n3", 50, 100)
    bed.ctl("n2", "set_policy", "copies", ".*", '{"replicas": 3}', "--apply-to", "queues")
    until_on(bed, ALL)
    until(lambda: may_stop(bed, "n1"), "all copies vote")
    bed["n1"].kill()
    fill(bed, "n2", 100, 150)
    eq(bed.drain("n3", "q"), [str(i) for i in range(150)])


@case(5, weight=12, oracle=False)
def test_cluster_status_says_what_the_queues_can_lose(bed):
    """Every node tells the queues of all leaders."""
    def until_said(metadata, queues, words):
        def said():
            return bed.status("n2")["can_lose"]
        until(lambda: (now := said())["metadata"] == metadata and now["queues"] == queues
              and now["text"].endswith(words), words, last=said)
    until_said(2, 2, "4 may be stopped in order")
    for name in ("n1", "n3"):
        bed.channel(name).queue_declare(name, durable=True)
        bed.channel(name).queue_declare(f"transient.{name}")
    until_said(2, 1, "; 2 queues can lose only 1")
    bed.ctl("n1", "set_policy", "five", ".*", '{"replicas": 5}', "--apply-to", "queues")
    until_said(2, 2, "4 may be stopped in order")
    bed.channel("n5").queue_declare("lone", durable=True, arguments={"x-replicas": 1})
    until_said(2, 0, "; 1 queue can lose none")
    bed["n5"].kill()
    until_said(1, 0, "; 1 queue can lose none")
    bed.channel("n1").queue_delete("lone")
    names = [row["name"] for row in bed.rows("n1", "list_queues", "name")]
    remainder, = (name for name in names if name.endswith("-lone"))
    bed.ctl("n1", "delete_queue", remainder)
    until_said(1, 1, "3 may be stopped in order")


@case(weight=10, oracle=False, table={
    "ha": {"ha-mode": "exactly", "ha-params": 2}, "replicas": {"replicas": 2}})
def test_two_copies_outlive_either_node(bed, policy):
    bed.ctl("n1", "set_policy", "two", ".*", json.dumps(policy), "--apply-to", "queues")
    for name in ("n1", "n2"):
        bed.channel(name).queue_declare(name, durable=True)
        fill(bed, name, 0, 20, name)
    bed["n2"].kill()
    for name in ("n1", "n2"):
        fill(bed, "n3", 20, 40, name)
        eq(bed.drain("n1", name), [str(i) for i in range(40)])


@case(4, weight=20, oracle=False, conf="warren.replica_replace_after = 3000\nwarren.rebalance_after = 2000\n")
def test_a_node_that_was_away_for_long_gets_copies_and_leaders(bed):
    channel = bed.channel("n1")
    for i in range(40):
        channel.queue_declare(f"q{i}", durable=True)
        channel.basic_publish("", f"q{i}", str(i), PERSISTENT)

    def shares():
        """Copies and leaders of n4."""
        rows = bed.rows("n1", "list_queues", "name", "leader", "members")
        node = bed["n4"].node
        return sum(node in row["members"] for row in rows), sum(node == row["leader"] for row in rows)
    bed["n4"].kill()
    until(lambda: shares()[0] == 0, "its copies are made anew elsewhere", 60, last=shares)
    bed.start("n4")
    until(lambda: shares()[0] >= 24 and shares()[1] >= 5, "it has about as many as the others", 90,
          last=shares)
    for i in range(40):
        eq(bed.drain("n4", f"q{i}"), [str(i)])


@case(5, weight=15, oracle=False)
def test_the_nodes_that_a_policy_names_have_the_copies(bed):
    """Also of a queue that exists, and whose leader is elsewhere."""
    named = ("n2", "n3", "n4")
    bed.channel("n5").queue_declare("old", durable=True)
    fill(bed, "n5", 0, 50, "old")
    nodes = {"ha-mode": "nodes", "ha-params": [bed[name].node for name in named]}
    bed.ctl("n1", "set_policy", "nodes", ".*", json.dumps(nodes), "--apply-to", "queues")
    bed.channel("n1").queue_declare("new", durable=True)
    for queue in ("new", "old"):
        until_on(bed, named, queue=queue)
        until(lambda: leader(bed, "n1", queue) in named, f"{queue} is led by one of them")
    eq(bed.drain("n1", "old"), [str(i) for i in range(50)])


@case(weight=12, start=False, oracle=False,
      table={"classic": {}, "quorum": QUORUM, "stream": {"x-queue-type": "stream"}})
def test_queues_of_a_definitions_file_outlive_the_first_node(bed, arguments):
    """They are there before any other node can join."""
    guest = {"name": "guest", "password": "guest", "tags": "administrator"}
    rights = {"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}
    queue = {"name": "q", "vhost": "/", "durable": True, "auto_delete": False, "arguments": arguments}
    path = bed["n1"].etc / "definitions.json"
    path.write_text(json.dumps({"vhosts": [{"name": "/"}], "users": [guest], "permissions": [rights],
                                "queues": [queue]}))
    (bed["n1"].etc / "rabbitmq.conf").write_text(f"load_definitions = {path}\n")
    bed.start(*ALL)
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    until_on(bed, ALL)
    until(lambda: may_stop(bed, "n1"), "all copies vote")
    bed["n1"].kill()
    fill(bed, "n2", 0, 10)


@case(weight=6, env=PLUGIN)
def test_mirrors_and_which_have_everything(bed):
    """Scripts look there before they stop a node."""
    bed.ctl("n1", "set_policy", "ha", ".*", '{"ha-mode": "all"}', "--apply-to", "queues")
    bed.channel("n1").queue_declare("q", durable=True)
    columns = ("slave_pids", "synchronised_slave_pids")

    def mirrors():
        row, = bed.rows("n1", "list_queues", *columns)
        return [sorted(name for name in ALL if f"rabbit@{name}." in str(row[column])) for column in columns]
    until(lambda: mirrors() == [["n2", "n3"]] * 2, "two mirrors that have everything", last=mirrors)
    bed.ctl("n2", "sync_queue", "q")
    row = get(bed, "n1", "queues/%2F/q")
    for key in ("slave_nodes", "synchronised_slave_nodes"):
        eq(sorted(row[key]), ["rabbit@n2", "rabbit@n3"])
    bed["n3"].kill()
    until(lambda: mirrors()[1] == ["n2"], "one of them is gone", last=mirrors)
