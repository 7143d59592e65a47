"""A standby cluster: following, promotion, switchover, and what its commands refuse."""

import json
import socket
import ssl
import time
import urllib.error
import urllib.request

import pika
from harness import case, check, eq, shows, until
from traffic import PERSISTENT, Publisher, drained, missing, nothing_lost

PRIMARY = ("n1", "n2", "n3")
STANDBY = ("s1", "s2", "s3")
PORT = 26672


def standby(bed, host, *words, **more):
    return bed.ctl(host, "standby", *words, **more)


def status(bed, host):
    return json.loads(standby(bed, host, "status", "--formatter", "json").stdout)


def follow(bed, host, primary, *more, credential=None, code=0):
    credential = credential or standby(bed, primary[0], "credential").stdout
    return standby(bed, host, "follow", *primary, "--credential-file", "-", *more,
                   stdin=credential, code=code)


def caught_up(bed, host):
    standby(bed, host, "wait", "--timeout", "50")


def depths(bed, host):
    return {row["name"]: row["messages"]
            for row in bed.rows(host, "list_queues", "--online", "name", "messages")}


def has_depths(bed, host, wanted):
    until(lambda: depths(bed, host) == wanted, f"{host} has {wanted}", last=lambda: depths(bed, host))


def definitions(bed, host):
    exported = json.loads(bed.ctl(host, "export_definitions", "-").stdout)
    return {key: sorted(json.dumps(item, sort_keys=True) for item in exported[key])
            for key in ("vhosts", "users", "permissions", "policies", "parameters",
                        "exchanges", "queues", "bindings")}


def refuses_clients(bed, host, text):
    try:
        bed.connect(host)
    except pika.exceptions.AMQPConnectionError as why:
        shows(str(why), text)
    else:
        check(False, host, "serves clients")


def http(bed, host, method, path, body=None):
    request = urllib.request.Request(
        f"http://127.0.0.1:15672/api/{path}", method=method, data=body and json.dumps(body).encode(),
        headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "Content-Type": "application/json"})
    with bed[host].network():
        try:
            return urllib.request.urlopen(request, timeout=30).status, ""
        except urllib.error.HTTPError as why:
            return why.code, why.read().decode()


def publish(channel, queue, bodies, exchange="", **properties):
    for body in bodies:
        channel.basic_publish(exchange, queue, body, pika.BasicProperties(delivery_mode=2, **properties))


def read_stream(bed, host, stream, offset, count):
    channel, got = bed.channel(host), []
    channel.basic_qos(prefetch_count=count)
    arguments = {"x-stream-offset": offset}
    for _, properties, body in channel.consume(stream, arguments=arguments, inactivity_timeout=30):
        got.append((properties.headers["x-stream-offset"], body.decode()))
        if len(got) == count:
            return got


