"""Queues of numbered jobs, and workers that commit a job's results together with its acknowledgement."""

import collections
import contextlib
import pathlib
import sys

from harness import PATIENCE_S, check, eq, until
from test_stomp_failover import stomp

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "conformance"))
import amqp_wire  # noqa: E402
from stomp_wire import encode  # noqa: E402

PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_management,rabbitmq_stomp"}
QUORUM = {"x-queue-type": "quorum"}
KINDS = {"classic": {}, "quorum": QUORUM}
ONE_COPY = {**QUORUM, "x-quorum-initial-group-size": 1}
PERSISTENT = {"delivery_mode": 2}
BROKEN = (amqp_wire.Eof, EOFError, OSError)


class Refused(Exception):
    """The broker has answered a commit with an error."""


def wire(bed, node, **login):
    """A channel on a connection of its own. Unlike Pika, it can send a request without waiting."""
    with bed[node].network():
        connection = amqp_wire.Connection("127.0.0.1", 5672, timeout=PATIENCE_S)
    bed.on_end(connection.shut)
    return connection.open(**login).channel()


def declare(bed, node, queue, arguments=None):
    """Declares a durable queue, which this node then leads."""
    channel = wire(bed, node)
    channel.declare(queue, arguments, durable=True)
    return channel


def dead_letters_to(queue):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}


def numbers(count):
    return [str(number) for number in range(count)]


def fill(bed, node, queue, count, exchange="", **properties):
    """Publishes the bodies of `numbers(count)`, and waits for their confirms."""
    channel = wire(bed, node)
    channel.confirm()
    for body in numbers(count):
        channel.publish(exchange, queue, body, {**PERSISTENT, **properties})
    eq(channel.wait_confirms()[1], set(), "refused messages")


def ready(channel, queue):
    return channel.declare(queue, passive=True).message_count


def column(bed, node, name):
    return {row["name"]: row[name] for row in bed.rows(node, "list_queues", "name", name)}


def await_lengths(bed, node, **wanted):
    """Waits until these queues hold so many messages, including unacknowledged ones."""
    until(lambda: wanted.items() <= column(bed, node, "messages").items(), f"the lengths are {wanted}",
          last=lambda: column(bed, node, "messages"))


def await_rest(bed, node):
    """Waits until no delivery is held. Settled ones count as held until their results are stored."""
    until(lambda: set(column(bed, node, "messages_unacknowledged").values()) == {0},
          "nothing is unacknowledged", last=lambda: column(bed, node, "messages_unacknowledged"))


def each_once(bodies, wanted, what):
    extra = collections.Counter(bodies)
    extra.subtract(wanted)
    doubled, lost = ([body for body, count in extra.items() if count * sign > 0] for sign in (1, -1))
    check(not doubled and not lost,
          f"{what}: {len(doubled)} of {len(wanted)} are doubled {doubled[:5]},",
          f"{len(lost)} are lost {lost[:5]}")


class AmqpWorker:
    """Holds one job at a time. Each result has the body of its job."""

    def __init__(self, bed, node, queue="jobs", **login):
        self.channel, self.job = wire(bed, node, **login), None
        self.channel.call("tx.select")
        self.channel.qos(1)
        self.channel.consume(queue)

    def take(self):
        self.job = self.channel.delivery()
        return self.job.body.decode()

    def send_commit(self, *targets):
        for target in targets:
            self.channel.publish("", target, self.job.body, PERSISTENT)
        self.channel.ack(self.job.delivery_tag)
        self.channel.send("tx.commit")

    def await_commit(self):
        try:
            self.channel.wait("tx.commit-ok")
        except amqp_wire.ChannelClosed as closed:
            eq(closed.code, 406, closed)
            raise Refused(closed) from None

    def commit(self, *targets):
        self.send_commit(*targets)
        self.await_commit()

    def leave(self):
        self.channel.conn.shut()


class StompWorker(AmqpWorker):
    def __init__(self, bed, node, queue="jobs"):
        self.client, self.job, self.early = stomp(bed, node), None, []
        self.client.sock.settimeout(PATIENCE_S)
        self.client.call("SUBSCRIBE", {"destination": f"/amq/queue/{queue}", "id": "jobs",
                                       "ack": "client-individual", "prefetch-count": 1})

    def take(self):
        self.job = self.early.pop() if self.early else self.client.expect("MESSAGE")
        return self.job.body.decode()

    def send_commit(self, *targets):
        within = {"transaction": "t"}
        sends = [encode("SEND", {"destination": f"/amq/queue/{target}", "persistent": "true", **within},
                        self.job.body) for target in targets]
        self.client.write(b"".join([encode("BEGIN", within), *sends,
                                    encode("ACK", {"id": self.job["ack"], **within}),
                                    encode("COMMIT", {"receipt": "committed", **within})]))

    def await_commit(self):
        while (frame := self.client.read()).command == "MESSAGE":
            self.early.append(frame)
        if frame.command != "RECEIPT":
            raise Refused(frame)

    def leave(self):
        self.client.shut()


WORKERS = {"amqp": AmqpWorker, "stomp": StompWorker}


@contextlib.contextmanager
def refused():
    try:
        yield
    except Refused:
        return
    raise AssertionError("the commit has succeeded")
