"""Policies and definitions of RabbitMQ 4, the deduplication plugin's forms, and LavinMQ's arguments."""

from harness import await_log, bodies, case, closes_channel, count, drain, eq, has, until, until_count
from test_entry_points import exported, nested

NEWER = dict(oracle=False, reason="RabbitMQ 3.10 without plugins has none of this")
KEY = "x-deduplication-header"
HOUR = 3_600_000


def _bound(env, kind, arguments, vhost=None):
    """A channel in confirm mode, with an exchange 'x' that leads to a queue 'q' by the key 'k'."""
    ch = env.ch(vhost=vhost or env.vhost())
    ch.exchange("x", kind, arguments, durable=True)
    ch.declare("q", durable=True)
    ch.bind("q", "x", "k")
    ch.confirm()
    return ch


def _send(ch, body, headers, exchange="x", key="k"):
    ch.publish_confirmed(exchange, key, body, {"headers": headers, "delivery_mode": 2})


def _until_body(ch, last):
    """The bodies that reach 'q', up to this one. An exchange passes its messages on in their order."""
    got = []
    until(lambda: got.extend(bodies(drain(ch, "q"))) or last in got, f"message {last}", 60)
    return got


@case(table={"text": ("x-message-deduplication", {"x-cache-size": "5000", "x-cache-ttl": "600000"}, KEY),
             "large": ("x-message-deduplication", {"x-cache-size": 10 ** 9, "x-cache-ttl": 2 ** 62}, KEY),
             "argument": ("direct", {"x-message-deduplication": True}, KEY),
             "header": ("topic", {"x-message-deduplication": True, KEY: "id"}, "id")}, **NEWER)
def test_every_form_of_a_deduplicating_exchange(env, row):
    kind, arguments, header = row
    ch = _bound(env, kind, arguments)
    _send(ch, "first", {header: "a", "x-delay": HOUR})
    eq(_until_body(ch, "first"), ["first"], "such an exchange does not delay")
    _send(ch, "again", {header: "a"})
    _send(ch, "last", {header: "b"})
    eq(_until_body(ch, "last"), ["last"])


@case(table={"size": {"x-message-deduplication": True, "x-cache-size": "many"},
             "ttl": {"x-message-deduplication": True, "x-cache-ttl": 0},
             "header": {"x-message-deduplication": True, KEY: 5},
             "switch": {"x-delayed-exchange": 1}}, **NEWER)
def test_an_invalid_argument_of_an_exchange_is_refused(env, arguments):
    with closes_channel(406, "PRECONDITION_FAILED - Invalid argument, 'x-"):
        env.ch().exchange(env.name("x"), "direct", arguments)


@case(**NEWER)
def test_an_argument_makes_an_exchange_delay(env):
    vhost = env.vhost()
    ch = _bound(env, "direct", {"x-delayed-exchange": True}, vhost)
    _send(ch, "late", {"x-delay": HOUR})
    _send(ch, "elsewhere", {"x-delay": 1}, key="other")
    _send(ch, "soon", {"x-delay": 1})
    eq(_until_body(ch, "soon"), ["soon"])
    until(lambda: env.http("GET", f"/api/exchanges/{vhost}/x")[1].get("messages_delayed") == 1, "the count")
    ch.exchange("x", "x-delayed-message", {"x-delayed-type": "direct"}, durable=True)
    ch.exchange("plain", "direct")
    with closes_channel(406, "PRECONDITION_FAILED - inequivalent arg 'x-delayed-exchange'"):
        ch.exchange("plain", "direct", {"x-delayed-exchange": True})


@case(**NEWER)
def test_an_export_of_lavinmq(env):
    vhost = env.vhost()
    exchange = {"name": "x", "type": "x-delayed-exchange", "arguments": {"x-delayed-type": "direct"}}
    eq(env.http("POST", f"/api/definitions/{vhost}", {"exchanges": [exchange]})[0], 204)
    ch = _bound(env, "direct", {"x-delayed-exchange": True}, vhost)
    _send(ch, "late", {"x-delay": HOUR})
    _send(ch, "soon", {"x-delay": 1})
    eq(_until_body(ch, "soon"), ["soon"])


@case(**NEWER)
def test_the_field_delayed_of_lavinmqs_api(env):
    vhost = env.vhost()
    eq(env.http("PUT", f"/api/exchanges/{vhost}/x", {"type": "direct", "delayed": True})[0], 201)
    ch = _bound(env, "x-delayed-message", {"x-delayed-type": "direct"}, vhost)
    _send(ch, "late", {"x-delay": HOUR})
    _send(ch, "soon", {"x-delay": 1})
    eq(_until_body(ch, "soon"), ["soon"])


@case(**NEWER)
def test_the_switch_of_a_queue_may_be_text(env):
    ch = env.ch(vhost=env.vhost())
    ch.confirm()
    for word, kept in (("true", 1), ("false", 2)):
        ch.declare(word, {"x-message-deduplication": word}, durable=True)
        for _ in range(2):
            _send(ch, "m", {KEY: "a"}, "", word)
        eq(count(ch, word), kept)


@case(node="own", **NEWER)
def test_delay_and_deduplication_together_across_a_restart(env):
    env.node = env.suite.nodes.make(env.name("both")).start()
    env.undo(env.node.stop)
    both = {"x-delayed-exchange": True, "x-message-deduplication": True, "x-cache-size": 2, KEY: "id"}
    ch = _bound(env, "direct", both, "/")
    _send(ch, "late", {"id": "a", "x-delay": HOUR})
    _send(ch, "now", {"id": "b"})
    for body in ("1", "2", "3"):
        _send(ch, body, {"x-delay": 1})  # without a key, these take no place in the cache
    eq(_until_body(ch, "3"), ["now", "1", "2", "3"])
    _send(ch, "logged", {"id": "c", "x-delay": HOUR})
    env.ctl("stop_app")
    env.ctl("start_app")
    ch = env.ch()
    ch.confirm()
    for body, key in (("again", "a"), ("again", "b"), ("last", "d")):
        _send(ch, body, {"id": key})
    eq([body for body in _until_body(ch, "last") if body not in ("now", "1", "2", "3")], ["last"])


