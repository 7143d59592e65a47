"""The rows that declare, list and connect, beside many queues, connections or users."""

import itertools
import json

import amqp10_wire
import stream_wire
from amqp10_wire import Composite
from batch_clients import Amqp, Amqp10, Mqtt, Stomp, Stream
from measured_broker import until
from message_rows import AMQP
from protocol_rows import LASTING
from trial import EVERYTHING, Awaited, Scene, check, require, rows

PAGE = 50


def declare_queues(t):
    """The queues are classic, because thousands of quorum queues would keep RabbitMQ busy by themselves."""
    names = [t.name() for _ in range(t.size)]
    t.api("POST", "/definitions/{}", definitions(names))
    until(lambda: len(t.api("GET", "/queues/{}?columns=name")) == t.size, "the queues are listed")
    return names


def definitions(queues):
    return {"queues": [{"name": name, "durable": True, "auto_delete": False,
                        "arguments": {"x-queue-type": "classic"}} for name in queues],
            "bindings": [{"source": "amq.direct", "destination": name, "destination_type": "queue",
                          "routing_key": name, "arguments": {}} for name in queues]}


def open_connections(t):
    """Each connection has a channel and a consumer."""
    queue = t.queue(kind="classic")
    for _ in range(t.size):
        t.new_channel().consume(queue)
    for path in ("/vhosts/{}/connections", "/vhosts/{}/channels", "/consumers/{}"):
        until(lambda: len(t.api("GET", path + "?columns=name")) >= t.size, f"{path} is complete")
    return queue


def add_users(t):
    """The password of a user is its name."""
    names = [t.name() for _ in range(t.size)]
    t.api("POST", "/definitions", {
        "users": [{"name": name, "password": name, "tags": []} for name in names],
        "permissions": [{"user": name, "vhost": t.vhost, **EVERYTHING} for name in names]})
    t.callback(t.api, "POST", "/users/bulk-delete", {"users": names})
    return names


QUEUES = Scene("queues", 150, declare_queues)
CONNECTIONS = Scene("connections", 100, open_connections)
USERS = Scene("users", 50, add_users)


def on_any(operation):
    """A row that repeats `operation(t, name)` with names of the scene."""
    return lambda t: t.repeat(lambda: operation(t, t.draw.choice(t.shared)))


def on_new(operation):
    """A row that repeats `operation(t, name)` with new names."""
    return lambda t: t.repeat(lambda: operation(t, t.name()))


def queue_life(t, name, **flags):
    kind = "classic" if flags.get("exclusive") else t.queue_type
    check(t.channel.declare(name, {"x-queue-type": kind}, **flags).queue, name, "the declared queue")
    t.channel.delete(name)


def exchange_life(t, name):
    t.channel.exchange(name, "topic", durable=True)
    t.channel.xdelete(name)


def binding_life(t, queue):
    t.channel.bind(queue, "amq.topic", key := f"{t.name()}.*")
    t.channel.unbind(queue, "amq.topic", key)


def http_life(t, path, body):
    t.api("PUT", path, body, 201)
    t.api("DELETE", path, status=204)


def http_binding_life(t, queue):
    path, key = "/bindings/{}/e/amq.topic/q/" + queue, t.name()
    t.api("POST", path, {"routing_key": key}, 201)
    t.api("DELETE", f"{path}/{key}", status=204)


def managed(t, requests):
    """Repeats the management requests of AMQP 1.0 that `requests` gives as (status, method, path, value)."""
    wire, end = Amqp10(t).wire, {"address": "/management"}
    pair = {"name": "pair", "snd_settle_mode": 1, "properties": {"paired": True},
            "source": Composite("source", **end), "target": Composite("target", **end)}
    out, back = (wire.attach(is_receiver, None, **pair).handle for is_receiver in (False, True))
    wire.expect("flow", handle=out)
    wire.credit(back, 2**30)

    def ask():
        for status, verb, path, value in requests():
            properties = {"message_id": "id", "to": path, "subject": verb, "reply_to": "$me"}
            wire.transfer(out, amqp10_wire.message(value=value, properties=properties), settled=True)
            check(wire.receive(back).properties.subject, str(status), f"{verb} {path}")
            wire.early.clear()
    t.repeat(ask)


