"""Shovels whose source or destination speaks AMQP 1.0."""

from harness import bodies, case, count, drain, eq, has, until
from test_shovels import PERSISTENT, Shovels
from test_settings import started, web

OURS = {"oracle": False, "reason": "3.10 needs a plugin for AMQP 1.0, and has other addresses"}


def ends(shovels, source, destination, login="guest:guest"):
    """The keys of a shovel from queue `a` to queue `b`, which it declares, with these protocols."""
    terms = {}
    for end, protocol, queue in (("src", source, "a"), ("dest", destination, "b")):
        shovels.ch.declare(queue, durable=True)
        terms[f"{end}_protocol"] = protocol
        if protocol == "amqp10":
            terms[f"{end}_uri"] = f"amqp://{login}@127.0.0.1:{shovels.env.node.port}/{shovels.vhost}"
            terms[f"{end}_address"] = f"/queues/{queue}"
        else:
            terms[f"{end}_queue"] = queue
    return terms


def left_in_source(shovels):
    row, = (row for row in shovels.env.http("GET", f"/api/queues/{shovels.vhost}")[1] if row["name"] == "a")
    return row.get("messages")


@case(**OURS, table={"from": ("amqp10", "amqp091", "on-confirm"), "to": ("amqp091", "amqp10", "on-confirm"),
                     "both": ("amqp10", "amqp10", "on-confirm"),
                     "on-publish": ("amqp10", "amqp10", "on-publish"),
                     "no-ack": ("amqp10", "amqp10", "no-ack")})
def test_a_shovel_moves_messages_with_their_properties(env, how):
    source, destination, mode = how
    shovels = Shovels(env)
    sent = [str(number) for number in range(200)] + ["x" * 300_000]
    shovels.fill("a", sent, headers={"k": 1}, message_id="m", priority=3)
    shovels.start("s", ack_mode=mode, src_prefetch_count=30, **ends(shovels, source, destination))
    row = shovels.runs("s")
    eq((row["src_protocol"], row["dest_protocol"]), (source, destination))
    eq(row.get("src_address"), "/queues/a" if source == "amqp10" else None)
    shovels.arrived("b", len(sent))
    got = drain(shovels.ch, "b")
    eq(bodies(got) == sent, True, "the bodies, in order")
    eq([got[0].props[key] for key in ("message_id", "priority", "delivery_mode")], ["m", 3, 2])
    eq(got[0].headers["k"], 1)
    until(lambda: left_in_source(shovels) == 0, "the source has forgotten the messages")


@case(**OURS)
def test_a_shovel_sets_sections_and_ends_after_its_count(env):
    shovels = Shovels(env)
    shovels.fill("a", range(10), headers={"kept": "old", "replaced": "old"}, message_id="m")
    shovels.start("s", src_delete_after=7, src_prefetch_count=3, dest_add_forward_headers=True,
                  dest_add_timestamp_header=True, dest_properties={"content_type": "text/plain"},
                  dest_application_properties={"replaced": 5}, dest_message_annotations={"x-note": True},
                  **ends(shovels, "amqp10", "amqp10"))
    until(lambda: env.http("GET", f"{shovels.path}/s")[0] == 404, "the shovel deletes itself")
    got, left = drain(shovels.ch, "b"), drain(shovels.ch, "a")
    eq((bodies(got), bodies(left)), (list("0123456"), list("789")))
    eq([message.redelivered for message in left], [False] * 3)
    eq((got[0].props["message_id"], got[0].props["content_type"]), ("m", "text/plain"))
    eq(got[0].props["timestamp"] > 0, True)
    eq([got[0].headers[key] for key in ("kept", "replaced", "x-note", "shovel-name")], ["old", 5, True, "s"])


@case(**OURS)
def test_messages_that_the_destination_rejects_stay_in_the_source(env):
    shovels = Shovels(env)
    shovels.fill("a", range(6))
    shovels.ch.declare("full", {"x-max-length": 2, "x-overflow": "reject-publish"}, durable=True)
    shovels.start("s", **{**ends(shovels, "amqp10", "amqp10"), "dest_address": "/queues/full"})
    until(lambda: (shovels.row("s") or {}).get("refused", 0) >= 4, "four messages go back")
    got = []
    until(lambda: got.extend(bodies(drain(shovels.ch, "full"))) or len(got) >= 6, "all messages arrive")
    eq(sorted(got), list("012345"))
    until(lambda: left_in_source(shovels) == 0, "the source has forgotten the messages")


