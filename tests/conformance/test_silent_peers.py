"""The node's outgoing connections fall silent while new ones would work, and each client recovers.

test_ldap.py has this test for LDAP, tests/cluster/test_silent_connections.py for nodes, a standby and
Kubernetes, test_remote_definitions.py for definitions, and tests/migration/test_faults.py for a migration."""

import concurrent.futures
import signal
import threading
import time

from auth_server import WebService
from firewall import Firewall
from harness import bodies, case, drain, eq, has, until
from http2_service import Http2Service
from login_issuer import LoginIssuer
from test_federation import Site
from test_page_login import RELAY, send
from test_settings import started, web
from test_shovels import Shovels
from test_shovels_amqp10 import ends
from transports import certify

OURS = dict(oracle=False, reason="the number of attempts and the settings are our own")
SERVICES = {"http1": WebService, "http2": Http2Service}


def behind_firewall(env, port):
    firewall = Firewall(port)
    env.undo(firewall.close)
    return firewall


def with_http_backend(env, kind, answer):
    """Returns a new node, and the firewall behind which a service of this kind checks its logins."""
    folder = env.suite.nodes.folder / env.name("backend")
    folder.mkdir()
    certify(folder, "ca", "/CN=ca")
    certify(folder, "server", "/CN=server", "IP:127.0.0.1")
    service = kind(answer, folder / "server")
    env.undo(service.close)
    firewall = behind_firewall(env, service.port)
    paths = "".join(f"auth_http.{name}_path = https://127.0.0.1:{firewall.port}/{name}\n"
                    for name in ("user", "vhost", "resource", "topic"))
    node = started(env, lambda node: web(node) + paths + (
        "auth_backends.1 = http\nauth_http.request_timeout = 5000\n"
        f"auth_http.ssl_options.cacertfile = {folder}/ca.pem\n"))
    return node, firewall


@case(node="own", **OURS)
def test_a_late_http2_answer_is_not_taken_for_silence(env):
    # libcurl sets a timer of 200 ms when it connects. The pause makes the node find the answer and the
    # end of that timer together, which is when libcurl 7.88 sets no timer to finish the request.
    def answer(_request):
        node.process.send_signal(signal.SIGSTOP)
        threading.Timer(0.4, node.process.send_signal, [signal.SIGCONT]).start()
        time.sleep(0.05)
        return "allow administrator"

    node, _ = with_http_backend(env, Http2Service, answer)
    eq(node.http("GET", "/api/whoami", None, "user", "password")[0], 200)


@case(node="own", table=SERVICES, **OURS)
def test_one_failed_login_ends_all_silent_connections_to_the_http_backend(env, kind):
    # HTTP/1.1 needs a connection for each of the first logins, because they are answered together.
    logins = 4
    together = threading.Barrier(logins if kind is WebService else 1)

    def answer(request):
        if request.fields["username"].startswith("early"):
            together.wait(30)
        return "allow administrator"

    node, firewall = with_http_backend(env, kind, answer)

    def log_in(user):
        return node.http("GET", "/api/whoami", None, user, "password")[0]

    with concurrent.futures.ThreadPoolExecutor(logins) as pool:
        eq(list(pool.map(log_in, [f"early{n}" for n in range(logins)])), [200] * logins)
    firewall.lose_connections()
    eq([log_in(f"late{n}") for n in range(3)], [503, 200, 200])
    until(lambda: len(firewall.open) == 1, "the node closes the silent connections, and keeps the new one")


@case(node="own", table=SERVICES, **OURS)
def test_keys_and_tokens_are_fetched_after_the_issuer_fell_silent(env, kind):
    issuer = LoginIssuer(env.suite.nodes.folder)
    env.undo(issuer.close)
    service = kind(issuer.answer, issuer.folder / "https")
    env.undo(service.close)
    firewall = behind_firewall(env, service.port)
    issuer.service.url = f"https://127.0.0.1:{firewall.port}"
    issuer.url = f"{issuer.service.url}/realm"
    node = started(env, lambda node: web(node) + issuer.page_config())

    def logs_in(**signer):
        token = issuer.token("mq.tag:management", **signer)
        return send(node, "/api/whoami", Authorization=f"Bearer {token}")[0] == 200

    def relayed_answer():
        return send(node, RELAY + "secret", {"grant_type": "refresh_token", "refresh_token": "x"})[2]

    until(logs_in, "a login with the first key")
    has(relayed_answer(), "invalid_grant")
    firewall.lose_connections()
    issuer.published["second"] = "other"
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        lost = pool.submit(relayed_answer)
        until(lambda: logs_in(key="other", kid="second"), "a login with the new key", pause=0.2)
        assert "invalid_grant" not in lost.result(), "the silent connection was not tried"
    has(relayed_answer(), "invalid_grant")


def uri_through(firewall, vhost):
    return f"amqp://guest:guest@127.0.0.1:{firewall.port}/{vhost}?heartbeat=1"


def await_body(channel, queue, body):
    """Earlier messages may come again, because their acknowledgements were lost."""
    until(lambda: body in bodies(drain(channel, queue)), f"'{body}' arrives in {queue}")


@case(table={f"{end}-{protocol}": (end, protocol) for end in ("src", "dest")
             for protocol in ("amqp091", "amqp10")}, **OURS)
def test_a_shovel_replaces_a_silent_connection(env, how):
    end, protocol = how
    shovels, firewall = Shovels(env), behind_firewall(env, env.node.port)
    terms = {**ends(shovels, protocol, protocol), f"{end}_uri": uri_through(firewall, shovels.vhost)}
    shovels.fill("a", ["before"])
    shovels.start("s", reconnect_delay=1, **terms)
    await_body(shovels.ch, "b", "before")
    firewall.lose_connections()
    shovels.fill("a", ["after"])
    await_body(shovels.ch, "b", "after")


@case(table={"exchange": "^fed$", "queue": "^q$"}, **OURS)
def test_a_federation_link_replaces_a_silent_connection(env, pattern):
    up, down, firewall = Site(env), Site(env), behind_firewall(env, env.node.port)
    down.subscribe("key")
    down.ch.consume("q", no_ack=True)
    if pattern == "^q$":
        up.subscribe("key")
    down.upstream("u", uri_through(firewall, up.vhost), reconnect_delay=1)
    down.federate(pattern)
    down.wait_for("running", "u")
    if pattern == "^fed$":
        up.wait_bound("key")
    up.publish("key", "before")
    eq(down.ch.delivery(60).body, b"before")
    firewall.lose_connections()
    up.publish("key", "after")
    until(lambda: down.ch.delivery(60).body == b"after", "the later message")
