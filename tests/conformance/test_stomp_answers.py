"""STOMP: the bodies of ERROR frames, the order of answers, and the queues that a client leaves behind."""

import socket

from harness import case, count, eq, until, until_count
from node import free_port
from stomp_wire import Client, encode
from test_stomp import filled, raw, rule

UNKNOWN = ("'{}' is not a valid destination.\nValid destination types are: "
           "/temp-queue, /exchange, /topic, /queue, /amq/queue, /reply-queue/.\n")
NOT_FOUND = 'UNSUBSCRIBE must refer to an existing subscription.\nSubscription to "{}" not found.\n'
DURABLE = {"durable": "true", "auto-delete": "false"}


def as_rabbitmq(function):
    """Registers a test over TCP that RabbitMQ 4.2 passes too. Its second argument makes clients."""
    def test(env):
        function(env, lambda: raw(env))
    test.__name__ = function.__name__
    return case("stomp_tcp", oracle=4)(test)


def names(env, vhost):
    return sorted(row["name"] for row in env.http("GET", f"/api/queues/{vhost}?disable_stats=true")[1])


def expect_errors(client, *rows):
    for command, headers, message, body in rows:
        client.send(command, headers)
        eq(client.error(message).body.decode(), body, f"{command} {headers}")


@as_rabbitmq
def test_the_bodies_of_errors_before_the_login(env, new):
    expect_errors(
        new(), ("SEND", {}, "Illegal command", "You must log in using CONNECT first"),
        ("CONNECT", {"accept-version": "2.0"}, "Version mismatch", "Supported versions are 1.0,1.1,1.2\n"),
        ("CONNECT", {"login": "nobody"}, "Bad CONNECT", "Access refused for user 'nobody'"),
        ("CONNECT", {"host": "nowhere"}, "Bad CONNECT", "Virtual host 'nowhere' access denied"))


@as_rabbitmq
def test_the_bodies_of_errors_about_destinations(env, new):
    client = new().connect()
    invalid = {"/queue/a/b": ("/a/b", "queue"), "/queue": ("", "queue"), "/topic/": ("/", "topic"),
               "/exchange//k": ("//k", "exchange"), "/exchange/x/a/b": ("/x/a/b", "exchange"),
               "/amq/queue/a/b": ("/a/b", "amqqueue"), "/temp-queue/": ("/", "temp_queue"),
               "/reply-queue/": ("/", "reply_queue")}
    for command in ("SEND", "SUBSCRIBE"):
        expect_errors(
            client,
            (command, {}, "Missing destination", f"\"{command}\" must include a 'destination' header\n"),
            (command, {"destination": ""}, "Invalid destination", "Destination cannot be blank"),
            (command, {"destination": "/temp-queue/a"}, "Invalid destination",
             f"'/temp-queue/a' is not a valid destination for '{command}'\n"),
            *((command, {"destination": text}, "Invalid destination",
               f"'{rest}' is not a valid {kind} destination\n") for text, (rest, kind) in invalid.items()),
            *((command, {"destination": text}, "Unknown destination", UNKNOWN.format(text))
              for text in ("/", "a/b", "/queues/a", "/amq/x", "/reply-queue")))


@as_rabbitmq
def test_the_bodies_of_other_errors(env, new):
    client, needs_id = new().connect(), "Header 'id' is required for durable subscriptions"
    stray = f"T_none@@{client.session}@@1"
    expect_errors(
        client, ("DANCE", {}, "Bad command", 'Could not interpret command "DANCE"\n'),
        ("SEND", {"destination": "/topic/a", "message-id": "m"}, "Invalid header",
         "'message-id' is not allowed on 'SEND'.\n"),
        ("SUBSCRIBE", {"destination": "/topic/a", "durable": "true"}, "Missing Header", needs_id),
        ("UNSUBSCRIBE", {"destination": "/topic/a", "durable": "true"}, "Missing Header", needs_id),
        ("UNSUBSCRIBE", {}, "Missing destination or id",
         "UNSUBSCRIBE must include a 'destination' or 'id' header"),
        ("UNSUBSCRIBE", {"id": 'a"b'}, "No subscription found", NOT_FOUND.format("id='a\\\"b'")),
        ("UNSUBSCRIBE", {"destination": "/queue/a"}, "No subscription found",
         NOT_FOUND.format("destination='/queue/a'")),
        ("UNSUBSCRIBE", {"id": "/temp-queue/a"}, "Invalid id",
         "UNSUBSCRIBE 'id' may not start with /temp-queue/\n"),
        ("NACK", {}, "Missing header", '"NACK" must include the "id" header\n'),
        ("ACK", {"id": "x"}, "Invalid header", '"ACK" must include a valid "id" header\n'),
        ("ACK", {"id": stray}, "Subscription not found", f'Message with id "{stray}" has no subscription'),
        ("BEGIN", {}, "Missing transaction", "\"BEGIN\" must include a 'transaction' header\n"),
        ("ABORT", {"transaction": "t"}, "Bad transaction", 'Invalid transaction identifier: "t"\n'))


