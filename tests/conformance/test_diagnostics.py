"""The output of rabbitmq-diagnostics about one node, its host, its TLS, its log and its events."""

import contextlib
import json
import os
import queue
import subprocess
import sys
import threading

from harness import case, eq, has, until
from remote_queues import LOCAL
from test_tls import tls_node


def _diagnose(env, *words, **kw):
    return env.ctl(*words, tool="rabbitmq-diagnostics", **kw)


@case()
def test_OBS_10_host_and_environment(env):
    eq(_diagnose(env, "resolve_hostname", "localhost", "-q").out, "127.0.0.1\n")
    missing = _diagnose(env, "resolve_hostname", "no-such-host.invalid", check=False)
    eq(missing.rc, 65)
    has(missing.err + missing.out, "Hostname does not resolve")
    eq(_diagnose(env, "resolve_hostname", "localhost", "--address-family", "x", check=False).rc, 65)
    has(_diagnose(env, "resolver_info").out, "Hosts file: /etc/hosts")
    interfaces = _diagnose(env, "list_network_interfaces").out
    has(interfaces, "Interface lo")
    has(interfaces, "addr: 127.0.0.1\n")
    has(_diagnose(env, "os_env").out.splitlines(), f"RABBITMQ_NODENAME={env.node.name}")


@case()
def test_OBS_10_what_tls_offers(env):
    eq(_diagnose(env, "tls_versions", "-q").out.splitlines()[:2], ["tlsv1.3", "tlsv1.2"])
    by_default = _diagnose(env, "cipher_suites", "-q").out.split()
    has(by_default, "ECDHE-RSA-AES256-GCM-SHA384")
    assert len(_diagnose(env, "cipher_suites", "-q", "--all").out.split()) > len(by_default)
    eq(_diagnose(env, "certificates", "-q").out.strip(), "#{}", "no listener has TLS")


@case(node="own")
def test_OBS_10_certificates(env):
    node, port = tls_node(env, "certs", "ssl_options.fail_if_no_peer_cert = false\n", ("PLAIN",))
    shown = node.ctl("certificates", tool="rabbitmq-diagnostics").out
    has(shown, f"port => {port}")
    for name in ("server.pem", "ca.pem"):
        pem = (node.folder / name).read_text().strip().replace("\n", "\\n")
        has(shown, pem)
    assert "PRIVATE" not in shown
    node.stop()


@case(node="own", oracle=False, reason="the fields are those of RabbitMQ 4.2")
def test_failed_checks_give_their_findings_in_json(env):
    node, port = tls_node(env, "findings", "ssl_options.fail_if_no_peer_cert = false\n", ("PLAIN",))

    def failure_of(command, code):
        done = node.ctl(command, "--formatter", "json", check=False)
        answer = json.loads(done.err)
        eq((done.rc, done.out, answer["result"]), (code, "", "error"))
        return answer

    listener, = failure_of("check_certificate_expiration", 69)["expired"]
    eq((listener["node"], listener["protocol"], listener["port"]), (node.name, "amqp/ssl", port))
    for key, name in (("certfile", "server.pem"), ("cacertfile", "ca.pem")):
        eq(listener[key], str(node.folder / name))
        end = subprocess.check_output(["openssl", "x509", "-noout", "-enddate", "-dateopt", "iso_8601",
                                       "-in", listener[key]], text=True)
        eq([f"notAfter={time}Z\n" for time in listener[key + "_expires_on"]], [end])
    certificate = node.folder / "server.pem"
    subject, end = (line.partition("=")[2] for line in subprocess.check_output(
        ["openssl", "x509", "-noout", "-subject", "-nameopt", "RFC2253", "-enddate", "-in", certificate],
        text=True).splitlines())
    eq(node.ctl("check_certificate_expiration", check=False).err.splitlines()[-1],
       f"{subject} ends {end} ({certificate})")
    certificate.unlink()
    done = node.ctl("check_certificate_expiration", "--within", "0", check=False)
    eq((done.rc != 0, "no certificate can be read" in done.err), (True, True))
    node.ctl("set_disk_free_limit", "100000000GB")
    until(lambda: node.ctl("node_health_check", check=False).rc == 70, "the alarm")
    message = failure_of("node_health_check", 70)["message"]
    eq(node.ctl("node_health_check", check=False).err, f"Error:\n{message}\n")
    node.stop()


