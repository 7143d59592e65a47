"""The data that connections carry: field tables, contents, the texts of errors."""

import hashlib
import os
import struct

from amqp_wire import (BODY, CONTENT_HEADER, METHOD,
                       decode_table, encode_table, header_payload, longstr, method_payload,
                       shortstr)
from harness import *  # noqa: F403
from harness import case, closes_channel, closes_connection, eq
from test_con import _frames


# -- tables and content --------------------------------------------------------------------------

ALL_TAGS = [("S", Typed("S", "text")), ("empty", Typed("S", "")), ("I", Typed("I", -5)),
            ("i", Typed("i", 4000000000)), ("D", Typed("D", (2, 314))), ("T", Typed("T", 1700000000)),
            ("F", Typed("F", {"in": Typed("t", True), "deep": Typed("F", {"x": Typed("b", -1)})})),
            ("A", Typed("A", [Typed("I", 1), Typed("S", "x"), Typed("A", [])])),
            ("b", Typed("b", -7)), ("B", Typed("B", 200)), ("s", Typed("s", -300)),
            ("u", Typed("u", 60000)), ("l", Typed("l", -2**60)), ("f", Typed("f", 1.5)),
            ("d", Typed("d", 2.25)), ("t", Typed("t", False)), ("x", Typed("x", b"\x00\xff\xce")),
            ("V", Typed("V", None))]


@case()
def test_CON_23_all_field_types_pass_byte_exact(env):
    ch, raw = env.ch(), encode_table(ALL_TAGS)
    q = ch.declare(exclusive=True).queue
    ch.publish("", q, props={"headers": raw})
    got = ch.get(q, no_ack=True)
    eq(got.headers_raw, raw)
    eq(list(decode_table(got.headers_raw, typed=True).items()), ALL_TAGS)


@case()
def test_CON_23_duplicate_and_odd_keys_pass_byte_exact(env):
    raw = encode_table([("k", Typed("I", 1)), ("k", Typed("I", 2)), ("", Typed("S", "v")),
                        ("ключ", Typed("S", "значение")), ("bad", Typed("S", b"\xff\xfe"))])
    ch = env.ch()
    q = ch.declare(exclusive=True).queue
    ch.publish("", q, props={"headers": raw})
    eq(ch.get(q, no_ack=True).headers_raw, raw)


@case()
def test_CON_23_tag_L_is_read_as_int64(env):
    ch = env.ch()
    ch.declare(exclusive=True, arguments={"x-message-ttl": Typed("L", 60000)})


@case(table={"unknown-tag": longstr(shortstr("k") + b"Z\0"),
             "length-too-long": longstr(shortstr("k") + b"S" + struct.pack(">I", 99) + b"x")})
def test_CON_23_bad_header_table_is_refused(env, raw):
    """asked RabbitMQ 3.10.8: the channel process crashes, 541; ours says 501 or 502."""
    ch = env.ch()
    q = ch.declare(exclusive=True).queue
    ch.publish("", q, props={"headers": raw})
    error = ch.conn.wait_close()
    assert error.code in ((541,) if env.oracle else (501, 502)), error


