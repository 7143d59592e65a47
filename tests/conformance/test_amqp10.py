"""AMQP 1.0 with raw frames: connections, sessions, links, addresses, flow control and outcomes."""

import itertools
import re
import struct
import urllib.parse
import urllib.request

import amqp_wire
import transports
from amqp10_wire import (AMQP_HEADER, SASL_HEADER, Array, Composite, Int, Raw, Sym, connect,
                         encode, frame, message)
from harness import case, count, eq, has, match, until, until_count
from test_alarms import Alarm

SETTLED = 1


def rule(**more):
    return case(oracle=False, reason="the rules are those of RabbitMQ 4.2", **more)


def client(env, **more):
    return connect(env).start(**more)


def filled(env, *bodies, kind="classic", arguments=None):
    """A channel of AMQP 0-9-1, a durable queue with these messages, and the queue's address."""
    ch, queue = env.ch(), env.name()
    ch.declare(queue, {"x-queue-type": kind, **(arguments or {})}, durable=True)
    ch.confirm()
    for body in bodies:
        ch.publish("", queue, body)
    ch.wait_confirms()
    return ch, queue, f"/queues/{queue}"


def condition(ending):
    return ending.error.condition.removeprefix("amqp:")


def refusal(c, receiver, address, terminus=None, **fields):
    """Attaches a link that must be refused, and returns the condition. The session has to survive."""
    attached = c.attach(receiver, address, terminus, **fields)
    eq(attached.source if receiver else attached.target, None, "the terminus of a refused link")
    detach = c.expect("detach", handle=attached.handle, closed=True)
    c.send("detach", handle=attached.handle, closed=True)
    c.sync()
    return condition(detach)


def transfers_waiting(c):
    c.sync()
    return [got for got in c.early if got.kind == "transfer"]


def exists(env, queue):
    return env.http("GET", f"/api/queues/%2f/{urllib.parse.quote(queue, safe='')}")[0] == 200


def listed(env, c):
    port = c.sock.getsockname()[1]
    return until(lambda: [row for row in env.http("GET", "/api/connections")[1]
                          if row["peer_port"] == port])[0]


# -- the connection ------------------------------------------------------------------------------

@rule()
def test_a_client_without_sasl_is_told_to_use_it(env):
    c = connect(env)
    for byte in AMQP_HEADER:
        c.sock.sendall(bytes([byte]))
    eq(c.file.read(), SASL_HEADER)


@rule(table={"plain": ("PLAIN", b"\0guest\0guest", 0), "authzid": ("PLAIN", b"guest\0guest\0guest", 0),
             "amqplain": ("AMQPLAIN", amqp_wire.encode_table({"LOGIN": "guest", "PASSWORD": "guest"})[4:], 0),
             "anonymous": ("ANONYMOUS", b"", 0), "password": ("PLAIN", b"\0guest\0other", 1),
             "other-authzid": ("PLAIN", b"root\0guest\0guest", 1), "mechanism": ("CRAM-MD5", b"", 1)})
def test_sasl_answers_each_login_with_its_outcome(env, row):
    mechanism, response, outcome = row
    c = connect(env)
    eq(c.log_in(mechanism=mechanism, response=response), outcome)
    eq(c.mechanisms, ["PLAIN", "AMQPLAIN", "ANONYMOUS"])
    if outcome == 0:
        c.open()
        eq(listed(env, c)["user"], "guest")
    else:
        eq(c.file.read(), b"")


@rule()
def test_the_hostname_chooses_the_vhost(env):
    vhost = env.vhost()
    eq(listed(env, client(env, vhost=vhost))["vhost"], vhost)
    eq(listed(env, client(env, hostname="broker.example"))["vhost"], "/")


@rule()
def test_open_and_empty_frames(env):
    c = client(env, idle_time_out=1000)
    opened = c.opened
    eq((opened.max_frame_size, opened.channel_max, opened.idle_time_out), (131072, 63, 30000))
    eq(opened.offered_capabilities, ["LINK_PAIR_V1_0", "ANONYMOUS-RELAY"])
    eq((opened.properties["product"], opened.properties["version"]), ("RabbitMQ", "4.2.5"))
    eq({type(key) for key in opened.properties}, {Sym})
    eq(opened.properties["node"], env.node.name)
    eq(c.read_frame(), None, "an empty frame")
    c.send("close")
    eq(c.expect("close").error, None)
    eq(c.file.read(), b"")


