"""AMQP 1.0 clients are treated like all others: TLS, tokens, limits, maintenance and the audit log."""

import re
import socket
import time

from amqp10_wire import Client, connect, message
from harness import eq, has, until
from test_amqp10 import client, condition, refusal, rule
from test_amqp10_management import Management
from test_audit import Audit
from test_tls import _context, tls_node
from tokens import Issuer


@rule(node="own")
def test_tls_and_the_login_by_certificate(env):
    node, port = tls_node(env, "tls10", "ssl_options.fail_if_no_peer_cert = false\n"
                          "ssl_cert_login_from = common_name\n")
    env.undo(node.stop)
    node.ctl("add_user", "client", "unused")
    node.ctl("set_permissions", "client", ".*", ".*", ".*")

    def secure(certificate):
        made = Client(_context(node.folder, certificate).wrap_socket(
            socket.create_connection(("127.0.0.1", port)), server_hostname="localhost"))
        env.undo(made.shut)
        return made
    c, body = secure(True), bytes(range(251)) * 1200
    eq(c.log_in(mechanism="EXTERNAL", response=b""), 0)
    eq(c.mechanisms, ["PLAIN", "EXTERNAL"])
    c.open()
    c.begin()
    eq(c.publish(c.sender("q"), message(body, properties={"user_id": b"client"})).kind, "accepted")
    other = secure(False).start()
    assert other.receive(other.receiver("q")).data == body
    for mechanism in ("EXTERNAL", "ANONYMOUS"):
        eq(secure(False).log_in(mechanism=mechanism, response=b""), 1, mechanism)


@rule()
def test_a_missing_initial_response_is_asked_for(env):
    c = connect(env)
    c.sock.sendall(b"AMQP\3\1\0\0")
    c.take(8)
    c.send("sasl_init", mechanism="PLAIN")
    c.expect("sasl_challenge")
    c.send("sasl_response", response=b"\0guest\0guest")
    eq(c.expect("sasl_outcome").code, 0)


@rule(node="tokens")
def test_a_connection_lives_as_long_as_its_newest_token(env):
    issuer = Issuer(env.suite.nodes.folder)
    eq(connect(env).log_in("", issuer.token(lasts=-10)), 1)
    lasting = issuer.token()

    def renewed_in_time():
        """Under load the short token may expire first, and the attempt is then repeated."""
        short = issuer.token(lasts=3)
        try:
            links = [Management(env, user="", password=short) for _ in range(2)]
            links[1].ask(204, "PUT", "/auth/tokens", lasting.encode())
        except (AssertionError, EOFError):
            return None
        return links
    expiring, renewed = until(renewed_in_time, "a renewal before the token expires")
    eq(condition(expiring.client.expect("close")), "unauthorized-access")
    renewed.ask(404, "GET", "/queues/none")


@rule(node="own")
def test_the_settings_for_limits_and_silence(env):
    node = env.suite.nodes.make("limits10", config="heartbeat = 2\nsession_max_per_connection = 2\n"
                                "link_max_per_session = 3\nanonymous_login_user = none\n").start()
    env.undo(node.stop)
    c = connect(env, node).start()
    eq(c.mechanisms, ["PLAIN", "AMQPLAIN"])
    eq((c.opened.idle_time_out, c.opened.channel_max, c.begun.handle_max), (1000, 1, 2))
    before = time.monotonic()
    c.sync()
    closed = c.expect("close")
    eq(condition(closed), "resource-limit-exceeded")
    has(closed.error.description, "no frame received")
    assert time.monotonic() - before > 1.9


@rule()
def test_the_connection_limits_of_a_vhost_and_of_a_user(env):
    vhost, user = env.vhost(), env.user()
    env.ctl("set_vhost_limits", "-p", vhost, '{"max-connections": 1}')
    env.ctl("set_user_limits", user, '{"max-connections": 1}')
    refused = []
    for name, login in ((vhost, {}), (None, {"user": user, "password": "pw"})):
        client(env, vhost=name, **login)
        c = connect(env)
        c.log_in(**login)
        c.send_open(name)
        refused.append(c)
    for c in refused:
        reason = f":{c.sock.getsockname()[1]} -> .*connection limit"
        eq(c.file.read(), b"")
        until(lambda: re.search(reason, env.node.log.read_text()), "the reason in the log")
    env.ctl("set_vhost_limits", "-p", vhost, '{"max-queues": 0}')
    eq(refusal(client(env, vhost=vhost), False, "/queue/new"), "resource-limit-exceeded")


@rule(node="own")
def test_the_audit_log_and_maintenance(env):
    audit = Audit(env)
    node = env.node = audit.node
    link = Management(env)
    link.ask(201, "PUT", "/queues/q", {})
    link.ask(200, "DELETE", "/queues/q/messages")
    link.ask(200, "DELETE", "/queues/q")
    audit.expect({"user": "guest", "address": "127.0.0.1", "via": "amqp", "vhost": "/"},
                 ("purge_queue", {"name": "q"}), ("delete_queue", {"name": "q"}))

    c = link.client
    c.publish(c.sender("/queue/held", {"durable": 1}), message(b"m", header={"durable": True}))
    c.receive(c.receiver("/queues/held"))
    node.ctl("drain", tool="rabbitmq-upgrade")
    eq(condition(c.expect("close")), "connection:forced")
    node.ctl("revive", tool="rabbitmq-upgrade")
    c = client(env)
    eq(c.receive(c.receiver("/queues/held")).data, b"m")
