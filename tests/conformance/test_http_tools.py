"""The management API as programs and their libraries ask it: Terraform, rabbitmqadmin, scalers, scripts."""

import http.client
import json
import urllib.parse

from harness import case, eq, until, until_count
from node import HTTP_TIMEOUT
from test_http import KEY, ask


def answered(env, method, path, body):
    """(status, headers) of a request."""
    link = http.client.HTTPConnection("127.0.0.1", env.node.http_port, timeout=HTTP_TIMEOUT)
    link.request(method, path, json.dumps(body), {"authorization": KEY, "content-type": "application/json"})
    answer = link.getresponse()
    answer.read()
    link.close()
    return answer.status, dict(answer.getheaders())


def get_or_none(node, path):
    """The answer, once there is a good one."""
    try:
        status, answer = node.http("GET", path)
    except OSError:
        return None
    return answer if status == 200 else None


@case()
def test_the_target_may_be_a_whole_url(env):
    """So asks every program that uses the Go library rabbit-hole, such as the Terraform provider."""
    whole = f"http://127.0.0.1:{env.node.http_port}"
    eq(ask(env.node, "GET", whole + "/api/vhosts/%2F?columns=name"), (200, '{"name":"/"}'))
    path = whole + "/api/vhosts/" + env.name("v")
    eq([ask(env.node, method, path)[0] for method in ("PUT", "GET", "DELETE", "GET")], [201, 200, 204, 404])
    link = http.client.HTTPConnection("127.0.0.1", env.node.http_port, timeout=HTTP_TIMEOUT)
    link.request("GET", whole, headers={"authorization": KEY})
    eq(link.getresponse().status, 200)
    link.close()


@case()
def test_the_default_exchange_may_be_an_empty_name(env):
    """So does pyrabbit, which puts the name as it is into the path."""
    queue = env.name()
    env.ch().declare(queue)
    message = {"routing_key": queue, "properties": {}, "payload": "x", "payload_encoding": "string"}
    eq(env.http("POST", "/api/exchanges/%2F//publish", message), (200, {"routed": True}))
    implied = {"source": "", "vhost": "/", "destination": queue, "destination_type": "queue",
               "routing_key": queue, "arguments": {}, "properties_key": queue}
    eq(env.http("GET", f"/api/bindings/%2F/e//q/{queue}"), (200, [implied]))
    eq(implied in env.http("GET", "/api/exchanges/%2F//bindings/source")[1], True)


@case()
def test_feature_flags_over_http(env):
    rows = env.http("GET", "/api/feature-flags")[1]
    flags = {row["name"]: (row["state"], row["provided_by"]) for row in rows}
    eq(flags.get("quorum_queue"), ("enabled", "rabbit"), str(sorted(flags)))
    eq({"desc", "doc_url", "stability"} <= set(rows[0]), True, str(rows[0]))
    eq(env.http("PUT", "/api/feature-flags/quorum_queue/enable", {"name": "quorum_queue"})[0], 204)


@case()
def test_a_user_without_topic_permissions_is_not_found(env):
    """The Terraform provider takes an empty list for a fault and ends."""
    path = "/api/topic-permissions/%2F/" + env.user()
    eq([env.http(method, path)[0] for method in ("GET", "DELETE")], [404, 404])
    eq(env.http("PUT", path, {"exchange": "amq.topic", "write": "^a", "read": ".*"})[0], 201)
    eq([row["write"] for row in env.http("GET", path)[1]], ["^a"])
    eq([env.http(method, path)[0] for method in ("DELETE", "GET")], [204, 404])


@case(table={"number": {"password": 12345}, "null": {"password": None}, "tags": {"password": "x", "tags": 5},
             "both": {"password": "x", "password_hash": ""}, "hash": {"password_hash": None}})
def test_a_user_that_could_not_log_in_is_refused(env, fields):
    """Asked RabbitMQ 3.10.8: 500 for what is not text, 400 for the others."""
    path = "/api/users/" + env.name("u")
    status = env.http("PUT", path, {"tags": "management", **fields})[0]
    eq(status in ((400, 500) if env.oracle else (400,)), True, str(status))
    eq(env.http("GET", path)[0], 404)


