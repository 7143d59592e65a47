"""STOMP with raw frames on one side and AMQP on the other. Most rules are checked over WebSocket too."""

import socket

import node as nodes
import transports
from harness import case, count, drain, eq, has, match, until, until_count, untyped
from stomp_wire import Client, encode
from test_tls import _certificates, _context

WHY = "the rules are those of RabbitMQ 4.2"
FRAME_MAX = 300_000  # of the group's node
SUBSCRIPTION_QUEUE = r"^stomp-subscription-[\w-]{22}$"


def rule(table=None, web=True):
    """Registers a test for each transport. Its second argument makes clients.

    Without --long it runs over TCP, and with `web` also over WebSocket.
    """
    cases, long_cases = transports.each_way(table, web)

    def register(function):
        def test(env, chosen):
            way, argument = chosen
            function(env, lambda: raw(env, way), *([argument] if table else []))
        test.__name__, test.__doc__ = function.__name__, function.__doc__
        return case("stomp", oracle=False, reason=WHY, table=cases, long=long_cases)(test)
    return register


def raw(env, way="tcp", node=None, certificate=None):
    client = Client(transports.connect(node or env.node, "stomp", way, certificate), way in transports.WEB)
    env.undo(client.shut)
    return client


def queues(env, vhost):
    return env.rows("list_queues", "name", "durable", "auto_delete", "exclusive", "arguments", vhost=vhost)


def filled(env, *bodies):
    """A durable queue with these messages, and a channel."""
    ch, queue = env.ch(), env.name()
    ch.declare(queue, durable=True)
    for body in bodies:
        ch.publish("", queue, body.encode())
    until_count(ch, queue, len(bodies))
    return ch, queue


def left_after(client, ch, queue):
    """The bodies in the queue once the client has left."""
    client.call("DISCONNECT")
    return [m.body.decode() for m in drain(ch, queue)]


@rule({"none": (None, "1.0"), "old": ("1.0,1.1", "1.1"), "future": ("1.2,1.0,2.0", "1.2")})
def test_stomp_negotiates_its_version(env, new, versions):
    client = new()
    client.send("STOMP", {"accept-version": versions[0]} if versions[0] else {})
    frame = client.expect("CONNECTED")
    eq((frame["version"], frame["heart-beat"]), (versions[1], "0,0"))
    match(frame["server"], r"^RabbitMQ/\d")
    match(frame["session"], r"^session-[\w-]{22}$")
    client.call("DISCONNECT")
    client.expect_close()


@rule(web=False)
def test_stomp_heart_beats_are_negotiated_and_sent(env, new):
    client = new()
    client.send("CONNECT", {"accept-version": "1.2", "heart-beat": "500,2500"})
    eq(client.expect("CONNECTED")["heart-beat"], "2000,1000")
    client.expect_close()  # because it is silent
    assert client.beats > 0, "the server sent no heart-beat"


@rule()
def test_a_refused_connect_may_be_repeated(env, new):
    client, vhost = new(), env.vhost()
    client.send("SEND", {"destination": "/queue/q"})
    client.error("Illegal command")
    client.send("CONNECT", {"accept-version": "2.0"})
    client.error("Version mismatch")
    client.send("CONNECT", {"login": "guest", "passcode": "wrong"})
    has(client.error("Bad CONNECT").body.decode(), "Access refused for user 'guest'")
    client.send("CONNECT", {"host": "nowhere"})
    has(client.error("Bad CONNECT").body.decode(), "Virtual host 'nowhere' access denied")
    client.connect(host=vhost).call("SEND", {"destination": "here"})
    eq(count(env.ch(vhost=vhost), "here"), 1)


@rule(web=False)
def test_a_user_needs_its_password_and_its_permissions(env, new):
    user, client = env.user(write="^$"), new()
    for attempt in range(3):
        client.send("CONNECT", {"login": user})
        client.error("Bad CONNECT", closes=attempt == 2)
    client = new().connect(login=user, passcode="pw")
    client.send("SEND", {"destination": "/topic/a"})
    has(client.error("access_refused", closes=True).body.decode(), "ACCESS_REFUSED")


