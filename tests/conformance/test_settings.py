"""Settings that ask for encryption, an address, a login check or a denial, and static shovels."""

import socket
import ssl

from harness import case, closes_connection, eq, has, until
from node import free_port
from test_shovels import Shovels, ready
from test_http import ask, certificate
from test_tls import tls_node
from tokens import Issuer

OURS = dict(node="own", oracle=False, reason="3.10 does not have these settings")


def started(env, settings, plugins=("rabbitmq_management",), advanced=None):
    """A node of its own. `settings` gets the node and returns the lines of its rabbitmq.conf."""
    node = env.suite.nodes.make(env.name("set"))
    node.config_path.write_text(settings(node))
    node.plugins_path.write_text(f"[{','.join(plugins)}].\n")
    if advanced:
        (node.folder / "advanced.config").write_text(advanced)
        node.env["RABBITMQ_ADVANCED_CONFIG_FILE"] = str(node.folder / "advanced.config")
    node.start()
    env.undo(node.stop)
    until(lambda: listens("127.0.0.1", node.http_port), "the management listener", 30)
    return node


def web(node):
    return f"management.listener.port = {node.http_port}\nmanagement.listener.ip = 127.0.0.1\n"


def listens(address, port):
    with socket.socket() as link:
        return link.connect_ex((address, port)) == 0


def speaks(port, version):
    context = ssl._create_unverified_context()
    context.minimum_version = context.maximum_version = version
    try:
        context.wrap_socket(socket.create_connection(("127.0.0.1", port), 20)).close()
    except ssl.SSLError:
        return False
    return True


@case(**OURS)
def test_the_older_listener_has_tls_on_its_address_only(env):
    def settings(node):
        tls = certificate(node.folder) + "management.ssl.versions.1 = tlsv1.3\n"
        return (web(node) + "management.listener.ssl = true\n"
                + tls.replace("management.ssl.", "management.listener.ssl_opts."))
    node = started(env, settings)
    eq(ask(node, "GET", "/api/whoami", port=node.http_port, tls=True)[0], 200)
    eq([speaks(node.http_port, version) for version in (ssl.TLSVersion.TLSv1_3, ssl.TLSVersion.TLSv1_2)],
       [True, False])
    eq(listens("127.0.0.2", node.http_port), False)


@case(**OURS)
def test_the_api_and_the_metrics_refuse_what_the_settings_forbid(env):
    issuer, metrics = Issuer(env.suite.nodes.folder), free_port()
    node = started(env, lambda node: web(node) + issuer.config() + (
        "management.disable_basic_auth = true\nmanagement.path_prefix = /mq\n"
        "management.restrictions.operator_policy_changes.disabled = true\n"
        "management.restrictions.quorum_queue_replica_operations.disabled = true\n"
        "management.hsts.policy = max-age=60\nprometheus.authentication.enabled = true\n"
        f"prometheus.tcp.port = {metrics}\nprometheus.tcp.ip = 127.0.0.1\n"),
        ("rabbitmq_management", "rabbitmq_prometheus"))
    admin = "Bearer " + issuer.token("mq.tag:administrator mq.read:*/*")
    eq(ask(node, "GET", "/mq/api/whoami")[0], 401)
    eq(ask(node, "POST", "/mq/api/login", '{"username":"guest","password":"guest"}')[0], 401)
    eq(ask(node, "GET", "/mq/api/whoami", authorization=admin)[0], 200)
    policy = '{"pattern":"a","definition":{"max-length":1}}'
    eq([ask(node, "PUT", f"/mq/api/{kind}/%2f/p", policy, authorization=admin)[0]
        for kind in ("operator-policies", "policies")], [405, 201])
    eq(ask(node, "POST", "/mq/api/queues/quorum/%2f/q/replicas/add", "{}", authorization=admin)[0], 405)
    with socket.create_connection(("127.0.0.1", node.http_port), 20) as link:
        link.sendall(b"GET /mq/api/whoami HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n")
        has(link.makefile().read(), "strict-transport-security: max-age=60")
    plain = "Bearer " + issuer.token("mq.tag:management")
    eq([ask(node, "GET", "/metrics", port=metrics, **login)[0]
        for login in ({"authorization": ""}, {"authorization": plain}, {})], [401, 401, 200])
    env.conn(port=node.port, password=issuer.token(groups="x" * 8000))


@case(**OURS)
def test_deprecated_features_can_be_denied(env):
    denied = ("transient_nonexcl_queues", "global_qos", "ram_node_type")
    node = started(env, lambda node: web(node) + "default_limits.vhosts.1.max_queues = 7\n"
                   + "".join(f"deprecated_features.permit.{name} = false\n" for name in denied))
    node.expect("INTERNAL_ERROR - Feature `transient_nonexcl_queues`")
    with closes_connection(541, "INTERNAL_ERROR - Feature `transient_nonexcl_queues` is deprecated"):
        env.ch(port=node.port).declare("q", durable=False)
    eq(node.http("PUT", "/api/queues/%2f/q", {"durable": False})[0], 400)
    ch = env.ch(port=node.port)
    ch.qos(1, global_=True)  # counts for each consumer
    for name in ("a", "b"):
        ch.declare(name, exclusive=True)
        ch.publish("", name)
        ch.consume(name)
    eq(len(ch.deliveries(2)), 2)
    features = node.http("GET", "/api/deprecated-features")[1]
    eq({row["name"] for row in features if row["state"] == "denied"}, set(denied))
    eq(node.http("GET", "/api/deprecated-features/used"), (200, []))
    eq(node.http("PUT", "/api/policies/%2f/p", {"pattern": "x", "definition": {"ha-mode": "all"}})[0], 201)
    eq([row["name"] for row in node.http("GET", "/api/deprecated-features/used")[1]],
       ["classic_queue_mirroring"])
    node.ctl("add_vhost", "new")
    eq(node.http("POST", "/api/definitions", {"vhosts": [{"name": "imported"}]})[0], 204)
    for vhost in ("new", "imported", "%2f"):
        eq(node.http("GET", f"/api/vhost-limits/{vhost}")[1][0]["value"], {"max-queues": 7})
    node.ctl("stop_app")
    has(node.ctl("change_cluster_node_type", "ram", check=False).err, "ram_node_type")