@case(node="own")
def test_OBS_10_address_of_the_inter_node_listener(env):
    node = env.suite.nodes.make("inner", config="distribution.listener.interface = 127.0.0.1\n").start()
    shown = node.ctl("listeners", tool="rabbitmq-diagnostics").out
    has(shown, f"Interface: 127.0.0.1, port: {node.dist_port}, protocol: clustering")
    node.stop()


@case(node="own")
def test_OBS_10_login_attempts(env):
    node = env.suite.nodes.make("logins", plugins=("rabbitmq_management",)).start()

    def attempts(*options):
        return json.loads(node.ctl("list_node_auth_attempt_stats", "--formatter", "json", *options,
                                   tool="rabbitmq-diagnostics").out)["attempts"]

    def log_in(password):
        conn = env.wire(port=node.port)
        conn.start()
        conn.start_ok("guest", password)
        conn.wait_close() if password != "guest" else conn.tune_ok()
    counted = {"protocol": "amqp091", "auth_attempts": 3, "auth_attempts_failed": 2,
               "auth_attempts_succeeded": 1}
    for password in ("guest", "wrong", "wrong"):
        log_in(password)
    eq((attempts(), attempts("--by-source")), ([counted], []))
    node.ctl("enable_auth_attempt_source_tracking", tool="rabbitmq-diagnostics")
    node.ctl("reset_node_auth_attempt_metrics", tool="rabbitmq-diagnostics")
    for password in ("guest", "wrong", "wrong"):
        log_in(password)
    eq((attempts(), attempts("--by-source")),
       ([counted], [{**counted, "remote_address": "127.0.0.1", "username": "guest"}]))
    for password in ("guest", "wrong", "wrong"):
        node.http("GET", "/api/whoami", password=password)
    eq(sorted(attempts(), key=lambda row: row["protocol"]),
       [counted, {**counted, "protocol": "http"}])
    node.stop()


def _stream(env, *words):
    """A tool that goes on; its lines, as they come."""
    node = env.node
    tool = subprocess.Popen([str(node.bin / "rabbitmq-diagnostics"), "-n", node.name, *words],
                            env=node.env, stdout=subprocess.PIPE, text=True, cwd=node.folder)
    env.undo(tool.wait)
    env.undo(tool.kill)
    lines = queue.Queue()

    def read():
        for line in tool.stdout:
            lines.put(line)
    threading.Thread(target=read, daemon=True).start()
    return lines


def _first(lines, cause, wanted):
    """The first line that is wanted, while `cause` happens again and again."""
    found = []

    def look():
        cause()
        with contextlib.suppress(queue.Empty):
            while True:
                line = lines.get(timeout=0.2)
                if wanted(line):
                    found.append(line)
                    return True
        return False
    until(look, "a line of the stream", 40)
    return found[0]


@case()
def test_OBS_10_event_stream(env):
    """asked RabbitMQ 3.10.8: flat objects, a line each; fields of tables are text of terms."""
    n, ch = env.name("ev"), env.ch()

    def declare():
        ch.declare(n, {"x-max-length": 5})
        ch.delete(n)
    line = _first(_stream(env, "consume_event_stream", "--pattern", "^queue.created$"), declare,
                  lambda text: n in text)
    event = json.loads(line)
    eq((event["event"], event["name"], event["vhost"], event["durable"], event["arguments"]),
       ("queue.created", n, "/", False, ['{<<"x-max-length">>,signedint,5}']))
    assert event["timestamp_in_ms"] > 1_700_000_000_000


@case(oracle=False, reason="3.10.8 prints its banner and never a line")
def test_OBS_10_log_stream(env):
    lines = _stream(env, "log_tail_stream")
    _first(lines, lambda: env.ch().conn.close(),
           lambda text: "authenticated and granted access" in text)


