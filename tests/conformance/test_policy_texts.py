"""Numbers and switches that configuration tools send as texts in the keys that Warren adds."""

import json

from harness import case, closes_channel, eq, has

OURS = {"oracle": False, "reason": "RabbitMQ does not have these keys"}
GIVEN = {"max-unacked": "1", "max-delivery-rate": "500.5", "protected": "true", "replicas": "1"}
OBEYED = {"max-unacked": 1, "max-delivery-rate": 500.5, "protected": True, "replicas": 1}


def by_tool(env, vhost, kind):
    command = "set_policy" if kind == "policies" else "set_operator_policy"
    env.ctl(command, "-p", vhost, "--apply-to", "queues", "own", "^jobs$", json.dumps(GIVEN))


def by_http(env, vhost, kind):
    body = {"pattern": "^jobs$", "apply-to": "queues", "definition": GIVEN}
    eq(env.http("PUT", f"/api/{kind}/{vhost}/own", body)[0], 201)


def by_import(env, vhost, kind):
    body = {"pattern": "^jobs$", "apply-to": "queues", "definition": GIVEN, "priority": 0}
    row = {"vhost": vhost, "name": "own"}
    document = ({"policies": [{**row, **body}]} if kind == "policies" else
                {"parameters": [{**row, "component": "operator_policy", "value": body}]})
    status, answer = env.http("POST", "/api/definitions", document)
    assert status < 300, answer


@case(**OURS, table={f"{enter.__name__}_{kind.replace('-', '_')}": (enter, kind)
                     for enter in (by_tool, by_http, by_import)
                     for kind in ("policies", "operator-policies")})
def test_texts_in_a_policy_are_obeyed_and_listed_as_given(env, how):
    enter, kind = how
    vhost = env.vhost()
    ch = env.ch(vhost=vhost)
    ch.declare("jobs", durable=True)
    enter(env, vhost, kind)
    eq(env.http("GET", f"/api/{kind}/{vhost}/own")[1]["definition"], GIVEN)
    has(json.dumps(env.http("GET", "/api/definitions")[1]), '"max-delivery-rate": "500.5"')
    shown = env.http("GET", f"/api/queues/{vhost}/jobs?allow_unknown_counts=true")[1]
    eq(shown["effective_policy_definition"], OBEYED)
    ch.confirm()
    for body in "ab":
        ch.publish_confirmed("", "jobs", body)
    ch.consume("jobs")
    ch.delivery()
    has(env.ctl("explain", "queue", "jobs", "-p", vhost, check=False).out, "max-unacked")
    with closes_channel(406, "PRECONDITION_FAILED - queue 'jobs'"):
        env.ch(vhost=vhost).call("queue.purge", queue="jobs")
    eq(env.http("DELETE", f"/api/{kind}/{vhost}/own")[0], 204)
