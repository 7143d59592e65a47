"""Chains of login backends, the cache, and backends that answer later in every protocol."""

import http.client
import threading
import time

import amqp10_wire
import mqtt_wire
import stomp_wire
import stream_wire
import transports
from auth_server import WebService
from harness import await_log, case, closes_channel, closes_connection, eq, has, until, until_count
from issuer import HttpsIssuer
from test_amqp10_management import Management
from test_http import ask, get
from test_http_login import log_in
from timers import SHORT_OUTAGE_WAIT

NEW = dict(node="own", oracle=False, reason="the rules are those of RabbitMQ 4.2, or our own")
ANN = dict(user="ann", password="pw")


class Site:
    """A node and its HTTP backend. The backend accepts the password "pw", and refuses what is named in
    `denied`. It holds back all answers while `released` is not set."""

    def __init__(self, env, name, settings="auth_backends.1 = http\nauth_backends.2 = internal\n",
                 protocols=False, advanced=None, short_wait=False):
        settings += SHORT_OUTAGE_WAIT if short_wait else ""
        self.denied, self.tags, self.released = {"private"}, "management policymaker", threading.Event()
        self.released.set()
        plugins = ["rabbitmq_management", "rabbitmq_shovel"]
        if protocols:
            plugins += ["rabbitmq_web_mqtt", "rabbitmq_web_stomp", "rabbitmq_stream"]
            folder = env.suite.nodes.folder / f"{name}-certificates"
            settings += transports.listeners(folder, "mqtt", "stomp")
            settings += transports.listeners(folder, "stream", web=False)
        self.service = WebService(self._answer)
        self.node = env.node = env.suite.nodes.make(name, config=settings + self.service.auth_settings(),
                                                    plugins=plugins, advanced=advanced)
        for undo in (self.service.close, self.node.stop, self.released.set):
            env.undo(undo)
        self.env = env
        self.node.start()

    def _answer(self, request):
        self.released.wait()
        if request.path == "/user":
            return f"allow {self.tags}" if request.fields.get("password", "pw") == "pw" else "deny"
        return "deny" if self.denied & set(request.fields.values()) else "allow"

    def asked(self):
        """The paths that were requested since the last call."""
        asked, self.service.asked = self.service.asked, []
        return [request.path for request in asked]

    def client(self, wire, protocol, way="tcp", *more):
        made = wire.Client(transports.connect(self.node, protocol, way), *more)
        self.env.undo(made.shut)
        return made


def _amqp091(site):
    conn = site.env.conn(**ANN)
    ch = conn.channel()
    ch.declare("q", durable=True)
    ch.exchange("x", "topic")
    ch.bind("q", "x", "#")
    ch.xbind("x", "amq.fanout")
    conn.send_method(0, "connection.update-secret", new_secret=b"any", reason="test")
    conn.expect(0, "connection.update-secret-ok")
    ch = conn.channel()
    ch.call("tx.select")
    ch.publish("x", "first", b"0")
    conn.channel()
    ch.call("tx.commit")
    ch = conn.channel()
    ch.confirm()
    for number in range(1, 20):
        ch.publish("x", f"key{number % 7}", b"%d" % number)
    ch.wait_confirms()
    ch.consume("q", no_ack=True)
    eq([int(got.body) for got in ch.deliveries(20)], list(range(20)))
    for refused in (lambda ch: ch.declare("private"), lambda ch: (ch.publish("x", "private"), ch.sync())):
        with closes_channel(403, "ACCESS_REFUSED"):
            refused(conn.channel())
    eq([conn.channel().purge("q"), conn.channel().get("q")], [0, None])


