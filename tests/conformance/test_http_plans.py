"""A request says with `dry_run=plan` what it would do, and acts with `plan=ID` only while that holds."""

from harness import case, count, eq, has, until_count

OURS = dict(oracle=False, reason="RabbitMQ has no plans")
ALL = {"configure": ".*", "write": ".*", "read": ".*"}


def with_query(path, query):
    return f"{path}{'&' if '?' in path else '?'}{query}"


def plan_of(env, method, path, body=None):
    status, plan = env.http(method, with_query(path, "dry_run=plan"), body)
    eq(status, 200, f"{path}: {plan}")
    return plan


def act(env, plan_id, method, path, body=None):
    return env.http(method, with_query(path, f"plan={plan_id}"), body)[0]


def queue_with(env, messages):
    vhost = env.vhost()
    ch = env.ch(vhost=vhost)
    ch.declare("q", durable=True)
    fill(ch, messages, messages)
    return vhost, ch


def fill(ch, more, total):
    for _ in range(more):
        ch.publish("", "q")
    until_count(ch, "q", total)


@case(**OURS)
def test_a_plan_changes_nothing_and_is_refused_once_more_messages_would_be_lost(env):
    vhost, ch = queue_with(env, 1)
    queue = f"/api/queues/{vhost}/q"
    requests = (("DELETE", queue + "/contents"), ("DELETE", queue), ("DELETE", f"/api/vhosts/{vhost}"),
                ("DELETE", queue + "/messages", {"all": True}), ("POST", queue + "/send-back", {"all": True}))
    plans = [plan_of(env, *request) for request in requests]
    fill(ch, 1, 2)
    for plan, request in zip(plans, requests):
        eq((plan["counts"]["messages"], plan["destructive"]), (1, True), request[1])
        eq(act(env, plan["id"], *request), 409, request[1])
    eq(count(ch, "q"), 2)
    eq(act(env, plans[0]["open_id"], *requests[0]), 204)
    eq(count(ch, "q"), 0)
    eq(act(env, plans[1]["id"], *requests[1]), 204, "fewer messages than planned")


@case(**OURS)
def test_a_plan_holds_neither_for_another_request_nor_for_a_new_queue_of_the_name(env):
    vhost, ch = queue_with(env, 1)
    queue = f"/api/queues/{vhost}/q"
    purge, deletion = plan_of(env, "DELETE", queue + "/contents"), plan_of(env, "DELETE", queue)
    for wrong in ("", "x", purge["id"], purge["open_id"], deletion["id"] + ".9", deletion["id"][:-2],
                  deletion["id"][:-1] + "-1"):
        eq(act(env, wrong, "DELETE", queue), 409, wrong)
    eq(env.http("DELETE", queue + "?dry_run=plan&dry_run=false")[0], 200)
    eq(count(ch, "q"), 1)
    eq(env.http("DELETE", queue)[0], 204)
    ch.declare("q", durable=True)
    for old in (deletion["id"], deletion["open_id"]):
        eq(act(env, old, "DELETE", queue), 409)


@case(**OURS)
def test_a_route_without_a_plan_refuses_both_parameters(env):
    vhost, ch = queue_with(env, 1)
    body = {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}
    for query in ("dry_run=plan", "plan=x"):
        status, answer = env.http("POST", f"/api/queues/{vhost}/q/get?{query}", body)
        eq((status, answer["reason"]), (400, "this route has no plan; nothing was changed"))
    eq(count(ch, "q"), 1)


@case(**OURS)
def test_a_plan_to_create_does_not_replace_what_somebody_else_has_created_meanwhile(env):
    vhost = env.vhost()
    user = f"{vhost}-user"
    upstream = {"value": {"uri": "amqp://"}}
    for path, body, other in (
            (f"/api/users/{user}", {"password": "a", "tags": ""}, {"password": "b", "tags": ""}),
            (f"/api/permissions/{vhost}/{user}", ALL, ALL | {"read": ""}),
            (f"/api/topic-permissions/{vhost}/{user}", {"exchange": "e", "read": "a", "write": "a"},
             {"exchange": "e", "read": "b", "write": "b"}),
            (f"/api/user-limits/{user}/max-channels", {"value": 1}, {"value": 2}),
            (f"/api/vhost-limits/{vhost}/max-queues", {"value": 1}, {"value": 2}),
            (f"/api/parameters/federation-upstream/{vhost}/up", upstream, upstream),
            (f"/api/policies/{vhost}/p", {"pattern": "a", "definition": {"max-length": 1}},
             {"pattern": "b", "definition": {"max-length": 1}})):
        plan = plan_of(env, "PUT", path, body)
        eq(plan["effects"], [], path)
        eq(env.http("PUT", path, other)[0] < 300, True, path)
        eq(act(env, plan["id"], "PUT", path, body), 409, path)
        plan = plan_of(env, "PUT", path, body)
        eq(bool(plan["effects"]), True, path)
        eq(act(env, plan["id"], "PUT", path, body), 204, path)
    env.http("DELETE", f"/api/users/{user}")


@case(**OURS)
def test_the_plan_of_an_import_covers_the_whole_of_a_large_document(env):
    path = f"/api/definitions/{env.vhost()}"
    documents = [{"rabbit_version": "x" * 400_000, "queues": [{"name": "q", "durable": durable}]}
                 for durable in (True, False)]
    plan = plan_of(env, "POST", path, documents[0])
    eq(plan["preview"]["total"], 1)
    eq(act(env, plan["id"], "POST", path, documents[1]), 409)
    eq(act(env, plan["id"], "POST", path, documents[0]), 204)


@case(**OURS)
def test_the_plan_to_delete_an_exchange_counts_its_bindings(env):
    vhost, _ = queue_with(env, 0)
    exchange = f"/api/exchanges/{vhost}/e"
    env.http("PUT", exchange, {"type": "fanout"})
    plan = plan_of(env, "DELETE", exchange)
    eq((plan["counts"], plan["destructive"]), ({"bindings": 0}, False))
    env.http("POST", f"/api/bindings/{vhost}/e/e/q/q", {})
    env.http("POST", f"/api/bindings/{vhost}/e/amq.direct/e/e", {})
    eq(act(env, plan["id"], "DELETE", exchange), 409)
    eq(plan_of(env, "DELETE", exchange)["counts"], {"bindings": 2})


@case(**OURS)
def test_a_plan_tells_nothing_to_a_user_who_may_not_make_the_request(env):
    vhost, _ = queue_with(env, 1)
    user, queue = f"{vhost}-user", f"/api/queues/{vhost}/q"
    env.http("PUT", f"/api/users/{user}", {"password": "secret", "tags": "management"})
    env.http("PUT", f"/api/permissions/{vhost}/{user}", dict.fromkeys(ALL, ""))
    chosen = {"ids": [env.http("GET", queue + "/messages")[1]["messages"][0]["id"]]}
    has(plan_of(env, "DELETE", queue + "/messages", chosen)["effects"][0], "has the key 'q'")
    for path, body in ((queue, None), (queue + "/contents", None), (queue + "/messages", chosen),
                       (f"/api/exchanges/{vhost}/amq.topic", None), (f"/api/users/{user}", None),
                       (f"/api/mqtt/sessions/{vhost}/c", None),
                       (f"/api/mqtt/retained/{vhost}?filter=a", None)):
        status, _ = env.http("DELETE", with_query(path, "dry_run=plan"), body, user=user, password="secret")
        eq(status, 401, path)
    env.http("DELETE", f"/api/users/{user}")