@as_rabbitmq
def test_the_body_of_a_cancellation(env, new):
    (ch, queue), client = filled(env), new().connect()
    client.call("SUBSCRIBE", {"destination": f"/queue/{queue}", "id": "s"})
    ch.delete(queue)
    eq(client.error("Server cancelled subscription").body.decode(),
       "The server has canceled a subscription.\nNo more messages will be delivered for \"id='s'\".\n")


@rule(web=False)
def test_settling_a_message_of_an_automatic_subscription_has_no_effect(env, new):
    (ch, held), (_, queue), client = filled(env, "held"), filled(env, "a"), new().connect()
    client.call("SUBSCRIBE", {"destination": held, "id": "held", "ack": "client"})
    client.expect("MESSAGE")
    client.call("SUBSCRIBE", {"destination": queue, "id": "s"})
    name = client.expect("MESSAGE")["message-id"]
    for command, id in (("ACK", name), ("NACK", name), ("ACK", name[:-1] + "1")):
        client.call(command, {"id": id})
    client.send("ACK", {"id": name + "0"})
    client.error("precondition_failed", closes=True)
    until_count(ch, held, 1)
    eq(count(ch, queue), 0)


@rule({"auto": "auto", "client": "client"}, web=False)
def test_the_receipt_of_subscribe_comes_before_the_first_message(env, new, mode):
    vhost = env.vhost()
    subscription = {"destination": "/topic/news", "id": "s", "ack": mode, **DURABLE}
    client = new().connect(host=vhost)
    client.call("SUBSCRIBE", subscription)
    client.call("UNSUBSCRIBE", {"id": "s"})
    for destination in ("/topic/news", "/queue/q"):
        client.call("SEND", {"destination": destination}, "waiting")
    for id, destination in (("s", subscription), ("t", {"destination": "/queue/q", "ack": mode})):
        # The receipt has to wait for the confirm of the first frame.
        client.write(encode("SEND", {"destination": "/queue/other", "persistent": "true"})
                     + encode("SUBSCRIBE", {**destination, "id": id, "receipt": id}))
        eq([client.expect("RECEIPT")["receipt-id"], client.expect("MESSAGE").body], [id, b"waiting"])


@rule()
def test_frames_that_are_sent_together_take_effect_in_their_order(env, new):
    client = new().connect(host=env.vhost())
    stream = {"destination": "log", "x-queue-type": "stream"}
    client.write(encode("SEND", {"destination": "/topic/a"}, "too early")
                 + encode("SUBSCRIBE", {"destination": "/topic/a", "id": "s"})
                 + encode("SEND", {"destination": "/topic/a"}, "topic"))
    eq(client.expect("MESSAGE").body, b"topic")
    client.call("SEND", stream, "declares")
    client.write(encode("SEND", stream, "too early")
                 + encode("SUBSCRIBE", {**stream, "id": "t", "ack": "client", "prefetch-count": 9})
                 + encode("SEND", stream, "stream"))
    eq(client.expect("MESSAGE").body, b"stream")


@rule()
def test_frames_before_the_end_of_the_socket_take_effect(env, new):
    vhost = env.vhost()
    client = new().connect(host=vhost)
    client.write(b"".join(encode("SEND", {"destination": name}) for name in "abc"))
    client.sock.shutdown(1)
    until(lambda: names(env, vhost) == list("abc"), "the queues")
    until_count(env.ch(vhost=vhost), "c", 1)


@as_rabbitmq
def test_a_queue_that_is_not_durable_ends_with_its_connection(env, new):
    vhost = env.vhost()
    client = new().connect(host=vhost)
    for name, headers in {"a": {"durable": "false"}, "b": {"persistent": "false"},
                          "c": {"durable": "false", "auto-delete": "false"},
                          "d": {"durable": "false", "exclusive": "false"},
                          "stays": {"durable": "false", "auto-delete": "false", "exclusive": "false"},
                          "too": {"persistent": "false", "durable": "true"}}.items():
        client.call("SUBSCRIBE", {"destination": name, "id": name, **headers})
    client.call("SEND", {"destination": "e", "durable": "false"})
    client.call("SEND", {"destination": "kept", "durable": "false", "persistent": "true"})
    client.call("UNSUBSCRIBE", {"id": "b"})
    lasting = ["kept", "stays", "too"]
    until(lambda: names(env, vhost) == ["a", "c", "d", "e", *lasting], "the end of the unused queue")
    other = new().connect(host=vhost)
    other.send("SEND", {"destination": "a", "durable": "false"})
    other.error("resource_locked")
    client.shut()
    until(lambda: names(env, vhost) == lasting, "the end of the queues")