@rule()
def test_stomp_queue_destinations_map_to_queues(env, new):
    client, ch, name = new().connect(), env.ch(), env.name()
    client.call("SEND", {"destination": f"/queue/{name}%2Fx"}, "one")
    client.call("SEND", {"destination": f"{name}%2Fx"}, "two")
    eq(ch.declare(f"{name}/x", durable=True).message_count, 2)
    client.call("SEND", {"destination": f"/amq/queue/{name}"}, "dropped")
    client.call("SUBSCRIBE", {"destination": f"/amq/queue/{name}%2Fx", "id": "s"})
    eq([(m.body, m["destination"]) for m in (client.read(), client.read())],
       [(body, f"/queue/{name}%2Fx") for body in (b"one", b"two")])
    client.send("SUBSCRIBE", {"destination": f"/amq/queue/{name}", "id": "t"})
    has(client.error("not_found", closes=True).body.decode(), f"NOT_FOUND - no queue '{name}' in vhost '/'")


@rule()
def test_stomp_destinations_reach_topics_and_exchanges(env, new):
    vhost = env.vhost()
    client = new().connect(host=vhost)
    client.call("SUBSCRIBE", {"destination": "/topic/a.*", "id": "s"})
    client.call("SUBSCRIBE", {"destination": "/exchange/amq.fanout", "id": "t", "x-queue-name": "named"})
    named, own = sorted(queues(env, vhost), key=lambda row: row["name"])
    match(own["name"], SUBSCRIPTION_QUEUE)
    eq([(q["durable"], q["auto_delete"], q["exclusive"]) for q in (own, named)],
       [(False, True, True), (False, True, False)])
    eq(sorted(row["consumer_tag"] for row in env.rows("list_consumers", vhost=vhost)), ["T_s", "T_t"])
    for destination, wanted in (("/topic/a.b%2Fc", "s"), ("/exchange/amq.fanout", "t"),
                                ("/exchange/amq.fanout/k", "t")):
        client.call("SEND", {"destination": "/topic/b.unheard"})
        client.call("SEND", {"destination": destination})
        message = client.expect("MESSAGE")
        eq((message["subscription"], message["destination"]), (wanted, destination))
    client.call("UNSUBSCRIBE", {"id": "t"})
    client.call("DISCONNECT")
    eq(queues(env, vhost), [])


@rule()
def test_a_durable_subscription_outlives_its_connection(env, new):
    vhost = env.vhost()
    durable = {"destination": "/topic/news", "id": "reader", "durable": "true", "auto-delete": "false"}
    client = new().connect(host=vhost)
    client.call("SUBSCRIBE", durable)
    client.call("DISCONNECT")
    client = new().connect(host=vhost)
    client.call("SEND", {"destination": "/topic/news"}, "missed")
    client.call("SUBSCRIBE", durable)
    eq(client.expect("MESSAGE").body, b"missed")
    (queue,) = queues(env, vhost)
    eq(queue["name"], "stomp-subscription-4nVvzVGvGXmuH5JXuuSbkA", "the name that RabbitMQ 4.2.5 chooses")
    client.call("UNSUBSCRIBE", durable)
    eq(queues(env, vhost), [])


@rule(web=False)
def test_headers_of_queues_and_consumers(env, new):
    client, ch, name = new().connect(), env.ch(), env.name()
    arguments = {"x-message-ttl": 600000, "x-expires": 900000, "x-max-length": 5, "x-max-length-bytes": 999,
                 "x-max-priority": 3, "x-dead-letter-exchange": "dlx", "x-dead-letter-routing-key": "k"}
    client.call("SUBSCRIBE", {"destination": name, "id": "s", "ack": "client", "prefetch-count": 1,
                              "x-priority": 7, "auto-delete": "true", **arguments})
    shown = env.http("GET", f"/api/queues/%2F/{name}")[1]
    eq((shown["arguments"], shown["durable"], shown["auto_delete"]), (arguments, True, True))
    (consumer,) = shown["consumer_details"]
    eq((consumer["prefetch_count"], consumer["arguments"]), (1, {"x-priority": 7}))
    for body in "ab":
        client.call("SEND", {"destination": name}, body)  # does not declare the queue again
    until_count(ch, name, 1)


