"""The management API: logging in with a cookie, probes without one, and what 3.10 has for single purposes."""

import http.client
import json
import ssl
import subprocess
import sys

from harness import case, eq, has, match, until
from node import HTTP_TIMEOUT
from test_http import ask, certificate, get
from test_rabbitmqadmin import served_source

JSON = {"content_type": "application/json"}


def log_in(node, user, password, **headers):
    """(status, answer, cookie) of a page's login."""
    link = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=HTTP_TIMEOUT)
    link.request("POST", "/api/login", json.dumps({"username": user, "password": password}),
                 {"content-type": "application/json", **headers})
    answer = link.getresponse()
    text, cookie = answer.read().decode(), answer.getheader("set-cookie") or ""
    link.close()
    return answer.status, json.loads(text), cookie


@case(oracle=False, reason="3.10's cookie is the password itself")
def test_a_page_logs_in_with_a_cookie(env):
    user = env.user(tags=("monitoring",))
    status, answer, cookie = log_in(env.node, user, "pw")
    eq((status, answer), (200, {"name": user, "tags": ["monitoring"]}))
    has(cookie, "; HttpOnly; SameSite=Strict")
    session = {"cookie": "a=b; " + cookie.split(";")[0], "authorization": ""}
    eq(get(env.node, "/api/whoami", **session)["name"], user)
    eq(ask(env.node, "GET", "/api/users", **session)[0], 401)
    eq(ask(env.node, "GET", "/api/whoami", cookie=session["cookie"][:-1] + "x", authorization="")[0], 401)
    env.ctl("change_password", user, "other")
    eq(ask(env.node, "GET", "/api/whoami", **session)[0], 401)


@case(oracle=False, reason="3.10's cookie is the password itself")
def test_a_logout_ends_its_session_and_only_very_many_end_older_ones(env):
    user, other = (env.user(tags=("management",)) for _ in range(2))

    def begin(name=user):
        return {"cookie": log_in(env.node, name, "pw")[2].split(";")[0], "authorization": ""}

    def statuses(*sessions):
        return [ask(env.node, "GET", "/api/whoami", **session)[0] for session in sessions]

    first, second, foreign = begin(), begin(), begin(other)
    for _ in range(2):
        eq(ask(env.node, "DELETE", "/api/login", **first)[0], 204)
    eq(statuses(first, second, begin()), [401, 200, 200])
    ended = [begin() for _ in range(80)]
    for session in ended:
        eq(ask(env.node, "DELETE", "/api/login", **session)[0], 204)
    eq(set(statuses(first, second, *ended)), {401})
    eq(statuses(foreign, begin()), [200, 200])
    for path in ("/api/global-parameters", "/api/definitions"):
        assert "warren_logout" not in json.dumps(get(env.node, path)), path


@case(oracle=False, reason="3.10 challenges every client")
def test_a_page_that_has_its_own_login_form_gets_no_challenge(env):
    def challenge(headers):
        link = http.client.HTTPConnection("127.0.0.1", env.node.http_port, timeout=HTTP_TIMEOUT)
        link.request("GET", "/api/overview", headers=headers)
        answer = link.getresponse()
        link.close()
        return answer.status, answer.getheader("www-authenticate")

    eq(challenge({}), (401, 'Basic realm="RabbitMQ Management"'))
    eq(challenge({"X-Requested-With": "XMLHttpRequest"}), (401, None))


@case(oracle=False, reason="3.10 says the same each time")
def test_a_refused_login_says_why(env):
    user = env.user()
    has(log_in(env.node, user, "pw")[1]["reason"], "has no tag")
    status, answer, cookie = log_in(env.node, user, "wrong")
    eq((status, answer["reason"], cookie), (401, "Login failed", ""))
    eq(ask(env.node, "POST", "/api/login", "{}", **JSON)[0], 400)
    eq(ask(env.node, "POST", "/api/login", f"username={user}&password=no",
           content_type="application/x-www-form-urlencoded")[0], 401)


@case(table={"size": "reached-target-cluster-size", "service": "is-in-service",
             "ready": "ready-to-serve-clients"},
      oracle=False, reason="newer than 3.10")
def test_probes_need_no_login(env, check):
    eq(ask(env.node, "GET", f"/api/health/checks/{check}", authorization=""), (200, '{"status":"ok"}'))
    eq(ask(env.node, "GET", "/api/health/checks/alarms", authorization="")[0], 401)


