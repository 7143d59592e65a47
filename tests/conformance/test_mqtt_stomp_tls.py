"""MQTT and STOMP over TLS and secure WebSocket: logins by certificate, and the time allowed for CONNECT."""

import contextlib
import socket
import ssl
import time

import transports
from harness import case, eq, has, until
from mqtt_site import WHY, Site
from test_stomp import raw as stomp_client

SUBJECT = "CN=device,O=Test"
LOGIN_TIMEOUT_S = 5


def start(env, config):
    """A node that asks for certificates. Returns it and the certificate of "device"."""
    node = env.suite.nodes.make(env.name("n"), plugins=(
        "rabbitmq_management", "rabbitmq_mqtt", "rabbitmq_web_mqtt", "rabbitmq_stomp", "rabbitmq_web_stomp"))
    node.config_path.write_text(node.config_path.read_text()
                                + transports.listeners(node.folder, "mqtt", "stomp")
                                + "ssl_options.verify = verify_peer\n"
                                + "ssl_options.fail_if_no_peer_cert = false\n" + config)
    transports.certify(node.folder, "device", "/O=Test/CN=device", "DNS:device.test,URI:urn:a,URI:urn:b")
    env.undo(node.start().stop)
    return node, node.folder / "device"


def add_user(site, name):
    site.put(f"users/{name}", {"password_hash": "", "tags": ""})
    site.allow(name)


def listed(site):
    row, = until(lambda: site.get(f"vhosts/{site.vhost}/connections"), "the connection is listed", 30)
    return [row[key] for key in ("user", "ssl", "auth_mechanism", "peer_cert_subject")]


@case("own", oracle=False, reason=WHY)
def test_login_by_certificate(env):
    node, device = start(env, "mqtt.ssl_cert_login = true\nstomp.ssl_cert_login = true\n"
                              "mqtt.allow_anonymous = false\n")
    transports.certify(node.folder, "stranger", "/CN=stranger")
    body = bytes(range(256)) * 2000
    for way in transports.SECURE:
        site, by_port = Site(env, way, node), Site(env, way, node)
        add_user(site, SUBJECT)
        site.put("global-parameters/mqtt_default_vhosts", {"value": {SUBJECT: site.vhost}})
        site.put("global-parameters/mqtt_port_to_vhost_mapping",
                 {"value": {str(transports.port(node, "mqtt", way)): by_port.vhost}})
        client = site.raw(certificate=device)
        eq([client.connect("any").reason, client.subscribe({"t": 1})], [0, [1]], way)
        eq(client.publish("t", body), 0, way)
        eq(client.message().payload == body, True, way)
        eq(listed(site), [SUBJECT, True, "EXTERNAL", SUBJECT], way)
        for certificate in (None, node.folder / "stranger"):
            eq([site.raw(version, certificate).connect("c").reason for version in (4, 5)], [4, 134], way)
        eq(site.raw(certificate=device).connect("c", user=SUBJECT, password="").reason, 134, way)
        eq(site.raw().connect("c", user="guest", password="guest").reason, 0, way)
        eq(listed(by_port)[:2], ["guest", True], way)
        site.put("global-parameters/mqtt_default_vhosts", {"value": {}})
        eq(site.raw(certificate=device).connect("c").reason, 135, f"{way}: the virtual host of the port")

        site = Site(env, way, node)
        site.allow(SUBJECT)
        client = stomp_client(env, way, node, device).connect(host=site.vhost)
        client.call("SUBSCRIBE", {"destination": "/topic/t", "id": "s"})
        client.call("SEND", {"destination": "/topic/t", "content-length": len(body)}, body)
        eq(client.expect("MESSAGE").body == body, True, way)
        eq(listed(site), [SUBJECT, True, "EXTERNAL", SUBJECT], way)
        client = stomp_client(env, way, node, node.folder / "stranger")
        client.send("CONNECT")
        has(client.error("Bad CONNECT").body.decode(), "Access refused for user 'CN=stranger'")


@case("own", oracle=False, reason=WHY, long={"distinguished_name", "common_name"}, table={
    "distinguished_name": ("distinguished_name", SUBJECT), "common_name": ("common_name", "device"),
    "uri": ("subject_alternative_name\nmqtt.ssl_cert_login_san_type = uri\nmqtt.ssl_cert_login_san_index = 1",
            "urn:b")})
def test_the_client_id_must_be_that_of_the_certificate(env, chosen):
    source, client_id = chosen
    node, device = start(env, f"mqtt.ssl_cert_client_id_from = {source}\n")
    site = Site(env, node=node)
    site.client("any id without TLS")
    for way in transports.SECURE:
        site = Site(env, way, node)
        for certificate, name, reasons in ((device, client_id, [0, 0]), (device, "urn:a", [2, 133]),
                                           (device, "", [2, 133]), (None, client_id, [2, 133]),
                                           (None, "", [2, 133])):
            eq([site.raw(version, certificate).connect(name, **site.login()).reason for version in (4, 5)],
               reasons, f"{way}, certificate {certificate}, client id {name!r}")


@case("own", oracle=False, reason=WHY)
def test_a_client_that_does_not_connect_is_closed(env):
    node, _ = start(env, "".join(f"{name}.login_timeout = {LOGIN_TIMEOUT_S * 1000}\n"
                                 for name in ("mqtt", "stomp")) + "ssl_handshake_timeout = 5000\n")
    sites, silent = [Site(env, way, node) for way in transports.KEYS], {}
    connected = [site.client() for site in sites]
    begin = time.monotonic()
    for site in sites:
        for name, client, half in (("mqtt", site.raw(), b"\x10\x20\0\4MQ"),
                                   ("stomp", stomp_client(env, site.way, node), b"CONNECT\nlogin:")):
            client.write(half)
            silent[f"half a CONNECT of {name} over {site.way}"] = client.sock
            mute = socket.create_connection(("127.0.0.1", transports.port(node, name, site.way)), 60)
            env.undo(mute.close)
            silent[f"no byte at the {site.way} port of {name}"] = mute
    for what, sock in silent.items():
        try:
            with contextlib.suppress(ConnectionResetError, ssl.SSLEOFError):
                while sock.recv(4096):
                    pass
        except TimeoutError:
            raise AssertionError(f"the connection stays open after {what}") from None
        assert time.monotonic() - begin > LOGIN_TIMEOUT_S - 0.5, what
    for client in connected:
        client.ping()
