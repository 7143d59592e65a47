"""Consumers that would be refused after a reconnect count as users of the former arguments."""

from harness import case, eq, has, until
from test_alter_queue import OURS, Jobs

OLD, NEW = {"x-max-length": 10}, {"x-max-length": 20}
QUORUM = {"x-queue-type": "quorum"}
DECLARES, PREFETCHES = "declares the queue with former arguments", "takes no global prefetch"


def start_worker(jobs, arguments=None, has_global_prefetch=False):
    """The worker has a connection of its own, and declares the queue unless `arguments` is None."""
    worker = jobs.env.ch(vhost=jobs.vhost)
    if arguments is not None:
        worker.declare("jobs", arguments, durable=True)
    worker.qos(1, global_=has_global_prefetch)
    worker.consume("jobs", "worker")
    return worker


def check_use(jobs, worker, cause):
    until(lambda: jobs.shown()["former_arguments"][0]["last_used_ms"], "the record of the use")
    refusal = jobs.alter("jobs --end-former", 65)
    has(refusal, "1 consumer on ")
    has(refusal, cause)
    eq(jobs.post({"end_former": True}, 409)["error"], "needs_force")
    worker.cancel("worker")
    has(jobs.alter("jobs --end-former"), "former arguments that end: 1")


@case(**OURS)
def test_a_consumer_that_declared_before_the_alteration_uses_the_former_arguments(env):
    jobs = Jobs(env, OLD)
    worker = start_worker(jobs, OLD)
    has(jobs.alter("jobs --set x-max-length=20 --end-former", 65), DECLARES)
    jobs.alter("jobs --set x-max-length=20")
    start_worker(jobs, NEW)
    start_worker(jobs)
    check_use(jobs, worker, DECLARES)


@case(**OURS, table={"before": "before", "after": "after", "prefetch_set_later": "later"})
def test_a_global_prefetch_uses_the_former_type(env, when):
    jobs = Jobs(env)
    if when != "after":
        worker = start_worker(jobs, has_global_prefetch=when == "before")
    jobs.alter("jobs --type quorum --force")
    if when == "after":
        worker = start_worker(jobs, QUORUM, has_global_prefetch=True)
    if when == "later":
        worker.qos(1, global_=True)
    check_use(jobs, worker, PREFETCHES)


@case(**OURS)
def test_a_declaration_without_a_type_follows_the_default_type(env):
    jobs = Jobs(env)
    start_worker(jobs, {})
    jobs.alter("jobs --type quorum --force")
    has(jobs.alter("jobs --end-former", 65), DECLARES)
    env.ctl("update_vhost_metadata", jobs.vhost, "--default-queue-type", "quorum")
    jobs.alter("jobs --end-former")
    start_worker(jobs, {})


@case(**OURS)
def test_force_ends_former_arguments_that_a_consumer_uses(env):
    jobs = Jobs(env, OLD)
    start_worker(jobs, OLD)
    has(jobs.alter("jobs --set x-max-length=20 --end-former --force"), DECLARES)
    jobs.expect_inequivalence(OLD)


@case(**OURS)
def test_a_consumer_stays_known_after_a_change_that_no_declaration_must_repeat(env):
    jobs = Jobs(env, OLD)
    start_worker(jobs, OLD)
    jobs.alter("jobs --set x-queue-leader-locator=balanced")
    has(jobs.alter("jobs --set x-max-length=20 --end-former", 65), DECLARES)
