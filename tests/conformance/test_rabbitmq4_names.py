"""The plugins, settings, commands, routes and metrics that came with RabbitMQ 4."""

import json
import re
import urllib.request

import node as nodes
from harness import case, closes_channel, eq, has, until

WHY = "the names are those of RabbitMQ 4.2"
PLUGINS = ("exchange_federation", "queue_federation", "federation_common", "federation_prometheus",
           "shovel_prometheus", "auth_backend_internal_loopback", "aws", "web_mqtt_examples",
           "web_stomp_examples")
KEYS = """
prevent_startup_if_node_was_reset = true
http_dispatch.auth_backends.1 = rabbit_auth_backend_internal
exchange_types.local_random.enabled = false
event_exchange.protocol = amqp_0_9_1
log.summarize_process_state = true
log.error_logger_format_depth = 50
ssl_options.crl_sources.0 = dir
ssl_options.crl_sources.0.path = /none
ssl_options.cert = x
ssl_options.key.RSAPrivateKey = x
ssl_options.dh = x
ssl_options.psk_identity = x
"""
DEFAULTS = """
default_users.watch.vhost_pattern = ^team
default_users.watch.password = secret-of-watch
default_users.watch.tags = monitoring,management
default_users.watch.write = ^$
default_policies.operator.bounded.vhost_pattern = ^team
default_policies.operator.bounded.queue_pattern = ^work
default_policies.operator.bounded.max_length_bytes = 1KiB
default_policies.operator.bounded.message_ttl = 2m
default_policies.operator.bounded.classic_queues.queue_version = 2
"""


def make(env, config="", plugins=(), **more):
    node = env.suite.nodes.make(env.name("n"), config=config,
                                plugins=("rabbitmq_management", *plugins), **more)
    env.undo(node.stop)
    return node


def get(node, path, **more):
    status, answer = node.http("GET", f"/api/{path}", **more)
    eq(status, 200, path)
    return answer


@case("own", oracle=False, reason=WHY)
def test_plugins_and_keys_are_known(env):
    node = make(env, KEYS).start()
    with closes_channel(406, "PRECONDITION_FAILED - x-local-random exchange type is disabled"):
        env.ch(port=node.port).exchange("x", "x-local-random")
    for command in ("stop_app", "start_app", "stop_app", "reset"):
        node.ctl(command)
    has(node.ctl("start_app", check=False).err, "node_initialized.marker")
    node.stop()
    node.ctl("enable", "--offline", *(f"rabbitmq_{name}" for name in PLUGINS), tool="rabbitmq-plugins")


@case("own", oracle=False, reason=WHY, table={
    "backends": ("http_dispatch.auth_backends.1 = amqp", "nobody could log in"),
    "user": ("default_users.a.passwort = x", "a default user has"),
    "policy": ("default_policies.operator.a.max_length = many", "max_length"),
    "no_secret": ("default_user = encrypted:AAAA", "may be encrypted"),
    "encrypted": ("default_pass = encrypted:AAAA", "config_entry_decoder")})
def test_a_setting_that_cannot_work_stops_the_start(env, chosen):
    node = make(env, chosen[0] + "\n").expect_refused_start().start(wait=False)
    until(lambda: node.process.poll() is not None, "the node stops")
    has(node.tail(), chosen[1])


@case("own", oracle=False, reason=WHY)
def test_new_virtual_hosts_get_default_users_and_policies(env):
    node = make(env, DEFAULTS).start()
    node.ctl("add_vhost", "other")
    eq([user["name"] for user in get(node, "users")], ["guest"])
    node.ctl("add_vhost", "team-1")
    eq(get(node, "whoami", user="watch", password="secret-of-watch")["tags"], ["monitoring", "management"])
    node.ctl("change_password", "watch", "changed")
    eq(node.http("POST", "/api/all-configuration", {"vhosts": [{"name": "team-2"}]})[0], 204)
    get(node, "whoami", user="watch", password="changed")
    eq([(row["vhost"], row["configure"], row["write"]) for row in get(node, "users/watch/permissions")],
       [("team-1", ".*", "^$"), ("team-2", ".*", "^$")])
    definition = {"max-length-bytes": 1024, "message-ttl": 120_000, "queue-version": 2}
    eq([(row["vhost"], row["name"], row["pattern"], row["definition"])
        for row in get(node, "operator-policies")],
       [(vhost, "bounded", "^work", definition) for vhost in ("team-1", "team-2")])
    node.ctl("clear_operator_policy", "-p", "team-1", "bounded")
    node.ctl("set_vhost_tags", "team-1", "changed")
    eq(get(node, "operator-policies/team-1"), [])
    settings = get(node, "config/effective")
    has(settings, "default_policies.operator.bounded.message_ttl = ")
    assert "secret-of-watch" not in settings