@case(table={"upper": "^ORDERS", "lower": "orders", "class": "^[O]rders-.*"})
def test_patterns_of_lists_ignore_case(env, pattern):
    """KEDA's scaler finds its queues so: with all of these parameters, and the items of a page."""
    vhost = env.vhost()
    for queue in ("Orders-a", "orders-b", "other"):
        env.ch(vhost=vhost).declare(queue)
    query = urllib.parse.urlencode({"page": 1, "use_regex": "true", "pagination": "false", "name": pattern,
                                    "page_size": 100})
    page = until(lambda: env.http("GET", f"/api/queues/{vhost}?{query}")[1], "the page")
    eq(sorted(row["name"] for row in page["items"]), ["Orders-a", "orders-b"])
    eq((page["page_count"], page["filtered_count"], page["total_count"]), (1, 2, 3))


@case()
def test_exchange_types_with_plugins(env):
    for path in ("overview", "nodes"):
        answer = env.http("GET", f"/api/{path}")[1]
        rows = (answer[0] if path == "nodes" else answer)["exchange_types"]
        types = {row["name"]: row["description"] for row in rows}
        eq(types.get("x-consistent-hash"), "Consistent Hashing Exchange", f"{path}: {sorted(types)}")
        eq(all(types.values()), True, str(types))


@case()
def test_the_old_health_check_names_a_node(env):
    login = {"user": env.user(tags=("management",)), "password": "pw"}
    name = env.http("GET", "/api/overview")[1]["node"]
    eq(env.http("GET", "/api/healthchecks/node", **login), (200, {"status": "ok"}))
    eq(env.http("GET", f"/api/healthchecks/node/{name}", **login), (200, {"status": "ok"}))
    eq(env.http("GET", "/api/healthchecks/node/rabbit@nowhere", **login)[0], 404)


@case(table={"upper": "AMQP", "version": "amqp091", "long": "AMQP0.9.1"})
def test_protocols_by_all_their_names(env, name):
    eq(env.http("GET", f"/api/health/checks/protocol-listener/{name}"),
       (200, {"status": "ok", "protocol": "amqp"}))


@case()
def test_monitors_see_sums_of_all_but_objects_of_their_own(env):
    mine, other = env.vhost(), env.vhost()
    for vhost in (mine, other):
        env.ch(vhost=vhost).declare("q")
        env.http("PUT", f"/api/policies/{vhost}/p", {"pattern": "x", "definition": {"max-length": 1}})
    login = {"user": env.user(vhost=mine, tags=("monitoring",)), "password": "pw"}
    eq({other, mine} <= {row["name"] for row in env.http("GET", "/api/vhosts", **login)[1]}, True)
    for path in ("queues", "exchanges", "bindings", "policies"):
        rows = until(lambda: env.http("GET", f"/api/{path}", **login)[1], path)
        eq({row["vhost"] for row in rows}, {mine}, path)
        eq(env.http("GET", f"/api/{path}/{other}", **login)[0], 401, path)
    totals = [env.http("GET", "/api/overview", **who)[1]["object_totals"] for who in ({}, login)]
    eq(totals[1]["exchanges"] >= 14, True, str(totals))


@case()
def test_limits_as_tools_set_and_clear_them(env):
    vhost, user = env.vhost(), env.user(tags=("management",))
    path = f"/api/vhost-limits/{vhost}"
    eq(env.http("GET", path), (200, []))
    eq([env.http("DELETE", f"{path}/max-queues")[0] for _ in range(2)], [204, 204])
    eq(env.http("PUT", f"{path}/max-queues", {"value": 5})[0], 204)
    eq(env.http("GET", path), (200, [{"vhost": vhost, "value": {"max-queues": 5}}]))
    eq(env.http("PUT", f"/api/user-limits/{user}/max-channels", {"value": 5})[0], 204)
    eq(env.http("GET", f"/api/user-limits/{user}", user=user, password="pw"),
       (200, [{"user": user, "value": {"max-channels": 5}}]))
    eq(env.http("GET", "/api/user-limits/nobody")[0], 404)
    # RabbitMQ 4.2.5 also shows the limits of other users.
    eq(env.http("GET", f"/api/user-limits/{user}", user=env.user(tags=("policymaker",)), password="pw"),
       (200, [{"user": user, "value": {"max-channels": 5}}]))