def managed_queue_life(t):
    path, arguments = f"/queues/{t.name()}", {"x-queue-type": t.queue_type}
    return (201, "PUT", path, {"durable": True, "arguments": arguments}), (200, "DELETE", path, None)


def stream_life(t):
    wire = Stream(t).wire

    def create_and_delete():
        check(wire.create(name := t.name()), 1, "Create")
        check(wire.code(stream_wire.DELETE, stream_wire.text(name)), 1, "Delete")
    t.repeat(create_and_delete)


def super_stream_life(t):
    wire = Stream(t).wire

    def create_and_delete():
        name, keys = t.name(), ["0", "1", "2"]
        partitions = stream_wire.texts([f"{name}-{key}" for key in keys])
        check(wire.code(stream_wire.CREATE_SUPER, stream_wire.text(name) + partitions
                        + stream_wire.texts(keys) + stream_wire.pairs({})), 1, "CreateSuperStream")
        check(wire.code(stream_wire.DELETE_SUPER, stream_wire.text(name)), 1, "DeleteSuperStream")
    t.repeat(create_and_delete)


def stomp_subscription(t):
    wire = Stomp(t).wire

    def subscribe_and_leave():
        wire.call("SUBSCRIBE", {"destination": f"/topic/{t.name()}", "id": (name := t.name())})
        wire.call("UNSUBSCRIBE", {"id": name})
    t.repeat(subscribe_and_leave)


def mqtt_subscription(t):
    client = Mqtt(t)

    def subscribe_and_leave():
        client.subscribe(topic := f"{t.name()}/+")
        check(client.wire.unsubscribe(topic), [0], "UNSUBACK")
    t.repeat(subscribe_and_leave)


def mqtt_resume(t):
    client = Mqtt(t, client_id=(client_id := t.name()), **LASTING)
    client.subscribe(t.name())
    client.close()

    def resume():
        again = Mqtt(t, client_id=client_id, **LASTING)
        require(again.connack.present, "the session is present")
        again.close()
    t.repeat(resume)


def mqtt_will(t):
    topic, watcher = t.name(), Mqtt(t)
    watcher.subscribe(topic)

    def die():
        Mqtt(t, will={"topic": topic, "payload": (body := t.body()), "qos": 1}).wire.shut()
        watcher.receive(Awaited([body]))
    t.repeat(die)


def connecting(client, **options):
    return lambda t: t.repeat(lambda: client(t, **options).close())


def token_login(t):
    signed = [t.broker.issuer.token(sub=t.name(), lasts=3600) for _ in range(5)]
    t.repeat(lambda: t.connect(user="", password=t.draw.choice(signed)).close())


def getting(path, text):
    """A row whose answer must contain `text`. `{any}` in either stands for a name of the scene."""
    def get(t, name):
        status, data = t.fetch("GET", path.replace("{any}", name), None,
                               "prometheus" if path.startswith("/metrics") else "http")
        require(status == 200 and text.replace("{any}", name).encode() in data,
                f"the answer {status} {data[:200]!r} has {text}")
    return on_any(get)


def listing(path, field=None):
    """A row whose answer has an entry for each object of the scene."""
    def get(t):
        answer = t.api("GET", path)
        require(len(answer[field] if field else answer) >= t.size, "the list is complete")
    return lambda t: t.repeat(lambda: get(t), t.size)


def paging(query):
    def get(t):
        page = t.api("GET", f"/queues/{{}}?page=1&page_size={PAGE}&{query}")
        check(len(page["items"]), min(PAGE, page["total_count"]), "the rows of the page")
    return lambda t: t.repeat(lambda: get(t))


def per_object(t, operation):
    t.repeat(operation, t.size)


def scraping(path):
    def scrape(t):
        text = t.fetch("GET", path, listener="prometheus")[1]
        require(text.count(b'queue="') >= t.size, "all queues have metrics")
    return lambda t: per_object(t, lambda: scrape(t))


