"""Queues keep their copies while hosts come and go, and the checks before a restart know which count."""

import time

import pika

import test_mqtt_failover as mqtt
from harness import case, check, eq, shows, until
from test_accounting import OURS
from test_copies import ALL, QUORUM, leader
from test_delayed import held
from test_http import get, queue_at
from test_lag import QUEUES, UPGRADE
from test_out_of_service import fail, numbers, problems
from traffic import PERSISTENT

RECONCILE = "quorum_queue.continuous_membership_reconciliation."
KINDS = {"quorum": QUORUM, "classic": {}, "stream": {"x-queue-type": "stream"},
         "one_quorum": {**QUORUM, "x-quorum-initial-group-size": 1}, "one_classic": {"x-replicas": 1},
         "one_stream": {"x-queue-type": "stream", "x-initial-cluster-size": 1}}


def holders(bed, asked, queue):
    row = next(row for row in bed.rows(asked, "list_queues", "name", "members") if row["name"] == queue)
    return {name.partition("@")[2] for name in row["members"] or ()}


def replace_hosts(bed):
    for old, new, through in (("n1", "n4", "n2"), ("n2", "n5", "n4"), ("n3", "n6", "n4")):
        bed[old].stop()
        bed.join(new, through)


def counts(bed, asked):
    return {row["name"]: row["messages"] for row in bed.rows(asked, "list_queues", "name", "messages")}


@case(6, joined=False, weight=25, oracle=False, conf=RECONCILE + "auto_remove = true\n")
def test_queues_of_every_type_follow_hosts_that_are_replaced_in_turn(bed):
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    channel = bed.channel("n1", confirm=True)
    for name, arguments in KINDS.items():
        channel.queue_declare(name, durable=True, arguments=arguments)
        for body in numbers(10):
            channel.basic_publish("", name, body, PERSISTENT)
    channel.connection.close()
    replace_hosts(bed)
    until(lambda: counts(bed, "n6") == dict.fromkeys(KINDS, 10), "all queues have their messages",
          last=lambda: counts(bed, "n6"))
    eq(len(holders(bed, "n6", "one_quorum")), 1)
    for name in ("quorum", "classic", "one_quorum", "one_classic"):
        eq(bed.drain("n6", name), numbers(10))
    shows(bed.ctl("n6", "list_events").text, "moves from rabbit@n1")


@case(4, weight=15, oracle=False, conf=RECONCILE + "trigger_interval = 1000\n")
def test_the_deciding_copy_fills_an_empty_node_before_it_stops(bed):
    queue_at(bed, "n1", "q", 10, QUORUM)
    bed.await_copies("n1")
    before = holders(bed, "n1", "q")
    first, second, third = sorted(before)
    (empty,) = {*ALL, "n4"} - before
    bed[first].stop()
    bed.until_running((second, third), {second, third, empty})
    time.sleep(2)
    eq(holders(bed, third, "q"), before)
    bed[second].stop()
    eq(holders(bed, third, "q"), {second, third, empty})
    bed.await_log(second, "until other nodes have copies of 1 queues")
    eq(bed.drain(empty, "q"), numbers(10))


@case(weight=8, oracle=False, conf=RECONCILE + "target_group_size = 3\n")
def test_quorum_queues_grow_to_the_target_size_even_if_their_own_is_smaller(bed):
    bed.ctl("n1", "set_policy", "one", "^by_policy$", '{"target-group-size": 1}')
    channel = bed.channel("n1")
    channel.queue_declare("classic", durable=True, arguments=KINDS["one_classic"])
    queues = {"own": {**QUORUM, "x-quorum-target-group-size": 1}, "by_policy": QUORUM,
              "initial": KINDS["one_quorum"]}
    for queue, arguments in queues.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)
    until(lambda: all(holders(bed, "n1", queue) == set(ALL) for queue in queues), "each has three copies")
    eq(holders(bed, "n1", "classic"), {"n1"})


@case(4, weight=12, oracle=False, conf=f"{RECONCILE}auto_remove = true\n{RECONCILE}interval = 2000\n")
def test_auto_remove_replaces_the_copy_of_a_dead_node_after_the_interval(bed):
    queue_at(bed, "n1", "q", 10, QUORUM)
    bed.await_copies("n1")
    dead = max(holders(bed, "n1", "q"))
    bed[dead].kill()
    until(lambda: holders(bed, "n1", "q") == {*ALL, "n4"} - {dead}, "the copy is replaced")


@case(weight=12, **OURS)
def test_the_last_copy_in_service_fails_every_check_before_a_restart(bed):
    publisher = queue_at(bed, "n1", "q", 10, QUORUM)
    bed.await_copies("n1")
    sound = leader(bed, "n1")
    first, second = (name for name in ALL if name != sound)
    fail(bed, first, "q", "--local")
    until(lambda: problems(bed, sound), "the copy is reported")
    bed.ctl(sound, "check_if_node_is_quorum_critical", **QUEUES)
    fail(bed, second, "q", "--local")
    until(lambda: bed.ctl(sound, "check_if_node_is_quorum_critical", code=None, **QUEUES).returncode,
          "the check fails")
    for words, tool in ((["await_online_quorum_plus_one", "-t", "2"], UPGRADE), (["drain"], UPGRADE),
                        (["delete_member", "q", bed[sound].node], QUEUES)):
        shows(bed.ctl(sound, *words, code=69, **tool).text, "last copy in service", "retry_queue")
    shows(str(get(bed, sound, "health/checks/node-is-quorum-critical", code=503)), "last copy in service")
    shows(bed.ctl(sound, "explain", "stop", bed[sound].node, code=None).text,
          "1 queues with 10 ready messages have their last running copy here")
    check("1 queue can lose none" in bed.ctl(sound, "cluster_status", code=None).text, "the tolerance")
    bed.ctl(first, "check_if_node_is_quorum_critical", **QUEUES)  # A restart repairs its copy.
    publisher.basic_publish("", "q", "10", PERSISTENT)
    publisher.connection.close()
    bed.ctl(sound, "retry_queue", "q")
    until(lambda: not problems(bed, sound), "the copies are back")
    bed.ctl(sound, "await_online_quorum_plus_one", **UPGRADE)
    bed.ctl(sound, "drain", **UPGRADE)
    eq(bed.drain(first, "q"), numbers(11))


@case(6, joined=False, weight=25, oracle=False, env=mqtt.PLUGIN, conf=RECONCILE + "auto_remove = true\n")
def test_mqtt_state_and_delayed_messages_follow_hosts_that_are_replaced_in_turn(bed):
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    channel = bed.channel("n1", confirm=True)
    channel.exchange_declare("later", "x-delayed-message", durable=True,
                             arguments={"x-delayed-type": "fanout"})
    channel.basic_publish("later", "", "due",
                          pika.BasicProperties(delivery_mode=2, headers={"x-delay": 3_600_000}))
    channel.connection.close()
    device = mqtt.Device(bed, "n1", "device")
    device.publish("state", "on", retain=True)
    device.close()
    replace_hosts(bed)
    until(lambda: held(bed, "n6") == 1, "the delayed message is there", last=lambda: held(bed, "n6"))
    eq(mqtt.retained(bed, "n6"), ["state"])
    eq(mqtt.Device(bed, "n6", "device").present, 1)
