"""The node's part of logging in to the page through an issuer. tests/page has the browser's part."""

import hashlib
import http.client
import json
import urllib.parse

from harness import await_log, case, eq, has
from issuer import DISCOVERY
from login_issuer import SECRET, LoginIssuer
from test_settings import started, web
from tokens import b64

RELAY = "/js/oidc-oauth/token?resource_server="


def send(node, path, form=None, **headers):
    """The status, headers and body of the answer to a GET, or to a POST of `form`."""
    link = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=60)
    try:
        link.request("GET" if form is None else "POST", path, form and urllib.parse.urlencode(form),
                     {"Content-Type": "application/x-www-form-urlencoded", **headers})
        answer = link.getresponse()
        return answer.status, answer.headers, answer.read().decode()
    finally:
        link.close()


def check_relay(node, issuer):
    def redeem(server="secret", **headers):
        issuer.codes["c"] = {"client_id": "confidential", "redirect_uri": "r", "scope": "openid",
                             "audience": "secret", "expires_in": 60,
                             "code_challenge": b64(hashlib.sha256(b"v").digest())}
        form = {"grant_type": "authorization_code", "code": "c", "code_verifier": "v", "redirect_uri": "r",
                "client_id": "other", "assertion": "x"}
        return send(node, RELAY + server, form, **headers)

    has(redeem()[2], "access_token")
    eq(sorted([one for one in issuer.service.asked if one.method == "POST"][-1].fields),
       ["client_id", "client_secret", "code", "code_verifier", "grant_type", "redirect_uri", "tenant"])
    eq([redeem("mq")[0], redeem("none")[0], redeem(Origin="https://other.example")[0]], [404, 404, 403])
    has(send(node, RELAY + "secret", {"grant_type": "client_credentials"})[2], "unsupported_grant_type")
    has(send(node, RELAY + "secret", {"grant_type": "refresh_token", "refresh_token": "x"})[2],
        "invalid_grant")

    def at_token_endpoint(answer):
        return lambda request: issuer.answer(request) if request.path == DISCOVERY else answer

    for issuer.fault in (at_token_endpoint("[1"), at_token_endpoint("x" * 200_000),
                         lambda _: issuer.as_json({"token_endpoint": issuer.url.replace("https", "http")})):
        eq([redeem()[0], redeem()[0]], [503, 503])
    echo = issuer.as_json({"error": "invalid_client", "error_description": SECRET}, 401)
    issuer.fault = at_token_endpoint(echo)
    eq(json.loads(redeem()[2]), {"error": "invalid_client", "error_description": ""})
    issuer.fault = None
    await_log(node, "names no token endpoint")
    eq(node.log_text().count("A login to the web page got no token"), 3)


@case(node="own", oracle=False, reason="3.10 does not have these settings")
def test_the_node_serves_the_login_and_keeps_the_client_secret(env):
    issuer = LoginIssuer(env.suite.nodes.folder)
    env.undo(issuer.close)
    node = started(env, lambda node: web(node) + issuer.page_config())

    text = send(node, "/api/auth")[2]
    auth = json.loads(text)
    eq((auth["oauth_enabled"], auth["oauth_disable_basic_auth"], auth["enable_uaa"]), (True, True, False))
    eq([(one["id"], one.get("token_relay")) for one in auth["oauth_resource_servers"].values()],
       [("mq", False), ("secret", True), ("portal", None)])
    status, _, body = send(node, "/api/login", {"username": "guest", "password": "guest"})
    eq((status, "oauth_disable_basic_auth" in body), (401, True))
    eq(send(node, "/api/whoami", Authorization="Basic Z3Vlc3Q6Z3Vlc3Q=")[0], 200)

    status, headers, _ = send(node, "/js/oidc-oauth/login-callback.html?code=a%0D%0Ab%2B&state=s")
    eq((status, headers["location"]), (302, "../../?code=a%0D%0Ab%2B&state=s"))
    token = issuer.token("mq.tag:management", aud="portal")
    has(send(node, "/login", {"access_token": token}, Origin=issuer.service.url)[2], token)
    eq([send(node, "/login", {"access_token": bad})[0]
        for bad in ("", '"><b>', "guest", issuer.token(key="other"))], [400, 400, 401, 401])

    check_relay(node, issuer)
    eq([SECRET in shown for shown in (text, node.log_text(), node.ctl("environment").out)], [False] * 3)
    eq(token in node.log_text(), False)


@case(node="own", oracle=False, reason="3.10 does not have these settings")
def test_configured_endpoints_reach_the_page_and_only_a_portal_may_post_tokens(env):
    issuer = LoginIssuer(env.suite.nodes.folder)
    env.undo(issuer.close)
    endpoints = {name: f"{issuer.url}/other-{name}" for name in ("authorization_endpoint", "token_endpoint")}
    node = started(env, lambda node: web(node) + issuer.provider("auth_oauth2") + (
        "auth_backends.1 = oauth2\nauth_oauth2.resource_server_id = mq\n"
        "management.oauth_enabled = true\nmanagement.oauth_client_id = page\n"
        + "".join(f"auth_oauth2.{name} = {url}\n" for name, url in endpoints.items())))

    server = json.loads(send(node, "/api/auth")[2])["oauth_resource_servers"]["mq"]
    eq({name: server.get(name) for name in endpoints}, endpoints)
    status, _, body = send(node, "/login", {"access_token": issuer.token("mq.tag:management")})
    eq((status, "idp_initiated" in body), (403, True))
