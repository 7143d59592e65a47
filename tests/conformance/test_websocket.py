"""WebSocket around STOMP, MQTT and AMQP 0-9-1, and the ports that plugins open."""

import base64
import re
import socket
import struct
import urllib.request

import node as node_mod
from amqp_wire import HEADER
from harness import await_log, case, eq, has, until
from stomp_wire import encode
from test_http import certificate
from websocket_wire import BINARY, CLOSE, PING, PONG, TEXT, WebSocket, frame

NEW = dict(oracle=False, reason="3.10 differs in many details, and has no WebSocket on the management port")
MQTT = {"Sec-WebSocket-Protocol": "mqtt"}
CONNECT = encode("CONNECT", {"accept-version": "1.2"})


def ports(node):
    listeners = node.http("GET", "/api/overview")[1]["listeners"]
    return {one["protocol"]: one["port"] for one in listeners}


def connections(env):
    return env.node.http("GET", "/api/connections")[1]


def dial(env, protocol, node=None, **more):
    client = WebSocket(ports(node or env.node)[protocol], **more)
    env.undo(client.shut)
    return client


def stomp(env, **more):
    client = dial(env, "http/web-stomp", **more)
    client.send(TEXT, CONNECT)
    assert client.read()[1].startswith(b"CONNECTED\n")
    return client


def mqtt_connect(client_id):
    rest = b"\0\4MQTT\4\2\0\0" + struct.pack("!H", len(client_id)) + client_id.encode()
    return bytes([0x10, len(rest)]) + rest


def method(class_id, method_id, arguments):
    payload = struct.pack("!HH", class_id, method_id) + arguments
    return struct.pack("!BHI", 1, 0, len(payload)) + payload + b"\xce"


def amqp_login(client):
    """Logs in as guest, and returns the class and method of the answer."""
    client.send(BINARY, HEADER)
    eq(client.read()[1][7:11], b"\0\x0a\0\x0a")
    properties = b"\x0ccapabilitiesF\0\0\0\x1f\x1cauthentication_failure_closet\1"
    client.send(BINARY, method(10, 11, struct.pack("!I", len(properties)) + properties
                               + b"\5PLAIN\0\0\0\x0c\0guest\0guest\5en_US"))
    return struct.unpack("!HH", client.read()[1][7:11])


@case(node="websocket", **NEW)
def test_only_a_valid_websocket_upgrade_is_accepted(env):
    client = dial(env, "http/web-stomp", path="/ws?x=1", headers={
        "Origin": "https://other.example", "Sec-WebSocket-Protocol": "v10.stomp, v11.stomp, v12.stomp",
        "Sec-WebSocket-Extensions": "permessage-deflate"})
    eq((client.status, client.headers), (101, {
        "connection": "Upgrade", "upgrade": "websocket", "sec-websocket-protocol": "v12.stomp",
        "sec-websocket-accept": "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="}))
    for status, more in ((404, dict(path="/other")), (426, dict(headers={"Upgrade": None})),
                         (426, dict(headers={"Sec-WebSocket-Version": "8"})),
                         (400, dict(headers={"Sec-WebSocket-Key": "short"})),
                         (431, dict(headers={"Cookie": "c" * 16300}))):
        eq(dial(env, "http/web-stomp", **more).status, status, str(more)[:80])
    for offer, status in ((None, 400), ("chat", 400), ("mqtt", 101), ("chat, mqttv3.1", 101)):
        eq(dial(env, "http/web-mqtt", headers={"Sec-WebSocket-Protocol": offer}).status, status, offer)


@case(node="websocket", **NEW)
def test_bad_frames_close_with_their_code(env):
    for code, data in ((1002, frame(TEXT, b"x", masked=False)), (1002, frame(0x40 | TEXT, b"x")),
                       (1002, frame(3, b"x")), (1002, frame(0, b"x")),
                       (1002, frame(TEXT, b"S", fin=False) + frame(TEXT, b"E")),
                       (1002, frame(PING, b"p" * 126)), (1002, frame(PING, fin=False)),
                       (1002, frame(BINARY, b"x", size=2 ** 63)), (1002, frame(CLOSE, b"\3\xed")),
                       (1009, frame(BINARY, b"x", size=2 ** 62)), (1007, frame(TEXT, b"\xff")),
                       (1007, frame(TEXT, b"\xc3")), (3000, frame(CLOSE, b"\x0b\xb8bye"))):
        client = stomp(env)
        client.sock.sendall(data)
        eq(client.close_code(), code, repr(data[:16]))
    client = dial(env, "http/web-mqtt", headers=MQTT)
    client.send(TEXT, b"x")
    eq(client.close_code(), 1003)


