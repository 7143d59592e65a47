"""A route that changes something obeys `dry_run`, `if-empty` and `if-unused`, or refuses the request."""

from harness import case, count, eq, has, until_count

OURS = dict(oracle=False, reason="RabbitMQ ignores a flag that it does not know or cannot read")


def filled_queue(env):
    """Returns a virtual host whose queue `q` has a message, and a channel."""
    vhost = env.vhost()
    ch = env.ch(vhost=vhost)
    ch.declare("q", durable=True)
    ch.declare("other", durable=True)
    ch.publish("", "q")
    until_count(ch, "q", 1)
    return vhost, ch


@case(**OURS)
def test_a_route_without_a_dry_run_refuses_it_and_removes_nothing(env):
    vhost, ch = filled_queue(env)
    queue = f"/api/queues/{vhost}/q"
    for method, path, body in (
            ("DELETE", queue + "/messages", {"all": True}),
            ("POST", queue + "/move", {"all": True, "target": "other"}),
            ("POST", queue + "/get", {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}),
            ("PUT", f"/api/vhost-limits/{vhost}/max-queues", {"value": 0}),
            ("DELETE", queue + "/contents", {}), ("DELETE", queue, {}),
            ("DELETE", f"/api/vhosts/{vhost}", {})):
        for query, field in (("?dry_run=true", {}), ("", {"dry_run": True}), ("?dry-run", {})):
            status, answer = env.http(method, path + query, body | field)
            eq((status, answer["reason"]),
               (400, "this route does not support 'dry_run'; nothing was changed"), path)
    eq(count(ch, "q"), 1)
    eq(env.http("DELETE", queue + "/messages", {"all": True, "dry_run": False})[1]["removed"], 1)


@case(**OURS)
def test_an_import_obeys_or_refuses_each_spelling_of_a_dry_run(env):
    vhost = env.vhost()
    path, document = f"/api/definitions/{vhost}", {"queues": [{"name": "q"}]}
    for query, status in (("dry_run=True", 200), ("dry_run=1", 200), ("dry_run", 200), ("dry_run=yes", 400),
                          ("dry-run=true", 400), ("dry_run=true&dry_run=false", 400)):
        eq(env.http("POST", f"{path}?{query}", document)[0], status, query)
    has(env.http("POST", path, {**document, "dry_run": True})[1]["reason"], "does not belong in definitions")
    eq(env.http("GET", f"/api/queues/{vhost}/q")[0], 404)
    eq(env.http("POST", path + "?dry_run=False", document)[0], 204)
    eq(env.ch(vhost=vhost).declare("q", passive=True).queue, "q")


@case(**OURS)
def test_no_spelling_of_if_empty_deletes_a_queue_with_messages(env):
    vhost, ch = filled_queue(env)
    queue = f"/api/queues/{vhost}/q"
    for query, body, reason in (("if-empty=1", None, "not empty"), ("if-empty=True", None, "not empty"),
                                ("if-empty=yes", None, "must be true or false"),
                                ("if_empty=true", None, "only in the query"),
                                ("", {"if-empty": True}, "only in the query")):
        status, answer = env.http("DELETE", f"{queue}?{query}", body)
        eq(status, 400, query)
        has(answer["reason"], reason)
    eq(count(ch, "q"), 1)
    eq(env.http("DELETE", queue + "?if-empty=False")[0], 204)