def _amqp10(site):
    eq(amqp10_wire.connect(site.env).log_in("ann", "wrong"), 1)
    link = Management(site.env, **ANN)
    link.ask(201, "PUT", "/queues/ten", {"durable": True})
    link.ask(204, "POST", "/bindings", {"source": "amq.topic", "destination_queue": "ten",
                                        "binding_key": "ten.*", "arguments": {}})
    c = amqp10_wire.connect(site.env).start(**ANN)
    for address in ("/queues/ten", "/exchanges/amq.topic/ten.1"):
        eq(c.publish(c.sender(address), amqp10_wire.message(b"m")).kind, "accepted")
    addressed = amqp10_wire.message(b"m", properties={"to": "/exchanges/amq.topic/ten.2"})
    eq(c.publish(c.sender(None), addressed).kind, "accepted")
    handle = c.receiver("/queues/ten")
    eq([c.receive(handle).data for _ in range(3)], [b"m"] * 3)
    site.env.ch().declare("private")
    c.attach(True, "/queues/private", wait=False)
    eq(c.expect("end").error.condition, "amqp:unauthorized-access")


def _mqtt(site, way):
    def client(name, password="pw", reason=0, **more):
        made = site.client(mqtt_wire, "mqtt", way, 5, way == "ws")
        eq(made.connect(name + way, user="ann", password=password, **more).reason, reason)
        return made
    client("wrong", "wrong", 0x86)
    client("bad-will", reason=0x87, will={"topic": "private", "payload": b"gone"})
    site.asked()
    writer = client("writer", will={"topic": f"{way}/will", "payload": b"gone"})
    eq(site.service.asked[0].fields,
       {"username": "ann", "password": "pw", "vhost": "/", "client_id": "writer" + way})
    writer.publish(f"{way}/kept", retain=True)
    reader = client("reader", clean=False, props={"session_expiry": 60})
    eq(reader.subscribe({f"{way}/#": 1}), [1])
    eq(reader.message().topic, f"{way}/kept")
    for qos in (0, 1, 2):
        writer.publish(f"{way}/{qos}", qos=qos)
        eq(reader.message().topic, f"{way}/{qos}")
    writer.shut()
    eq(reader.message().topic, f"{way}/will")
    reader = client("reader", clean=False, props={"session_expiry": 60})
    client("writer").publish(f"{way}/resumed")
    until(lambda: reader.message().topic == f"{way}/resumed", "a message for the resumed session")
    reader.unsubscribe(f"{way}/#")
    eq(reader.subscribe({"private": 0}), [0x87])


def _stomp(site, way):
    c = site.client(stomp_wire, "stomp", way, way == "ws")
    c.connect(login="ann", passcode="pw")
    for number, place in enumerate((f"/queue/stomp-{way}", f"/topic/stomp-{way}")):
        c.call("SUBSCRIBE", {"id": number, "destination": place})
        c.call("SEND", {"destination": place}, b"m")
        eq(c.expect("MESSAGE").body, b"m")
    c.call("BEGIN", {"transaction": "t"})
    c.send("SEND", {"destination": "/topic/other", "transaction": "t"}, b"m")
    c.call("COMMIT", {"transaction": "t"})
    c.send("SEND", {"destination": "/topic/private"}, b"m")
    has(c.expect("ERROR")["message"], "access_refused")


def _stream(site):
    until(lambda: site.node.http("GET", "/api/health/checks/protocol-listener/stream")[0] == 200, "the port")
    c = site.client(stream_wire, "stream")
    eq([c.open("/", "ann", "pw"), c.create("s"), c.declare(0, "s"), c.authenticate("ann", "pw")], [1] * 4)
    c.publish(0, "ab")
    c.store_offset("reader", "s", 1)
    until(lambda: tuple(c.query(stream_wire.QUERY_OFFSET, "reader", "s")) == (1, 1), "the offset")
    eq(c.subscribe(0, "s"), 1)
    eq(len(c.chunk().bodies()), 2)
    eq(c.create("private"), 16)


@case(**NEW)
def test_every_protocol_waits_for_the_backend(env):
    site = Site(env, "later", protocols=True)
    _amqp091(site)
    _amqp10(site)
    for way in ("tcp", "ws"):
        _mqtt(site, way)
        _stomp(site, way)
    _stream(site)


