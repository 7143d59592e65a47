"""Queues of level 4.3 across nodes, failovers, restarts, backups and a standby cluster."""

import pika

from harness import case, eq, until
from test_amqp10_failover import amqp10, durable
from test_backup import backup
from test_compat_level import ALL, QUORUM, version
from test_copies import leader
from test_standby import caught_up, follow, standby

LOCAL = "queue_leader_locator = client-local\n"
PRIORITIES = (0, None, 3, 9, 5)
ORDER = ["returned", "9", "5", "None", "3", "0"]


def fill(channel, queue):
    """The message "returned" has the lowest priority. It has come back twice, once as a failure."""
    channel.queue_declare(queue, durable=True, arguments=QUORUM)
    channel.basic_publish("", queue, "returned", pika.BasicProperties(priority=0))
    for give_back in (channel.basic_nack, channel.basic_reject):
        give_back(channel.basic_get(queue)[0].delivery_tag)
    for priority in PRIORITIES:
        channel.basic_publish("", queue, str(priority), pika.BasicProperties(priority=priority))


def check_filled(bed, name, queue):
    channel = bed.channel(name)
    got = [channel.basic_get(queue, auto_ack=True) for _ in ORDER]
    eq([body.decode() for _, _, body in got], ORDER)
    eq(got[0][1].headers, {"x-acquired-count": 2, "x-delivery-count": 1})


def is_active(client, link):
    return client.expect("flow", handle=link).properties["rabbitmq:active"]


@case(3, weight=8, oracle=False, conf=LOCAL + "warren.compat_level = 4.3\n", steady=False)
def test_level_4_3_holds_on_other_nodes_and_through_a_failover_and_a_restart(bed):
    channel = bed.channel("n1", confirm=True)
    for queue in ("failover", "restart"):
        fill(channel, queue)
    channel.queue_declare("q", durable=True, arguments={
        **QUORUM, "x-single-active-consumer": True, "x-max-length": 1, "x-overflow": "reject-publish"})
    bed.await_copies("n1")
    lost = until(lambda: leader(bed, "n1"), "the queue has a leader")
    near, far = (name for name in ALL if name != lost)

    first, second = amqp10(bed, near), amqp10(bed, far)
    target = first.sender("/queues/q")
    eq(first.publish(target, durable(b"job")).kind, "accepted")
    eq(first.publish(target, durable(b"surplus")).error.info, {"queue": "q", "reason": "maxlen"})
    slow = first.receiver("/queues/q", properties={"rabbitmq:consumer-timeout": 500})
    eq(is_active(first, slow), True)
    active = second.receiver("/queues/q")
    while not is_active(second, active):
        pass
    eq(first.expect("disposition", role=False).state.kind, "released")
    got = second.receive(active)

    bed[lost].pause()
    second.settle(got, "modified", delivery_failed=True, message_annotations={"x-opt-why": "busy"})
    second.sync()
    bed[lost].kill()
    again = second.receive(active)
    eq((again.header.delivery_count, again.annotations["x-opt-why"]), (1, "busy"))
    check_filled(bed, near, "failover")

    for name in (near, far):
        bed.ctl(name, "scrub", tool="rabbitmq-diagnostics")  # writes checkpoints
    bed.power_off(near, far)
    bed.start(*ALL)
    eq({version(bed, name) for name in ALL}, {"4.3.0"})
    check_filled(bed, "n1", "restart")


@case(1, second_site=1, weight=6, oracle=False)
def test_a_standby_and_a_backup_keep_level_4_3(bed):
    bed.ctl("n1", "set_compat_level", "4.3")
    fill(bed.channel("n1", confirm=True), "q")
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    bed["n1"].kill()
    standby(bed, "s1", "promote")
    eq(version(bed, "s1"), "4.3.0")
    backup(bed, "s1", "create all.bak")
    check_filled(bed, "s1", "q")

    bed.channel("s1").queue_delete("q")
    bed.ctl("s1", "set_compat_level", "3.10")
    backup(bed, "s1", "restore all.bak")
    check_filled(bed, "s1", "q")