@case(oracle=False, reason="Warren refuses parameters that it does not apply")
def test_a_get_that_would_hide_messages_takes_none(env):
    ch, queue = env.ch(), env.name()
    ch.declare(queue)
    for payload in (b"a", b"b"):
        ch.publish("", queue, payload)
    until_count(ch, queue, 2)
    path = f"/api/queues/%2F/{queue}/get"
    body = {"count": 2, "ackmode": "ack_requeue_false", "encoding": "auto"}
    for query in ("page=1&page_size=1", "page=9", "pagination=true&page_size=1", "name=x"):
        eq(env.http("POST", f"{path}?{query}", body)[0], 400, query)
    eq([(one["payload"], one["redelivered"]) for one in env.http("POST", path, body)[1]],
       [("a", False), ("b", False)])


@case()
def test_count_of_minus_one_gets_all(env):
    ch, queue = env.ch(), env.name()
    ch.declare(queue)
    for number in range(5):
        ch.publish("", queue, str(number).encode())
    until_count(ch, queue, 5)
    body = {"count": -1, "ackmode": "ack_requeue_false", "encoding": "auto"}
    eq([one["payload"] for one in env.http("POST", f"/api/queues/%2F/{queue}/get", body)[1]], list("01234"))


@case()
def test_where_a_new_binding_is(env):
    """The Terraform provider looks for the end of this header in the list of bindings."""
    queue = env.name()
    env.ch().declare(queue)
    path = f"/api/bindings/%2F/e/amq.topic/q/{queue}"
    for key in ("", "a.b"):
        status, headers = answered(env, "POST", path, {"routing_key": key})
        eq((status, headers["location"]), (201, f"{queue}/{key or '~'}"))
    status, headers = answered(env, "POST", path, {"routing_key": "", "arguments": {"x": 1}})
    keys = [row["properties_key"] for row in env.http("GET", path)[1]]
    eq(headers["location"].split("/")[-1] in keys, True, f"{headers['location']} in {keys}")


@case(oracle=False, reason="RabbitMQ hashes the arguments with a function of Erlang")
def test_the_key_of_a_binding_is_the_same_in_every_release(env):
    """Terraform keeps the key in its state."""
    queue = env.name()
    env.ch().declare(queue)
    path = f"/api/bindings/%2F/e/amq.topic/q/{queue}"
    env.http("POST", path, {"routing_key": "a", "arguments": {"x": "\u00e4"}})
    eq([row["properties_key"] for row in env.http("GET", path)[1]], ["a~6a67d6d48ade8b78"])


@case(oracle=False, reason="3.10 keeps the number, and no message has that key")
def test_a_routing_key_is_text(env):
    queue = env.name()
    env.ch().declare(queue)
    eq(env.http("POST", f"/api/bindings/%2F/e/amq.topic/q/{queue}", {"routing_key": 5})[0], 400)


@case()
def test_who_fails_to_log_in(env):
    eq(env.http("GET", "/api/whoami", password="wrong"),
       (401, {"error": "not_authorized", "reason": "Login failed"}))


@case(node="own")
def test_a_shovel_by_its_name(env):
    node = env.suite.nodes.make(env.name("shovel"), plugins=("rabbitmq_shovel_management",)).start()
    env.undo(node.stop)
    until(lambda: get_or_none(node, "/api/whoami"), "the API")
    value = {"src-uri": "amqp://", "src-queue": "a", "dest-uri": "amqp://", "dest-queue": "b"}
    eq(node.http("PUT", "/api/parameters/shovel/%2F/s", {"value": value})[0], 201)
    path = "/api/shovels/vhost/%2F/s"
    until(lambda: [row["name"] for row in get_or_none(node, path) or []] == ["s"], "the shovel", 30)
    eq([node.http(method, path)[0] for method in ("DELETE", "GET")], [204, 404])
    eq(node.http("GET", "/api/parameters/shovel"), (200, []))


