"""Shovels, within a broker and between two."""

import json

from harness import ChannelClosed, bodies, case, count, drain, eq, has, until
from test_tls import tls_node

PERSISTENT = {"delivery_mode": 2}
OURS = dict(oracle=False, reason="3.10 does not say")


def ready(env, queue, **where):
    """The messages in a queue; none while it is not there."""
    conn = env.conn(**where)
    try:
        return count(conn.channel(), queue)
    except ChannelClosed:
        return 0
    finally:
        conn.shut()


class Shovels:
    """The shovels of a vhost of its own."""

    def __init__(self, env):
        self.env, self.vhost = env, env.vhost()
        self.here = f"amqp:///{self.vhost}"
        self.ch = env.ch(vhost=self.vhost)
        self.path = f"/api/parameters/shovel/{self.vhost}"

    def put(self, name, **terms):
        """Keys with _ for -; the URIs are this vhost's unless they are given."""
        given = {key.replace("_", "-"): value for key, value in terms.items()}
        value = {"src-uri": self.here, "dest-uri": self.here, **given}
        return self.env.http("PUT", f"{self.path}/{name}", {"value": value})

    def start(self, name, **terms):
        eq(self.put(name, **terms)[0], 201)

    def row(self, name):
        rows = self.env.http("GET", f"/api/shovels/{self.vhost}")[1]
        return next((row for row in rows if row["name"] == name), None)

    def runs(self, name):
        def running():
            row = self.row(name)
            return row if row and row["state"] == "running" else None
        return until(running, f"{name} runs")

    def arrived(self, queue, number):
        """Waits until so many messages are in a queue that the shovel declares."""
        until(lambda: ready(self.env, queue, vhost=self.vhost) == number, f"{queue} has {number}")

    def fill(self, queue, numbers, **properties):
        self.ch.declare(queue, durable=True)
        self.ch.confirm()
        for number in numbers:
            self.ch.publish_confirmed("", queue, str(number).encode(), {**PERSISTENT, **properties})


@case()
def test_moves_messages_with_all_that_they_have(env):
    shovels = Shovels(env)
    shovels.fill("a", range(50), headers={"k": 1}, message_id="m", priority=3)
    shovels.start("s", src_queue="a", dest_queue="b")
    row = shovels.runs("s")
    eq([row[key] for key in ("vhost", "type", "src_uri", "dest_uri", "src_queue", "dest_queue",
                             "src_protocol")],
       [shovels.vhost, "dynamic", shovels.here, shovels.here, "a", "b", "amqp091"])
    shovels.arrived("b", 50)
    got = drain(shovels.ch, "b")
    eq(bodies(got), [str(i) for i in range(50)])
    eq([got[0].props[key] for key in ("message_id", "priority", "delivery_mode")], ["m", 3, 2])
    eq(dict(got[0].headers), {"k": 1})
    eq(count(shovels.ch, "a"), 0)
    shovels.fill("a", ["later"])
    shovels.arrived("b", 1)


@case()
def test_moves_what_is_there_and_deletes_itself(env):
    shovels = Shovels(env)
    shovels.fill("a", range(20))
    shovels.start("s", src_queue="a", dest_queue="b", src_delete_after="queue-length")
    until(lambda: env.http("GET", f"{shovels.path}/s")[0] == 404, "the parameter has gone")
    shovels.arrived("b", 20)
    until(lambda: shovels.row("s") is None, "its row has gone")


@case(oracle=False, reason="3.10 takes more than it moves, and marks what stays as redelivered")
def test_takes_no_more_than_it_moves(env):
    shovels = Shovels(env)
    shovels.fill("a", range(30))
    shovels.start("s", src_queue="a", dest_queue="b", src_delete_after=12, src_prefetch_count=5)
    until(lambda: env.http("GET", f"{shovels.path}/s")[0] == 404, "the parameter has gone")
    eq([count(shovels.ch, "a"), count(shovels.ch, "b")], [18, 12])
    eq([message.redelivered for message in drain(shovels.ch, "a")], [False] * 18)


@case(table={"on_publish": "on-publish", "no_ack": "no-ack"})
def test_a_shovel_moves_messages_in_the_other_ack_modes(env, mode):
    shovels = Shovels(env)
    shovels.fill("a", range(30))
    shovels.start("s", src_queue="a", dest_queue="b", ack_mode=mode)
    shovels.arrived("b", 30)
    eq(count(shovels.ch, "a"), 0)


