"""The requests of the AMQP 1.0 address /management."""

from amqp10_wire import Array, Composite, Sym, UInt, ULong, connect, message
from harness import case, count, eq, has, until
from tokens import Issuer

NEW = dict(oracle=False, reason="the rules are those of RabbitMQ 4.2")


class Management:
    """A connection with a pair of management links."""

    def __init__(self, env, vhost=None, **login):
        self.client = connect(env).start(vhost, **login)
        pair = dict(name="pair", snd_settle_mode=1, properties={"paired": True},
                    source=Composite("source", address="/management"),
                    target=Composite("target", address="/management"))
        self.out = self.client.attach(False, None, **pair).handle
        self.back = self.client.attach(True, None, **pair).handle
        self.first_flow = self.client.expect("flow", handle=self.out)
        self.client.credit(self.back, 1000)

    def send(self, method, path, value=None, id="id"):
        properties = {"message_id": id, "to": path, "subject": method, "reply_to": "$me"}
        self.client.transfer(self.out, message(value=value, properties=properties), settled=True)

    def ask(self, status, method, path, value=None):
        self.send(method, path, value)
        got = self.client.receive(self.back)
        eq(got.properties.subject, str(status), f"{method} {path}: {got.value}")
        return got.value


@case(**NEW)
def test_requests_are_answered_in_their_order(env):
    link = Management(env, env.vhost())
    eq(link.first_flow.link_credit, 8)
    link.send("PUT", "/queues/q", {}, ULong(1))
    link.send("PUT", "/exchanges/x", {}, b"2")
    link.send("POST", "/bindings",
              {"source": "x", "destination_queue": "q", "binding_key": "", "arguments": {}}, "3")
    answers = [link.client.receive(link.back) for _ in range(3)]
    eq([(got.properties.correlation_id, got.properties.subject) for got in answers],
       [(1, "201"), (b"2", "204"), ("3", "204")])
    eq([answers[2].application, answers[2].value], [{"http:response": "1.1"}, None])
    for method, path in (("GET", "/nothing"), ("PATCH", "/queues/q"), ("GET", "queues/q"),
                         ("GET", "/queues/%zz")):
        eq(type(link.ask(400, method, path)), str)


@case(**NEW)
def test_queues_are_declared_and_described(env):
    vhost = env.vhost()
    link, ch = Management(env, vhost), env.ch(vhost=vhost)
    wanted = {"arguments": {"x-max-length": 5, Sym("x-queue-type"): "quorum"}}
    made = link.ask(201, "PUT", "/queues/a%2Fb%20c", wanted)
    eq([type(made[key]) for key in ("message_count", "consumer_count", "replicas")], [ULong, UInt, Array])
    has(made.pop("replicas"), made.pop("leader"))
    eq(made, {"name": "a/b c", "vhost": vhost, "type": "quorum", "durable": True, "exclusive": False,
              "auto_delete": False, "message_count": 0, "consumer_count": 0, **wanted})
    ch.confirm()
    ch.publish_confirmed("", "a/b c")
    eq(link.ask(200, "PUT", "/queues/a%2Fb%20c", wanted)["message_count"], 1)
    eq(link.ask(200, "GET", "/queues/a%2Fb%20c")["message_count"], 1)
    has(link.ask(409, "PUT", "/queues/a%2Fb%20c", {"arguments": {"x-queue-type": "quorum"}}),
        "inequivalent arg")
    has(link.ask(409, "PUT", "/queues/b", {"arguments": {"x-message-ttl": "soon"}}), "x-message-ttl")
    eq(link.ask(404, "GET", "/queues/b"), f"queue 'b' in vhost '{vhost}' not found")
    for name, value in (("", {}), ("b", {"colour": 1}), ("b", {"durable": 1}), ("b", None), ("b%0A", {}),
                        ("b" * 256, {})):
        link.ask(400, "PUT", f"/queues/{name}", value)
    has(link.ask(403, "PUT", "/queues/amq.b", {}), "reserved prefix 'amq.'")


@case(**NEW)
def test_an_exclusive_queue_belongs_to_its_connection(env):
    vhost = env.vhost()
    owner, other = Management(env, vhost), Management(env, vhost)
    eq(owner.ask(201, "PUT", "/queues/q", {"exclusive": True})["arguments"], {"x-queue-type": "classic"})
    has(other.ask(400, "PUT", "/queues/q", {"exclusive": True}), "exclusive access")
    has(other.ask(400, "DELETE", "/queues/q"), "exclusive access")
    owner.client.shut()
    until(lambda: not env.rows("list_queues", "name", vhost=vhost), "the queue is deleted")


