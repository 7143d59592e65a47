"""The requests to an HTTP authentication backend, and the meaning of its answers."""

import shutil
import subprocess
import threading
import time

from auth_server import WebService
from harness import case, closes_channel, closes_connection, eq, until
from timers import SHORT_OUTAGE_WAIT
from transports import certify

AWKWARD = "a b&c=d+%ü/?#"


def _allow(request):
    return "allow management Monitoring\n" if request.path == "/user" else "allow"


def _start(env, name, settings="", secure=False):
    """Makes a node with the HTTP backend the test's node, and returns the backend."""
    node = env.node = env.suite.nodes.make(name)
    if secure:
        certify(node.folder, "ca", "/CN=ca")
        certify(node.folder, "server", "/CN=server", "IP:127.0.0.1")
        settings += f"auth_http.ssl_options.cacertfile = {node.folder}/ca.pem\n"
    service = WebService(_allow, node.folder / "server" if secure else None)
    env.undo(service.close)
    env.undo(node.stop)
    node.config_path.write_text("auth_backends.1 = http\n" + service.auth_settings() + settings)
    node.plugins_path.write_text("[rabbitmq_auth_backend_http].\n")
    node.start()
    return service


@case(node="own", table={"get": "GET", "post-with-tls": "POST"})
def test_parameters_of_each_question(env, method):
    settings = "auth_http.http_method = post\n" if method == "POST" else ""
    service = _start(env, f"asks{method.lower()}", settings, secure=method == "POST")
    ch = env.ch(user=AWKWARD, password=AWKWARD + "!")
    ch.declare(AWKWARD)
    ch.publish("amq.topic", AWKWARD)
    ch.sync()
    common = {"username": AWKWARD, "vhost": "/", "tags": "management monitoring"}
    exchange = {**common, "name": "amq.topic", "permission": "write"}
    eq({request.method for request in service.asked}, {method})
    eq([(request.path, request.fields) for request in service.asked], [
        ("/user", {"username": AWKWARD, "password": AWKWARD + "!"}),
        ("/vhost", {**common, "ip": "127.0.0.1"}),
        ("/resource", {**common, "resource": "queue", "name": AWKWARD, "permission": "configure"}),
        ("/resource", {**exchange, "resource": "exchange"}),
        ("/topic", {**exchange, "resource": "topic", "routing_key": AWKWARD,
                    "variable_map.username": AWKWARD, "variable_map.vhost": "/"})])
    ch.publish("amq.topic", AWKWARD)
    ch.sync()
    eq(len(service.asked), 5, "the answers are remembered")


@case(node="own", oracle=False, reason="3.10.8 takes any text that begins with allow, and logs passwords")
def test_only_allow_lets_a_client_in(env):
    service = _start(env, "answers", SHORT_OUTAGE_WAIT)
    refusals = ("deny", "DENY for a reason")
    for answer in (*refusals, "", "allowed users only", "<html>hidden-pw</html>",
                   (500, "allow"), (302, "allow", ("Location", "/vhost")), "allow " + "x" * 70000):
        service.answer = lambda request, answer=answer: answer if request.path == "/user" else "allow"
        with closes_connection(403 if answer in refusals else 541):
            env.conn(user="u", password="hidden-pw")
    service.answer = lambda request: "deny" if request.path == "/vhost" else "allow"
    with closes_connection(530, "NOT_ALLOWED"):
        env.conn(user="u", password="hidden-pw")
    service.answer = lambda request: (201, request.fields.get("name", "Allow"))
    conn = env.conn(user="u", password="hidden-pw")
    conn.channel().declare("allow")
    with closes_channel(403, "ACCESS_REFUSED"):
        conn.channel().declare("deny")
    with closes_connection(541, "INTERNAL_ERROR - configure access"):
        conn.channel().declare("allow nobody")

    for cause in ("the status is 500", "larger than 65536 bytes", "neither allow nor deny"):
        until(lambda: cause in env.node.tail(100000), cause)
    assert "hidden-pw" not in env.node.tail(100000)


@case(node="own")
def test_a_service_that_hangs_refuses_the_login(env):
    settings = "auth_http.request_timeout = 300\n" + ("" if env.oracle else SHORT_OUTAGE_WAIT)
    service = _start(env, "waits", settings)
    released = threading.Event()
    env.undo(released.set)
    service.answer = lambda _: released.wait() and "allow"
    with closes_connection(403 if env.oracle else 541):
        env.conn(user="u", password="pw")
    if not env.oracle:
        until(lambda: "no answer in time" in env.node.tail(100000), "the cause in the log")


@case(node="own", oracle=False, reason="3.10.8 is not known to keep the two apart")
def test_waiting_logins_do_not_delay_the_checks_of_a_connected_client(env):
    service = _start(env, "crowded", "auth_http.request_timeout = 600000\n")
    ch = env.ch(user="u", password="pw")
    released = threading.Event()
    env.undo(released.set)
    service.answer = lambda request: "allow" if request.path != "/user" or released.wait() else "deny"
    before = len(service.asked)
    for _ in range(260):
        waiting = env.wire()
        waiting.start()
        waiting.start_ok("u", "pw")
    until(lambda: len(service.asked) >= before + 256, "all connections to the service are in use")
    ch.declare("checked")


@case(node="own", oracle=False, reason="the number of connections is our own")
def test_a_storm_of_logins_reuses_its_connections(env):
    service = _start(env, "storm", "auth_http.request_timeout = 600000\nhandshake_timeout = 600000\n")
    together, rounds, renewals = threading.Barrier(64), 5, 0
    env.undo(together.abort)
    service.answer = lambda _: (together.wait(), "allow")[1]
    for _ in range(rounds):
        clients = [env.wire(timeout=120) for _ in range(together.parties)]
        for client in clients:
            client.start()
        began = time.monotonic()
        for number, client in enumerate(clients):
            client.start_ok(f"user{number}", "pw")
        for client in clients:
            client.expect(0, "connection.tune")
        # The node replaces all its connections after a request that has taken 2 s.
        renewals += int((time.monotonic() - began) / 1.99)
    assert len(service.connections) <= (1 + renewals) * together.parties, len(service.connections)


@case(node="own", oracle=False, reason="3.10.8 does not know the system's authorities",
      table={"bundle": "SSL_CERT_FILE", "folder": "SSL_CERT_DIR"})
def test_changes_of_the_system_authorities_count_without_a_restart(env, variable):
    node = env.node = env.suite.nodes.make(env.name("system"))
    certify(node.folder, "ca", "/CN=ca")
    certify(node.folder, "server", "/CN=server", "IP:127.0.0.1")
    service = WebService(lambda _: (200, "allow", ("Connection", "close")), node.folder / "server")
    env.undo(service.close)
    env.undo(node.stop)
    trusted = node.folder / "trusted"
    trusted.mkdir()
    node.env[variable] = str(trusted if variable == "SSL_CERT_DIR" else trusted / "ca.pem")
    node.config_path.write_text("auth_backends.1 = http\n" + SHORT_OUTAGE_WAIT + service.auth_settings())
    node.start()
    for user in ("first", "second"):
        with closes_connection(541):
            env.conn(user=user, password="pw")
        shutil.copy(node.folder / "ca.pem", trusted)
        subprocess.run(["openssl", "rehash", trusted], check=True)
        env.conn(user=user, password="pw").close()
        for file in trusted.iterdir():
            file.unlink()
