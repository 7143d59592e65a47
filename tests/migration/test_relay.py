"""Subscribers and requesters whose queues end with their connections."""

import itertools
import json

import pika
import stomp

import node as nodes
from applications import PERSISTENT, Application, take_all
from bed import long_test, losses_in
from brokers import PASSWORD, USER
from harness import eq, has, until
from test_mqtt import connect, received

STAND_IN = "warren.migration.relay."
DIRECT_REPLY = "amq.rabbitmq.reply-to"


class Client:
    """Consumes a temporary queue with these bindings."""

    def __init__(self, broker, *bindings, queue="", exclusive=True):
        self.channel, self.queue, self.got = broker.channel(), queue, []
        if queue != DIRECT_REPLY:
            self.queue = self.channel.queue_declare(queue, exclusive=exclusive, auto_delete=True).method.queue
        for binding in bindings:
            self.channel.queue_bind(self.queue, *binding)
        self.channel.basic_consume(self.queue, lambda _, *message: self.got.append(message), auto_ack=True)

    def take_through(self, last):
        def has_arrived():
            self.channel.connection.process_data_events()
            return any(body == last for _, _, body in self.got)
        until(has_arrived, f"{last} in {self.queue}")
        got, self.got = self.got, []
        return got

    def ask(self, key, body, exchange=""):
        self.channel.basic_publish(exchange, key, body, pika.BasicProperties(
            reply_to=self.queue, correlation_id="id", delivery_mode=2))

    def close(self):
        self.channel.connection.close()


class Echo(Application):
    """Serves a durable queue and a subscription of the same name."""

    def work(self, channel, goes_on):
        def answer(_, __, properties, body):
            channel.basic_publish("", properties.reply_to, body,
                                  pika.BasicProperties(correlation_id=properties.correlation_id))
        private = channel.queue_declare("", exclusive=True).method.queue
        channel.queue_bind(private, "amq.direct", self.name)
        for queue in (self.name, private):
            channel.basic_consume(queue, answer, auto_ack=True)
        while goes_on():
            channel.connection.process_data_events(0.1)


def own_objects(broker, kind="queues"):
    return [row["name"] for row in broker.api("GET", kind) if row["name"].startswith(STAND_IN[:-1])]


def await_bindings(broker, count):
    until(lambda: count == sum(row["destination"].startswith(STAND_IN) and row["source"] != ""
                               for row in broker.api("GET", "bindings")),
          f"{count} relayed bindings on {broker.name}")


def publish(broker, *messages):
    channel = broker.channel()
    with channel.connection:
        channel.confirm_delivery()
        for message in messages:
            channel.basic_publish(*message)


def declare(broker, *queues):
    for queue in queues:
        broker.api("PUT", f"queues/%2F/{queue}", {"durable": True})


def finish(bed):
    bed.await_status(lambda s: not s["obstacles"], "the old clients to leave")
    account = bed.answer("finish")
    eq(own_objects(bed.old) + own_objects(bed.new) + own_objects(bed.old, "exchanges"), [])
    return account


def test_subscribers_get_each_message_of_either_broker_once(bed):
    declare(bed.old, "audit", "bystander")
    bed.old.api("POST", "bindings/%2F/e/amq.topic/q/audit", {"routing_key": "#"})
    bindings = [("amq.topic", "#"), ("amq.topic", "a.*"),
                ("amq.match", "", {"x-match": "all", "n": 7, "any": None})]
    old = Client(bed.old, *bindings)
    until(lambda: "1 temporary queues" in bed.migrate("plan"), "the finding")
    has(str(bed.answer("plan")), "its reply is dropped")
    bed.migrate("start")
    clients = old, Client(bed.new, *bindings), Client(bed.new, *bindings, exclusive=False)
    await_bindings(bed.new, 3)
    await_bindings(bed.old, 6)
    sent = [*(("amq.topic", f"a.{n}", b"%d" % n, {}) for n in range(300)),
            ("amq.topic", "bystander", b"named", {}),
            ("amq.topic", "b", b"copied", {"CC": ["bystander"]}),
            ("amq.match", "", b"", {"n": 7, "any": "x"}),
            ("amq.topic", "large", b"x" * 2_000_000, {}), ("amq.topic", "z", b"last", {})]
    for broker in (bed.old, bed.new):
        publish(broker, ("amq.match", "", b"unwanted", pika.BasicProperties(headers={"n": 8, "any": "x"})),
                *((*message, pika.BasicProperties(headers=headers)) for *message, headers in sent))
        for client in clients:
            got = client.take_through(b"last")
            eq([(m.routing_key, hash(body), p.headers or {}) for m, p, body in got],
               [(key, hash(body), headers) for _, key, body, headers in sent])
            if client is not old:
                eq([m.exchange for m, _, _ in got], [message[0] for message in sent])
    has([(row["name"], row["state"]) for row in bed.answer("status")["queues"]],
        (old.queue, "relayed to old"))
    for client, binding in itertools.product(clients, bindings[1:]):
        client.channel.queue_unbind(client.queue, *binding)
    await_bindings(bed.new, 1)
    await_bindings(bed.old, 2)
    old.close()
    until(lambda: not own_objects(bed.new), "the stand-in to go")
    eq(losses_in(finish(bed)), [])
    eq((bed.new.ready("audit"), bed.new.ready("bystander")), (2 * (len(sent) - 1), 0))