def importing(t):
    """The new queues are imported into a virtual host of their own."""
    for _ in t.rounds():
        vhost, given = t.name(), definitions([t.name() for _ in range(t.size)])
        t.add_vhost(vhost)
        with t.timed(t.size):
            t.api("POST", f"/definitions/{vhost}", given)
        check(len(t.api("GET", f"/queues/{vhost}?columns=name")), t.size, "the imported queues")
        t.api("DELETE", f"/vhosts/{vhost}")


def deleting_vhost(t):
    for _ in t.rounds():
        t.add_vhost(vhost := t.name())
        t.api("POST", f"/definitions/{vhost}", definitions([t.name() for _ in range(t.size)]))
        with t.timed(t.size):
            t.api("DELETE", f"/vhosts/{vhost}")
        t.api("GET", f"/vhosts/{vhost}", status=404)


def policy(t, pattern):
    definition = {"max-length": t.draw.randint(1000, 9999)}
    return {"pattern": pattern, "apply-to": "queues", "definition": definition}


def tool_listing(line):
    return lambda t: per_object(
        t, lambda: require(len(t.tool(line).splitlines()) >= t.size, "the list is complete"))


def tool_saying(line, text):
    """A row whose output must contain `text`. `{any}` in either stands for a name of the scene."""
    return on_any(lambda t, name: require(
        text.replace("{any}", name) in t.tool(line.replace("{any}", name)), f"the output has {text}"))


def tool_export(t):
    path = t.broker.folder / f"{t.name()}.json"
    per_object(t, lambda: t.tool(f"export_definitions {path}"))
    require(len(json.loads(path.read_text())["queues"]) >= t.size, "the file is complete")


def tool_with_export(t, line):
    """The file has the present definitions, so the command has nothing to change."""
    path = t.broker.folder / f"{t.name()}.json"
    path.write_text(json.dumps(t.api("GET", "/definitions")))
    per_object(t, lambda: t.tool(f"{line} {path}"))


def tool_creating(line, path):
    """A row whose command creates the object `{new}`, which is then deleted at `path`."""
    def run(t):
        for _ in t.rounds():
            name = t.name()
            with t.timed(1):
                t.tool(line.replace("{new}", name))
            t.api("DELETE", path + name, status=204)
    return run


def altering(t, alter):
    """Two limits take turns, because a queue remembers only a few sets of former arguments."""
    queue, limits = t.queue(), t.draw.sample(range(1000, 9999), 2)
    turns = itertools.cycle(limits)
    calls = t.repeat(lambda: alter(queue, next(turns)))
    shown = t.api("GET", "/queues/{}/" + queue)["arguments"]["x-max-length"]
    check(shown, limits[(calls - 1) % 2], "the limit")


def pausing(t, queue):
    for action in ("pause", "resume"):
        t.api("PUT", f"/queues/{{}}/{queue}/{action}", status=204)


def quorum_status(t, show):
    queue = t.queue(kind="quorum")
    t.repeat(lambda: require(t.broker.nodes[0].name in show(queue), "the first node has a copy"))


def moving_leader(t):
    queue, names = t.queue(), [member.name for member in t.broker.nodes]
    path, turns = "/queues/{}/" + queue, iter(range(1, 2**30))
    calls = t.repeat(lambda: t.api("POST", path + "/leader", {"node": names[next(turns) % len(names)]}))
    until(lambda: t.api("GET", path)["leader"] == names[calls % len(names)], "the leader has moved")