def nested(depth):
    value = []
    for _ in range(depth):
        value = Raw(encode([value]))
    return value


@rule(table={"huge": (struct.pack(">IBBH", 2**32 - 1, 2, 0, 0), "connection:framing-error"),
             "offset": (struct.pack(">IBBH", 8, 1, 0, 0), "connection:framing-error"),
             "noise": (frame(Raw(b"\xff\xff")), "decode-error"),
             "deep": (frame(Composite("begin", offered_capabilities=nested(3000))), "decode-error"),
             "field": (frame(Composite("attach", name="no handle")), "invalid-field"),
             "no-session": (frame(Composite("transfer", handle=0), 5), "illegal-state"),
             "second-open": (frame(Composite("open", container_id="c")), "illegal-state"),
             "channel-64": (frame(Composite("begin", next_outgoing_id=0, incoming_window=1,
                                            outgoing_window=1), 64),
                            "connection:framing-error")})
def test_a_bad_frame_closes_the_connection(env, row):
    c = client(env)
    c.sock.sendall(row[0])
    eq(condition(c.expect("close")), row[1])


# -- sessions ------------------------------------------------------------------------------------

@rule()
def test_a_bad_handle_ends_only_the_session(env):
    c = client(env)
    eq((c.begun.incoming_window, c.begun.handle_max), (400, 255))
    for act, wanted in ((lambda: c.attach(False, None, handle=256, wait=False), "connection:framing-error"),
                        (lambda: c.attach(False, None, handle=c.sender(None), wait=False),
                         "session:handle-in-use"),
                        (lambda: c.credit(77, 1), "session:unattached-handle")):
        act()
        eq(condition(c.expect("end")), wanted)
        c.send("end")
        c.begin()


@rule()
def test_the_window_and_the_frame_size_of_the_client(env):
    large = bytes(range(256)) * 20
    _, _, address = filled(env, b"1", b"2", large, b"4")
    c = client(env, window=2, max_frame_size=512)
    link = c.receiver(address)
    eq([c.receive(link).data for _ in range(2)], [b"1", b"2"])
    c.window = 0
    eq(transfers_waiting(c), [])
    c.window = 2
    c.flow()
    parts = [c.expect("transfer") for _ in range(2)]
    eq([(part.size, part.more) for part in parts], [(512, True)] * 2)
    c.window = 0
    eq(transfers_waiting(c), [])
    c.early[:0], c.window = parts, 100
    c.flow()
    eq([c.receive(link).data for _ in range(2)], [large, b"4"])


@rule()
def test_a_message_in_several_transfers(env):
    _, _, address = filled(env)
    c, body = client(env), bytes(range(251)) * 3000
    link = c.sender(address)
    c.send("transfer", payload=b"half", handle=link, delivery_id=next(c.ids), delivery_tag=b"a", more=True)
    c.send("transfer", handle=link, aborted=True)
    eq(c.publish(link, message(body)).kind, "accepted")
    eq(c.receive(c.receiver(address)).data == body, True)


@rule()
def test_the_attach_frames_of_a_connection_are_bounded(env):
    c = client(env)
    for _ in range(70):
        c.attach(False, None, properties={"padding": bytes(125_000)}, wait=False)
    eq(condition(c.expect("close")), "resource-limit-exceeded")


# -- addresses -----------------------------------------------------------------------------------

@rule()
def test_addresses_of_version_2(env):
    ch, c, queue, exchange = env.ch(), client(env), env.name("q /é"), env.name("x/")
    ch.declare(queue, durable=True)
    ch.exchange(exchange)
    for key in ("a b", ""):
        ch.bind(queue, exchange, key)
    q, x = (urllib.parse.quote(name, safe="") for name in (queue, exchange))
    source = c.receiver(f"/queues/{q}")
    for address, wanted in ((f"/queues/{q}", ("", queue)), (f"/exchanges/{x}/a%20b", (exchange, "a b")),
                            (f"/exchanges/{x}", (exchange, ""))):
        eq(c.publish(c.sender(address), message(b"m")).kind, "accepted")
        got = c.receive(source).annotations
        eq((got["x-exchange"], got["x-routing-key"]), wanted)


