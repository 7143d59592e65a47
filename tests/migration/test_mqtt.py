"""Persistent MQTT sessions and retained messages."""

import json
import socket
import time
import uuid

import mqtt_wire
from bed import long_test
from brokers import PASSWORD, USER
from harness import eq, has, until

PROPERTIES = {"content_type": "text/x", "response_topic": "re/ply", "correlation": b"\xff\0",
              "user": [("a", "1")]}


def connect(bed, broker, name=None, present=None, clean=False, vhost="/", version=None, expiry=5000):
    """The session is persistent if `present` says what CONNACK must say."""
    client = mqtt_wire.Client(socket.create_connection(("127.0.0.1", broker.mqtt_port)),
                              version or (4 if bed.old.major == 3 else 5))
    bed.undo.callback(client.shut)
    answer = client.connect(name or uuid.uuid4().hex, clean=clean or present is None,
                            user=f"{vhost}:{USER}", password=PASSWORD,
                            props={} if present is None else {"session_expiry": expiry})
    eq((answer.reason, answer.present), (0, bool(present)), f"CONNACK of {name}")
    return client


def leave_session(bed, broker, name, filters, **more):
    device = connect(bed, broker, name, present=False)
    device.subscribe(filters, **more)
    device.disconnect()


def publish(bed, broker, topic, *payloads, vhost="/", **more):
    client = connect(bed, broker, vhost=vhost)
    for payload in payloads:
        client.publish(topic, str(payload), **more)
    client.ping()
    client.disconnect()


def received(device, count):
    return [(got.topic, got.payload.decode(), got.qos) for got in (device.message() for _ in range(count))]


def await_keys(broker, keys, queue=""):
    """Waits until the queues whose names contain `queue` have these subscriptions."""
    until(lambda: keys == sorted(row["routing_key"] for row in broker.api("GET", "bindings")
                                 if row["source"] == "amq.topic" and queue in row["destination"]
                                 and "-warren.migration." not in row["destination"]), f"keys {keys}")


def retained(bed, broker, topics, vhost="/"):
    client = connect(bed, broker, vhost=vhost)
    client.subscribe({topic: 1 for topic in topics})
    client.subscribe({"end": 1})
    client.publish("end")
    found = {}
    while (got := client.message()).topic != "end":
        if got.retain:
            found[got.topic] = got
    client.disconnect()
    return found


def await_retained(bed, broker, wanted, **more):
    kept = {topic: payload.encode() for topic, payload in wanted.items() if payload}
    until(lambda: kept == {got.topic: got.payload for got in retained(bed, broker, wanted, **more).values()},
          f"retained {wanted}", pause=0.2)


def topic_list(bed, *lines):
    path = bed.folder / "topics"
    path.write_text("\r\n".join(lines))
    return "--retained-topics", str(path)


def test_sessions_move_with_their_subscriptions_and_messages_and_return(bed):
    old, new, has_v5 = bed.old, bed.new, bed.old.major > 3
    leave_session(bed, old, "pump", {"pump/+": 1, "gone": 1}, props={"subscription_id": 7})
    publish(bed, old, "pump/rich", "r", props={**PROPERTIES, "expiry": 900})
    published_at = time.time()
    publish(bed, old, "pump/set", *range(30))
    publish(bed, old, "pump/hint", "h", qos=0)
    bed.migrate("start")
    bed.await_moved(32)
    has(str(bed.answer("finish")["left_behind"]), "MQTT wills")
    session, = json.loads(new.ctl("list_mqtt_sessions", "--formatter", "json").out)
    eq((session["client_id"], session["expiry_interval"]), ("pump", 5000 if has_v5 else 86400))
    waited = time.time() - published_at
    pump = connect(bed, new, "pump", present=True, version=5)
    properties = pump.message().props
    assert not has_v5 or 700 < properties.pop("expiry") <= 902 - waited
    eq(properties, {**PROPERTIES, "subscription_id": [7]} if has_v5 else {})
    eq(received(pump, 31), [*(("pump/set", str(n), 1) for n in range(30)), ("pump/hint", "h", 0)])
    pump.unsubscribe("gone")
    pump.disconnect()

    leave_session(bed, new, "valve", {"valve/#": 2, "news": 0}, props={"subscription_id": 9})
    publish(bed, new, "valve/a", 1, props={**PROPERTIES, "expiry": 900})
    publish(bed, new, "valve/b", 2, qos=0)
    publish(bed, new, "pump/set", 3)
    account = bed.answer("back", login=True)
    eq((account["phase"], account["returned"], "valveqos0" in str(account["left_behind"])),
       ("returned", 3, not has_v5))
    valve = connect(bed, old, "valve", present=True)
    first = valve.message()
    eq((first.topic, first.qos, received(valve, 1)), ("valve/a", 1, [("valve/b", "2", 0)]))
    assert not has_v5 or all(first.props[key] == value for key, value in PROPERTIES.items()), first
    eq(received(connect(bed, old, "pump", present=True), 1), [("pump/set", "3", 1)])
    eq(valve.subscribe({"valve/#": 1, "news": 0}), [1, 0])
    valve.unsubscribe("valve/#")
    await_keys(old, ["news", "pump.*"])


