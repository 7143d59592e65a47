"""TLS, and logins by certificate."""

import contextlib
import json
import os
import ssl
import subprocess
import time

from harness import await_log, case, closes_connection, eq, has, until
from node import free_port


def _openssl(folder, *args):
    subprocess.run(["openssl", *args], cwd=folder, check=True, capture_output=True)


def _certificates(folder):
    """An authority, a server certificate for localhost, and a client certificate CN=client."""
    _openssl(folder, "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "ca.key", "-out",
             "ca.pem", "-days", "2", "-subj", "/CN=Conformance CA", "-addext", "keyUsage=keyCertSign")
    for name, subject in (("server", "/CN=localhost"), ("client", "/O=Test/CN=client")):
        _openssl(folder, "req", "-newkey", "rsa:2048", "-nodes", "-keyout", f"{name}.key", "-out",
                 f"{name}.csr", "-subj", subject)
        (folder / f"{name}.ext").write_text("subjectAltName=DNS:localhost,IP:127.0.0.1\n")
        _openssl(folder, "x509", "-req", "-in", f"{name}.csr", "-CA", "ca.pem", "-CAkey", "ca.key",
                 "-CAcreateserial", "-out", f"{name}.pem", "-days", "2", "-extfile", f"{name}.ext")


def _context(folder, client):
    context = ssl.create_default_context(cafile=str(folder / "ca.pem"))
    if client:
        context.load_cert_chain(str(folder / "client.pem"), str(folder / "client.key"))
    return context


def tls_node(env, name, extra, mechanisms=("EXTERNAL", "PLAIN")):
    made = env.suite.nodes.make(name, plugins=("rabbitmq_auth_mechanism_ssl",))
    _certificates(made.folder)
    port = free_port()
    made.config_path.write_text(
        f"listeners.ssl.default = {port}\n"
        + "".join(f"ssl_options.{k} = {made.folder}/{v}\n" for k, v in (
            ("cacertfile", "ca.pem"), ("certfile", "server.pem"), ("keyfile", "server.key")))
        + "ssl_options.verify = verify_peer\n"
        + "".join(f"auth_mechanisms.{i} = {m}\n" for i, m in enumerate(mechanisms, 1))
        + extra)
    made.start()
    return made, port


@case(node="own")
def test_tls_and_external_by_common_name(env):
    node, port = tls_node(env, "tls", "ssl_options.fail_if_no_peer_cert = false\n"
                          "ssl_cert_login_from = common_name\n")
    node.ctl("add_user", "client", "unused")
    node.ctl("set_permissions", "client", ".*", ".*", ".*")
    node.ctl("clear_password", "client")
    plain = env.conn(port=port, host="localhost", tls=_context(node.folder, False))
    q = plain.channel().declare(exclusive=True).queue
    ch = plain.channel()
    ch.publish("", q, os.urandom(300000))
    ch.sync()
    eq(len(ch.get(q, no_ack=True).body), 300000)
    conn = env.conn(port=port, host="localhost", tls=_context(node.folder, True),
                    mechanism="EXTERNAL", response=b"")
    conn.channel().sync()
    rows = json.loads(node.ctl("--silent", "--formatter", "json", "list_connections", "user", "ssl",
                               "auth_mechanism", "ssl_protocol", "peer_cert_subject").out)
    row = next(r for r in rows if r["auth_mechanism"] == "EXTERNAL")
    eq((row["user"], row["ssl"]), ("client", True))
    has(row["peer_cert_subject"], "CN=client")
    with closes_connection(403, "ACCESS_REFUSED - Login was refused"):
        env.conn(port=port, host="localhost", tls=_context(node.folder, False),
                 mechanism="EXTERNAL", response=b"")
    env.conn(port=node.port).channel().sync()
    node.stop()


@case(node="own")
def test_ciphers_and_renewed_certificates(env):
    """Only the suites that are named, also those of TLS 1.3; new files are used without a restart."""
    node, port = tls_node(env, "tlsnew", "ssl_options.fail_if_no_peer_cert = false\n"
                          "ssl_options.ciphers.1 = ECDHE-RSA-AES256-GCM-SHA384\n"
                          "ssl_options.ciphers.2 = TLS_AES_256_GCM_SHA384\n")

    def hello(*options):
        return subprocess.run(["openssl", "s_client", "-connect", f"localhost:{port}", *options], input="",
                              capture_output=True, text=True, timeout=20).stdout
    has(hello("-tls1_3", "-ciphersuites", "TLS_AES_256_GCM_SHA384"), "Cipher is TLS_AES_256_GCM_SHA384")
    has(hello("-tls1_3", "-ciphersuites", "TLS_AES_128_GCM_SHA256"), "Cipher is (NONE)")
    has(hello("-tls1_2", "-cipher", "ECDHE-RSA-AES256-GCM-SHA384"), "Cipher is ECDHE-RSA-AES256-GCM-SHA384")
    has(hello("-tls1_2", "-cipher", "ECDHE-RSA-AES128-GCM-SHA256"), "Cipher is (NONE)")
    before = hello()
    time.sleep(1)  # the files are looked at once before
    _certificates(node.folder)
    until(lambda: ("BEGIN CERTIFICATE" in (now := hello())
                   and now.split("-----")[2] != before.split("-----")[2]), "the new certificate", 30)
    node.stop()


@case(node="own")
def test_a_certificate_alone_does_not_offer_external(env):
    """py-amqp, and so Celery, takes EXTERNAL wherever it is offered, though it has a password."""
    node, port = tls_node(env, "tlsplain", "", mechanisms=())
    wire = env.wire(port=port, host="localhost", tls=_context(node.folder, True))
    eq(sorted(wire.start().mechanisms.split()), [b"AMQPLAIN", b"PLAIN"])
    node.stop()


@case(node="own")
def test_distinguished_name_and_required_certificate(env):
    node, port = tls_node(env, "tlsdn", "ssl_options.fail_if_no_peer_cert = true\n")
    node.ctl("add_user", "CN=client,O=Test", "unused")
    node.ctl("set_permissions", "CN=client,O=Test", ".*", ".*", ".*")
    env.conn(port=port, host="localhost", tls=_context(node.folder, True), mechanism="EXTERNAL",
             response=b"").channel().sync()
    try:
        env.conn(port=port, host="localhost", tls=_context(node.folder, False))
    except (OSError, Exception) as error:
        assert not isinstance(error, AssertionError), error
    else:
        raise AssertionError("a client without certificate was let in")
    node.stop()


@case(node="own")
def test_depth_is_the_number_of_intermediate_certificates(env):
    node, port = tls_node(env, "tlsdepth", "ssl_options.fail_if_no_peer_cert = true\nssl_options.depth = 1\n")
    env.undo(node.stop)
    folder = node.folder

    def issue(name, issuer, is_authority):
        _openssl(folder, "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                 "-keyout", f"{name}.key", "-out", f"{name}.pem", "-days", "2", "-subj", f"/CN={name}",
                 "-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key",
                 "-addext", f"basicConstraints=critical,CA:{str(is_authority).upper()}")

    def connect(*intermediates):
        issue("client", intermediates[0], False)
        chain = "".join((folder / f"{name}.pem").read_text() for name in ("client", *intermediates))
        (folder / "client.pem").write_text(chain)
        env.conn(port=port, host="localhost", tls=_context(folder, True)).channel().sync()

    issue("upper", "ca", True)
    issue("lower", "upper", True)
    connect("upper")
    with contextlib.suppress(Exception):  # the client sees an alert or a closed socket
        connect("lower", "upper")
    await_log(node, "certificate chain too long")
