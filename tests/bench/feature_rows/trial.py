"""The rows and their scenes, and the trial, which is one row at one size on one broker."""

import collections
import contextlib
import dataclasses
import http.client
import json
import math
import random
import socket
import ssl
import statistics
import time
from collections.abc import Callable

import amqp_wire
from measured_broker import PATIENCE_S, tool_seconds, until

PARTS = 3
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}
HEADERS = {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "content-type": "application/json"}


@dataclasses.dataclass(frozen=True)
class Scene:
    """The quantity that grows tenfold. The rows of a scene share a virtual host, which `build` fills."""

    what: str
    usual_size: int
    build: Callable = lambda trial: None
    follows_scale: bool = True


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    scene: Scene
    unit: str
    run: Callable
    in_rabbitmq: bool
    least_nodes: int


def rows(scene, interface, unit, table, in_rabbitmq=True, least_nodes=1):
    """`table` maps the name of each feature to a function that takes a Trial."""
    return [Row(f"{interface}: {feature}", scene, unit, run, in_rabbitmq, least_nodes)
            for feature, run in table.items()]


def check(got, expected, what):
    if got != expected:
        raise AssertionError(f"{what}: expected {expected!r:.200}, got {got!r:.200}")


def require(condition, what):
    check(bool(condition), True, what)


class Awaited:
    """The bodies that must arrive. It is true until all have come. A filter may let others through."""

    def __init__(self, bodies, allows_others=False):
        self.missing, self.left = collections.Counter(bodies), len(bodies)
        self.allows_others, self.arrived = allows_others, []

    def __bool__(self):
        return self.left > 0

    def strike(self, body):
        if self.missing[body] > 0:
            self.missing[body] -= 1
            self.left -= 1
            self.arrived.append(body)
        elif not self.allows_others:
            raise AssertionError("a message has arrived that was not sent, or has arrived too often")


class Sample(collections.namedtuple("Sample", "operations cpu_s idle_s tool_s")):
    @property
    def broker_s(self):
        return max(self.cpu_s - self.idle_s, self.cpu_s / 10)