@case(table={"classic": {}, "quorum": {"x-queue-type": "quorum"}}, **NEWER)
def test_a_policy_turns_deduplication_of_a_queue_on_and_off(env, arguments):
    vhost = env.vhost()
    ch = env.ch(vhost=vhost)
    ch.declare("q", {**arguments, KEY: "id"}, durable=True)
    ch.confirm()

    def send(*keys):
        for key in keys:
            _send(ch, key, {"id": key}, "", "q")
    send("a")
    for key in ("b", "c"):
        policy = env.policy("^q$", {"x-message-deduplication": True}, vhost)
        send("a", "b", "b")
        env.ctl("clear_policy", "-p", vhost, policy)
        send(key)
    env.policy("^q$", {"x-message-deduplication": True}, vhost)
    send("c", "d")
    eq(bodies(drain(ch, "q")), ["a", "b", "b", "c", "d"])


@case(**NEWER)
def test_a_policy_sets_the_cache_of_an_exchange(env):
    vhost = env.vhost()
    ch = _bound(env, "x-message-deduplication", {"x-cache-size": 100}, vhost)
    env.policy("^x$", {"x-cache-size": "1", "x-cache-persistence": "disk"}, vhost)
    for body, key in (("1", "a"), ("2", "b"), ("3", "a")):
        _send(ch, body, {KEY: key})
        eq(_until_body(ch, body), [body])
    env.policy("^x$", {"x-cache-ttl": 1}, vhost, priority=1)
    until(lambda: _send(ch, "4", {KEY: "c"}) or count(ch, "q") > 1, "a key that has expired", 60)


@case(**NEWER)
def test_the_leader_locator_suits_classic_queues(env):
    vhost = env.vhost()
    env.policy("^q$", {"queue-leader-locator": "balanced", "max-length": 1}, vhost,
               apply_to="classic_queues")
    ch = _bound(env, "direct", {}, vhost)
    for body in ("old", "new"):
        _send(ch, body, {})
    until_count(ch, "q", 1)


@case(**NEWER)
def test_a_policy_is_not_passed_over_in_silence(env):
    vhost = env.vhost()
    done = env.ctl("set_policy", "-p", vhost, "--apply-to", "classic_queues", "p", "^q$", '{"max-age":"1h"}')
    has(done.out + done.err, "it applies to no queue, because classic queues do not support max-age")
    env.ch(vhost=vhost).declare("q")
    line = f"policy 'p' in vhost '{vhost}' matches queue 'q' and is not applied"
    await_log(env.node, line)


@case(**NEWER)
def test_many_changes_reach_every_one_of_many_queues(env):
    vhost = env.vhost()
    queues = [{"name": f"q{n:03}", "durable": False} for n in range(150)]
    eq(env.http("POST", f"/api/definitions/{vhost}", {"queues": queues})[0], 204)
    ch = env.ch(vhost=vhost)
    ch.confirm()
    ends = ("q000", "q100", "q149")
    for queue in ends:
        _send(ch, "m", {}, "", queue)
    policies = [{"name": f"p{n}", "pattern": "^q", "priority": n, "definition": {"max-length": 9 - n}}
                for n in range(10)]
    eq(env.http("POST", f"/api/definitions/{vhost}", {"policies": policies})[0], 204)
    for queue in ends:
        until_count(ch, queue, 0, 60)


@case(**NEWER)
def test_an_export_of_rabbitmq_4_comes_back_whole(env):
    vhost = env.vhost()
    shared = {"pattern": "^nothing$", "priority": 0}
    policies = [{"vhost": vhost, "name": f"p{n}", "apply-to": "all", **shared, "definition": definition}
                for n, definition in enumerate((
                    {"max-age": "1h", "stream-filter-size-bytes": 32, "initial-cluster-size": 0},
                    {"queue-master-locator": "balanced"}, {"queue-leader-locator": "min-masters"}))]
    parameters = [{"vhost": vhost, "component": "operator_policy", "name": "version",
                   "value": {**shared, "apply-to": "classic_queues", "definition": {"queue-version": 2}}}]
    queues = [{"vhost": vhost, "name": "s", "durable": True, "auto_delete": False,
               "arguments": {"x-queue-type": "stream", "x-stream-filter-size-bytes": 32}}]
    document = {"policies": policies, "parameters": parameters, "queues": queues}
    eq(env.http("POST", "/api/definitions", {"rabbit_version": "4.2.5", **document}), (204, None))
    back = exported(env, vhost)
    eq({kind: back[kind] for kind in document}, document)


@case(oracle=False, reason="the limits are our own")
def test_a_parameter_is_no_deeper_than_an_export_can_carry(env):
    name = env.name("deep")
    path = "/api/global-parameters/" + name
    eq([env.http("PUT", path, {"value": nested(levels)})[0] for levels in (65, 64)], [400, 201])
    env.undo(lambda: env.http("DELETE", path))
    eq(env.http("GET", path)[1]["value"], nested(64))
    rows = env.http("GET", "/api/definitions")[1]["global_parameters"]
    eq([row["value"] for row in rows if row["name"] == name], [nested(64)])
