"""The HTTP API deletes and purges queues of each type, and honours the conditions of a deletion."""

from harness import case, eq


@case(node="own", oracle=False, reason="RabbitMQ refuses if-empty and if-unused for quorum queues")
def test_http_deletes_and_purges_with_conditions(env):
    node = env.suite.nodes.make("http-delete", plugins=("rabbitmq_management",)).start()
    for kind in ("classic", "quorum"):
        path = f"/api/queues/%2F/{kind}"
        eq(node.http("PUT", path, {"durable": True, "arguments": {"x-queue-type": kind}})[0], 201)
        eq(node.http("POST", "/api/exchanges/%2F/amq.default/publish", {
            "routing_key": kind, "payload": "body", "payload_encoding": "string", "properties": {}}),
           (200, {"routed": True}))
        status, answer = node.http("DELETE", path + "?if-empty=true")
        eq((status, answer["reason"]), (400, f"queue '{kind}' in vhost '/' not empty"))
        eq(node.http("DELETE", path + "/contents")[0], 204)
        eq(node.http("DELETE", path + "?if-empty=true&if-unused=true")[0], 204)
        eq(node.http("DELETE", path)[0], 404)
        eq(node.http("DELETE", path + "/contents")[0], 404)
    node.stop()