@case(3, second_site=1, oracle=False, weight=7)
def test_everything_is_copied_and_nothing_happens_by_itself(bed):
    bed.ctl("s1", "enable", "rabbitmq_management", "rabbitmq_event_exchange", tool="rabbitmq-plugins")
    bed.ctl("n1", "enable", "rabbitmq_event_exchange", tool="rabbitmq-plugins")
    bed.ctl("n1", "add_vhost", "other")
    bed.ctl("n1", "add_user", "kevin", "secret")
    bed.ctl("n1", "set_permissions", "-p", "other", "kevin", "a", "b", "c")
    bed.ctl("n1", "set_policy", "short", "^none", '{"max-length": 5}')
    channel = bed.channel("n2", confirm=True)
    channel.exchange_declare("later", "x-delayed-message", durable=True,
                             arguments={"x-delayed-type": "fanout"})
    for name, arguments in {"plain": {}, "gone": {}, "again": {}, "dead": {}, "due": {}, "large": {},
                            "quorum": {"x-queue-type": "quorum"}, "stream": {"x-queue-type": "stream"},
                            "ranked": {"x-max-priority": 5},
                            "short": {"x-dead-letter-exchange": "",
                                      "x-dead-letter-routing-key": "dead"}}.items():
        channel.queue_declare(name, durable=True, arguments=arguments)
    channel.queue_bind("due", "later")
    channel.queue_declare("passing")
    numbers = [str(number) for number in range(20)]
    for name in ("plain", "quorum", "stream", "gone", "again"):
        publish(channel, name, numbers)
    large = bytes(range(256)) * (36 << 10)  # more than one call of the loader takes
    publish(channel, "large", [large])
    follow(bed, "s1", PRIMARY)
    caught_up(bed, "s1")

    tags = [channel.basic_get("plain")[0].delivery_tag for _ in range(10)]
    for tag in tags[::2]:
        channel.basic_ack(tag)
    channel.basic_reject(channel.basic_get("quorum")[0].delivery_tag, requeue=True)
    channel.queue_delete("gone")
    channel.queue_delete("again")
    channel.queue_declare("again", durable=True, arguments={"x-max-length": 9})
    publish(channel, "again", ["new"])
    publish(channel, "ranked", ["low"], priority=1)
    publish(channel, "ranked", ["high"], priority=4)
    bed.ctl("n1", "clear_policy", "short")
    bed.ctl("n1", "set_vhost_limits", '{"max-queues": 1}')  # below the number of queues
    held = {"plain": 15, "again": 1, "dead": 0, "due": 0, "large": 1, "quorum": 20, "stream": 20, "ranked": 2}
    caught_up(bed, "s1")
    wanted = definitions(bed, "n1")
    wanted["queues"] = [queue for queue in wanted["queues"] if "passing" not in queue]
    eq(definitions(bed, "s1"), wanted)
    has_depths(bed, "s1", {**held, "short": 0})
    until(lambda: [one["connected"] for one in status(bed, "n3")["standbys"]] == [True], "n3 knows s1")

    refuses_clients(bed, "s1", "standby of 'rabbit@n1'")
    for words in (("purge_queue", "plain"), ("delete_queue", "plain"), ("add_user", "u", "p")):
        refused = bed.ctl("s1", *words, code=None)
        check(refused.returncode != 0, words, "was taken")
        shows(refused.text, "is a standby")
    for method, path, body in (
            ("GET", "health/checks/ready-to-serve-clients", None),
            ("DELETE", "queues/%2F/plain/contents", None),
            ("PUT", "queues/%2F/new", {"durable": True}), ("DELETE", "queues/%2F/plain", None),
            ("POST", "queues/%2F/plain/get",
             {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}),
            ("POST", "exchanges/%2F/amq.default/publish",
             {"routing_key": "plain", "payload": "x", "payload_encoding": "string", "properties": {}})):
        code, text = http(bed, "s1", method, path, body)
        eq(code, 503, f"{path} {text}")
        shows(text, "standby")
    shows(bed.ctl("s1", "peek", "again", "1", tool="rabbitmq-queues").text, "new")

    # The standby must get both before their time. A slow machine tries again with a longer one.
    for wait_ms in (1500, 6000, 24000):
        channel.queue_purge("dead"), channel.queue_purge("due")
        due = time.monotonic() + wait_ms / 1000
        publish(channel, "short", ["expires"], expiration=str(wait_ms))
        publish(channel, "", ["delayed"], exchange="later", headers={"x-delay": wait_ms})
        caught_up(bed, "s1")
        bed.cut_sites()
        early = time.monotonic() < due
        until(lambda: [depths(bed, "n1")[name] for name in ("dead", "due")] == [1, 1], "their time comes", 60)
        if early:
            break
        bed.heal()
    bed["s1"].kill()
    bed.start("s1")
    has_depths(bed, "s1", {**held, "short": 1})

    shows(standby(bed, "s1", "promote").stdout, r"complete up to \d{4}-")
    eq(http(bed, "s1", "GET", "health/checks/ready-to-serve-clients")[0], 200)
    has_depths(bed, "s1", {**held, "short": 0, "dead": 1, "due": 1})
    channel = bed.channel("s1")
    got = [channel.basic_get("plain") for _ in range(15)]
    eq([body.decode() for _, _, body in got], numbers[1:10:2] + numbers[10:])
    check(all(method.redelivered for method, _, _ in got[:5]), "a delivered message is not marked")
    counts = {body: (properties.headers or {}).get("x-delivery-count", 0)
              for _, properties, body in (channel.basic_get("quorum") for _ in range(20))}
    eq((counts[b"0"], counts[b"1"]), (1, 0))
    eq(bed.drain("s1", "ranked"), ["high", "low"])
    check(channel.basic_get("large")[2] == large, "the large message differs")
    eq(read_stream(bed, "s1", "stream", 17, 3), [(17, "17"), (18, "18"), (19, "19")])


