"""MQTT at its limits: the budgets of the cluster's state, many retained messages and a stopped reader."""

import pathlib
import re
import signal
import time
import urllib.request

import node as nodes
import transports
from harness import case, eq, until
from mqtt_site import WHY, Site, closes, rule
from mqtt_wire import CONNACK, PUBACK


def start(env, config=""):
    config += f"mqtt.listeners.tcp.1 = {nodes.free_port()}\nprometheus.tcp.port = {nodes.free_port()}\n"
    node = env.suite.nodes.make(env.name("n"), config=config,
                                plugins=("rabbitmq_management", "rabbitmq_prometheus", "rabbitmq_mqtt"))
    env.undo(node.start().stop)
    return Site(env, node=node)


def metric(site, name, label):
    url = f"http://127.0.0.1:{transports.setting(site.node, 'prometheus.tcp.port')}/metrics"
    text = urllib.request.urlopen(url, timeout=60).read().decode()
    return sum(map(float, re.findall(rf'^{name}\{{[^}}]*"{label}"[^}}]*\}} (\S+)', text, re.M)))


@case("own", oracle=False, reason=WHY)
def test_the_budgets_are_settings_and_metrics(env):
    site = start(env, "mqtt.retained_messages_max_bytes = 100000\nmqtt.sessions_max_bytes = 50000\n")

    def sizes(name="warren_mqtt_state_bytes"):
        return [metric(site, name, kind) for kind in ("retained_messages", "sessions")]

    eq([sizes(), sizes("warren_mqtt_state_limit_bytes")], [[0, 0], [100_000, 50_000]])
    client, old, large = site.client(filters={"r/+": 0}), site.client(version=4), bytes(60_000)
    eq([client.publish(topic, large, retain=True) for topic in ("r/a", "r/b", "r/a")], [0, 151, 0])
    old.write(old.publish_packet("r/b", large, qos=1, retain=True))
    closes(old, None)
    until(lambda: [size // 10_000 for size in sizes()] == [6, 0], "the retained message is counted", 30)
    eq([client.publish("r/a", "", retain=True), client.publish("r/b", large, retain=True)], [0, 0])

    will = {"topic": "w", "payload": bytes(30_000)}
    first = site.client(will=will)
    eq([site.raw(version).connect("c", will=will, **site.login()).reason for version in (4, 5)], [5, 151])
    stored = site.stored("s")
    stored.write(stored.publish_packet("r/c", bytes(30_000), qos=2))
    closes(stored, 151)
    until(lambda: [size // 10_000 for size in sizes()] == [6, 3], "the will is counted", 30)
    first.disconnect()
    until(lambda: sizes()[1] < 10_000, "the will is forgotten", 30)
    site.client(will=will)


@case("own", oracle=False, reason=WHY, long=True)
def test_100000_retained_messages_under_one_filter(env):
    site, topics = start(env), [f"r/{number // 1000:02}/{number % 1000:03}" for number in range(100_000)]
    publisher = site.client()
    for first in range(0, len(topics), 1000):
        publisher.write(b"".join(publisher.publish_packet(topic, topic, qos=1, retain=True, id=id)
                                 for id, topic in enumerate(topics[first:first + 1000], 1)))
        eq({publisher.expect(PUBACK).reason for _ in range(1000)} - {0, 16}, set())

    def receives_all(client):
        site.client().publish("live")
        for topic in topics:
            got = client.message()
            eq((got.topic, got.payload, got.retain), (topic, topic.encode(), True))
        eq(client.message().topic, "live")
        client.disconnect()

    receives_all(site.client(filters={"#": 0}))
    site.node.kill9()
    site.node.start()
    receives_all(site.stored("c", filters={"#": 1}))
    listed = site.node.ctl("list_retained_messages", "-p", site.vhost, "--silent").out
    eq(len(listed.splitlines()), len(topics))
    site.node.ctl("clear_retained_messages", "-p", site.vhost, "#")
    eq(site.node.ctl("list_retained_messages", "-p", site.vhost, "--silent").out, "")


@case("own", oracle=False, reason=WHY, long=True, table={"1 KiB": 1 << 10, "1 MiB": 1 << 20})
def test_a_gigabyte_for_a_reader_that_has_stopped(env, size):
    site, batch = start(env), (1 << 20) // size

    def peak_memory():
        status = pathlib.Path(f"/proc/{site.node.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) << 10

    stopped, reader = site.client(filters={"#": 0}), site.client(filters={"probe": 0})
    publisher, before = site.client(), peak_memory()
    mebibyte = publisher.publish_packet("t", bytes(size)) * batch
    for _ in range(1024):
        publisher.write(mebibyte)
        eq([publisher.publish("probe"), reader.message().topic], [0, "probe"])
    grown = peak_memory() - before
    assert grown < 128 << 20, f"the node's memory grew by {grown} bytes"
    publisher.publish("end")
    received = sum(1 for _ in iter(lambda: stopped.message().topic, "end"))
    dropped = 1024 * (batch + 1) - received
    assert dropped > 900 * batch, dropped
    until(lambda: metric(site, "rabbitmq_global_messages_dead_lettered_maxlen_total",
                         "rabbit_mqtt_qos0_queue") == dropped, f"{dropped} drops are counted", 30)


@case("own", oracle=False, reason=WHY)
def test_a_paused_node_keeps_its_clients_and_their_logins(env):
    """The clients send nothing during the pause, as if the whole host had stood still."""
    site = start(env, "mqtt.login_timeout = 3000\n")
    device, late = site.client(keep_alive=2), site.raw()
    device.ping()
    site.node.process.send_signal(signal.SIGSTOP)
    try:
        time.sleep(3.5)
    finally:
        site.node.process.send_signal(signal.SIGCONT)
    time.sleep(0.2)  # the overdue tick comes first
    device.ping()
    eq(late.connect("late", **site.login()).reason, 0, "CONNACK")


@case("own", oracle=False, reason=WHY)
def test_acknowledgements_count_in_the_histogram_of_confirms(env):
    site = start(env)
    site.amqp()
    client = site.client()
    eq([client.publish("t"), client.publish("t"), client.publish("t", qos=2)], [0, 0, 0])
    eq(metric(site, "warren_confirm_seconds_count", "rabbit_classic_queue"), 3)


@rule()
def test_connack_fits_into_the_clients_maximum_packet_size(site):
    for most in range(5, 23):
        got = site.client(props={"packet_maximum": most}).connack
        assert got.size <= most, got
    eq(sorted(got.props), ["alias_maximum", "packet_maximum", "receive_maximum", "session_expiry"])
    eq(site.client(props={"packet_maximum": 10, "session_expiry": 1 << 30}).connack.props,
       {"session_expiry": 86400})


@rule()
def test_a_client_for_which_connack_is_too_large_is_refused_without_a_take_over(site):
    holder = site.client("c")
    for client_id, props, wanted in (("c", {"packet_maximum": 4}, []),
                                     ("c", {"packet_maximum": 9, "session_expiry": 1 << 30}, [149]),
                                     ("", {"packet_maximum": 12}, [149])):
        client = site.raw()
        client.write(client.connect_packet(client_id, props=props, **site.login()))
        eq([(got.kind, got.reason) for got in client.last_packets()], [(CONNACK, code) for code in wanted])
    holder.ping()


@rule()
def test_suback_and_publish_fit_into_the_clients_maximum_packet_size(site):
    client = site.client(props={"packet_maximum": 30, "alias_maximum": 1})
    eq(client.subscribe({f"a/{number}": 0 for number in range(25)}), [0] * 25)
    client.write(client.subscribe_packet({f"b/{number}": 0 for number in range(26)}))
    client.ping()  # No SUBACK precedes the answer.
    for size in (23, 22):  # The second message fits, but not with a topic alias.
        client.publish("b/0", bytes(size))
    got = client.message()
    eq([got.size, got.topic, got.props], [30, "b/0", {}])