@rule(web=False)
def test_a_stomp_client_reads_a_stream_from_an_offset(env, new):
    client = new().connect()
    stream = {"destination": env.name(), "x-queue-type": "stream", "x-max-age": "1D"}
    for body in "abc":
        client.call("SEND", {**stream, "x-stream-filter-value": body}, body)
    reader = {**stream, "ack": "client", "prefetch-count": 9}
    client.call("SUBSCRIBE", {**reader, "id": "s", "x-stream-offset": "offset=1"})
    eq([(m.body, m["x-stream-offset"]) for m in (client.read(), client.read())], [(b"b", "1"), (b"c", "2")])
    client.call("SUBSCRIBE", {**reader, "id": "t", "x-stream-offset": "first", "x-stream-filter": "c,z"})
    while (message := client.expect("MESSAGE")).body != b"c":
        eq(message["subscription"], "t")


@rule()
def test_stomp_replies_arrive_through_temporary_queues(env, new):
    ch, queue = filled(env)
    asker, replier = new().connect(), new().connect()
    request = {"destination": queue, "reply-to": "/temp-queue/foo"}
    asker.call("SEND", request)
    name = ch.get(queue, no_ack=True).props["reply_to"]
    match(name, r"^amq\.gen-")
    ch.publish("", name, b"from AMQP")
    reply = asker.expect("MESSAGE")
    eq((reply["subscription"], reply.body), ("/temp-queue/foo", b"from AMQP"))
    replier.call("SUBSCRIBE", {"destination": queue, "id": "s"})
    asker.call("SEND", request)
    eq(replier.expect("MESSAGE")["reply-to"], f"/reply-queue/{name}")
    replier.call("SEND", {"destination": f"/reply-queue/{name}"}, "from STOMP")
    eq(asker.expect("MESSAGE").body, b"from STOMP")


PROPERTIES = {"content_type": "a/b", "content_encoding": "gzip", "delivery_mode": 2, "priority": 4,
              "correlation_id": "c", "expiration": "600000", "message_id": "m", "timestamp": 17, "type": "t",
              "user_id": "guest", "app_id": "app"}
AS_HEADERS = {"content-type": "a/b", "content-encoding": "gzip", "persistent": "true", "priority": "4",
              "correlation-id": "c", "expiration": "600000", "amqp-message-id": "m", "timestamp": "17",
              "type": "t", "user-id": "guest", "app-id": "app"}


@rule()
def test_headers_become_properties(env, new):
    ch, queue = filled(env)
    new().connect().call("SEND", {"destination": queue, **AS_HEADERS, "own": "5"})
    props = untyped(ch.get(queue, no_ack=True).props)
    eq(props, {**PROPERTIES, "headers": {"own": "5", "receipt": "r1"}})


@rule({"1.2": ("1.2", "\r\n", r"a\cb\n\r\\", "a:b\n\r\\"), "1.1": ("1.1", "\n", "a\\cb\\n\r", "a:b\n\r"),
       "1.0": ("1.0", "\n", r"C:\temp", r"C:\temp")}, web=False)
def test_escapes_and_line_ends(env, new, form):
    version, end, written, meant = form
    ch, queue = filled(env)
    client = new().connect(version)
    frame = end.join(["SEND", f"destination:{queue}", f"h:{written}", "h:second", "content-length:3", "",
                      "a\0b\0", ""]).encode()
    client.write(frame)
    for byte in frame:
        client.write(bytes([byte]))
    until_count(ch, queue, 2)
    message = ch.get(queue, no_ack=True)
    eq((untyped(message.props)["headers"], message.body), ({"h": meant}, b"a\0b"))
    client.call("SUBSCRIBE", {"destination": queue, "id": "s"})
    message = client.expect("MESSAGE")
    eq((message["h"], message.body), (written, b"a\0b"))


@rule()
def test_stomp_message_frames_carry_the_properties(env, new):
    ch, queue = filled(env)
    client, body = new().connect(), bytes(range(256)) * 800
    headers = {"text": "x", "number": -5, "flag": True, "table": {"a": 1}, "list": [1], "void": None,
               "content-length": "1", "destination": "/forged"}
    ch.publish("", queue, body, {**PROPERTIES, "headers": headers})
    client.call("SUBSCRIBE", {"destination": queue, "id": "s", "ack": "client"})
    message, name = client.expect("MESSAGE"), f"T_s@@{client.session}@@1"
    wanted = {"subscription": "s", "destination": f"/queue/{queue}", "message-id": name, "ack": name,
              "redelivered": "false", "text": "x", "number": "-5", **AS_HEADERS, "content-length": len(body)}
    eq(sorted(message.lines), sorted(f"{key}:{value}" for key, value in wanted.items()))
    eq(message.body, body)


