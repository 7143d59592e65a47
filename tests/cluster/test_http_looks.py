"""What the management API alone tells of a cluster: failovers."""

import json

from harness import case, check, eq, until
from test_http import ALL, PLUGIN, ask, get, queue_at


@case(env=PLUGIN, oracle=False)
def test_failovers_of_every_node_the_newest_first(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})

    def place():
        return get(bed, "n1", "queues/%2F/q")["node"]
    homes = [until(place, "a leader")]
    for _ in range(2):
        homes.append(next(bed[name].node for name in ALL if bed[name].node not in homes))
        until(lambda: ask(bed, "n2", "POST", "queues/%2F/q/leader", {"node": homes[-1]},
                          code=None).status == 204
              and place() == homes[-1], "it leads")
    rows = until(lambda: (lambda r: len(r) == 2 and r)(get(bed, "n3", "failovers")), "both are listed")
    eq([(row["name"], row["from"], row["to"], row["cause"]) for row in rows],
       [("q", homes[1], homes[2], "moved"), ("q", homes[0], homes[1], "moved")])
    eq([row["time"] for row in get(bed, "n2", f"failovers?since={rows[0]['time']}")], [rows[0]["time"]])
    ask(bed, "n1", "GET", "failovers?since=today", code=400)


@case(env=PLUGIN, oracle=False)
def test_messages_of_a_queue_on_another_node(bed):
    """Looked at, moved between nodes, removed: whichever node is asked."""
    for name, queue in (("n1", "here"), ("n2", "there")):
        queue_at(bed, name, queue, 5 if queue == "here" else 0, {"x-queue-type": "quorum"})

    def messages(queue):
        return get(bed, "n3", f"queues/%2F/{queue}/messages")["messages"]
    ids = [one["id"] for one in until(lambda: len(messages("here")) == 5 and messages("here"), "all five")]
    eq(ask(bed, "n3", "POST", "queues/%2F/here/move", {"target": "there", "ids": ids[1:3]}).json,
       {"moved": 2, "missing": 0})
    eq(ask(bed, "n2", "DELETE", "queues/%2F/here/messages", {"ids": ids[2:4]}).json,
       {"removed": 1, "missing": 1})
    eq([[one["payload"] for one in messages(queue)] for queue in ("here", "there")], [["0", "4"], ["1", "2"]])
    eq(ask(bed, "n3", "GET", f"queues/%2F/here/messages/{ids[4]}/body").text, "4")
    ask(bed, "n3", "GET", f"queues/%2F/here/messages/{ids[3]}/body", code=404)
    eq(ask(bed, "n3", "POST", f"queues/%2F/here/messages/{ids[0]}/publish", {}).json, {"routed": True})
    until(lambda: [one["payload"] for one in messages("here")] == ["0", "4", "0"], "the copy arrives")


@case(env=PLUGIN, oracle=False)
def test_maintenance_over_http(bed):
    node = bed["n2"].node

    def ready():
        return ask(bed, "n2", "GET", "health/checks/ready-to-serve-clients", code=None).status
    for step, status in (("drain", 503), ("revive", 200)):
        ask(bed, "n1", "PUT", f"nodes/{node}/{step}", code=204)
        until(lambda wanted=status: ready() == wanted, step)
    check(any("maintenance" in line for line in get(bed, "n1", f"nodes/{node}/log")["lines"]),
          "the log tells")


@case(env=PLUGIN, oracle=False)
def test_copies_over_http(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})
    path, node = "queues/quorum/%2F/q/replicas", bed["n3"].node

    def copies():
        return {row["Node Name"] for row in bed.rows("n1", "quorum_status", "q")}
    until(lambda: len(copies()) == 3, "three copies")
    ask(bed, "n2", "DELETE", f"{path}/delete", {"node": node}, code=204)
    until(lambda: node not in copies(), "it is gone")
    ask(bed, "n2", "POST", f"{path}/add", {"node": node}, code=204)
    until(lambda: node in copies(), "it is back")


@case(env=PLUGIN, oracle=False)
def test_the_quorum_critical_check_names_the_queues(bed):
    queue_at(bed, "n1", "q", 1, {"x-queue-type": "quorum"})
    bed.await_copies("n1")
    bed.power_off("n3")
    wanted = [{"name": "q", "readable_name": "queue 'q' in vhost '/'", "virtual_host": "/", "type": "quorum"}]
    until(lambda: get(bed, "n2", "health/checks/node-is-quorum-critical", code=None).get("queues") == wanted,
          "the check fails for the queue")


@case(env=PLUGIN, oracle=False)
def test_an_only_copy_fails_the_quorum_check_and_is_not_awaited(bed):
    sizes = {"quorum": "x-quorum-initial-group-size", "stream": "x-initial-cluster-size",
             "classic": "x-replicas"}
    for kind, size in sizes.items():
        bed.channel("n1").queue_declare(kind, durable=True, arguments={"x-queue-type": kind, size: 1})
    bed.await_copies("n1")  # This runs await_online_quorum_plus_one.
    path = "health/checks/node-is-quorum-critical"
    until(lambda: len(get(bed, "n1", path, code=None).get("queues", ())) == 2, "two queues are named")
    done = bed.ctl("n1", "check_if_node_is_quorum_critical", "--formatter", "json",
                   tool="rabbitmq-queues", code=69)
    queues = json.loads(done.stderr)["queues"]
    eq(sorted((queue["virtual_host"], queue["name"], queue["type"]) for queue in queues),
       [("/", "quorum", "rabbit_quorum_queue"), ("/", "stream", "rabbit_stream_queue")])
    until(lambda: get(bed, "n2", path, code=None) == {"status": "ok"}, "another node may stop")