@case(oracle=False, reason="as above")
def test_OBS_10_log_is_text_whatever_names_are_in_it(env):
    """The log names a queue when this node begins to lead it; a name may hold any byte."""
    n, ch = env.name("odd").encode() + b"\xff", env.ch()

    def declare():
        ch.declare(n, LOCAL, durable=True)
        ch.delete(n)
    shown = n[:-1].decode() + "\\xff"
    _first(_stream(env, "log_tail_stream"), declare, lambda text: shown in text)


@case()
def test_OBS_10_streams_end_by_themselves(env):
    for command in ("log_tail_stream", "consume_event_stream"):
        eq((command, _diagnose(env, command, "-d", "1").rc), (command, 0))


@case(node="own", oracle=False, reason="its package closes the folder above instead")
def test_ACC_files_are_not_for_others(env):
    """A data folder that an older release left open is closed once, and everything below is made closed."""
    node = env.suite.nodes.make("closed", logs_env=False)
    folder = node.folder / "data" / node.name
    folder.mkdir(parents=True, mode=0o755)
    folder.chmod(0o755)
    before = os.umask(0o022)
    try:
        node.start()
    finally:
        os.umask(before)
    eq(oct(folder.stat().st_mode & 0o777), "0o750")
    has(node.log.read_text(), "other users of this host could look into")
    for place in (folder, node.log.parent):
        for path in [place, *place.rglob("*")]:
            with contextlib.suppress(FileNotFoundError):  # the store drops files of its own
                eq(path.stat().st_mode & 0o007, 0, str(path))
    eq(oct(node.log.stat().st_mode & 0o777), "0o640", "Debian's group adm reads logs")
    node.stop()
    node.start()
    eq(node.log.read_text().count("other users of this host"), 1)
    node.stop()


@case(oracle=False, reason="3.10 prints these passwords")
def test_a_report_hides_the_passwords_of_shovels_and_upstreams(env):
    vhost = env.vhost()
    env.undo(lambda: env.ctl("delete_vhost", vhost))
    for component, value in (
            ("shovel", f'{{"src-uri": ["amqp://ann:pw-one@/{vhost}"], "src-queue": "q", '
                       f'"dest-uri": "amqp://ann:pw%40two@/{vhost}", "dest-queue": "r"}}'),
            ("federation-upstream",
             '{"uri": "amqps://ben:pw-three@127.0.0.1:1?password=pw@four&heartbeat=5"}')):
        env.ctl("set_parameter", "-p", vhost, component, "link", value)
    for formatter in ("table", "json"):
        report = env.ctl("report", "-p", vhost, "--formatter", formatter).out
        eq([secret for secret in ("pw-one", "40two", "pw-three", "four&") if secret in report], [], formatter)
        for kept in (f"amqp://ann:(hidden)@/{vhost}", "amqps://ben:(hidden)", "heartbeat=5"):
            assert kept in report, kept
    assert "pw-one" in env.ctl("list_parameters", "-p", vhost).out


@case(oracle=False, reason="3.10 prints names as they are")
def test_no_output_of_the_tools_has_a_c1_control_character(env):
    vhost, name = env.vhost(), "q\u009b2J"
    env.ch(vhost=vhost).declare(name, {"note": name}, durable=True)
    for formatter in ("table", "pretty_table", "csv", "json", "erlang", "string"):
        out = env.ctl("list_queues", "-p", vhost, "name", "arguments", "--formatter", formatter).out
        assert "\u009b" not in out and any(each in out for each in ("\\xc2\\x9b", "\\u009b", "194,155")), out
    done = env.ctl("purge_queue", "-p", vhost, name + "-missing", check=False)
    assert "\\xc2\\x9b2J" in done.out + done.err and "\u009b" not in done.out + done.err, done
    assert '"q\\u009b2J"' in env.ctl("export_definitions", "-").out
    script = env.node.folder / env.name("rabbitmqadmin")
    script.write_text(env.http("GET", "/cli/rabbitmqadmin")[1])
    listed = subprocess.run([sys.executable, script, "-H", "127.0.0.1", "-P", str(env.node.http_port),
                             "-V", vhost, "list", "queues", "name"], capture_output=True, text=True)
    has(listed.stdout, "q\\x9b2J")
