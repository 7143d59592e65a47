"""Logins, permissions and tags from OpenLDAP's server."""

import ssl
import subprocess

import mqtt_wire
import transports
from harness import await_log, case, closes_channel, closes_connection, eq, has, until
from ldap_server import AWKWARD, GROUPS, PASSWORD, PEOPLE, BrokenServer, Slapd
from node import free_port
from timers import SHORT_OUTAGE_WAIT
from transports import certify

OURS = dict(node="own", oracle=False, reason="3.10.8 neither escapes names nor verifies certificates")
BY_PATTERN = f"auth_ldap.user_dn_pattern = cn=${{username}},{PEOPLE}\n"
ADMINS = f'{{in_group, "cn=admins,{GROUPS}"}}'


def _slapd(env, settings=""):
    server = Slapd(env.suite.nodes.folder / env.name("slapd"), free_port(), free_port(), settings)
    env.undo(server.stop)
    return server


def _start(env, port, settings, advanced=None, servers=("127.0.0.1",), plugins=()):
    config = f"auth_backends.1 = ldap\nauth_backends.2 = internal\nauth_ldap.port = {port}\n"
    config += "".join(f"auth_ldap.servers.{n} = {host}\n" for n, host in enumerate(servers, 1))
    config += "" if env.oracle else SHORT_OUTAGE_WAIT
    env.node = env.suite.nodes.make(
        env.name("ldap"), config=config + settings, advanced=advanced,
        plugins=("rabbitmq_management", "rabbitmq_auth_backend_ldap", *plugins))
    env.undo(env.node.stop)
    env.node.start()


def _refused(env, user, password=PASSWORD):
    with closes_connection(403):
        env.conn(user=user, password=password)


def _unavailable(env, user):
    with closes_connection(541, "INTERNAL_ERROR - A login backend is unavailable"):
        env.conn(user=user, password=PASSWORD)


def _logged(env, text):
    await_log(env.node, text)


@case(**OURS)
def test_bind_by_pattern_with_failover_and_reconnection(env):
    slapd = _slapd(env)
    broken = BrokenServer("127.0.0.2", slapd.port, b"HTTP/1.1 400 Bad Request\r\n\r\n" * 9)
    env.undo(broken.close)
    _start(env, slapd.port, BY_PATTERN + "auth_ldap.log = network_unsafe\n",
           servers=("127.0.0.2", "127.0.0.1"))
    _refused(env, "bob", "")
    env.ch(user="alice", password=PASSWORD).declare(env.name())
    eq(len(broken.connections), 1, "the first server was asked first")
    env.conn(user=AWKWARD, password=PASSWORD)
    _refused(env, "alice", "wrong-pw")
    _refused(env, "nobody")
    has(slapd.log_text(), f'BIND dn="cn=alice,{PEOPLE}"')
    assert "cn=bob" not in slapd.log_text(), "an empty password is refused without a bind"

    slapd.stop()
    slapd.start()
    env.conn(user="bob", password=PASSWORD)
    slapd.stop()
    _unavailable(env, "bob")
    env.conn(user="guest", password="guest")
    _logged(env, f"LDAP server 127.0.0.1:{slapd.port}: Connection refused")
    _logged(env, f"LDAP bind as 'cn=alice,{PEOPLE}': ok")
    assert PASSWORD not in env.node.log_text() and "wrong-pw" not in env.node.log_text()


@case(**OURS)
def test_lookup_before_the_bind_with_starttls(env):
    slapd = _slapd(env)
    _start(env, slapd.port, f"""
        auth_ldap.use_starttls = true
        auth_ldap.ssl_options.cacertfile = {slapd.folder}/ca.pem
        auth_ldap.ssl_options.sni = directory.test
        auth_ldap.idle_timeout = 0
        auth_ldap.dn_lookup_attribute = sn
        auth_ldap.dn_lookup_base = {PEOPLE}
        auth_ldap.dn_lookup_bind.user_dn = cn=service,{PEOPLE}
        auth_ldap.dn_lookup_bind.password = {PASSWORD}
        """)
    env.conn(user="smith", password=PASSWORD)
    env.conn(user=AWKWARD, password=PASSWORD)
    for user in ("smi*", "smith)(cn=alice", "alice", f"cn=alice,{PEOPLE}"):
        _refused(env, user)
    _refused(env, "smith", "wrong-pw")
    has(slapd.log_text(), "TLS established")
    has(slapd.log_text(), 'filter="(sn=smith)"')
    assert PASSWORD not in env.ctl("environment").out


