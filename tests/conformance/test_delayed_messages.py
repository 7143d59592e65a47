"""The tool and the HTTP API list, cancel and release the messages of a delayed exchange."""

import base64
import json
import urllib.parse

from amqp10_wire import Sym, connect, message
from harness import bodies, case, drain, eq, has, until, until_count
from test_audit import Audit

OURS = {"oracle": False, "reason": "RabbitMQ's plugin only counts delayed messages"}
HOUR = 3_600_000


class Delays:
    """A virtual host with the delayed exchange "later", and the queue "work" behind it."""

    def __init__(self, env, arguments=None):
        self.env, self.vhost = env, env.vhost()
        self.ch = env.ch(vhost=self.vhost)
        self.ch.exchange("later", "x-delayed-message", durable=True, arguments={"x-delayed-type": "topic"})
        self.ch.declare("work", arguments, durable=True)
        self.ch.bind("work", "later", "#")

    def put(self, *ids):
        """Each message is due an hour before the previous one, and has its number as the body."""
        for number, name in enumerate(ids):
            self.ch.publish("later", "k", str(number),
                            {"message_id": name, "headers": {"x-delay": (len(ids) - number) * HOUR}})
        until(lambda: self.http()["total"] == len(ids), "the delayed messages")

    def http(self, rest="", body=None, code=200, exchange="later", **who):
        path = f"/api/exchanges/{self.vhost}/{exchange}/delayed{rest}"
        status, answer = self.env.http("GET" if body is None else "POST", path, body, **who)
        eq(status, code, str(answer))
        return answer

    def user(self, configure="^$", write="^$", read="^later$"):
        return self.env.user(configure, write, read, vhost=self.vhost, tags=("management",))

    def expect_changes(self, user, code):
        for route in ("/cancel", "/release"):
            self.http(route, {"message_ids": ["unknown"]}, code, user=user, password="pw")

    def ctl(self, verb, *words):
        return self.env.ctl(f"{verb}_delayed_messages", "-p", self.vhost, "later", *words, check=False)


@case(**OURS)
def test_delayed_messages_are_listed_in_pages_and_released_in_the_order_of_their_times(env):
    at, ids = Delays(env), [str(number) for number in range(600)]
    at.put(*ids)
    first = at.http("?limit=350")
    second = at.http(f"?limit=250&from={first['next']}")
    rows = first["messages"] + second["messages"]
    eq(([row["message_id"] for row in rows], second["next"]), (ids[::-1], None))
    eq((rows[0]["due_at"] - rows[0]["published_at"], rows[0]["state"]), (HOUR, "waiting"))
    start = at.ctl("list", "--limit", 598).err.split("--from ")[1].strip()
    rows = json.loads(at.ctl("list", "--from", start, "--formatter", "json").out)
    eq([row["message_id"] for row in rows], ["1", "0"])
    has(at.ctl("release", "--all").out, "Released 600 of 600")
    until_count(at.ch, "work", 600)
    eq(bodies(drain(at.ch, "work")), ids[::-1])


@case(**OURS)
def test_the_id_of_a_delayed_message_may_have_any_bytes(env):
    at = Delays(env)
    odd = [b"\xff\0", b"\xfe\0", b"\x1b[2J\n\t<b>"]
    at.put(*odd, "--all", "stays")
    encoded = [base64.b64encode(name).decode() for name in odd]
    row, = at.http("?base64=true&message_id=" + urllib.parse.quote(encoded[0]))["messages"]
    eq(row["message_id_base64"], encoded[0])
    shown = at.ctl("list", "-s", "--base64", encoded[2]).out
    eq((len(shown.splitlines()), "\x1b" in shown), (1, False), shown)
    eq(at.http("/cancel", {"message_ids": encoded[:1], "base64": True})["cancelled"], 1)
    has(at.ctl("cancel", "--base64", *encoded[1:]).out, "Cancelled 2 of 4")
    has(at.ctl("cancel", "--", "--all").out, "Cancelled 1 of 2")
    eq([row["message_id"] for row in at.http()["messages"]], ["stays"])


@case(**OURS)
def test_a_place_selects_one_delayed_message_and_never_its_neighbour(env):
    at = Delays(env)
    at.put("twin", "twin", "twin")
    first, second, third = (row["place"] for row in at.http()["messages"])
    for cancelled in (1, 0):
        report = at.http("/cancel", {"place": second})
        eq((report["cancelled"], report["too_late"]), (cancelled, 1 - cancelled))
    for body in ({"place": ""}, {"place": 1}, {"place": "x"}, {"place": first, "all": True},
                 {"place": first, "message_ids": ["twin"]}):
        at.http("/cancel", body, 400)
    eq([row["place"] for row in at.http()["messages"]], [first, third])
    eq(at.http("/release", {"place": third})["released"], 1)
    until_count(at.ch, "work", 1)
    eq(bodies(drain(at.ch, "work")), ["0"])


@case(**OURS)
def test_a_delayed_message_of_amqp_1_0_is_cancelled_by_its_id(env):
    ch, name, client = env.ch(), env.name(), connect(env).start()
    ch.exchange(name, "fanout", arguments={"x-delayed-exchange": True})
    env.undo(lambda: env.http("DELETE", f"/api/exchanges/%2f/{name}"))
    ch.declare(name, exclusive=True)
    ch.bind(name, name)
    client.publish(client.sender(f"/exchanges/{name}"),
                   message(b"m", annotations={Sym("x-delay"): HOUR}, properties={"message_id": "a"}))
    has(env.ctl("cancel_delayed_messages", name, "a").out, "Cancelled 1 of 1")