@case(**NEW)
def test_the_http_api_and_shovels_wait_for_the_backend(env):
    site = Site(env, "laterhttp")

    def api(method, path, body=None):
        return env.http(method, "/api/" + path, body, **ANN)
    env.ctl("add_vhost", "private")
    eq(api("GET", "whoami")[1]["tags"], ["management", "policymaker"])
    eq([vhost["name"] for vhost in api("GET", "vhosts")[1]], ["/"])
    eq([vhost["name"] for vhost in api("GET", "rights")[1]["vhosts"]], ["/"])
    eq(api("GET", "rights/%2f?queue=private&queue=from")[1]["queue"], [[], ["configure", "write", "read"]])
    eq([api("PUT", f"queues/{path}", {})[0] for path in ("%2f/from", "%2f/private", "private/q")],
       [201, 401, 401])
    eq(api("POST", "bindings/%2f/e/amq.topic/q/from", {"routing_key": "k"})[0], 201)
    message = {"properties": {}, "routing_key": "k", "payload": "m", "payload_encoding": "string"}
    eq(api("POST", "exchanges/%2f/amq.topic/publish", message), (200, {"routed": True}))

    shovel = {"src-uri": "amqp://ann@", "src-queue": "from", "dest-uri": "amqp://ann:pw@", "dest-queue": "to"}
    env.ch().declare("to", durable=True)
    eq(api("PUT", "parameters/shovel/%2f/no", {"value": {**shovel, "dest-uri": "amqp:///private"}})[0], 400)
    eq(api("PUT", "parameters/shovel/%2f/move", {"value": shovel})[0], 201)
    until_count(env.ch(), "to", 1)
    taking = {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}
    eq([got["payload"] for got in api("POST", "queues/%2f/to/get", taking)[1]], ["m"])

    site.tags = "administrator"
    eq(api("PUT", "vhosts/new", {})[0], 201)
    cookie = log_in(site.node, "ann", "pw")[2].split(";")[0]
    eq(get(site.node, "/api/whoami", cookie=cookie, authorization="")["name"], "ann")
    forged = cookie[:-1] + ("1" if cookie.endswith("0") else "0")
    eq(ask(site.node, "GET", "/api/whoami", cookie=forged, authorization="")[0], 401)
    name, _, ended = log_in(site.node, "ann", "pw")[2].split(";")[0].partition("=")
    eq(ask(site.node, "DELETE", "/api/login", cookie=f"{name}={ended}", authorization="")[0], 204)
    for value in (ended, ended.upper()):
        eq(ask(site.node, "GET", "/api/whoami", cookie=f"{name}={value}", authorization="")[0], 401)
    eq(get(site.node, "/api/whoami", cookie=cookie, authorization="")["name"], "ann")
    site.service.answer = lambda _: "deny"
    eq(ask(site.node, "GET", "/api/whoami", cookie=cookie, authorization="")[0], 401)


@case(**NEW)
def test_a_backend_that_hangs_delays_only_its_own_clients(env):
    site = Site(env, "hangs", "auth_backends.1 = internal\nauth_backends.2 = http\n"
                              "auth_http.request_timeout = 600000\nhandshake_timeout = 2000\n")
    site.released.clear()
    waiting = env.wire()
    waiting.start()
    waiting.start_ok(**ANN)
    until(lambda: site.service.asked, "the request")
    served = env.ch()
    served.declare("served")
    served.conn.close()
    time.sleep(2.6)  # longer than the handshake may take
    site.released.set()
    waiting.expect(0, "connection.tune")
    waiting.shut()

    site.released.clear()
    site.asked()
    asking = http.client.HTTPConnection("127.0.0.1", site.node.http_port)
    env.undo(asking.close)
    asking.request("GET", "/api/whoami", headers={"authorization": "Basic YW5uOnB3"})
    waiting = env.wire()
    waiting.start()
    waiting.start_ok(**ANN)
    until(lambda: len(site.service.asked) == 2, "both requests")
    threading.Thread(target=waiting.wait_close, daemon=True).start()  # it answers connection.close
    env.ctl("stop_app")
    site.released.set()
    env.ctl("start_app")
    env.ch(**ANN).declare("served")


