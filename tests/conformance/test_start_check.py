"""`rabbitmq-server --check` reports every fault with its place, and changes nothing."""

import json
import re
import subprocess

import transports
from harness import case, eq

OWN = dict(oracle=False, reason="RabbitMQ has no such check")


def check(node):
    """Returns the exit status, the faults without the node's folder, and all of the output."""
    done = subprocess.run([node.bin / "rabbitmq-server", "--check"], env=node.env, cwd=node.folder,
                          capture_output=True, text=True, timeout=60)
    output = (done.stdout + done.stderr).replace(f"{node.folder}/", "")
    return done.returncode, re.findall("^Error: (.*)", output, re.MULTILINE), output


def finds(node, *patterns):
    status, faults, output = check(node)
    eq([status, len(faults)], [78, len(patterns)], output)
    for pattern in patterns:
        assert any(re.match(pattern, fault) for fault in faults), f"{pattern} in {output}"


def files_of(node):
    return {path: path.stat().st_mtime_ns for path in node.folder.rglob("*")}


@case("own", **OWN)
def test_a_check_creates_nothing_and_works_beside_the_running_node(env):
    node = env.suite.nodes.make(env.name("check"), plugins=["rabbitmq_management"])
    (node.folder / ".erlang.cookie").unlink()
    before = files_of(node)
    eq(check(node)[:2], (0, []))
    eq(files_of(node), before)
    node.start()
    eq(check(node)[:2], (0, []))
    assert node.answers()
    node.stop()


@case("own", **OWN)
def test_each_faulty_line_of_each_format_is_reported(env):
    node = env.suite.nodes.make(
        env.name("check"), config="heartbeat = soon\nno equals sign\nhartbeat = 5\nwarren.lease = 900000\n",
        advanced="[{rabbit, [\n{log, 1},\n{channel_max, many},\n{log_levels, 2}]}].")
    node.plugins_path.write_text("[rabbitmq_mqtt,\nrabbitmq_stomp rabbitmq_shovel].")
    finds(node, *(rf".*rabbitmq.conf:{line}\b" for line in (1, 2, 3, 4)),
          *(f"advanced.config:{line}: " for line in (2, 3, 4)), r"enabled_plugins: .*\(line 2\)")


@case("own", **OWN)
def test_each_unusable_file_of_tls_and_a_port_in_two_places_are_reported(env):
    node = env.suite.nodes.make(env.name("check"), plugins=["rabbitmq_management"])
    for name in ("ca", "server", "other"):
        transports.certify(node.folder, name, f"/CN={name}")
    (node.folder / "list.crl").write_text("-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n")
    node.config_path.write_text(f"""ssl_options.certfile = {node.folder}/server.pem
        ssl_options.keyfile = {node.folder}/other.key
        ssl_options.cacertfile = {node.folder}/missing.pem
        management.ssl.certfile = {node.folder}/server.key
        management.ssl.keyfile = {node.folder}/server.key
        ssl_options.crl_sources.0.path = {node.folder}/list.crl
        ssl_options.crl_sources.0 = dir
        ssl_options.crl_check = true
        ssl_options.verify = verify_peer
        listeners.ssl.1 = {node.http_port}
        management.ssl.port = {node.http_port}
        """)
    finds(node, "rabbitmq.conf:2: ssl_options.keyfile", "rabbitmq.conf:3: ssl_options.cacertfile",
          "rabbitmq.conf:4: management.ssl.certfile", "rabbitmq.conf:6: revocation list",
          r"rabbitmq.conf:1[01]: the port")


@case("own", **OWN)
def test_each_faulty_definition_is_reported_and_a_stored_vhost_is_none(env):
    node = env.suite.nodes.make(env.name("check"))
    node.start().stop()
    folder = node.folder / "definitions"
    folder.mkdir()
    node.config_path.write_text(f"load_definitions = {folder}\n")
    (folder / "a.json").write_text(json.dumps({"queues": [{"vhost": "stored", "name": "q"}]}))
    eq(check(node)[:2], (0, []))
    (folder / "b.json").write_text('{"queues": [\n{"name" "q"}]}')
    (folder / "c.json").write_text("""{"vhosts": [{"name": "v"}],
        "exchanges": [{"vhost": "v", "name": "x", "type": "topik"}], "queues": [
        7,
        {"vhost": "v", "name": "q", "arguments": {"x-max-length": "long"}}]}""")
    finds(node, "definitions/b.json: .*line 2", *(f"definitions/c.json: .*line {n}," for n in (2, 3, 4)))


@case("own", **OWN)
def test_followed_files_that_the_node_would_refuse_are_a_fault(env):
    node = env.suite.nodes.make(env.name("check"))
    path = node.folder / "followed.json"
    queue = {"vhost": "/", "name": "q"}
    path.write_text(json.dumps({"queues": [queue, {**queue, "auto_delete": True}]}))
    node.config_path.write_text(f"definitions.follow.path = {path}\n")
    finds(node, "followed.json: queue 'q' .* is defined twice")
    path.write_text(json.dumps({"queues": [queue, {"vhost": "/"}]}, indent=1))
    finds(node, r"followed.json: queues\[1\]")
    path.write_text(json.dumps({"queues": [queue]}))
    eq(check(node)[:2], (0, []))
    node.config_path.write_text(f"definitions.follow.path = {path}\ndefinitions.follow.prune = true\n")
    finds(node, "followed.json: a prune needs a scope")