def test_messages_follow_each_device_and_its_changes_are_kept(bed):
    old, new = bed.old, bed.new
    for name in ("reset-here", "reset-there"):
        leave_session(bed, old, name, {name: 1})
    device = connect(bed, old, "device", present=False)
    device.subscribe({"a": 1, "b": 1})
    bed.migrate("start")
    for broker in (new, old):
        publish(bed, broker, "a", 1, 2)
        eq(received(device, 2), [("a", "1", 1), ("a", "2", 1)])
    device.unsubscribe("b")
    device.subscribe({"c": 1})
    leave_session(bed, old, "late", {"late": 1})
    connect(bed, old, "reset-there").disconnect()
    await_keys(new, ["a", "c", "late", "reset-here"])
    device.disconnect()
    publish(bed, old, "c", 3, 4)
    device = connect(bed, new, "device", present=True)
    eq(received(device, 2), [("c", "3", 1), ("c", "4", 1)])
    device.unsubscribe("a")
    reset = connect(bed, new, "reset-here", present=False, clean=True, version=5)
    reset.subscribe({"one": 1, "zero": 0, "$share/group/shared": 1})
    await_keys(old, ["c", "late", "one", "shared", "zero"])
    for topic, qos in (("one", 1), ("zero", 0), ("shared", 1)):
        publish(bed, old, topic, 5)
        eq(received(reset, 1), [(topic, "5", qos)])
    connect(bed, new, "late").disconnect()
    bed.migrate("start", login=False)
    eq(bed.answer("finish")["duplicates"], 0)
    await_keys(new, ["c", "one", "shared", "zero"], "qos")
    await_keys(old, ["c", "one"] + ["zero"] * (old.major > 3))
    for client in (device, reset):
        client.ping()
        eq(client.early, [])


def test_moved_messages_outlive_their_old_queue_unless_a_clean_start_is_seen(bed):
    old, new = bed.old, bed.new
    quiet = ["quiet"] * (old.major > 3)
    leave_session(bed, old, "lost", {"lost": 1, **dict.fromkeys(quiet, 0)})
    for name in ("empty", "clean"):
        leave_session(bed, old, name, {name: 1})
    for topic in ("lost", "clean"):
        publish(bed, old, topic, 1)
    bed.migrate("start")
    bed.await_moved(2)
    new.stop()
    for queue in ["lostqos1", "emptyqos1"] + ["lostqos0"] * len(quiet):
        old.api("DELETE", f"queues/%2F/mqtt-subscription-{queue}")
    connect(bed, old, "clean").subscribe({"other": 1})
    new.start()
    await_keys(old, ["lost", "other", *quiet])
    await_keys(new, ["lost", "other", *quiet])
    publish(bed, old, "lost", 2)
    eq(received(connect(bed, new, "lost", present=True), 2), [("lost", "1", 1), ("lost", "2", 1)])


@long_test
def test_an_offline_session_expires_only_after_finish(bed):
    expiry = 4
    leave_session(bed, bed.old, "pump", {"set": 1})
    publish(bed, bed.old, "set", 0)
    bed.migrate("start")
    pump = connect(bed, bed.new, "pump", present=True, version=5, expiry=expiry)
    received(pump, 1)
    pump.disconnect()
    publish(bed, bed.old, "set", 1, 2)
    time.sleep(2.5 * expiry)
    eq(bed.new.ready("mqtt-subscription-pumpqos1"), 2)
    await_keys(bed.old, ["set"])
    bed.migrate("finish")
    await_keys(bed.new, [])