@rule({"auto": ("1.2", "auto", None, []), "client": ("1.2", "client", "id", ["c"]),
       "individual": ("1.2", "client-individual", "id", ["a", "c"]),
       "1.0": ("1.0", "client", "message-id", ["c"])}, web=False)
def test_acknowledging_the_second_of_three(env, new, form):
    version, mode, header, left = form
    (ch, queue), (_, other) = filled(env, "a", "b", "c"), filled(env, "other")
    client = new().connect(version)
    client.call("SUBSCRIBE", {"destination": other, "id": "earlier", "ack": "client"})
    client.expect("MESSAGE")
    client.call("SUBSCRIBE", {"destination": queue, "ack": mode,
                              **({} if version == "1.0" else {"id": "s"})})
    messages = [client.expect("MESSAGE") for _ in "abc"]
    if header:
        client.call("ACK", {header: messages[1]["message-id"]})
    eq(left_after(client, ch, queue), left)
    eq(count(ch, other), 1, "the message of the other subscription")


@rule()
def test_a_stomp_nack_requeues_or_drops_a_message(env, new):
    ch, queue = filled(env, "a")
    client = new().connect()
    client.call("SUBSCRIBE", {"destination": queue, "id": "s", "ack": "client-individual"})
    client.call("NACK", {"id": client.expect("MESSAGE")["ack"]})
    again = client.expect("MESSAGE")
    eq(again["redelivered"], "true")
    client.call("NACK", {"id": again["ack"], "requeue": "false"})
    eq(left_after(client, ch, queue), [])


@rule()
def test_a_stomp_transaction_takes_effect_only_on_commit(env, new):
    ch, queue = filled(env, "a", "b")
    client, target = new().connect(), env.name()
    client.call("SUBSCRIBE", {"destination": queue, "id": "s", "ack": "client-individual"})
    for name in ("kept", "aborted"):
        client.call("BEGIN", {"transaction": name})
        client.send("SEND", {"destination": target, "transaction": name, "receipt": name}, name)
        client.call("ACK", {"id": client.expect("MESSAGE")["ack"], "transaction": name})
    client.call("ABORT", {"transaction": "aborted"})
    client.send("COMMIT", {"transaction": "kept", "receipt": "commit"})
    eq([client.expect("RECEIPT")["receipt-id"] for _ in range(2)], ["kept", "commit"])
    eq(left_after(client, ch, queue), ["b"])
    eq([m.body for m in drain(ch, target)], [b"kept"])


@rule(web=False)
def test_a_stomp_commit_is_refused_after_the_permission_was_revoked(env, new):
    (ch, queue), user = filled(env), env.user()
    client = new().connect(login=user, passcode="pw")
    client.call("BEGIN", {"transaction": "t"})
    client.send("SEND", {"destination": f"/amq/queue/{queue}", "transaction": "t"}, "late")
    client.call("BEGIN", {"transaction": "after the SEND"})
    env.allow(user, write="^$")
    client.send("COMMIT", {"transaction": "t", "receipt": "commit"})
    client.expect("ERROR")
    eq(count(ch, queue), 0)


@rule(web=False)
def test_a_commit_with_a_bad_frame_gets_no_receipt(env, new):
    client = new().connect()
    client.call("BEGIN", {"transaction": "t"})
    client.send("SEND", {"destination": "/nowhere/a", "transaction": "t"})
    client.send("COMMIT", {"transaction": "t", "receipt": "commit"})
    client.error("Unknown destination", closes=True)


@rule()
def test_a_flood_of_errors_is_answered_in_full(env, new):
    client = new()
    for message, frames in (("Illegal command", 500), ("Bad command", 2500)):
        client.write(b"A\n\n\0" * frames)
        for _ in range(frames):
            client.error(message)
        if message == "Illegal command":
            client.connect()


@rule(web=False)
def test_a_transaction_larger_than_one_turn(env, new):
    client, name = new().connect(), env.name()
    client.call("BEGIN", {"transaction": "t"})
    client.write(encode("SEND", {"destination": name, "transaction": "t"}, b"x" * 250_000) * 40)
    client.call("COMMIT", {"transaction": "t"})
    eq(count(env.ch(), name), 40)