@rule()
def test_an_attach_to_a_wrong_address_is_refused(env):
    ch, c, internal = env.ch(), client(env), env.name("x")
    ch.exchange(internal, internal=True)
    private = ch.declare(exclusive=True).queue
    for receiver, address, wanted in (
            (False, "/queues/none", "not-found"), (True, "/queues/none", "not-found"),
            (False, "/exchanges/none", "not-found"), (False, "/amq/queue/none", "not-found"),
            (True, "/exchange/none/k", "not-found"), (False, "/queues/a b", "invalid-field"),
            (False, "/queues/", "invalid-field"), (False, "/queues/a%2", "invalid-field"),
            (False, "/queues/" + "q" * 256, "invalid-field"),
            (False, "/exchanges/amq.default/k", "invalid-field"),
            (False, "/exchanges//k", "invalid-field"), (True, "/exchanges/amq.direct", "invalid-field"),
            (True, None, "invalid-field"), (False, f"/exchanges/{internal}", "unauthorized-access"),
            (True, f"/queues/{private}", "resource-locked")):
        eq(refusal(c, receiver, address), wanted, address)


@rule()
def test_addresses_of_version_1(env):
    c, queue, plain = client(env), env.name(), env.name()
    source = c.receiver(f"/queue/{queue}", terminus={"durable": 1})
    c.sender(plain)
    eq([env.queue_row(name, "durable")["durable"] for name in (queue, plain)], [True, False])
    for address in (queue, f"/queue/{queue}", f"/amq/queue/{queue}", "/queue"):
        eq(c.publish(c.sender(address), message(b"m", properties={"subject": queue})).kind, "accepted")
        c.receive(source)
    vhost = env.vhost()
    c = client(env, vhost=vhost)
    source = c.receiver("/topic/a.*")
    for address in ("/topic/a.b", "/exchange/amq.topic/a.b", "/exchange/amq.topic"):
        c.publish(c.sender(address), message(b"m", properties={"subject": "a.b"}))
        eq(c.receive(source).annotations["x-routing-key"], "a.b")
    match(env.rows("list_queues", "name", vhost=vhost)[0]["name"], r"^amq\.gen-")
    c.detach(source)
    eq(env.rows("list_queues", "name", vhost=vhost), [])


@rule()
def test_a_missing_permission_ends_the_session(env):
    _, queue, address = filled(env)
    c = client(env, user=env.user("", "", ""), password="pw")
    for receiver, wanted in ((False, "access to exchange 'amq.default'"),
                             (True, f"access to queue '{queue}'")):
        c.attach(receiver, address, wait=False)
        ended = c.expect("end")
        eq(condition(ended), "unauthorized-access")
        has(ended.error.description, wanted)
        c.send("end")
        c.begin()


@rule()
def test_a_receiver_that_loses_its_permission(env):
    ch, queue, address = filled(env, b"m")
    user = env.user()
    c = client(env, user=user, password="pw")
    c.receive(c.receiver(address))
    env.allow(user, read="")
    eq(condition(c.expect("end")), "unauthorized-access")
    until_count(ch, queue, 1)


# -- sending -------------------------------------------------------------------------------------

