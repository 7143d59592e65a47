"""A change of policies says which queues lose which keys, and a dry run says it beforehand."""

import json
import tempfile

from harness import case, eq, has

OURS = {"oracle": False, "reason": "RabbitMQ has no report and no dry run for policies"}
LETTERS = {"dead-letter-exchange": "amq.fanout"}
PACE = {"max-unacked": 2}


class Site:
    """A virtual host whose queues "mails" and "jobs" obey the policy "letters"."""

    def __init__(self, env):
        self.env, self.vhost = env, env.vhost()
        for name in ("mails", "jobs"):
            env.ch(vhost=self.vhost).declare(name, durable=True)
        eq(self.ctl("set_policy", "letters", ".*", json.dumps(LETTERS)).err, "")

    def ctl(self, *words, code=0):
        done = self.env.ctl(*words, "-p", self.vhost, check=False)
        eq(done.rc, code, done.out + done.err)
        return done

    def policies(self, kind="policies"):
        return [one["name"] for one in self.env.http("GET", f"/api/{kind}/{self.vhost}")[1]]


def losses(answer):
    return [(group["names"], group["lost_keys"]) for group in answer["policy_effects"]["groups"]]


@case(**OURS)
def test_the_tool_names_the_lost_keys_before_and_after_a_change(env):
    site = Site(env)
    pace = ("set_policy", "pace", "^mails$", json.dumps(PACE), "--priority", "1")
    preview = site.ctl(*pace, "--dry-run").out
    eq(site.policies(), ["letters"])
    for text in (preview, site.ctl(*pace).err):
        for part in (f"1 queue in vhost '{site.vhost}': 'mails'\n", "applies instead of 'letters'",
                     "Lost keys: dead-letter-exchange\n", "Risk: Without a dead letter exchange"):
            has(text, part)
    has(site.ctl("clear_policy", "pace", "--dry-run").out, "Lost keys: max-unacked")
    eq(site.policies(), ["letters", "pace"])
    answer = json.loads(site.ctl("clear_policy", "letters", "--formatter", "json").out)
    eq((answer["result"], losses(answer)), ("ok", [(["jobs"], ["dead-letter-exchange"])]))


@case(**OURS)
def test_the_tool_names_the_policy_that_keeps_a_new_one_from_applying(env):
    has(Site(env).ctl("set_policy", "pace", "^mails$", json.dumps(PACE)).err,
        "The policy 'letters' keeps 'pace' from applying")


@case(**OURS)
def test_a_dry_run_fails_as_the_change_would(env):
    site = Site(env)
    for words in (("set_policy", "p", "(", json.dumps(PACE)), ("set_policy", "p", "", '{"colour": 1}'),
                  ("set_operator_policy", "p", "", json.dumps(LETTERS)), ("clear_policy", "absent"),
                  ("clear_operator_policy", "letters")):
        eq(site.ctl(*words, "--dry-run", code=69).err, site.ctl(*words, code=69).err)


@case(table={"policy": "policies", "operator_policy": "operator-policies"}, **OURS)
def test_the_routes_obey_a_dry_run_and_keep_their_statuses(env, kind):
    site = Site(env)
    path, before = f"/api/{kind}/{site.vhost}/cap", site.policies(kind)
    policy = {"pattern": "^jobs$", "priority": 1, "definition": {**PACE, "max-length": 0}}
    status, answer = env.http("PUT", path + "?dry_run=true", policy)
    eq(status, 200)
    has(answer["policy_effects"]["groups"][0]["risks"][0], "The oldest messages are dropped")
    eq(env.http("PUT", path, {**policy, "dry_run": True})[0], 400)
    eq(env.http("PUT", path + "?dry_run=true", {**policy, "pattern": "("})[0], 400)
    eq(env.http("DELETE", path + "?dry_run=true")[0], 404)
    eq(env.http("POST", path + "/preview", policy), (200, answer))
    eq(site.policies(kind), before)
    eq([env.http("PUT", path, policy)[0] for _ in range(2)], [201, 204])
    eq(losses(env.http("DELETE", path + "?dry_run=true")[1]), [(["jobs"], ["max-unacked", "max-length"])])
    eq(losses(env.http("POST", path + "/preview", {})[1]), [(["jobs"], ["max-unacked", "max-length"])])
    eq(env.http("DELETE", path)[0], 204)


@case(**OURS)
def test_an_import_names_the_keys_that_its_policies_take_away(env):
    site = Site(env)
    document = {"policies": [{"vhost": site.vhost, "name": "pace", "pattern": "^mails$", "priority": 1,
                              "apply-to": "queues", "definition": PACE}]}
    eq(losses(env.http("POST", "/api/definitions?dry_run=true", document)[1]),
       [(["mails"], ["dead-letter-exchange"])])
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump(document, file)
        file.flush()
        preview = env.ctl("import_definitions", file.name, "--dry-run").out
        has(preview, "Would create policy 'pace'")
        eq(site.policies(), ["letters"])
        for text in (preview, env.ctl("import_definitions", file.name).err):
            has(text, "Lost keys: dead-letter-exchange")
    eq(site.policies(), ["letters", "pace"])


@case(**OURS)
def test_a_dry_run_without_a_node_still_checks_the_command_line(env):
    done = env.ctl("-n", "absent@localhost", "set_policy", "p", "", json.dumps(PACE), "--dry-run")
    has(done.err, "the effects are unknown")