def test_retained_messages_are_found_followed_and_returned(bed):
    old, new = bed.old, bed.new
    properties = {**PROPERTIES, "format": 1, "user": [("z", "1"), ("a", "2"), ("a", "3")]}
    old.api("PUT", "vhosts/plant", {})
    leave_session(bed, old, "reader", {"queued/#": 1})
    for topic in ("v1.0/größe", "bound", "queued/a", "unknown", "cleared", "newer"):
        publish(bed, old, topic, "old", retain=True, props={**properties, "expiry": 900})
    publish(bed, old, "far", "old", retain=True, qos=0, vhost="plant")
    leave_session(bed, old, "exact", {"bound": 1})
    has(bed.migrate("start", *topic_list(bed, "a/#"), code=70), "a topic has no wildcards")
    listed = topic_list(bed, "v1.0/größe", "", "cleared", "newer", "none", "plant\tfar")
    has(bed.migrate("rehearse", *listed), "cannot list its retained MQTT messages")
    await_retained(bed, new, {"bound": "old"})
    connect(bed, new, "reader", present=True).disconnect()
    eq(old.ready("mqtt-subscription-readerqos1"), 1)
    bed.migrate("discard", "--force")

    bed.migrate("start", *listed)
    await_retained(bed, new, dict.fromkeys(("v1.0/größe", "bound", "queued/a", "cleared", "newer"), "old"))
    await_retained(bed, new, {"far": "old"}, vhost="plant")
    moved = retained(bed, new, ["bound"])["bound"]
    eq((moved.qos, retained(bed, new, ["far"], "plant")["far"].qos), (1, 0))
    assert old.major == 3 or (moved.props.pop("expiry") <= 900 and moved.props == properties), moved
    for broker, topic, payload in ((new, "newer", "new"), (new, "queued/a", ""), (old, "cleared", ""),
                                   (old, "bound", "changed"), (old, "live", "seen")):
        publish(bed, broker, topic, payload, retain=True)
    has(str(bed.answer("finish")["left_behind"]), "cannot list its retained MQTT messages")
    wanted = {"newer": "new", "queued/a": "", "cleared": "", "bound": "changed", "live": "seen"}
    await_retained(bed, new, {**wanted, "unknown": ""})
    publish(bed, new, "after", "finish", retain=True, props=properties)
    eq(bed.answer("back", login=True)["phase"], "returned")
    await_retained(bed, old, {**wanted, "unknown": "old", "after": "finish"})
    eq(retained(bed, old, ["after"])["after"].props, properties if old.major > 3 else {})

    publish(bed, old, "after", "back", retain=True)
    publish(bed, old, "live", "", retain=True)
    reader = connect(bed, old, "reader", present=True)
    reader.subscribe({"queued/#": 1, "other": 1})
    reader.unsubscribe("queued/#")
    reader.disconnect()
    bed.migrate("start")
    await_retained(bed, new, {"after": "back", "live": ""})
    await_keys(new, ["other"], "reader")


def test_sessions_and_retained_messages_survive_a_kill_on_each_side(bed):
    bed.three_nodes()
    leave_session(bed, bed.old, "pump", {"set": 1, "gone": 1})
    for topic in ("kept", "newer"):
        publish(bed, bed.old, topic, "old", retain=True)
    bed.migrate("start", *topic_list(bed, "kept", "newer"))
    bed.await_moved(2)
    pump = connect(bed, bed.new, "pump", present=True)
    pump.unsubscribe("gone")
    pump.disconnect()
    publish(bed, bed.new, "newer", "new", retain=True)
    publish(bed, bed.old, "set", *range(100))
    leader = bed.kill_leader()
    publish(bed, bed.old, "set", *range(100, 200))
    bed.old.kill9()
    leader.start()
    bed.old.start()
    publish(bed, bed.old, "set", 200)
    bed.await_status(lambda s: s["moved"] >= 203 and not s["obstacles"], "the last messages")
    bed.migrate("finish")
    await_retained(bed, bed.new, {"kept": "old", "newer": "new"})
    await_keys(bed.new, ["set"], "pump")
    count = bed.new.ready("mqtt-subscription-pumpqos1")
    arrived = received(connect(bed, bed.new, "pump", present=True), count)
    eq(list(dict.fromkeys(arrived)), [("set", str(n), 1) for n in range(201)])


@long_test
def test_retained_messages_are_read_from_every_old_node_and_return_to_each(bed):
    bed.old, second = (bed.rabbitmq(f"old{n}", plugins=("rabbitmq_management", "rabbitmq_mqtt"))
                       for n in range(2))
    for words in (("stop_app",), ("join_cluster", bed.old.name), ("start_app",)):
        second.ctl(*words, timeout=300)
    publish(bed, bed.old, "first", 1, retain=True)
    publish(bed, second, "second", 2, retain=True)
    bed.migrate("start", *topic_list(bed, "first", "second"))
    await_retained(bed, bed.new, {"first": "1", "second": "2"})
    publish(bed, second, "first", 3, retain=True)
    await_retained(bed, bed.new, {"first": "3"})
    publish(bed, bed.new, "second", 4, retain=True)
    bed.migrate("back")
    for node in (bed.old, second):
        await_retained(bed, node, {"second": "4"})


@long_test
def test_a_fleet_moves_with_its_commands_and_retained_messages(bed):
    names = [f"d{n}" for n in range(1000)]
    states = {f"state/{n}": str(n) * (400_000 if n < 10 else 1) for n in range(3000)}
    client = connect(bed, bed.old)
    for name in names:
        leave_session(bed, bed.old, name, {f"{name}/#": 1})
        client.publish(f"{name}/set", name)
    for topic, payload in states.items():
        client.publish(topic, payload, retain=True)
    client.disconnect()
    bed.migrate("start", *topic_list(bed, *states))
    bed.await_status(lambda s: s["moved"] == len(names) + len(states), "everything", timeout=300)
    bed.migrate("finish")
    assert {topic: got.payload.decode() for topic, got in retained(bed, bed.new, ["#"]).items()} == states
    for name in names:
        device = connect(bed, bed.new, name, present=True)
        eq(received(device, 1), [(f"{name}/set", name, 1)])
        device.disconnect()