ROWS = [
    *rows(QUEUES, AMQP, "request", {
        "declaring and deleting a durable queue": on_new(lambda t, name: queue_life(t, name, durable=True)),
        "declaring and deleting an exclusive queue": on_new(
            lambda t, name: queue_life(t, name, exclusive=True)),
        "declaring and deleting an exchange": on_new(exchange_life),
        "binding and unbinding": on_any(binding_life),
        "declaring a queue again": on_any(
            lambda t, name: t.channel.declare(name, {"x-queue-type": "classic"}, durable=True)),
        "declaring an exchange again": on_any(lambda t, _: t.channel.exchange("amq.direct", durable=True)),
        "binding again": on_any(lambda t, name: t.channel.bind(name, "amq.direct", name)),
        "passive declaration": on_any(lambda t, name: check(t.depth(name), 0, "the depth")),
        "consuming and cancelling": on_any(lambda t, name: t.channel.cancel(t.channel.consume(name))),
        "polling an empty queue": on_any(lambda t, name: check(t.channel.get(name), None, "the message")),
    }),
    *rows(QUEUES, "AMQP 1.0", "request", {
        "declaring and deleting a durable queue": lambda t: managed(t, lambda: managed_queue_life(t)),
        "one queue": lambda t: managed(t, lambda: [(200, "GET", f"/queues/{t.draw.choice(t.shared)}", None)]),
    }),
    *rows(QUEUES, "STOMP", "request", {"subscribing to a topic and leaving": stomp_subscription}),
    *rows(QUEUES, "MQTT", "request", {"subscribing and leaving": mqtt_subscription}),
    *rows(QUEUES, "stream protocol", "request", {
        "creating and deleting a stream": stream_life,
        "creating and deleting a super stream": super_stream_life,
    }),
    *rows(QUEUES, "HTTP", "request", {
        "declaring and deleting a durable queue": on_new(lambda t, name: http_life(
            t, "/queues/{}/" + name, {"durable": True, "arguments": {"x-queue-type": t.queue_type}})),
        "declaring and deleting an exchange": on_new(
            lambda t, name: http_life(t, "/exchanges/{}/" + name, {"type": "topic", "durable": True})),
        "binding and unbinding": on_any(http_binding_life),
        "setting and clearing a policy for one queue": on_any(
            lambda t, name: http_life(t, "/policies/{}/one", policy(t, f"^{name}$"))),
        "one queue": getting("/api/queues/{}/{any}", "{any}"),
        "bindings of one queue": getting("/api/queues/{}/{any}/bindings", "amq.direct"),
        "one exchange": getting("/api/exchanges/{}/amq.direct", "amq.direct"),
        "one virtual host": getting("/api/vhosts/{}", "tracing"),
        "page of queues": paging("sort=name"),
        "page of queues by depth": paging("sort=messages&sort_reverse=true"),
        "queues by a part of their name": getting("/api/queues/{}?page=1&name={any}", "{any}"),
        "overview": getting("/api/overview", "object_totals"),
        "nodes": getting("/api/nodes", "running"),
        "health check of alarms": getting("/api/health/checks/alarms", "ok"),
        "health check of quorums": getting("/api/health/checks/node-is-quorum-critical", "ok"),
        "metrics": getting("/metrics", "rabbitmq_queues"),
        "status of a quorum queue": lambda t: quorum_status(
            t, lambda queue: str(t.api("GET", f"/queues/quorum/{{}}/{queue}/status"))),
    }),
    *rows(QUEUES, "HTTP", "queue", {
        "all queues": listing("/queues/{}"),
        "all bindings": listing("/bindings/{}"),
        "exporting definitions": listing("/definitions", "queues"),
        "importing the same definitions": lambda t: per_object(
            t, lambda: t.api("POST", "/definitions/{}", definitions(t.shared))),
        "setting and clearing a policy for all queues": lambda t: per_object(
            t, lambda: http_life(t, "/policies/{}/all", policy(t, "."))),
        "metrics of each object": scraping("/metrics/per-object"),
        "detailed metrics": scraping("/metrics/detailed?family=queue_coarse_metrics"),
    }),
    *rows(Scene("imported queues", 30), "HTTP", "queue", {
        "importing new definitions": importing,
        "deleting a virtual host": deleting_vhost,
    }),
    *rows(QUEUES, "HTTP", "request", in_rabbitmq=False, table={
        "search for an object": getting("/api/search?q={any}", "{any}"),
        "explaining a queue": getting("/api/explain/queue/{}/{any}", "{any}"),
        "explaining a route": getting("/api/explain/route/{}/amq.direct?key={any}", "{any}"),
        "verdict": getting("/api/verdict", "findings"),
        "problems": getting("/api/problems", ""),
        "fault tolerance": getting("/api/fault-tolerance", "metadata"),
        "timeline": getting("/api/events", "kind"),
        "audit log": getting("/api/audit", "guest"),
        "quotas": getting("/api/quotas", ""),
        "pausing and resuming a queue": on_any(pausing),
        "altering a queue": lambda t: altering(t, lambda queue, limit: t.api(
            "POST", f"/queues/{{}}/{queue}/alter", {"set": {"x-max-length": limit}, "force": True})),
    }),
    *rows(QUEUES, "HTTP", "request", in_rabbitmq=False, least_nodes=3, table={
        "moving a leader": moving_leader,
    }),
    *rows(QUEUES, "tools", "queue", {
        "list_queues": tool_listing("list_queues -p {} name messages consumers"),
        "list_bindings": tool_listing("list_bindings -p {}"),
        "export_definitions": tool_export,
    }),
    *rows(QUEUES, "tools", "request", {
        "status": tool_saying("status", "Queue count"),
        "cluster_status": tool_saying("cluster_status", "Running Nodes"),
        "set_policy": tool_creating('set_policy -p {} {new} ^{new}$ {"max-length":1000}', "/policies/{}/"),
        "quorum_status": lambda t: quorum_status(
            t, lambda queue: t.tool(f"quorum_status -p {{}} {queue}", "rabbitmq-queues")),
    }),
    *rows(QUEUES, "tools", "queue", in_rabbitmq=False, table={
        "definitions diff": lambda t: tool_with_export(t, "definitions diff"),
        "definitions apply": lambda t: tool_with_export(t, "definitions apply"),
    }),
    *rows(QUEUES, "tools", "request", in_rabbitmq=False, table={
        "explain queue": tool_saying("explain -p {} queue {any}", "{any}"),
        "list_events": tool_saying("list_events", "kind"),
        "alter_queue": lambda t: altering(t, lambda queue, limit: t.tool(
            f"alter_queue -p {{}} {queue} --set x-max-length={limit} --force")),
    }),
    *rows(CONNECTIONS, AMQP, "request", {
        "connecting": connecting(Amqp),
        "connecting with TLS": connecting(Amqp, tls=True),
        "connecting with a token": token_login,
        "opening and closing a channel": lambda t: t.repeat(lambda: t.channel.conn.channel().close()),
    }),
    *rows(CONNECTIONS, "AMQP 1.0", "request", {"connecting": connecting(Amqp10)}),
    *rows(CONNECTIONS, "STOMP", "request", {"connecting": connecting(Stomp)}),
    *rows(CONNECTIONS, "stream protocol", "request", {"connecting": connecting(Stream)}),
    *rows(CONNECTIONS, "MQTT over WebSocket", "request", {"connecting": connecting(Mqtt, web=True)}),
    *rows(CONNECTIONS, "MQTT", "request", {
        "connecting": connecting(Mqtt),
        "resuming a session": mqtt_resume,
        "connecting and leaving a will": mqtt_will,
    }),
    *rows(CONNECTIONS, "HTTP", "connection", {
        "all connections": listing("/connections"),
        "all channels": listing("/channels"),
        "all consumers": listing("/consumers"),
    }),
    *rows(CONNECTIONS, "tools", "connection", {
        "list_connections": tool_listing("list_connections"),
        "list_channels": tool_listing("list_channels"),
        "list_consumers": tool_listing("list_consumers -p {}"),
    }),
    *rows(USERS, AMQP, "request", {
        "connecting as any user": on_any(lambda t, name: t.connect(user=name, password=name).close()),
    }),
    *rows(USERS, "HTTP", "request", {
        "adding and deleting a user": on_new(
            lambda t, name: http_life(t, f"/users/{name}", {"password": name, "tags": ""})),
        "adding and deleting a virtual host": on_new(lambda t, name: http_life(t, f"/vhosts/{name}", {})),
        "granting and revoking permissions": on_any(
            lambda t, name: http_life(t, f"/permissions/%2F/{name}", EVERYTHING)),
        "one user": getting("/api/users/{any}", "{any}"),
    }),
    *rows(USERS, "HTTP", "user", {
        "all users": listing("/users"),
        "all permissions": listing("/permissions"),
    }),
    *rows(USERS, "tools", "user", {"list_users": tool_listing("list_users")}),
    *rows(USERS, "tools", "request", {"add_user": tool_creating("add_user {new} {new}", "/users/")}),
]