@case(node="websocket", **NEW)
def test_stomp_frames_span_and_share_messages(env):
    queue = {"destination": "/queue/" + env.name("q")}
    subscribe = encode("SUBSCRIBE", {**queue, "id": 1})
    client = dial(env, "http/web-stomp", behind=frame(TEXT, CONNECT + subscribe))
    assert client.read()[1].startswith(b"CONNECTED\n")
    for at, byte in enumerate(data := encode("SEND", queue, "grüß")):
        client.send(0 if at else TEXT, bytes([byte]), fin=at == len(data) - 1)
        if at == 9:
            client.send(PING, b"there?")
            eq(client.read(), (PONG, b"there?"))
    bodies = (b"\xff\xfe", b"x" * 700_000, b"y" * 1_200_000, b"")
    client.send(BINARY, b"".join(encode("SEND", queue, body) for body in bodies))
    for opcode, body in zip((TEXT, BINARY, TEXT, BINARY, TEXT), ("grüß".encode(), *bodies)):
        got, payload = client.read()
        eq((got, payload[:8], payload.partition(b"\n\n")[2] == body + b"\0\n"), (opcode, b"MESSAGE\n", True))


@case(node="websocket", **NEW)
def test_input_before_a_close_frame_counts_and_a_slow_reader_gets_all(env):
    name, count = env.name("q"), 40
    queue = {"destination": f"/queue/{name}"}
    sender = stomp(env)
    sender.sock.sendall(frame(BINARY, encode("SEND", queue, b"x" * 500_000)) * count + frame(CLOSE))
    eq(sender.close_code(), 1000)
    reader = stomp(env)
    reader.send(TEXT, encode("SUBSCRIBE", {**queue, "id": 1}))
    until(lambda: any(one["send_oct"] > 100_000 for one in connections(env)), "the first delivery")
    for _ in range(count):
        assert len(reader.read()[1]) > 500_000
    reader.send(TEXT, encode("DISCONNECT", {"receipt": "bye"}))
    has(reader.read()[1].decode(), "receipt-id:bye")
    eq(reader.close_code(), 1000)


@case(node="websocket", **NEW)
def test_http_credentials_log_a_stomp_client_in(env):
    user = env.user()
    env.node.http("PUT", f"/api/permissions/%2F/{user}", dict.fromkeys(("configure", "write", "read"), ".*"))
    stomp(env, headers={"Authorization": "Basic " + base64.b64encode(f"{user}:pw".encode()).decode()})
    has(env.ctl("list_web_stomp_connections", "user", "protocol").out, f"{user}\tWeb STOMP 1.2")


@case(node="websocket", **NEW)
def test_the_management_port_carries_amqp_and_mqtt(env):
    tune, close = (10, 30), (10, 50)
    for origin, answer in ((None, tune), ("http://localhost:8000", tune), ("https://other.example", close),
                           ("http://localhost.other.example", close), ("null", close)):
        eq(amqp_login(dial(env, "http", path="/any/path", headers={"Origin": origin})), answer, origin)
    for path in ("/mqtt", "/ws/mqtt"):
        client = dial(env, "http", path=path, behind=frame(BINARY, mqtt_connect(env.name("c"))))
        eq(client.read(), (BINARY, b"\x20\2\0\0"))