@rule()
def test_the_receipt_of_disconnect_covers_earlier_messages(env, new):
    client, name = new().connect(), env.name()
    client.write(encode("SEND", {"destination": name, "persistent": "true"}, "m") * 500)
    client.call("DISCONNECT")
    client.expect_close()
    eq(count(env.ch(), name), 500)


@rule(web=False)
def test_an_alarm_holds_publishers_but_not_subscribers(env, new):
    ch, queue = filled(env, "before")
    sender, reader = new().connect(), new().connect()
    env.undo(lambda: env.ctl("set_vm_memory_high_watermark", "0.4"))
    env.ctl("set_vm_memory_high_watermark", "0")
    until(lambda: {"state": "blocking"} in env.rows("list_connections", "state"), "the alarm")
    sender.send("SEND", {"destination": queue, "receipt": "held"}, "during")
    until(lambda: {"state": "blocked"} in env.rows("list_connections", "state"), "a blocked client")
    eq(count(ch, queue), 1)
    reader.call("SUBSCRIBE", {"destination": queue, "id": "s"})
    eq(reader.expect("MESSAGE").body, b"before")
    env.ctl("set_vm_memory_high_watermark", "0.4")
    sender.expect("RECEIPT")
    eq(reader.expect("MESSAGE").body, b"during")


@rule()
def test_errors_that_keep_the_connection(env, new):
    client = new().connect()
    for message, command, headers in (
            ("Bad command", "DANCE", {}), ("Bad command", "CONNECT", {}), ("Missing destination", "SEND", {}),
            ("Unknown destination", "SEND", {"destination": "/nowhere/a"}),
            ("Invalid destination", "SEND", {"destination": "/queue/a/b"}),
            ("Invalid destination", "SEND", {"destination": "/queue/"}),
            ("Invalid destination", "SEND", {"destination": "/topic/" + "k" * 256}),
            ("Invalid destination", "SUBSCRIBE", {"destination": "/temp-queue/a", "id": "s"}),
            ("Missing header", "ACK", {}), ("Invalid header", "ACK", {"id": "T_s@@session-other@@1"}),
            ("Invalid header", "SEND", {"destination": "/topic/a", "message-id": "m"}),
            ("Invalid header", "SEND", {"destination": "/topic/a", "priority": "high"}),
            ("Invalid header", "SEND", {"destination": "/topic/a", "type": "t" * 256}),
            ("Invalid header", "SUBSCRIBE", {"destination": "/topic/a", "x-expires": "soon"}),
            ("Invalid header", "SUBSCRIBE", {"destination": "/topic/a", "ack": "never"}),
            ("Missing Header", "SUBSCRIBE", {"destination": "/topic/a", "durable": "true"}),
            ("Bad transaction", "COMMIT", {"transaction": "t"}),
            ("Bad transaction", "SEND", {"destination": "/topic/a", "transaction": "t"}),
            ("No subscription found", "UNSUBSCRIBE", {"id": "s"})):
        client.send(command, {**headers, "receipt": "mine"})
        error = client.error(message)
        eq((error["content-type"], error["version"], error["receipt-id"]),
           ("text/plain", "1.0,1.1,1.2", "mine"))
        assert error.body.strip(), error
    ch, queue = filled(env)
    client.call("SUBSCRIBE", {"destination": queue, "id": "s"})
    ch.delete(queue)
    eq(client.error("Server cancelled subscription")["subscription"], "s")
    client.call("SUBSCRIBE", {"destination": queue, "id": "s"})


@rule()
def test_fatal_stomp_errors_close_the_connection(env, new):
    ch, queue = filled(env, "a")
    client = new().connect()
    client.call("SUBSCRIBE", {"destination": queue, "id": "s", "ack": "client"})
    ack = {"id": client.expect("MESSAGE")["ack"]}
    client.call("ACK", ack)
    client.send("ACK", ack)
    has(client.error("precondition_failed", closes=True).body.decode(), "unknown delivery tag 1")
    client = new().connect()
    client.call("SUBSCRIBE", {"destination": queue, "id": "s"})
    client.send("SUBSCRIBE", {"destination": "/topic/a", "id": "s"})
    client.error("Duplicated subscription identifier", closes=True)
    for command in ("SEND", "SUBSCRIBE"):
        client = new().connect()
        client.send(command, {"destination": "/exchange/missing/k"})
        has(client.error("not_found", closes=True).body.decode(), "no exchange 'missing'")