@case(**NEW)
def test_a_failure_goes_on_to_the_next_backend_and_is_logged_once(env):
    site = Site(env, "fails", short_wait=True)
    conn = env.conn(**ANN)
    working, site.service.answer = site.service.answer, lambda _: (500, "")
    for _ in range(3):
        env.conn()
        with closes_connection(541, "INTERNAL_ERROR - A login backend is unavailable"):
            env.conn(**ANN)
    with closes_connection(541, "INTERNAL_ERROR - configure access"):
        conn.channel().declare("q")
    site.service.answer = working
    env.conn(**ANN).channel().declare("q")
    await_log(site.node, "login refused")
    causes = [line.split("has failed: ")[1] for line in site.node.log_text().splitlines()
              if "the login backend http has failed: " in line]
    assert causes and len(set(causes)) == len(causes), causes


@case(**NEW)
def test_a_backend_that_is_down_is_not_reported_as_a_wrong_password(env):
    site = Site(env, "down", protocols=True, short_wait=True)
    until(lambda: site.node.http("GET", "/api/health/checks/protocol-listener/stream")[0] == 200, "the port")

    def answers():
        stomp, stream = site.client(stomp_wire, "stomp"), site.client(stream_wire, "stream")
        stomp.send("CONNECT", {"accept-version": "1.2", "login": "ann", "passcode": "pw"})
        stream.answer(stream_wire.PEER_PROPERTIES, stream_wire.pairs({}), stream_wire.Fields.pairs)
        stream.answer(stream_wire.SASL_HANDSHAKE, b"", lambda got: got.each(got.text))
        large = http.client.HTTPConnection("127.0.0.1", site.node.http_port, timeout=60)
        env.undo(large.close)
        large.request("POST", "/api/definitions", headers={
            "authorization": "Basic YW5uOnB3", "content-type": "application/json", "content-length": 5 << 20})
        return {"amqp10": amqp10_wire.connect(env).log_in("ann", "pw"),
                "mqtt": [site.client(mqtt_wire, "mqtt", "tcp", version).connect("c", **ANN).reason
                         for version in (4, 5)],
                "stomp": b"unavailable" in stomp.expect("ERROR").body,
                "stream": stream.authenticate("ann", "pw"),
                "http": [env.http("GET", "/api/whoami", **ANN)[0], log_in(site.node, "ann", "pw")[0],
                         large.getresponse().status],
                "ctl": env.ctl("authenticate_user", "ann", "pw", check=False).rc}

    site.service.answer = lambda _: "deny"
    eq(answers(), {"amqp10": 1, "mqtt": [4, 134], "stomp": False, "stream": 8, "http": [401] * 3, "ctl": 65})
    site.service.answer = lambda _: (500, "")
    eq(answers(), {"amqp10": 4, "mqtt": [3, 136], "stomp": True, "stream": 15, "http": [503] * 3, "ctl": 69})


@case(**NEW)
def test_the_backend_is_asked_again_before_a_will_is_published(env):
    site = Site(env, "wills", protocols=True)
    watcher, revoked, allowed = (site.client(mqtt_wire, "mqtt") for _ in range(3))
    watcher.connect("watcher", **ANN)
    watcher.subscribe({"wills/#": 0})
    for client, name in ((revoked, "revoked"), (allowed, "allowed")):
        eq(client.connect(name, will={"topic": f"wills/{name}", "payload": "gone"}, **ANN).reason, 0)
    site.denied.add("wills.revoked")
    revoked.shut()
    await_log(site.node, "the will of MQTT client 'revoked'")
    for number in range(1030):  # more grants than a connection remembers
        allowed.publish(f"other/{number}", qos=0)
        if number % 20 == 0:  # Each topic costs a request to the backend; one timeout cannot cover all.
            allowed.ping()
    allowed.ping()
    site.service.answer = lambda _: (500, "")  # A failure does not revoke an earlier grant.
    allowed.shut()
    eq(watcher.message().topic, "wills/allowed")


