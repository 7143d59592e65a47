"""A queue that an internal fault has stopped: its clients, its reports, and what an operator can do."""

import shlex

import pika

from harness import case, check, closes, eq, shows, until
from test_accounting import OURS, metric
from test_backup import backup
from test_http import ALL, by_name, get, queue_at
from traffic import PERSISTENT

FAULT = "after an internal fault"


def fail(bed, host, name, *words):
    bed.expect(FAULT)
    bed.ctl(host, "fail_queue", name, "--force", *words, tool="rabbitmq-queues")


def problems(bed, host):
    return {row["kind"]: [one["name"] for one in row["examples"]] for row in get(bed, host, "problems")
            if row["kind"].endswith("out_of_service")}


def is_nacked(channel, name):
    try:
        channel.basic_publish("", name, "refused", PERSISTENT)
    except pika.exceptions.NackError:
        return True
    return False


def numbers(count):
    return [str(number) for number in range(count)]


@case(weight=10, **OURS)
def test_a_stopped_queue_is_reported_refuses_its_clients_and_returns_whole(bed):
    queue_at(bed, "n1", "orders", 20, {"x-queue-type": "quorum"})
    other = queue_at(bed, "n1", "other")
    bed.await_copies("n1")
    shows(bed.ctl("n2", "fail_queue", "orders", tool="rabbitmq-queues", code=69).text, "--force")
    bed.ctl("n2", "fail_queue", "orders", "--force", tool="rabbitmq-queues")
    shows(until(bed.incidents, "the harness reports the fault")[0], FAULT)
    bed.expect(FAULT)
    for host in ALL:
        until(lambda h=host: "is out of service" in bed.ctl(h, "explain", "queue", "orders", code=1).text,
              f"{host} knows of the fault")
        check(is_nacked(bed.channel(host, confirm=True), "orders"), "a publish was confirmed")
        with closes(404, "out of service"):
            bed.channel(host).basic_consume("orders", lambda *_: None)
    shows(bed.ctl("n3", "explain", "queue", "orders", code=1).text,
          "an operator has run fail_queue", "retry_queue")
    eq(by_name(bed.rows("n3", "list_queues", "name", "state"))["orders"]["state"], "crashed")
    eq(problems(bed, "n3"), {"queue_out_of_service": ["orders"]})
    eq(sum(metric(bed, host, "warren_out_of_service_queues") for host in ALL), 1)
    other.basic_publish("", "other", "fine", PERSISTENT)
    eq(bed.drain("n2", "other"), ["fine"])

    shows(bed.ctl("n3", "retry_queue", "orders").text, "back in service")
    eq(bed.drain("n3", "orders"), numbers(20))
    eq(problems(bed, "n1"), {})
    eq([metric(bed, host, "warren_out_of_service_copies") for host in ALL], [0, 0, 0])


@case(weight=10, **OURS)
def test_another_copy_takes_over_and_the_failed_one_keeps_storing_messages(bed):
    publisher = queue_at(bed, "n1", "orders", 10, {"x-queue-type": "quorum"})
    bed.await_copies("n1")
    leader = get(bed, "n1", "queues/%2F/orders")["node"].split("@")[1]
    fail(bed, leader, "orders", "--local")
    for number in range(10, 20):
        publisher.basic_publish("", "orders", str(number), PERSISTENT)
    until(lambda: problems(bed, "n1") == {"copy_out_of_service": ["orders"]}, "the copy is reported")
    shows(bed.ctl("n1", "explain", "queue", "orders", code=1).text,
          f"the copy on rabbit@{leader} went out of service")
    bed.ctl("n1", "retry_queue", "orders")
    until(lambda: bed.ctl("n1", "transfer_leadership", "orders", bed[leader].node, tool="rabbitmq-queues"),
          "the copy leads again")
    eq(bed.drain(leader, "orders"), numbers(20))


@case(1, weight=8, table={"classic": "classic", "stream": "stream"}, **OURS)
def test_the_messages_of_a_stopped_queue_can_be_saved_and_the_queue_deleted(bed, kind):
    queue_at(bed, "n1", "orders", 20, {"x-queue-type": kind})
    fail(bed, "n1", "orders")
    backup(bed, "n1", "create orders.bak --queue '^orders$'")
    shows(bed.ctl("n1", "delete_queue", "orders", "--if-empty", code=69).text, "is out of service")
    bed.ctl("n1", "delete_queue", "orders")
    eq(metric(bed, "n1", "warren_out_of_service_copies"), 0)
    backup(bed, "n1", "restore orders.bak")
    eq(by_name(bed.rows("n1", "list_queues", "name", "messages"))["orders"]["messages"], 20)


@case(1, weight=5, **OURS)
def test_a_restart_retries_a_stopped_queue(bed):
    queue_at(bed, "n1", "orders", 20)
    fail(bed, "n1", "orders")
    bed["n1"].stop()
    bed.start("n1")
    eq(bed.drain("n1", "orders"), numbers(20))


@case(weight=3, **OURS)
def test_the_printed_command_retries_a_queue_whose_name_means_something_to_a_shell(bed):
    name = "-x'; echo $(id) #"
    bed.channel("n1").queue_declare(name, durable=True)
    bed.expect(FAULT)
    bed.ctl("n1", "fail_queue", "--force", "--", name, tool="rabbitmq-queues")

    def command():
        text = bed.ctl("n1", "explain", "queue", "--", name, code=1).text
        return text.partition("tries it again: ")[2].partition("\n")[0]
    words = shlex.split(until(command, "the command"), comments=True)
    eq(words, ["rabbitmqctl", "retry_queue", "-p", "/", "--", name])
    shows(bed.ctl("n1", *words[1:]).text, "back in service")
