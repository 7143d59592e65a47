"""A team keeps its definitions in files, and compares and applies them with the tool and the HTTP API."""

import json
import pathlib
import tempfile

from harness import bodies, case, count, drain, eq, has

OURS = {"oracle": False, "reason": "RabbitMQ only imports definitions"}


class Topology:
    """A virtual host, and a folder of definitions for it."""

    def __init__(self, env):
        self.env, self.vhost = env, env.vhost()
        folder = tempfile.TemporaryDirectory()
        env.undo(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.ch = env.ch(vhost=self.vhost)
        self.ch.confirm()

    def write(self, name="queues.json", **lists):
        (self.folder / name).write_text(json.dumps(lists, indent=1))

    def run(self, action, *options, code=0):
        done = self.env.ctl("definitions", action, self.folder, "--vhost", self.vhost, *options, check=False)
        eq(done.rc, code, done.out + done.err)
        return done.out + done.err

    def fill(self, queue, arguments=None):
        self.ch.declare(queue, arguments, durable=True)
        for body in "abc":
            self.ch.publish_confirmed("", queue, body, {"delivery_mode": 2})

    def names(self, command="list_queues"):
        return set(self.env.ctl("-s", command, "-p", self.vhost, "name").out.split())


def limited(limit):
    return [{"name": "orders", "arguments": {"x-max-length": limit}}]


@case(**OURS)
def test_a_queue_is_altered_in_place_and_a_second_run_changes_nothing(env):
    at = Topology(env)
    at.fill("orders", {"x-max-length": 10})
    at.write(queues=limited(99))
    binding = json.dumps({"bindings": [{"source": "amq.fanout", "destination": "orders"}]}, indent=1)
    (at.folder / "bindings.json").write_bytes(binding.replace("\n", "\r\n").encode("utf-8-sig"))
    (at.folder / ".#queues.json").write_text("an editor's lock")
    has(at.run("diff", code=1), "x-max-length: 10 -> 99")
    plan = json.loads(at.run("diff", "--formatter", "json", code=1))
    eq((plan["verdict"], plan["counts"]), ("allowed", {"create": 1, "change": 1, "remove": 0}))
    has(at.run("apply"), "1 created, 1 changed")
    has(at.run("apply"), "Nothing was changed")
    at.run("diff")
    at.ch.declare("orders", {"x-max-length": 99}, durable=True)
    at.ch.publish_confirmed("amq.fanout", "", "d")
    eq(bodies(drain(at.ch, "orders")), ["a", "b", "c", "d"])


@case(**OURS)
def test_a_plan_that_drops_messages_changes_nothing_unless_it_is_forced(env):
    at = Topology(env)
    at.fill("orders")
    policy = {"name": "short", "pattern": "", "definition": {"max-length": 1}}
    for lists in ({"policies": [policy], "queues": [{"name": "new"}]},
                  {"queues": [*limited(1), {"name": "new"}]}):
        at.write(**lists)
        has(at.run("apply", "--dry-run", code=65), "Risk:")
        has(at.run("apply", code=65), "needs force")
        eq((at.names(), count(at.ch, "orders")), ({"orders"}, 3))
    at.run("apply", "--force")
    at.run("diff")


@case(table={kind: kind for kind in ("classic", "quorum", "stream")}, **OURS)
def test_a_prune_needs_force_for_a_queue_with_messages(env, kind):
    at = Topology(env)
    at.fill("full", {"x-queue-type": kind})
    at.ch.declare("empty", {"x-queue-type": kind}, durable=True)
    at.write(queues=[{"name": "orders"}])
    has(at.run("apply", "--prune", code=65), "queue 'full'")
    eq(at.names(), {"full", "empty"})
    at.write(queues=[{"name": "full", "type": kind}])
    at.run("apply", "--prune")
    eq(at.names(), {"full"})
    at.write(queues=[{"name": "orders"}])
    at.run("apply", "--prune", "--force")
    eq(at.names(), {"orders"})


@case(**OURS)
def test_a_prune_respects_the_consumers_and_the_temporary_queues_of_clients(env):
    at = Topology(env)
    at.write(queues=[{"name": "orders"}], exchanges=[{"name": "events", "type": "fanout"}])
    at.run("apply")
    at.ch.declare("mine", exclusive=True)
    at.ch.bind("mine", "events", "")
    at.ch.declare("served", durable=True)
    at.ch.consume("served")
    at.write(queues=[{"name": "orders"}])
    said = at.run("apply", "--prune", code=65)
    has(said, "consumers are cancelled")
    has(said, "lose their bindings")
    at.run("apply", "--prune", "--force")
    eq(at.names(), {"orders", "mine"})
    assert "events" not in at.names("list_exchanges")


@case(**OURS)
def test_a_prune_refuses_a_missing_scope_and_empty_broken_or_unrelated_files(env):
    at = Topology(env)
    at.ch.declare("orders", durable=True)
    eq(env.ctl("definitions", "apply", at.folder, "--prune", check=False).rc, 64)
    has(at.run("apply", "--prune", "--force", code=65), "no .json file")
    for text in ("", "{}", '{"queues": []}', '{"name": "app"}', '{"queues": [{"name": "a"}'):
        (at.folder / "queues.json").write_text(text)
        at.run("apply", "--prune", "--force", code=65)
    eq(at.names(), {"orders"})


@case(**OURS)
def test_an_import_names_the_queue_that_it_leaves_as_it_is(env):
    at = Topology(env)
    at.fill("orders", {"x-max-length": 10})
    at.write(queues=[{**limited(99)[0], "vhost": at.vhost}])
    for options in (["--dry-run"], []):
        has(env.ctl("import_definitions", at.folder / "queues.json", *options).err,
            f"queue 'orders' in vhost '{at.vhost}' differs from the definitions: x-max-length is 10")
    at.ch.declare("orders", {"x-max-length": 10}, durable=True)


@case(**OURS)
def test_the_api_applies_for_administrators_and_only_the_plan_that_was_shown(env):
    at = Topology(env)
    at.ch.declare("old", durable=True)
    path, document = f"/api/definitions/{at.vhost}?prune=true", {"queues": limited(5)}
    user = env.user(vhost=at.vhost, tags=["policymaker"])
    eq(env.http("PUT", path + "&dry_run=true", document, user=user, password="pw")[0], 401)
    eq(env.http("PUT", "/api/definitions?prune=true", document)[0], 400)
    eq(env.http("PUT", path + "&vhost=other", document)[0], 400)
    plan = env.http("PUT", path + "&force=true&dry_run=plan", document)[1]
    eq((plan["destructive"], plan["preview"]["verdict"]), (True, "allowed"))
    at.fill("old")
    eq(env.http("PUT", f"{path}&force=true&plan={plan['id']}", document)[0], 409)
    status, refusal = env.http("PUT", path, document)
    eq(status, 400)
    has(refusal["reason"], "needs force")
    eq(at.names(), {"old"})
    status, applied = env.http("PUT", path + "&force=true", document)
    eq((status, applied["total"], at.names()), (200, 2, {"orders"}))