@case("own", oracle=False, reason=WHY)
def test_an_encrypted_value_serves_as_a_password(env):
    def tool(*args):
        return make(env).ctl(*args, "phrase", "--silent").out.strip()

    sealed = tool("encrypt_conf_value", "the password")
    eq([sealed.split(":")[0], tool("decrypt_conf_value", sealed)], ["encrypted", "the password"])
    node = make(env, f"default_users.a.password = {sealed}\ndefault_users.a.tags = management\n")
    advanced = node.folder / "sealed.config"
    advanced.write_text('[{rabbit, [{config_entry_decoder, [{passphrase, <<"phrase">>}]}]}].')
    node.env["RABBITMQ_ADVANCED_CONFIG_FILE"] = str(advanced)
    eq(get(node.start(), "whoami", user="a", password="the password")["name"], "a")


@case("own", oracle=False, reason=WHY)
def test_the_commands_and_routes_of_rabbitmq_4_are_served(env):
    node = make(env, "cluster_formation.target_cluster_size_hint = 2\n").start()

    def checks():
        return [node.ctl(name, check=False).rc for name in (
            "check_if_any_deprecated_features_are_used",
            "check_if_cluster_has_classic_queue_mirroring_policy")]

    for command in ("enable_feature_flag khepri_db", "enable_feature_flag rabbitmq_4.2.0", "reconcile_vhosts",
                    "check_if_metadata_store_is_initialized",
                    "check_if_metadata_store_is_initialized_with_data"):
        node.ctl(*command.split())
    short = node.ctl("has_reached_target_cluster_size", check=False)
    eq([short.rc, "1 of 2 nodes" in short.err], [69, True])
    has(node.ctl("coordinator_status").out, node.name)

    eq(checks(), [0, 0])
    node.ctl("set_policy", "only", "^a", '{"ha-mode": "all"}')
    node.ctl("set_operator_policy", "more", "^b", '{"ha-mode": "all", "max-length": 5}')
    eq(checks(), [69, 69])
    found = json.loads(node.ctl("check_if_cluster_has_classic_queue_mirroring_policy", "--formatter", "json",
                                check=False).err)
    eq([[row["name"] for row in found[kind]] for kind in ("policies", "operator_policies")],
       [["only"], ["more"]])
    eq([node.ctl(f"list_{kind}_with_classic_queue_mirroring", "--silent").out.split()[:2]
        for kind in ("policies", "operator_policies")], [["/", "only"], ["/", "more"]])
    node.ctl("remove_classic_queue_mirroring_from_policies")
    eq([get(node, "policies"), [row["definition"] for row in get(node, "operator-policies")]],
       [[], [{"max-length": 5}]])

    channel = env.ch(port=node.port)
    for name in ("quorum", "stream"):
        channel.declare(name, {"x-queue-type": name}, durable=True)
    channel.publish("", "quorum", bytes(500))
    channel.declare("quorum", passive=True)
    eq(node.ctl("list_connections", "user", "container_id", "--silent").out.split(), ["guest"])
    eq(re.findall(r"101 B - 1 KB\W+(\d+)\W+([\d.]+)", node.ctl("message_size_stats").out), [("1", "100.00")])
    eq(node.ctl("force_checkpoint", "--silent").out.split(), ["/", "quorum", "ok"])
    outputs = [node.ctl("restart_stream", "stream", *words).out
               for words in ([], ["--preferred-leader-node", node.name])]
    terms = [int(re.search(rf"Node {node.name} leads it in term (\d+)", out)[1]) for out in outputs]
    assert 1 < terms[0] < terms[1], terms
    has(node.ctl("restart_stream", "stream", "--preferred-leader-node", "rabbit@absent", check=False).err,
        "has no copy")
    eq(node.ctl("restart_stream", "quorum", check=False).rc, 69)

    eq(get(node, "version"), get(node, "overview")["rabbitmq_version"])
    hashed = {"password_hash": get(node, "auth/hash_password/pw")["ok"], "tags": "management"}
    eq(node.http("PUT", "/api/users/u", hashed)[0], 201)
    eq(node.http("GET", "/api/config/effective", user="u", password="pw")[1]["reason"],
       "Not administrator user")
    eq([row["Raft State"] for row in get(node, "queues/quorum/%2F/quorum/status")], ["leader"])
    grow = {"vhost_pattern": ".*", "queue_pattern": "none", "strategy": "all"}
    eq([node.http(method, f"/api/queues/quorum/replicas/on/{path}", body)[0] for method, path, body in (
        ("POST", f"{node.name}/grow", grow), ("POST", "rabbit@absent/grow", grow),
        ("POST", f"{node.name}/grow", {}), ("DELETE", f"{node.name}/shrink", None))], [204, 404, 400, 400])

    assert "khepri_db" not in node.ctl("list_feature_flags").out
    node.ctl("set_compat_level", "4.2")
    has(node.ctl("list_feature_flags").out, "khepri_db\tenabled")
    eq(get(node, "version"), "4.2.5")


