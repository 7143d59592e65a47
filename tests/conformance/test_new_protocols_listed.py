"""Clients of AMQP 1.0 and the stream protocol appear in lists and events like all others."""

import socket

import amqp10_wire
import node as nodes
import stream_wire
from harness import case, eq, has, until, untyped
from test_rabbitmq4_names import WHY, make


@case("own", oracle=False, reason=WHY)
def test_lists_and_consumer_events(env):
    port = nodes.free_port()
    node = make(env, f"stream.listeners.tcp.1 = {port}\n", ("rabbitmq_stream", "rabbitmq_event_exchange"))
    node.start()
    channel = env.ch(port=node.port)
    channel.declare("events")
    channel.bind("events", "amq.rabbitmq.event", "consumer.*")

    amqp10_wire.connect(env, node).start()
    eq(node.ctl("list_amqp10_connections", "user", "container_id", "--silent").out.split(), ["guest", "raw"])
    has(node.ctl("listeners", tool="rabbitmq-diagnostics").out, "purpose: AMQP 0-9-1 and AMQP 1.0")

    until(lambda: node.http("GET", "/api/health/checks/protocol-listener/stream")[0] == 200, "the port")
    client = stream_wire.Client(socket.create_connection(("127.0.0.1", port)))
    env.undo(client.shut)
    eq([client.open(), client.create("s"), client.subscribe(7, "s"),
        client.code(stream_wire.UNSUBSCRIBE, b"\7")], [1, 1, 1, 1])
    for key in ("consumer.created", "consumer.deleted"):
        event = until(lambda: channel.get("events"), key)
        headers = untyped(event.headers)
        eq([event.routing_key, headers["queue"], headers["consumer_tag"]], [key, "s", "stream.subid-7"])
