"""An alteration is no way around a protection, an operator policy or a missing right."""

from harness import case, eq, has
from test_alter_queue import OURS, Jobs
from test_http import rates_node


def login(jobs, tag="management", **rights):
    return {"user": jobs.env.user(vhost=jobs.vhost, tags=(tag,), **rights), "password": "pw"}


@case(**OURS)
def test_a_protected_queue_gets_no_expiry_that_its_policy_already_names(env):
    jobs = Jobs(env)
    env.policy("jobs", {"protected": True, "expires": 60_000}, vhost=jobs.vhost, operator=True)
    has(jobs.post({"set": {"x-expires": 60_000}, "force": True}, 400)["reason"], "is protected by the policy")
    eq(jobs.shown()["arguments"], {})


@case(**OURS)
def test_only_a_reader_may_send_messages_to_the_dead_letter_exchange_of_a_policy(env):
    jobs = Jobs(env, {"x-max-length": 9})
    env.policy("jobs", {"dead-letter-exchange": "amq.fanout"}, vhost=jobs.vhost)
    blind = login(jobs, read="^$")
    for arguments in ({"x-message-ttl": 0}, {"x-max-length": 0}, {"x-overflow": "reject-publish-dlx"},
                      {"x-queue-type": "quorum", "x-delivery-limit": 0}):
        jobs.post({"set": arguments, "force": True}, 401, **blind)
    jobs.post({"set": {"x-max-length": 10}}, **blind)
    jobs.post({"set": {"x-message-ttl": 0}, "force": True}, **login(jobs, read="^jobs$"))


@case(**OURS)
def test_only_an_administrator_may_remove_copies_and_needs_force(env):
    jobs, one = Jobs(env, {"x-replicas": 3}), {"set": {"x-replicas": 1}}
    jobs.post({**one, "force": True}, 401, **login(jobs, "policymaker"))
    has(jobs.post(one, 409)["reason"], "could weaken the failover")
    jobs.post({**one, "force": True})


@case(node="own", **OURS)
def test_locked_replica_operations_also_lock_the_removal_of_copies_by_alteration(env):
    setting = "management.restrictions.quorum_queue_replica_operations.disabled = true\n"
    node = rates_node(env, "locked", config=setting)
    env.ch(port=node.port).declare("jobs", {"x-queue-type": "quorum"}, durable=True)
    eq(node.http("POST", "/api/queues/%2f/jobs/alter", {"set": {"x-replicas": 1}, "force": True})[0], 405)


@case(**OURS)
def test_a_new_type_does_not_leave_an_operator_policy(env):
    jobs = Jobs(env)
    name = env.policy("jobs", {"max-length": 5}, vhost=jobs.vhost, apply_to="classic_queues", operator=True)
    has(jobs.alter("jobs --type quorum --force", 65), f"max-length of the operator policy '{name}'")
    env.policy("jobs", {"max-length": 5}, vhost=jobs.vhost, apply_to="quorum_queues", operator=True)
    jobs.alter("jobs --type quorum")


@case(**OURS)
def test_message_groups_need_force_only_beside_a_consumer_without_acknowledgements(env):
    jobs, grouping = Jobs(env), "jobs --set x-group-by=routing-key --dry-run"
    env.ch(vhost=jobs.vhost).consume("jobs")
    jobs.alter(grouping)
    env.ch(vhost=jobs.vhost).consume("jobs", no_ack=True)
    has(jobs.alter(grouping, 65), "acknowledges automatically, and will be refused")


@case(**OURS)
def test_the_advice_for_a_refused_declaration_leaves_out_values_without_effect(env):
    jobs = Jobs(env, {"x-max-length": 10})
    jobs.expect_inequivalence({"x-max-length": 20, "x-consumer-timeout": "5m"})
    explained = env.ctl("explain", "queue", "jobs", "-p", jobs.vhost, check=False)
    has(explained.out, "jobs --set x-max-length=20\n")
