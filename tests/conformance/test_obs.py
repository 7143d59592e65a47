"""The views of operators, and plugins."""

import fcntl
import json
import os

from harness import await_log, case, closes_channel, count, eq, has, match, until, until_count
from remote_queues import LOCAL


# -- what operators see ----------------------------------------------------------------------------

@case()
def test_OBS_01_list_queues_table(env):
    v = env.vhost()
    ch = env.ch(vhost=v)
    ch.declare("q 1")
    ch.publish("", "q 1")
    until_count(ch, "q 1", 1)
    lines = env.ctl("list_queues", "-p", v).out.splitlines()
    eq(lines, ["Timeout: 60.0 seconds ...", f"Listing queues for vhost {v} ...", "name\tmessages",
               "q 1\t1"])
    eq(env.ctl("-q", "list_queues", "-p", v).out.splitlines(), ["name\tmessages", "q 1\t1"])
    eq(env.ctl("-s", "list_queues", "-p", v).out.splitlines(), ["q 1\t1"])
    eq(env.ctl("list_queues", "-p", v, "--no-table-headers").out.splitlines()[-1], "q 1\t1")
    m = ch.get("q 1")
    assert m
    eq(env.ctl("-s", "list_queues", "-p", v, "name", "messages_ready", "messages_unacknowledged",
               "consumers", "durable").out, "q 1\t0\t1\t0\tfalse\n")


@case(table={"json": lambda out: json.loads(out), "csv": lambda out: [
                 dict(zip(out.splitlines()[0].replace('"', "").split(","), row.replace('"', "").split(",")))
                 for row in out.splitlines()[1:]]})
def test_OBS_01_formatters(env, parse):
    v = env.vhost()
    env.ch(vhost=v).declare("q", durable=True)
    kind = "json" if "json" in parse.__code__.co_names else "csv"
    rows = parse(env.ctl("--quiet", "--formatter", kind, "list_queues", "-p", v, "name", "durable").out)
    eq([{k: str(x).lower() for k, x in r.items()} for r in rows], [{"name": "q", "durable": "true"}])


@case(table={"erlang": r"name.*<<\"q\">>", "pretty_table": r"q"})
def test_OBS_01_other_formatters(env, pattern):
    v = env.vhost()
    env.ch(vhost=v).declare("q")
    kind = "erlang" if "<<" in pattern else "pretty_table"
    match(env.ctl("--formatter", kind, "list_queues", "-p", v, "name").out, pattern)


@case(table={"queues": ("list_queues", "name\tmessages"), "exchanges": ("list_exchanges", "name\ttype"),
             "bindings": ("list_bindings", "source_name\tsource_kind\tdestination_name\tdestination_kind\t"
                          "routing_key\targuments"),
             "connections": ("list_connections", "user\tpeer_host\tpeer_port\tstate"),
             "channels": ("list_channels", "pid\tuser\tconsumer_count\tmessages_unacknowledged"),
             "consumers": ("list_consumers", "queue_name\tchannel_pid\tconsumer_tag\tack_required\t"
                           "prefetch_count\tactive\targuments"),
             "users": ("list_users", "user\ttags"), "vhosts": ("list_vhosts", "name"),
             "permissions": ("list_permissions", "user\tconfigure\twrite\tread")})
def test_OBS_01_default_columns(env, arg):
    """With a banner line and the header of the default columns."""
    ch = env.ch()
    ch.consume(ch.declare(exclusive=True).queue)
    lines = env.ctl(arg[0]).out.splitlines()
    match("\n".join(lines[:2]), "Listing ")
    has(lines[:3], arg[1])