@case(**OURS)
def test_nested_groups_beyond_the_size_limit_of_the_server(env):
    slapd = _slapd(env, "sizelimit 1\n")  # alice and bob are in two groups each
    _start(env, slapd.port, BY_PATTERN + f"""
        auth_ldap.group_lookup_base = {GROUPS}
        auth_ldap.queries.vhost_access = {{in_group_nested, "cn=/-users,{GROUPS}"}}
        auth_ldap.queries.tags = [{{management, {{'not', {{in_group_nested, "cn=admins,{GROUPS}"}}}}}}]
        """)
    env.conn(user="alice", password=PASSWORD)
    with closes_connection(530):
        env.conn(user="bob", password=PASSWORD)
    eq([env.http("GET", "/api/whoami", user=user, password=PASSWORD)[0] for user in ("alice", "bob")],
       [401, 200])
    has(slapd.log_text(), "err=4 ")


@case(**OURS, table={"unknown-authority": ("sni = directory.test", "certificate verify failed"),
                     "other-name": ("cacertfile = {}/ca.pem", "IP address mismatch"),
                     "not-verified": ("verify = verify_none", None)})
def test_certificate_of_the_server(env, how):
    option, cause = how
    slapd = _slapd(env)
    _start(env, slapd.tls_port, BY_PATTERN + "auth_ldap.use_ssl = true\n"
           f"auth_ldap.ssl_options.{option.format(slapd.folder)}\n")
    if cause is None:
        env.conn(user="alice", password=PASSWORD)
        return
    _unavailable(env, "alice")
    _logged(env, cause)
    assert "BIND" not in slapd.log_text()


@case(**OURS)
def test_client_certificate_with_an_encrypted_key(env):
    slapd = _slapd(env, "TLSVerifyClient demand\n")
    certify(slapd.folder, "client", "/CN=client")
    subprocess.run("openssl pkey -in client.key -aes128 -passout pass:key-pw -out locked.key".split(),
                   cwd=slapd.folder, check=True)
    _start(env, slapd.tls_port, BY_PATTERN + f"""
        auth_ldap.use_ssl = true
        auth_ldap.ssl_options.verify = verify_none
        auth_ldap.ssl_options.certfile = {slapd.folder}/client.pem
        auth_ldap.ssl_options.keyfile = {slapd.folder}/locked.key
        auth_ldap.ssl_options.password = key-pw
        """)
    env.conn(user="alice", password=PASSWORD)


@case(**OURS)
def test_a_replaced_client_certificate_is_used_without_a_restart(env):
    slapd = _slapd(env, "TLSVerifyClient demand\n")
    # The certificate has expired, so the node warns of it.
    for words in ("req -newkey ed25519 -nodes -subj /CN=unsigned -keyout client.key -out unsigned.csr",
                  "x509 -req -in unsigned.csr -key client.key -days 0 -out client.pem"):
        subprocess.run(["openssl", *words.split()], cwd=slapd.folder, check=True, capture_output=True)
    _start(env, slapd.tls_port, BY_PATTERN + f"""
        auth_ldap.use_ssl = true
        auth_ldap.ssl_options.verify = verify_none
        auth_ldap.ssl_options.certfile = {slapd.folder}/client.pem
        auth_ldap.ssl_options.keyfile = {slapd.folder}/client.key
        """)
    _unavailable(env, "alice")
    _logged(env, "the certificate /CN=unsigned from")
    certify(slapd.folder, "client", "/CN=client")
    env.conn(user="alice", password=PASSWORD)


@case(**OURS)
def test_a_server_that_hangs_refuses_the_login(env):
    port = free_port()
    env.undo(BrokenServer("127.0.0.1", port).close)
    _start(env, port, "auth_ldap.timeout = 200\n")
    _unavailable(env, "alice")
    _logged(env, "no answer in time")


@case(**OURS)
def test_a_login_survives_an_idle_connection_that_was_dropped_silently(env):
    port = free_port()
    first_bind_succeeds = bytes.fromhex("300c 020101 6107 0a0100 0400 0400")
    server = BrokenServer("127.0.0.1", port, first_bind_succeeds)
    env.undo(server.close)
    _start(env, port, "auth_ldap.timeout = 3000\nauth_ldap.connection_pool_size = 1\n")
    for _ in range(2):
        env.conn(user="alice", password=PASSWORD)
    eq(len(server.connections), 2)
    assert b"alice" in server.connections[0].recv(4096), "the idle connection was tried first"


@case(**OURS)
def test_a_bad_server_holds_up_neither_other_clients_nor_the_stop(env):
    port = free_port()
    broken = BrokenServer("127.0.0.1", port, b"\x30\x84\x7f\xff\xff\xff" + bytes(64))
    env.undo(broken.close)
    _start(env, port, "auth_ldap.timeout = infinity\n")
    connected = env.conn(user="guest", password="guest")
    _logged(env, "is not valid LDAP, or is too large")
    broken.answer = b""
    waiting = env.wire()
    waiting.start()
    waiting.send_method(0, "connection.start-ok", client_properties={}, mechanism="PLAIN",
                        response=b"\0alice\0pw", locale="en_US")
    until(lambda: len(broken.connections) == 2, "the server has the second bind")
    connected.channel().declare(env.name())
    for client in (connected, waiting):  # The node would wait for their connection.close-ok.
        client.shut()
    env.ctl("stop_app")
    broken.connections[1].settimeout(60)
    until(lambda: not broken.connections[1].recv(4096), "the node closes its connection")


