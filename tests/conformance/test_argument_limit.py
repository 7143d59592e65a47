"""A queue, an exchange, a binding and a consumer have at most 1,024 arguments, whoever creates them."""

import json

from harness import case, closes_channel, eq, has
from test_amqp10_management import Management

OURS = dict(oracle=False, reason="RabbitMQ does not have this limit")
MOST = {f"a{number}": number for number in range(1024)}
TOO_MANY = {**MOST, "more": 1}
REASON = "too many arguments: 1025 were given, and the limit is 1024"


@case(**OURS)
def test_amqp_091_refuses_too_many_arguments(env):
    vhost = env.vhost()
    for request in (lambda ch, given: ch.declare("q", given, durable=True),
                    lambda ch, given: ch.exchange("x", "headers", given),
                    lambda ch, given: ch.bind("q", "x", arguments=given),
                    lambda ch, given: ch.xbind("amq.fanout", "x", arguments=given),
                    lambda ch, given: ch.consume("q", arguments=given)):
        for _ in range(2):  # The object exists in the second round.
            with closes_channel(406, "PRECONDITION_FAILED - " + REASON):
                request(env.ch(vhost=vhost), TOO_MANY)
            request(env.ch(vhost=vhost), MOST)


@case(**OURS)
def test_nested_values_have_a_limit_too(env):
    ch = env.ch(vhost=env.vhost())
    most = {"list": [None] * 8189, "table": {"inner": [1, 2]}}
    ch.declare("q", most, durable=True)
    with closes_channel(406, "PRECONDITION_FAILED - too many values within the arguments: 8193 were given"):
        ch.declare("other", {**most, "more": [1]}, durable=True)


@case(**OURS)
def test_the_other_entry_points_refuse_too_many_arguments(env):
    vhost = env.vhost()
    env.ch(vhost=vhost).declare("full", MOST, durable=True)
    given, link = {"arguments": TOO_MANY}, Management(env, vhost)
    binding = {"source": "amq.headers", "destination": "full", **given}
    for method, path, body in (("PUT", f"queues/{vhost}/q", given), ("PUT", f"exchanges/{vhost}/x", given),
                               ("POST", f"bindings/{vhost}/e/amq.headers/q/full", given),
                               ("POST", f"queues/{vhost}/full/alter", {"set": {"more": 1}}),
                               ("POST", f"definitions/{vhost}", {"queues": [{"name": "q", **given}]}),
                               ("POST", f"definitions/{vhost}", {"bindings": [binding]}),
                               ("POST", f"definitions/{vhost}",
                                {"exchanges": [{"name": "x", "type": "direct", **given}]})):
        status, answer = env.http(method, f"/api/{path}", body)
        eq(status, 400, path)
        has(answer["reason"], REASON)
    has(link.ask(409, "PUT", "/queues/q", given), REASON)
    document = json.dumps({"queues": [{"vhost": vhost, "name": "q", **given}]})
    has(env.ctl("import_definitions", stdin=document, check=False).err, REASON)
    eq([env.http("GET", f"/api/{kind}/{vhost}/{name}")[0]
        for kind, name in (("queues", "q"), ("exchanges", "x"))], [404, 404])


@case(node="own", **OURS)
def test_a_node_with_stored_data_starts_with_definitions_beyond_the_limit(env):
    node = env.suite.nodes.make("arguments")
    node.start()
    node.stop()
    given = {"vhost": "/", "arguments": TOO_MANY}
    path = node.folder / "defs.json"
    path.write_text(json.dumps({"queues": [{"name": "q", **given}],
                                "bindings": [{"source": "amq.headers", "destination": "q", **given}]}))
    node.config_path.write_text(f"load_definitions = {path}\n")
    for _ in range(2):  # The queue and its binding are stored in the second round.
        node.start()
        node.ctl("await_startup")
        rows = json.loads(node.ctl("--silent", "--formatter", "json", "list_queues", "name").out)
        eq([row["name"] for row in rows], ["q"])
        node.stop()
