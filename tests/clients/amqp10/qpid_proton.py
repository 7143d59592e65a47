"""Qpid Proton's Python client, and the program of docs/develop/amqp10.md."""

import pathlib
import re
import subprocess
import sys
import uuid

from proton import ConnectionException, Delivery, Message, symbol
from proton.handlers import MessagingHandler
from proton.reactor import Container, DurableSubscription
from proton.utils import BlockingConnection, LinkDetached, SyncRequestResponse

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "python"))
from report import PORT, case, check, end, equal  # noqa: E402

URL = f"amqp://guest:guest@127.0.0.1:{PORT}"


def connect(**options):
    return BlockingConnection(URL, timeout=60, **options)


def round_trip(body):
    connection = connect(max_frame_size=4096)
    address = f"proton-{uuid.uuid4()}"
    sent = Message(body=body, id=uuid.uuid4(), subject="s", properties={"n": 7},
                   annotations={symbol("x-a"): [1]})
    connection.create_sender(address).send(sent)
    receiver = connection.create_receiver(address)
    first = receiver.receive()
    receiver.release(delivered=False)
    again = receiver.receive()
    receiver.accept()
    equal((again.body, again.id, again.subject, again.properties), (body, sent.id, "s", {"n": 7}))
    equal((first.first_acquirer, again.first_acquirer, again.annotations["x-a"]), (True, False, [1]))
    connection.close()


def refusals():
    connection = BlockingConnection(f"127.0.0.1:{PORT}", timeout=60, allowed_mechs="ANONYMOUS")
    try:
        connection.create_receiver("/queues/proton-none")
        check(False, "the link was attached")
    except LinkDetached as detached:
        equal(detached.condition, "amqp:not-found")
    sender = connection.create_sender("/exchanges/amq.direct/proton-none")
    sent = sender.send(Message(body="m"), error_states=[])
    equal(sent.remote_state, Delivery.RELEASED)
    connection.close()


def request_and_response():
    """The client's own pattern: a dynamic source for the reply. The request is its own reply here."""
    connection = connect()
    caller = SyncRequestResponse(connection)
    equal(caller.call(Message(body="ping", address=caller.reply_to)).body, "ping")
    connection.close()


class Many(MessagingHandler):
    """Sends and receives more messages than one credit or one window allows."""

    COUNT = 600

    def __init__(self):
        super().__init__(prefetch=50)
        self.sent, self.accepted, self.received = 0, 0, []

    def on_start(self, event):
        connection = event.container.connect(URL, reconnect=False)
        event.container.create_receiver(connection, "proton-many", options=DurableSubscription())
        event.container.create_sender(connection, "/queues/proton-many")

    def on_sendable(self, event):
        while event.sender.credit and self.sent < self.COUNT:
            event.sender.send(Message(body=self.sent, durable=True))
            self.sent += 1

    def on_accepted(self, event):
        self.accepted += 1
        self.close_if_done(event)

    def on_message(self, event):
        self.received.append(event.message.body)
        self.close_if_done(event)

    def close_if_done(self, event):
        if self.accepted == len(self.received) == self.COUNT:
            event.connection.close()


def many():
    handler = Many()
    Container(handler).run()
    equal((handler.accepted, handler.received), (Many.COUNT, list(range(Many.COUNT))))


def unknown_virtual_host():
    try:
        connect(virtual_host="vhost:none")
    except ConnectionException:
        return
    check(False, "the connection was opened")


def first_program():
    page = (HERE.parents[2] / "docs/develop/amqp10.md").read_text()
    program, output = re.search(r"```python\n(.*?)```\s*```text\n(.*?)```", page, re.S).groups()
    program = program.replace("5672", str(PORT)).replace("/hello", "/proton-hello")
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60)
    equal(done.stdout, output, done.stderr)


case("a value", round_trip, {"list": [1, 2.5, "three"]})
case("a message of many frames", round_trip, b"x" * 140_000)
case("refusals", refusals)
case("an unknown virtual host", unknown_virtual_host)
case("request and response", request_and_response)
case("many messages", many)
case("the first program of the manual", first_program)
end()
