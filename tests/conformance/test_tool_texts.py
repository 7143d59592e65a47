"""The texts that Ansible, Puppet, Terraform and client libraries compare letter by letter."""

from harness import case, closes_channel, eq, match

POLICY = {"pattern": "^nothing$", "definition": {"max-length": 1}}


@case(table={"none": ((), "GET", "/api/whoami", "Not management user"),
             "other": (("impersonator",), "GET", "/api/users", "Not management user"),
             "admin": (("monitoring",), "GET", "/api/users", "Not administrator user"),
             "monitor": (("management",), "GET", "/api/nodes", "Not monitor user"),
             "policy": (("management",), "PUT", "/api/policies/%2F/p",
                        "User not authorised to access object")})
def test_a_missing_tag_is_named_as_in_rabbitmq(env, row):
    """Ansible's rabbitmq_user takes the first of these for proof that the password is right."""
    tags, method, path, reason = row
    body = POLICY if method == "PUT" else None
    answer = env.http(method, path, body, user=env.user(tags=tags), password="pw")
    eq(answer, (401, {"error": "not_authorised", "reason": reason}))


@case(table={"key": ("policies/{}/p", {**POLICY, "definition": {"no-such-key": 5}}),
             "value": ("policies/{}/p", {**POLICY, "definition": {"max-length": -1}}),
             "pattern": ("policies/{}/p", {**POLICY, "pattern": "("}),
             "operator": ("operator-policies/{}/p", {**POLICY, "definition": {"dead-letter-exchange": "x"}}),
             "component": ("parameters/no-such/{}/p", {"value": {}}),
             "limit": ("vhost-limits/{}/no-such", {"value": 1})})
def test_a_refusal_begins_with_validation_failed(env, row):
    status, answer = env.http("PUT", "/api/" + row[0].format(env.vhost()), row[1])
    eq((status, answer["error"]), (400, "bad_request"))
    match(answer["reason"], "^Validation failed\n\n(?!Validation).+\n$")


@case()
def test_what_is_missing_is_named_as_in_rabbitmq(env):
    rights = {"configure": "", "write": "", "read": ""}
    for path in ("%2F/nobody", "nowhere/guest"):
        eq(env.http("PUT", "/api/permissions/" + path, rights),
           (400, {"error": "bad_request", "reason": "vhost_or_user_not_found"}))
    status, answer = env.http("PUT", "/api/queues/nowhere/q", {})
    eq((status, answer["reason"]), (404, "vhost_not_found"))
    for path in ("vhosts/nowhere", "global-parameters/nothing", "parameters/shovel/%2F/nothing"):
        eq(env.http("DELETE", "/api/" + path),
           (404, {"error": "Object Not Found", "reason": "Not Found"}), path)


@case(oracle=False, reason="protection is 4.x")
def test_a_protected_vhost_over_http(env):
    name = env.name("v")
    path = "/api/vhosts/" + name
    eq(env.http("PUT", path, {"protected_from_deletion": True})[0], 201)
    eq(env.http("GET", path)[1]["metadata"]["protected_from_deletion"], True)
    exported = [row for row in env.http("GET", "/api/definitions")[1]["vhosts"] if row["name"] == name]
    eq(exported[0]["metadata"]["protected_from_deletion"], True)
    status, answer = env.http("DELETE", path)
    eq((status, answer["error"]), (412, "precondition_failed"))
    eq([env.http("DELETE", at)[0] for at in (path + "/deletion/protection", path)], [204, 204])


@case(table={"offset": ("classic", "x-stream-offset", "first"), "filter": ("quorum", "x-stream-filter", "a"),
             "unfiltered": ("classic", "x-stream-match-unfiltered", True),
             "priority": ("stream", "x-priority", 1)},
      oracle=False, reason="3.10 has no stream filters")
def test_a_consumer_argument_of_another_queue_type_is_refused(env, row):
    kind, name, value = row
    ch, queue = env.ch(), env.name()
    ch.declare(queue, durable=True, arguments={"x-queue-type": kind})
    env.undo(lambda: env.ch().delete(queue))
    ch.qos(1)
    with closes_channel(406, f"PRECONDITION_FAILED - invalid arg '{name}' for queue '{queue}' in vhost '/' "
                             f"of queue type rabbit_{kind}_queue$", (60, 20)):
        ch.consume(queue, arguments={name: value})


@case()
def test_puppet_and_ansible_can_read_the_listings(env):
    """Both cut the lines of rabbitmqctl at tabs, and look for the version in its status."""
    vhost, user = env.vhost(), env.user(tags=("management", "monitoring"))
    env.policy("^a", {"max-length": 1}, vhost=vhost, priority=3, apply_to="queues")

    def listing(*words):
        return env.ctl(*words, "-q", "--no-table-headers").out
    match(env.ctl("-q", "status").out, r"RabbitMQ version: \d+\.\d+\.\d+\n")
    match(listing("list_users"), rf"(^|\n){user}\t\[management, monitoring\]\n")
    eq(listing("list_user_permissions", user), "/\t.*\t.*\t.*\n")
    match(listing("list_vhosts", "name", "tracing"), rf"(^|\n){vhost}\tfalse\n")
    match(listing("list_policies", "-p", vhost), rf'^{vhost}\t\S+\t\^a\tqueues\t{{"max-length":1}}\t3\n$')