@rule(web=False)
def test_a_late_send_does_not_bring_an_auto_delete_queue_back(env, new):
    """asked RabbitMQ 3.10.8: only the first SEND of a connection declares its destination."""
    vhost = env.vhost()
    subscriber, sender = new().connect(host=vhost), new().connect(host=vhost)
    queue = {"destination": "/queue/session", "auto-delete": "true"}
    for _ in range(2):
        subscriber.call("SUBSCRIBE", {**queue, "id": "s"})
        sender.call("SEND", queue, "in time")
        eq(subscriber.expect("MESSAGE").body, b"in time")
        subscriber.call("UNSUBSCRIBE", {"id": "s"})
        sender.call("SEND", queue, "during the deletion")
        until(lambda: names(env, vhost) == [], "the end of the queue")
        for client in (subscriber, sender):
            client.call("SEND", {"destination": "/queue/session"}, "late")
        eq(names(env, vhost), [])


@rule(web=False)
def test_a_transient_message_outlasts_its_sender(env, new):
    """RabbitMQ makes the queue exclusive, and drops the message with the connection."""
    client, name = new().connect(), env.name()
    client.call("SEND", {"destination": name, "persistent": "false"}, "m")
    client.call("DISCONNECT")
    client = new().connect()
    client.call("SUBSCRIBE", {"destination": name, "id": "s", "persistent": "false"})
    eq(client.expect("MESSAGE").body, b"m")


@case(oracle=False, reason="RabbitMQ has no compatibility levels")
def test_only_level_4_3_ends_all_the_queues_that_rabbitmq_ends(env):
    port = free_port()
    config = f"stomp.listeners.tcp.1 = 127.0.0.1:{port}\nwarren.compat_level = 4.2\n"
    node = env.suite.nodes.make(env.name("level"), plugins=("rabbitmq_stomp",), config=config).start()
    env.undo(node.stop)

    def visit(prefix):
        """Returns the queues that the client has left behind."""
        client = Client(socket.create_connection(("127.0.0.1", port))).connect()
        env.undo(client.shut)
        client.call("SEND", {"destination": f"{prefix}sent", "persistent": "false"})
        for name, headers in {"durable": DURABLE, "named": {"auto-delete": "false"},
                              "shared": {**DURABLE, "exclusive": "false"},
                              "topic": {**DURABLE, "destination": "/topic/k"}}.items():
            client.call("SUBSCRIBE", {"destination": "/exchange/amq.topic/k", "id": name,
                                      "x-queue-name": prefix + name, **headers})
        client.call("DISCONNECT")
        listed = node.ctl("list_queues", "name").out.split()
        return sorted(name.removeprefix(prefix) for name in listed if name.startswith(prefix))

    every = ["durable", "named", "sent", "shared", "topic"]
    eq(visit("old-"), every)
    node.ctl("set_compat_level", "4.3")
    eq(visit("old-"), every)
    eq(visit("new-"), ["shared", "topic"])


@as_rabbitmq
def test_a_refused_subscription_leaves_no_queue(env, new):
    vhost = env.vhost()
    for user, destination, error in (("guest", "/exchange/missing/k", "not_found"),
                                     (env.user(read="^$", vhost=vhost), "/topic/a", "access_refused"),
                                     (env.user(write="^$", vhost=vhost), "/topic/a", "access_refused")):
        for headers in ({}, DURABLE, {"x-queue-name": "named"}):
            client = new().connect(host=vhost, login=user, passcode="guest" if user == "guest" else "pw")
            client.send("SUBSCRIBE", {"destination": destination, "id": "s", **headers})
            client.error(error, closes=True)
            until(lambda: not names(env, vhost), f"the end of the queue of {destination} {headers}")


@rule(web=False)
def test_a_refused_subscription_keeps_an_existing_queue_and_its_messages(env, new):
    (ch, queue), client = filled(env, "kept"), new().connect()
    client.send("SUBSCRIBE", {"destination": "/exchange/no", "id": "s", "x-queue-name": queue, **DURABLE})
    client.error("not_found", closes=True)
    eq(count(ch, queue), 1)