def test_the_first_reply_reaches_a_requester_on_the_other_broker(bed):
    declare(bed.old, "on-old", "on-new", "backlog")
    lasting = ["backlog", "amq.gen-gone", "no queue", DIRECT_REPLY + ".gone.AAAA"]
    publish(bed.old, *(("", "backlog", b"", pika.BasicProperties(reply_to=name)) for name in lasting))
    bed.migrate("start")
    servers = Echo(bed, bed.old, "on-old"), Echo(bed, bed.new, "on-new")
    for broker, service in ((bed.old, "on-new"), (bed.new, "on-old")):
        await_bindings(broker, 1)
        for exchange in ("", "amq.direct"):
            for kind in ({}, {"queue": DIRECT_REPLY}, {"queue": "mine" + exchange}, {"exclusive": False}):
                client = Client(broker, **kind)
                for body in (b"first", b"second"):
                    client.ask(service, body, exchange)
                eq([(m.routing_key.startswith(client.queue), p.correlation_id, body)
                    for m, p, body in client.take_through(b"second")],
                   [(True, "id", b"first"), (True, "id", b"second")])
                client.close()
    for server in servers:
        server.stop()
    until(lambda: not own_objects(bed.old) + own_objects(bed.new), "the stand-ins to go")
    eq([message["reply_to"] for message in take_all(bed.new, "backlog")], lasting)
    has(str(finish(bed)["left_behind"]), "its reply is dropped")


def test_clean_mqtt_sessions_hear_the_other_broker(bed):
    declare(bed.old, "taken")
    bed.migrate("start")
    devices = [(connect(bed, broker, version=4), qos) for broker in (bed.old, bed.new) for qos in (0, 1)]
    for device, qos in devices:
        device.subscribe({"room/+": qos, "taken": qos})
    for broker in (bed.old, bed.new):
        await_bindings(broker, 4)
    for n, ((sender, _), topic) in enumerate(itertools.product(devices[::2], ("taken", "room/1"))):
        sender.publish(topic, str(n))
        for device, qos in devices:
            eq(received(device, 1), [(topic, str(n), qos)])


def test_a_request_waits_for_the_copy_of_its_new_reply_queue(bed):
    declare(bed.old, "on-old", "on-new")
    bed.migrate("start")
    for broker, far, service in ((bed.old, bed.new, "on-new"), (bed.new, bed.old, "on-old")):
        server = Echo(bed, far, service)
        await_bindings(broker, 1)
        client = Client(broker, queue="replies-" + service, exclusive=False)
        client.ask(service, b"first", "amq.direct")
        eq([body for _, _, body in client.take_through(b"first")], [b"first"])
        server.stop()


@long_test
def test_a_temporary_queue_on_a_dead_node_delays_no_other_subscriber(bed):
    members = bed.three_nodes()
    bed.migrate("start")
    rows = json.loads(bed.new.ctl("metadata_store_status", "--formatter", "json").out)
    followers = [row["Node Name"] for row in rows if row["Raft State"] != "leader"]
    victim = next(node for node in members[1:] if node.name in followers)
    channel, served = victim.channel(), Client(bed.new, ("amq.fanout",))
    stranded = channel.queue_declare("", durable=True, arguments={"x-replicas": 1}).method.queue
    channel.queue_bind(stranded, "amq.fanout")
    await_bindings(bed.old, 2)
    victim.kill9()
    bodies = [b"%10000d" % n for n in range(400)] + [b"last"]
    publish(bed.old, *(("amq.fanout", "", body) for body in bodies))
    assert [body for _, _, body in served.take_through(b"last")] == bodies
    assert bed.old.ready(STAND_IN + stranded) > 0, "the other queue's messages still wait"
    bed.await_status(lambda s: "are waiting" in str(s["obstacles"]), "the delay in the status")
    victim.start()
    until(lambda: bed.new.ready(stranded) == len(bodies), "the delayed messages")
    eq(finish(bed)["duplicates"], 0)


def test_stand_ins_keep_their_messages_through_a_kill_on_each_side(bed):
    _, survivor, _ = bed.three_nodes()
    declare(bed.old, "service")
    bed.migrate("start")
    old, new = Client(bed.old, ("amq.direct", "old")), Client(survivor, ("amq.direct", "new"))
    requester = Client(bed.old, queue=DIRECT_REPLY)
    requester.ask("service", b"request")
    bed.await_moved(1)
    for broker in (bed.old, bed.new):
        await_bindings(broker, 1)
    bed.kill_leader()
    bodies = [b"%d" % n for n in range(50)]
    for broker, key in ((bed.old, "new"), (survivor, "old")):
        publish(broker, *(("amq.direct", key, body, PERSISTENT) for body in bodies))
    publish(survivor, ("", take_all(survivor, "service")[0]["reply_to"], b"reply"))
    requester.take_through(b"reply")
    for client in (old, new):
        eq([body for _, _, body in client.take_through(bodies[-1])], bodies)
    bed.old.kill9()
    bed.old.start()
    publish(bed.old, ("amq.direct", "new", b"restarted"))
    *repeated, _ = new.take_through(b"restarted")
    assert len(repeated) <= finish(bed)["duplicates"]


