"""One packet costs little: the limits of the manual, and files that cannot be read to their end."""

import os
import socket
import struct

import amqp10_wire
import stomp_wire
import stream_wire
import transports
from amqp10_wire import Raw, Sym
from harness import await_log, bodies, case, closes_channel, drain, eq, has, until, until_count, untyped
from mqtt_site import Site, closes, rule
from stream_wire import pairs, text, texts
from test_stream_protocol import Site as StreamSite

OURS = dict(oracle=False, reason="RabbitMQ does not have these limits")
LARGE = 131_000  # fits into a frame until the broker adds its own headers


def levels(count, first="a"):
    return first + "/" * (count - 1)


def user_properties(count, value=""):
    return {"user": [(f"p{number}", value) for number in range(count)]}


@rule()
def test_a_topic_or_a_new_filter_has_at_most_256_levels(site):
    client = site.client()
    eq(client.subscribe({levels(257): 0, levels(256): 0, "$share/g/" + levels(257): 0}), [143, 0, 143])
    eq(site.client(version=4).subscribe({levels(257): 0}), [128])
    eq([client.publish(levels(255)), client.publish(levels(256))], [16, 0])
    eq(client.message().topic, levels(256))
    client.write(client.publish_packet(levels(257)))
    closes(client, 144)
    eq(site.raw().connect("c", **site.login(), will={"topic": levels(257), "payload": ""}).reason, 144)


@rule()
def test_a_stored_subscription_beyond_the_limit_of_levels_still_works(site):
    deep, queue = levels(50_000), "mqtt-subscription-oldqos1"
    site.stored("old", filters={"b": 1}).disconnect()
    ch = site.env.ch(vhost=site.vhost, port=site.node.port)
    ch.bind(queue, "amq.topic", deep[:255].replace("/", "."), {"x-mqtt-filter": deep})
    client = site.stored("old")
    eq([client.subscribe({deep: 1}), client.unsubscribe(deep), client.subscribe({deep: 1})],
       [[1], [0], [143]])


@rule()
def test_a_subscribe_packet_has_limited_filters_and_levels(site):
    for filters in ([str(number) for number in range(16_385)],
                    [levels(256, str(number)) for number in range(257)]):
        client = site.client()
        client.write(client.subscribe_packet(dict.fromkeys(filters, 0)))
        closes(client, 151)


@rule()
def test_the_properties_of_a_packet_are_limited(site):
    client = site.client(filters={"a": 0})
    client.publish("a", props=user_properties(1024))
    eq(len(client.message().props["user"]), 1024)
    for props, reason in ((user_properties(1025), 151), (user_properties(17, "x" * 65_000), 149)):
        client = site.client()
        client.write(client.publish_packet("a", props=props))
        closes(client, reason)
    eq(site.raw().connect("c", **site.login(), props=user_properties(1025)).reason, 151)


@rule()
def test_converted_headers_are_cut_to_the_frame_size_of_each_consumer(site):
    small, usual = site.env.ch(vhost=site.vhost, port=site.node.port, frame_max=4096), site.amqp()
    for queue in ("consumed", "got"):
        small.declare(queue, exclusive=True)
        small.bind(queue, "amq.topic", "a")
    small.consume("consumed", no_ack=True)
    site.client().publish("a", props={"user": [("first", "1"), ("large", "x" * 5000), ("last", "2")]})
    eq(sorted(usual.delivery().headers), ["first", "large", "last"])
    for got in (small.delivery(), small.get("got")):
        eq(untyped(got.headers), {"first": "1", "last": "2", "x-omitted-headers": 1})
    await_log(site.node, "channel=1 frame_max=4096 exchange='amq.topic' routing_key='a'")


