"""Alarms; mostly on a node of its own, one after the other."""

import json
import os
import re
import resource
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import amqp_wire
from harness import WaitTimeout, await_log, case, closes_connection, eq, has, match, until, until_count


class Alarm:
    """Raises an alarm on the node and clears it again at the end of the block."""

    def __init__(self, env, *kinds):
        self.env, self.kinds = env, kinds

    def __enter__(self):
        if "memory" in self.kinds:
            self.env.ctl("set_vm_memory_high_watermark", "0.00001")
        if "disk" in self.kinds:
            self.env.ctl("set_disk_free_limit", "1000000GB")
        return self

    def clear(self, kind):
        if kind == "memory":
            self.env.ctl("set_vm_memory_high_watermark", "0.6")
        else:
            self.env.ctl("set_disk_free_limit", "50MB")

    def __exit__(self, *_):
        for kind in self.kinds:
            self.clear(kind)


def _state(env, conn):
    port = conn.sock.getsockname()[1]
    rows = env.table("list_connections", "peer_port", "state")
    return next(r["state"] for r in rows if r["peer_port"] == str(port))


@case(node="alarm")
def test_a_memory_alarm_blocks_and_unblocks_publishers(env):
    """connection.blocked comes once, after a publish, and unblocked when the alarm clears."""
    ch, quiet = env.ch(), env.ch()
    q = ch.declare(exclusive=True).queue
    with Alarm(env, "memory") as alarm:
        quiet.sync()
        ch.publish("", q, "one")
        eq(ch.conn.expect(0, "connection.blocked").reason, "low on memory")
        eq(_state(env, ch.conn), "blocked")
        # asked RabbitMQ 3.10.8, a connection that did not publish is `blocking`
        eq(_state(env, quiet.conn), "blocking")
        eq([m.name for m in quiet.conn.events], [], "told only after a publish")
        alarm.clear("memory")
        ch.conn.expect(0, "connection.unblocked")
        until_count(ch, q, 1)
        eq(_state(env, ch.conn), "running")
    eq([m.name for m in ch.conn.events], [])


@case(node="alarm")
def test_a_disk_alarm_names_its_reason(env):
    ch = env.ch()
    with Alarm(env, "disk"):
        ch.publish("", "nowhere")
        eq(ch.conn.expect(0, "connection.blocked").reason, "low on disk")
    ch.conn.expect(0, "connection.unblocked")


@case(node="alarm")
def test_two_alarms_are_named_in_one_reason(env):
    """asked RabbitMQ 3.10.8: the words are `low on disk & memory`."""
    ch = env.ch()
    with Alarm(env, "memory", "disk") as alarm:
        ch.publish("", "nowhere")
        eq(ch.conn.expect(0, "connection.blocked").reason, "low on disk & memory")
        alarm.clear("memory")
        try:
            m = ch.conn.expect(0, "connection.unblocked", timeout=0.5)
            raise AssertionError(f"{m} while the other alarm holds")
        except WaitTimeout:
            pass
    ch.conn.expect(0, "connection.unblocked")


@case(node="alarm")
def test_publisher_stalls_consumers_go_on(env):
    feeder, consumer = env.ch(), env.ch()
    q = feeder.declare(env.name()).queue
    for i in range(5):
        feeder.publish("", q, str(i))
    until_count(feeder, q, 5)
    with Alarm(env, "disk"):
        consumer.qos(1)
        consumer.consume(q)
        for _ in range(5):
            consumer.ack(consumer.delivery().delivery_tag)
        consumer.sync()
        publisher = env.ch()
        publisher.confirm()
        publisher.publish("", q, "late")
        publisher.conn.expect(0, "connection.blocked")
        consumer.nothing(0.3)
    eq(publisher.wait("basic.ack").delivery_tag, 1)
    eq(consumer.delivery().body, b"late")
    feeder.delete(q)


@case(node="alarm")
def test_a_client_that_goes_while_it_is_blocked(env):
    """Nobody reads from it, and half a message of its takes memory: the alarm could last for ever."""
    ch = env.ch()
    port = str(ch.conn.sock.getsockname()[1])
    ch.conn.send_method(ch.number, "basic.publish", exchange="", routing_key="nowhere")
    ch.conn.send_frame(amqp_wire.CONTENT_HEADER, ch.number, amqp_wire.header_payload(300_000, None))
    ch.conn.send_frame(amqp_wire.BODY, ch.number, b"x" * 100_000)
    there = lambda: port in [r["peer_port"] for r in env.table("list_connections", "peer_port")]  # noqa: E731
    with Alarm(env, "memory"):
        ch.conn.send_frame(amqp_wire.BODY, ch.number, b"x" * 100_000)
        ch.conn.expect(0, "connection.blocked")
        assert there()
        ch.conn.sock.close()
        until(lambda: not there(), "the node lets go of it while the alarm is on")


@case(node="alarm")
def test_only_with_the_capability(env):
    ch = env.ch(capabilities={})
    with Alarm(env, "disk"):
        ch.publish("", "nowhere")
        until(lambda: _state(env, ch.conn) == "blocked", "state blocked")
    until(lambda: _state(env, ch.conn) == "running", "state running")
    ch.sync()
    eq([m.name for m in ch.conn.events], [])


