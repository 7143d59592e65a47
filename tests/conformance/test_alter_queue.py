"""An operator changes the arguments and the type of a queue with the tool and the HTTP API."""

import json
import shlex

from harness import bodies, case, closes_channel, drain, eq, has, until, until_count
from test_audit import Audit

OURS = {"oracle": False, "reason": "RabbitMQ cannot alter a queue"}
DEAD_LETTERS = {"x-dead-letter-exchange": "amq.fanout"}


class Jobs:
    """A virtual host with the durable queue "jobs", which holds three messages."""

    def __init__(self, env, arguments=None):
        self.env, self.vhost = env, env.vhost()
        self.path = f"/api/queues/{self.vhost}/jobs"
        self.ch = self.declare(arguments)
        self.ch.confirm()
        for body in "abc":
            self.ch.publish_confirmed("", "jobs", body, {"delivery_mode": 2})

    def declare(self, arguments, name="jobs"):
        channel = self.env.ch(vhost=self.vhost)
        channel.declare(name, arguments, durable=True)
        return channel

    def expect_inequivalence(self, arguments):
        with closes_channel(406, "PRECONDITION_FAILED - inequivalent arg"):
            self.declare(arguments)

    def alter(self, line, code=0):
        done = self.env.ctl("alter_queue", "-p", self.vhost, *shlex.split(line), check=False)
        eq(done.rc, code, f"{line}: {done.out}{done.err}")
        return done.out + done.err

    def post(self, body, code=200, query="", **login):
        status, answer = self.env.http("POST", f"{self.path}/alter{query}", body, **login)
        eq(status, code, f"{body}: {answer}")
        return answer

    def shown(self):
        return self.env.http("GET", self.path + "?allow_unknown_counts=true")[1]


@case(table={"to_quorum": "classic quorum", "to_classic": "quorum classic"}, **OURS)
def test_an_altered_queue_keeps_its_messages_bindings_and_consumers(env, types):
    old, new = types.split()
    jobs = Jobs(env, {"x-queue-type": old})
    jobs.ch.bind("jobs", "amq.direct", "key")
    jobs.declare(None, "dead").bind("dead", "amq.fanout")
    worker = env.ch(vhost=jobs.vhost)
    worker.qos(1)
    worker.consume("jobs")
    held = worker.delivery()
    has(jobs.alter(f"jobs --type {new} --set x-dead-letter-exchange=amq.fanout"), f'"{old}" -> "{new}"')
    eq(jobs.shown()["type"], new)
    jobs.ch.publish_confirmed("amq.direct", "key", "d")
    worker.reject(held.delivery_tag, requeue=False)
    for body in "bcd":
        got = worker.delivery()
        eq(bodies([got]), [body])
        worker.ack(got.delivery_tag)
    until_count(jobs.ch, "dead", 1)


@case(**OURS)
def test_former_arguments_are_accepted_and_shown_until_they_are_ended(env):
    old = {"x-max-length": 10, "x-message-ttl": 600_000}
    jobs = Jobs(env, old)
    jobs.alter("jobs --remove x-max-length --remove x-message-ttl")
    jobs.declare(None)
    eq([(one["type"], one["arguments"], one["last_used_ms"]) for one in jobs.shown()["former_arguments"]],
       [("classic", old, 0)])
    jobs.declare(old)
    used = until(lambda: jobs.shown()["former_arguments"][0]["last_used_ms"], "the record of the use")
    row = env.queue_row("jobs", "former_arguments", "former_arguments_used_at", vhost=jobs.vhost)
    eq((row["former_arguments"][0]["arguments"], row["former_arguments_used_at"]), (old, used))
    eq(jobs.shown()["arguments"], {})
    has(jobs.alter("jobs --end-former"), "former arguments that end: 1")
    jobs.expect_inequivalence(old)
    assert "former_arguments" not in jobs.shown()


@case(**OURS)
def test_an_alteration_drops_messages_only_with_force(env):
    jobs, limit = Jobs(env), {"set": {"x-max-length": 1}}
    has(jobs.alter("jobs --set x-max-length=1", 65), "Risk: The oldest messages are dropped")
    has(jobs.alter("jobs --set x-max-length=1 --force --dry-run"), "would be altered")
    eq(jobs.post(limit, 409)["error"], "needs_force")
    plan = jobs.post({**limit, "dry_run": True})
    eq((plan["verdict"], plan["changes"]), ("needs_force", [{"name": "x-max-length", "after": 1}]))
    policy = env.policy("jobs", {"protected": True}, vhost=jobs.vhost)
    has(jobs.alter("jobs --set x-max-length=1 --force", 65), f"protected by the policy '{policy}'")
    eq(jobs.shown()["arguments"], {})
    env.ctl("set_policy", "-p", jobs.vhost, policy, "other", '{"protected": true}')
    eq(jobs.post({**limit, "force": True})["verdict"], "altered")
    until_count(jobs.ch, "jobs", 1)
    eq(bodies(drain(jobs.ch, "jobs")), ["c"])


