"""A user needs the permissions for what the broker later does for that user: in a shovel, or with a will."""

import socket

from auth_server import WebService
from harness import await_log, case, closes_channel, eq, has, until
from mqtt_site import Site
from mqtt_wire import Client
from node import free_port

OURS = dict(oracle=False, reason="RabbitMQ does not check these permissions")


@case(**OURS)
def test_a_shovel_without_a_login_needs_the_permissions_of_its_author(env):
    site = Site(env)
    user, here = site.user(), f"amqp:///{site.vhost}"
    site.put(f"users/{user}", {"password": "pw", "tags": "policymaker"})
    site.put(f"permissions/{site.vhost}/{user}",
             {"configure": "^own-", "write": r"^(own-|amq\.default$)", "read": "^(own-|shared$)"})
    site.put(f"queues/{site.vhost}/shared", {"durable": True})
    path = f"/api/parameters/shovel/{site.vhost}/s"
    env.undo(lambda: env.http("DELETE", path))
    source, to = {"src-queue": "own-a"}, {"dest-queue": "own-b"}

    def put(value):
        return env.http("PUT", path, {"value": {"src-uri": here, "dest-uri": here, **value}}, user, "pw")

    for value, why in (
            ({"src-queue": "payroll", **to}, "read access to queue 'payroll'"),
            ({"src-queue": "payroll", "src-uri": f"amqp://guest@/{site.vhost}", **to}, "queue 'payroll'"),
            ({"src-exchange": "amq.topic", "src-exchange-key": "#", **to}, "read access to exchange"),
            ({**source, "dest-exchange": "amq.direct"}, "write access to exchange 'amq.direct'"),
            ({**source, "dest-queue": "other"}, "configure access to queue 'other'"),
            ({**source, **to, "dest-queue-args": {"x-dead-letter-exchange": "amq.direct"}}, "'amq.direct'"),
            ({**source, **to, "dest-publish-properties": {"user_id": "guest"}}, "user_id"),
            (source, "every exchange")):
        status, answer = put(value)
        eq(status, 400, value)
        has(answer["reason"], why)
    eq(put({"src-queue": "shared", **to})[0], 201)
    eq(put({"src-queue": "payroll", "src-uri": f"amqp://guest:guest@/{site.vhost}", **to})[0], 204)


@case(node="own", **OURS)
def test_a_remote_backend_is_asked_about_forwarding_and_delayed_wills(env):
    def answer(request):
        key = request.fields.get("routing_key", "own.")
        if key == "own.revoked":
            # The questions at CONNECT and at the end of the connection are granted.
            return "allow" if sum(one.fields == request.fields for one in service.asked) <= 2 else "deny"
        return "allow" if key.startswith("own.") else "deny"

    service, port = WebService(answer), free_port()
    env.undo(service.close)
    env.node = env.suite.nodes.make(
        "forwarding", plugins=("rabbitmq_auth_backend_http", "rabbitmq_mqtt"),
        config=f"auth_backends.1 = http\nmqtt.listeners.tcp.1 = {port}\n" + service.auth_settings()).start()
    env.undo(env.node.stop)

    dead = {"x-dead-letter-exchange": "amq.topic"}
    for action in (lambda ch: ch.declare("q", {**dead, "x-dead-letter-routing-key": "payroll"}),
                   lambda ch: ch.declare("q", dead),
                   lambda ch: ch.exchange("x", "direct", {"alternate-exchange": "amq.topic"}),
                   lambda ch: ch.xbind("amq.topic", "amq.fanout")):
        with closes_channel(403, "ACCESS_REFUSED - access to topic"):
            action(env.ch())
    ch = env.ch()
    ch.declare("q", {**dead, "x-dead-letter-routing-key": "own.dead"})
    ch.bind("q", "amq.topic", "own.#")

    for name in ("revoked", "allowed"):
        client = Client(socket.create_connection(("127.0.0.1", port)))
        env.undo(client.shut)
        will = {"topic": f"own/{name}", "payload": name, "props": {"will_delay": 2}}
        eq(client.connect(name, user="u", password="pw", will=will, props={"session_expiry": 60}).reason, 0)
        client.disconnect(4)
    await_log(env.node, "the will of MQTT client 'revoked' in vhost '/' is dropped")
    eq(until(lambda: ch.get("q"), "the will").body, b"allowed")
