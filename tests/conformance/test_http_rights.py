"""Who may see and do what over HTTP: each tag, other virtual hosts, pages of other sites."""

import http.client
import json
import urllib.parse

from harness import case, eq
from node import HTTP_TIMEOUT
from test_http import ask, get
from test_http_looks import Stream, as_user

TAGS = ("", "management", "policymaker", "monitoring", "administrator")
# path: the first of TAGS, in their order, that may look; policymaker and monitoring do not include each other
LOOKS = {
    "overview": "management", "whoami": "management", "vhosts": "management", "queues": "management",
    "exchanges": "management", "bindings": "management", "connections": "management",
    "channels": "management",
    "policies": "management", "parameters": "policymaker", "nodes": "monitoring", "users": "administrator",
    "permissions": "administrator", "definitions": "administrator",
}
IMPLIED = {"": set(), "management": {"management"}, "policymaker": {"management", "policymaker"},
           "monitoring": {"management", "monitoring"}, "administrator": set(TAGS)}


@case(table={tag or "none": tag for tag in TAGS})
def test_each_tag_sees_what_it_may(env, tag):
    user = env.user(tags=(tag,) if tag else ())
    eq({path: ask(env.node, "GET", f"/api/{path}", **as_user(user))[0] for path in LOOKS},
       {path: 200 if needed in IMPLIED[tag] else 401 for path, needed in LOOKS.items()})


@case()
def test_changes_need_more_than_looking(env):
    vhost = env.vhost()
    body = json.dumps({"pattern": "x", "definition": {"max-length": 1}})
    for tag, status in (("management", 401), ("monitoring", 401), ("policymaker", 201)):
        user = env.user(vhost=vhost, tags=(tag,))
        eq(ask(env.node, "PUT", f"/api/policies/{vhost}/{tag}", body, **as_user(user))[0], status, tag)
        eq(ask(env.node, "PUT", f"/api/vhosts/{env.name()}", "{}", **as_user(user))[0], 401, tag)


@case(oracle=False, reason="3.10 lets a policymaker write every parameter")
def test_only_an_administrator_writes_limits_and_operator_policies_as_parameters(env):
    vhost = env.vhost()
    login = dict(user=env.user(vhost=vhost, tags=("policymaker",)), password="pw")

    def policy(length):
        return {"pattern": ".*", "definition": {"max-length": length}, "apply-to": "queues"}

    for path, strict, lax, listing in (
            (f"vhost-limits/{vhost}/limits", {"max-queues": 1}, {"max-queues": -1}, "vhost-limits"),
            (f"operator_policy/{vhost}/cap", policy(5), policy(500), "operator-policies")):
        path, listing = f"/api/parameters/{path}", f"/api/{listing}/{vhost}"
        assert env.http("PUT", path, {"value": strict})[0] in (201, 204)
        before = get(env.node, listing)
        refusal = (401, {"error": "not_authorised", "reason": "Not administrator user"})
        eq([env.http("PUT", path, {"value": lax}, **login), env.http("DELETE", path, **login)], [refusal] * 2)
        eq(get(env.node, listing), before)
        eq(env.http("DELETE", path)[0], 204)
    eq(env.http("PUT", f"/api/parameters/policy/{vhost}/own", {"value": policy(7)}, **login)[0], 201)


@case(oracle=False, reason="3.10 has no such route")
def test_users_learn_their_own_rights(env):
    vhost, other = env.vhost(), env.vhost()
    user = env.user("", "^(out|amq.default)$", "(?i)^IN|amq.topic", vhost, tags=("administrator",))
    login = as_user(user)
    env.ch(vhost=vhost).declare("in.private", exclusive=True)
    for name in ("in.late", "other.late"):
        env.http("PUT", f"/api/exchanges/{vhost}/{name}", {"type": "fanout", "delayed": True})

    def rights(query, within=vhost):
        answer = get(env.node, f"/api/rights/{within}?{query}", **login)
        return answer[query.split("=")[0]]

    eq(get(env.node, "/api/rights", **login)["vhosts"], [{"name": vhost, "rights": ["write", "read"]}])
    eq(rights("queue=in&queue=out&queue=else&queue=in.private"), [["read"], ["write"], [], []])
    eq(rights("queue=in", other), [[]])
    eq(rights("exchange=amq.default&exchange=amq.topic"), [["write"], ["read"]])
    eq(rights("retained=a/%23"), [["read"]])
    eq([rights("delayed=in.late"), rights("delayed=other.late")], [[["read"]], [[]]])
    env.allow(user, "late", "", ".*", vhost)
    eq(rights("delayed=in.late"), [["write", "read"]])
    for query in ("&".join(["queue=in"] * 101), "delayed=in.late&queue=in"):
        eq(ask(env.node, "GET", f"/api/rights/{vhost}?{query}", **login)[0], 400)


@case(oracle=False, reason="3.10 has no such views")
def test_live_views_show_no_more_than_their_paths(env):
    mine, other = env.vhost(), env.vhost()
    env.ch(vhost=other).declare("secret")
    env.ch(vhost=mine).declare("open")
    login = as_user(env.user(vhost=mine, tags=("management",)))
    eq([row["name"] for row in Stream(env, "queues", **login).next()[1]["items"]], ["open"])
    for view in ("nodes", f"queues/{other}", f"queue/{other}/secret"):
        event, answer = Stream(env, urllib.parse.quote(view, safe=""), **login).next()
        eq((event, answer["status"]), ("end", 401), view)
    eq(ask(env.node, "GET", "/api/live?view=overview", authorization="")[0], 401)
    eq(ask(env.node, "GET", f"/api/queues/{other}/secret/messages", **login)[0], 401)


@case(oracle=False, reason="3.10 lets the pages of any site do everything")
def test_other_sites_cannot_read(env):
    """A browser shows a page only answers that name its site."""
    link = http.client.HTTPConnection("127.0.0.1", env.node.http_port, timeout=HTTP_TIMEOUT)
    link.request("GET", "/api/overview",
                 headers={"origin": "http://evil.example", **as_user("guest", "guest")})
    answer = link.getresponse()
    eq((answer.status, answer.getheader("access-control-allow-origin")), (200, None))
    link.close()
    eq(get(env.node, "/api/whoami")["name"], "guest")
