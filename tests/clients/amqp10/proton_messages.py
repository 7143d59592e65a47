"""Qpid Proton's Python client: the management link, stream filters, and conversion for Pika."""

import pathlib
import sys
import uuid

import pika
from proton import Described, Message, symbol, timestamp, ulong
from proton.reactor import AtMostOnce, Filter, LinkOption
from proton.utils import BlockingConnection

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "python"))
from report import HOST, PORT, case, end, equal  # noqa: E402


class Paired(LinkOption):
    def apply(self, link):
        link.source.address = link.target.address = "/management"
        link.properties = {symbol("paired"): True}


connection = BlockingConnection(f"amqp://guest:guest@{HOST}:{PORT}", timeout=60)
requests = connection.create_sender("/management", name="pair", options=[Paired(), AtMostOnce()])
responses = connection.create_receiver("/management", name="pair", options=[Paired(), AtMostOnce()])


def ask(status, method, path, value):
    request = Message(id=uuid.uuid4(), address=path, subject=method, reply_to="$me", body=value)
    requests.send(request)
    response = responses.receive()
    equal((response.subject, response.correlation_id), (str(status), request.id), response.body)
    return response.body


def declare(name, arguments):
    ask(201, "PUT", f"/queues/{name}", {"arguments": arguments})
    return connection.create_sender(f"/queues/{name}")


def receive(receiver):
    got = receiver.receive()
    receiver.accept()
    return got


def management():
    declare("proton-managed", {"x-queue-type": "quorum"}).close()
    ask(204, "PUT", "/exchanges/proton-managed", {"type": "fanout"})
    ask(204, "POST", "/bindings", {"source": "proton-managed", "destination_queue": "proton-managed",
                                   "binding_key": "", "arguments": {}})
    connection.create_sender("/exchanges/proton-managed").send(Message(body="m"))
    queue = ask(200, "GET", "/queues/proton-managed", None)
    equal((queue["type"], queue["message_count"], list(queue["replicas"])), ("quorum", 1, [queue["leader"]]))
    equal(ask(200, "DELETE", "/queues/proton-managed", None), {"message_count": 1})


def filters():
    sender = declare("proton-filtered", {"x-queue-type": "stream"})
    for n in range(10):
        sender.send(Message(body=n, subject=f"{n % 2}.s", properties={"n": n}))
    start = symbol("rabbitmq:stream-offset-spec")
    for name, wanted, bodies in (
            ("sql-filter", Described(symbol("amqp:sql-filter"), "n > 5 AND p.subject LIKE '1%'"), [7, 9]),
            ("properties", Described(ulong(0x173), {symbol("subject"): "&p:0"}), [0, 2, 4])):
        options = Filter({start: Described(start, "first"), symbol(name): wanted})
        receiver = connection.create_receiver("/queues/proton-filtered", name=name, options=options)
        equal([receive(receiver).body for _ in bodies], bodies)


def conversion():
    """Pika gets a message of Proton, rejects it, and Proton reads the dead letter and Pika's answer."""
    declare("proton-dead", {})
    sender = declare("proton-converted", {"x-dead-letter-exchange": "",
                                          "x-dead-letter-routing-key": "proton-dead"})
    sent = Message(body=b"bytes", inferred=True, id=uuid.uuid4(), reply_to="/queues/proton-dead",
                   properties={"at": timestamp(5000), "s": "é"})
    sender.send(sent)
    with pika.BlockingConnection(pika.ConnectionParameters(HOST, PORT)) as other:
        channel = other.channel()
        method, got, body = next(channel.consume("proton-converted"))
        equal((body, got.message_id, got.headers["s"]), (b"bytes", sent.id.urn, "é"))
        channel.basic_reject(method.delivery_tag, requeue=False)
        receiver = connection.create_receiver("/queues/proton-dead")
        dead = receive(receiver)
        equal((dead.id, dead.properties), (sent.id, sent.properties))
        equal([death["reason"] for death in dead.annotations["x-opt-deaths"]], ["rejected"])
        channel.basic_publish("", got.reply_to, b"answer",
                              pika.BasicProperties(correlation_id=got.message_id, headers={"n": 1}))
        answer = receive(receiver)
        equal((answer.body, answer.correlation_id, answer.properties), (b"answer", sent.id, {"n": 1}))


case("the management link", management)
case("filters of a stream", filters)
case("conversion", conversion)
connection.close()
responses = None  # its finaliser fails once the interpreter shuts down
end()