@rule()
def test_credit_and_outcomes(env):
    ch, queue, address = filled(env, arguments={"x-max-length": 90, "x-overflow": "reject-publish"})
    c = client(env)
    attached = c.attach(False, address, initial_delivery_count=2**32 - 5)
    eq(attached.max_message_size, 16777216)
    eq(c.expect("flow").link_credit, 170)
    c.transfer(attached.handle, message(b"m"), settled=True)
    ids = [c.transfer(attached.handle, message(b"m")) for _ in range(91)]
    renewed = c.expect("flow")
    eq((renewed.delivery_count, renewed.link_credit), (80, 170))
    outcomes = {}
    while len(outcomes) < len(ids):
        told = c.expect("disposition", role=True, settled=True)
        outcomes.update(dict.fromkeys(range(told.first, (told.last or told.first) + 1), told.state.kind))
    eq(outcomes, dict(zip(ids, ["accepted"] * 89 + ["rejected"] * 2)))
    eq(count(ch, queue), 90)
    eq(c.publish(c.sender("/exchanges/amq.direct/nobody"), message(b"m")).kind, "released")


@rule()
def test_the_anonymous_relay_routes_each_message_by_its_address(env):
    ch, queue, address = filled(env)
    c = client(env)
    link = c.sender(None)
    for to, outcome, why in ((address, "accepted", None), ("/queues/none", "released", None),
                             ("/exchanges/none", "rejected", "not-found"),
                             (None, "rejected", "precondition-failed"),
                             (f"/queue/{queue}", "rejected", "precondition-failed"),
                             (address, "accepted", None)):
        state = c.publish(link, message(b"m", properties={"to": to}))
        eq((state.kind, why and condition(state)), (outcome, why), str(to))
    eq(count(ch, queue), 2)
    c.transfer(link, message(b"m", properties={"to": "/exchanges/none"}), settled=True)
    eq(condition(c.expect("detach")), "not-found")


@rule(table={"source": True, "target": False})
def test_a_dynamic_queue_goes_with_its_link(env, receiver):
    c = client(env)
    for leave in (c.detach, lambda _: c.send("end")):
        dynamic = {"dynamic": True, "capabilities": Array([Sym("temporary-queue")])}
        attached = c.attach(receiver, None, dynamic)
        address = (attached.source if receiver else attached.target).address
        match(address, rf"^/queues/amq\.dyn-raw-link-{attached.handle}-")
        other = client(env)
        eq(other.publish(other.sender(address), message(b"m")).kind, "accepted")
        eq(refusal(other, True, address), "resource-locked")
        leave(attached.handle)
        until(lambda: not exists(env, address.removeprefix("/queues/")), "the deletion")


@rule()
def test_direct_reply_to_works_over_amqp10(env):
    c, ch = client(env), env.ch()
    volatile = {"dynamic": True, "expiry_policy": "link-detach",
                "capabilities": Array([Sym("rabbitmq:volatile-queue")])}
    eq(refusal(c, True, None, volatile), "not-implemented")
    attached = c.attach(True, None, volatile, snd_settle_mode=SETTLED)
    address = attached.source.address
    match(address, r"^/queues/amq\.rabbitmq\.reply-to\.")
    answers = c.sender(address)
    eq(c.publish(answers, message(b"without credit")).kind, "accepted")
    c.credit(attached.handle, 5)
    eq(c.publish(answers, message(b"1.0")).kind, "accepted")
    ch.publish("", address.removeprefix("/queues/"), b"0-9-1")
    got = [c.receive(attached.handle) for _ in range(2)]
    eq([(one.data, one.transfer.settled) for one in got], [(b"1.0", True), (b"0-9-1", True)])
    c.detach(attached.handle)
    eq(c.publish(answers, message(b"too late")).kind, "accepted")


@rule()
def test_refused_messages_and_links(env):
    ch, queue, address = filled(env)
    c = client(env)
    for payload, wanted in ((message(b"m", properties={"user_id": b"other"}), "unauthorized-access"),
                            (message(header={"durable": True}), "decode-error"), (b"\xff", "decode-error")):
        c.transfer(c.sender(address), payload)
        eq(condition(c.expect("detach")), wanted)
    eq(refusal(c, False, None, target=Composite("coordinator")), "not-implemented")
    eq(refusal(c, True, address, rcv_settle_mode=1), "not-implemented")
    c.publish(c.sender(address), message(b"m" * 1000))
    c.receiver(address, max_message_size=500)
    eq(condition(c.expect("end")), "link:message-size-exceeded")
    until_count(ch, queue, 1)