@case()
def test_reads_an_exchange_and_writes_to_one(env):
    shovels = Shovels(env)
    shovels.ch.declare("end")
    shovels.ch.bind("end", "amq.direct", "there")
    shovels.start("s", src_exchange="amq.topic", src_exchange_key="k.#", dest_exchange="amq.direct",
                  dest_exchange_key="there", dest_add_forward_headers=True, dest_add_timestamp_header=True,
                  dest_publish_properties={"app_id": "moved"})
    shovels.runs("s")
    shovels.ch.publish("amq.topic", "k.1", b"yes")
    shovels.ch.publish("amq.topic", "other", b"no")
    shovels.arrived("end", 1)
    got = shovels.ch.get("end", no_ack=True)
    eq([got.body, got.props["app_id"]], [b"yes", "moved"])
    forwarded = dict(dict(got.headers)["x-shovelled"][0])
    eq({key: forwarded[key] for key in ("shovel-name", "shovel-vhost", "shovel-type", "src-exchange",
                                        "dest-exchange-key")},
       {"shovel-name": "s", "shovel-vhost": shovels.vhost, "shovel-type": "dynamic",
        "src-exchange": "amq.topic", "dest-exchange-key": "there"})
    assert isinstance(dict(got.headers)["x-shovelled-timestamp"], int), got.headers


REFUSED = {
    "nothing": ({}, "Must specify 'src-exchange' or 'src-queue'"),
    "both": (dict(src_queue="a", src_exchange="x"), "Cannot specify 'src-exchange' and 'src-queue'"),
    "unknown": (dict(src_queue="a", bogus=1), "Unrecognised terms"),
    "scheme": (dict(src_queue="a", src_uri="http://x"), "not a valid URI"),
    "vhost": (dict(src_queue="a", src_uri="amqp:///none"), 'user "guest" may not connect to vhost "none"'),
    "count": (dict(src_queue="a", src_delete_after=5, ack_mode="no-ack"), "Cannot specify 'no-ack'"),
}


@case(table=REFUSED)
def test_wrong_values_are_refused_in_words(env, wrong):
    terms, text = wrong
    status, answer = Shovels(env).put("s", **terms)
    eq([status, answer["error"]], [400, "bad_request"])
    has(answer["reason"], "Validation failed\n\n")
    has(answer["reason"], text)


@case()
def test_status_restart_and_deletion_by_command(env):
    shovels = Shovels(env)
    value = {"src-uri": shovels.here, "src-queue": "a", "dest-uri": shovels.here, "dest-queue": "b"}
    env.ctl("set_parameter", "-p", shovels.vhost, "shovel", "s", json.dumps(value))
    shovels.runs("s")
    row = next(row for row in env.rows("shovel_status") if row["vhost"] == shovels.vhost)
    eq([row[key] for key in ("name", "state", "type", "source", "source_queue", "destination_queue",
                             "termination_reason")],
       ["s", "running", "dynamic", shovels.here, "a", "b", ""])
    missing = env.ctl("restart_shovel", "-p", shovels.vhost, "none", check=False)
    eq(missing.rc, 69)
    has(missing.err, "Shovel with the given name was not found on the target node")


@case(oracle=False, reason="3.10.8 crashes while any shovel of the node is starting")
def test_a_shovel_can_be_restarted_and_deleted(env):
    shovels = Shovels(env)
    shovels.start("s", src_queue="a", dest_queue="b")
    shovels.runs("s")
    env.ctl("restart_shovel", "-p", shovels.vhost, "s")
    eq(env.http("DELETE", f"/api/shovels/vhost/{shovels.vhost}/s/restart")[0], 204)
    eq(env.http("DELETE", f"/api/shovels/vhost/{shovels.vhost}/none/restart")[0], 404)
    shovels.fill("a", ["after"])
    shovels.arrived("b", 1)
    env.ctl("delete_shovel", "-p", shovels.vhost, "s")
    until(lambda: shovels.row("s") is None, "it has gone")
    eq(env.ctl("delete_shovel", "-p", shovels.vhost, "s", check=False).rc, 69)


@case(**OURS)
def test_says_why_it_does_not_run(env):
    shovels = Shovels(env)
    shovels.start("login", src_queue="a", dest_queue="b",
                  src_uri=f"amqp://guest:hidden-word@127.0.0.1:{env.node.port}")
    shovels.start("closed", src_queue="a", dest_queue="b", dest_uri="amqp://127.0.0.1:1")
    shovels.start("missing", src_queue="a", src_predeclared=True, dest_queue="b")

    def reason(name):
        return until(lambda: (shovels.row(name) or {}).get("reason"), f"why {name} does not run")
    has(reason("login"), f"source amqp://127.0.0.1:{env.node.port}: ACCESS_REFUSED")
    has(reason("closed"), "destination amqp://127.0.0.1:1: no connection: Connection refused")
    has(reason("missing"), "NOT_FOUND - no queue 'a'")
    shovels.ch.declare("a", durable=True)
    until(lambda: shovels.row("missing")["state"] == "running", "it runs once the queue is there", 15)
    assert "hidden-word" not in json.dumps(env.http("GET", "/api/shovels")[1]) + env.node.log_text()


