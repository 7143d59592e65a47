"""The audit log says who changed what, through each entry point; events name the user."""

import json

from harness import await_log, case, eq, has, match, until

OURS = {"node": "own", "oracle": False, "reason": "RabbitMQ has no audit log"}
SECRET = "s3cret-word"
HASH = "kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR"
ALL = {"configure": ".*", "write": ".*", "read": ".*"}


def started(env, config=""):
    plugins = ("rabbitmq_management", "rabbitmq_shovel", "rabbitmq_event_exchange")
    node = env.suite.nodes.make(env.name("audit"), config=config, plugins=plugins).start()
    env.undo(node.stop)
    node.ctl("await_startup")
    return node


class Audit:
    """A node whose audit log is a JSON file of its own."""

    def __init__(self, env, config=""):
        self.node = started(env, "log.audit.file = audit.log\nlog.audit.formatter = json\n" + config)
        self.path, self.seen = self.node.folder / "log" / "audit.log", 0
        self.boot = self.new()

    def new(self):
        """The entries since the last call. Lines are written in order, so a last change marks the end."""
        def entries():
            lines = self.path.read_text().split("\n")[self.seen:-1]
            return lines and '"name":"mark"' in lines[-1] and [json.loads(line)["audit"] for line in lines]
        self.http("PUT", "global-parameters/mark", {"value": 1})
        found = until(entries, "the mark in the audit log", 30)
        self.seen += len(found)
        return found[:-1]

    def http(self, method, path, body=None, **who):
        status, answer = self.node.http(method, "/api/" + path, body, **who)
        assert status < 300, (method, path, status, answer)

    def expect(self, who, *wanted):
        """Exactly these actions were logged, each with the fields of `who` and its own."""
        found = self.new()
        eq([one["action"] for one in found], [action for action, _ in wanted])
        for one, (action, fields) in zip(found, wanted):
            eq({key: one.get(key) for key in {**who, **fields}}, {**who, **fields}, action)
        for text in (self.path.read_text(), self.node.log_text()):
            assert SECRET not in text and HASH not in text, "a password is in the log"


@case(**OURS)
def test_audit_of_the_tools(env):
    audit = Audit(env, "log.default.level = error\n")
    eq({one["via"] for one in audit.boot}, {"boot"})
    shovel = json.dumps({"src-uri": f"amqp://eve:{SECRET}@127.0.0.1:{audit.node.port}", "src-queue": "a",
                         "dest-uri": "amqp://", "dest-queue": "b"})
    steps = [
        (("add_user", "eve", SECRET), {"username": "eve"}),
        (("set_user_tags", "eve", "monitoring", "policymaker"), {"tags": "monitoring,policymaker"}),
        (("change_password", "eve", SECRET + "2"), {"username": "eve"}),
        (("add_vhost", "a b\nc"), {"name": "a b\nc"}),
        (("set_permissions", "-p", "a b\nc", "eve", "^x$", "", ".*"),
         {"vhost": "a b\nc", "configure": "^x$"}),
        (("set_policy", "short", "^q", '{"max-length":1}'),
         {"name": "short", "definition": '{"max-length":1}'}),
        (("set_parameter", "shovel", "s", shovel), {"component": "shovel", "name": "s"}),
        (("delete_vhost", "a b\nc"), {"name": "a b\nc"}),
        (("set_log_level", "critical"), {"level": "critical"}),
        (("delete_user", "eve"), {"username": "eve"}),
    ]
    for words, _ in steps:
        audit.node.ctl(*words)
    audit.node.ctl("list_users")
    audit.node.ctl("status")
    assert audit.node.ctl("delete_user", "nobody", check=False).rc != 0
    audit.expect({"user": "rmq-cli", "via": "cli"}, *[(words[0], fields) for words, fields in steps])
    assert "delete_user" not in audit.node.log_text(), "the audit log has a file of its own"
    audit.node.ctl("rotate_logs")
    has((audit.path.parent / "audit.log.0").read_text(), "delete_user")


@case(**OURS)
def test_audit_of_the_http_api(env):
    audit = Audit(env)
    message = {"routing_key": "q", "payload": "x", "payload_encoding": "string", "properties": {}}
    audit.http("PUT", "users/eve", {"password": SECRET, "tags": "administrator"})
    audit.http("PUT", "queues/%2F/q", {})
    audit.http("POST", "bindings/%2F/e/amq.direct/q/q", {"routing_key": "k"})
    for _ in range(3):
        audit.http("POST", "exchanges/%2F/amq.default/publish", message)
    for mode in ("ack_requeue_true", "ack_requeue_false"):
        audit.http("POST", "queues/%2F/q/get", {"count": 1, "ackmode": mode, "encoding": "auto"})
    audit.http("DELETE", "queues/%2F/q/contents")
    audit.http("DELETE", "queues/%2F/q")
    audit.http("POST", "users/bulk-delete", {"users": ["eve"]})
    audit.http("GET", "overview")
    audit.expect({"user": "guest", "address": "127.0.0.1", "via": "http"},
                 ("put_user", {"username": "eve", "tags": "administrator"}), ("declare_queue", {"name": "q"}),
                 ("bind", {"source": "amq.direct", "destination": "q"}), ("get_messages", {"removed": 1}),
                 ("purge_queue", {"vhost": "/", "name": "q", "purged": 2}), ("delete_queue", {"name": "q"}),
                 ("delete_user", {"username": "eve"}))


