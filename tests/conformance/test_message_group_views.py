"""The keys of a queue with message groups in the tool, the HTTP API and `explain queue`."""

import base64
import json

from amqp_wire import Typed
from harness import case, eq, has, until

OURS = {"oracle": False, "reason": "RabbitMQ has no message groups"}
GROUPED = {"x-group-by": "header:customer"}


def filled(env, keys, arguments=GROUPED, **options):
    ch, queue = env.ch(), env.name()
    ch.declare(queue, arguments, **(options or {"durable": True}))
    ch.confirm()
    for key in keys:
        ch.publish("", queue, props={"delivery_mode": 2, "headers": {"customer": Typed("S", key)}})
    ch.wait_confirms()
    return ch, queue


def groups(env, queue, query="", **login):
    return env.http("GET", f"/api/queues/%2F/{queue}/groups{query}", **login)


def explained(env, queue, **login):
    return env.http("GET", f"/api/explain/queue/%2F/{queue}", **login)[1]["text"]


def problems(env, queue):
    return [problem["kind"] for problem in env.http("GET", "/api/problems")[1]
            if any(example["name"] == queue for example in problem["examples"])]


def columns(rows, *names):
    return [tuple(row[name] for name in names) for row in rows]


@case(**OURS, table={kind: kind for kind in ("classic", "quorum")})
def test_the_largest_and_the_oldest_keys_are_listed_with_their_holders(env, kind):
    ch, queue = filled(env, "aabbccc", {**GROUPED, "x-queue-type": kind})
    ch.qos(1)
    ch.consume(queue, "worker")
    ch.delivery()
    survey = groups(env, queue)[1]
    eq(columns([survey], "keys", "messages_examined", "messages_unexamined", "warnings"), [(3, 7, 0, [])])
    eq(columns(survey["largest"], "key", "waiting", "unacknowledged", "state", "consumer_tag"),
       [("c", 3, 0, "free", None), ("b", 2, 0, "free", None), ("a", 1, 1, "held", "worker")])
    first = env.http("GET", f"/api/queues/%2F/{queue}/messages")[1]["messages"][0]
    eq(columns(groups(env, queue, "?limit=1")[1]["oldest"], "key", "oldest_id"), [("a", first["id"])])
    for options, keys in (((), "cba"), (("--oldest", "--limit", 2), "ab")):
        rows = json.loads(env.ctl("list_message_groups", queue, *options, "--formatter", "json").out)
        eq("".join(row["key"] for row in rows), keys)


@case(**OURS)
def test_a_key_of_any_bytes_is_shown_as_text(env):
    key, shown = b"\x1b[2J\n\t\0\xff\xc2\x9b<b>\xc3\xa4", r"\x1b[2J\x0a\x09\x00\xff\xc2\x9b<b>ä"
    ch, queue = filled(env, [key, key])
    ch.consume(queue, "worker")
    ch.delivery()
    eq(columns(groups(env, queue)[1]["largest"], "key", "key_base64"),
       [(shown, base64.b64encode(key).decode())])
    eq(env.ctl("list_message_groups", queue, "-s").out.split("\t")[0], shown)
    has(env.ctl("explain", "queue", queue, check=False).out,
        f"key '{shown}' has 1 waiting, and is held by consumer 'worker'")


@case(**OURS)
def test_a_key_in_a_delayed_retry_is_named(env):
    ch, queue = filled(env, "aa", {**GROUPED, "x-queue-type": "quorum", "x-delayed-retry-type": "all",
                                   "x-delayed-retry-min": 600_000})
    ch.consume(queue)
    ch.reject(ch.delivery().delivery_tag)
    until(lambda: groups(env, queue)[1]["largest"][0]["state"] == "retrying", "the retry")
    eq(groups(env, queue)[1]["messages_unexamined"], 0)
    has(explained(env, queue), "key 'a' has 2 waiting, and waits for a delayed retry")


@case(**OURS)
def test_keys_need_the_right_to_read_the_messages(env):
    for options, read, status in (({}, ".*", 200), ({}, "^$", 401), ({"exclusive": True}, ".*", 400)):
        ch, queue = filled(env, ["secret"] * 2, **options)
        ch.consume(queue)
        ch.delivery()
        login = {"user": env.user(read=read, tags=("monitoring",)), "password": "pw"}
        eq(groups(env, queue, **login)[0], status)
        text = explained(env, queue, **login)
        has(text, "has 1 waiting")
        eq("secret" in text, status == 200)


@case(**OURS)
def test_explain_names_an_automatic_consumer_from_before_the_policy(env):
    ch, queue = filled(env, "a", {})
    ch.consume(queue, "early", no_ack=True)
    env.policy(f"^{queue}$", {"group-by": "routing-key"})
    until(lambda: "acknowledges automatically" in explained(env, queue), "the warning")
    ch, queue = filled(env, "a")
    ch.consume(queue, no_ack=True, exclusive=True)
    eq("acknowledges automatically" in explained(env, queue), False)


@case(**OURS, table={"auto_ack": True, "manual": False})
def test_set_policy_and_the_problems_name_a_consumer_without_order(env, no_ack):
    ch, queue = filled(env, "a", {})
    ch.consume(queue, "early", no_ack=no_ack)
    ch.delivery()
    said = env.ctl("set_policy", queue, f"^{queue}$", '{"group-by": "header:customer"}')
    found = problems(env, queue)
    env.ctl("clear_policy", queue)
    eq(f"queue '{queue}': consumer 'early' acknowledges automatically" in said.out + said.err, no_ack)
    eq(found, ["groups_unordered"] * no_ack)


@case(**OURS, table={"all": ([""] * 3, True), "some": (["", "a", ""], False),
                     "the_latest": (["a"] + [""] * 100, True)})
def test_messages_without_a_key_are_counted_once(env, row):
    keys, is_problem = row
    ch, queue = filled(env, keys)
    ch.consume(queue)
    ch.reject(ch.deliveries(len(keys))[-1].delivery_tag)
    ch.delivery()
    text = f"{keys.count('')} of {len(keys)} messages had no key for group-by 'header:customer'"
    has(explained(env, queue), text)
    survey = groups(env, queue)[1]
    eq(survey["messages_without_key"], keys.count(""))
    has(survey["warnings"][0], text)
    eq(problems(env, queue), ["group_key_missing"] * is_problem)


@case(**OURS)
def test_explain_says_that_an_old_queue_ignores_its_key(env):
    queue = {"name": env.name(), "durable": True, "arguments": GROUPED, "message_groups": False}
    env.http("POST", "/api/definitions/%2F", {"queues": [queue]})
    until(lambda: "ignores x-group-by" in explained(env, queue["name"]), "the note of its leader")


@case(**OURS)
def test_a_listing_of_keys_refuses_bad_limits_and_other_queues(env):
    queue = filled(env, "a")[1]
    for limit in ("0", "101", "-1", "1x", "9" * 30):
        eq(groups(env, queue, f"?limit={limit}")[0], 400, limit)
    eq(groups(env, env.name())[0], 404)
    for kind in ("classic", "stream"):
        status, refusal = groups(env, filled(env, "a", {"x-queue-type": kind})[1])
        eq(status, 400)
        has(refusal["reason"], "does not group its messages")
