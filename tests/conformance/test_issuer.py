"""Signing keys that come from the issuer, several providers, and shared secrets."""

import base64
import hashlib
import hmac
import json
import socket
import socketserver
import threading
import urllib.request

from harness import await_log, case, closes_connection, eq, has, until
from issuer import DISCOVERY, KEYS, HttpsIssuer
from timers import SHORT_OUTAGE_WAIT
from tokens import b64

OURS = dict(node="own", oracle=False, reason="3.10 has no discovery and no providers")
BACKEND = "auth_backends.1 = rabbit_auth_backend_oauth2\n"


def _issuer(env):
    issuer = HttpsIssuer(env.suite.nodes.folder)
    env.undo(issuer.close)
    return issuer


def _node(env, config, **kw):
    node = env.suite.nodes.make(env.name("issuer"), config=SHORT_OUTAGE_WAIT + config, **kw).start()
    env.undo(node.stop)
    return node


def _refused(env, node, token, code=403):
    """The code is 541 if the node cannot get the keys that would decide."""
    with closes_connection(code):
        env.conn(port=node.port, password=token)


@case(**OURS)
def test_keys_follow_the_issuer_and_outlive_it(env):
    issuer = _issuer(env)
    node = _node(env, issuer.config(), plugins=("rabbitmq_management", "rabbitmq_auth_backend_oauth2"))
    conn = env.conn(port=node.port, password=issuer.token(padding="x" * 5000))
    conn.channel().declare(exclusive=True)
    eq([request.path for request in issuer.service.asked], [DISCOVERY, KEYS])

    issuer.published["second"] = "other"
    conn.send_method(0, "connection.update-secret", reason="renewal",
                     new_secret=issuer.token(key="other", kid="second").encode())
    conn.expect(0, "connection.update-secret-ok")

    issuer.published = {"third": "curve"}
    token = issuer.token("mq.tag:management", key="curve", alg="ES256", kid="third")
    request = urllib.request.Request(f"http://127.0.0.1:{node.http_port}/api/whoami",
                                     headers={"Authorization": f"Bearer {token}"})
    with urllib.request.urlopen(request, timeout=60) as response:
        eq(json.load(response)["name"], "tess")
    _refused(env, node, issuer.token())
    eq(issuer.fetches(), 4)

    issuer.fault = lambda _: (200, "x" * 300_000)
    for _ in range(5):
        _refused(env, node, issuer.token(kid="unknown"), 541)
    env.conn(port=node.port, password=issuer.token(key="curve", alg="ES256", kid="third"))
    await_log(node, "the answer is larger than")
    eq(node.log_text().count("cannot fetch the signing keys"), 1)
    eq(token.split(".")[2] in node.log_text(), False)


@case(**OURS)
def test_a_node_starts_without_its_issuer_and_drops_withdrawn_keys(env):
    issuer = _issuer(env)
    released = threading.Event()
    env.undo(released.set)
    issuer.fault = lambda _: (released.wait(), (503, "starting"))[1]
    node = _node(env, issuer.config() + "warren.oauth_key_refresh_interval = 100\n")
    env.conn(port=node.port).close()
    node.ctl("stop_app")
    node.ctl("start_app")
    issuer.fault = None
    released.set()
    await_log(node, "fetched the signing keys")
    env.conn(port=node.port, password=issuer.token())
    issuer.published = {"second": "other"}
    before = issuer.fetches()
    until(lambda: issuer.fetches() >= before + 2, "a whole refresh")
    _refused(env, node, issuer.token())


class _Tunnel(socketserver.StreamRequestHandler):
    """A forward proxy that connects every client to the server's `issuer_port`."""

    def handle(self):
        self.server.heads.append(b"".join(iter(lambda: self.rfile.readline().strip(), b"")).decode())
        with socket.create_connection(("127.0.0.1", self.server.issuer_port)) as issuer:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            threading.Thread(target=self._copy, args=(issuer, self.connection), daemon=True).start()
            self._copy(self.connection, issuer)

    @staticmethod
    def _copy(source, target):
        try:
            while data := source.recv(65536):
                target.sendall(data)
        except OSError:
            pass  # the other direction has closed the sockets