@case(heavy=True)  # It moves the leaders of all queues.
def test_paths_of_a_single_purpose(env):
    node = get(env.node, "/api/overview")["node"]
    rows = get(env.node, f"/api/auth/attempts/{node}")
    eq({"protocol", "auth_attempts", "auth_attempts_failed", "auth_attempts_succeeded"} <= set(rows[0]), True,
       str(rows))
    eq(get(env.node, f"/api/auth/attempts/{node}/source"), [])
    eq(get(env.node, "/api/auth")["enable_uaa"], False)
    for method, path in (("POST", "/api/rebalance/queues"), ("DELETE", f"/api/reset/{node}"),
                         ("DELETE", "/api/reset")):
        status, text = ask(env.node, method, path, **JSON)
        eq(status, 204, f"{method} {path} {text}")
    eq(ask(env.node, "GET", "/api/health/checks/certificate-expiration/1/weeks")[0], 200)
    eq(ask(env.node, "GET", "/api/health/checks/certificate-expiration/1/moons")[0], 400)


@case()
def test_definitions_as_a_form(env):
    vhost, name = env.vhost(), env.name()
    document = json.dumps({"queues": [{"name": name, "durable": True, "auto_delete": False,
                                       "arguments": {}}]})
    body = "\r\n".join(("--line", 'content-disposition: form-data; name="file"; filename="d"', "", document,
                        "--line--", ""))
    status, text = ask(env.node, "POST", f"/api/definitions/{vhost}", body,
                       content_type="multipart/form-data; boundary=line")
    eq(status, 204, text)
    eq([one["name"] for one in get(env.node, f"/api/queues/{vhost}?columns=name")], [name])


@case(node="own", oracle=False, reason="takes long there")
def test_certificates_of_all_ports(env):
    node = env.suite.nodes.make(env.name("tls"), plugins=("rabbitmq_management", "rabbitmq_prometheus"))
    port = node.http_port + 1
    tls = certificate(node.folder)
    node.config_path.write_text(f"management.ssl.port = {node.http_port}\n{tls}prometheus.ssl.port = {port}\n"
                                + tls.replace("management", "prometheus"))
    node.start()
    env.undo(node.stop)
    until(lambda: f"port: {port}" in node.ctl("listeners", tool="rabbitmq-diagnostics").out, "the listener")
    status, text = ask(node, "GET", "/metrics", port=port, tls=True)
    eq((status, "rabbitmq_identity_info" in text), (200, True))
    path = "/api/health/checks/certificate-expiration"
    eq(ask(node, "GET", f"{path}/1/days", port=node.http_port, tls=True)[0], 200)
    status, text = ask(node, "GET", f"{path}/1/weeks", port=node.http_port, tls=True)
    eq((status, json.loads(text)["reason"]), (503, "Certificates expiring"))
    # A renewed one counts on both ports without a restart.
    old = [ssl.get_server_certificate(("127.0.0.1", one)) for one in (node.http_port, port)]
    certificate(node.folder)
    until(lambda: not {ssl.get_server_certificate(("127.0.0.1", one))
                       for one in (node.http_port, port)} & set(old),
          "the new certificate", 30)


# -- rabbitmqadmin -------------------------------------------------------------------------------

def admin(env, script, *words, code=0):
    """What the tool prints."""
    done = subprocess.run([sys.executable, str(script), "-P", str(env.node.http_port), *words],
                          capture_output=True,
                          text=True, timeout=30, cwd=env.node.folder)
    eq(done.returncode, code, " ".join(words) + "\n" + done.stdout + done.stderr)
    return done.stdout + done.stderr


@case()
def test_rabbitmqadmin_is_served_and_works(env):
    status, text = ask(env.node, "GET", "/cli/rabbitmqadmin", authorization="")
    eq(status, 200)
    eq(text, served_source())
    script = env.node.folder / env.name("admin.py")
    script.write_text(text)
    vhost, queue = env.vhost(), env.name()
    run = lambda *words, **kw: admin(env, script, "-V", vhost, *words, **kw)  # noqa: E731
    eq(run("declare", "queue", f"name={queue}", "durable=true"), "queue declared\n")
    eq(run("declare", "exchange", "name=x", "type=topic"), "exchange declared\n")
    eq(run("declare", "binding", "source=x", f"destination={queue}", "routing_key=a.#"), "binding declared\n")
    eq(run("publish", "exchange=x", "routing_key=a.b", "payload=hello"), "Message published\n")
    eq(run("publish", "exchange=x", "routing_key=b", "payload=hello"), "Message published but NOT routed\n")
    match(run("get", f"queue={queue}"), r"\| a\.b +\| x +\| 0 +\| hello +\| 5 ")
    match(run("-f", "tsv", "list", "queues", "name", "arguments"), rf"name\targuments\n{queue}\t")
    eq(run("-f", "bash", "list", "exchanges", "name").split()[-1], "x")
    eq(run("purge", "queue", f"name={queue}"), "queue purged\n")
    eq(run("-q", "delete", "queue", f"name={queue}"), "")
    has(run("delete", "queue", f"name={queue}", code=1), "*** Not found")
    has(run("declare", "queue", code=1), "name")
    saved = str(env.node.folder / env.name("defs"))
    has(run("export", saved), "Exported definitions")
    has(run("import", saved), "definitions")
