"""AMQP 1.0 as RabbitMQ's own libraries use it, where they rely on the server and not on the standard."""

import re
import time

from amqp10_wire import Array, Composite, Described, Int, Sym, connect, encode, message
from harness import case, eq, has, until
from test_amqp10 import SETTLED, client, condition, filled
from test_amqp10_management import Management

MIXED, FIRST, SECOND = 2, 0, 1
NULL_VALUE = b"\x00\x53\x77\x40"
DATA = message(b"body")


def request(method, path):
    return encode(Composite("properties", message_id="id", to=path, subject=method, reply_to="$me"))


def answer(link, payload):
    link.client.transfer(link.out, payload, settled=True)
    return link.client.receive(link.back)


@case(oracle=4, table={"value-first": lambda asked: NULL_VALUE + asked,
                       "two-values": lambda asked: NULL_VALUE + asked + NULL_VALUE,
                       "header-last": lambda asked: asked + NULL_VALUE + encode(Composite("header")),
                       "two-properties": lambda asked: request("GET", "/queues/other") + asked + NULL_VALUE})
def test_the_sections_of_a_request_may_have_any_order(env, arrange):
    _, queue, address = filled(env, b"1", b"2")
    link = Management(env)
    eq(answer(link, arrange(request("GET", address))).value["name"], queue)
    eq(answer(link, arrange(request("DELETE", address + "/messages"))).value, {"message_count": 2})
    eq(answer(link, arrange(request("DELETE", address))).value, {"message_count": 0})
    link.ask(404, "GET", address)


@case(oracle=4)
def test_the_booleans_of_an_answer_have_two_bytes(env):
    link, queue = Management(env), env.name()
    nested = {"flag": True, "list": [False], "map": {"inner": True}}
    for method, value in (("PUT", {"exclusive": True, "arguments": nested}), ("GET", None)):
        link.send(method, f"/queues/{queue}", value)
        raw = link.client.receive(link.back).raw["value"]
        for piece in (b"durable\x56\x01", b"exclusive\x56\x01", b"auto_delete\x56\x00", b"flag\x56\x01",
                      b"list\xc0\x03\x01\x56\x00", b"inner\x56\x01"):
            has(raw, piece)
    link.ask(204, "POST", "/bindings", {"source": "amq.match", "destination_queue": queue,
                                        "binding_key": "", "arguments": {"flag": False}})
    link.send("GET", f"/bindings?src=amq.match&dstq={queue}&key=")
    has(link.client.receive(link.back).raw["value"], b"flag\x56\x00")


@case(oracle=4)
def test_a_property_that_the_queue_type_lacks_is_a_bad_request(env):
    link, path = Management(env), f"/queues/{env.name()}"
    for kind in ("quorum", "stream"):
        for wrong in ({"exclusive": True}, {"auto_delete": True}, {"durable": False}):
            why = link.ask(400, "PUT", path, {"arguments": {"x-queue-type": kind}, **wrong})
            has(why, "invalid property")
    link.ask(409, "PUT", path, {"arguments": {"x-queue-type": "stream", "x-message-ttl": 5}})


@case(oracle=4)
def test_of_two_destinations_the_queue_is_bound(env):
    _, queue, _ = filled(env)
    link = Management(env)
    link.ask(204, "POST", "/bindings", {"source": "amq.direct", "destination_exchange": "",
                                        "destination_queue": queue, "binding_key": queue, "arguments": {}})
    eq(len(link.ask(200, "GET", f"/bindings?src=amq.direct&dstq={queue}&key={queue}")), 1)


@case(oracle=4)
def test_the_description_of_a_reply_queue(env):
    volatile = {"dynamic": True, "expiry_policy": "link-detach",
                "capabilities": Array([Sym("rabbitmq:volatile-queue")])}
    attached = client(env).attach(True, None, volatile, snd_settle_mode=SETTLED, rcv_settle_mode=SECOND)
    eq(attached.rcv_settle_mode, SECOND)
    shown = Management(env).ask(200, "GET", attached.source.address)
    eq([shown[key] for key in ("type", "exclusive", "auto_delete", "arguments", "consumer_count")],
       ["rabbit_volatile_queue", False, True, {}, 1])