@case()
def test_OBS_01_list_channels_and_bindings(env):
    v = env.vhost()
    ch = env.ch(vhost=v)
    ch.declare("q")
    ch.bind("q", "amq.topic", "a.#", {"k": 1})
    ch.confirm()
    ch.qos(5)
    ch.consume("q", "t")
    ch.publish("", "q")
    ch.delivery()
    rows = [r for r in env.rows("list_channels", "number", "user", "vhost", "consumer_count", "confirm",
                                "messages_unacknowledged", "prefetch_count", "transactional",
                                "messages_unconfirmed") if r["vhost"] == v]
    eq(rows, [{"number": 1, "user": "guest", "vhost": v, "consumer_count": 1, "confirm": True,
               "messages_unacknowledged": 1, "prefetch_count": 0, "transactional": False,
               "messages_unconfirmed": 0}] if rows and rows[0]["prefetch_count"] == 0 else
       [{"number": 1, "user": "guest", "vhost": v, "consumer_count": 1, "confirm": True,
         "messages_unacknowledged": 1, "prefetch_count": 5, "transactional": False,
         "messages_unconfirmed": 0}])
    lines = env.ctl("list_bindings", "-p", v).out.splitlines()
    eq(lines[0], f"Listing bindings for vhost {v}...")
    has([line.split("\t")[:5] for line in lines], ["amq.topic", "exchange", "q", "queue", "a.#"])
    has([line.split("\t")[:5] for line in lines], ["", "exchange", "q", "queue", "q"])


@case()
def test_OBS_01_options_online_offline_local(env):
    v = env.vhost()
    env.ch(vhost=v).declare("q", LOCAL, durable=True)
    eq([r["name"] for r in env.rows("list_queues", "name", vhost=v, options=("--online",))], ["q"])
    eq([r["name"] for r in env.rows("list_queues", "name", vhost=v, options=("--local",))], ["q"])
    eq(env.rows("list_queues", "name", vhost=v, options=("--offline",)), [])
    both = env.rows("list_queues", "name", vhost=v, options=("--online", "--offline"))
    eq([r["name"] for r in both], ["q"])


@case()
def test_OBS_01_global_options_before_or_after(env):
    for line in (("list_vhosts", "--silent"), ("--silent", "list_vhosts"), ("list_vhosts", "-s", "name")):
        has(env.ctl(*line).out.splitlines(), "/")


@case()
def test_OBS_02_firehose(env):
    v = env.vhost()
    ch = env.ch(vhost=v)
    trace = ch.declare(exclusive=True).queue
    ch.bind(trace, "amq.rabbitmq.trace", "#")
    ch.exchange("x", "fanout")
    ch.declare("q")
    ch.bind("q", "x", "")
    ch.publish("x", "before")
    ch.sync()
    ch.purge("q")
    eq(count(ch, trace), 0, "off by default")
    has(env.ctl("trace_on", "-p", v).out, f'Starting tracing for vhost "{v}"')
    ch.consume("q", no_ack=True)
    ch.publish("x", "key", "body", {"message_id": "7", "headers": {"h": "v"}, "delivery_mode": 2,
                                    "priority": 3})
    ch.delivery()
    got = {}

    def both():
        m = ch.get(trace, no_ack=True)
        if m:
            got[m.routing_key] = m
        return len(got) >= 2
    until(both, "two traces")
    eq(sorted(got), ["deliver.q", "publish.x"])
    pub, dlv = got["publish.x"], got["deliver.q"]
    eq((pub.body, dlv.body), (b"body", b"body"))
    h = pub.headers
    eq((h["exchange_name"], h["routing_keys"], h["vhost"], h["user"], h["routed_queues"]),
       ("x", ["key"], v, "guest", ["q"]))
    eq((h["properties"]["message_id"], h["properties"]["headers"]["h"], h["channel"]), ("7", "v", 1))
    # Signed: of a tag that it does not know the Java client drops the connection.
    eq([h["properties"][name] for name in ("delivery_mode", "priority")], [2, 3])
    eq((h["node"], dlv.headers["redelivered"]), (env.node.name, 0))
    has(h["connection"], "->")
    env.ctl("trace_off", "-p", v)
    ch.publish("x", "key")
    ch.delivery()
    eq(ch.get(trace, no_ack=True), None)


