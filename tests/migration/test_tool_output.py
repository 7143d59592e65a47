"""The output that scripts read from the tools, compared with that of RabbitMQ's tools."""

import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys

from bed import long_test
from brokers import PASSWORD, QUIET_ERLANG, USER
from harness import eq, until
from node import ROOT

RECORDED = pathlib.Path(__file__).with_name("tool_shapes.json")
MANAGEMENT = ("rabbitmq_management",)
HEALTHY = {
    "rabbitmq-diagnostics": (
        "check_running", "check_alarms", "check_local_alarms", "check_port_connectivity",
        "check_port_listener {port}", "check_port_listener 1", "check_protocol_listener amqp",
        "check_protocol_listener stomp", "check_virtual_hosts", "check_certificate_expiration",
        "check_if_any_deprecated_features_are_used", "check_if_metadata_store_is_initialized",
        "check_if_metadata_store_is_initialized_with_data", "is_running", "is_booting", "alarms", "listeners",
        "ping", "server_version", "erlang_version", "erlang_cookie_hash", "log_location", "tls_versions",
        "status", "cluster_status", "memory_breakdown"),
    "rabbitmqctl": (
        "node_health_check", "list_users", "list_vhosts", "list_permissions", "list_user_permissions admin",
        "list_policies", "list_queues name type durable arguments messages", "list_exchanges",
        "list_bindings", "list_connections", "list_channels", "list_consumers", "list_feature_flags",
        "list_global_parameters", "list_vhost_limits", "await_startup", "version"),
    "rabbitmq-queues": ("quorum_status jobs", "check_if_node_is_quorum_critical",
                        "check_if_new_quorum_queue_replicas_have_finished_initial_sync"),
    "rabbitmq-upgrade": ("await_online_quorum_plus_one", "has_reached_target_cluster_size"),
    "rabbitmq-plugins": ("list -e", "is_enabled rabbitmq_management", "is_enabled rabbitmq_mqtt"),
}
FAILING = {"rabbitmq-diagnostics": ("check_alarms", "check_local_alarms", "alarms",
                                    "check_if_any_deprecated_features_are_used")}
ERLANG_MEMORY = (r"(atom|binary|connection_\w+|\w+_ets|mgmt_db|mnesia|msg_index|other_proc|plugins|"
                 r"(quorum|stream)_queue_\w+|reserved_unallocated)\b")
# The manual lists these. They describe Erlang, or Warren has released them with another type.
DIFFERENCES = {
    "healthy: status": rf"\.memory\.{ERLANG_MEMORY}|\.tags:list",
    "healthy: memory_breakdown": rf"\.{ERLANG_MEMORY}",
    "healthy: cluster_status": r"\.cluster_tags:list|\.feature_flags\[]\.(callbacks|\w+_level)",
    "healthy: list_connections": r"\[]\.peer_host",
    "healthy: list_vhost_limits": ":list",
    "healthy: await_online_quorum_plus_one": r"\.message",
    "failing: alarms": r"\.local\[]:str",
}
# Where the releases differ, Warren follows RabbitMQ 4.
ONLY_IN_3_10 = (r"queue_slave_procs|release_series_support_status|node_health_check: \.message|"
                r"\.Log Index|\.Snapshot Index:str|list -e: .*version(:list|\[])")


def fields_of(value, path=""):
    """The path and the type of each value. `result` also has its value, because scripts compare it."""
    yield f"{path}:{value if path == '.result' else type(value).__name__}"
    if isinstance(value, dict):
        for key, item in value.items():
            yield from fields_of(item, f"{path}.{'NODE' if '@' in key else key}")
    elif isinstance(value, list):
        for item in value:
            yield from fields_of(item, path + "[]")


def shape_of(node, tool, command):
    """The exit code, the stream and the fields of an answer. It is empty if the answer is not JSON."""
    done = node.ctl(*command.format(port=node.port).split(), "--formatter", "json", tool=tool, check=False,
                    timeout=300, env={"RABBITMQ_CTL_ERL_ARGS": QUIET_ERLANG, "LC_ALL": "C.UTF-8"})
    try:
        answer = json.loads(re.sub("(?m)^Will connect to .*", "", done.out or done.err))
    except ValueError:
        return []
    return [f"exit {done.rc} with {'stdout' if done.out else 'stderr'}", *sorted(set(fields_of(answer)))]


def shapes_in(state, node, commands):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        asked = {f"{state}: {command}": pool.submit(shape_of, node, tool, command)
                 for tool in commands for command in commands[tool]}
    return {name: shape.result() for name, shape in asked.items()}


def shapes_of(node):
    channel = node.channel()
    channel.queue_declare("jobs", durable=True, arguments={"x-queue-type": "quorum"})
    channel.basic_consume("jobs", print)
    node.api("PUT", "policies/%2F/short", {"pattern": "other", "definition": {"max-length": 1}})
    shapes = shapes_in("healthy", node, HEALTHY)
    channel.queue_declare("transient")
    node.ctl("set_disk_free_limit", "100000000GB")
    until(lambda: node.http("GET", "/api/health/checks/alarms", None, USER, PASSWORD)[0] == 503, "the alarm")
    return shapes | shapes_in("failing", node, FAILING)


def start_warren(bed):
    return bed.warren("new", plugins=MANAGEMENT,
                      env={"RABBITMQ_DEFAULT_USER": USER, "RABBITMQ_DEFAULT_PASS": PASSWORD})


def check_warren_has(bed, theirs):
    ours = shapes_of(start_warren(bed))
    eq(sorted(ours), sorted(theirs))
    missing = [f"{name}: {field}" for name, shape in theirs.items() for field in shape
               if field not in ours[name] and not re.match(DIFFERENCES.get(name, "$"), field)]
    missing = [line for line in missing if not re.search(ONLY_IN_3_10, line)]
    assert not missing, "Warren's output lacks:\n" + "\n".join(missing)


def test_json_has_the_recorded_fields_of_rabbitmq(bed):
    check_warren_has(bed, json.loads(RECORDED.read_text()))


@long_test
def test_json_has_the_fields_of_a_running_rabbitmq(bed):
    theirs = shapes_of(bed.rabbitmq("asked", plugins=MANAGEMENT))
    assert sum(map(bool, theirs.values())) > len(theirs) * 3 // 4, f"RabbitMQ gave little JSON: {theirs}"
    if os.environ.get("WARREN_RECORD_TOOLS"):
        lines = (f"{json.dumps(name)}: {json.dumps(shape)}" for name, shape in theirs.items())
        RECORDED.write_text("{\n" + ",\n".join(lines) + "\n}\n")
    check_warren_has(bed, theirs)


def test_rabbitmqadmin_prints_the_same_rows_as_the_original(bed):
    original, = bed.workshop.programs[0].parent.glob("plugins/*/priv/www/cli/rabbitmqadmin")
    node = start_warren(bed)
    for name in ("invoices", "orders"):
        node.api("PUT", f"queues/%2F/{name}", {"durable": True})

    def output(tool, line):
        words = [sys.executable, "-W", "ignore", tool, "-H", "127.0.0.1", "-P", str(node.http_port),
                 "-u", USER, "-p", PASSWORD, *line.split()]
        return subprocess.check_output(words, text=True, timeout=120, env={"HOME": str(node.folder)})

    for line in ("-f tsv list queues name vhost", "-q -f tsv list queues name vhost", "-q list policies",
                 "-q -f kvp list queues name vhost", "-q -f bash list queues"):
        eq(output(ROOT / "deploy/install/rabbitmqadmin", line), output(original, line), line)