@rule(node="short")
def test_the_size_limit_of_the_server(env):
    c = client(env)
    c.transfer(c.sender("/exchanges/amq.direct"), message(b"m" * 6000), piece=1000)
    eq(condition(c.expect("end")), "link:message-size-exceeded")


@rule(node="alarm")
def test_an_alarm_closes_the_window_and_receivers_go_on(env):
    _, _, address = filled(env)
    c = client(env)
    link = c.sender(address)
    c.publish(link, message(b"before"))
    with Alarm(env, "disk"):
        c.expect("flow", incoming_window=0)
        eq(c.receive(c.receiver(address)).data, b"before")
        port = c.sock.getsockname()[1]
        eq([row["state"] for row in env.rows("list_connections", "peer_port", "state")
            if row["peer_port"] == port],
           ["blocked"])
    c.expect("flow", incoming_window=400)
    eq(c.publish(link, message(b"after")).kind, "accepted")


@rule(node="alarm")
def test_large_messages_in_an_alarm_do_not_stop_receivers(env):
    _, _, address = filled(env, b"before")
    c = client(env)
    link = c.sender("/exchanges/amq.direct/nowhere")
    with Alarm(env, "disk"):
        c.expect("flow", incoming_window=0)
        for _ in range(2):  # the earlier window has allowed these transfers
            c.transfer(link, message(bytes(2 << 20)), settled=True)
        receiver = c.receiver(address)
        got = c.receive(receiver)
        eq(got.data, b"before")
        c.settle(got, settled=False)
        c.expect("disposition", role=False, settled=True)
    c.expect("flow", incoming_window=400)
    eq(c.publish(c.sender(address), message(b"a" * (2 << 20))).kind, "accepted")
    eq(len(c.receive(receiver).data), 2 << 20)


@rule(node="alarm")
def test_the_window_closes_behind_an_admitted_message(env):
    _, _, address = filled(env)
    c, idle = client(env), client(env)
    link = c.sender(address)
    payload = message(bytes(2_000_000))
    for at in range(0, 2_000_000, 100_000):
        c.send("transfer", payload=payload[at:at + 100_000], handle=link, delivery_id=0,
               delivery_tag=b"t", more=True)
    c.sync()
    with Alarm(env, "disk"):
        idle.expect("flow", incoming_window=0)
        eq(c.sync().incoming_window, 400)
        c.send("transfer", payload=payload[2_000_000:], handle=link)
        c.expect("flow", incoming_window=0)
        eq(c.expect("disposition", first=0).state.kind, "accepted")


@rule(node="alarm", long=True)
def test_an_incomplete_message_cannot_sustain_a_memory_alarm(env):
    c = client(env)
    link = c.sender(None)
    for _ in range(3):
        c.send("transfer", payload=bytes(100_000), handle=link, delivery_id=0, delivery_tag=b"t", more=True)
    c.sync()
    c.sock.settimeout(120)
    with Alarm(env, "memory"):
        closed = c.expect("close")
    has(closed.error.description, "incomplete message")


# -- receiving -----------------------------------------------------------------------------------

KINDS = {"classic": "classic", "quorum": "quorum"}


@rule(table=KINDS)
def test_deliveries_follow_the_settle_modes_of_their_link(env, kind):
    ch, queue, address = filled(env, b"1", b"2", b"3", b"4", kind=kind)
    c = client(env)
    link = c.receiver(address, 3)
    first, _, third = (c.receive(link) for _ in range(3))
    eq((first.header.first_acquirer, first.transfer.settled), (True, False))
    c.send("disposition", role=True, first=first.transfer.delivery_id, last=third.transfer.delivery_id,
           state=Composite("accepted"))
    eq(c.expect("disposition", role=False, settled=True).last, third.transfer.delivery_id)
    eq(c.receive(c.receiver(address, snd_settle_mode=SETTLED)).transfer.settled, True)
    c.send("close")
    c.expect("close")
    ch.publish_confirmed("", queue, b"5")
    eq(ch.get(queue).body, b"5")