STATIC = """[{rabbitmq_shovel, [{shovels, [
  {tap, [{source, [{uris, ["amqp://"]}, {queue, <<>>},
                   {declarations, [{'exchange.declare', [{exchange, <<"x">>}, {type, <<"fanout">>}]},
                                   {'queue.declare', [exclusive]},
                                   {'queue.bind', [{exchange, <<"x">>}, {queue, <<>>}]}]}]},
         {destination, [{uris, ["amqp://"]}, {add_forward_headers, true},
                        {declarations, [{'queue.declare', [{queue, <<"copy">>}, durable,
                                         {arguments, [{<<"x-max-length">>, long, 9}]}]}]},
                        {publish_fields, [{exchange, <<>>}, {routing_key, <<"copy">>}]}]}]},
  {other, [{source, [{protocol, amqp10}, {uris, ["amqp://"]}, {queue, <<"a">>}]},
           {destination, [{uris, ["amqp://"]}]}]}]}]}]."""


@case(**OURS)
def test_a_static_shovel_runs_while_the_plugin_is_enabled(env):
    node = started(env, web, ("rabbitmq_shovel_management",), STATIC)

    def states():
        return {row["name"]: (row["type"], row["state"]) for row in node.http("GET", "/api/shovels")[1]}

    wanted = {"tap": ("static", "running"), "other": ("static", "terminated")}
    until(lambda: states() == wanted, "the shovels have started", 30)
    ch = env.ch(port=node.port)
    ch.publish("x", "any", b"parcel")
    until(lambda: ready(env, "copy", port=node.port) == 1, "the message has moved", 30)
    ch.declare("copy", {"x-max-length": 9}, durable=True)
    has(str(ch.get("copy", no_ack=True).headers), "static")
    node.ctl("restart_shovel", "tap")
    node.ctl("stop_app")
    node.ctl("start_app")
    until(lambda: listens("127.0.0.1", node.http_port) and states() == wanted, "they run again", 30)
    node.ctl("set", "rabbitmq_management", tool="rabbitmq-plugins")
    until(lambda: states() == {}, "the shovels have stopped", 30)


@case(oracle=False, reason="3.10 does not verify with cacertfile alone")
def test_a_shovel_verifies_its_broker_or_says_that_it_does_not(env):
    source, port = tls_node(env, "shovel-trust", "")
    env.undo(source.stop)
    certificate(source.folder)  # cert.pem has not signed the broker's certificate
    shovels, uri = Shovels(env), f"amqps://localhost:{port}"
    for name, options in (("open", "?verify=verify_none"), ("right", f"?cacertfile={source.folder}/ca.pem"),
                          ("wrong", f"?cacertfile={source.folder}/cert.pem")):
        shovels.start(name, src_uri=uri + options, src_queue="a", dest_queue="b")
        env.undo(lambda name=name: env.http("DELETE", f"{shovels.path}/{name}"))
    eq(shovels.runs("open")["warning"], f"does not verify the certificate of {uri}")
    eq("warning" in shovels.runs("right"), False)
    has(until(lambda: (shovels.row("wrong") or {}).get("reason"), "a reason"), "TLS handshake failed")


@case(oracle=False, reason="3.10 does not verify by default")
def test_a_shovel_keeps_its_messages_from_a_server_that_it_cannot_verify(env):
    source, port = tls_node(env, "shovel-stranger", "")
    env.undo(source.stop)
    shovels, trusts = Shovels(env), f"cacertfile={source.folder}/ca.pem"
    shovels.fill("a", range(3))
    # The certificate does not name the second address of the loopback interface.
    unnamed = f"amqps://127.0.0.2:{port}?{trusts}&server_name_indication=disable"
    for name, why, terms in (
            ("plain", "certificate verify failed", {"dest_uri": f"amqps://localhost:{port}",
                                                    "dest_queue": "b"}),
            ("amqp10", "certificate verify failed", {"dest_uri": f"amqps://localhost:{port}",
                                                     "dest_protocol": "amqp10", "dest_address": "/queues/b"}),
            ("unnamed", "mismatch", {"dest_uri": unnamed, "dest_queue": "b"})):
        shovels.start(name, src_queue="a", **terms)
        reason = until(lambda name=name: (shovels.row(name) or {}).get("reason"), "a reason")
        for part in (why, "cacertfile", "verify=verify_none"):
            has(reason, part)
        env.http("DELETE", f"{shovels.path}/{name}")
    shovels.arrived("a", 3)
