"""The API reports problems, the sources of a queue's settings, and the lag of a stream's readers."""

import amqp10_wire
import node as nodes
import stomp_wire
import stream_wire
import transports
from harness import case, eq, until, until_count
from test_rabbitmq4_names import get, make

OURS = dict(oracle=False, reason="RabbitMQ does not have these answers")
QUORUM, STREAM = {"x-queue-type": "quorum"}, {"x-queue-type": "stream"}
OVERFLOWS = ({"x-overflow": "drop-head"}, {"overflow": "reject-publish"})


def setting(node, queue, name):
    row, = (row for row in get(node, f"queues/{queue}")["effective_settings"] if row["name"] == name)
    return [row["value"], row["source"], *(other["source"] for other in row["unused"])]


def problems(node, path="problems", **login):
    """Certificates are left out, because other tests give short-lived ones to a shared node."""
    return {row["kind"]: sorted(one["name"] for one in row["examples"]) for row in get(node, path, **login)
            if not row["kind"].startswith("certificate_")}


# A row has the arguments, the policy, the operator policy, a name, and the result of setting().
@case(**OURS, table={
    "classic_overflow": (*OVERFLOWS, {}, "overflow", ["drop-head", "argument", "policy"]),
    "quorum_overflow": (QUORUM | OVERFLOWS[0], OVERFLOWS[1], {}, "overflow",
                        ["reject-publish", "policy", "argument"]),
    "age": (STREAM | {"x-max-age": "1h"}, {"max-age": "48h"}, {}, "max-age", ["2D", "policy", "argument"]),
    "stream_bytes": (STREAM | {"x-max-length-bytes": 5}, {"max-length-bytes": 9}, {}, "max-length-bytes",
                     [9, "policy", "argument"]),
    "operator": ({"x-max-length": 7}, {"max-length": 9}, {"max-length": 5}, "max-length",
                 [5, "operator_policy", "argument", "policy"]),
    "below_operator": ({}, {"max-length": 3}, {"max-length": 5}, "max-length",
                       [3, "policy", "operator_policy"]),
    "unmet_condition": (QUORUM | {"x-dead-letter-exchange": "x", "x-dead-letter-strategy": "at-least-once"},
                        {}, {}, "dead-letter-strategy", ["at-most-once", "default", "argument"]),
    "requeue": ({"x-requeue-to": "back"}, {"requeue-to": "front"}, {}, "requeue-to",
                ["front", "policy", "argument"]),
    "groups": ({"x-group-by": "header:k"}, {"group-by": "group-id", "group-window": 2}, {}, "group-by",
               ["header:k", "argument", "policy"]),
    "window_of_other_groups": ({"x-group-by": "header:k"}, {"group-by": "group-id", "group-window": 2}, {},
                               "group-window", [1, "default", "policy"]),
    "requeue_with_groups": ({}, {"requeue-to": "back"}, {"group-by": "group-id"}, "requeue-to",
                            ["front", "default", "policy"]),
    "pace": ({}, {"max-delivery-rate": 2}, {"max-delivery-rate": 0.5}, "max-delivery-rate",
             [0.5, "operator_policy", "policy"]),
    "mirrors": ({}, {"ha-mode": "exactly", "ha-params": 2}, {}, "replicas", [3, "policy"]),
    "default": ({}, {}, {}, "message-ttl", [None, "default"]),
    "ignored": ({"x-queue-mode": "lazy"}, {}, {}, "x-queue-mode", [None, "ignored", "argument"]),
})
def test_a_setting_has_its_value_and_source(env, row):
    arguments, policy, operator_policy, name, expected = row
    queue = env.name()
    for definition, operator in ((policy, False), (operator_policy, True)):
        if definition:
            env.policy(f"^{queue}$", definition, apply_to="queues", operator=operator)
    env.ch().declare(queue, arguments, durable=True)
    eq(setting(env.node, f"%2F/{queue}", name), expected)