SEND = b"SEND\ndestination:/topic/a\n"


@rule({"escape": (SEND + b"h:\\t\n\n\0", "Malformed frame"),
       "no colon": (SEND + b"h\n\n\0", "Malformed frame"),
       "negative length": (SEND + b"content-length:-1\n\n\0", "Malformed frame"),
       "short length": (SEND + b"content-length:1\n\nab\0", "Malformed frame"),
       "announced size": (SEND + b"content-length:9223372036854775808\n\n", "Frame too large"),
       "body": (SEND + b"\n" + b"x" * (FRAME_MAX - len(SEND)), "Frame too large"),
       "header": (SEND + b"h:" + b"x" * FRAME_MAX, "Frame too large"),
       "header of an ACK": (b"ACK\nid:" + b"x" * 65_536, "Frame too large"),
       "headers": (SEND + b"h:1\n" * 256, "Frame too large"),
       "open transactions": (b"".join(encode("BEGIN", {"transaction": n}) for n in range(129)),
                             "Too many transactions")}, web=False)
def test_bad_input_is_answered_and_closes(env, new, bad):
    client = new().connect()
    client.write(encode("SEND", {"destination": env.name(), "receipt": "earlier"}) + bad[0])
    eq(client.expect("RECEIPT")["receipt-id"], "earlier")
    client.error(bad[1], closes=True)


@rule(table={"64 KiB": 65_536, "nearly a frame": FRAME_MAX - 100}, web=False)
def test_a_long_header_reaches_the_subscriber(env, new, size):
    client, queue, lines = new().connect(), env.name(), ["before", "x" * size, "y" * size, "after"]
    for line in lines:
        client.send("SEND", {"destination": queue, "line": line, "receipt": "r"}, b"body")
        client.expect("RECEIPT")
    client.send("SUBSCRIBE", {"destination": queue, "id": "1"})
    eq([client.expect("MESSAGE")["line"] == line for line in lines], [True] * 4)


@rule()
def test_a_message_that_a_queue_refuses(env, new):
    client = new().connect()
    full = {"destination": env.name(), "x-max-length": 1, "x-overflow": "reject-publish"}
    client.write(encode("SEND", {**full, "receipt": "taken"})
                 + encode("SEND", {**full, "receipt": "refused"}))
    eq(client.expect("RECEIPT")["receipt-id"], "taken")
    eq(client.error("Message refused", closes=True)["receipt-id"], "refused")


@rule()
def test_listings_and_closing_by_an_operator(env, new):
    vhost = env.vhost()
    client = new().connect(host=vhost)
    (shown,) = env.http("GET", f"/api/vhosts/{vhost}/connections")[1]
    eq((shown["protocol"], shown["channels"]), ("Web " * client.web + "STOMP 1.2", 1))
    if not client.web:
        has(env.ctl("list_stomp_connections").out, f"{client.session}\t{shown['name']}")
    env.ctl("close_all_connections", "-p", vhost, "enough")
    has(client.error("connection_forced", closes=True).body.decode(), "enough")


@rule()
def test_frames_of_the_spring_relay(env, new):
    vhost = env.vhost()
    system, user = new(), new()
    for client in (system, user):
        client.write(b"CONNECT\naccept-version:1.1,1.2\nlogin:guest\npasscode:guest\nheart-beat:10000,10000\n"
                     + f"host:{vhost}\n\n\0".encode())
        eq(client.expect("CONNECTED")["heart-beat"], "10000,10000")
    own = {"destination": "/queue/errors-user4fzq1", "auto-delete": "true"}
    user.call("SUBSCRIBE", {"id": "sub-0", **own})
    system.write(b"\n")
    system.send("SEND", {**own, "content-type": "application/json", "content-length": 2}, "{}")
    eq(user.expect("MESSAGE").body, b"{}")
    user.call("DISCONNECT")
    until(lambda: not queues(env, vhost), "the deletion of the user's queue")