@case(table={"0": 0, "1": 1, "frame_max-8": 4088, "frame_max-7": 4089, "2x": 8176, "1MiB": 1 << 20})
def test_CON_24_body_sizes_and_frames(env, size):
    ch = env.ch(frame_max=4096)
    q = ch.declare(exclusive=True).queue
    body = os.urandom(size)
    ch.publish("", q, body)
    got = ch.get(q, no_ack=True)
    eq(hashlib.sha1(got.body).hexdigest(), hashlib.sha1(body).hexdigest())
    want = [4088] * (size // 4088) + ([size % 4088] if size % 4088 else [])
    eq(got.body_frames, want, "body frames")


@case()
def test_CON_24_all_properties(env):
    props = {"content_type": "a/b", "content_encoding": "gzip", "headers": {"h": 1},
             "delivery_mode": 2, "priority": 9, "correlation_id": "c", "reply_to": "r",
             "expiration": "60000", "message_id": "m", "timestamp": 1700000000, "type": "t",
             "user_id": "guest", "app_id": "a", "cluster_id": "cl"}
    ch = env.ch()
    q = ch.declare(exclusive=True).queue
    ch.publish("", q, props=props)
    eq(ch.get(q, no_ack=True).props, props)


@case()
def test_CON_24_body_in_odd_pieces_and_empty_frames(env):
    ch = env.ch()
    q = ch.declare(exclusive=True).queue
    n = ch.number
    ch.conn.send(_frames((METHOD, n, method_payload("basic.publish", routing_key=q)),
                         (CONTENT_HEADER, n, header_payload(5)), (BODY, n, b"ab"), (BODY, n, b""),
                         (BODY, n, b"cde")))
    eq(ch.get(q, no_ack=True).body, b"abcde")


@case()
def test_CON_24_interleaved_channels(env):
    conn = env.conn()
    a, b = conn.channel(1), conn.channel(2)
    qa, qb = a.declare(exclusive=True).queue, a.declare(exclusive=True).queue
    pub = {n: method_payload("basic.publish", routing_key=q) for n, q in ((1, qa), (2, qb))}
    conn.send(_frames((METHOD, 1, pub[1]), (METHOD, 2, pub[2]), (CONTENT_HEADER, 2, header_payload(2)),
                      (CONTENT_HEADER, 1, header_payload(4)), (BODY, 1, b"aa"), (BODY, 2, b"bb"),
                      (BODY, 1, b"aa")))
    a.sync()
    b.sync()
    eq((a.get(qa, no_ack=True).body, a.get(qb, no_ack=True).body), (b"aaaa", b"bb"))


# -- reply texts ---------------------------------------------------------------------------------

def _e404(ch, n):
    ch.declare(n, passive=True)


def _e403(ch, n):
    ch.declare("amq." + n)


def _e405(ch, n):
    ch.declare(n, exclusive=True)
    ch.conn_other.channel().declare(n, passive=True)


def _e406(ch, n):
    ch.ack(99)
    ch.dies()


def _e501(ch, n):
    ch.conn.send_frame(77, 1, b"")
    ch.dies()


def _e504(ch, n):
    ch.call("channel.open")


def _e505(ch, n):
    ch.conn.send_frame(BODY, 1, b"x")
    ch.dies()


def _e530(ch, n):
    q = ch.declare(exclusive=True).queue
    ch.consume(q, "t")
    ch.consume(q, "t")


def _e540(ch, n):
    ch.qos(1, size=1)


@case(table={"404": (closes_channel, 404, "NOT_FOUND", (50, 10), _e404),
             "403": (closes_channel, 403, "ACCESS_REFUSED", (50, 10), _e403),
             "405": (closes_channel, 405, "RESOURCE_LOCKED", (50, 10), _e405),
             "406": (closes_channel, 406, "PRECONDITION_FAILED", (60, 80), _e406),
             "501": (closes_connection, 501, "FRAME_ERROR", (0, 0), _e501),
             "504": (closes_connection, 504, "CHANNEL_ERROR", (20, 10), _e504),
             "505": (closes_connection, 505, "UNEXPECTED_FRAME", (0, 0), _e505),
             "530": (closes_connection, 530, "NOT_ALLOWED", (60, 20), _e530),
             "540": (closes_connection, 540, "NOT_IMPLEMENTED", (60, 10), _e540)})
def test_CON_26_reply_text_form(env, arg):
    kind, code, name, ids, make = arg
    ch = env.ch()
    ch.conn_other = env.conn()
    with kind(code, name + " - ", ids):
        make(ch, env.name())


@case()
def test_CON_26_reply_text_at_most_255_bytes(env):
    with closes_channel(404, "NOT_FOUND - ", (50, 10)):
        env.ch().declare("n" * 255, passive=True)


def _declared(ch, env, **arguments):
    q = env.name()
    ch.declare(q, durable=True, arguments={"x-queue-type": "quorum", **arguments})
    env.undo(lambda: env.ch().delete(q))
    return q


@case(table={
    "both-ends-missing": (404, "no exchange 'none'", lambda ch, env: ch.bind("none", "none", "k")),
    "user-before-expiration": (406, "user_id property set to 'other'",
                               lambda ch, env: ch.publish("", "q", "a", {"user_id": "other", "expiration": "x"})),
    "priority": (406, "invalid arg 'x-priority' for queue '.*' in vhost '/': \"expected integer, got longstr\"",
                 lambda ch, env: ch.consume(_declared(ch, env), arguments={"x-priority": "x"})),
    "single-active-consumer": (405, r"cannot obtain access to locked queue '.*' in vhost '/'\. basic.get operations are "
                                    "not supported by quorum queues with single active consumer",
                               lambda ch, env: ch.get(_declared(ch, env, **{"x-single-active-consumer": True}))),
    "if-unused": (540, r"cannot delete queue '.*' in vhost '/'\. queue.delete operations with if-unused flag set are not "
                       "supported by quorum queues",
                  lambda ch, env: ch.delete(_declared(ch, env), if_unused=True)),
    "if-empty": (540, r"cannot delete queue '.*' in vhost '/'\. queue.delete operations with if-empty flag set are not "
                      "supported by quorum queues",
                 lambda ch, env: ch.delete(_declared(ch, env), if_empty=True))})
def test_CON_26_words_that_clients_show(env, asked):
    """asked RabbitMQ 3.10.8"""
    code, words, action = asked
    closes = closes_connection if code == 540 else closes_channel
    ch = env.ch()
    with closes(code, f"[A-Z_]+ - {words}"):
        action(ch, env)
        ch.sync()