@case(**OURS)
def test_the_answer_says_that_a_cancellation_came_too_late(env):
    at = Delays(env, {"x-max-length": 1, "x-overflow": "reject-publish"})
    at.put("waits", "refused", "routed")
    eq(at.http("/release", {"message_ids": ["routed", "refused"]})["released"], 2)
    until(lambda: [row["state"] for row in at.http()["messages"]] == ["routing", "waiting"], "the refusal")
    eq(at.http("/cancel", {"message_ids": ["waits", "refused", "routed"]}),
       {"cancelled": 1, "too_late": 1, "not_found": ["routed"], "total": 2, "uncertain": False,
        "finished": True})
    for word in ("routed", "refused", "--all"):
        done = at.ctl("cancel", word)
        eq((done.rc, "Too late" in done.out), (69, True), done.out)


@case(**OURS)
def test_bad_or_forbidden_requests_leave_delayed_messages_alone(env):
    at = Delays(env)
    at.put("a")
    for ids in ([], "a", [""], [1], ["x" * 256], ["a"] * 257):
        at.http("/cancel", {"message_ids": ids}, 400)
    for body in ({"all": False}, {"all": "no"}, {"all": True, "message_ids": ["a"]},
                 {"all": True, "dry_run": True}, {"message_ids": ["a"], "base64": True}):
        at.http("/cancel", body, 400)
    at.http("/cancel?message_id=b", {"all": True}, 400)
    for query in ("limit=0", "limit=1001", "limit=1x", "from=x", "from=3-1-1", "from=2-1"):
        at.http("?" + query, code=400)
    at.http(code=404, exchange="none")
    has(at.http(code=400, exchange="amq.direct")["reason"], "does not delay")
    eq([at.ctl("cancel", *words).rc for words in ((), ("a", "--all"))], [64, 64])
    blind, narrow = (env.user(read=read, vhost=at.vhost, tags=("management",))
                     for read in ("^work$", "^later$"))
    env.ctl("set_topic_permissions", "-p", at.vhost, narrow, "later", ".*", "^mine$")
    for user in (blind, narrow):
        for rest, body in (("", None), ("/cancel", {"all": True}), ("/release", {"all": True})):
            at.http(rest, body, 401, user=user, password="pw")
    eq(at.http()["total"], 1)


@case(**OURS)
def test_changing_delayed_messages_needs_more_than_the_rights_of_a_subscriber(env):
    at = Delays(env)
    at.put("a")
    subscriber, publisher, owner = at.user(), at.user(write="^later$"), at.user(configure="^later$")
    eq(at.http(user=subscriber, password="pw")["total"], 1)
    has(at.http("/cancel", {"all": True}, 401, user=subscriber, password="pw")["reason"], "purge every queue")
    for user, code in ((subscriber, 401), (publisher, 200), (owner, 200)):
        at.expect_changes(user, code)
    env.ctl("set_topic_permissions", "-p", at.vhost, publisher, "later", "^mine$", ".*")
    at.expect_changes(publisher, 401)
    eq(at.http("/cancel", {"all": True}, user=owner, password="pw")["cancelled"], 1)


@case(**OURS)
def test_a_user_who_may_purge_every_queue_behind_a_delayed_exchange_may_change_its_messages(env):
    at = Delays(env)
    worker = at.user(read="^(later|work.*)$")
    at.ch.exchange("next", "fanout")
    at.ch.declare("foreign", durable=True)
    at.ch.declare("work.log", {"x-queue-type": "stream"}, durable=True)
    at.ch.declare("work.own", exclusive=True)
    for source, destination in (("later", "next"), ("next", "later")):
        eq(env.http("POST", f"/api/bindings/{at.vhost}/e/{source}/e/{destination}", {})[0], 201)
    for queue, source in (("foreign", "later"), ("foreign", "next"), ("work.log", "later"),
                          ("work.own", "later")):
        at.expect_changes(worker, 200)
        at.ch.bind(queue, source, "other")
        at.expect_changes(worker, 401)
        at.ch.unbind(queue, source, "other")
    at.ch.bind("foreign", "amq.fanout", "")
    env.ctl("set_policy", "-p", at.vhost, "rest", "^next$", '{"alternate-exchange": "amq.fanout"}')
    at.expect_changes(worker, 401)
    at.ch.unbind("foreign", "amq.fanout", "")
    at.expect_changes(worker, 200)
    at.ch.unbind("work", "later", "#")
    at.expect_changes(worker, 401)


@case(node="own", **OURS)
def test_each_change_of_delayed_messages_leaves_one_audit_line(env):
    audit = Audit(env)
    ch = env.ch(port=audit.node.port)
    ch.confirm()
    ch.exchange("later", "fanout", arguments={"x-delayed-exchange": True})
    for name in ("a\n", "b", "c"):
        ch.publish_confirmed("later", "", "m", {"message_id": name, "headers": {"x-delay": HOUR}})
    audit.node.ctl("list_delayed_messages", "later")
    audit.http("POST", "exchanges/%2f/later/delayed/cancel", {"message_ids": ["a\n"]})
    audit.node.ctl("release_delayed_messages", "later", "--all")
    cancel, release = (one for one in audit.new() if "delayed" in one["action"])
    eq([cancel[key] for key in ("user", "name", "message_ids", "cancelled")], ["guest", "later", "a\n", 1])
    eq((release["user"], release["all"], release["released"]), ("rmq-cli", True, 2))