@case(**OURS)
def test_a_mistaken_alteration_changes_nothing(env):
    jobs = Jobs(env)
    for line in ("jobs", "--type quorum", "jobs --pattern j --type quorum", "jobs --set x-max-length",
                 "jobs --set a=1 --set a=2"):
        jobs.alter(line, 64)
    for line in ("absent --type quorum", "--pattern absent --type quorum", "--pattern '' --type quorum",
                 "--pattern ( --type quorum", "jobs --set x-max-length=many --force"):
        jobs.alter(line, 65)
    for mistake in ({"dryrun": True}, {"dry_run": "true"}, {"pattern": ".*"}, {"set": []}, {"remove": "a"},
                    {"remove": [1]}, {"set": {"a": None}}, {"set": {"a": 1}, "remove": ["a"]},
                    {"set": {"x-queue-type": "classic"}}, {"type": "stream"}, {"type": 1}):
        jobs.post({"type": "quorum", **mistake}, 400)
    jobs.post({}, 400)
    jobs.post({"type": "quorum"}, 400, "?dry_run=true")
    eq(env.http("POST", f"{jobs.path}2/alter", {"type": "quorum"})[0], 404)
    eq(jobs.shown()["arguments"], {})


@case(**OURS)
def test_a_pattern_alters_several_batches_and_goes_on_after_a_refusal(env):
    jobs, names = Jobs(env), [f"part.{number:02}" for number in range(70)]
    jobs.declare({"x-queue-type": "stream"}, names[0])
    for name in names[1:]:
        jobs.ch.declare(name)
    line = "--pattern ^part --set x-dead-letter-exchange=amq.fanout"
    report = json.loads(jobs.alter(line + " --formatter json", 65))
    eq([one["name"] for one in report["queues"]], names)
    eq((report["counts"]["altered"], report["counts"]["refused"], report["complete"]), (69, 1, True))
    has(jobs.alter(line, 65), "70 matching queues: 69 unchanged, 1 refused")
    eq(jobs.shown()["arguments"], {})


@case(**OURS)
def test_an_alteration_needs_the_rights_of_a_deletion_and_of_the_declaration(env):
    jobs = Jobs(env)

    def login(**rights):
        return {"user": env.user(vhost=jobs.vhost, tags=("management",), **rights), "password": "pw"}

    for right in ("configure", "read", "write"):
        jobs.post({"set": DEAD_LETTERS}, 401, **login(**{right: "^$"}))
    eq(jobs.shown()["arguments"], {})
    jobs.post({"set": DEAD_LETTERS}, **login(configure="^jobs$", read="^jobs$", write="^amq.fanout$"))
    jobs.post({"set": {"x-dead-letter-routing-key": "elsewhere"}}, 401, **login(write="^$"))
    eq(jobs.shown()["arguments"], DEAD_LETTERS)


@case(**OURS)
def test_explain_names_the_alteration_that_resolves_a_refused_declaration(env):
    jobs = Jobs(env, {"x-max-length": 10})
    wanted = {"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "7"}
    jobs.ch.purge("jobs")  # Messages without a consumer would be a problem of their own.
    jobs.expect_inequivalence(wanted)

    def explanation():
        return env.ctl("explain", "queue", "jobs", "-p", jobs.vhost, check=False).out

    until(lambda: "; a declaration was refused\n" in explanation(), "the refusal in the summary")
    refused = explanation()
    assert "no problem found" not in refused
    env.ctl(*shlex.split(refused.split("run: rabbitmqctl ")[1]))
    jobs.declare(wanted)
    assert "alter_queue" not in explanation()
    until(lambda: "; no problem found" in explanation(), "the summary of a sound queue")


@case(node="own", **OURS)
def test_each_altered_queue_has_one_audit_line_and_survives_a_crash(env):
    audit = Audit(env)
    for name in "ab":
        env.ch(port=audit.node.port).declare(name, {"x-max-length": 5}, durable=True)
    for more in (["--dry-run", "--force"], [], ["--force"], ["--force"]):
        audit.node.ctl("alter_queue", "--pattern", ".", "--set", "x-max-length=4", *more, check=False)
    audit.expect({"user": "rmq-cli", "before": '{"x-max-length":5}', "after": '{"x-max-length":4}'},
                 *(("alter_queue", {"name": name, "force": True}) for name in "ab"))
    audit.http("POST", "queues/%2f/a/alter", {"end_former": True})
    audit.expect({"user": "guest", "via": "http"}, ("alter_queue", {"name": "a", "end_former": True}))
    audit.node.kill9()
    channel = env.ch(port=audit.node.start().port)
    for name, limit in (("a", 4), ("b", 4), ("b", 5)):
        channel.declare(name, {"x-max-length": limit}, durable=True)
    with closes_channel(406):
        channel.declare("a", {"x-max-length": 5}, durable=True)