@case(oracle=4)
def test_attach_names_the_settle_modes_of_the_client(env):
    _, _, address = filled(env, b"1")
    c = client(env)
    attached = c.attach(True, address, snd_settle_mode=SETTLED, rcv_settle_mode=SECOND)
    eq((attached.snd_settle_mode, attached.rcv_settle_mode), (SETTLED, SECOND))
    c.credit(attached.handle, 1)
    eq(c.receive(attached.handle).transfer.settled, True)
    eq(c.attach(False, address, snd_settle_mode=SETTLED, rcv_settle_mode=SECOND).rcv_settle_mode, FIRST)
    for receiver in (True, False):
        for mode, target, wanted in ((MIXED, address, "not-implemented"),
                                     (SETTLED, address + "-", "not-found")):
            refused = c.attach(receiver, target, snd_settle_mode=mode, rcv_settle_mode=SECOND)
            eq((refused.snd_settle_mode, refused.rcv_settle_mode), (mode, SECOND))
            eq(condition(c.expect("detach", handle=refused.handle)), wanted)


@case(oracle=4, table={"source": True, "target": False})
def test_a_dynamic_terminus_tells_its_lifetime(env, receiver):
    attached = client(env).attach(receiver, None, {"dynamic": True,
                                                   "capabilities": Array([Sym("temporary-queue")])})
    terminus = attached.source if receiver else attached.target
    eq([terminus.expiry_policy, terminus.dynamic_node_properties],
       ["link-detach", {"lifetime-policy": Described("amqp:delete-on-close:list", []),
                        "supported-dist-modes": ["move"]}])


@case(oracle=4)
def test_the_filters_in_the_answer_have_descriptors(env):
    _, _, address = filled(env, b"1", kind="stream")
    c, name = client(env), "rabbitmq:stream-offset-spec"
    eq(c.attach(True, address).source.filter, None)
    eq(c.attach(True, address, {"filter": {name: "first"}}).source.filter, {name: Described(name, "first")})


@case(oracle=4)
def test_the_sections_of_a_message_may_have_any_order(env):
    _, _, address = filled(env)
    c = client(env)
    sender, receiver = c.sender(address), c.receiver(address)
    properties = encode(Composite("properties", subject="s")) + encode(Described(0x74, {"n": Int(1)}))
    front = encode(Described(0x72, {Sym("x-a"): "b"})) + encode(Composite("header", durable=True))
    for payload in (front + DATA + properties, front + NULL_VALUE + properties):
        eq(c.publish(sender, payload).kind, "accepted")
        got = c.receive(receiver)
        eq([got.properties.subject, got.application, got.annotations["x-a"], got.header.durable],
           ["s", {"n": 1}, "b", True])
        has(payload, got.raw.get("data") or got.raw["value"])


@case(oracle=False, reason="RabbitMQ does not read the sections behind the body")
def test_a_user_id_behind_the_body_is_checked(env):
    ch, queue, address = filled(env)
    c, forged = client(env), DATA + encode(Composite("properties", user_id=b"root"))
    c.transfer(c.sender(address), forged)
    eq(condition(c.expect("detach")), "unauthorized-access")
    ch.publish_confirmed("", queue, forged, {"type": "amqp-1.0"})
    got = c.receive(c.receiver(address))
    eq([got.data, got.properties.user_id], [forged, None])


@case(oracle=False, reason="RabbitMQ declares a queue without a name")
def test_an_empty_target_address_is_the_anonymous_relay(env):
    _, _, address = filled(env)
    c = client(env)
    eq(c.publish(c.sender(""), message(b"m", properties={"to": address})).kind, "accepted")
    eq(c.receive(c.receiver(address)).data, b"m")


@case(oracle=4)
def test_a_message_to_an_internal_exchange_ends_only_its_link(env):
    c, path = client(env), f"/exchanges/{env.name('x')}"
    Management(env).ask(204, "PUT", path, {"internal": True})
    c.transfer(c.sender(None), message(b"m", properties={"to": path}))
    eq(condition(c.expect("detach")), "unauthorized-access")
    c.sender(None)


@case(oracle=4)
def test_a_link_and_a_session_may_be_closed_twice(env):
    c = client(env)
    sender = c.sender(None)
    c.detach(sender)
    c.send("detach", handle=sender, closed=True)
    c.send("end")
    eq(c.expect("end").error, None)
    c.send("end")
    c.send("detach", handle=sender, closed=True)
    c.begin()


@case(oracle=4)
def test_a_refused_virtual_host_gets_no_frame(env):
    refused, before = [], time.monotonic()
    for login, vhost in (((), env.name("none")), ((env.user(), "pw"), env.vhost())):
        c = connect(env)
        eq(c.log_in(*login), 0)
        c.send_open(vhost)
        c.send("begin", next_outgoing_id=0, incoming_window=1, outgoing_window=1)
        refused.append((c, vhost))
    for c, vhost in refused:
        try:
            eq(c.file.read(), b"")
        except ConnectionResetError:
            pass
        until(lambda: re.search(f"{vhost}.* (not found|refused|failed|does not exist)",
                                env.node.log.read_text()), "the reason in the log")
    assert time.monotonic() - before > 2.5
