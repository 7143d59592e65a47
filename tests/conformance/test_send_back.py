"""Dead letters go back to the queues in which they died."""

import concurrent.futures
import json

from harness import bodies, case, count, drain, eq, has, until, until_count, untyped
from mqtt_site import rule
from test_amqp10_messages import Queue
from test_audit import Audit
from test_http import ask

OURS = {"oracle": False, "reason": "RabbitMQ cannot send dead letters back"}
KINDS = {"classic": "classic", "quorum": "quorum"}


def outcomes(report):
    return {(row["queue"], row["outcome"]): row["messages"] for row in report["queues"]}


def history(*queues, exchange="", key="k"):
    deaths = [{"queue": queue, "reason": "expired", "count": 1, "exchange": exchange, "routing-keys": [key]}
              for queue in queues]
    return {"delivery_mode": 2, "headers": {"x-death": deaths}}


class Letters:
    """A virtual host with the dead-letter queue "dead"."""

    def __init__(self, env, kind="classic", arguments=None):
        self.env, self.kind, self.vhost = env, kind, env.vhost()
        self.path = f"/api/queues/{self.vhost}/dead/send-back"
        self.ch = env.ch(vhost=self.vhost)
        self.ch.confirm()
        self.ch.declare("dead", {"x-queue-type": kind, **(arguments or {})}, durable=True)

    def queue(self, name, arguments=None):
        self.ch.declare(name, {"x-queue-type": self.kind, "x-dead-letter-exchange": "",
                               "x-dead-letter-routing-key": "dead", **(arguments or {})}, durable=True)

    def put(self, body, props=None):
        self.ch.publish_confirmed("", "dead", body, props)

    def send_back(self, code=200, who=None, **body):
        login = {"user": who, "password": "pw"} if who else {}
        status, report = self.env.http("POST", self.path, body or {"all": True}, **login)
        eq(status, code, report)
        return report

    def ctl(self, command, *words):
        return self.env.ctl(command, "-p", self.vhost, "dead", *words, check=False)

    def take(self, queue):
        return bodies(drain(self.ch, queue))


@case(table=KINDS, **OURS)
def test_a_message_goes_back_only_to_its_queue_as_it_was_published(env, kind):
    at = Letters(env, kind)
    for name in ("work", "other"):
        at.queue(name)
        at.ch.bind(name, "amq.fanout")
    for body in "abc":
        at.ch.publish_confirmed("amq.fanout", f"key.{body}", body, {"expiration": "600000", "priority": 3})
        at.ch.reject(at.ch.get("work").delivery_tag, requeue=False)
    until_count(at.ch, "dead", 3)
    eq(at.send_back(all=True, dry_run=True)["sent"], 3)
    rows = json.loads(at.ctl("list_dead_letters", "--formatter", "json").out)
    eq([(row["queue"], row["reason"]) for row in rows], [("work", "rejected")] * 3)
    eq(outcomes(at.send_back(ids=[rows[1]["id"]] * 2)), {("work", "sent"): 1})
    eq(at.send_back(ids=[rows[1]["id"], "999999-1"])["missing"], 2)
    eq(at.send_back()["sent"], 2)
    eq([(got.exchange, got.routing_key, got.props["expiration"], got.props["priority"])
        for got in drain(at.ch, "work")], [("amq.fanout", f"key.{body}", "600000", 3) for body in "bac"])
    eq((at.take("other"), at.take("dead")), (list("abc"), []))


@case(table={name.replace("-", "_"): name for name in ("drop-head", "reject-publish", "reject-publish-dlx")},
      **OURS)
def test_messages_that_cannot_go_back_stay_untouched(env, overflow):
    at = Letters(env, "quorum", {"x-delivery-limit": 0})
    at.queue("short", {"x-queue-type": "classic", "x-max-length-bytes": 7, "x-overflow": overflow})
    at.ch.publish_confirmed("", "short", "live")
    letters = {"plain": None, "a": history("short"), "orphan": history("gone"), "too long": history("short"),
               "b": history("short"), "odd": {"headers": {"x-death": [7]}}, "own": history("dead"),
               "key": history("short", key="k" * 256)}
    for body, props in letters.items():
        at.put(body, props)
    kept = {("", "no_history"): 4, ("gone", "no_queue"): 1, ("short", "full"): 2}
    eq(outcomes(at.send_back()), {("short", "sent"): 1, **kept})
    eq(outcomes(at.send_back()), kept)
    eq(at.take("short"), ["live", "a"])
    eq([(got.body.decode(), bool(got.redelivered)) for got in drain(at.ch, "dead")],
       [(body, False) for body in letters if body != "a"])


