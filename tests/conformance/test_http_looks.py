"""Paths of the management API that RabbitMQ has not: search, previews, looks into queues, live views."""

import base64
import http.client
import json
import urllib.parse

from harness import bodies, case, count, drain, eq, has, until, until_count
from node import HTTP_TIMEOUT
from test_http import KEY, ask, get

OURS = {"oracle": False, "reason": "3.10 has no such path"}


def as_user(user, password="pw"):
    """The header of requests of somebody else than guest."""
    return {"authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


@case(**OURS)
def test_search_finds_what_the_user_may_see(env):
    word = env.name("needle")
    mine, other = env.vhost(), env.vhost()
    env.ch(vhost=mine).declare(f"in-the-{word.upper()}-stack")
    env.ch(vhost=other).declare(word)
    env.ch(vhost=other).exchange(f"{word}-x", "topic")
    path = f"/api/search?q={word}"
    eq([(one["kind"], one["name"], one["vhost"]) for one in get(env.node, path)["items"]],
       [("queue", word, other), ("exchange", f"{word}-x", other),
        ("queue", f"in-the-{word.upper()}-stack", mine)])
    user = env.user(vhost=mine, tags=("management",))
    eq([one["vhost"] for one in get(env.node, path, **as_user(user))["items"]], [mine])
    eq(ask(env.node, "GET", f"/api/search?q={user}", **as_user(user))[0], 200)
    eq(get(env.node, f"/api/search?q={user}", **as_user(user))["items"], [])
    eq([one["kind"] for one in get(env.node, f"/api/search?q={user}")["items"]], ["user"])
    eq(ask(env.node, "GET", "/api/search")[0], 400)


@case(**OURS)
def test_search_gives_the_best_fifty(env):
    vhost, word = env.vhost(), env.name("many")
    queues = [{"name": f"a{n:03}-{word}"} for n in range(60)] + [{"name": word}]
    eq(ask(env.node, "POST", f"/api/definitions/{vhost}", json.dumps({"queues": queues}))[0], 204)
    found = get(env.node, f"/api/search?q={word}")
    eq((len(found["items"]), found["items"][0]["name"], found["more"]), (50, word, True))


@case(**OURS)
def test_a_dry_run_changes_nothing(env):
    vhost, name = env.vhost(), env.name()
    document = json.dumps({"queues": [{"name": name}]})
    path = f"/api/definitions/{vhost}"
    said = json.loads(ask(env.node, "POST", path + "?dry_run=true", document)[1])
    eq(said.pop("policy_effects")["groups"], [])
    eq(said, {"ok": True, "total": 1,
              "changes": [{"action": "create", "kind": "queue", "name": name, "vhost": vhost}]})
    eq(get(env.node, f"/api/queues/{vhost}"), [])
    eq(ask(env.node, "POST", path, document)[0], 204)
    eq(json.loads(ask(env.node, "POST", path + "?dry_run=true", document)[1])["total"], 0)
    status, text = ask(env.node, "POST", path + "?dry_run=true", '{"queues": [\n{"name": 7}]}')
    eq((status, json.loads(text)["ok"]), (200, False))
    has(json.loads(text)["fault"], "line 2")


@case(**OURS)
def test_explain_stop_over_http(env):
    node = get(env.node, "/api/overview")["node"]
    said = get(env.node, f"/api/explain/stop/{node}")
    eq(set(said), {"ok", "text", "reasons"})
    has(said["text"], node)
    eq(ask(env.node, "GET", "/api/explain/stop/rabbit@nowhere")[0], 404)
    user = env.user(tags=("management",))
    eq(ask(env.node, "GET", f"/api/explain/stop/{node}", **as_user(user))[0], 401)


# -- messages ------------------------------------------------------------------------------------

def messages(env, queue, query=""):
    """(payloads, the whole answer)."""
    said = get(env.node, f"/api/queues/%2f/{queue}/messages{query}")
    return [one["payload"] for one in said["messages"]], said


@case(**OURS)
def test_looking_takes_nothing(env):
    """Beside a busy consumer: count, order, redelivered and delivery count stay as they were."""
    ch, queue = env.ch(), env.name()
    ch.declare(queue, durable=True, arguments={"x-queue-type": "quorum"})
    for number in range(1500):
        ch.publish("", queue, str(number), {"delivery_mode": 2, "headers": {"n": number}})
    until_count(ch, queue, 1500)
    busy = env.ch()
    busy.qos(20)
    busy.consume(queue)
    held = [busy.delivery() for _ in range(20)]
    shown, at = [], ""
    while at is not None:
        payloads, said = messages(env, queue, f"?limit=1000&from={at}")
        shown, at = shown + payloads, said["next"]
    eq(shown, [str(number) for number in range(20, 1500)])
    eq([one.body for one in held], [str(number).encode() for number in range(20)])
    taken, said = messages(env, queue, "?state=unacked")
    eq(taken, [str(number) for number in range(20)])
    eq({one["holder"]["user"] for one in said["messages"]}, {"guest"})
    busy.ack(held[-1].delivery_tag, multiple=True)
    for number in range(20, 40):
        one = busy.delivery()
        eq((one.body, one.redelivered, one.headers), (str(number).encode(), False, {"n": number}))
    eq(count(ch, queue), 1460)


@case(**OURS)
def test_messages_are_found_by_text(env):
    ch, queue = env.ch(), env.name()
    ch.declare(queue)
    ch.publish("", queue, b"An Apple", {"headers": {"color": "red"}})
    ch.publish("", queue, b"\xff\xfe")
    ch.publish("", queue, "h\u00e4user".encode() * 50000, {"content_type": "text/plain"})
    until_count(ch, queue, 3)
    eq(messages(env, queue, "?text=apple")[0], ["An Apple"])
    eq(messages(env, queue, "?text=RED")[0], ["An Apple"])
    said = messages(env, queue, "?truncate=2")[1]["messages"]
    eq([(one["payload"], one["payload_encoding"], one["payload_bytes"]) for one in said],
       [("An", "string", 8), ("//4=", "base64", 2), ("h", "string", 350000)])
    eq(said[2]["properties"]["content_type"], "text/plain")
    eq(messages(env, queue, "?truncate=3&payload_from=3")[0][0], "App")
    for wrong in ("?limit=0", "?limit=many", "?from=there", "?state=lost"):
        eq(ask(env.node, "GET", f"/api/queues/%2f/{queue}/messages{wrong}")[0], 400, wrong)


@case(table={"classic": "classic", "quorum": "quorum"}, **OURS)
def test_chosen_messages_move_or_go(env, kind):
    ch, queue, target = env.ch(), env.name(), env.name("target")
    for name in (queue, target):
        ch.declare(name, durable=True, arguments={"x-queue-type": kind})
    for number in range(10):
        ch.publish("", queue, str(number).encode())
    until_count(ch, queue, 10)
    ids = [one["id"] for one in messages(env, queue)[1]["messages"]]
    path = f"/api/queues/%2f/{queue}"

    def change(method, where, body, code=200):
        status, text = ask(env.node, method, path + where, json.dumps(body))
        eq(status, code, text)
        return json.loads(text)

    eq(change("DELETE", "/messages", {"ids": [ids[3], ids[5]]}), {"removed": 2, "missing": 0})
    eq(change("POST", "/move", {"target": target, "ids": [ids[5], ids[7], ids[0]]}),
       {"moved": 2, "missing": 1})
    eq((messages(env, queue)[0], messages(env, target)[0]), (list("124689"), list("70")))
    change("POST", "/move", {"target": "nowhere", "all": True}, 404)
    change("POST", "/move", {"target": queue, "all": True}, 400)
    change("DELETE", "/messages", {}, 400)
    change("DELETE", "/messages", {"ids": ids, "all": True}, 400)
    eq(count(ch, queue), 6)
    eq(change("POST", "/move", {"target": target, "all": True}), {"moved": 6, "missing": 0})
    eq(bodies(drain(ch, target)), list("70124689"))
    eq(change("DELETE", "/messages", {"all": True}), {"removed": 0, "missing": 0})


@case(**OURS)
def test_a_message_stays_when_the_target_refuses_it(env):
    ch, queue, target = env.ch(), env.name(), env.name("full")
    ch.declare(queue)
    ch.declare(target, arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
    for number in range(5):
        ch.publish("", queue, str(number).encode())
    until_count(ch, queue, 5)
    status, text = ask(env.node, "POST", f"/api/queues/%2f/{queue}/move",
                       json.dumps({"target": target, "all": True}))
    eq(status, 409, text)
    eq(sorted(bodies(drain(ch, queue)) + bodies(drain(ch, target))), list("01234"))


@case(**OURS)
def test_looking_needs_the_right_to_read(env):
    ch, queue = env.ch(), env.name()
    ch.declare(queue)
    user = env.user(read="", tags=("monitoring",))
    for method, path, body in (("GET", "messages", None), ("DELETE", "messages", '{"all":true}'),
                               ("POST", "move", '{"all":true,"target":"x"}')):
        status = ask(env.node, method, f"/api/queues/%2f/{queue}/{path}", body, **as_user(user))[0]
        eq(status in (401, 403), True, f"{method} {path}: {status}")


# -- live views ----------------------------------------------------------------------------------

class Stream:
    """A live view as a program reads it."""

    def __init__(self, env, query, **headers):
        self.link = http.client.HTTPConnection("127.0.0.1", env.node.http_port, timeout=HTTP_TIMEOUT)
        self.link.request("GET", f"/api/live?view={query}",
                          headers={"authorization": KEY, "accept-encoding": "gzip", **headers})
        self.answer = self.link.getresponse()
        env.undo(self.close)

    def next(self):
        """The next event, ("", None) for a step without news; nothing at the end."""
        lines = []
        while (line := self.answer.readline().decode().rstrip("\n")):
            lines.append(line)
        if not lines:
            return None
        fields = dict(line.split(": ", 1) for line in lines if not line.startswith(":"))
        return fields.get("event", ""), json.loads(fields["data"]) if "data" in fields else None

    def until(self, probe):
        """The first event that the probe likes."""
        for _ in range(15):
            event = self.next()
            if event is None or (event[1] is not None and probe(event)):
                return event
        raise AssertionError(f"no such event; the last one was {event}")

    def close(self):
        self.link.close()


@case(**OURS)
def test_live_views_follow(env):
    ch, queue = env.ch(), env.name()
    ch.declare(queue)
    one = Stream(env, urllib.parse.quote(f"queue/%2F/{queue}", safe=""))
    eq(one.answer.getheader("content-type"), "text/event-stream")
    eq(one.next()[1]["messages"], 0)
    rows = Stream(env, f"queues&name={queue}&columns=name,messages")
    eq(rows.next()[1]["items"], [{"name": queue, "messages": 0}])
    ch.publish("", queue, b"x")
    one.until(lambda event: event[1]["messages"] == 1)
    rows.until(lambda event: event[1]["items"][0]["messages"] == 1)
    ch.delete(queue)
    eq(one.until(lambda event: event[0] == "end")[1]["status"], 404)
    eq(one.next(), None)
    eq(set(Stream(env, "overview").next()[1]) >= {"queue_totals", "object_totals"}, True)
    eq(Stream(env, "users").answer.status, 400)


@case(table={"tag": ("set_user_tags",), "password": ("change_password", "other"), "user": ("delete_user",)},
      **OURS)
def test_a_right_withdrawn_ends_the_live_view(env, change):
    user = env.user(tags=("monitoring",))
    stream = Stream(env, "nodes", **as_user(user))
    eq(stream.next()[0], "")
    env.ctl(change[0], user, *change[1:])
    eq(stream.until(lambda event: event[0] == "end")[1]["status"], 401)


@case(node="own", **OURS)
def test_live_views_have_64_places(env):
    env.node = env.suite.nodes.make(env.name("live"), plugins=("rabbitmq_management",)).start()
    env.undo(env.node.stop)
    until(lambda: ask(env.node, "GET", "/api/whoami")[0] == 200, "the API")
    streams = [Stream(env, "overview") for _ in range(64)]
    eq({stream.answer.status for stream in streams}, {200})
    eq(Stream(env, "overview").answer.status, 503)
    streams[0].close()
    until(lambda: Stream(env, "overview").answer.status == 200, "a place")
