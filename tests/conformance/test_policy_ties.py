"""Policies of the same priority in `explain queue` and in the problems."""

import json

from harness import case, eq, has

OURS = {"oracle": False, "reason": "RabbitMQ does not report policies that tie"}


def set_policy(env, vhost, name, pattern, definition, *options, command="set_policy"):
    env.ctl(command, "-p", vhost, name, pattern, json.dumps(definition), *options)


def ties(env, vhost, kind="policies_tie"):
    """The count, and the reason of each example in the virtual host."""
    rows = [row for row in env.http("GET", f"/api/problems/{vhost}")[1] if row["kind"] == kind]
    return (sum(row["count"] for row in rows),
            {one["name"]: one["reason"] for row in rows for one in row["examples"]})


@case(**OURS, table={"policy": "set_policy", "operator_policy": "set_operator_policy"})
def test_a_tie_is_named_until_the_priorities_differ(env, command):
    vhost = env.vhost()
    for name in ("mails", "other"):
        env.ch(vhost=vhost).declare(name, durable=True)
    set_policy(env, vhost, "short", ".*", {"max-length": 5}, "--apply-to", "queues", command=command)
    eq(ties(env, vhost), (0, {}))
    set_policy(env, vhost, "pace", "^mails$", {"max-unacked": 2}, command=command)
    words = ("policies 'pace' and 'short' tie at priority 0; only 'pace' applies, because its name sorts "
             "first (not applied: max-length)")
    count, reasons = ties(env, vhost)
    eq((count, list(reasons)), (1, ["mails"]))
    has(reasons["mails"], words)
    has(env.ctl("explain", "queue", "mails", "-p", vhost).out, words)
    has(env.ctl("explain", "queue", "other", "-p", vhost).out, "no problem found")
    set_policy(env, vhost, "pace", "^mails$", {"max-unacked": 2}, "--priority", "1", command=command)
    eq(ties(env, vhost), (0, {}))
    has(env.ctl("explain", "queue", "mails", "-p", vhost).out, "no problem found")


@case(**OURS)
def test_a_tie_for_many_queues_hides_no_other_tie(env):
    vhost = env.vhost()
    ch = env.ch(vhost=vhost)
    for name in [*(f"many.{number}" for number in range(40)), "rare"]:
        ch.declare(name)
    for name, pattern in (("a", "^many"), ("b", "^many"), ("c", "^rare"), ("d", "^rare"),
                          ("e", "^amq.topic"), ("f", "^amq.topic")):
        set_policy(env, vhost, name, pattern, {"max-length": 1})
    count, reasons = ties(env, vhost)
    eq((count, len(reasons)), (41, 6))
    has(reasons["rare"], "'c' and 'd' tie")
    has(ties(env, vhost, "exchange_policies_tie")[1]["amq.topic"], "'e' and 'f' tie")
    has(env.ctl("explain", "route", "amq.topic", "key", "-p", vhost, check=False).out, "'e' and 'f' tie")