@case(node="websocket", **NEW)
def test_connections_are_listed_and_counted_by_protocol(env):
    def totals():
        url = f"http://127.0.0.1:{ports(env.node)['http/prometheus']}/metrics"
        with urllib.request.urlopen(url) as answer:
            text = answer.read().decode()
        return [float((re.findall(rf"{name} (\S+)", text) or [0])[0]) for name in (
            'global_messages_received_total{protocol="mqtt311"}', 'size_bytes_sum{protocol="mqtt311"}',
            'global_messages_received_total{protocol="amqp091"}')]

    before = totals()  # Other tests publish on this node too.
    web, plain = env.name("web"), env.name("plain")
    client = dial(env, "http/web-mqtt", headers=MQTT, behind=frame(BINARY, mqtt_connect(web)))
    eq(client.read(), (BINARY, b"\x20\2\0\0"))
    with socket.create_connection(("127.0.0.1", ports(env.node)["mqtt"]), timeout=30) as sock:
        sock.sendall(mqtt_connect(plain) + b"\x32\x08\0\1t\0\7abc")
        eq(sock.makefile("rb").read(8), b"\x20\2\0\0\x40\2\0\7")
        rows = {one["client_properties"].get("client_id"): one for one in connections(env)}
        eq((rows[plain]["protocol"], rows[web]["protocol"]), ("MQTT 3-1-1", "Web MQTT 3-1-1"))
        listed = env.ctl("list_mqtt_connections").out
        has(listed, f"{plain}\t{rows[plain]['name']}\n")
        assert web not in listed, listed
        has(env.ctl("list_web_mqtt_connections", "client_id", "clean_sess").out, f"{web}\ttrue\n")
    eq([now - then for now, then in zip(totals(), before)], [1, 3, 0])
    eq(env.node.http("GET", "/api/health/checks/protocol-listener/web-mqtt")[0], 200)


@case(node="own", **NEW)
def test_ports_follow_plugins_settings_and_maintenance(env):
    taken = socket.create_server(("127.0.0.1", 0))
    env.undo(taken.close)
    node = env.suite.nodes.make(env.name("ports"), plugins=("rabbitmq_management", "rabbitmq_mqtt"))
    tls, https = certificate(node.folder), node_mod.free_port()
    node.config_path.write_text(node.config_path.read_text() + f"""{tls}management.ssl.port = {https}
        mqtt.listeners.tcp.1 = 127.0.0.1:{taken.getsockname()[1]}
        stomp.listeners.tcp.1 = {node_mod.free_port()}
        web_stomp.ssl.port = {node_mod.free_port()}
        web_stomp.tcp.listener = none
        web_stomp.ws_path = /stomp
        web_stomp.ws_frame = binary
        web_stomp.proxy_protocol = true
        web_stomp.max_connections = 1
        {tls.replace("management", "web_stomp")}""")
    node.start()
    env.undo(node.stop)
    await_log(node, "the MQTT ports stay closed")
    before = set(ports(node))
    eq(amqp_login(dial(env, "https", node, tls=True)), (10, 30))

    node.ctl("enable", "rabbitmq_web_stomp", tool="rabbitmq-plugins")
    eq(set(ports(node)) - before, {"stomp", "https/web-stomp"})
    way = dict(node=node, path="/stomp", tls=True, before=b"PROXY TCP4 127.0.0.9 127.0.0.1 1234 443\r\n")
    client = dial(env, "https/web-stomp", behind=frame(TEXT, CONNECT), **way)
    eq(client.read()[0], BINARY)
    has(node.ctl("list_web_stomp_connections", "conn_name").out, "127.0.0.9:1234 -> ")
    eq(dial(env, "https/web-stomp", **way).status, 503)
    node.ctl("disable", "rabbitmq_web_stomp", tool="rabbitmq-plugins")
    eq(client.close_code(), 1000)
    eq(set(ports(node)), before)

    node.ctl("disable", "rabbitmq_mqtt", tool="rabbitmq-plugins")
    refused = node.ctl("enable", "rabbitmq_mqtt", tool="rabbitmq-plugins", check=False)
    assert refused.rc != 0, refused
    has(refused.err, "rabbitmq_mqtt is enabled, but its ports are closed: cannot listen on port")

    node.ctl("drain", tool="rabbitmq-upgrade")
    eq(dial(env, "http", node).status, 503)


@case(node="own", **NEW)
def test_pings_do_not_extend_the_time_for_the_login(env):
    port = node_mod.free_port()
    node = env.suite.nodes.make("pings", plugins=("rabbitmq_web_stomp",), config=(
        f"stomp.listeners.tcp = none\nweb_stomp.tcp.port = {port}\nstomp.login_timeout = 1500\n")).start()
    env.undo(node.stop)
    client, pings = WebSocket(port), frame(PING, b"x" * 125) * 500
    env.undo(client.shut)
    client.sock.settimeout(0.05)
    unsent = b""

    def is_closed():
        """The client reads no pongs, so the node soon stops reading, and pings wait in the socket."""
        nonlocal unsent
        try:
            for _ in range(64):
                unsent = unsent or pings
                unsent = unsent[client.sock.send(unsent):]
        except TimeoutError:
            pass
        except ConnectionError:
            return True
        return False

    until(is_closed, "the end of the connection", timeout=40)