@case(**OURS)
def test_a_message_that_its_queue_refuses_is_not_counted_as_returned(env):
    """The target's own undeliverable dead letter fills it, which its length does not show."""
    at = Letters(env, "quorum", {"x-delivery-limit": 0})
    at.queue("work", {"x-max-length": 1, "x-overflow": "reject-publish", "x-dead-letter-routing-key": "none",
                      "x-dead-letter-strategy": "at-least-once"})
    at.ch.publish_confirmed("", "work")
    at.ch.reject(at.ch.get("work").delivery_tag, requeue=False)
    until_count(at.ch, "work", 0)
    for body in "ab":
        at.put(body, history("work"))
    for _ in range(3):
        eq(outcomes(at.send_back()), {("work", "refused"): 2})
    eq(at.take("dead"), list("ab"))


@case(table=KINDS, heavy=True, **OURS)
def test_messages_that_die_again_at_once_go_back_once_and_are_no_cycle(env, kind):
    at, many = Letters(env, kind), 600
    at.queue("work", {"x-message-ttl": 0})
    for number in range(many):
        at.ch.publish("", "dead", str(number), history("dead", "work"))
    for _ in range(2):
        until_count(at.ch, "dead", many)
        eq(at.send_back()["sent"], many)
    until_count(at.ch, "dead", many)
    got = drain(at.ch, "dead")
    eq(bodies(got), [str(number) for number in range(many)])
    headers = untyped(got[0].props["headers"])
    eq((headers["x-sent-back-count"], "sent-back" in headers["x-death"][0]), (2, False))


@case(heavy=True, **OURS)
def test_two_requests_at_once_send_each_message_once_and_account_for_all(env):
    at, many = Letters(env), 3000
    at.queue("work")
    for number in range(many):
        at.ch.publish("", "dead", str(number), history("work"))
    until_count(at.ch, "dead", many)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        reports = list(pool.map(lambda _: at.send_back(), range(2)))
    eq([one["sent"] + one["missing"] for one in reports], [one["total"] for one in reports])
    eq([sum(one["sent"] for one in reports), count(at.ch, "work"), count(at.ch, "dead")], [many, many, 0])


@case(**OURS)
def test_a_real_cycle_still_ends_after_a_message_was_sent_back(env):
    at, ring = Letters(env), env.name("ring")
    at.queue(ring, {"x-message-ttl": 0, "x-dead-letter-exchange": "amq.fanout"})
    for name in (ring, "dead"):
        at.ch.bind(name, "amq.fanout")
    at.put("m", history(ring))
    eq(at.send_back()["sent"], 1)
    members = (env.node, *env.suite.nodes.joined)
    until(lambda: any(f"returned it to queue '{ring}'" in node.log_text() for node in members),
          "the end of the cycle")
    until_count(at.ch, "dead", 1)


@case(heavy=True, **OURS)
def test_large_messages_go_back_after_a_client_has_returned_them(env):
    at, sent = Letters(env), [letter * (3 << 20) for letter in "abcde"]
    at.queue("work")
    for body in sent:
        at.put(body, history("work"))
    for got in [at.ch.get("dead") for _ in range(3)]:
        at.ch.reject(got.delivery_tag, requeue=True)
    until_count(at.ch, "dead", 5)
    report = at.send_back()
    eq(report["sent"], 5, report)
    assert at.take("work") == sent


@case(**OURS)
def test_a_forged_history_gives_no_further_permission(env):
    at = Letters(env)
    for name in ("mine", "theirs"):
        at.queue(name)
    user = env.user(write=r"^(mine|amq\.topic)$", read="^dead$", vhost=at.vhost, tags=("management",))
    env.ctl("set_topic_permissions", "-p", at.vhost, user, "amq.topic", "^k$", ".*")
    at.put("queue", history("theirs", exchange="amq.topic"))
    at.put("exchange", history("mine", exchange="amq.direct"))
    at.put("topic", history("mine", exchange="amq.topic", key="secret"))
    at.put("good", history("mine", exchange="amq.topic"))
    blind = env.user(read="^$", vhost=at.vhost, tags=("management",))
    has(at.send_back(401, blind)["reason"], "refused")
    eq(outcomes(at.send_back(who=user)),
       {("theirs", "forbidden"): 1, ("mine", "forbidden"): 2, ("mine", "sent"): 1})
    eq((at.take("mine"), at.take("dead")), (["good"], ["queue", "exchange", "topic"]))


@case(**OURS)
def test_only_an_administrator_sends_back_to_an_exclusive_queue_or_as_an_internal_exchange(env):
    at = Letters(env)
    at.queue("work")
    at.ch.declare("private", exclusive=True)
    at.put("queue", history("private"))
    at.put("exchange", history("work", exchange="amq.rabbitmq.trace"))
    user = env.user(vhost=at.vhost, tags=("management",))
    eq(outcomes(at.send_back(who=user)), {("private", "forbidden"): 1, ("work", "forbidden"): 1})
    eq(at.send_back()["sent"], 2)


