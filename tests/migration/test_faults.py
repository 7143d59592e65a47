"""Nodes of either broker die while messages move."""

import itertools
import signal

from applications import QUORUM, Publisher, fill, numbers_in
from bed import long_test
from brokers import USER
from firewall import Firewall
from harness import eq, has, until
from test_mqtt import await_retained, publish, topic_list
from test_streams import bodies, create, entries, write

BACKLOG = 15_000
QUEUES = {"classic": {}, "quorum": QUORUM}


def fill_backlog(broker, count=BACKLOG, queues=QUEUES):
    channel = broker.channel()
    with channel.connection:
        for name, arguments in queues.items():
            channel.queue_declare(name, durable=True, arguments=arguments)
            fill(channel, name, range(count))


def test_a_kill_on_each_side_loses_nothing_and_duplicates_are_counted(bed):
    members = bed.three_nodes()
    fill_backlog(bed.old)
    publishers = {name: Publisher(bed, bed.old, "", name, BACKLOG) for name in QUEUES}
    bed.migrate("start")
    until(lambda: bed.new.ready("quorum"), "the first messages")
    leader = bed.kill_leader()
    before = bed.new.ready("quorum")
    until(lambda: bed.new.ready("quorum") > before, "the next leader's first messages")
    bed.old.kill9()
    bed.await_status(lambda s: "the old broker does not answer" in str(s["obstacles"]), "the error")
    leader.start()
    bed.old.start()
    for publisher in publishers.values():
        confirmed = len(publisher.confirmed)
        until(lambda: len(publisher.confirmed) > confirmed + 5, "publishes after the restart")
        publisher.stop()
    bed.await_status(lambda s: not s["obstacles"], "the last messages")
    account = bed.answer("finish")
    for node in members:
        node.kill9()
    for node in members:
        node.start(wait=False)
    bed.new.wait_ready()
    eq(bed.answer("status"), account, "the account after a restart of all nodes")
    arrived = {name: numbers_in(bed.new, name) for name in QUEUES}
    for name, numbers in arrived.items():
        first_copies = list(dict.fromkeys(numbers))
        steps = [pair for pair in itertools.pairwise([-1, *first_copies]) if pair[1] != pair[0] + 1]
        assert first_copies == sorted(first_copies), f"{name} is out of order: {steps[:20]}"
        eq({*range(BACKLOG), *publishers[name].confirmed} - set(numbers), set(), f"lost from {name}")
    eq(account["moved"], sum(map(len, arrived.values())))
    duplicates = sum(len(numbers) - len(set(numbers)) for numbers in arrived.values())
    in_doubt = 2 * len(QUEUES) * 1000  # Each of the two kills counts a prefetch window of each queue.
    assert duplicates <= account["duplicates"] <= duplicates + in_doubt, (duplicates, account["duplicates"])


def test_an_alarm_and_a_restart_only_delay_the_messages(bed):
    fill_backlog(bed.old, 100, {"limited": {**QUORUM, "x-delivery-limit": 1}})
    bed.new.ctl("set_vm_memory_high_watermark", "0")
    bed.migrate("start")
    eq(bed.await_status(lambda s: "no messages are added" in str(s["obstacles"]), "the alarm")["moved"], 0)
    bed.new.stop()
    bed.new.start()
    bed.await_moved(100)
    eq(numbers_in(bed.new, "limited"), list(range(100)))


def test_back_empties_a_cluster_whose_alarm_has_stopped_the_messages(bed):
    fill_backlog(bed.old, 10, {"q": {}})
    publisher = Publisher(bed, bed.old, "", "q", 10)
    bed.migrate("start")
    bed.await_status(lambda s: s["moved"] > 20, "a running lane")
    bed.new.ctl("set_disk_free_limit", "100000GB")
    bed.await_status(lambda s: "no messages are added" in str(s["obstacles"]), "the alarm")
    eq(bed.answer("back")["phase"], "returned")
    publisher.stop()
    eq(sorted(numbers_in(bed.old, "q")), [*range(10), *publisher.confirmed])


@long_test
def test_the_messages_that_a_frozen_leader_holds_are_not_overtaken(bed):
    bed.steady = False
    frozen, survivor, _ = bed.three_nodes()
    fill_backlog(bed.old, 60_000, {"classic": {}})
    bed.migrate("start")
    until(lambda: frozen.ready("classic"), "the first messages")
    frozen.process.send_signal(signal.SIGSTOP)
    bed.new = survivor
    eq(bed.await_moved(60_000)["returned"], 0)
    frozen.process.send_signal(signal.SIGCONT)
    bed.migrate("finish")
    assert list(dict.fromkeys(numbers_in(survivor, "classic"))) == list(range(60_000))


@long_test
def test_the_migration_goes_on_through_another_node_of_the_old_cluster(bed):
    bed.old, *others = (bed.rabbitmq(f"old{n}", plugins=("rabbitmq_management",)) for n in range(3))
    for node in others:
        for words in (("stop_app",), ("join_cluster", bed.old.name), ("start_app",)):
            node.ctl(*words, timeout=300)
    fill_backlog(bed.old, 100)
    bed.migrate("plan", "--ports", f"amqp={others[0].port}")  # as behind a load balancer
    bed.migrate("start")
    bed.await_moved(200)
    bed.old.kill9()
    publisher = Publisher(bed, others[0], "", "quorum", 100)
    eq(bed.await_status(lambda s: s["moved"] > 220, "messages through another node")["returned"], 0)
    publisher.stop()
    has(bed.migrate("finish", code=70), f"the old node {bed.old.name} is down")
    has(bed.migrate("finish", "--force").partition("Left behind")[2], "queue 'classic'")
    assert {*range(100), *publisher.confirmed} <= set(numbers_in(bed.new, "quorum"))


@long_test
def test_each_connection_to_the_old_broker_is_replaced_when_it_falls_silent(bed):
    """The longest wait is the minute that the old broker's HTTP API has for an answer."""
    old = bed.old
    firewalls = {"http": Firewall(old.http_port), "amqp": Firewall(old.port),
                 "stream": Firewall(old.stream_port), "mqtt": Firewall(old.mqtt_port)}
    for firewall in firewalls.values():
        bed.undo.callback(firewall.close)
    fill_backlog(old, 1, {"orders": {}})
    create(old, "s")
    write(old, ["before"])
    publish(bed, old, "state", "before", retain=True)
    ports = ",".join(f"{name}={firewalls[name].port}" for name in ("amqp", "stream", "mqtt"))
    bed.migrate("start", f"http://127.0.0.1:{firewalls['http'].port}", "--username", USER, "--ports", ports,
                *topic_list(bed, "state"), login=False)
    bed.await_moved(2)
    await_retained(bed, bed.new, {"state": "before"})
    silent = {}
    for name, firewall in firewalls.items():
        firewall.lose_connections()
        silent[name] = set(firewall.open)
    channel = old.channel()
    with channel.connection:
        fill(channel, "orders", [1])
    write(old, ["after"])
    publish(bed, old, "state", "after", retain=True)
    for name, firewall in firewalls.items():
        until(lambda: not firewall.open & silent[name], f"the end of the silent connections for {name}", 180)
    bed.await_status(lambda s: s["moved"] >= 5 and not s["obstacles"], "the later messages", 180)
    await_retained(bed, bed.new, {"state": "after"})
    eq(set(numbers_in(bed.new, "orders")), {0, 1})
    eq(bodies(entries(bed.new, "after")), ["before", "after"])