@case(**OURS)
def test_a_lost_destination_queue_loses_nothing(env):
    shovels = Shovels(env)
    shovels.start("s", src_queue="a", dest_queue="b", reconnect_delay=1)
    shovels.runs("s")
    shovels.ch.delete("b")
    for number in range(10):  # The shovel stops for only a second, and ten confirms can take longer.
        shovels.ch.publish("", "a", str(number), PERSISTENT)
    stopped = until(lambda: (row := shovels.row("s"))["state"] == "terminated" and row, "it stops")
    has(stopped["reason"], "the queue is gone")
    shovels.runs("s")
    shovels.arrived("b", 10)


@case()
def test_a_shovel_reports_its_start_and_removal_as_events(env):
    shovels, events = Shovels(env), env.ch()
    queue = events.declare(exclusive=True).queue
    events.bind(queue, "amq.rabbitmq.event", "shovel.worker.#")
    shovels.start("s", src_queue="a", dest_queue="b")

    def seen(key, **wanted):
        for message in drain(events, queue):
            headers = dict(message.headers)
            if message.routing_key == key and all(headers.get(k) == v for k, v in wanted.items()):
                return True
        return False
    until(lambda: seen("shovel.worker.status", name="s", vhost=shovels.vhost, status="running"), "it runs")
    env.http("DELETE", f"{shovels.path}/s")
    until(lambda: seen("shovel.worker.removed", name="s", vhost=shovels.vhost), "it has gone")


@case(node="own", **OURS)
def test_between_two_brokers_nothing_is_lost(env):
    """2,000 persistent messages with headers; the other broker is killed on the way."""
    one, other = (env.suite.nodes.make(f"shovel-{which}", plugins=("rabbitmq_management",)).start()
                  for which in ("one", "other"))
    there = env.ch(port=other.port)
    there.declare("orders", durable=True)
    there.confirm()
    for number in range(2000):
        there.publish("", "orders", str(number).encode(), {**PERSISTENT, "headers": {"n": number}})
    there.wait_confirms(2000)
    eq(one.http("PUT", "/api/parameters/shovel/%2f/in", {"value": {
        "src-uri": f"amqp://guest:guest@127.0.0.1:{other.port}", "src-queue": "orders",
        "src-prefetch-count": 50, "dest-uri": "amqp://", "dest-queue": "orders",
        "reconnect-delay": 1}})[0], 201)
    until(lambda: ready(env, "orders", port=one.port) > 0, "the first messages", 20)
    other.kill9()
    other.start()
    until(lambda: ready(env, "orders", port=one.port) >= 2000 and ready(env, "orders", port=other.port) == 0,
          "all messages", 30)
    here = env.ch(port=one.port)
    number = count(here, "orders")
    here.consume("orders", no_ack=True)
    got = here.deliveries(number)
    eq({message.body for message in got}, {str(number).encode() for number in range(2000)})
    assert all(str(dict(message.headers)["n"]).encode() == message.body for message in got)


@case(**OURS)
def test_a_shovel_connects_over_tls_or_says_why_not(env):
    """From a broker that has a certificate, as the user of the shovel's own one."""
    source, port = tls_node(env, "shovel-tls", "ssl_options.fail_if_no_peer_cert = false\n"
                                               "ssl_cert_login_from = common_name\n")
    source.ctl("add_user", "client", "x")
    source.ctl("set_permissions", "client", ".*", ".*", ".*")
    shovels, folder = Shovels(env), source.folder
    there = env.ch(port=source.port)
    there.declare("a", durable=True)
    there.publish("", "a", b"m")
    own = f"certfile={folder}/client.pem&keyfile={folder}/client.key&auth_mechanism=external"
    trusts = f"cacertfile={folder}/ca.pem&verify=verify_peer"
    uri = f"amqps://localhost:{port}?{own}&{trusts}"
    shovels.start("s", src_uri=uri, src_queue="a", dest_queue="b")
    shovels.arrived("b", 1)
    eq(shovels.row("s")["src_uri"], f"amqps://localhost:{port}")
    # Another name than the certificate has.
    shovels.start("wrong", src_uri=f"{uri}&server_name_indication=elsewhere", src_queue="a", dest_queue="b")
    reason = until(lambda: (shovels.row("wrong") or {}).get("reason"), "why it does not run")
    has(reason, "TLS handshake failed")