@rule()
def test_a_settled_message_that_was_cut_off_returns_to_its_queue(env):
    ch, queue, address = filled(env, b"m" * 2000)
    c = client(env, window=1, max_frame_size=512)
    link = c.receiver(address, snd_settle_mode=SETTLED)
    c.expect("transfer", more=True)
    c.detach(link)
    until_count(ch, queue, 1)


@rule(table=KINDS)
def test_credit_drain_and_echo(env, kind):
    _, _, address = filled(env, *[b"m"] * 5, kind=kind)
    c = client(env)
    link = c.receiver(address, 2)
    c.receive(link), c.receive(link)
    c.credit(link, 0, echo=True)
    echoed = c.expect("flow", handle=link)
    eq((echoed.delivery_count, echoed.link_credit, echoed.available, c.early), (2, 0, 3, []))
    c.credit(link, 10, drain=True)
    drained = c.expect("flow", handle=link)
    eq([got.kind for got in c.early], ["transfer"] * 3)
    eq((drained.delivery_count, drained.link_credit, drained.available, drained.drain), (12, 0, 0, True))


@rule()
def test_a_stream_keeps_to_the_credit_and_can_be_drained(env):
    _, _, address = filled(env, b"0", b"1", b"2", kind="stream")
    c = client(env)
    link = c.receiver(address, 2, {"filter": {"rabbitmq:stream-offset-spec": "first"}})
    eq([c.receive(link).annotations["x-stream-offset"] for _ in range(2)], [0, 1])
    eq(transfers_waiting(c), [])
    c.credit(link, 1)
    eq(c.receive(link).data, b"2")
    c.credit(link, 7, drain=True)
    eq(c.expect("flow", handle=link).delivery_count, 10)


@rule(table=KINDS)
def test_outcomes_of_the_receiver(env, kind):
    ch, dead, _ = filled(env)
    _, _, address = filled(env, b"1", b"2", kind=kind,
                           arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead})
    c = client(env)
    link = c.receiver(address, 1)
    got, seen = c.receive(link), []
    for outcome, fields in (("released", {}), ("modified", {}), ("modified", {"delivery_failed": True}),
                            (None, {})):
        if outcome:
            c.settle(got, outcome, **fields)
        else:
            c.detach(link)
            link = c.receiver(address, 0)
        c.credit(link, 1)
        got = c.receive(link)
        seen.append((got.data, bool(got.header.first_acquirer), got.header.delivery_count or 0,
                     got.annotations.get("x-delivery-count")))
    counts = zip((0, 0, 1, 1), (1, 2, 3, 4)) if kind == "quorum" else [(0, None)] * 4
    eq(seen, [(b"1", False, *pair) for pair in counts])
    c.settle(got, "rejected")
    c.credit(link, 1)
    c.settle(c.receive(link), "modified", undeliverable_here=True)
    until_count(ch, dead, 2)


@rule(table=KINDS)
def test_a_quorum_queue_merges_the_annotations_of_modified(env, kind):
    _, _, address = filled(env, kind=kind)
    c = client(env)
    c.publish(c.sender(address), message(b"m", annotations={"x-a": "sent", "x-b": "sent"}))
    for added in ({"x-b": "first", "x-c": "first"}, {"x-c": "second"}, {"x-c": "too long" * 1000}, {}):
        c = client(env)
        link = c.receiver(address, 1)
        got = c.receive(link)
        c.settle(got, "modified", message_annotations=added)
        c.detach(link)
    eq([got.annotations.get(key) for key in ("x-a", "x-b", "x-c")],
       ["sent", "first", "second"] if kind == "quorum" else ["sent", "sent", None])


DEATHS = {"undeliverable": ("modified", {"undeliverable_here": True}, 1),
          "undeliverable and failed": ("modified", {"undeliverable_here": True, "delivery_failed": True}, 2),
          "rejected": ("rejected", {}, 2),
          "delivery limit": ("modified", {"delivery_failed": True}, 2)}


