"""The four ways to an MQTT or STOMP listener: TCP, WebSocket, and each of them over TLS."""

import re
import socket
import ssl
import subprocess

from node import free_port

# The key of each way's port. The name of the protocol replaces the braces.
KEYS = {"tcp": "{}.listeners.tcp.1", "ws": "web_{}.tcp.port",
        "tls": "{}.listeners.ssl.1", "wss": "web_{}.ssl.port"}
WEB, SECURE = ("ws", "wss"), ("tls", "wss")


def certify(folder, name, subject, alternative_names="DNS:localhost"):
    """Writes a key and a certificate. The certificate "ca" signs itself and all others."""
    signed = ("-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE")
    issuer = ("-addext", "keyUsage=keyCertSign") if name == "ca" else signed
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-nodes", "-days", "2", "-keyout", f"{name}.key", "-out", f"{name}.pem", "-subj", subject,
                    "-addext", f"subjectAltName={alternative_names}", *issuer],
                   cwd=folder, check=True, capture_output=True)


def listeners(folder, *protocols, web=True):
    """Writes certificates into `folder`, and returns the settings for all listeners of the protocols."""
    folder.mkdir(exist_ok=True)
    if not (folder / "server.pem").exists():  # A kept node goes on with its certificate.
        certify(folder, "ca", "/CN=Conformance CA")
        certify(folder, "server", "/CN=localhost")
    files = {"cacertfile": "ca.pem", "certfile": "server.pem", "keyfile": "server.key"}
    return "".join([f"{key.format(name)} = {free_port()}\n" for name in protocols
                    for way, key in KEYS.items() if web or way not in WEB]
                   + [f"ssl_options.{key} = {folder / name}\n" for key, name in files.items()])


def setting(node, key):
    return re.search(rf"^{re.escape(key)} = (.*)", node.config_path.read_text(), re.M)[1]


def port(node, protocol, way):
    return int(setting(node, KEYS[way].format(protocol)).rpartition(":")[2])


def connect(node, protocol, way, certificate=None):
    """A connected socket. `certificate` is the path of the client's key and certificate, without a suffix."""
    plain = socket.create_connection(("127.0.0.1", port(node, protocol, way)), 60)
    if way not in SECURE:
        return plain
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(setting(node, "ssl_options.cacertfile"))
    if certificate:
        context.load_cert_chain(f"{certificate}.pem", f"{certificate}.key")
    return context.wrap_socket(plain, server_hostname="localhost")


def each_way(table, web):
    """A test's table for all four ways, and the names of the entries that run only with --long."""
    cases = {"-".join(filter(None, (name, way))): (way, argument)
             for name, argument in (table or {"": None}).items() for way in KEYS}
    return cases, {name for name, (way, _) in cases.items() if way not in ("tcp", "ws")[:1 + web]}
