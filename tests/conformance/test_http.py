"""The management API as a node of its own serves it: who may ask, and through which ports."""

import base64
import datetime
import gzip
import http.client
import json
import re
import socket
import ssl
import subprocess
import urllib.parse

from harness import case, eq, has, until
from node import HTTP_TIMEOUT

KEY = "Basic " + base64.b64encode(b"guest:guest").decode()


def ask(node, method, path, body=None, port=None, tls=False, **headers):
    """(status, text) of one request with exactly these headers beside the credentials."""
    context = ssl._create_unverified_context() if tls else None
    link = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=HTTP_TIMEOUT) if tls else \
        http.client.HTTPConnection("127.0.0.1", port or node.http_port, timeout=HTTP_TIMEOUT)
    link.request(method, path, body,
                 {"authorization": KEY, **{k.replace("_", "-"): v for k, v in headers.items()}})
    answer = link.getresponse()
    text = answer.read().decode()
    link.close()
    return answer.status, text


@case(oracle=False, reason="3.10 lets the pages of any site do everything")
def test_pages_of_other_sites_change_nothing(env):
    name = env.name("evil")
    body = json.dumps({"password": "x", "tags": "administrator"})
    path = f"/api/users/{name}"
    for headers in ({"origin": "http://evil.example"}, {"sec_fetch_site": "cross-site"},
                    {"origin": "null", "content_type": "text/plain"}):
        eq(ask(env.node, "PUT", path, body, **headers)[0], 403, str(headers))
        eq(ask(env.node, "POST", "/api/users/bulk-delete", '{"users":[]}', **headers)[0], 403, str(headers))
    eq(ask(env.node, "GET", path)[0], 404)
    own = {"origin": f"http://127.0.0.1:{env.node.http_port}", "sec_fetch_site": "same-origin"}
    eq(ask(env.node, "PUT", path, body, content_type="text/plain", **own)[0], 415)
    eq(ask(env.node, "PUT", path, body, content_type="application/json", **own)[0], 201)
    eq(ask(env.node, "DELETE", path, **own)[0], 204)


@case(table={"curl": "application/x-www-form-urlencoded", "json": "application/json"})
def test_tools_need_no_special_headers(env, kind):
    path = "/api/users/" + env.name("tool")
    eq(ask(env.node, "PUT", path, '{"password":"x","tags":""}', content_type=kind)[0], 201)
    eq(ask(env.node, "DELETE", path)[0], 204)


@case(oracle=False, reason="3.10 reads the body first")
def test_a_large_body_is_not_waited_for_without_a_tag(env):
    name = env.name("plain")
    eq(ask(env.node, "PUT", f"/api/users/{name}", '{"password":"x","tags":""}')[0], 201)
    link = http.client.HTTPConnection("127.0.0.1", env.node.http_port, timeout=HTTP_TIMEOUT)
    link.putrequest("POST", "/api/definitions")
    link.putheader("authorization", "Basic " + base64.b64encode(f"{name}:x".encode()).decode())
    link.putheader("content-length", "9999999")
    link.endheaders()
    eq(link.getresponse().status, 401)
    link.close()
    eq(ask(env.node, "DELETE", f"/api/users/{name}")[0], 204)


@case(oracle=False, reason="the number of places is our own")
def test_one_address_cannot_take_all_places(env):
    # Not from 127.0.0.1: the tests that run beside this one need their places.
    silent = [socket.create_connection(("127.0.0.1", env.node.http_port), source_address=("127.0.0.2", 0))
              for _ in range(300)]
    link = http.client.HTTPConnection("127.0.0.1", env.node.http_port, timeout=HTTP_TIMEOUT)
    link.request("GET", "/api/whoami", headers={"authorization": KEY})
    eq(link.getresponse().status, 200)
    for one in (link, *silent):
        one.close()


