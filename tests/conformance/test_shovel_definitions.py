"""Unusual definitions of shovels that RabbitMQ 4.2.5 runs."""

from harness import case, eq, has, until
from test_shovels import Shovels
from test_shovels_amqp10 import ends

OURS = {"oracle": False, "reason": "3.10 has neither protected nor local shovels"}


@case(**OURS)
def test_an_internal_shovel_runs_and_is_deleted_only_by_force(env):
    shovels = Shovels(env)
    shovels.fill("a", range(3))
    value = {"src-uri": shovels.here, "dest-uri": shovels.here, "src-queue": "a", "dest-queue": "b",
             "internal": True, "internal_owner": {"virtual_host": "/", "kind": "queue", "name": "a"}}
    for name in ("s", "t"):
        eq(env.http("PUT", f"{shovels.path}/{name}", {"value": value})[0], 201)
    shovels.arrived("b", 3)
    eq(env.http("DELETE", f"/api/shovels/vhost/{shovels.vhost}/s")[0], 405)
    refused = env.node.ctl("delete_shovel", "-p", shovels.vhost, "s", check=False)
    has(refused.err, "Cannot delete protected shovel 's'")
    eq(refused.rc, 69)
    env.node.ctl("delete_shovel", "-p", shovels.vhost, "s", "--force")
    eq(env.http("DELETE", f"{shovels.path}/t")[0], 204)
    eq(env.http("GET", shovels.path)[1], [])


@case(**OURS)
def test_a_shovel_runs_and_names_the_parts_that_it_ignores(env):
    shovels = Shovels(env)
    terms = ends(shovels, "local", "amqp10")
    terms["dest_uri"] += "?sasl=other"
    shovels.fill("a", range(3))
    # The node's port has no TLS, so a connection to it would fail.
    shovels.start("s", **terms, src_uri=f"amqps://127.0.0.1:{env.node.port}/{shovels.vhost}",
                  dest_properties={"colour": "red"})
    shovels.arrived("b", 3)
    for part in ("the host of src-uri", "the option sasl of dest-uri", "'colour' in dest-properties"):
        has(shovels.runs("s")["warning"], f"ignores {part}")


@case(oracle=4)
def test_an_end_with_a_queue_ignores_a_routing_key_that_is_too_long(env):
    shovels = Shovels(env)
    shovels.fill("a", range(3))
    shovels.start("s", src_queue="a", src_exchange_key="k" * 300, dest_queue="b", dest_exchange_key="k" * 300,
                  dest_add_forward_headers=True)
    shovels.arrived("b", 3)


@case(**OURS)
def test_a_shovel_from_a_queue_to_itself_is_refused_and_an_imported_one_does_not_run(env):
    shovels = Shovels(env)
    source = {"src-uri": shovels.here, "dest-uri": shovels.here, "src-queue": "a"}
    for end in ({"dest-queue": "a"}, {"dest-exchange": "", "dest-exchange-key": "a"},
                {"dest-queue": "a", "dest-protocol": "local", "dest-uri": [f"amqp://host/{shovels.vhost}"]}):
        status, answer = env.http("PUT", f"{shovels.path}/s", {"value": {**source, **end}})
        eq((status, "the same queue" in answer["reason"]), (400, True), str(answer))
    stored = {"component": "shovel", "vhost": shovels.vhost, "name": "s",
              "value": {**source, "dest-queue": "a"}}
    eq(env.http("POST", "/api/definitions", {"parameters": [stored]})[0] // 100, 2)
    until(lambda: "the same queue" in str(env.http("GET", f"/api/shovels/{shovels.vhost}")[1]), "its reason")


@case(**OURS)
def test_the_tool_gives_the_heading_of_a_refused_definition_once(env):
    refused = env.node.ctl("set_parameter", "shovel", "s", '{"src-uri": "amqp://"}', check=False)
    has(refused.err, "Error:\nValidation failed\n\nMust specify 'src-exchange' or 'src-queue'")
