"""A count that no leader can give is estimated from a copy or is an error, but is never shown as 0."""

import json
import urllib.request

from harness import case, check, eq, shows, until, within
from large_bodies import amqp10_wire
from test_amqp10_failover import amqp10
from test_clients import ONE_COPY
from test_http import ask, by_name, get, queue_at
from test_out_of_service import fail
from timers import LATE_BALANCING
from traffic import PERSISTENT

OURS = {"oracle": False, "weight": 15,
        "env": {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_management,rabbitmq_prometheus"},
        "conf": "collect_statistics_interval = 1000\n" + LATE_BALANCING}
TYPES = ("classic", "quorum", "stream")
QUORUM = {"x-queue-type": "quorum"}


def await_applied(bed, queue, *names):
    """Waits until these nodes have applied the whole log of a quorum queue."""
    def applied():
        rows = {row["Node Name"]: row for row in bed.rows(names[0], "quorum_status", queue)}
        return {rows[bed[name].node][column] for name in names
                for column in ("Last Log Index", "Last Applied")}
    until(lambda: len(applied()) == 1, "the copies are equal", last=applied)


def object_metrics(bed, name):
    with bed[name].network():
        return urllib.request.urlopen("http://127.0.0.1:15692/metrics/per-object", timeout=30).read().decode()


@case(**OURS, steady=False)
def test_a_full_queue_does_not_look_empty_while_its_leader_hangs(bed):
    queue_at(bed, "n3", "q", 20, QUORUM).connection.close()
    bed.await_copies("n3")
    await_applied(bed, "q", "n1", "n2", "n3")
    bed["n3"].pause()
    eq(get(bed, "n1", "queues/%2F/q")["messages"], 20)
    check(ask(bed, "n2", "DELETE", "queues/%2F/q?if-empty=true", code=None).status >= 400, "it is deleted")
    until(lambda: "counts" not in get(bed, "n1", "queues/%2F/q"), "exact counts")
    bed["n3"].resume()


@case(4, ram=("n4",), **OURS)
def test_the_last_copy_gives_the_counts_to_every_node(bed):
    for kind in TYPES:
        channel = queue_at(bed, "n3", kind, 10, {"x-queue-type": kind})
    queue_at(bed, "n3", "empty", 0, QUORUM)
    bed.await_copies("n3")
    next(channel.consume("quorum"))
    # A follower learns of a commit with the next entry, so only the last of these may be uncounted.
    for kind in ("classic", "stream"):
        channel.basic_publish("", kind, "x", PERSISTENT)
    bed.await_complete("n1")
    await_applied(bed, "quorum", "n1", "n2", "n3")
    bed["n2"].pause()
    bed.power_off("n3", "n2")

    for name in ("n1", "n4"):
        rows = by_name(get(bed, name, "queues"))
        for kind in TYPES:
            eq((rows[kind]["counts"], rows[kind]["counted_on"]), ("estimated", bed["n1"].node), kind)
            check(rows[kind]["messages"] in (10, 11), rows[kind])
        eq((rows["empty"]["counts"], rows["empty"].get("messages")), ("unknown", None))
        total = sum(rows[kind]["messages"] for kind in TYPES)
        overview, vhost = get(bed, name, "overview"), get(bed, name, "vhosts/%2F")
        eq((overview["queue_totals"]["messages"], overview["counts"]), (total, "estimated"))
        eq((vhost["messages"], vhost["counts"]), (total, "estimated"))
        shows(bed.ctl(name, "list_queues", "name", "messages", "counts").text,
              "quorum\t10\testimated", "empty\t\tunknown", "the counts of 3 are estimated")
    check("Warning" not in bed.ctl("n4", "list_queues", "name", "leader").text, "a warning without counts")
    both_streams = bed.ctl("n4", "list_queues", "name", "messages", "--formatter", "json").text
    check({"name": "quorum", "messages": 10, "counts": "estimated"} in json.loads(both_streams), both_streams)
    one = get(bed, "n4", "queues/%2F/quorum")
    eq([one.get(key) for key in ("messages", "message_bytes", "consumers", "counts")],
       [10, 10, None, "estimated"], "the consumer has ended with its node")
    ask(bed, "n1", "GET", "queues/%2F/empty", code=503)
    shows(get(bed, "n1", "queues/%2F/stream", code=503)["reason"], "consumers is unknown")
    eq(get(bed, "n1", "queues/%2F/stream?allow_unknown_counts=true")["messages"], rows["stream"]["messages"])
    for queue, count in (("stream", "consumers"), ("quorum", "messages_unacknowledged")):
        shows(get(bed, "n1", f"queues/%2F/{queue}?columns=messages,{count}", code=503)["reason"],
              f"{count} is unknown")

    until(lambda: f"\nrabbitmq_queue_messages {total}\n" in bed.metrics("n1"), "the node's sum")
    series = {line.split("{")[0]: line.split()[-1] for line in object_metrics(bed, "n1").splitlines()
              if 'queue="quorum"' in line}
    eq([series.get(name) for name in ("rabbitmq_queue_messages", "warren_queue_counts_estimated",
                                      "rabbitmq_queue_consumers")], ["10", "1", None])


def manage(bed, name, method, path):
    """Makes a management request of AMQP 1.0, and returns the body of the answer."""
    client, pair = amqp10(bed, name), {"name": "pair", "properties": {"paired": True}}
    requests, responses = client.sender("/management", **pair), client.receiver("/management", **pair)
    client.transfer(requests, amqp10_wire.message(value=None, properties={
        "message_id": "1", "subject": method, "reply_to": "$me", "to": path}), True)
    return client.receive(responses).value


@case(4, ram=("n4",), **{**OURS, "conf": OURS["conf"] + "warren.status_timeout = 16000\n"})
def test_a_declaration_does_not_wait_for_a_frozen_node(bed):
    def declared_count():
        return channel.queue_declare("q", durable=True, arguments=QUORUM).method.message_count

    queue_at(bed, "n3", "q", 10, QUORUM)
    bed.await_copies("n3")
    await_applied(bed, "q", "n1", "n2", "n3")
    channel = bed.channel("n1")
    bed.power_off("n3", "n2")
    eq(declared_count(), 10)
    bed["n4"].pause()
    with within(12, "the declaration, which must not wait for the status timeout"):
        eq(declared_count(), 10)
    bed["n4"].resume()


@case(4, ram=("n4",), **OURS)
def test_clients_and_tools_get_estimates_without_a_majority(bed):
    for queue, messages in (("full", 10), ("empty", 0)):
        queue_at(bed, "n3", queue, messages, QUORUM)
    bed.ctl("n1", "set_vhost_limits", '{"max-stored-bytes": 1000000}')
    bed.await_copies("n3")
    for name in ("n1", "n3", "n4", "n4"):
        channel = bed.channel(name)
        channel.basic_qos(prefetch_count=1)
        channel.basic_consume("full", lambda *_: None)
    clients = {name: bed.channel(name) for name in ("n1", "n4")}
    stored = get(bed, "n1", "queues/%2F/full")["stored_bytes"]
    for queue in ("full", "empty"):
        await_applied(bed, queue, "n1", "n2", "n3")
    bed.power_off("n3", "n2")

    for name, channel in clients.items():
        until(lambda: get(bed, name, "overview")["object_totals"]["consumers"] == 3, "the living consumers")
        for passive in (True, False):
            found = channel.queue_declare("full", passive, durable=True, arguments=QUORUM).method
            eq((found.message_count, found.consumer_count), (10, 3))
        eq(channel.queue_declare("empty", passive=True).method.message_count, 1, "it is not known to be 0")
        described = [manage(bed, name, "GET", f"/queues/{queue}") for queue in ("full", "empty")]
        eq([(one["message_count"], one["counts"]) for one in described], [(10, "estimated"), (1, "unknown")])
        eq(sorted((one["channel_details"]["node"], one["activity_status"])
                  for one in get(bed, name, "queues/%2F/full")["consumer_details"]),
           [(bed[node].node, "waiting_for_leader") for node in ("n1", "n4", "n4")])
        eq(get(bed, name, "vhosts/%2F")["stored_bytes"], stored)
    eq([(one["used"], one["counts"]) for one in get(bed, "n1", "quotas")], [(None, "unknown")])
    shows(bed.ctl("n1", "list_vhosts", "name", "stored_bytes", "counts").text, "/\t\tunknown",
          "their bytes are missing")
    for family in ("warren_vhost_stored_bytes{", "warren_quota_used{"):
        check(family not in bed.metrics("n1"), family)
    shows(bed.ctl("n1", "rebalance", "all", tool="rabbitmq-queues", code=69).text, "no majority")
    ask(bed, "n1", "POST", "rebalance/queues", code=503)


@case(**OURS)
def test_the_deletion_of_an_unavailable_queue_does_not_report_it_as_empty(bed):
    for queue in ("by-tool", "by-amqp", "by-amqp10"):
        queue_at(bed, "n1", queue, 7, ONE_COPY)
        fail(bed, "n1", queue)
    queue_at(bed, "n3", "away", 5, ONE_COPY)
    shows(ask(bed, "n2", "POST", "rebalance/queues", code=503).text, "3 queues were left out")
    shows(bed.ctl("n2", "delete_queue", "by-tool").text, "with an estimated 7 ready messages")
    bed.await_log("n2", "delete_queue .*name=by-tool messages=7 counts=estimated")
    eq(bed.channel("n2").queue_delete("by-amqp").method.message_count, 7)
    eq(manage(bed, "n2", "DELETE", "/queues/by-amqp10"), {"message_count": 7, "counts": "estimated"})
    bed.ctl("n3", "stop_app")
    shows(bed.ctl("n2", "delete_queue", "away").text, "with an unknown number of ready messages")
    bed.await_log("n2", "delete_queue .*name=away counts=unknown")


@case(**OURS)
def test_the_count_of_a_deletion_is_not_exact_while_a_source_does_not_answer(bed):
    channel = bed.channel("n2")
    channel.exchange_declare("dead", "fanout", durable=True)
    for queue, messages in (("full", 3), ("empty", 0), ("by-amqp", 0)):
        queue_at(bed, "n2", queue, messages, QUORUM)
        channel.queue_bind(queue, "dead")
    queue_at(bed, "n1", "source", 1, {**ONE_COPY, "x-dead-letter-exchange": "dead"})
    fail(bed, "n1", "source")
    shows(bed.ctl("n2", "delete_queue", "full").text, "with an estimated 3 ready messages")
    ask(bed, "n2", "DELETE", "queues/%2F/empty", code=204)
    eq(channel.queue_delete("by-amqp").method.message_count, 0)
    bed.await_log("n2", "name=full messages=3 counts=estimated", "name=empty counts=unknown",
                  "name=by-amqp counts=unknown")


@case(5, **OURS, steady=False)
def test_the_metrics_count_the_best_copy_once(bed):
    everyone = [f"n{number}" for number in range(1, 6)]
    queue_at(bed, "n1", "q", 3, {**QUORUM, "x-quorum-initial-group-size": 5}).connection.close()
    until(lambda: [row["Membership"] for row in bed.rows("n1", "quorum_status", "q")] == ["voter"] * 5,
          "five votes")
    await_applied(bed, "q", *everyone)
    # The first of the members reports the queue, so its own copy is made to lag.
    names = {bed[name].node: name for name in everyone}
    lagging, *others = (names[node] for node in get(bed, "n1", "queues/%2F/q")["members"])
    bed.split([lagging], others)
    until(lambda: get(bed, others[0], "queues/%2F/q").get("leader") in [bed[name].node for name in others],
          "a leader in the majority")
    channel = bed.channel(others[0], confirm=True)
    for _ in range(4):
        channel.basic_publish("", "q", "x", PERSISTENT)
    await_applied(bed, "q", *others)
    leader = names[get(bed, others[0], "queues/%2F/q")["node"]]
    best = next(name for name in others if name != leader)
    bed.power_off(*(name for name in others if name != best))
    bed.heal()

    def values(scrape, family):
        return [int(line.split()[-1]) for name in (lagging, best) for line in scrape(name).splitlines()
                if line.startswith((family + " ", family + "{"))]

    def figures():
        return (values(lambda name: object_metrics(bed, name), "rabbitmq_queue_messages"),
                values(bed.metrics, "rabbitmq_queue_messages"),
                values(bed.metrics, "warren_queues_estimated"))
    until(lambda: figures() == ([7], [7, 0], [1, 0]), "the counts of the best copy", last=figures)


@case(**OURS)
def test_a_queue_without_a_reachable_copy_is_an_error(bed):
    queue_at(bed, "n3", "away", 5, ONE_COPY)
    queue_at(bed, "n1", "here", 2, ONE_COPY)
    bed.power_off("n3")
    for query in ("", "?columns=name,messages", "?columns=consumers"):
        shows(get(bed, "n1", "queues/%2F/away" + query, code=503)["reason"], "messages is unknown")
    for query in ("?allow_unknown_counts=true", "?columns=state,counts"):
        row = get(bed, "n1", "queues/%2F/away" + query)
        eq((row["state"], row["counts"], row.get("messages")), ("down", "unknown", None))
    vhost = get(bed, "n2", "vhosts/%2F")
    eq((vhost["messages"], vhost["counts"], vhost["unavailable_queues"]), (2, "estimated", 1))
    check(ask(bed, "n1", "DELETE", "queues/%2F/away?if-empty=true", code=None).status >= 400, "it is deleted")
    bed.start("n3")
    until(lambda: by_name(get(bed, "n1", "queues"))["away"].get("messages") == 5, "the queue is back")