def certificate(folder):
    """Files of a self-signed certificate, as rabbitmq.conf wants them."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj",
                    "/CN=localhost", "-keyout", folder / "key.pem", "-out", folder / "cert.pem"],
                   check=True, capture_output=True)
    return (f"management.ssl.cacertfile = {folder}/cert.pem\nmanagement.ssl.certfile = {folder}/cert.pem\n"
            f"management.ssl.keyfile = {folder}/key.pem\n")


@case(node="own", oracle=False, reason="the oracle's tool takes long, and has no such listing")
def test_tls_alone_opens_no_plain_port(env):
    node = env.suite.nodes.make(env.name("tls"))
    node.config_path.write_text(f"management.ssl.port = {node.http_port}\n" + certificate(node.folder))
    node.plugins_path.write_text("[rabbitmq_management].\n")
    node.start()
    env.undo(node.stop)
    until(lambda: f"port: {node.http_port}" in node.ctl("listeners", tool="rabbitmq-diagnostics").out,
          "the listener")
    listeners = node.ctl("listeners", tool="rabbitmq-diagnostics").out
    has(listeners, "protocol: https")
    eq("protocol: http," in listeners, False, listeners)
    eq(ask(node, "GET", "/api/overview", port=node.http_port, tls=True)[0], 200)
    # More than one piece of TLS and of the answer.
    definitions = json.dumps({"queues": [{"name": f"q{n}" + "x" * 200, "vhost": "/", "durable": True,
                                          "auto_delete": False, "arguments": {}} for n in range(500)]})
    eq(ask(node, "POST", "/api/definitions", definitions, port=node.http_port, tls=True)[0], 204)
    status, text = ask(node, "GET", "/api/queues", port=node.http_port, tls=True)
    eq((status, len(json.loads(text))), (200, 500))


@case(node="own", table={"one": "/rabbit", "two": "/tools/rabbit"})
def test_the_api_and_the_page_are_served_behind_a_path_prefix(env, prefix):
    node = env.suite.nodes.make(env.name("prefix"), config=f"management.path_prefix = {prefix}\n",
                                plugins=("rabbitmq_management",)).start()
    env.undo(node.stop)
    until(lambda: ask(node, "GET", prefix + "/api/overview")[0] == 200, "the API behind its prefix")
    if env.oracle:
        return
    eq([ask(node, "GET", prefix + path)[0] for path in ("", "/", "/cli/rabbitmqadmin", "/other")],
       [301, 200, 200, 404])
    for file in re.findall(r'(?:src|href)="(assets/[^"]+)"', ask(node, "GET", prefix + "/")[1]):
        eq(ask(node, "GET", f"{prefix}/{file}")[0], 200, file)


# -- lists ---------------------------------------------------------------------------------------

def get(node, path, **headers):
    status, text = ask(node, "GET", path, **headers)
    eq(status, 200, path + " " + text[:200])
    return json.loads(text)


@case(oracle=False, reason="3.10 shows figures seconds later")
def test_a_page_of_many_queues_in_any_order(env):
    vhost = env.vhost()
    env.undo(lambda: env.ctl("delete_vhost", vhost))  # The queues would slow down all later tests.
    queues = [{"name": f"Q{n:04}", "durable": True, "auto_delete": False,
               "arguments": {"x-max-length": n + 1}} for n in range(1200)]
    eq(ask(env.node, "POST", f"/api/definitions/{vhost}", json.dumps({"queues": queues}))[0], 204)
    ch = env.ch(vhost=vhost)
    for name, count in (("Q0700", 3), ("Q0003", 2), ("Q1100", 1)):
        for _ in range(count):
            ch.publish("", name, b"x")
    ch.sync()
    path = f"/api/queues/{vhost}?columns=name,messages&page=1&page_size=3&sort_reverse=true&sort="
    longest = [{"name": name, "messages": length}
               for name, length in (("Q0700", 3), ("Q0003", 2), ("Q1100", 1))]
    until(lambda: get(env.node, path + "messages")["items"] == longest,
          "the messages in the order that the last look at all queues gives", 30)
    eq([q["name"] for q in get(env.node, path + "arguments.x-max-length")["items"]],
       ["Q1199", "Q1198", "Q1197"])
    last = get(env.node, f"/api/queues/{vhost}?page=12&page_size=100&columns=name")
    eq((last["total_count"], last["page_count"], last["items"][0]), (1200, 12, {"name": "Q1100"}))
    some = get(env.node, f"/api/queues/{vhost}?page=1&name=q119&columns=name")
    eq((some["filtered_count"], some["items"][0]), (10, {"name": "Q1190"}))
    eq([q["name"] for q in get(env.node, f"/api/queues/{vhost}")], [q["name"] for q in queues])
    eq(ask(env.node, "GET", f"/api/queues/{vhost}?page=13")[0], 400)
    has(ask(env.node, "GET", f"/api/queues/{vhost}?page=13")[1], "page_out_of_range")
    listed = env.ctl("-q", "list_queues", "-p", vhost, "name", "--no-table-headers").out.split()
    alone = env.suite.nodes.members == 1  # else they come node by node
    eq(listed if alone else sorted(listed), [q["name"] for q in queues])


@case()
def test_a_policy_reaches_every_queue_of_many(env):
    """Also with a pattern that takes very long to fail, as a hostile one does."""
    vhost = env.vhost()
    queues = [{"name": f"{'a' * 40}{n:03}!", "durable": False, "auto_delete": False, "arguments": {}}
              for n in range(300)]
    eq(ask(env.node, "POST", f"/api/definitions/{vhost}", json.dumps({"queues": queues}),
           content_type="application/json")[0], 204)
    for name, pattern in (("slow", "^(a+)+$"), ("short", "!$")):
        body = json.dumps({"pattern": pattern, "definition": {"max-length": 1}, "apply-to": "queues"})
        path = f"/api/policies/{vhost}/{name}"
        eq(ask(env.node, "PUT", path, body, content_type="application/json")[0], 201)
    ch = env.ch(vhost=vhost)

    def shortened(queue):
        for _ in range(3):
            ch.publish("", queue, b"x")
        ch.sync()
        return ch.call("queue.declare", queue=queue, passive=True).message_count == 1
    for queue in (queues[0], queues[150], queues[-1]):
        until(lambda q=queue["name"]: shortened(q), "the policy on " + queue["name"])


@case()
def test_idle_queues_say_since_when(env):
    """asked RabbitMQ 3.10.8: classic queues, once they have done nothing for a while."""
    vhost, n = env.vhost(), env.name()
    env.ch(vhost=vhost).declare(n, durable=True)

    def told():
        return get(env.node, f"/api/queues/{vhost}/{n}").get("idle_since")
    since = datetime.datetime.fromisoformat(until(told, "the time", 20))
    passed = datetime.datetime.now(datetime.timezone.utc) - since
    assert datetime.timedelta() <= passed < datetime.timedelta(hours=1)
    eq(since.isoformat(timespec="milliseconds"), told())


@case()
def test_gzip_for_those_who_ask(env):
    link = http.client.HTTPConnection("127.0.0.1", env.node.http_port, timeout=HTTP_TIMEOUT)
    link.request("GET", "/api/exchanges", headers={"authorization": KEY, "accept-encoding": "gzip"})
    answer = link.getresponse()
    eq(answer.getheader("content-encoding"), "gzip")
    eq("amq.direct" in [x["name"] for x in json.loads(gzip.decompress(answer.read()))], True)


@case(oracle=False, reason="3.10 answers 500, or text that is no JSON")
def test_names_with_any_byte(env):
    vhost, odd = env.vhost(), b"bad\xff\x1b[31m"
    ch = env.ch(vhost=vhost)
    ch.declare(odd, durable=True)
    rows = get(env.node, f"/api/queues/{vhost}")
    eq([q["name"] for q in rows], ["bad\ufffd\x1b[31m"])
    definitions = get(env.node, f"/api/definitions/{vhost}")
    other = env.vhost()
    eq(ask(env.node, "POST", f"/api/definitions/{other}", json.dumps(definitions))[0], 204)
    name = urllib.parse.quote(odd)
    eq(ask(env.node, "GET", f"/api/queues/{other}/{name}")[0], 200)
    eq(ask(env.node, "DELETE", f"/api/queues/{other}/{name}")[0], 204)


# -- rates and metrics ---------------------------------------------------------------------------

def rates_node(env, name, plugins=("rabbitmq_management",), config=""):
    config = "collect_statistics_interval = 300\n" + config
    node = env.suite.nodes.make(env.name(name), plugins=plugins, config=config).start()
    env.undo(node.stop)
    until(lambda: ask_or_none(node), "the API")
    return node


def ask_or_none(node):
    try:
        return ask(node, "GET", "/api/overview")[0] == 200
    except OSError:
        return None


@case(node="own")
def test_every_rate_follows_the_flow_of_messages(env):
    """Each place where tools read a rate has one while messages flow, and 0.0 when they do not."""
    node = rates_node(env, "rates")
    ch = env.ch(port=node.port)
    ch.declare("moves", durable=True)
    ch.confirm()
    places = (("/api/overview", "message_stats", "publish_details"),
              ("/api/overview", "message_stats", "confirm_details"),
              ("/api/vhosts/%2F", "message_stats", "publish_details"),
              ("/api/vhosts/%2F", "recv_oct_details"),
              ("/api/queues/%2F/moves", "message_stats", "publish_details"),
              ("/api/queues/%2F/moves", "messages_details"),
              ("/api/exchanges/%2F/amq.default", "message_stats", "publish_in_details"),
              ("/api/connections", 0, "recv_oct_details"),
              ("/api/channels", 0, "message_stats", "publish_details"))

    def rate(place):
        value = get(node, place[0])
        for step in place[1:]:
            try:
                value = value[step]
            except (KeyError, IndexError):
                return None
        return value["rate"]

    def moving():
        for _ in range(20):
            ch.publish("", "moves", b"x")
        ch.sync()
        return all(rate(place) for place in places)
    until(moving, "a rate in every place", 30)
    until(lambda: rate(places[4]) == 0, "no rate without messages", 30)
    has(ask(node, "GET", "/api/queues/%2F/moves")[1], '"rate":0.0')
    details = get(node, "/api/queues/%2F/moves?lengths_age=60&lengths_incr=5")["messages_details"]
    eq((len(details["samples"]), sorted(details)), (13, ["avg", "avg_rate", "rate", "samples"]))
    eq(details["samples"][0]["timestamp"] - details["samples"][1]["timestamp"], 5000)


METRIC = re.compile(r"^([a-z_]+)(?:\{(.*)\})? (\S+)$")


def metrics(port, path="/metrics"):
    """{(name, labels): value}"""
    link = http.client.HTTPConnection("127.0.0.1", port, timeout=HTTP_TIMEOUT)
    link.request("GET", path)
    answer = link.getresponse()
    eq(answer.status, 200, path)
    has(answer.getheader("content-type"), "text/plain; version=0.0.4")
    found = {}
    for line in answer.read().decode().splitlines():
        if not line.startswith("#"):
            name, labels, value = METRIC.match(line).groups()
            key = (name, labels or "")
            eq(key in found, False, f"twice: {line}")
            found[key] = float(value)
    link.close()
    return found


@case(node="own", oracle=False, reason="3.10 forgets in its sums what is deleted")
def test_metrics_count_published_and_delivered_messages(env):
    from node import free_port
    port = free_port()
    node = rates_node(env, "metrics", ("rabbitmq_management", "rabbitmq_prometheus"),
                      f"prometheus.tcp.port = {port}\n")
    ch = env.ch(port=node.port)
    ch.declare("kept", durable=True)
    ch.declare("gone")
    for name in ("kept", "kept", "gone", "nowhere"):
        ch.publish("", name, b"x" * 150)
    ch.get("gone", no_ack=True)
    ch.sync()
    delivered = ("rabbitmq_global_messages_delivered_total",
                 'protocol="amqp091",queue_type="rabbit_classic_queue"')
    until(lambda: metrics(port)[("rabbitmq_queue_messages_ready", "")] == 2, "the ready messages")
    before = metrics(port)
    eq(before[delivered], 1)
    eq(before[("rabbitmq_global_messages_received_total", 'protocol="amqp091"')], 4)
    eq(before[("rabbitmq_global_messages_unroutable_dropped_total", 'protocol="amqp091"')], 1)
    eq(before[("rabbitmq_message_size_bytes_bucket", 'protocol="amqp091",le="100.0"')], 0)
    eq(before[("rabbitmq_message_size_bytes_bucket", 'protocol="amqp091",le="1000.0"')], 4)
    ch.delete("gone")
    until(lambda: metrics(port)[("rabbitmq_queues", "")] == 1, "the end of a queue")
    after = metrics(port)
    for (name, labels), value in before.items():
        if name.endswith("_total"):
            eq(after[name, labels] >= value, True, f"{name}{{{labels}}}: {value}, {after[name, labels]}")
    one = metrics(port, "/metrics/per-object")
    eq(one[("rabbitmq_queue_messages_ready", 'vhost="/",queue="kept"')], 2)
    chosen = metrics(port, "/metrics/detailed?family=queue_coarse_metrics&vhost=%2F&queue=ke")
    eq(chosen[("rabbitmq_detailed_queue_messages", 'vhost="/",queue="kept"')], 2)
    eq({name for name, _ in chosen} - {"rabbitmq_build_info", "rabbitmq_identity_info"},
       {"rabbitmq_detailed_queue_messages", "rabbitmq_detailed_queue_messages_ready",
        "rabbitmq_detailed_queue_messages_unacked"})
    parts = metrics(port, "/metrics/memory-breakdown")
    eq(any(name.startswith("rabbitmq_memory_") for name, _ in parts), True)
    link = http.client.HTTPConnection("127.0.0.1", port, timeout=HTTP_TIMEOUT)
    link.request("GET", "/metrics/other")
    eq(link.getresponse().status, 404)