@case(3, second_site=3, oracle=False, weight=10)
def test_each_node_dies_and_the_site_is_lost(bed):
    bed.channel("n1").queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
    follow(bed, "s2", PRIMARY)
    publishers = [Publisher(bed, host, "orders", pause=0.01) for host in ("n1", "n2")]
    for turn in range(3):
        victims = (PRIMARY[turn], STANDBY[turn])
        bed.power_off(*victims)
        publishers[1 if turn == 0 else 0].wait_more(10)
        caught_up(bed, STANDBY[turn - 1])
        bed.start(*victims)
        for host in victims:
            bed.ctl(host, "await_online_quorum_plus_one", tool="rabbitmq-upgrade")
    before = [list(publisher.confirmed) for publisher in publishers]
    asked_ms = time.time() * 1000
    caught_up(bed, "s3")
    shows(standby(bed, "s1", "promote", code=70).text, "still answers", "switchover")
    publishers[0].wait_more(10)
    bed.power_off(*PRIMARY)
    promoted = json.loads(standby(bed, "s2", "promote", "--formatter", "json").stdout)
    check(promoted["complete_until_ms"] >= asked_ms - 10, "complete only up to", promoted, "at", asked_ms)
    for publisher, confirmed in zip(publishers, before):
        publisher.finish()
        publisher.confirmed = confirmed
    nothing_lost(publishers, drained(bed, "s3"))