def stomp_subscriber(port):
    session, listener = stomp.Connection([("127.0.0.1", port)], vhost="/"), stomp.ConnectionListener()
    session.frames = []
    listener.on_message = session.frames.append
    session.set_listener("", listener)
    session.connect(USER, PASSWORD, wait=True)
    session.subscribe("/topic/news", "1")
    return session


def test_a_stand_in_that_drops_messages_is_named_even_after_a_restart(bed):
    bed.old.api("PUT", "policies/%2F/small", {"pattern": STAND_IN, "definition": {"max-length": 1}})
    bed.migrate("start")
    subscriber = Client(bed.new, ("amq.fanout",))
    await_bindings(bed.old, 1)
    until(lambda: "warren.migration.overflow" in str(bed.old.api("GET", "queues?columns=name")), "the watch")
    bed.new.ctl("set_vm_memory_high_watermark", "0")
    publish(bed.old, *[("amq.fanout", "", b"m")] * 1500)
    bed.await_status(lambda s: "have missed messages" in str(s["cautions"]), "the warning")
    subscriber.close()
    bed.new.ctl("set_vm_memory_high_watermark", "0.4")
    until(lambda: not own_objects(bed.old), "the end of the stand-in")
    bed.new.stop()
    bed.new.start()
    has(bed.migrate("finish"), "have missed messages")


@long_test
def test_stomp_topics_cross_during_a_move_and_a_return_and_the_limits_are_reported(bed):
    plugins = ("rabbitmq_management", "rabbitmq_stomp", "rabbitmq_consistent_hash_exchange")
    ports = nodes.free_port(), nodes.free_port()
    old_config, new_config = (f"stomp.listeners.tcp.1 = 127.0.0.1:{port}\n" for port in ports)
    bed.old = bed.rabbitmq("stomp", plugins=plugins, config=old_config + "max_message_size = 5000\n")
    bed.new = bed.warren("new", plugins=plugins, config=new_config)
    bed.old.api("PUT", "exchanges/%2F/hash", {"type": "x-consistent-hash"})
    bed.migrate("start")
    old, new = map(stomp_subscriber, ports)
    await_bindings(bed.old, 1)
    until(lambda: len(bed.new.api("GET", "exchanges/%2F/amq.topic/bindings/source")) == 2, "the copied queue")
    for session, body in ((old, "one"), (new, "two")):
        session.send("/topic/news", body)
    until(lambda: len(old.frames) > 1 and len(new.frames) > 1, "both messages")
    for session in (old, new):
        eq(sorted(frame.body for frame in session.frames), ["one", "two"])
        session.disconnect()
    finish(bed)
    new, old = stomp_subscriber(ports[1]), Client(bed.old, ("amq.topic", "news"))
    sharer = Client(bed.new, ("hash", "1"))
    bed.migrate("back", login=True)
    for broker in (bed.old, bed.new):
        await_bindings(broker, 1)
    publish(bed.old, ("amq.topic", "news", b"one"))
    eq(until(lambda: new.frames, "the message")[0].headers["destination"], "/topic/news")
    for body in ("x" * 6000, "two"):
        new.send("/topic/news", body)
    eq([body for _, _, body in old.take_through(b"two")], [b"one", b"two"])
    eq(bed.old.api("GET", "exchanges/%2F/hash/bindings/source"), [])
    new.disconnect()
    sharer.close()
    account = bed.await_status(lambda s: s["phase"] == "returned", "the end")
    for words in ("exchange 'hash'", "has missed messages"):
        has(str(account["left_behind"]), words)
    eq(own_objects(bed.old) + own_objects(bed.new), [])


@long_test
def test_hundreds_of_subscribers_share_a_few_connections(bed):
    count = 500
    bed.migrate("start")
    clients = Client(bed.old), Client(bed.new)
    for client, _ in itertools.product(clients, range(count)):
        queue = client.channel.queue_declare("", exclusive=True).method.queue
        client.channel.queue_bind(queue, "amq.fanout")
        client.channel.basic_consume(queue, lambda *message, got=client.got: got.append(message[3]),
                                     auto_ack=True)
    for broker in (bed.old, bed.new):
        await_bindings(broker, count)
        publish(broker, ("amq.fanout", "", broker.kind.encode()))
    for client in clients:
        until(lambda: client.channel.connection.process_data_events() or len(client.got) >= 2 * count,
              "all copies")
        eq(sorted(client.got), [b"oracle"] * count + [b"warren"] * count)
    assert len(bed.old.api("GET", "connections")) < 10
    clients[0].close()
    finish(bed)
