"""The delivery limit gives up only the messages that have failed themselves."""

import json

from harness import bodies, case, closes_channel, drain, eq, has, until, until_count
from test_compat_level import DEAD, QUORUM, api, channel_to
from test_http_views import problems
from test_level_4_3 import begin, client

OURS = {"oracle": False, "reason": "RabbitMQ counts each return against each message"}
LEVELS = {"4.2": "4.2", "4.3": "4.3"}


def fill(ch, queue, names):
    for name in names:
        ch.publish_confirmed("", queue, name)


@case(**OURS, table={"quorum": ("4.2", QUORUM), "classic": ("4.3", {})})
def test_only_the_message_that_crashes_its_worker_is_given_up(env, arg):
    level, kind = arg
    node, ch = begin(env, level, dead={}, q={**kind, **DEAD, "x-delivery-limit": 1})
    fill(ch, "q", ["poison", "a", "b"])
    for held in (3, 1, 1):
        worker = channel_to(env, node)
        worker.consume("q")
        eq(bodies(worker.deliveries(held))[0], "poison")
        eq(ch.declare("q", passive=True).message_count, 3 - held)
        worker.conn.shut()
        until(lambda: ch.declare("q", passive=True).consumer_count == 0, "the end of the worker")
    until_count(ch, "dead", 1)
    eq([bodies(drain(ch, queue)) for queue in ("q", "dead")], [["a", "b"], ["poison"]])


@case(**OURS)
def test_a_worker_of_two_queues_loses_no_job_of_the_other_one(env):
    limited = {**QUORUM, **DEAD, "x-delivery-limit": 12}
    node, ch = begin(env, "4.2", dead={}, q=limited, other=limited)
    fill(ch, "q", ["poison", "a"])
    fill(ch, "other", "bc")
    done = set()
    while len(done) < 3:
        worker = channel_to(env, node)
        for queue in ("q", "other"):
            worker.consume(queue)
        while len(done) < 3 and (job := worker.delivery()).body != b"poison":
            done.add(job.body)
            worker.ack(job.delivery_tag)
            worker.sync()
        worker.conn.shut()
    eq(set(bodies(drain(ch, "dead"))) - {"poison"}, set())


@case(**OURS)
def test_the_end_of_a_link_with_several_messages_counts_against_none(env):
    node, ch = begin(env, "4.2", q={**QUORUM, "x-delivery-limit": 0})
    fill(ch, "q", "ab")
    c = client(env, node)
    link = c.receiver("/queues/q")
    eq([c.receive(link).data for _ in range(2)], [b"a", b"b"])
    c.detach(link)
    until_count(ch, "q", 2)


@case(**OURS, table=LEVELS)
def test_a_refused_commit_and_a_close_by_the_operator_use_up_no_attempt(env, level):
    node, ch = begin(env, level, q={**QUORUM, "x-delivery-limit": 0},
                     full={"x-max-length": 0, "x-overflow": "reject-publish"})
    fill(ch, "q", ["job"])
    worker = channel_to(env, node)
    worker.call("tx.select")
    worker.publish("", "full")
    worker.ack(worker.get("q").delivery_tag)
    with closes_channel(406, "PRECONDITION_FAILED - partial tx completion prevented"):
        worker.call("tx.commit")
    until_count(ch, "q", 1)
    ch.consume("q")
    ch.delivery()
    node.ctl("close_all_connections", "test")
    until_count(channel_to(env, node), "q", 1)


@case(**OURS)
def test_a_shovel_with_a_full_destination_uses_up_no_attempt(env):
    node, ch = begin(env, "4.2", q={**QUORUM, "x-delivery-limit": 0},
                     full={"x-max-length": 0, "x-overflow": "reject-publish"})
    fill(ch, "q", ["job"])
    uri = f"amqp://guest:guest@127.0.0.1:{node.port}"  # Only another broker's refusal returns the message.
    node.ctl("set_parameter", "shovel", "s", json.dumps({
        "src-uri": uri, "src-queue": "q", "dest-uri": uri, "dest-queue": "full"}))
    until(lambda: api(node, "queues/%2f/q").get("message_stats", {}).get("redeliver"), "a second attempt")
    node.ctl("clear_parameter", "shovel", "s")
    until_count(ch, "q", 1)


@case(**OURS)
def test_a_message_that_a_classic_queue_drops_by_policy_is_reported(env):
    node, ch = begin(env, "4.2", q={}, unlimited={})
    node.ctl("set_policy", "limit", "^q$", '{"delivery-limit": 0}')
    for queue, returns in (("q", 1), ("unlimited", 30)):
        fill(ch, queue, ["job"])
        for _ in range(returns):
            ch.reject(ch.get(queue).delivery_tag)
    eq([bodies(drain(ch, queue)) for queue in ("q", "unlimited")], [[], ["job"]])
    eq(problems(node), {"messages_given_up": ["q"]})
    has(node.ctl("verdict", check=False).out, "drops messages at its delivery limit")
    until(lambda: "has dropped 1 message" in node.ctl("list_events", "--kind", "messages_given_up").out,
          "the event")
    node.ctl("set_policy", "limit", "^q$", '{"delivery-limit": 0, "dead-letter-exchange": "amq.fanout"}')
    eq(problems(node), {})