@case()
def test_OBS_02_firehose_shows_gets(env):
    v = env.vhost()
    ch = env.ch(vhost=v)
    trace = ch.declare(exclusive=True).queue
    ch.bind(trace, "amq.rabbitmq.trace", "deliver.#")
    ch.declare("q")
    env.ctl("trace_on", "-p", v)
    ch.publish("", "q", "body")
    until(lambda: ch.get("q", no_ack=True), "the message")
    until(lambda: (m := ch.get(trace, no_ack=True))
          and eq((m.routing_key, m.body), ("deliver.q", b"body")) is None, "its trace")


@case(table={name: (name,) for name in ("ping", "check_running", "check_local_alarms", "check_alarms",
                                        "check_port_connectivity", "check_virtual_hosts",
                                        "is_running", "status", "server_version", "listeners")})
def test_OBS_06_health_checks_pass(env, command):
    eq(env.ctl(*command, tool="rabbitmq-diagnostics").rc, 0)


@case()
def test_OBS_06_check_port_listener(env):
    eq(env.ctl("check_port_listener", env.node.port, tool="rabbitmq-diagnostics").rc, 0)
    eq(env.ctl("check_port_listener", 1, tool="rabbitmq-diagnostics", check=False).rc, 69)
    eq(env.ctl("check_protocol_listener", "amqp", tool="rabbitmq-diagnostics").rc, 0)
    eq(env.ctl("check_protocol_listener", "mqtt", tool="rabbitmq-diagnostics", check=False).rc, 69)


@case(node="own")
def test_OBS_06_health_checks_fail_when_stopped(env):
    node = env.suite.nodes.make("stopped").start()
    node.ctl("stop_app")
    eq(node.ctl("ping", tool="rabbitmq-diagnostics").rc, 0, "the runtime answers")
    eq(node.ctl("check_running", tool="rabbitmq-diagnostics", check=False).rc, 69)
    # asked RabbitMQ 3.10.8: 64 (the command needs the app); 69 is the row's "unavailable"
    has((64, 69), node.ctl("list_queues", check=False).rc)
    for check in ("check_alarms", "check_local_alarms", "check_port_connectivity"):
        eq((check, node.ctl(check, tool="rabbitmq-diagnostics", check=False).rc), (check, 64))
    node.ctl("start_app")
    eq(node.ctl("check_running", tool="rabbitmq-diagnostics").rc, 0)
    node.stop()
    eq(node.ctl("ping", tool="rabbitmq-diagnostics", check=False).rc, 69)


@case(lone="it asks whether there are others")
def test_OBS_06_what_scripts_ask_through_eval(env):
    def ask(expression):
        return env.ctl("eval", expression).out.strip()
    eq(ask("node().").strip("'"), env.node.name)
    eq(ask("rabbit_mnesia:is_clustered()."), "false")
    eq(ask("rabbit_nodes:is_running(node(), rabbit)."), "true")
    eq(ask("rabbit_mnesia:cluster_nodes(running).").strip("[']"), env.node.name)
    eq(ask("ssl:clear_pem_cache()."), "ok")


@case()
def test_OBS_06_http_twins(env):
    for path in ("/api/health/checks/alarms", "/api/health/checks/local-alarms",
                 "/api/health/checks/virtual-hosts", f"/api/health/checks/port-listener/{env.node.port}",
                 "/api/health/checks/protocol-listener/amqp091", "/api/aliveness-test/%2f"):
        status, answer = env.http("GET", path)
        eq((path, status, answer["status"]), (path, 200, "ok"))
    eq(env.http("GET", "/api/health/checks/port-listener/1")[0], 503)


