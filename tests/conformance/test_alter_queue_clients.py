"""Clients of other protocols, and running consumers, meet an altered queue."""

import re

from harness import bodies, case, eq, has, until
from test_alter_queue import OURS, Jobs
from test_amqp10_management import Management
from test_stomp import raw

TYPES = {"classic": "classic", "quorum": "quorum"}


def explanation(jobs):
    return jobs.env.ctl("explain", "queue", "jobs", "-p", jobs.vhost, check=False).out


def declare_by_stomp(jobs, arguments, is_accepted):
    for command in ("SEND", "SUBSCRIBE"):
        client = raw(jobs.env).connect(host=jobs.vhost)
        headers = {"destination": "/queue/jobs", "id": "1", "ack": "client", **arguments}
        if is_accepted:
            client.call(command, headers)
            client.call("DISCONNECT")
        else:
            client.send(command, headers)
            has(client.expect("ERROR").body.decode(), "inequivalent arg")


def declare_by_amqp10(jobs, arguments, is_accepted):
    link = Management(jobs.env, jobs.vhost)
    link.ask(200 if is_accepted else 409, "PUT", "/queues/jobs", {"arguments": arguments})


def declare_by_http(jobs, arguments, is_accepted):
    status, answer = jobs.env.http("PUT", jobs.path, {"durable": True, "arguments": arguments})
    eq(status, 204 if is_accepted else 400, str(answer))


@case("stomp", table={"stomp": declare_by_stomp, "amqp10": declare_by_amqp10, "http": declare_by_http},
      **OURS)
def test_each_protocol_may_declare_the_former_arguments_until_they_end(env, declare):
    old, new = {"x-max-length": 10}, {"x-max-length": 20, "x-queue-type": "quorum"}
    jobs = Jobs(env, old)
    jobs.alter("jobs --type quorum --set x-max-length=20")
    declare(jobs, new, is_accepted=True)
    declare(jobs, old, is_accepted=True)
    until(lambda: jobs.shown()["former_arguments"][0]["last_used_ms"], "the record of the use")
    eq(jobs.shown()["arguments"], new)
    jobs.alter("jobs --end-former")
    declare(jobs, old, is_accepted=False)
    has(explanation(jobs), "--set x-max-length=10")


def alter_and_await_term(jobs, line):
    """Some arguments take effect with the queue's next term, which can begin after the command has ended."""
    def term():
        found = re.search(r"led by \S+ term (\d+)", explanation(jobs))
        return int(found[1]) if found else 0

    before = until(term, "the leader")
    jobs.alter(line)
    until(lambda: term() > before, "the next term")


def start_worker(jobs):
    worker = jobs.env.ch(vhost=jobs.vhost)
    worker.qos(1)
    worker.consume("jobs", "worker")
    return worker


def work_through(worker, expected):
    for body in expected:
        got = worker.delivery()
        eq(bodies([got]), [body])
        worker.ack(got.delivery_tag)


def stop_workers(jobs, *workers):
    for worker in workers:
        worker.cancel("worker")
    until(lambda: jobs.ch.declare("jobs", passive=True).consumer_count == 0, "the end of the consumers")


@case(table=TYPES, **OURS)
def test_the_single_active_consumer_is_altered_only_without_consumers(env, kind):
    jobs = Jobs(env, {"x-queue-type": kind})
    enable, disable = "jobs --set x-single-active-consumer=true", "jobs --remove x-single-active-consumer"
    worker = start_worker(jobs)
    has(jobs.alter(enable + " --force", 65), "while the queue has consumers")
    work_through(worker, "abc")
    stop_workers(jobs, worker)
    alter_and_await_term(jobs, enable)

    active, waiting = start_worker(jobs), start_worker(jobs)
    has(jobs.alter(disable, 65), "while the queue has consumers")
    for body in "de":
        jobs.ch.publish_confirmed("", "jobs", body)
    work_through(active, "de")
    stop_workers(jobs, waiting, active)
    has(jobs.alter(disable, 65), "could end an order")
    alter_and_await_term(jobs, disable + " --force")

    for body in "fg":
        jobs.ch.publish_confirmed("", "jobs", body)
        eq(bodies([start_worker(jobs).delivery()]), [body])


@case(table=TYPES, **OURS)
def test_the_deduplication_header_is_altered_under_a_running_consumer(env, kind):
    jobs = Jobs(env, {"x-queue-type": kind, "x-message-deduplication": True, "x-deduplication-header": "old"})

    def publish(body, old, new):
        jobs.ch.publish_confirmed("", "jobs", body, {"headers": {"old": old, "new": new}})

    worker = start_worker(jobs)
    work_through(worker, "abc")
    publish("held", "1", "A")
    publish("duplicate by the old header", "1", "B")
    publish("waiting", "2", "C")
    publish("waiting twin", "3", "C")
    held = worker.delivery()
    alter_and_await_term(jobs, "jobs --set x-deduplication-header=new --force")
    publish("same old value", "1", "D")
    publish("duplicate of the held message", "4", "A")
    publish("duplicate of a waiting message", "5", "C")
    publish("last", "6", "E")
    worker.ack(held.delivery_tag)
    work_through(worker, ["waiting", "waiting twin", "same old value", "last"])
