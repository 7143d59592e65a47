"""Definitions that a node loads from an HTTPS address when it starts."""

import json
import threading

from auth_server import WebService
from harness import case, eq, has, until
from transports import certify

DOCUMENT = json.dumps({"vhosts": [{"name": "site"}],
                       "users": [{"name": "fetched", "password": "pw", "tags": ""}]})
OURS = {"node": "own", "oracle": False, "reason": "3.10.8 does not verify the certificate"}


def _prepare(env, name, answer, names="IP:127.0.0.1", mutual=False):
    """Returns a node that is not started, its service, and the settings that lead the node there."""
    node = env.suite.nodes.make(name)
    for file in ("ca", "server", "client"):
        certify(node.folder, file, f"/CN={file}", names)
    service = WebService(answer, node.folder / "server", node.folder / "ca.pem" if mutual else None)
    env.undo(service.close)
    env.undo(node.stop)
    return node, service, ("definitions.import_backend = https\n"
                           f"definitions.https.url = {service.url}/all.json?key=hidden-key\n")


def _users(node):
    return {row["user"] for row in json.loads(node.ctl("--silent", "--formatter", "json", "list_users").out)}


def _refuses_to_start(node, cause):
    for earlier in (node.log, node.folder / "stdout"):
        earlier.unlink(missing_ok=True)
    node.expect_refused_start().start(wait=False)
    assert node.process.wait(60) != 0
    has(node.tail(), cause)
    node.stop()


@case(**OURS)
def test_a_new_node_starts_only_with_the_definitions_of_its_server(env):
    node, service, settings = _prepare(env, "fetches", lambda _: DOCUMENT)
    node.config_path.write_text(settings)
    _refuses_to_start(node, "certificate verify failed")
    node.config_path.write_text(settings + f"definitions.tls.cacertfile = {node.folder}/ca.pem\n")
    without_tls = (302, "", ("Location", f"http://127.0.0.1:{service.port}/"))
    for answer, cause in (((503, DOCUMENT), "the server answers 503"), ("<html>", "cannot be loaded from"),
                          ('{"error": "unauthorized"}', "defines nothing"), (without_tls, 'Protocol "http"')):
        service.answer = lambda _, answer=answer: answer
        _refuses_to_start(node, cause)

    service.answer = lambda asked: DOCUMENT if asked.path == "/moved" else (302, "", ("Location", "/moved"))
    node.start()
    eq(_users(node), {"fetched"})
    assert "hidden-key" not in node.tail(100000) + node.ctl("environment").out

    service.close()
    node.stop()
    node.start()
    until(lambda: "starts with the definitions that it has stored" in node.tail(4000))
    eq(_users(node), {"fetched"})


@case(**OURS)
def test_definitions_with_a_client_certificate_and_a_server_name(env):
    node, service, settings = _prepare(env, "mutual", lambda _: DOCUMENT, "DNS:config.example", mutual=True)
    settings += "".join(f"definitions.tls.{key} = {node.folder / file}\n" for key, file in (
        ("cacertfile", "ca.pem"), ("certfile", "client.pem"), ("keyfile", "client.key")))
    node.config_path.write_text(settings)
    _refuses_to_start(node, "certificate verify failed")
    node.config_path.write_text(settings + "definitions.tls.sni = config.example\ndefinitions.tls.depth = 2\n"
                                           "definitions.tls.versions.1 = tlsv1.2\n")
    node.start()
    eq(_users(node), {"fetched"})
    eq(service.asked[-1].headers["Host"], f"127.0.0.1:{service.port}")


@case(**OURS)
def test_a_node_stops_while_its_server_hangs(env):
    released = threading.Event()
    env.undo(released.set)
    node, service, settings = _prepare(env, "hangs", lambda _: released.wait() and DOCUMENT)
    node.config_path.write_text(settings + "definitions.tls.verify = verify_none\n")
    node.start(wait=False)
    until(lambda: service.asked, "the request")
    node.process.terminate()
    assert node.process.wait(60) >= 0, "the node ends by itself, before the download's deadline"


@case(long=True, **OURS)
def test_a_server_that_falls_silent_delays_one_start_and_is_asked_again_at_the_next(env):
    released = threading.Event()
    env.undo(released.set)
    node, service, settings = _prepare(env, "silent", lambda _: DOCUMENT)
    node.config_path.write_text(settings + "definitions.tls.verify = verify_none\n")
    node.start()
    changed = DOCUMENT.replace("fetched", "added")
    for answer, users in ((lambda _: released.wait() and changed, {"fetched"}),
                          (lambda _: changed, {"fetched", "added"})):
        node.stop()
        service.answer = answer
        node.start(timeout=90)
        eq(_users(node), users)
