"""A value that AMQP, the API or the tools accept can be listed, exported and imported by the others."""

import json

from amqp_wire import Typed
from harness import case, eq, has

OURS = "the limits are our own"


def nested(levels):
    value = "leaf"
    for _ in range(levels):
        value = {"t": value}
    return value


def part_of(document, vhost):
    """The objects of one virtual host, without those of the tests that run beside this one."""
    kinds = ("queues", "exchanges", "bindings", "policies", "parameters")
    return {"vhosts": [row for row in document["vhosts"] if row["name"] == vhost],
            **{kind: [row for row in document[kind] if row["vhost"] == vhost] for kind in kinds}}


def exported(env, vhost):
    return part_of(env.http("GET", "/api/definitions")[1], vhost)


@case(oracle=False, reason=OURS)
def test_the_deepest_arguments_pass_every_entry_point(env):
    vhost, deep = env.vhost(), {"deep": nested(64)}
    ch = env.ch(vhost=vhost)
    ch.declare("q", deep, durable=True)
    ch.exchange("x", "headers", deep, durable=True)
    ch.bind("q", "x", arguments=deep)
    for command in ("list_queues", "list_exchanges", "list_bindings"):
        has(env.ctl(command, "-p", vhost, "arguments").out, "leaf")
    eq(env.http("GET", f"/api/queues/{vhost}/q")[1]["arguments"], deep)
    eq(env.http("PUT", f"/api/queues/{vhost}/over-http", {"arguments": deep})[0], 201)
    eq(env.http("PUT", f"/api/queues/{vhost}/deeper", {"arguments": {"deep": nested(65)}})[0], 400)
    document = exported(env, vhost)
    eq(part_of(json.loads(env.ctl("export_definitions", "-").out), vhost), document)
    for load in (lambda: env.ctl("import_definitions", stdin=json.dumps(document)),
                 lambda: env.http("POST", "/api/definitions", document)):
        env.ctl("delete_vhost", vhost)
        load()
        eq(exported(env, vhost), document)


@case(oracle=False, reason=OURS)
def test_the_deepest_header_passes_the_api(env):
    vhost = env.vhost()
    env.ch(vhost=vhost).declare("q")

    def publish(levels):
        return env.http("POST", f"/api/exchanges/{vhost}/amq.default/publish",
                        {"routing_key": "q", "payload": "x", "payload_encoding": "string",
                         "properties": {"priority": "3", "headers": {"deep": nested(levels)}}})[0]
    eq((publish(64), publish(65)), (200, 400))
    got = env.http("POST", f"/api/queues/{vhost}/q/get", {"count": 2, "ackmode": "ack_requeue_false",
                                                          "encoding": "auto"})[1]
    eq([row["properties"] for row in got], [{"priority": 3, "headers": {"deep": nested(64)}}])


@case(oracle=False, reason="3.10 makes the binding a second time")
def test_an_import_does_not_repeat_a_binding_of_a_client(env):
    vhost = env.vhost()
    ch = env.ch(vhost=vhost)
    ch.declare("q", durable=True)
    ch.bind("q", "amq.headers", arguments={"size": Typed("I", 5), "colour": "red"})
    document = exported(env, vhost)
    eq(env.http("POST", "/api/definitions", document)[0], 204)
    eq(exported(env, vhost), document)


@case(oracle=False, reason="default queue types are 3.11")
def test_a_queue_keeps_its_type_when_the_default_changed(env):
    vhost = env.vhost()
    env.ch(vhost=vhost).declare("q", durable=True)
    env.ctl("update_vhost_metadata", vhost, "--default-queue-type", "quorum")
    eq(env.ctl("update_vhost_metadata", vhost, "--default-queue-type", "nonsense", check=False).rc != 0, True)
    document = exported(env, vhost)
    env.ctl("delete_vhost", vhost)
    eq(env.http("POST", "/api/definitions", document)[0], 204)
    eq(env.queue_row("q", "type", vhost=vhost)["type"], "classic")


@case(oracle=False, reason="3.10 takes only some of these forms")
def test_numbers_as_text_and_lists_for_empty_objects(env):
    vhost = env.vhost()
    eq(env.http("PUT", f"/api/queues/{vhost}/q", [])[0], 201)
    for name, value, kept in (("max-queues", "7", 7), ("max-connections", 2 ** 64 - 1, 2 ** 63 - 1)):
        eq(env.http("PUT", f"/api/vhost-limits/{vhost}/{name}", {"value": value})[0], 204)
        eq(env.http("GET", f"/api/vhost-limits/{vhost}")[1][0]["value"][name], kept)
    eq(env.http("PUT", f"/api/vhost-limits/{vhost}/max-queues", {"value": "7x"})[0], 400)
    policy = {"pattern": "^x$", "definition": {"max-length": 1}}
    eq(env.http("PUT", f"/api/policies/{vhost}/a", {**policy, "priority": "4"})[0], 201)
    eq(env.http("POST", f"/api/definitions/{vhost}", {
        "policies": [{**policy, "name": "b", "priority": "5"}], "bindings": {},
        "queues": [{"name": "module", "durable": "true", "type": "rabbit_quorum_queue", "arguments": []},
                   {"name": "undefined", "arguments": {"x-queue-type": "undefined"}}]})[0], 204)
    document = exported(env, vhost)
    eq([row["priority"] for row in document["policies"]], [4, 5])
    eq({row["name"]: row["arguments"] for row in document["queues"]},
       {"q": {}, "module": {"x-queue-type": "quorum"}, "undefined": {}})