@case(**NEW, table={
    "conf": ("auth_backends.1.authn = http\nauth_backends.1.authz = internal\n"
             "auth_backends.2 = internal_loopback\nhttp_dispatch.auth_backends.1 = internal\n", None),
    "advanced": ("", """[
        {rabbit, [{auth_backends, [rabbit_auth_backend_cache, rabbit_auth_backend_internal]}]},
        {rabbitmq_web_dispatch, [{auth_backends, [rabbit_auth_backend_internal]}]},
        {rabbitmq_auth_backend_cache,
         [{cached_backend, {rabbit_auth_backend_http, rabbit_auth_backend_internal}}, {cache_ttl, 0}]}].""")})
def test_halves_and_a_chain_for_the_http_api(env, chosen):
    site = Site(env, "halves" + ("conf" if chosen[0] else "terms"), chosen[0], advanced=chosen[1])
    with closes_connection(403, "ACCESS_REFUSED"):
        env.conn(**ANN)
    user = env.user("^own$", tags=("management",), password="internal")
    site.asked()
    conn = env.conn(user=user, password="pw")
    conn.channel().declare("own")
    with closes_channel(403, "ACCESS_REFUSED"):
        conn.channel().declare("other")
    for password, status in (("pw", 401), ("internal", 200)):
        eq(env.http("GET", "/api/whoami", user=user, password=password)[0], status)
    eq(site.asked(), ["/user"])


@case(**NEW)
def test_a_new_token_waits_for_its_key_in_each_protocol(env):
    issuer, released = HttpsIssuer(env.suite.nodes.folder), threading.Event()
    folder = env.suite.nodes.folder / "renews-certificates"
    config = issuer.config() + transports.listeners(folder, "stream", web=False)
    node = env.node = env.suite.nodes.make("renews", config=config,
                                           plugins=("rabbitmq_management", "rabbitmq_stream")).start()
    for undo in (issuer.close, node.stop, released.set):
        env.undo(undo)
    until(lambda: env.http("GET", "/api/health/checks/protocol-listener/stream")[0] == 200, "the port")
    weak, strong = issuer.token("mq.read:*/*"), issuer.token(key="other", kid="new")
    ch, link = env.ch(password=weak), Management(env, user="", password=weak)
    stream = stream_wire.Client(transports.connect(node, "stream", "tcp"))
    env.undo(stream.shut)
    eq(stream.open("/", "", weak), 1)
    env.ctl("set_vm_memory_high_watermark", "0")  # an alarm holds up publishers only

    issuer.published["new"], fetched = "other", issuer.fetches()
    issuer.fault = lambda request: released.wait() and issuer.answer(request)
    ch.conn.send_method(0, "connection.update-secret", new_secret=strong.encode(), reason="test")
    ch.send("queue.declare", queue="needs-the-new-token")
    link.send("PUT", "/auth/tokens", strong.encode())
    until(lambda: issuer.fetches() > fetched, "the request for the keys")
    threading.Timer(0.2, released.set).start()
    eq([stream.authenticate("", strong), stream.create("s")], [1, 1])
    ch.conn.expect(0, "connection.update-secret-ok")
    ch.wait("queue.declare-ok")
    eq(link.client.receive(link.back).properties.subject, "204")
    link.ask(204, "DELETE", "/exchanges/none")


@case(**NEW)
def test_the_cache_answers_for_later_connections(env):
    site = Site(env, "cached", "auth_backends.1 = internal\nauth_backends.2 = cache\n"
                               "auth_cache.cached_backend = http\nauth_cache.cache_ttl = 3600000\n")
    for expected in (["/user", "/vhost", "/resource"], []):
        env.ch(**ANN).declare("q")
        eq(site.asked(), expected)
    for _ in range(2):
        with closes_connection(403, "ACCESS_REFUSED"):
            env.conn(user="ann", password="other")
        eq(site.asked(), ["/user"])
    site.denied.add("q")
    env.ctl("clear_auth_backend_cache")
    with closes_channel(403, "ACCESS_REFUSED"):
        env.ch(**ANN).declare("q")