@case(**OURS)
def test_problems_are_reported_until_they_are_solved(env):
    vhost = env.vhost()
    channel = env.ch(vhost=vhost)
    dying = {"x-message-ttl": 0, "x-dead-letter-exchange": "dlx"}
    for name, arguments in {"dropped": dying, "kept": dying | {"x-dead-letter-strategy": "at-least-once"},
                            "full": {"x-max-length": 1, "x-overflow": "reject-publish"},
                            "paused": {}}.items():
        channel.declare(name, arguments, durable=True)
        channel.publish("", name)
    env.ctl("pause_queue", "-p", vhost, "paused")
    env.http("PUT", f"/api/vhost-limits/{vhost}/max-queues", {"value": 4})
    until(lambda: problems(env.node, f"problems/{vhost}") == {
        "dead_letters_dropped": ["dropped"], "dead_letters_kept": ["kept"], "queue_full": ["full"],
        "queue_paused": ["paused"], "limit_reached": ["max-queues"]}, "the problems")
    for queue in ("dropped", "kept"):
        explained = get(env.node, f"explain/queue/{vhost}/{queue}")
        eq((explained["ok"], "exchange 'dlx' does not exist" in explained["text"]), (False, True))
    eq([env.http("GET", f"/api/health/checks/condition/{kind}")[0]
        for kind in ("queue_full", "no_majority", "unheard_of", "disc_slow")], [503, 200, 404, 404])
    eq(problems(env.node, user=env.user(vhost=env.vhost(), tags=["management"]), password="pw"), {})
    channel.exchange("dlx", "fanout")
    channel.bind("paused", "dlx")
    channel.delete("full")
    env.ctl("resume_queue", "-p", vhost, "paused")
    until(lambda: not problems(env.node, f"problems/{vhost}"), "their end")


@case(**OURS)
def test_dead_letters_whose_key_matches_no_binding_are_a_problem(env):
    vhost = env.vhost()
    channel = env.ch(vhost=vhost)
    channel.confirm()
    channel.exchange("dlx", "direct")
    channel.declare("dead")
    channel.bind("dead", "dlx", "right")
    # A queue has its dead letter routing key, its binding, and the key of its message.
    for name, (fixed, binding, key) in {
            "fixed": ("wrong", None, "fixed"), "named": (None, None, "named"),
            "bound": (None, ("amq.direct", "wrong"), "wrong"), "right": (None, None, "right"),
            "fixed_right": ("right", None, "fixed_right"), "pattern": (None, ("amq.topic", "*"), "right"),
            "bound_right": (None, ("amq.direct", "right"), "right")}.items():
        channel.declare(name, {"x-message-ttl": 0, "x-dead-letter-exchange": "dlx",
                               **({"x-dead-letter-routing-key": fixed} if fixed else {})})
        if binding:
            channel.bind(name, *binding)
        channel.publish_confirmed(binding[0] if binding else "", key)
    until_count(channel, "dead", 4)
    until(lambda: problems(env.node, f"problems/{vhost}") == {
        "dead_letters_dropped": ["bound", "fixed", "named"]}, "the problems")
    channel.bind("dead", "dlx", "wrong")
    eq(problems(env.node, f"problems/{vhost}"), {"dead_letters_dropped": ["named"]})


@case(**OURS)
def test_problems_are_counted_beyond_their_examples(env):
    vhost = env.vhost()
    channel = env.ch(vhost=vhost)
    for _ in range(25):
        channel.declare("", {"x-max-length": 0, "x-overflow": "reject-publish"}, exclusive=True)
    eq([(row["count"], len(row["examples"])) for row in get(env.node, f"problems/{vhost}")
        if not row["kind"].startswith("certificate_")], [(25, 20)])


def two_members(env):
    config = "stream.listeners.tcp.1 = {}\nstomp.listeners.tcp.1 = {}\n" + nodes.timers.steady_conf("")
    pair = [make(env, config.format(nodes.free_port(), nodes.free_port()),
                 ("rabbitmq_stream", "rabbitmq_stomp", "rabbitmq_shovel")) for _ in range(2)]
    for node in pair:
        node.start()
    for words in (["stop_app"], ["join_cluster", pair[0].name], ["start_app"]):
        pair[1].ctl(*words)
    return pair