@case(3, second_site=1, oracle=False, weight=6)
def test_switchover_there_and_back_under_load(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("orders", durable=True)
    channel.queue_declare("retry", durable=True, arguments={
        "x-message-ttl": 20, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "orders"})
    channel.queue_declare("passing")
    publish(channel, "passing", ["only in memory"])
    shows(standby(bed, "n2", "credential").stderr, "rabbit@n1 keeps 1 messages only in memory")
    follow(bed, "s1", PRIMARY)
    shows(standby(bed, "n1", "switchover", code=70).text, "is a primary")
    shows(standby(bed, "s1", "switchover", code=70).text, "1 messages only in memory", "have not changed")
    until(lambda: bed.channel("n2").queue_delete("passing"), "the primary serves clients again")
    publishers = [Publisher(bed, host, queue, pause=0.005)
                  for host in ("n2", "s1") for queue in ("orders", "retry")]
    for new, former, served in (("s1", "n3", publishers[2:]), ("n1", "s1", publishers[:2])):
        for publisher in publishers:
            if publisher not in served:
                publisher.wait_more(20)
        shows(standby(bed, new, "switchover").stdout, "This cluster is the primary")
        refuses_clients(bed, former, "is a standby")
        for publisher in served:
            publisher.wait_more(20)
    for publisher in publishers:
        publisher.finish()
    until(lambda: depths(bed, "n1")["retry"] == 0, "all dead letters have left")
    caught_up(bed, "s1")
    eq(status(bed, "s1")["epoch"], 2)
    until(lambda: depths(bed, "s1") == depths(bed, "n1"), "equal depths")
    bodies_of = drained(bed, "n1")
    nothing_lost(publishers[::2], bodies_of)
    for publisher in publishers[1::2]:
        eq(missing(publisher, bodies_of("orders")), [], f"dead letters of {publisher.name}")


@case(1, second_site=1, oracle=False, weight=5)
def test_a_cut_link_and_a_former_primary(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("orders", durable=True)
    follow(bed, "s1", ("n1",))
    publish(channel, "orders", ["purged"] * 30)
    caught_up(bed, "s1")
    bed.cut_sites()
    channel.queue_purge("orders")
    publish(channel, "orders", ["kept"])
    channel.basic_publish("", "orders", "transient")
    shows(standby(bed, "s1", "wait", "--timeout", "0.3", code=75).text, "has not caught up")
    check(status(bed, "s1")["lag_seconds"] >= 0.3, "the lag does not grow")
    bed.heal()
    caught_up(bed, "s1")
    has_depths(bed, "s1", {"orders": 2})

    bed.cut_sites()
    standby(bed, "s1", "promote")
    publish(channel, "orders", ["only on the former"])
    publish(bed.channel("s1", confirm=True), "orders", ["only on the new"])
    eq(status(bed, "s1")["fencing"], "rabbit@n1")
    bed.power_off("n1", "s1")
    bed.heal()
    bed.start("n1", "s1")
    until(lambda: status(bed, "s1")["fencing"] == "", "the former primary is fenced")
    bed["n1"].kill()
    bed.start("n1")
    refuses_clients(bed, "n1", "former primary")
    until(lambda: status(bed, "n1")["port"] == PORT, "the link's port is open")
    shows(standby(bed, "n1", "status").stdout, "^Role: fenced", "standby follow s1:26672 --discard-data")
    shows(standby(bed, "s1", "follow", "n1", "--discard-data", code=70).text, "is not a primary")
    shows(standby(bed, "n1", "promote", code=70).text, "has taken its place", "--force")
    shows(standby(bed, "n1", "follow", "s1", code=70).text, "not empty", "backup create")
    shows(bed.ctl("n1", "peek", "orders", "3", tool="rabbitmq-queues").text, "only on the former")
    standby(bed, "n1", "follow", "s1", "--discard-data")
    standby(bed, "n1", "switchover")
    eq(bed.drain("n1", "orders"), ["kept", "transient", "only on the new"])


@case(1, second_site=1, oracle=False, weight=6)
def test_the_level_outlives_a_disaster_and_the_former_primary_starts_fenced(bed):
    def fitness():
        return status(bed, "s1")["fitness"]

    bed.ctl("n1", "set_compat_level", "4.2")
    bed.ctl("n1", "enable", "rabbitmq_stomp", tool="rabbitmq-plugins")
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    until(lambda: "plugin rabbitmq_stomp" in str(fitness()["problems"]), "the standby is compared",
          last=fitness)
    eq(fitness()["fit"], False)
    shows(standby(bed, "s1", "status").stdout, "Fit to take over: no", "plugin rabbitmq_stomp",
          "listener stomp", "Level: 4.2", "GiB free")
    bed.ctl("s1", "enable", "rabbitmq_stomp", tool="rabbitmq-plugins")
    until(lambda: fitness()["fit"], "the standby is fit", last=fitness)
    check("warren_standby" not in bed.ctl("n1", "export_definitions", "-").stdout, "a record is exported")

    bed["n1"].kill()
    standby(bed, "s1", "promote")
    eq(bed.connect("s1")._impl.server_properties["version"], "4.2.5")
    bed.start("n1")
    refuses_clients(bed, "n1", "former primary")


@case(3, second_site=1, oracle=False, weight=6)
def test_a_surviving_node_of_the_former_primary_takes_no_clients(bed):
    def accepts():
        with bed["n1"].network(), socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", 5672)) == 0

    follow(bed, "s1", PRIMARY)
    caught_up(bed, "s1")
    bed["n2"].kill()
    bed["n3"].kill()
    standby(bed, "s1", "promote", "--force")
    until(lambda: not accepts(), "the survivor closes its port", 60)
    bed.start("n2")
    until(accepts, "the fenced survivor answers clients", 60)
    for host in ("n1", "n2"):
        refuses_clients(bed, host, "former primary")


@case(2, second_site=1, joined=False, oracle=False, weight=6)
def test_a_standby_follows_and_fences_a_primary_whose_host_was_replaced(bed):
    def has_lag_metric():
        with bed["s1"].network(), urllib.request.urlopen("http://127.0.0.1:15692/metrics") as page:
            return b"warren_standby_lag_messages" in page.read()

    bed.ctl("s1", "enable", "rabbitmq_prometheus", tool="rabbitmq-plugins")
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    bed.join("n2", "n1")
    bed.await_votes("n1", "n2")
    bed.ctl("n1", "stop_app")
    bed.ctl("n1", "reset")
    bed.power_off("n1")
    until(lambda: status(bed, "s1")["members"] == [f"n2:{PORT}"], "the standby knows the new host")

    bed.power_off("n2", "s1")
    bed.start("s1")
    shows(standby(bed, "s1", "status").stdout, f"^Members of the primary: n2:{PORT}$", "^Lag: unknown",
          "the lag is unknown")
    eq((status(bed, "s1")["lag_messages"], has_lag_metric()), (None, False))
    bed.start("n2")
    channel = bed.channel("n2", confirm=True)
    channel.queue_declare("orders", durable=True)
    publish(channel, "orders", ["one"])
    caught_up(bed, "s1")
    until(has_lag_metric, "the lag is known again")
    shows(standby(bed, "s1", "promote", code=70).text, "still answers")
    standby(bed, "s1", "promote", "--force")
    until(lambda: status(bed, "n2")["role"] == "fenced", "the former primary is fenced")
    eq(bed.drain("s1", "orders"), ["one"])


@case(1, second_site=1, oracle=False, weight=3)
def test_bad_input_changes_nothing(bed):
    def port_is_open():
        with bed["s1"].network(), socket.socket() as probe:
            return probe.connect_ex((bed["n1"].address, PORT)) == 0

    check(not port_is_open(), "the port is open without a credential")
    good, other = (standby(bed, host, "credential").stdout for host in ("n1", "s1"))
    eq(standby(bed, "n1", "credential").stdout, good)
    bed.channel("s1").queue_declare("mine", durable=True)
    for address, credential, code, text in (
            ("n1", other, 65, "wrong credential"), ("n1", good[:-5], 65, "incomplete or has been changed"),
            ("n1", "hello\n", 65, "not a standby credential"),
            ("n1", "\n", 65, "holds no standby credential"),
            ("s1", good, 65, "cannot follow itself"), ("127.0.0.1", other, 65, "cannot follow itself"),
            ("n1:0", good, 65, "not an address"), ("amqp://n1", good, 65, "not an address"),
            ("n1:1", good, 69, "connection refused"), ("n1:5672", good, 69, "not the warren.standby.port"),
            ("n1", good, 70, "not empty: it has queue 'mine'")):
        shows(follow(bed, "s1", (address,), credential=credential, code=code).text, text)
    shows(standby(bed, "s1", "follow", "n1", "--credential-file", "/no/such", code=65).text, "cannot read")
    for words in (("follow",), ("begin",), ("status", "n1"), ("status", "--force"),
                  ("wait", "--max-lag", "0")):
        standby(bed, "s1", *words, code=64)
    for action in ("promote", "detach", "wait"):
        shows(standby(bed, "s1", action, code=70).text, "primary")
    eq((status(bed, "s1")["role"], depths(bed, "s1")), ("primary", {"mine": 0}))

    with bed["s1"].network(), socket.create_connection((bed["n1"].address, PORT), timeout=30) as plain:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        try:
            context.wrap_socket(plain)
        except OSError:
            pass
        else:
            check(False, "a TLS client without the credential was accepted")

    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("orders", durable=True)
    channel.basic_publish("", "orders", "one", PERSISTENT)
    follow(bed, "s1", ("n1:1", "rabbit@n1"), "--discard-data", credential=good)
    caught_up(bed, "s1")
    rotated = standby(bed, "n1", "credential", "--rotate").stdout
    until(lambda: "wrong credential" in status(bed, "s1")["error"], "the old credential is refused")
    shows(standby(bed, "s1", "promote", code=70).text, "another credential", "--force")
    follow(bed, "s1", ("n1",), credential=rotated)
    caught_up(bed, "s1")
    eq(status(bed, "s1")["copied_messages"], 0, "messages copied again")
    standby(bed, "s1", "detach")
    eq((bed.drain("s1", "orders"), bed.drain("n1", "orders")), (["one"], ["one"]))
    standby(bed, "n1", "credential", "--revoke")
    check(not port_is_open(), "the port is open after the credential was revoked")
    for host in ("n1", "s1"):
        check(good.strip() not in bed[host].tail(200000), "the credential is in the log of", host)