@case(**OURS)
def test_a_shovel_says_why_it_does_not_run_and_starts_later(env):
    shovels = Shovels(env)
    shovels.start("login", **ends(shovels, "amqp10", "amqp091", login="guest:wrong"))
    shovels.start("s", reconnect_delay=1,
                  **{**ends(shovels, "amqp091", "amqp10"), "dest_address": "/queues/late"})
    good = ends(shovels, "amqp10", "amqp091")
    shovels.start("vhost", **{**good, "src_uri": good["src_uri"] + "-missing"})
    for name, reason in (("login", "ACCESS_REFUSED"), ("s", "amqp:not-found"),
                         ("vhost", "the virtual host may not exist")):
        until(lambda: reason in (shovels.row(name) or {}).get("reason", ""), f"{name} says {reason}")
    shovels.ch.publish("", "a", b"waits", PERSISTENT)
    shovels.ch.declare("late", durable=True)
    until(lambda: count(shovels.ch, "late") == 1, "the message arrives")


@case(**OURS)
def test_a_message_that_is_too_large_stops_the_shovel_and_stays_in_the_source(env):
    shovels = Shovels(env)
    small = started(env, lambda node: web(node) + "max_message_size = 5000\n")
    sent = ["before", "x" * 300_000, "behind"]
    for mode in ("on-confirm", "on-publish"):
        shovels.fill(mode, sent)
        shovels.start(mode, ack_mode=mode, reconnect_delay=0, src_queue=mode, dest_protocol="amqp10",
                      dest_uri=f"amqp://guest:guest@127.0.0.1:{small.port}", dest_address="/queue/b")
    for mode in ("on-confirm", "on-publish"):
        reason = until(lambda: (shovels.row(mode) or {}).get("reason"), "the shovel stops")
        has(reason, "message-size-exceeded - the next message of the source has 300")
        has(reason, "takes at most 5000 bytes")
        eq(shovels.row(mode)["forwarded"], 1)
        until(lambda: count(shovels.ch, mode) == 2, "two messages are back in the source")
        eq(bodies(drain(shovels.ch, mode)) == sent[1:], True, "the bodies in the source")


@case(**OURS)
def test_keys_that_do_not_fit_the_protocol_are_refused(env):
    shovels = Shovels(env)
    good = ends(shovels, "amqp10", "amqp10")
    for change, text in (({"src_queue": "a"}, "src-queue cannot be used with AMQP 1.0"),
                         ({"src_uri": "amqp://"}, "needs a host"),
                         ({"src_delete_after": "queue-length"}, "cannot be queue-length"),
                         ({"dest_protocol": "amqp091"}, "dest-address needs dest-protocol amqp10"),
                         ({"dest_properties": {"creation_time": True}}, "wrong type"),
                         ({"dest_application_properties": {"k": []}}, "should be a string")):
        status, answer = shovels.put("s", **{**good, **change})
        eq(status, 400, text)
        has(answer["reason"], text)


STATIC = """[{rabbitmq_shovel, [{shovels, [{bridge, [
  {source, [{protocol, amqp10}, {uris, ["URI"]}, {source_address, <<"/queues/a">>}]},
  {destination, [{protocol, amqp10}, {uris, ["URI"]}, {target_address, <<"/queues/b">>},
                 {application_properties, [{<<"via">>, <<"bridge">>}]}]}]}]}]}]."""


@case(**OURS)
def test_a_static_shovel_of_another_node_speaks_amqp_1_0(env):
    shovels = Shovels(env)
    uri = ends(shovels, "amqp10", "amqp10")["src_uri"]
    shovels.fill("a", ["parcel"])
    started(env, web, ("rabbitmq_shovel_management",), STATIC.replace("URI", uri))
    shovels.arrived("b", 1)
    eq(drain(shovels.ch, "b")[0].headers["via"], "bridge")