@case(**OURS)
def test_bad_requests_to_send_back_are_refused_and_the_report_is_bounded(env):
    at = Letters(env)
    for number in range(150):
        at.ch.publish("", "dead", "m", history(f"gone-{number}"))
    until_count(at.ch, "dead", 150)
    for body in ({"all": False}, {"all": True, "ids": []}, {"ids": ["x"]}, {"ids": "1-1"},
                 {"ids": ["1-1"] * 1001}, {"all": True, "dry_run": "yes"}, {"all": True, "dryrun": True}):
        at.send_back(400, **body)
    has(Letters(env, "stream").send_back(400)["reason"], "stream")
    text = ask(env.node, "POST", at.path, json.dumps({"all": True, "progress": True}))[1]
    last = json.loads(text.splitlines()[-1])
    eq((last["finished"], last["kept"], len(last["queues"])), (True, 150, 101))


@case(**OURS)
def test_rabbitmqctl_sends_back_one_or_all(env):
    at = Letters(env)
    at.queue("work")
    for body, queue in zip("abc", ("work", "work", "gone")):
        at.put(body, history(queue))
    second = at.ctl("list_dead_letters", "--limit", 1).err.split("--from ")[1].strip()
    eq(len(at.ctl("list_dead_letters", "--from", second, "-s").out.splitlines()), 2)
    has(at.ctl("send_back_dead_letters", "--all", "--dry-run").out, "Would send back 2 of 3 messages")
    for words, code in (((), 64), (("--all", second), 64), (("x",), 65), ((second,), 0), ((second,), 69)):
        eq(at.ctl("send_back_dead_letters", *words).rc, code, words)
    done = at.ctl("send_back_dead_letters", "--all")
    has(done.out, '1 from "gone" kept: the queue does not exist')
    eq((done.rc, at.take("work")), (69, list("ba")))


@case(node="own", **OURS)
def test_sending_back_respects_an_alarm_and_leaves_one_audit_line(env):
    audit = Audit(env)
    ch = env.ch(port=audit.node.port)
    for name in ("dead", "work"):
        ch.declare(name, durable=True)
    for _ in range(300):
        ch.publish("", "dead", "m", history("work"))
    until_count(ch, "dead", 300)

    def send_back(**more):
        return outcomes(audit.node.http("POST", "/api/queues/%2f/dead/send-back", {"all": True, **more})[1])
    audit.node.ctl("set_disk_free_limit", "1000000GB")
    until(lambda: send_back(dry_run=True) == {("work", "blocked"): 300}, "the alarm")
    audit.node.ctl("send_back_dead_letters", "dead", "--all", check=False)
    audit.node.ctl("set_disk_free_limit", "1MB")
    until(lambda: send_back(dry_run=True) == {("work", "sent"): 300}, "the end of the alarm")
    send_back()
    eq([(one["user"], one["name"], one["sent"], one["kept"]) for one in audit.new()
        if one["action"].startswith("send_back")], [("rmq-cli", "dead", 0, 300), ("guest", "dead", 300, 0)])
    audit.node.kill9()
    ch = env.ch(port=audit.node.start().port)
    eq((count(ch, "dead"), count(ch, "work")), (0, 300))


@case(**OURS)
def test_an_amqp10_message_that_is_sent_back_keeps_its_sections(env):
    dead = Queue(env)
    queue = Queue(env, {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead.name})
    queue.send(b"m", header={"ttl": 600_000}, properties={"subject": "kept"})
    queue.ch.reject(queue.ch.get(queue.name).delivery_tag, requeue=False)
    until_count(dead.ch, dead.name, 1)
    env.ctl("send_back_dead_letters", dead.name, "--all")
    got = queue.receive()
    eq((got.data, got.header.ttl, got.properties.subject, got.annotations["x-routing-key"]),
       (b"m", 600_000, "kept", queue.name))


@rule({"plain": "a/b", "dotted": "a/b.c"})
def test_an_mqtt_subscriber_gets_a_message_that_is_sent_back_under_its_topic(site, topic):
    ch = site.env.ch(vhost=site.vhost, port=site.node.port)
    ch.declare("dead", durable=True)
    site.node.ctl("set_policy", "-p", site.vhost, "none", "^mqtt", json.dumps(
        {"max-length": 0, "overflow": "reject-publish-dlx", "dead-letter-exchange": "",
         "dead-letter-routing-key": "dead"}))
    client = site.client(filters={"a/+": 1})
    site.client().publish(topic, qos=0)
    until_count(ch, "dead", 1)
    site.node.ctl("clear_policy", "-p", site.vhost, "none")
    site.node.ctl("send_back_dead_letters", "-p", site.vhost, "dead", "--all")
    eq(client.message().topic, topic)