@case(**OURS)
def test_a_dead_letter_that_has_outgrown_the_frame_keeps_its_account(env):
    ch, source, dead = env.ch(frame_max=4096), env.name(), env.name()
    ch.declare(dead, exclusive=True)
    ch.declare(source, {"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead},
               exclusive=True)
    ch.publish("", source, props={"headers": {"large": "x" * 4000}})
    headers = untyped(until(lambda: ch.get(dead), "the dead letter").headers)
    eq([headers["x-death"][0]["queue"], headers["x-omitted-headers"], "large" in headers], [source, 1, False])


def outgrown(env, site):
    """The queue "q" gets three messages. The headers of the second exceed the default frame_max."""
    ch = env.ch(vhost=site.vhost)
    ch.declare("q", durable=True)
    ch.declare("expiring",
               {"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q"},
               durable=True)
    for number, size in enumerate((1, LARGE, 1), 1):
        ch.publish("", "expiring", str(number), props={"headers": {"large": "x" * size}})
        until_count(ch, "q", number)
    env.undo(lambda: env.http("DELETE", f"/api/vhosts/{site.vhost}"))
    return ch


def shovel_from(site, **ends):
    site.put(f"parameters/shovel/{site.vhost}/s", {"value": {"src-queue": "q", "dest-queue": "to", **ends}})


def federate_from(site, **ends):
    site.put(f"parameters/federation-upstream/{site.vhost}/u",
             {"value": {"uri": ends["src-uri"], "queue": "q"}})
    site.put(f"policies/{site.vhost}/p", {"pattern": "^to$", "definition": {"federation-upstream": "u"}})


def by_socket(env, site):
    return f"amqp://guest:guest@127.0.0.1:{env.node.port}/{site.vhost}"


@case(table={"shovel": shovel_from, "federation": federate_from}, **OURS)
def test_headers_beyond_the_frame_size_are_forwarded_whole(env, forward):
    site = Site(env)
    outgrown(env, site)
    client = amqp10_wire.connect(env).start(site.vhost)
    site.put(f"queues/{site.vhost}/to", {"durable": True})
    link = client.receiver("/queues/to")
    forward(site, **{"src-uri": by_socket(env, site), "dest-uri": f"amqp:///{site.vhost}"})
    eq([len(client.receive(link).application["large"]) for _ in range(3)], [1, LARGE, 1])


@case(**OURS)
def test_a_shovel_leaves_a_message_in_its_source_if_the_headers_do_not_fit_the_destination(env):
    site = Site(env)
    ch = outgrown(env, site)
    shovel_from(site, **{"src-uri": f"amqp:///{site.vhost}", "dest-uri": by_socket(env, site),
                         "reconnect-delay": 0})
    until(lambda: "do not fit into its frame_max of 131072 bytes" in str(site.get(f"shovels/{site.vhost}")),
          "the reason")
    until_count(ch, "q", 2)
    eq([bodies(drain(ch, queue)) for queue in ("to", "q")], [["1"], ["2", "3"]])


@case(**OURS)
def test_the_keys_in_cc_may_not_multiply_the_work_of_many_wildcards(env):
    ch, exchange, queue = env.ch(), env.name("x"), env.name()
    ch.exchange(exchange, "topic")
    env.undo(lambda: env.http("DELETE", f"/api/exchanges/%2f/{exchange}"))
    ch.declare(queue, exclusive=True)
    ch.confirm()
    ch.bind(queue, exchange, "user.*")
    keys = [f"user.{n}" for n in range(8000)]
    eq(ch.publish_confirmed(exchange, "", props={"headers": {"BCC": keys}}), "ack")
    assert ch.get(queue)
    ch.bind(queue, exchange, "#." + "a." * 60 + "b")
    with closes_channel(406, "PRECONDITION_FAILED - the 500 routing keys in CC and BCC need more than"):
        ch.publish_confirmed(exchange, "", props={"headers": {"CC": ["a." * 120] * 500}})


@case(**OURS)
def test_an_amqp10_section_has_hardly_more_values_than_bytes(env):
    def nulls(arrays):
        return Raw(struct.pack(">BIIB", 0xf0, 5 + 3 * arrays, arrays, 0xe0) + b"\x02\xff\x40" * arrays)

    ch, queue = env.ch(), env.name()
    ch.declare(queue, durable=True)
    env.undo(lambda: env.http("DELETE", f"/api/queues/%2f/{queue}"))
    client = amqp10_wire.connect(env).start()
    link = client.sender(f"/queues/{queue}")
    small, large = (amqp10_wire.message(b"m", annotations={"x-a": nulls(arrays)}) for arrays in (1, 2))
    eq(client.publish(link, small).kind, "accepted")
    client.transfer(link, large)
    eq(client.expect("detach").error.condition, "amqp:decode-error")


@case(**OURS)
def test_a_request_of_the_api_has_limited_values_and_properties(env):
    def publish(headers, payload=""):
        return env.http("POST", "/api/exchanges/%2f/amq.direct/publish", {
            "routing_key": "", "payload": payload, "payload_encoding": "string",
            "properties": {"headers": headers}})

    eq(publish({"a": [None] * 65_000}, '",[{\\' * 70_000)[0], 200)
    for headers, status, reason in (({"a": [None] * 65_536}, 413, "more than 65536 JSON values"),
                                    ({"a": "x" * 131_072}, 400, "frame_max")):
        got, answer = publish(headers)
        eq(got, status)
        has(answer["reason"], reason)


@case(heavy=True, **OURS)
def test_the_headers_count_in_the_size_of_a_get(env):
    """The answer needs much of the memory that all listings of the node share."""
    ch, queue = env.ch(), env.name()
    ch.declare(queue, durable=True)
    env.undo(lambda: env.http("DELETE", f"/api/queues/%2f/{queue}"))
    ch.confirm()
    for _ in range(70):
        ch.publish("", queue, props={"headers": {"a": "x" * 130_000}})
    ch.wait_confirms()
    status, got = env.http("POST", f"/api/queues/%2f/{queue}/get",
                           {"count": 70, "ackmode": "ack_requeue_false", "encoding": "auto"})
    assert status == 200, (status, got)
    eq(len(got), 65)


@case("own", **OURS)
def test_a_get_whose_answer_outlasts_the_timeout_loses_no_message(env):
    node = env.suite.nodes.make(env.name("n"), config="warren.status_timeout = 50\n",
                                plugins=("rabbitmq_management",))
    env.undo(node.stop)
    node.start()
    ch = env.ch(port=node.port)
    ch.declare("q", durable=True)
    ch.confirm()
    for _ in range(60):
        ch.publish("", "q", props={"headers": {"a": "\x01" * 130_000}})
    ch.wait_confirms()
    status, got = node.http("POST", "/api/queues/%2f/q/get",
                            {"count": 60, "ackmode": "ack_requeue_false", "encoding": "auto"})
    # A slow host may reach the timeout while the messages are taken, and must then keep them all.
    assert status in (200, 503), (status, got)
    until_count(ch, "q", 60 - len(got) if status == 200 else 60)


@case(**OURS)
def test_a_get_that_is_refused_for_its_query_removes_no_message(env):
    ch, queue = env.ch(), env.name()
    ch.declare(queue, durable=True)
    env.undo(lambda: env.http("DELETE", f"/api/queues/%2f/{queue}"))
    ch.confirm()
    ch.publish("", queue, b"kept")
    ch.wait_confirms()
    path = f"/api/queues/%2f/{queue}/get?columns="
    asked = {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}
    eq(env.http("POST", path + "name," * 257, asked)[0], 400)
    eq(env.http("POST", path + "payload", asked)[1], [{"payload": "kept"}])


@case(**OURS)
def test_a_list_has_at_most_256_columns(env):
    eq([env.http("GET", "/api/users?columns=" + "name," * count)[0] for count in (256, 257)], [200, 400])


@case(**OURS)
def test_only_100_properties_of_an_amqp10_client_are_listed(env):
    name = env.name("p")
    amqp10_wire.connect(env).start(properties={Sym(f"{name}-{number}"): number for number in range(150)})

    def listed():
        rows = env.http("GET", "/api/connections")[1]
        return [key for row in rows for key in row["client_properties"] if key.startswith(name + "-")]

    eq(len(until(listed, "the connection")), 100)


@case("stomp", **OURS)
def test_a_stomp_subscription_has_at_most_4096_filter_values(env):
    client = stomp_wire.Client(transports.connect(env.node, "stomp", "tcp"))
    env.undo(client.shut)
    client.connect(login="guest", passcode="guest")
    client.send("SUBSCRIBE", {"id": "0", "destination": "/amq/queue/s", "x-stream-filter": "," * 4096})
    has(client.expect("ERROR").body.decode(), "at most 4096 values")


@case(node="own", **OURS)
def test_a_shovel_fails_if_its_certificates_are_no_ordinary_files(env):
    node = env.node = env.suite.nodes.make("files", plugins=("rabbitmq_shovel_management",)).start()
    env.undo(node.stop)
    silent = socket.create_server(("127.0.0.1", 0))
    env.undo(silent.close)
    fifo, huge = node.folder / "fifo", node.folder / "huge"
    os.mkfifo(fifo)
    with open(huge, "wb") as file:
        file.truncate((4 << 20) + 1)
    for number, (option, path, why) in enumerate((("cacertfile", fifo, "it is not a regular file"),
                                                  ("certfile", "/dev/zero", "it is not a regular file"),
                                                  ("cacertfile", huge, "it is larger than 4194304 bytes"))):
        uri = f"amqps://127.0.0.1:{silent.getsockname()[1]}?{option}={path}"
        eq(node.http("PUT", f"/api/parameters/shovel/%2f/s{number}", {"value": {
            "src-uri": uri, "src-queue": "a", "dest-uri": "amqp://", "dest-queue": "b"}})[0], 201)
        await_log(node, f"{option} '{path}' cannot be used: {why}")
    eq(node.http("POST", "/api/definitions", {"vhosts": [{"name": "new"}]})[0], 204)


def create_super_stream(client, name, partitions, arguments=None):
    """Returns a function that waits for the code of the answer."""
    client.send(stream_wire.CREATE_SUPER, struct.pack("!I", 99) + text(name) + texts(partitions)
                + texts([str(number) for number in range(len(partitions))]) + pairs(arguments or {}))
    return lambda: client.expect(stream_wire.CREATE_SUPER | stream_wire.RESPONSE).take("IH")[1]


def made_in(site):
    rows = site.get(f"exchanges/{site.vhost}") + site.get(f"queues/{site.vhost}")
    return sorted(row["name"] for row in rows if row["name"] and not row["name"].startswith("amq."))


@case("stream", **OURS)
def test_a_refused_super_stream_leaves_nothing_behind(env):
    site = StreamSite(env, "tcp")
    site.put(f"vhost-limits/{site.vhost}/max-queues", {"value": 2})
    eq(create_super_stream(site.client(), "x", ["a", "b", "c"])(), 17)
    for body in ({"partitions": 3}, {"binding-keys": "a," + "b" * 255}, {"binding-keys": "a,a"}):
        eq(site.node.http("PUT", f"/api/stream/super-streams/{site.vhost}/x", body)[0], 400, body)
    for options in (("--partitions", "3"), ("--routing-keys", "a," + "b" * 255)):
        assert site.node.ctl("add_super_stream", "x", *options, "-p", site.vhost, tool="rabbitmq-streams",
                             check=False).rc != 0
    eq(made_in(site), [])
    eq(create_super_stream(site.client(), "x", ["a", "b"])(), 1)


@case("stream", **OURS)
def test_super_streams_that_compete_for_a_limit_are_whole_or_absent(env):
    site = StreamSite(env, "tcp")
    site.put(f"vhost-limits/{site.vhost}/max-queues", {"value": 40})
    names = {name: [f"{name}-{number}" for number in range(30)] for name in "xy"}
    clients = {name: site.client() for name in names}
    answers = {name: create_super_stream(clients[name], name, names[name]) for name in names}
    codes = {name: answer() for name, answer in answers.items()}
    assert sorted(codes.values()) in ([1, 17], [17, 17]), codes
    eq(made_in(site), sorted(each for name in names if codes[name] == 1 for each in [name, *names[name]]))


@case("stream", **OURS)
def test_the_loser_of_a_race_for_a_name_deletes_nothing_of_the_winner(env):
    site = StreamSite(env, "tcp")
    clients = [site.client(), site.client()]
    answers = [create_super_stream(client, "x", ["a", "b"], {"max-age": age})
               for client, age in zip(clients, ("1h", "2h"))]
    eq([answer() for answer in answers].count(1), 1)
    eq(made_in(site), ["a", "b", "x"])