@case(node="alarm")
def test_raised_and_cleared_by_hand(env):
    """What test helpers of client libraries ask for through `eval`."""
    change = "rabbit_alarm:{}."
    alarm = "{resource_limit, %s, node()}"
    ch = env.ch()
    ch.confirm()
    for name in ("memory", "disk"):
        env.ctl("eval", change.format("set_alarm({%s, []})" % (alarm % name)))
        env.undo(lambda r=name: env.ctl("eval", change.format("clear_alarm(%s)" % (alarm % r))))
    ch.publish("", "nowhere")
    ch.conn.expect(0, "connection.blocked")
    env.ctl("eval", change.format("clear_alarm(%s)" % (alarm % "memory")))
    has(env.ctl("eval", change.format("clear_alarm(%s)" % (alarm % "disk"))).out, "ok")
    ch.conn.expect(0, "connection.unblocked")
    ch.wait("basic.ack")


@case(node="alarm")
def test_eval_changes_a_setting_for_new_connections(env):
    """The usual way to change a setting of RabbitMQ without a restart; it holds for new connections."""
    put = "application:set_env(rabbit, channel_max, %d)."
    env.undo(lambda: env.ctl("eval", put % 2047))
    has(env.ctl("eval", put % 7).out, "ok")
    has(env.ctl("eval", "application:get_env(rabbit, channel_max).").out, "{ok,7}")
    eq(env.ch().conn.tune.channel_max, 7)


@case(node="alarm")
def test_not_monitored_while_blocked(env):
    """The client sends no heartbeats, so it must not wait for a tool while it is unblocked."""
    with Alarm(env, "disk") as alarm, ThreadPoolExecutor(1) as pool:
        ch = env.ch(heartbeat=1)
        ch.publish("", "nowhere")
        ch.conn.expect(0, "connection.blocked")
        deadline = time.monotonic() + 3.5
        while (left := deadline - time.monotonic()) > 0:
            try:
                ch.conn.pump(left)
            except WaitTimeout:
                break
        cleared = pool.submit(alarm.clear, "disk")
        ch.conn.expect(0, "connection.unblocked", timeout=60)
        ch.sync()
        cleared.result()


@case(node="alarm")
def test_close_of_a_blocked_connection(env):
    ch = env.ch()
    with Alarm(env, "disk"):
        ch.publish("", "nowhere")
        ch.conn.expect(0, "connection.blocked")
        env.ctl("close_all_connections", "bye")
        with closes_connection(320, "CONNECTION_FORCED - bye"):
            ch.conn.dies()


@case(node="alarm")
def test_alarms_show_in_status_checks_and_log(env):
    seen = len(env.node.log_text())
    with Alarm(env, "memory", "disk"):
        text = env.ctl("cluster_status").out
        match(text, r"(?i)alarm")
        match(text, r"(?i)memory alarm on node " + re.escape(env.node.name))
        match(text, r"(?i)free disk space alarm on node " + re.escape(env.node.name))
        status = json.loads(env.ctl("--silent", "--formatter", "json", "cluster_status").out)
        eq(len(status["alarms"]), 2)
        match(env.ctl("status").out, r"(?i)memory alarm on node")
        done = env.ctl("check_local_alarms", tool="rabbitmq-diagnostics", check=False)
        eq(done.rc, 69)
        match(done.out + done.err, r"(?i)memory")
        eq(env.ctl("check_alarms", tool="rabbitmq-diagnostics", check=False).rc, 69)
        await_log(env.node, "resource limit alarm set on node", seen)
    eq(env.ctl("check_local_alarms", tool="rabbitmq-diagnostics").rc, 0)
    await_log(env.node, "alarm cleared", seen)
    status = json.loads(env.ctl("--silent", "--formatter", "json", "cluster_status").out)
    eq(status["alarms"], [])


@case(node="alarm", table={"memory-text": ("set_vm_memory_high_watermark", "lots"),
                           "memory-negative": ("set_vm_memory_high_watermark", "-1"),
                           "disk-text": ("set_disk_free_limit", "lots")})
def test_invalid_alarm_limits_are_refused(env, command):
    done = env.ctl(*command, check=False)
    assert done.rc != 0, done
    eq(env.ctl("check_local_alarms", tool="rabbitmq-diagnostics").rc, 0)


@case(node="alarm", table={"absolute": ("absolute", "100GB"), "relative": ("0.5",)})
def test_every_form_of_the_watermark_is_accepted(env, form):
    env.ctl("set_vm_memory_high_watermark", *form)
    env.ctl("set_vm_memory_high_watermark", "0.6")


@case(node="alarm", oracle=False, reason="3.10 lacks the units Ki to Pi")
def test_the_tools_take_the_units_of_the_configuration(env):
    env.undo(lambda: env.ctl("set_disk_free_limit", "50MB"))
    for text, size in (("2Mi", 2 << 20), ("3M", 3 << 20), ("4K", 4096), ("6Mb", 6_000_000)):
        env.ctl("set_disk_free_limit", text)
        eq(json.loads(env.ctl("--silent", "--formatter", "json", "status").out)["disk_free_limit"], size)


@case(node="own", oracle=False, reason="it counts its own descriptors otherwise")
def test_clients_leave_descriptors_to_others(env):
    """When they have taken theirs, the store still writes and the tools still get in."""
    node = env.suite.nodes.make("descriptors")
    node.start()
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (160, 160))
    node.ctl("stop_app")
    node.ctl("start_app")
    ch = env.conn(port=node.port).channel()
    ch.confirm()
    ch.declare("q", durable=True)
    held = [socket.create_connection(("127.0.0.1", node.port), 5) for _ in range(200)]
    await_log(node, "file descriptor limit alarm set")
    for _ in range(20):
        ch.publish("", "q", os.urandom(100000), {"delivery_mode": 2})
        ch.wait("basic.ack")
    has(node.ctl("status").out, "Status of node")
    for client in held:
        client.close()
    until(lambda: "file descriptor limit alarm cleared" in node.log_text()
          or env.conn(port=node.port).shut(), "room again")
    node.stop()