@case(**NEW)
def test_queues_are_purged_and_deleted(env):
    vhost = env.vhost()
    link, ch = Management(env, vhost), env.ch(vhost=vhost)
    link.ask(201, "PUT", "/queues/q", {})
    ch.confirm()
    for path in ("/queues/q/messages", "/queues/q"):
        ch.publish_confirmed("", "q")
        eq(link.ask(200, "DELETE", path), {"message_count": 1})
    eq(link.ask(200, "DELETE", "/queues/q"), {"message_count": 0})
    link.ask(404, "DELETE", "/queues/q/messages")
    link.ask(201, "PUT", "/queues/s", {"arguments": {"x-queue-type": "stream"}})
    has(link.ask(400, "DELETE", "/queues/s/messages"), "purge not supported")


@case(**NEW)
def test_a_management_link_declares_and_deletes_exchanges(env):
    vhost = env.vhost()
    link = Management(env, vhost)
    wanted = {"type": "topic", "durable": False, "internal": True,
              "arguments": {"alternate-exchange": "other"}}
    for _ in range(2):
        link.ask(204, "PUT", "/exchanges/x", wanted)
    shown = env.http("GET", f"/api/exchanges/{vhost}/x")[1]
    eq({key: shown[key] for key in wanted}, wanted)
    has(link.ask(409, "PUT", "/exchanges/x", {}), "inequivalent arg")
    link.ask(400, "PUT", "/exchanges/y", {"type": "nothing"})
    link.ask(204, "PUT", "/exchanges/amq.direct", {})
    for method, name in (("PUT", "amq.y"), ("PUT", ""), ("DELETE", "amq.direct"), ("DELETE", "")):
        link.ask(403, method, f"/exchanges/{name}", {} if method == "PUT" else None)
    for _ in range(2):
        link.ask(204, "DELETE", "/exchanges/x")
    eq(env.http("GET", f"/api/exchanges/{vhost}/x")[0], 404)


@case(node="tokens", **NEW)
def test_a_token_is_renewed(env):
    issuer, path = Issuer(env.suite.nodes.folder), f"/exchanges/{env.name('x')}"
    link = Management(env, user="tess", password=issuer.token("mq.read:*/*"))
    link.ask(204, "PUT", "/auth/tokens", issuer.token().encode())
    link.ask(204, "DELETE", path)
    link.send("PUT", "/auth/tokens", issuer.token(key="other").encode())
    eq(link.client.expect("close").error.condition, "amqp:unauthorized-access")


@case(table={"queue": ("q", "destination_queue", "/queues/"),
             "exchange": ("e", "destination_exchange", "/exchanges/")},
      **NEW)
def test_a_management_link_creates_lists_and_deletes_bindings(env, row):
    letter, destination, path = row
    vhost = env.vhost()
    link, ch = Management(env, vhost), env.ch(vhost=vhost)
    plain = {"source": "amq.direct", destination: "d;1", "binding_key": "k =+", "arguments": {}}
    other = {**plain, "arguments": {"a": 1}}
    link.ask(400, "POST", "/bindings", plain)
    link.ask(201 if letter == "q" else 204, "PUT", f"{path}d%3B1", {})
    for binding in (plain, other, {**plain, "binding_key": "k =+2"}):
        link.ask(204, "POST", "/bindings", binding)
    link.ask(403, "POST", "/bindings", {**plain, "source": ""})
    link.ask(400, "POST", "/bindings", {"source": "amq.direct"})
    query = f"/bindings?src=amq.direct&dst{letter}=d%3B1&key=k+%3D%2B"
    listed = link.ask(200, "GET", query)
    locations = [binding.pop("location") for binding in listed]
    eq([listed, locations[0]],
       [[plain, other], f"/bindings/src=amq.direct;dst{letter}=d%3B1;key=k%20%3D%2B;args="])
    if letter == "q":
        ch.confirm()
        ch.publish_confirmed("amq.direct", "k =+")
        eq(count(ch, "d;1"), 1)
    for location, left in ((locations[1], 1), (locations[1], 1), (locations[0], 0), (locations[0], 0)):
        link.ask(204, "DELETE", location)
        eq(len(link.ask(200, "GET", query)), left)
    link.ask(400, "DELETE", "/bindings/src=amq.direct")


@case(table={"declare": ("PUT", "/queues/q", {}), "purge": ("DELETE", "/queues/q/messages", None),
             "unbind": ("DELETE", "/bindings/src=amq.direct;dstq=q;key=;args=", None)}, **NEW)
def test_a_request_without_permission_ends_the_session(env, request):
    link = Management(env, user=env.user("^$", "^$", "^$"), password="pw")
    link.send(*request)
    error = link.client.expect("end").error
    eq(error.condition, "amqp:unauthorized-access")
    has(error.description, "access to queue 'q' in vhost '/' refused")
