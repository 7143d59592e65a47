"""A message that is published over HTTP takes the same way as one of an AMQP client."""

from harness import case, eq


@case(node="own", oracle=False, reason="message_interceptors.* are 4.x")
def test_http_publish_has_interceptors_firehose_and_confirm_classes(env):
    node = env.suite.nodes.make("http-publish", plugins=("rabbitmq_management",), config=(
        "message_interceptors.incoming.set_header_routing_node.overwrite = true\n")).start()

    def publish(key, **headers):
        return node.http("POST", "/api/exchanges/%2F/amq.default/publish", {
            "routing_key": key, "payload": "body", "payload_encoding": "string",
            "properties": {"headers": headers}})

    ch = env.ch(port=node.port)
    q, copies = ch.declare(exclusive=True).queue, ch.declare(exclusive=True).queue
    ch.call("queue.bind", queue=copies, exchange="amq.rabbitmq.trace", routing_key="publish.#")
    eq(node.http("PUT", "/api/vhosts/%2F", {"tracing": True})[0], 204)
    eq(publish(q, **{"x-confirm-after": "all-disc"}), (200, {"routed": True}))
    eq(ch.get(q, no_ack=True).headers["x-routed-by"], node.name)
    copy = ch.get(copies, no_ack=True).headers
    eq((copy["connection"], copy["user"], copy["routed_queues"]), ("http", "guest", [q]))

    status, answer = publish(q, **{"x-confirm-after": "soon"})
    assert status == 400 and "invalid x-confirm-after" in answer["reason"], answer
    status, answer = publish("k" * 256)
    eq((status, answer["reason"]), (400, "the routing key is longer than 255 bytes"))
    eq(publish("nobody"), (200, {"routed": False}))
    eq(ch.get(q, no_ack=True), None)
    node.stop()
