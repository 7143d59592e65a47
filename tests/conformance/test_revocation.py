"""Certificate revocation lists for clients. The table of verdicts also holds for RabbitMQ."""

import json
import socket
import ssl
import time

from authority import Authority
from harness import await_log, case, eq, until
from node import free_port


class Site:
    """A node whose clients have certificates of the authority `issuer`, which `root` has signed."""

    def __init__(self, env, check, is_advanced=True):
        self.node = env.suite.nodes.make(env.name("crl").replace(".", "-")[-24:])
        self.port, self.lists = free_port(), self.node.folder / "lists"
        self.root = Authority(self.node.folder / "root")
        self.issuer = Authority(self.node.folder / "issuer", self.root)
        self.root.issue("localhost")
        for name in ("good", "stolen"):
            self.issuer.issue(name)
        self.lists.mkdir()
        (self.lists / "README").write_text("A timer fills this folder.\n")
        options = {"cacertfile": self.root.folder / "ca.pem", "certfile": self.root.folder / "localhost.pem",
                   "keyfile": self.root.folder / "localhost.key", "verify": "verify_peer",
                   "fail_if_no_peer_cert": "true", "crl_check": check}
        if is_advanced:
            terms = [f'{{{key}, "{value}"}}' if key.endswith("file") else f"{{{key}, {value}}}"
                     for key, value in options.items()]
            terms.append(f'{{crl_cache, {{ssl_crl_hash_dir, {{internal, [{{dir, "{self.lists}"}}]}}}}}}')
            advanced = self.node.folder / "advanced.config"
            advanced.write_text(f"[{{rabbit, [{{ssl_options, [{', '.join(terms)}]}}]}}].\n")
            self.node.env["RABBITMQ_ADVANCED_CONFIG_FILE"] = str(advanced)
            options = {}
        else:
            options |= {"crl_sources.0": "dir", "crl_sources.0.path": self.lists}
        self.node.config_path.write_text(f"listeners.ssl.default = 127.0.0.1:{self.port}\n" + "".join(
            f"ssl_options.{key} = {value}\n" for key, value in options.items()))
        self.contexts, self.sessions = {}, {}

    def start(self):
        def is_open():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.port)) == 0
        self.node.start()
        until(is_open, "the TLS port", 30)

    def states(self):
        rows = json.loads(self.node.ctl("list_revocation_lists", "--formatter", "json").out)
        return sorted(row["state"] for row in rows)

    def await_verdict(self, text):
        until(lambda: text in self.node.ctl("verdict", check=False).out, text, 30)

    def admits(self, name):
        """Whether the node starts AMQP with this client, which resumes its TLS session if it can."""
        if name not in self.contexts:
            self.contexts[name] = ssl.create_default_context(cafile=self.root.folder / "ca.pem")
            self.contexts[name].load_cert_chain(self.issuer.folder / f"{name}.pem",
                                                self.issuer.folder / f"{name}.key")
        with socket.create_connection(("127.0.0.1", self.port), timeout=20) as plain:
            try:
                with self.contexts[name].wrap_socket(plain, server_hostname="localhost",
                                                     session=self.sessions.get(name)) as secure:
                    secure.sendall(b"AMQP\0\0\x09\x01")
                    has_started = secure.recv(1) == b"\x01"
                    self.sessions[name] = secure.session
                    return has_started
            except (ssl.SSLError, ConnectionError):
                return False


@case(node="own", table={
    "current": ("true", "current", True),
    "outdated": ("peer", "outdated", False),
    "outdated-best-effort": ("best_effort", "outdated", True),
    "missing": ("peer", "missing", False),
    "missing-best-effort": ("best_effort", "missing", True),
    "revoked-authority": ("true", "revoked authority", False),
    "revoked-authority-peer": ("peer", "revoked authority", True)})
def test_the_verdict_follows_crl_check_and_the_state_of_the_lists(env, arg):
    check, state, is_good_admitted = arg
    site = Site(env, check)
    site.issuer.revoke("stolen")
    if state == "revoked authority":
        site.root.revoke("issuer")
    site.root.publish(site.lists)
    if state != "missing":
        site.issuer.publish(site.lists, is_outdated=state == "outdated")
    site.start()
    eq(site.admits("good"), is_good_admitted)
    if not (env.oracle and state == "outdated"):  # RabbitMQ ignores the entries of an outdated list.
        eq(site.admits("stolen"), is_good_admitted and state == "missing")
    site.node.stop()


@case(node="own", oracle=False, reason="RabbitMQ 3.10 has no crl_sources")
def test_a_new_list_takes_effect_without_a_restart_and_a_broken_one_changes_nothing(env):
    site = Site(env, "peer", is_advanced=False)
    site.issuer.publish(site.lists)
    site.start()
    eq([site.admits("stolen"), site.admits("stolen")], [True, True])
    site.issuer.revoke("stolen")
    path = site.issuer.publish(site.lists, form="DER")
    until(lambda: not site.admits("stolen"), "the refusal", 30)
    path.write_bytes(path.read_bytes()[:-9])
    await_log(site.node, "holds no complete list")
    eq([site.admits("good"), site.admits("stolen")], [True, False])
    await_log(site.node, "certificate revoked")
    eq(site.states(), ["in_force", "unreadable"])
    site.await_verdict("cannot be read")
    site.issuer.publish(site.lists, is_outdated=True)
    site.await_verdict("expired at 2020-01-02")
    eq(site.states(), ["outdated"])
    site.node.stop()


@case(node="own", oracle=False, reason="RabbitMQ 3.10 has no crl_sources")
def test_a_failed_download_stops_no_start_and_a_delta_list_hides_no_base(env):
    site = Site(env, "peer", is_advanced=False)
    (site.lists / "issuer.pem").write_text("")
    site.start()
    eq(site.admits("good"), False)
    await_log(site.node, "starts without some lists")
    site.issuer.revoke("stolen")
    site.issuer.publish(site.lists)
    site.issuer.publish_empty_delta(site.lists)
    (site.lists / "issuer.pem").write_bytes((site.issuer.folder / "ca.pem").read_bytes())
    until(lambda: site.admits("good"), "the lists", 30)
    eq(site.admits("stolen"), False)
    site.node.stop()


@case(node="own", oracle=False, reason="RabbitMQ resumes no TLS 1.3 session by default")
def test_an_expired_certificate_cannot_resume_its_session(env):
    site = Site(env, "false", is_advanced=False)
    site.start()
    site.issuer.issue("brief", ends=time.time() + 15)
    eq([site.admits("brief"), site.admits("brief")], [True, True])
    until(lambda: not site.admits("brief"), "the refusal", 45)
    await_log(site.node, "certificate has expired")
    site.node.stop()