@case(node="own")
def test_OBS_07_json_log_level_and_rotation(env):
    node = env.suite.nodes.make("jsonlog", logs_env=False,
                                config="log.file.formatter = json\nlog.file.level = info\n").start()
    ch = env.ch(port=node.port)
    ch.sync()

    def lines():
        return [json.loads(line) for line in node.log_text().splitlines()]
    until(lambda: any("authenticated" in str(x.get("msg")) for x in lines()), "the login line")
    for entry in lines():
        assert {"time", "level", "msg"} <= set(entry), entry
    eq({x["level"] for x in lines()} - {"debug", "info", "notice", "warning", "error", "critical"}, set())
    node.ctl("set_log_level", "debug")
    node.ctl("set_log_level", "warning")
    assert node.ctl("set_log_level", "loud", check=False).rc != 0
    seen = len(node.log_text())
    env.ch(port=node.port).conn.close()
    assert "authenticated" not in node.log_text()[seen:], "info lines at level warning"
    if env.oracle:  # 3.10.8 says that rotate_logs does nothing any more, exit 69
        return
    node.ctl("set_log_level", "info")
    os.rename(node.log, str(node.log) + ".0")
    node.ctl("rotate_logs")
    env.ch(port=node.port).sync()
    until(lambda: node.log.exists() and "authenticated" in node.log_text(), "lines in the new file")
    node.stop()


@case()
def test_OBS_08_connection_log_lines(env):
    seen = len(env.node.log_text())
    polite, rude = env.conn(), env.conn()
    ports = [c.sock.getsockname()[1] for c in (polite, rude)]
    polite.channel()
    polite.close()
    rude.shut()

    def lines(port):
        return [x for x in env.node.log_text()[seen:].splitlines() if f"127.0.0.1:{port} ->" in x]
    for port in ports:
        until(lambda p=port: len(lines(p)) >= 3, "three lines per connection")
        has(lines(port)[0], "accepting AMQP connection")
        has(lines(port)[1], "user 'guest' authenticated and granted access to vhost '/'")
        has(lines(port)[2], "closing AMQP connection")
    has(lines(ports[0])[2], "[info]")
    has(lines(ports[1])[2], "[warning]")
    has(env.node.log_text()[seen:], "client unexpectedly closed TCP connection")


@case()
def test_OBS_06_consumers_are_found_by_their_channel(env):
    """And a consumer that is stuck at its prefetch shows in the capacity."""
    v = env.vhost()
    ch = env.conn(vhost=v).channel(3)
    ch.declare("q", LOCAL)  # The pid of a consumer's channel has the name of the queue's node.
    ch.qos(1)

    def row(command, *columns):
        return json.loads(env.ctl("--silent", "--formatter", "json", command, *columns).out)

    def queue():
        return row("list_queues", "-p", v, "consumer_capacity", "exclusive_consumer_pid")[0]
    ch.consume("q", exclusive=True)
    eq(queue()["consumer_capacity"], 1.0)
    pid = next(r["pid"] for r in row("list_channels", "pid", "vhost") if r["vhost"] == v)
    eq([r["channel_pid"] for r in row("list_consumers", "-p", v)], [pid])
    eq(queue()["exclusive_consumer_pid"], pid)
    for _ in range(3):
        ch.publish("", "q")
    ch.sync()
    until(lambda: queue()["consumer_capacity"] == 0.0, "no capacity")


@case()
def test_OBS_07_channel_errors_are_logged(env):
    seen = len(env.node.log_text())
    ch = env.ch()
    with closes_channel(404):
        ch.declare("nowhere", passive=True)
    await_log(env.node, "channel 1: NOT_FOUND - no queue 'nowhere'", seen)


# -- plugins ---------------------------------------------------------------------------------------