def _proxy(env, issuer):
    proxy = socketserver.ThreadingTCPServer(("127.0.0.1", 0), _Tunnel)
    proxy.daemon_threads, proxy.heads, proxy.issuer_port = True, [], issuer.service.port
    threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
    env.undo(lambda: (proxy.shutdown(), proxy.server_close()))
    return proxy


@case(**OURS)
def test_each_resource_server_has_its_provider(env):
    prod, dev = _issuer(env), _issuer(env)
    dev.published = {"good": "other"}
    proxy = _proxy(env, dev)
    at = "auth_oauth2.oauth_providers"
    node = _node(env, BACKEND + "auth_oauth2.scope_prefix = mq.\nauth_oauth2.default_oauth_provider = prod\n"
                 "auth_oauth2.resource_servers.1.id = prod\n"
                 + "".join(f"auth_oauth2.resource_servers.{name}.oauth_provider_id = {name}\n"
                           for name in ("dev", "untrusted", "unverified"))
                 + prod.provider(f"{at}.prod") + f"{at}.prod.discovery_endpoint_params.appid = a&b\n"
                 + dev.provider(f"{at}.dev")
                 + f"{at}.dev.proxy.host = 127.0.0.1\n{at}.dev.proxy.port = {proxy.server_address[1]}\n"
                 f"{at}.dev.proxy.username = me\n{at}.dev.proxy.password = p@ss:word\n"
                 f"{at}.untrusted.jwks_uri = {prod.service.url}{KEYS}\n"
                 f"{at}.unverified.jwks_uri = {prod.service.url}{KEYS}\n"
                 f"{at}.unverified.https.verify = verify_none\n")
    for audience, key in (("prod", "good"), ("dev", "other"), ("unverified", "good")):
        env.conn(port=node.port, password=prod.token(aud=audience, key=key))
    for audience, key in (("prod", "other"), ("dev", "good"), ("untrusted", "good")):
        _refused(env, node, prod.token(aud=audience, key=key), 541 if audience == "untrusted" else 403)
    eq([request.fields for request in prod.service.asked if request.path == DISCOVERY], [{"appid": "a&b"}])
    has(proxy.heads[0], base64.b64encode(b"me:p@ss:word").decode())
    await_log(node, "certificate verify failed")
    eq("ss:word" in node.ctl("environment").out + node.log_text(), False)


@case(**OURS)
def test_keys_in_advanced_config(env):
    issuer = _issuer(env)
    public = json.dumps(json.dumps(issuer.web_key("other")))
    node = _node(env, BACKEND, advanced=f"""[{{rabbitmq_auth_backend_oauth2, [
        {{resource_server_id, <<"mq">>}},
        {{key_config, [
          {{jwks_url, <<"{issuer.service.url}{KEYS}">>}}, {{cacertfile, "{issuer.certificate}"}},
          {{default_key, <<"legacy">>}},
          {{signing_keys, #{{
            <<"as.json">> => {{json, <<{public}>>}},
            <<"legacy">> => {{map, #{{<<"kty">> => <<"MAC">>, <<"alg">> => <<"HMACSHA256">>,
                                    <<"value">> => <<"a \\"shared\\" secret">>}}}}}}}}]}}]}}].\n""")
    env.conn(port=node.port, password=issuer.token())
    env.conn(port=node.port, password=issuer.token(key="other", kid="as.json"))
    text = issuer.token(alg="HS256", header={"kid": None}).rpartition(".")[0]
    right, wrong = (f"{text}.{b64(hmac.new(secret, text.encode(), hashlib.sha256).digest())}"
                    for secret in (b'a "shared" secret', b"another"))
    env.conn(port=node.port, password=right)
    _refused(env, node, wrong)
    _refused(env, node, issuer.token(alg="HS256"))  # the fetched public key as a secret
    eq("shared" in node.ctl("environment").out, False)