@case(**OURS)
def test_audit_of_an_import(env):
    audit = Audit(env)
    document = {"users": [{"name": "eve", "password_hash": HASH, "tags": "administrator"}],
                "vhosts": [{"name": "shop"}], "permissions": [{"user": "eve", "vhost": "shop", **ALL}]}
    audit.http("POST", "definitions?dry_run=true", document)
    audit.expect({})
    audit.http("POST", "definitions", document)
    found = audit.new()
    eq({one["action"] for one in found}, {"put_user", "add_vhost", "set_permissions", "import_definitions"})
    eq({(one["user"], one["address"]) for one in found}, {("guest", "127.0.0.1")})
    file = audit.node.folder / "definitions.json"
    file.write_text(json.dumps({"queues": [{"name": "q", "vhost": "shop", "durable": True}]}))
    audit.node.ctl("import_definitions", file)
    audit.expect({"user": "rmq-cli"}, ("declare_queue", {"vhost": "shop", "name": "q"}),
                 ("import_definitions", {}))


@case(**OURS, table={"by_default": "info", "with_declares": "debug"})
def test_audit_of_clients(env, level):
    audit = Audit(env, f"log.audit.level = {level}\n")
    ch = env.ch(port=audit.node.port)
    ch.declare("q")
    ch.exchange("x")
    ch.bind("q", "x")
    ch.publish("x", "")
    ch.purge("q")
    ch.delete("q")
    ch.xdelete("x")
    ch.delete("never-declared")
    routine = [(action, {}) for action in ("declare_queue", "declare_exchange", "bind") if level == "debug"]
    audit.expect({"user": "guest", "address": "127.0.0.1", "via": "amqp", "vhost": "/"}, *routine,
                 ("purge_queue", {"name": "q", "purged": 1}), ("delete_queue", {"name": "q"}),
                 ("delete_exchange", {"name": "x"}))


@case(**OURS)
def test_audit_is_in_the_log_by_default(env):
    node = started(env)
    node.ctl("add_vhost", "billing")
    await_log(node, "name=billing")
    match(node.log_text(), r"\[info\] \S+ add_vhost user=rmq-cli address=\S+ via=cli name=billing ")


@case(node="own", oracle=False, reason="RabbitMQ's events of a definitions import differ")
def test_events_name_the_user(env):
    node = started(env, "default_limits.vhosts.1.max_queues = 100\n")
    node.http("PUT", "/api/users/eve", {"password": "eve", "tags": "administrator"})
    node.http("PUT", "/api/permissions/%2F/eve", ALL)
    ch = env.ch(port=node.port)
    events = ch.declare(exclusive=True).queue
    for name in ("plain", "if-empty", "by-http", "by-tool"):
        ch.declare(name, durable=True)
    for key in ("queue.deleted", "binding.deleted", "vhost.*", "policy.*"):
        ch.bind(events, "amq.rabbitmq.event", key)
    ch.bind("plain", "amq.direct")
    ch.consume(events, no_ack=True)
    eve, login = env.ch(port=node.port, user="eve", password="eve"), {"user": "eve", "password": "eve"}
    eve.delete("plain")
    eve.delete("if-empty", if_empty=True)
    node.http("DELETE", "/api/queues/%2F/by-http", **login)
    node.ctl("delete_queue", "by-tool")
    node.http("PUT", "/api/policies/%2F/p", {"pattern": "^none$", "definition": {"max-length": 1}}, **login)
    node.http("POST", "/api/definitions", {"vhosts": [{"name": "shop"}]}, **login)
    node.ctl("delete_vhost", "shop")
    node.ctl("add_vhost", "store")
    seen = {(one.routing_key, one.headers.get("name")): one.headers["user_who_performed_action"]
            for one in ch.deliveries(9)}
    eq(seen, {("binding.deleted", None): "eve", ("queue.deleted", "plain"): "eve",
              ("queue.deleted", "if-empty"): "eve", ("queue.deleted", "by-http"): "eve",
              ("queue.deleted", "by-tool"): "rmq-cli", ("policy.set", "p"): "eve",
              ("vhost.created", "shop"): "eve", ("vhost.deleted", "shop"): "rmq-cli",
              ("vhost.created", "store"): "rmq-cli"})