def read_with_each_protocol(env, node):
    """The readers stop with 1, 2, 3 and 4 messages of the stream left."""
    channel = env.ch(port=node.port)
    channel.qos(1)
    channel.consume("s", arguments={"x-stream-offset": 4})
    stomp = stomp_wire.Client(transports.connect(node, "stomp", "tcp"))
    stomp.connect(login="guest", passcode="guest")
    stomp.send("SUBSCRIBE", {"destination": "/amq/queue/s", "id": "s", "ack": "client", "prefetch-count": 1,
                             "x-stream-offset": "offset=3"})
    amqp10 = amqp10_wire.connect(env, node)
    amqp10.start()
    link = amqp10.receiver("/queues/s", 2, {"filter": {"rabbitmq:stream-offset-spec": "first"}})
    for _ in range(2):
        amqp10.settle(amqp10.receive(link))
    stream = stream_wire.Client(transports.connect(node, "stream", "tcp"))
    eq([stream.open(), stream.subscribe(1, "s", credit=1)], [1, 1])
    stream.store_offset("early", "s", 1)
    stream.store_offset("beyond", "s", 99)
    env.undo(stomp.shut)
    env.undo(stream.shut)


@case("own", **OURS)
def test_each_member_reports_the_lag_and_the_problems_of_the_cluster(env):
    pair = two_members(env)
    channel = env.ch(port=pair[0].port)
    channel.confirm()
    channel.declare("s", STREAM | {"x-queue-leader-locator": "client-local"}, durable=True)
    eq(get(pair[0], "queues/%2F/s/offsets"), {"first_offset": None, "last_offset": None, "next_offset": 0})
    for _ in range(5):
        channel.publish_confirmed("", "s")
    channel.declare("q", {"x-message-ttl": 0, "x-dead-letter-exchange": "dlx"}, durable=True)
    channel.publish_confirmed("", "q")
    uri = f"amqp://guest:guest@127.0.0.1:{pair[0].port}/missing"
    pair[0].http("PUT", "/api/parameters/shovel/%2F/lost",
                 {"value": {"src-uri": uri, "src-queue": "a", "dest-uri": uri, "dest-queue": "b"}})
    for node in pair:
        read_with_each_protocol(env, node)

    def lags(node, what):
        return [row["lag"] for row in get(node, f"queues/%2F/s/{what}?sort=lag")]

    for node in pair:
        eq(get(node, "queues/%2F/s/offsets"), {"first_offset": 0, "last_offset": 4, "next_offset": 5})
        until(lambda: lags(node, "readers") == [1, 1, 2, 2, 3, 3, 4, 4], "the lag of the readers")
        until(lambda: lags(node, "stored-offsets") == [0, 3], "the lag of the stored offsets")
        until(lambda: problems(node) == {"dead_letters_dropped": ["q"], "shovel_terminated": ["lost"]})
        eq([node.http("GET", f"/api/queues/%2F/{name}/offsets")[0] for name in "qx"], [400, 404])


@case("own", **OURS)
def test_default_settings_follow_the_level_and_commands(env):
    node = make(env, "warren.compat_level = 4.3\n", ())
    node.start()
    channel = env.ch(port=node.port)
    for name, arguments in {"c": {}, "q": QUORUM, "u": QUORUM | {"x-delivery-limit": -1},
                            "s": STREAM | {"x-max-age": "1D"}}.items():
        channel.declare(name, arguments, durable=True)
    eq([setting(node, f"%2F/{name}", "delivery-limit") for name in "qu"],
       [[20, "default"], [None, "argument"]])
    eq([setting(node, f"%2F/{name}", "consumer-timeout")[0] for name in "cq"], [None, 1_800_000])
    node.ctl("set_stream_retention_policy", "s", "2h", tool="rabbitmq-streams")
    eq(setting(node, "%2F/s", "max-age"), ["2h", "command", "argument"])
    node.ctl("set_policy", "five", "^q$", '{"replicas": 5}')
    until(lambda: setting(node, "%2F/q", "replicas") == [5, "policy"], "the new number of copies")


@case(**OURS)
def test_the_sums_of_a_virtual_host_follow_each_change_at_once(env):
    vhost = env.vhost()
    channel = env.ch(vhost=vhost)

    def sums():
        alone = get(env.node, f"vhosts/{vhost}")
        listed = next(row for row in get(env.node, "vhosts") if row["name"] == vhost)
        counts = [(row["messages_ready"], row["messages_unacknowledged"]) for row in (alone, listed)]
        eq(*counts)
        return counts[0]

    channel.confirm()
    for name, arguments in (("q", {}), ("s", STREAM)):
        channel.declare(name, arguments, durable=True)
        channel.publish_confirmed("", name)
    eq(sums(), (2, 0))
    channel.get("q")
    eq(sums(), (1, 1))
    channel.publish_confirmed("", "s")
    eq(sums(), (2, 1))
    channel.delete("s")
    eq(sums(), (0, 1))