@case("own", oracle=False, reason=WHY, table={way: way for way in transports.KEYS}, long={"ws", "tls", "wss"})
def test_settings_of_sessions(env, way):
    name = env.name("n")
    config = ("stomp.implicit_connect = true\n"
              "stomp.hide_server_info = true\nstomp.default_topic_exchange = amq.direct\n"
              "stomp.default_nack_requeue = false\nstomp.login_timeout = 1500\n")
    own = env.suite.nodes.make(
        name, config=lambda folder: transports.listeners(folder / name, "stomp") + config,
        plugins=("rabbitmq_stomp", "rabbitmq_web_stomp")).start()
    env.undo(own.stop)
    silent, client = raw(env, way, own), raw(env, way, own)
    client.call("SUBSCRIBE", {"destination": "/topic/k", "ack": "client"})
    for body in (b"rejected", b"next"):
        client.call("SEND", {"destination": "/exchange/amq.direct/k"}, body)
        message = client.expect("MESSAGE")
        eq((message["destination"], message.body), ("/topic/k", body))
        client.call("NACK", {"message-id": message["message-id"]})
    client = raw(env, way, own)
    client.send("CONNECT")
    assert "server" not in client.expect("CONNECTED").headers
    silent.expect_close()


@case("own", oracle=False, reason=WHY)
def test_tls_large_bodies_and_mqtt_user_properties(env):
    own = env.suite.nodes.make(env.name("n"), plugins=("rabbitmq_stomp", "rabbitmq_mqtt"))
    port, mqtt_port = nodes.free_port(), nodes.free_port()
    _certificates(own.folder)
    own.config_path.write_text(
        f"stomp.listeners.tcp.1 = {nodes.free_port()}\nstomp.listeners.ssl.1 = {port}\n"
        f"mqtt.listeners.tcp.1 = {mqtt_port}\nstomp.ssl_cert_login = true\n"
        "ssl_cert_login_from = common_name\nssl_options.verify = verify_peer\n"
        f"ssl_options.cacertfile = {own.folder}/ca.pem\nssl_options.certfile = {own.folder}/server.pem\n"
        f"ssl_options.keyfile = {own.folder}/server.key\n")
    env.undo(own.start().stop)
    own.ctl("add_user", "client", "unused")
    own.ctl("set_permissions", "client", ".*", ".*", ".*")
    client = Client(_context(own.folder, True).wrap_socket(socket.create_connection(("127.0.0.1", port)),
                                                           server_hostname="localhost"))
    env.undo(client.shut)
    client.connect().call("SUBSCRIBE", {"destination": "/topic/in", "id": "s"})
    body = b"x" * 3_000_000
    for headers in ({"content-length": len(body)}, {}):
        client.call("SEND", {"destination": "/topic/in", "user-id": "client", **headers}, body)
        eq(client.expect("MESSAGE").body == body, True)

    def packet(first, content):
        return bytes([first, len(content)]) + content

    colour = b"\x26\0\6colour\0\3red"  # a user property of MQTT 5.0
    with socket.create_connection(("127.0.0.1", mqtt_port), 30) as device:
        device.sendall(packet(0x10, b"\0\4MQTT\5\2\0\0\0\0\1d") + packet(0x82, b"\0\1\0\0\3out\0")
                       + packet(0x30, b"\0\2in" + bytes([len(colour)]) + colour + b"from MQTT"))
        message = client.expect("MESSAGE")
        eq((message["colour"], message.body), ("red", b"from MQTT"))
        client.call("SEND", {"destination": "/topic/out", "colour": "red"}, "from STOMP")
        heard = b""
        while not heard.endswith(b"from STOMP"):
            heard += (more := device.recv(4096))
            assert more, heard
        has(heard, colour)


@rule(web=False)
def test_a_queue_with_an_mqtt_name_needs_the_permission_for_the_filter_that_it_matches(env, client):
    user = env.user()
    env.ctl("set_topic_permissions", user, "amq.topic", "", r"^(?!secret\.)")
    c = client().connect(login=user, passcode="pw")
    wanted = {"destination": "/topic/secret%2F#", "exclusive": "true"}
    c.call("SUBSCRIBE", {**wanted, "id": 1})
    c.send("SUBSCRIBE", {**wanted, "id": 2, "x-queue-name": "mqtt-subscription-" + env.name()})
    has(c.expect("ERROR")["message"], "access_refused")