@case(**NEW)
def test_a_grant_outlasts_a_new_channel_while_the_backend_fails(env):
    site = Site(env, "outage", short_wait=True)
    conn, other = env.conn(**ANN), env.conn(**ANN)
    ch = conn.channel()
    for name in ("kept", "revoked"):
        ch.declare(name)
    site.denied.add("revoked")
    with closes_channel(403, "ACCESS_REFUSED"):
        conn.channel().declare("revoked")
    site.service.answer = lambda _: (500, "")
    conn.channel()
    ch.declare("kept")
    for client, name in ((conn, "revoked"), (other, "never-granted")):
        with closes_connection(541, "INTERNAL_ERROR - configure access"):
            client.channel().declare(name)


@case(**NEW)
def test_a_failing_backend_closes_amqp10_and_mqtt_connections_as_unavailable(env):
    site = Site(env, "passing", protocols=True, short_wait=True)
    publisher = amqp10_wire.connect(env).start(**ANN)
    handle = publisher.sender("/exchanges/amq.topic/key")
    filters = {name: site.client(mqtt_wire, "mqtt") for name in ("news", "$share/readers/news")}
    for number, subscriber in enumerate(filters.values()):
        eq(subscriber.connect(f"reader{number}", **ANN).reason, 0)
    site.service.answer = lambda _: (500, "")
    publisher.transfer(handle, amqp10_wire.message(b"m"))
    eq(publisher.expect("close").error.condition, "amqp:connection:forced")
    for name, subscriber in filters.items():
        subscriber.write(subscriber.subscribe_packet({name: 1}))
        eq(subscriber.expect(mqtt_wire.DISCONNECT).reason, 136)


@case(**NEW)
def test_only_lists_ask_about_all_vhosts_and_several_at_once(env):
    site = Site(env, "manyvhosts")
    names = [f"v{number:02}" for number in range(40)]
    definitions = {"vhosts": [{"name": name} for name in names + ["private"]]}
    assert env.http("POST", "/api/definitions", definitions)[0] < 300
    site.asked()
    eq(env.http("GET", "/api/whoami", **ANN)[0], 200)
    eq(site.asked(), ["/user"])

    working, pair = site.service.answer, threading.Barrier(2)

    def in_pairs(request):
        if request.fields.get("vhost") in names[-2:]:
            pair.wait(60)  # these two are answered only if both questions are open at once
        return working(request)
    site.service.answer = in_pairs
    env.undo(pair.abort)
    eq(sorted(vhost["name"] for vhost in env.http("GET", "/api/vhosts", **ANN)[1]), ["/"] + names)
    eq(site.asked().count("/vhost"), len(names) + 2)


@case(**NEW)
def test_a_new_token_replaces_the_tags_beside_a_remote_backend(env):
    issuer = HttpsIssuer(env.suite.nodes.folder)
    env.undo(issuer.close)
    site = Site(env, "newtags", "auth_backends.1.authn = oauth2\nauth_backends.1.authz = http\n"
                                "auth_backends.2 = internal\nauth_oauth2.resource_server_id = mq\n"
                                + issuer.provider("auth_oauth2"))
    site.service.answer = lambda _: "allow"
    conn = env.conn(password=issuer.token("mq.tag:impersonator"))
    ch = conn.channel()
    ch.publish("", "nowhere", props={"user_id": "another"})
    ch.sync()
    conn.send_method(0, "connection.update-secret", new_secret=issuer.token().encode(), reason="test")
    conn.expect(0, "connection.update-secret-ok")
    ch.declare("q")
    with closes_channel(406, "PRECONDITION_FAILED"):
        ch.publish("", "nowhere", props={"user_id": "another"})
        ch.sync()