class Cost:
    """Is the median of three parts of the samples, which leaves out a burst that another row has caused."""

    def __init__(self):
        self.samples = []

    def _median(self, figure):
        count = len(self.samples)
        parts = (self.samples[count * part // PARTS:count * (part + 1) // PARTS] for part in range(PARTS))
        return statistics.median(figure(Sample(*map(sum, zip(*part)))) for part in parts if part)

    @property
    def microseconds(self):
        return 1e6 * self._median(lambda part: (part.broker_s + part.tool_s) / part.operations)

    @property
    def broker_microseconds(self):
        return 1e6 * self._median(lambda part: part.broker_s / part.operations)

    @property
    def has_tool(self):
        return any(sample.tool_s for sample in self.samples)

    @property
    def is_rough(self):
        """Whether the idle broker would have used most of the broker's share."""
        return self._median(lambda part: part.cpu_s - 2 * part.idle_s) < 0


class Trial(contextlib.ExitStack):
    """Draws the inputs, owns the objects and connections, and adds up the cost.

    Equal seeds give both brokers equal inputs. `shared` is the result of the scene's `build`.
    """

    def __init__(self, broker, vhost, size, seed, seconds=0, warms_up=False, shared=None):
        super().__init__()
        self.broker, self.vhost, self.size, self.draw = broker, vhost, size, random.Random(seed)
        self.seconds, self.shared, self.cost = seconds, shared, Cost()
        self.queue_type = "quorum" if len(broker.nodes) > 1 else "classic"
        self._is_warming_up, self._channel, self._web = warms_up, None, {}

    def rounds(self):
        """Yields for the warm-up, and then at least once, until the time is over."""
        if self._is_warming_up:
            yield
            self.cost, self._is_warming_up = Cost(), False
        end = time.monotonic() + self.seconds
        yield
        while time.monotonic() < end:
            yield

    def _clocks(self):
        return self.broker.cpu_seconds(), tool_seconds(), time.monotonic()

    def _add_sample(self, operations, began):
        cpu_s, tool_s, seconds = (now - then for now, then in zip(self._clocks(), began))
        self.cost.samples.append(Sample(operations, cpu_s, self.broker.idle_share * seconds, tool_s))

    @contextlib.contextmanager
    def timed(self, operations):
        self.broker.rest()
        began = self._clocks()
        yield
        self.broker.rest()
        self._add_sample(operations, began)

    def repeat(self, operation, each=1, most=math.inf):
        """Times calls of `operation`, each of which counts so often. Returns the number of all calls."""
        calls = int(self._is_warming_up)
        if self._is_warming_up:
            operation()
        self.broker.rest()
        end, is_over = time.monotonic() + self.seconds, False
        while not is_over:
            began, first = self._clocks(), calls
            part_end = min(end, time.monotonic() + self.seconds / PARTS)
            while calls == first or (time.monotonic() < part_end and calls < most):
                operation()
                calls += 1
            if is_over := time.monotonic() >= end or calls >= most:
                self.broker.rest()
            self._add_sample((calls - first) * each, began)
        return calls

    def name(self):
        return "n" + self.draw.randbytes(self.draw.randint(6, 14)).hex()

    def body(self):
        return self.draw.randbytes(self.draw.randint(100, 1000))

    def bodies(self, count=None):
        return [self.body() for _ in range(self.size if count is None else count)]

    def socket(self, listener, member=0):
        return socket.create_connection(("127.0.0.1", self.broker.ports[member][listener]), PATIENCE_S)

    def connect(self, member=0, tls=False, **login):
        """An open connection of AMQP 0-9-1, which the caller must close."""
        context = ssl.create_default_context(cafile=self.broker.folder / "ca.pem") if tls else None
        if context:
            context.check_hostname = False
        port = self.broker.ports[member]["amqps" if tls else "amqp"]
        connection = amqp_wire.Connection("127.0.0.1", port, timeout=PATIENCE_S, tls=context)
        return connection.open(**{"vhost": self.vhost, **login})

    def new_channel(self, **options):
        connection = self.connect(**options)
        self.callback(connection.shut)
        return connection.channel()

    @property
    def channel(self):
        if not self._channel:
            self._channel = self.new_channel()
        elif self._channel.closed:  # A failed row must still delete its objects.
            self._channel = self._channel.conn.channel()
        return self._channel

    def queue(self, arguments=None, kind=None):
        name = self.name()
        self.channel.declare(name, {"x-queue-type": kind or self.queue_type, **(arguments or {})},
                             durable=True)
        self.callback(lambda: self.channel.delete(name))
        return name

    def exchange(self, kind, arguments=None):
        name = self.name()
        self.channel.exchange(name, kind, arguments, durable=True)
        self.callback(lambda: self.channel.xdelete(name))
        return name

    def depth(self, queue):
        return self.channel.declare(queue, passive=True).message_count

    def await_depth(self, queue, count):
        until(lambda: self.depth(queue) == count, f"the queue has {count} messages")

    def fetch(self, method, path, body=None, listener="http"):
        """The status and the body of an answer. `{}` in the path stands for the virtual host."""
        link, last_used = self._web.get(listener, (None, 0))
        if time.monotonic() - last_used > 2:  # RabbitMQ closes a connection that has been idle for a while.
            link = http.client.HTTPConnection("127.0.0.1", self.broker.ports[0][listener], timeout=PATIENCE_S)
            self.callback(link.close)
        link.request(method, path.replace("{}", self.vhost),
                     None if body is None else json.dumps(body).encode(), HEADERS)
        answer = link.getresponse()
        result = answer.status, answer.read()
        self._web[listener] = link, time.monotonic()
        return result

    def api(self, method, path, body=None, status=None):
        """The decoded answer of a request that must succeed, with `status` if that is given."""
        got, data = self.fetch(method, "/api" + path, body)
        require(got == status if status else got < 300, f"{method} {path} has given {got} {data[:200]!r}")
        return json.loads(data) if data else None

    def put(self, path, body):
        """Creates an object for the rest of the trial."""
        self.api("PUT", path, body)
        self.callback(self.fetch, "DELETE", "/api" + path)

    def add_vhost(self, name):
        self.put(f"/vhosts/{name}", {})
        self.api("PUT", f"/permissions/{name}/guest", EVERYTHING)

    def policy(self, name, definition, kind="queues"):
        self.put("/policies/{}/" + self.name(),
                 {"pattern": f"^{name}$", "definition": definition, "apply-to": kind})

    def tool(self, line, program="rabbitmqctl"):
        """The output of a command that must succeed. `{}` stands for the virtual host."""
        words = line.replace("{}", self.vhost).split()
        return self.broker.nodes[0].ctl("-q", *words, tool=program, timeout=PATIENCE_S).out