@case()
def test_every_part_of_the_memory(env):
    """Typed clients refuse an answer in which one is missing."""
    name = env.http("GET", "/api/overview")[1]["node"]
    memory = env.http("GET", f"/api/nodes/{name}/memory")[1]["memory"]
    parts = {"connection_readers", "connection_channels", "queue_procs", "quorum_queue_procs", "plugins",
             "other_proc", "metrics", "mgmt_db", "mnesia", "binary", "msg_index", "code", "atom",
             "other_system", "allocated_unused", "reserved_unallocated"}
    eq({part for part in parts if not isinstance(memory.get(part), int)}, set())
    eq((memory["strategy"], set(memory["total"])), ("rss", {"rss", "allocated", "erlang"}))
    eq(set(env.http("GET", f"/api/nodes/{name}?memory=true")[1]["memory"]), set(memory))
    relative = env.http("GET", f"/api/nodes/{name}/memory/relative")[1]["memory"]
    eq((relative["total"], set(relative) - set(memory)), (100, set()))
    eq({part for part, size in relative.items() if not 0 <= size <= 100}, set())


@case(oracle=False, reason="only later releases name it")
def test_consumers_name_their_timeout(env):
    """rabbitmqadmin of RabbitMQ 4 lists no consumers without it."""
    ch, queue = env.ch(), env.name()
    ch.declare(queue, arguments={"x-consumer-timeout": 120000})
    ch.consume(queue)
    rows = env.http("GET", "/api/consumers/%2F")[1]
    eq([row["consumer_timeout"] for row in rows if row["queue"]["name"] == queue], [120000])


@case()
def test_messages_over_http_count(env):
    vhost = env.vhost()
    env.ch(vhost=vhost).declare("q")
    for key in ("q", "nowhere"):
        message = {"routing_key": key, "properties": {}, "payload": "x", "payload_encoding": "string"}
        path = f"/api/exchanges/{vhost}/amq.default/publish"
        eq(env.http("POST", path, message)[1], {"routed": key == "q"})
    body = {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}
    eq(len(env.http("POST", f"/api/queues/{vhost}/q/get", body)[1]), 1)

    def counted():
        of_vhost = env.http("GET", f"/api/vhosts/{vhost}")[1].get("message_stats", {})
        of_exchange = env.http("GET", f"/api/exchanges/{vhost}/amq.default")[1].get("message_stats", {})
        return [of_vhost.get("publish"), of_vhost.get("return_unroutable"), of_vhost.get("deliver_get"),
                of_exchange.get("publish_in")] == [2, 1, 1, 2]
    until(counted, "the counts", 20)


@case()
def test_bindings_by_their_routing_key(env):
    """So asks Ansible's rabbitmq_binding; rabbitmqadmin quotes properties_key once more."""
    queue = env.name()
    env.ch().declare(queue)
    path = f"/api/bindings/%2F/e/amq.topic/q/{queue}"
    for key in ("a.#", "*.x", "a b", "a/b", "\u00e9"):
        eq(answered(env, "POST", path, {"routing_key": key})[0], 201)
        for part in (urllib.parse.quote(key, safe=""), urllib.parse.quote(urllib.parse.quote_plus(key))):
            status, row = env.http("GET", f"{path}/{part}")
            eq((status, row.get("routing_key")), (200, key), part)
        eq(env.http("DELETE", f"{path}/{urllib.parse.quote(key, safe='')}")[0], 204, key)
    eq(env.http("GET", path), (200, []))
    for key in ("a+b", "a b"):
        env.http("POST", path, {"routing_key": key})
    eq([env.http("GET", f"{path}/{part}")[1]["routing_key"] for part in ("a%252Bb", "a+b")], ["a+b", "a b"])