@case("own", oracle=False, reason=WHY)
def test_the_metrics_of_rabbitmq_4_are_served(env):
    port = nodes.free_port()
    node = make(env, f"prometheus.tcp.port = {port}\n", ("rabbitmq_prometheus",)).start()

    def scrape(path, prefix="rabbitmq_"):
        text = urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics{path}", timeout=60).read().decode()
        return {name: float(value) for name, value in re.findall(rf"^{prefix}(\S+) (\S+)$", text, re.M)}

    channel = env.ch(port=node.port)
    channel.declare("q", {"x-queue-type": "quorum"}, durable=True)
    channel.declare("s", {"x-queue-type": "stream"}, durable=True)
    for key in ("q", "s", "nowhere"):
        channel.publish("", key, b"m")
    channel.ack(until(lambda: channel.get("q"), "the message").delivery_tag)
    wanted = {"queue_get_ack_total": 1, "queue_messages_acked_total": 1,
              "exchange_messages_published_total": 3,
              "exchange_messages_unroutable_dropped_total": 1, "queue_exchange_messages_published_total": 2,
              "shovel_dynamic": 0}
    until(lambda: wanted.items() <= scrape("").items(), "the sums", pause=0.2)
    until(lambda: all(scrape("")[name] > 0
                      for name in ("connection_incoming_bytes_total", "raft_commit_index")),
          "the traffic and the log", pause=0.2)
    detailed = scrape("/detailed?family=queue_delivery_metrics&family=queue_metrics&family=ra_metrics",
                      "rabbitmq_detailed_")
    eq(scrape("/per-object")['exchange_messages_unroutable_dropped_total{vhost="/",exchange=""}'], 1)
    eq([detailed['queue_messages_acked_total{vhost="/",queue="q"}'],
        detailed['queue_info{vhost="/",queue="q",queue_type="rabbit_quorum_queue",membership="leader"}'],
        detailed['stream_segments{vhost="/",queue="s"}'],
        detailed['raft_last_written_index{vhost="/",queue="q"}'] > 0], [1, 1, 1, True])
    channel.declare("c")
    channel.publish("", "c", b"m")
    until(lambda: 'queue_head_message_timestamp{vhost="/",queue="c"}' in scrape("/per-object"),
          "the age of the message", pause=0.2)
    channel.consume("c", "acknowledging")
    channel.reject(channel.delivery().delivery_tag)
    channel.ack(channel.delivery().delivery_tag)
    channel.cancel("acknowledging")
    for _ in range(2):
        channel.publish("", "c", b"m")
    until(lambda: channel.get("c", no_ack=True), "the first of two messages")
    eq(channel.get("q"), None)
    channel.consume("c", no_ack=True)
    wanted = {f'queue_{name}{{vhost="/",queue="{queue}"}}': value for name, queue, value in (
        ("messages_delivered_ack_total", "c", 2), ("messages_redelivered_total", "c", 1),
        ("messages_delivered_total", "c", 1), ("get_total", "c", 1),
        ("consumer_capacity", "c", 1), ("consumer_utilisation", "c", 1), ("consumer_capacity", "q", 0))}
    until(lambda: wanted.items() <= scrape("/per-object").items(), "the counts of each queue", pause=0.2)
    until(lambda: scrape("")["queue_get_empty_total"] >= 1, "the empty get", pause=0.2)
    node.ctl("set_compat_level", "4.2")
    has(" ".join(scrape("/detailed?family=queue_coarse_metrics")), "detailed_queue_info{")