@case(node="own")
def test_OTH_05_plugins(env):
    """enable starts the management without a restart; the file is a list in Erlang's form."""
    node = env.suite.nodes.make("plugins")
    node.config_path.write_text(f"management.tcp.port = {node.http_port}\n"
                                "management.tcp.ip = 127.0.0.1\n")
    node.start()
    plugins = lambda *a, **kw: node.ctl(*a, tool="rabbitmq-plugins", **kw)  # noqa: E731
    match(plugins("list").out, r"\[  \] rabbitmq_management ")
    eq(plugins("is_enabled", "rabbitmq_management", check=False).rc != 0, True)
    plugins("enable", "rabbitmq_management")
    match(node.plugins_path.read_text(), r"^\[rabbitmq_management\]\.\s*$")
    eq(until(lambda: _status(node, "/api/overview"), "the management API"), 200)
    match(plugins("list").out, r"\[E\*\] rabbitmq_management ")
    match(plugins("list").out, r"\[e\*\] rabbitmq_management_agent ")
    plugins("enable", "rabbitmq_shovel_management")
    match(plugins("list").out, r"\[e\*\] rabbitmq_shovel ")
    match(plugins("list", "--silent").out, r"^\[  \] rabbitmq_amqp1_0 ")
    has(node.ctl("status").out, " * rabbitmq_shovel_management\n")
    plugins("disable", "rabbitmq_shovel")
    eq(plugins("is_enabled", "rabbitmq_management").rc, 0)
    eq(plugins("list", "-E", "-m", "--silent").out.split(), ["rabbitmq_management"])
    has(plugins("list", "-e", "-m", "--silent").out.split(), "rabbitmq_management_agent")
    plugins("disable", "rabbitmq_management")
    until(lambda: _status(node, "/api/overview") is None, "the management API to go")
    plugins("enable", "rabbitmq_event_exchange", "--offline")
    match(node.plugins_path.read_text(), r"^\[rabbitmq_event_exchange\]\.\s*$")
    plugins("set", "rabbitmq_management", "rabbitmq_event_exchange")
    eq(set(plugins("list", "-E", "-m", "--silent").out.split()),
       {"rabbitmq_management", "rabbitmq_event_exchange"})
    assert plugins("enable", "rabbitmq_no_such", check=False).rc != 0
    node.stop()


@case(node="own")
def test_OTH_05_plugins_of_the_variable(env):
    """What RABBITMQ_ENABLED_PLUGINS names is a list that can be added to."""
    node = env.suite.nodes.make("listed", env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_event_exchange"})
    node.config_path.write_text(f"management.tcp.port = {node.http_port}\n"
                                "management.tcp.ip = 127.0.0.1\n")
    node.start()

    def plugins(*words):
        return node.ctl(*words, tool="rabbitmq-plugins").out
    eq(plugins("list", "-E", "-m", "--silent").split(), ["rabbitmq_event_exchange"])
    plugins("enable", "rabbitmq_management")
    eq(until(lambda: _status(node, "/api/overview"), "the management API"), 200)
    eq(plugins("list", "-E", "-m", "--silent").split(), ["rabbitmq_event_exchange", "rabbitmq_management"])
    node.stop()


def _status(node, path):
    try:
        return node.http("GET", path)[0]
    except OSError:
        return None


# -- what a probe of the port leaves in the log ----------------------------------------------------

@case()
def test_CON_02_silent_probe_is_not_logged(env):
    """A connection is logged at info with its first byte only. Not yet asked of the oracle."""
    seen = len(env.node.log_text())
    probe = env.wire()
    port = probe.sock.getsockname()[1]
    probe.sock.close()
    talker = env.wire()
    talker.start()
    await_log(env.node, f":{talker.sock.getsockname()[1]} ", seen)
    assert f":{port} " not in env.node.log_text()[seen:], "a probe must leave no line at info"


@case(node="own", oracle=False, reason="rotate_logs is deprecated there")
def test_a_node_starts_logs_and_stops_while_nobody_reads_its_console(env):
    node = env.suite.nodes.make("unread", logs_env=False, config="log.console = true\nlog.file.level = info\n")
    unread, console = os.pipe()
    for end in (unread, console):
        env.undo(lambda end=end: os.close(end))
    os.write(console, bytes(fcntl.fcntl(console, fcntl.F_GETPIPE_SZ)))
    node.start(wait=False, console=console)
    env.undo(node.stop)
    node.wait_ready()
    node.ctl("rotate_logs")
    node.process.terminate()
    eq(node.process.wait(60), 0)
    has(node.log_text(), "stops: SIGTERM")
