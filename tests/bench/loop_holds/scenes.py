"""The rows of the benchmark. Each scene starts with fresh nodes, and its rows run in this order."""

import itertools
import json
import string
import time

from bulk_client import PATIENCE_S, message, request
from scene import USER, VHOST, Scene, needed_row, row


class Messages(Scene):
    """One quorum queue with a backlog."""

    FULL_SIZE = 1_000_000

    @needed_row
    def publish(self) -> None:
        self.client.call("queue.declare", queue="q", durable=True, arguments={"x-queue-type": "quorum"})
        self.client.send(message("", "q", headers={"key": "k"}) * self.size)
        self.await_depth("q", self.size)

    @needed_row
    def deliver(self) -> None:
        self.consumer = self.connect()[0]
        self.consumer.call("basic.qos", prefetch_count=self.size // 20)
        for _ in range(20):
            self.consumer.call("basic.consume", queue="q")
        self.consumer.wait(deliveries=self.size // 20 * 20)

    @needed_row
    def requeue(self) -> None:
        self.consumer.socket.close()
        self.await_depth("q", self.size)

    @row
    def reorder_returned(self) -> None:
        """Message groups put the returned messages back into the order of their arrival."""
        self.set_policy("^q$", {"group-by": "header:key"})
        self.ctl("clear_policy", "-p", VHOST, "bench")

    @row
    def lower_length_limit(self) -> None:
        self.set_policy("^q$", {"max-length": self.size // 2})
        self.await_depth("q", self.size // 2)

    @row
    def purge(self) -> None:
        self.client.call("queue.purge", queue="q")


class Unacked(Scene):
    """One consumer without a prefetch limit on a classic queue."""

    FULL_SIZE = 1_000_000

    @needed_row
    def deliver(self) -> None:
        self.client.call("queue.declare", queue="q", durable=True)
        self.client.call("basic.consume", queue="q")
        self.client.send(message("", "q") * self.size)
        self.client.wait(deliveries=self.size)

    @row
    def nack_all(self) -> None:
        self.client.send(request("basic.nack", multiple=True, requeue=True))
        self.client.wait(deliveries=self.size)

    @row
    def ack_all(self) -> None:
        self.client.send(request("basic.ack", multiple=True))
        self.await_depth("q", 0)


class Transaction(Scene):
    """The same on a transactional channel."""

    FULL_SIZE = 1_000_000

    deliver = Unacked.deliver

    @row
    def commit(self) -> None:
        self.client.call("tx.select")
        self.client.send(request("basic.ack", multiple=True))
        self.client.call("tx.commit")


class Letters(Scene):
    """A backlog in 100 queues, and one queue for their dead letters."""

    FULL_SIZE = 1_000_000

    @needed_row
    def expire(self) -> None:
        self.client.call("queue.declare", queue="dead", durable=True)
        arguments = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}
        for number in range(100):
            self.client.call("queue.declare", queue=f"q{number}", durable=True, arguments=arguments)
            self.client.call("queue.bind", queue=f"q{number}", exchange="amq.fanout")
        self.client.send(message("amq.fanout", "", expiration="2000") * (self.size // 100))
        self.await_depth("dead", self.size // 100 * 100)

    @row
    def delete_queue(self) -> None:
        self.client.call("queue.delete", queue="dead")


class Delayed(Scene):
    """A delayed exchange."""

    FULL_SIZE = 1_000_000

    @row
    def publish_and_release(self) -> None:
        self.client.call("exchange.declare", exchange="later", type="x-delayed-message", durable=True,
                         arguments={"x-delayed-type": "fanout"})
        self.client.call("queue.declare", queue="q", durable=True)
        self.client.call("queue.bind", queue="q", exchange="later")
        self.client.send(message("later", "", headers={"x-delay": 3000}) * self.size)
        self.await_depth("q", self.size)


class Queues(Scene):
    """Durable queues, which are all bound to one exchange."""

    @needed_row
    def declare_and_bind(self) -> None:
        names = [f"q{number}" for number in range(self.size)]
        self.client.call_many("queue.declare", ({"queue": name, "durable": True} for name in names))
        self.client.call_many("queue.bind", ({"queue": name, "exchange": "amq.fanout"} for name in names))

    @row
    def idle_for_5_s(self) -> None:
        time.sleep(5)

    @row
    def page(self) -> None:
        self.http("/api/queues?page=1")

    @row
    def list(self) -> None:
        self.ctl("list_queues", "-p", VHOST, "--timeout", str(PATIENCE_S))

    @row
    def scrape(self) -> None:
        self.http("/metrics/per-object")

    @row
    def status(self) -> None:
        self.http("/api/overview")
        self.ctl("status")
        self.ctl("cluster_status")

    @row
    def explain_stop(self) -> None:
        self.nodes[0].ctl("explain", "stop", self.nodes[0].name, check=False)  # It advises against it.

    @row
    def export_and_import(self) -> None:
        self.http("/api/definitions", self.http("/api/definitions"))

    @row
    def policy(self) -> None:
        self.set_policy(".*", {"max-length": 10})

    @row
    def fan_out(self) -> None:
        self.client.send(message("amq.fanout", ""))
        self.await_depth(f"q{self.size - 1}", 1)

    @row
    def dead_letter(self) -> None:
        """One expired message goes to all queues."""
        last = f"q{self.size - 1}"
        before = self.client.depth(last)
        self.client.call("queue.declare", queue="source", durable=True,
                         arguments={"x-dead-letter-exchange": "amq.fanout"})
        self.client.send(message("", "source", expiration="1"))
        self.await_depth(last, before + 1)

    @row
    def delete_vhost(self) -> None:
        self.ctl("delete_vhost", VHOST)


class Exclusive(Scene):
    """One connection with exclusive queues."""

    @needed_row
    def declare(self) -> None:
        self.client.call_many("queue.declare", [{"exclusive": True}] * self.size)

    @row
    def disconnect(self) -> None:
        self.client.socket.close()
        self.await_count("queues", 0)


class Bindings(Scene):
    """Two topic exchanges, each of which has all its bindings to one queue."""

    @needed_row
    def bind(self) -> None:
        for name in "ab":
            self.client.call("exchange.declare", exchange=name, type="topic", durable=True)
            self.client.call("queue.declare", queue=name, durable=True)
            self.client.call_many("queue.bind", ({"queue": name, "exchange": name, "routing_key": f"k.{n}.*"}
                                                 for n in range(self.size)))

    @row
    def list(self) -> None:
        self.http(f"/api/exchanges/{VHOST}/a/bindings/source")

    @row
    def delete_exchange(self) -> None:
        self.client.call("exchange.delete", exchange="a")

    @row
    def delete_queue(self) -> None:
        self.client.call("queue.delete", queue="b")


class Consumers(Scene):
    """One connection whose consumers share 100 queues."""

    @needed_row
    def subscribe(self) -> None:
        self.client.call_many("queue.declare", ({"queue": f"q{n}", "durable": True} for n in range(100)))
        self.client.call_many("basic.consume", ({"queue": f"q{n % 100}"} for n in range(self.size)))

    @row
    def page(self) -> None:
        self.http("/api/consumers?page=1")

    @row
    def list(self) -> None:
        self.http("/api/consumers")

    @row
    def change_permissions(self) -> None:
        self.ctl("set_permissions", "-p", VHOST, USER, ".*", ".*", "^q")

    @row
    def disconnect(self) -> None:
        self.client.socket.close()
        self.await_count("consumers", 0)


class Channel(Scene):
    """The consumers of one queue, which share one channel."""

    @needed_row
    def subscribe(self) -> None:
        self.client.call("queue.declare", queue="q", durable=True)
        for _ in range(self.size // 100):
            self.client.send(request("basic.consume", queue="q") * 100, answers=100)
            self.client.wait()

    @row
    def close(self) -> None:
        self.client.call("channel.close")


class Workers(Scene):
    """The consumers of one queue, which share 100 connections."""

    @needed_row
    def subscribe(self) -> None:
        self.client.call("queue.declare", queue="q", durable=True)
        for client in self.connect(100):
            client.call_many("basic.consume", [{"queue": "q"}] * (self.size // 100))

    @row
    def show_queue(self) -> None:
        self.http(f"/api/queues/{VHOST}/q")

    @row
    def delete_queue(self) -> None:
        self.client.call("queue.delete", queue="q")


class Connections(Scene):
    """Connections of a user with limits, each of which consumes from its own exclusive queue."""

    FULL_SIZE = 15_000

    @needed_row
    def log_in(self) -> None:
        self.ctl("set_user_limits", USER, '{"max-connections": 1000000, "max-channels": 1000000}')
        self.clients = self.connect(self.size)

    @needed_row
    def subscribe(self) -> None:
        steps = (request("queue.declare", exclusive=True) + request("queue.bind", exchange="amq.fanout")
                 + request("basic.consume", no_ack=True))
        for first in range(0, self.size, 100):
            for client in self.clients[first:first + 100]:
                client.send(steps, answers=3)
            for client in self.clients[first:first + 100]:
                client.wait()

    @row
    def idle_for_5_s(self) -> None:
        time.sleep(5)

    @row
    def page(self) -> None:
        self.http("/api/connections?page=1")

    @row
    def page_of_channels(self) -> None:
        self.http("/api/channels?page=1")

    @row
    def page_of_consumers(self) -> None:
        self.http("/api/consumers?page=1")

    @row
    def page_of_queues(self) -> None:
        self.http("/api/queues?page=1")

    @row
    def list(self) -> None:
        self.http("/api/connections")

    @row
    def scrape(self) -> None:
        self.http("/metrics/per-object")

    @row
    def broadcast(self) -> None:
        self.client.send(message("amq.fanout", ""))
        for client in self.clients:
            client.wait(deliveries=1)

    @row
    def alarm(self) -> None:
        self.ctl("set_vm_memory_high_watermark", "0")
        self.ctl("set_vm_memory_high_watermark", "0.6")

    @row
    def close_all(self) -> None:
        self.ctl("close_all_user_connections", USER, "benchmark")
        for client in self.clients:
            client.socket.close()
        self.await_count("queues", 0)


class Tables(Scene):
    """Each row does one operation on the largest table that it accepts, 20 times.

    The full size fills a frame. Arguments then have 1,024 names and 8,192 nested values.
    """

    FULL_SIZE = 25_000
    TIMES = range(20)

    @needed_row
    def declare(self) -> None:
        self.ctl("set_permissions", "-p", VHOST, "guest", ".*", ".*", ".*")
        names = ("".join(name) for name in itertools.product(string.ascii_letters, repeat=3))
        self.table = dict.fromkeys(itertools.islice(names, self.size))
        self.arguments = {**self.part(1_022), "nested": self.part(8_192)}
        for n in self.TIMES:
            self.client.call("queue.declare", queue=f"q{n}", durable=True, arguments=self.arguments)
            self.client.call("exchange.declare", exchange=f"x{n}", type="headers", arguments=self.arguments)

    def part(self, full_size: int) -> dict[str, object]:
        return dict.fromkeys(itertools.islice(self.table, full_size * self.size // self.FULL_SIZE), True)

    def be_refused(self, arguments: dict[str, object], reason: str) -> None:
        for client in self.connect(len(self.TIMES)):
            try:
                client.call("queue.declare", queue="q0", durable=True, arguments=arguments)
                raise RuntimeError("the declaration was accepted")
            except ConnectionError as refusal:
                if reason not in str(refusal):
                    raise

    @row
    def declare_again(self) -> None:
        backwards = dict(reversed(self.arguments.items()))
        for n in self.TIMES:
            self.client.call("queue.declare", queue=f"q{n}", durable=True, arguments=backwards)

    @row
    def refuse_other_arguments(self) -> None:
        self.be_refused({**self.arguments, "x-max-length": 1}, "inequivalent")

    @row
    def refuse_too_many(self) -> None:
        self.be_refused({**self.table, "x-max-length": 1}, "too many" if self.size > 1_024 else "")

    @row
    def bind_and_unbind(self) -> None:
        for method, n in itertools.product(("queue.bind", "queue.unbind"), self.TIMES):
            self.client.call(method, queue="q0", exchange=f"x{n}", arguments=self.arguments)

    @row
    def consume(self) -> None:
        for n in self.TIMES:
            self.client.call("basic.consume", queue="q0", consumer_tag=f"c{n}", arguments=self.arguments)
            self.client.call("basic.cancel", consumer_tag=f"c{n}")

    @row
    def alter(self) -> None:
        change = json.dumps({"set": dict.fromkeys(self.part(256), 1)}).encode()
        for n in self.TIMES:
            self.http(f"/api/queues/{VHOST}/q{n}/alter", change)

    @row
    def show_queue(self) -> None:
        for n in self.TIMES:
            self.http(f"/api/queues/{VHOST}/q{n}")

    @row
    def export_and_import(self) -> None:
        self.http("/api/definitions", self.http("/api/definitions"))

    @needed_row
    def route_by_headers(self) -> None:
        self.client.call("queue.bind", queue="q1", exchange="x1", arguments=dict.fromkeys(self.part(1_024)))
        self.client.send(message("x1", "", headers=self.table) * len(self.TIMES))
        self.await_depth("q1", len(self.TIMES))

    @row
    def dead_letter(self) -> None:
        self.client.call("queue.declare", queue="source", durable=True,
                         arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q2"})
        self.client.send(message("", "source", headers=self.table, expiration="0") * len(self.TIMES))
        self.await_depth("q2", len(self.TIMES))

    @row
    def get_as_json(self) -> None:
        for _ in self.TIMES:
            self.http(f"/api/queues/{VHOST}/q1/get",
                      b'{"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"}')

    @row
    def publish_as_json(self) -> None:
        body = json.dumps({"properties": {"headers": self.part(20_000)}, "routing_key": "q3",
                           "payload": "", "payload_encoding": "string"}).encode()
        for _ in self.TIMES:
            self.http(f"/api/exchanges/{VHOST}/amq.default/publish", body)

    @row
    def deliver_with_added_headers(self) -> None:
        for kind, how in (("quorum", {}), ("stream", {"x-stream-offset": "first"})):
            consumer = self.connect()[0]
            consumer.call("queue.declare", queue=kind, durable=True, arguments={"x-queue-type": kind})
            consumer.call("basic.qos", prefetch_count=len(self.TIMES))
            consumer.call("basic.consume", queue=kind, arguments=how)
            consumer.send(message("", kind, headers=self.table) * (len(self.TIMES) // 2))
            consumer.wait(deliveries=len(self.TIMES) // 2)
            if kind == "quorum":
                consumer.send(request("basic.nack", multiple=True, requeue=True))
                consumer.wait(deliveries=len(self.TIMES) // 2)


class Temporary(Scene):
    """Three nodes, of which the third has auto-delete queues."""

    NODES = 3

    @needed_row
    def declare(self) -> None:
        self.connect(member=2)[0].call_many("queue.declare", [{"auto_delete": True}] * self.size)
        self.await_count("queues", self.size)

    @row
    def node_dies(self) -> None:
        self.nodes[2].kill9()
        self.await_count("queues", 0)


class Replicated(Scene):
    """Three nodes with durable queues, which are declared through the third."""

    NODES = 3

    @needed_row
    def declare(self) -> None:
        queues = ({"queue": f"q{number}", "durable": True} for number in range(self.size))
        self.connect(member=2)[0].call_many("queue.declare", queues)

    @row
    def status(self) -> None:
        self.ctl("cluster_status")
        self.ctl("balancing_status", tool="rabbitmq-queues")

    @row
    def node_dies(self) -> None:
        self.nodes[2].kill9()
        queues = ({"queue": f"q{number}", "passive": True} for number in range(self.size))
        self.client.call_many("queue.declare", queues)


SCENES = Scene.__subclasses__()