@case(**OURS)
def test_mqtt_and_logins_with_a_certificate(env):
    slapd = _slapd(env)
    folder, tls_port = slapd.folder / "clients", free_port()
    _start(env, slapd.port, BY_PATTERN + transports.listeners(folder, "mqtt", web=False) + f"""
        listeners.ssl.default = {tls_port}
        ssl_options.verify = verify_peer
        ssl_cert_login_from = common_name
        auth_mechanisms.1 = EXTERNAL
        auth_mechanisms.2 = PLAIN
        mqtt.ssl_cert_login = true
        auth_ldap.other_bind.user_dn = cn=service,{PEOPLE}
        auth_ldap.other_bind.password = {PASSWORD}
        auth_ldap.queries.topic_access = {{match, "${{routing_key}}", "^${{client_id}}[.]"}}
        """, plugins=("rabbitmq_mqtt", "rabbitmq_auth_mechanism_ssl"))

    def mqtt(way, certificate=None):
        client = mqtt_wire.Client(transports.connect(env.node, "mqtt", way, certificate))
        env.undo(client.shut)
        return client

    def external(name):
        context = ssl.create_default_context(cafile=folder / "ca.pem")
        context.load_cert_chain(folder / f"{name}.pem", folder / f"{name}.key")
        return env.conn(port=tls_port, host="localhost", tls=context, mechanism="EXTERNAL", response=b"")

    for name in ("alice", "deleted"):
        certify(folder, name, f"/CN={name}")
    external("alice").channel().declare(env.name())
    with closes_connection(403):
        external("deleted")
    _logged(env, "shows no entry of this user")
    eq(mqtt("tls", folder / "alice").connect("a").reason, 0)
    eq(mqtt("tls", folder / "deleted").connect("d").reason, 134)
    eq(mqtt("tcp").connect("b", user="bob", password="wrong-pw").reason, 134)
    bob = mqtt("tcp")
    eq(bob.connect("b", user="bob", password=PASSWORD).reason, 0)
    eq(bob.subscribe({"b/news": 1}), [1])
    eq(bob.publish("b/news", b"hello"), 0)
    eq(bob.message().payload, b"hello")
    eq(bob.subscribe({"a/news": 1}), [135])


@case(**OURS)
def test_queries_in_advanced_config(env):
    slapd = _slapd(env)
    _start(env, slapd.port, BY_PATTERN, advanced=f"""[{{rabbitmq_auth_backend_ldap, [
        {{group_lookup_base, "{GROUPS}"}},
        {{tag_queries, [{{administrator, {ADMINS}}}, {{management, {{constant, true}}}}]}},
        {{vhost_access_query, {{in_group_nested, "cn=${{vhost}}-users,{GROUPS}"}}}},
        {{resource_access_query, {{for, [
            {{resource, exchange, {{'or', [{{in_group, "cn=missing,{GROUPS}"}}, {ADMINS}]}}}},
            {{permission, configure,
              {{match, "${{name}}", {{attribute, "${{user_dn}}", "description"}}}}}}]}}}},
        {{topic_access_query, {{match, "${{routing_key}}", "^${{username}}\\\\."}}}}]}}].""")
    for user, tags in (("alice", ["administrator", "management"]), ("bob", ["management"])):
        status, me = env.http("GET", "/api/whoami", user=user, password=PASSWORD)
        eq((status, me["name"], sorted(me["tags"])), (200, user, tags))
        eq(me["is_internal_user"], False)
    eq(env.http("GET", "/api/whoami")[1]["is_internal_user"], True)
    with closes_connection(530):
        env.conn(user="bob", password=PASSWORD)
    alice = env.conn(user="alice", password=PASSWORD)
    ch = alice.channel()
    ch.declare("smith-1")
    ch.publish("amq.topic", "alice.news")
    ch.sync()
    with closes_channel(403):
        ch.publish("amq.topic", "alice-news")
        ch.sync()
    with closes_channel(403):
        alice.channel().declare("jones-1")
    with closes_channel(403):
        alice.channel().get("smith-1")
    ch = env.ch(user=AWKWARD, password=PASSWORD)
    with closes_channel(403):
        ch.publish("amq.direct", "key")
        ch.sync()
    has(slapd.log_text(),
        f'SRCH base="cn=admins,{GROUPS}" scope=0 deref=3 filter="(member=cn=alice,{PEOPLE})"')