@rule(table=DEATHS)
def test_a_dead_letter_has_the_annotations_and_the_failed_deliveries(env, arg):
    outcome, fields, failures = arg
    ch, dead, dead_address = filled(env)
    _, _, address = filled(env, b"m", kind="quorum", arguments={
        "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead, "x-delivery-limit": 1})
    c = client(env)
    link = c.receiver(address)
    c.settle(c.receive(link), "modified", delivery_failed=True, message_annotations={"x-a": "first"})
    last = {"x-b": "last"} if outcome == "modified" else {}
    c.settle(c.receive(link), outcome, **fields, **({"message_annotations": last} if last else {}))
    seen = until(lambda: ch.get(dead), "the dead letter")
    eq((seen.headers["x-a"], seen.headers.get("x-b")), ("first", last.get("x-b")))
    ch.nack(seen.delivery_tag)
    got = c.receive(c.receiver(dead_address))
    eq((got.data, got.header.delivery_count, got.annotations["x-a"], got.annotations.get("x-b")),
       (b"m", failures, "first", last.get("x-b")))


@rule()
def test_priority_and_single_active_consumer(env):
    for arguments, properties in (({}, {"rabbitmq:priority": Int(5)}),
                                  ({"x-single-active-consumer": True}, None)):
        _, _, address = filled(env, arguments=arguments)
        c = client(env)
        favoured, other = c.receiver(address, properties=properties), c.receiver(address)
        sender = c.sender(address)
        for body in itertools.repeat(b"m", 4):
            c.publish(sender, message(body))
            c.settle(c.receive(favoured))
        c.detach(favoured)
        c.publish(sender, message(b"last"))
        eq(c.receive(other).data, b"last")


@rule(table={**KINDS, "stream": "stream"})
def test_the_links_of_a_deleted_queue_are_detached(env, kind):
    ch, queue, address = filled(env, kind=kind)
    c = client(env)
    links = c.sender(address), c.receiver(address)
    ch.delete(queue)
    eq([condition(c.expect("detach", handle=link)) for link in links], ["resource-deleted"] * 2)
    c.sync()


# -- operators -----------------------------------------------------------------------------------

@rule()
def test_amqp10_connections_are_listed_and_can_be_closed(env):
    _, queue, address = filled(env, b"m")
    c = client(env, container_id="shop", properties={"connection_name": "till"})
    c.sender(address)
    c.receive(c.receiver(address, 10))
    row = listed(env, c)
    eq((row["protocol"], row["container_id"], row["client_properties"]["connection_name"]),
       ("AMQP 1-0", "shop", "till"))
    path = "/api/connections/" + urllib.parse.quote(row["name"], safe="")
    session, = env.http("GET", path + "/sessions")[1]
    (incoming,), (outgoing,) = session["incoming_links"], session["outgoing_links"]
    eq((session["channel_number"], session["outgoing_unsettled_deliveries"]), (0, 1))
    eq((incoming["target_address"], outgoing["queue_name"], outgoing["credit"]), (address, queue, 9))
    eq(env.http("GET", "/api/connections/none/sessions")[0], 404)
    eq(env.http("GET", path + "/sessions", user=env.user(tags=("management",)), password="pw")[0], 404)
    env.http("DELETE", path)
    close = c.expect("close")
    eq(condition(close), "connection:forced")
    eq(close.error.description, 'Connection forced: "Closed via management plugin"')


@rule()
def test_the_channel_limit_of_a_user_counts_sessions(env):
    user = env.user()
    env.ctl("set_user_limits", user, '{"max-channels": 1}')
    c = client(env, user=user, password="pw")
    c.send("begin", 1, next_outgoing_id=0, incoming_window=1, outgoing_window=1)
    eq(condition(c.expect("close")), "resource-limit-exceeded")


@rule(node="websocket")
def test_metrics_name_the_protocol(env):
    _, _, address = filled(env)
    c = client(env)
    c.publish(c.sender(address), message(b"m"))
    url = f"http://127.0.0.1:{transports.setting(env.node, 'prometheus.tcp.port')}/metrics"
    wanted = r'(?m)^rabbitmq_global_messages_confirmed_total\{protocol="amqp10"\} [1-9]'
    until(lambda: re.search(wanted, urllib.request.urlopen(url, timeout=60).read().decode()), "the metric")
