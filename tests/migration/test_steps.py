"""The operator's steps: their effects on both brokers, and their refusals."""

import json
import re

import node as nodes
import stream_wire
import test_streams as streams
import transports
from applications import Consumer, Publisher, fill, numbers_in
from bed import long_test
from brokers import PASSWORD, USER
from harness import eq, has, until

SHOVEL = {"src-uri": "amqp://", "src-queue": "from", "dest-uri": "amqp://", "dest-queue": "to"}


def declare(broker, queue, count=0, vhost="/", **more):
    channel = broker.channel(vhost)
    with channel.connection:
        channel.queue_declare(queue, durable=True, **more)
        fill(channel, queue, range(count))


def definitions_of(node):
    exported = json.loads(node.ctl("export_definitions", "-").out)
    return {key: value for key, value in exported.items() if isinstance(value, list)}


def test_the_commands_of_the_manual_move_a_queue_in_and_back(bed):
    declare(bed.old, "orders", 5)
    page = (nodes.ROOT / "docs/operate/migration.md").read_text().replace("http://old:15672", bed.old.url)
    for command in re.findall(r"^rabbitmqctl migrate (.*)", page.partition("## What a message keeps")[0],
                              re.M):
        output = bed.migrate(*command.split(), login=False)
    has(output, "5 moved here, 5 sent to the old broker")
    eq(numbers_in(bed.old, "orders"), list(range(5)))


def test_a_plan_changes_nothing_and_names_what_does_not_fit(bed):
    declare(bed.old, "orders", 7, arguments={"x-message-ttl": 600_000})
    declare(bed.old, "odd", arguments={"x-replicas": "many"})
    bed.new = bed.warren("new", plugins=("rabbitmq_management",))
    before = bed.old.api("GET", "definitions"), definitions_of(bed.new)
    plan = until(lambda: (p := bed.answer("plan"))["messages"] == 7 and "no statistics" not in str(p) and p,
                 "the old broker's statistics", pause=0.5)
    eq((plan["level"], plan["definitions"]["queues"]), ("3.10" if bed.old.major == 3 else "4.2", 2))
    for words in ("Warren refuses the queue 'odd'", "queue 'orders' in vhost '/' has a time to live",
                  "rabbitmq-plugins enable rabbitmq_mqtt", "the user 'guest' is deleted"):
        has(bed.migrate("plan"), words)
    has(bed.migrate("start", code=70), "nothing was changed")
    eq((bed.old.api("GET", "definitions"), definitions_of(bed.new)), before)
    declare(bed.old, "odd", 3, arguments={"x-replicas": "many"})
    bed.migrate("start", "--force")
    bed.await_status(lambda s: s["moved"] == 7, "the other queue")
    account = bed.answer("finish", "--force")
    has(account["left_behind"][0], "queue 'odd' in vhost '/' has 3 messages on the old broker")
    has(account["differences"], "queue 'odd' in vhost '/' exists only on the old broker")


def test_a_plan_names_the_queues_that_would_obey_another_of_the_policies_that_tie(bed):
    pairs = [("a", "b"), ("ttl", "dlx"), ("limits", "expiry"), ("one", "two"), ("x1", "x2"), ("p", "q")]
    for number, names in enumerate(pairs):
        for name in names:
            bed.old.api("PUT", f"policies/%2F/{name}",
                        {"pattern": f"^tied{number}$", "definition": {"max-length": 10 + len(name)}})
        declare(bed.old, f"tied{number}")
    changed = 0
    for number, names in enumerate(pairs):
        there = until(lambda: bed.old.api("GET", f"queues/%2F/tied{number}").get("policy"), "its policy")
        lines = [line for line in bed.answer("plan")["differences"] if f"'tied{number}'" in line]
        eq(len(lines), int(there != min(names)))
        for line in lines:
            changed += 1
            has(line, f"Warren applies '{min(names)}', and the old broker '{there}'")
    assert changed, "RabbitMQ has chosen the first name of each pair"


def test_a_rehearsal_takes_nothing_and_can_be_discarded(bed):
    declare(bed.old, "orders", 5)
    bed.old.api("PUT", "vhosts/shop", {})
    bed.old.api("PUT", "parameters/shovel/%2F/s", {"value": SHOVEL})
    before = definitions_of(bed.new)
    bed.migrate("rehearse")
    bed.await_status(lambda s: s["phase"] == "rehearsing", "the rehearsal")
    declare(bed.new, "orders", 2)
    consumer = Consumer(bed, bed.new, "orders")
    until(lambda: consumer.numbers == [0, 1], "the trial's messages")
    eq(bed.new.api("GET", "shovels"), [])
    has(bed.migrate("start", code=70), "migrate discard")
    has(bed.migrate("discard", code=70), "1 clients are connected")
    consumer.stop()
    bed.migrate("discard")
    eq((definitions_of(bed.new), bed.old.ready("orders")), (before, 5))
    bed.migrate("start")
    bed.await_moved(5)
    has(bed.migrate("discard", code=70), "no rehearsal")
    has(bed.migrate("rehearse", code=70), "a cluster without queues")


def test_a_shovel_runs_on_one_broker_through_finish_and_back(bed):
    def shovels():
        return [[row["name"] for row in side.api("GET", "parameters/shovel")] for side in (bed.old, bed.new)]
    for queue in ("from", "to"):
        declare(bed.old, queue)
    bed.old.api("PUT", "parameters/shovel/%2F/s", {"value": SHOVEL})
    bed.migrate("start")
    declare(bed.new, "from", 3)
    until(lambda: bed.new.ready("to") == 3, "the old broker's shovel")
    eq(shovels(), [["s"], []])
    has(bed.migrate("finish"), "Started in this cluster:\n  - shovel 's'")
    eq(shovels(), [[], ["s"]])
    declare(bed.new, "from", 2)
    until(lambda: bed.new.ready("to") == 5, "this cluster's shovel")
    bed.migrate("back", login=True)
    eq((shovels(), numbers_in(bed.old, "to")), ([["s"], []], [0, 1, 2, 0, 1]))


def test_a_virtual_host_moves_and_returns_without_the_others(bed):
    def shovels():
        return [[row["vhost"] for row in side.api("GET", "parameters/shovel")] for side in (bed.old, bed.new)]
    for vhost in ("a", "b"):
        bed.old.api("PUT", f"vhosts/{vhost}", {})
        declare(bed.old, "q", 3, vhost)
        uris = dict.fromkeys(("src-uri", "dest-uri"), f"amqp:///{vhost}")
        bed.old.api("PUT", f"parameters/shovel/{vhost}/s", {"value": SHOVEL | uris})
    for vhost, expected in (("a", [["b"], ["a"]]), ("b", [[], ["a", "b"]])):
        has(bed.migrate("start", "-p", vhost), f"Virtual hosts: {vhost}\n")
        bed.await_moved(3)
        eq((bed.answer("finish", "-p", vhost)["moved"], shovels()), (3, expected))
    bed.old.api("PUT", "operator-policies/a/small", {"pattern": "^q$", "definition": {"max-length": 3}})
    has(bed.migrate("plan", "--back", "-p", "a"), "has max-length 3 only on the old broker")
    eq((bed.answer("back", "-p", "a", login=True)["returned"], shovels()), (3, [["a"], ["b"]]))


def test_a_busy_federated_exchange_changes_over_without_a_gap(bed):
    upstream = bed.warren("upstream", config=f"default_user = {USER}\ndefault_pass = {PASSWORD}\n")
    upstream.api("PUT", "users/link", {"password": "link", "tags": ""})
    upstream.api("PUT", "permissions/%2F/link", dict.fromkeys(("configure", "write", "read"), ".*"))
    declare(bed.old, "q")
    bed.old.api("POST", "bindings/%2F/e/amq.fanout/q/q", {})
    bed.old.api("PUT", "parameters/federation-upstream/%2F/up",
                {"value": {"uri": f"amqp://link:link@127.0.0.1:{upstream.port}"}})
    bed.old.api("PUT", "policies/%2F/f",
                {"pattern": "^amq.fanout$", "definition": {"federation-upstream": "up"}})
    publisher = Publisher(bed, upstream, "amq.fanout", "")
    until(lambda: bed.old.ready("q"), "the old link")
    bed.migrate("start")
    eq(bed.new.api("GET", "federation-links"), [])
    has(bed.migrate("finish"), "federated during 'finish' arrive twice")
    consumer, later = Consumer(bed, bed.new, "q"), publisher.next + 10
    until(lambda: later in consumer.numbers, "the new link")
    eq(set(range(consumer.numbers[0], later)) - set(consumer.numbers), set())


def test_a_start_neither_mixes_queues_nor_undoes_later_changes(bed):
    bed.new = bed.warren("new", config=f"default_user = {USER}\ndefault_pass = {PASSWORD}\n")
    for side in (bed.old, bed.new):
        declare(side, "q", 1)
    has(bed.migrate("start", code=70), "queue 'q' in vhost '/' already has messages here")
    bed.old.api("PUT", "users/app", {"password": "leaked", "tags": ""})
    bed.migrate("start", "--force")
    bed.new.ctl("change_password", "app", "rotated")
    bed.old.api("PUT", "users/late", {"password": "pw", "tags": ""})
    bed.migrate("start", login=False)
    for user, password in (("app", "rotated"), ("late", "pw")):
        bed.new.ctl("authenticate_user", user, password)
    bed.new.api("PUT", "vhosts/new", {})
    declare(bed.new, "q", 2, "new")
    has(bed.migrate("back"), "queue 'q' in vhost 'new' keeps 2 messages here")


def test_definitions_move_whole_and_the_password_is_kept_nowhere(bed):
    old = bed.old
    old.api("PUT", "vhosts/closed", {})
    declare(old, "q", 4, "closed")
    old.api("PUT", "users/app", {"password": "pw", "tags": "policymaker"})
    old.api("PUT", "permissions/closed/app", {"configure": "^q", "write": "", "read": ".*"})
    old.api("PUT", "topic-permissions/closed/app", {"exchange": "amq.topic", "write": "a", "read": "b"})
    old.api("PUT", "vhost-limits/closed/max-queues", {"value": 1})
    for kind in ("policies", "operator-policies"):
        old.api("PUT", f"{kind}/closed/p",
                {"pattern": "q", "definition": {"max-length": 9}, "apply-to": "queues"})
    old.api("DELETE", f"permissions/closed/{USER}")
    bed.migrate("start")
    bed.await_moved(4)
    eq([user["name"] for user in bed.new.api("GET", "users")], [USER, "app"])
    eq(bed.new.api("GET", "overview")["rabbitmq_version"][0], str(old.major))
    assert "migration" not in str([bed.new.api("GET", "global-parameters"), definitions_of(bed.new)])
    for method in ("PUT", "DELETE"):
        eq(bed.new.http(method, "/api/global-parameters/warren_migration_state", {"value": 1}, USER,
                        PASSWORD)[0], 400)
    eq(bed.new.http("GET", "/api/migration", None, "app", "pw")[0], 401)
    eq(bed.answer("finish")["differences"], [])
    eq([user["name"] for user in old.api("GET", "users")], [USER, "app"])
    bed.new.stop()
    eq([path for path in bed.new.folder.rglob("*")
        if path.is_file() and PASSWORD.encode() in path.read_bytes()], [])


def test_mistakes_are_refused_in_words(bed):
    def refusal(*words, password=PASSWORD):
        done = bed.new.ctl("migrate", *words, stdin=password, check=False)
        assert done.rc != 0 and "hunter2" not in done.out + done.err, done
        return done.err
    url, unused = bed.old.url, nodes.free_port()
    has(refusal("start", url.replace("//", "//admin:hunter2@")), "--password-file")
    has(refusal("start", url, "-u", USER, password="hunter2"), "must be that of an administrator")
    has(refusal("start", url), "--username")
    has(refusal("start", f"amqp://127.0.0.1:{bed.old.port}", "-u", USER), "HTTP API")
    has(refusal("start", f"127.0.0.1:{unused}", "-u", USER), "no connection")
    has(refusal("start", url, "-u", USER, "--ports", f"amqp={unused}"), "cannot be reached with AMQP")
    has(refusal("start", url, "-u", USER, "--ports", "amqp=70000"), "--ports is a list")
    has(refusal("start", f"guest@127.0.0.1:{bed.new.http_port}", password="guest"), "that of this cluster")
    has(refusal("status", "--force"), "has no option --force")
    for step in ("finish", "back"):
        has(refusal(step), "no migration is running")
    has(bed.migrate("status"), "No migration")
    (bed.folder / "password").write_text(PASSWORD + "\r\n")
    has(bed.migrate("plan", url + "/#/queues", "-u", USER, "--password-file", bed.folder / "password",
                    login=False),
        "Nothing was changed")


def test_a_password_behind_the_address_is_not_taken_for_a_second_address(bed):
    output = bed.migrate("plan", "hunter2", code=64)
    has(output, "each further address must begin with http://")
    assert "hunter2" not in output, output


def test_a_wrong_port_path_or_password_gets_advice(bed):
    for url, code in ((f"http://127.0.0.1:{bed.old.port}", 69), (bed.old.url + "/wrong", 65)):
        has(bed.migrate("plan", url, "-u", USER, login=False, code=code), "usually http://HOST:15672")
    has(bed.migrate("plan", bed.old.url, "-u", "nobody", login=False, code=65), "the password must be right")


def test_a_list_of_topics_may_have_any_line_ends_and_a_last_space_is_reported(bed):
    (bed.folder / "topics").write_bytes(b"\xef\xbb\xbfa/#\rb/#\r\nc \n")
    output = bed.migrate("start", "--retained-topics", bed.folder / "topics", code=70)
    for words in ("the topic 'a/#'", "the topic 'b/#'", "ends with a space"):
        has(output, words)


def test_a_discard_gives_the_cluster_its_name_back(bed):
    def names():
        return bed.new.ctl("list_global_parameters").out, definitions_of(bed.new)["global_parameters"]
    bed.undo.callback(bed.old.api, "DELETE", "global-parameters/cluster_name")
    bed.old.api("PUT", "cluster-name", {"name": "production"})
    before = names()
    bed.migrate("rehearse")
    has(names()[0], "production")
    bed.migrate("discard")
    eq(names(), before)


def test_the_status_says_that_its_counts_are_incomplete_while_the_old_broker_refuses(bed):
    bed.migrate("start")
    bed.await_status(lambda s: not s["error"], "the first counts")
    user, = (row["name"] for row in bed.old.api("GET", "users") if row["name"] != USER)
    bed.old.api("PUT", f"users/{user}", {"password": "changed", "tags": ""})
    bed.await_status(lambda s: s["error"], "the error")
    has(bed.migrate("status"), "Not all queues have been counted")


def test_spaces_around_stream_names_are_ignored(bed):
    has(bed.migrate("plan", "--stream-names", "a, ,b", code=65), "1 to 255 bytes")
    streams.create(bed.old, "s")
    streams.write(bed.old, ["first"], reference="writer", first_id=7)
    bed.migrate("rehearse", "--stream-names", "other, writer ")
    bed.await_status(lambda s: [row["state"] for row in s["queues"]] == ["copied"], "the copy")
    eq(streams.number(bed.new, stream_wire.QUERY_SEQUENCE, "writer"), 7)


def test_a_start_does_not_reset_the_retry_count_of_a_consumer_on_the_old_broker(bed):
    def reject_next():
        method, properties, _ = next(deliveries)
        channel.basic_reject(method.delivery_tag, requeue=False)
        deaths = (properties.headers or {}).get("x-death", [])
        return method.exchange, max((death["count"] for death in deaths), default=0)
    declare(bed.old, "retry", arguments={"x-message-ttl": 2000, "x-dead-letter-exchange": "amq.direct"})
    declare(bed.old, "work", 1, arguments={"x-dead-letter-exchange": "amq.fanout"})
    channel = bed.old.channel()
    with channel.connection:
        channel.queue_bind("retry", "amq.fanout")
        channel.queue_bind("work", "amq.direct", "work")
        deliveries = channel.consume("work", inactivity_timeout=60)
        reject_next()
        until(lambda: bed.old.api("GET", "consumers") and bed.old.api("GET", "connections"), "statistics")
        bed.migrate("start")
        eq([reject_next() for _ in range(4)], [("amq.direct", count) for count in (1, 2, 3, 4)])
    bed.await_moved(1)
    bed.migrate("finish")
    until(lambda: bed.new.ready("work") == 1, "the last retry")


@long_test
def test_tls_is_used_and_the_certificate_is_checked(bed):
    folder, https = bed.folder / "certificates", nodes.free_port()
    config = transports.listeners(folder) + (
        f"listeners.ssl.1 = 127.0.0.1:{nodes.free_port()}\nmanagement.ssl.ip = 127.0.0.1\n"
        f"management.ssl.port = {https}\nmanagement.ssl.certfile = {folder}/server.pem\n"
        f"management.ssl.keyfile = {folder}/server.key\n")
    bed.old = bed.rabbitmq("secure", config=config, plugins=("rabbitmq_management",))
    bed.old.url = f"https://localhost:{https}"
    declare(bed.old, "q", 10)
    has(bed.migrate("start", code=69), "certificate verify failed")
    bed.migrate("start", "--cacertfile", folder / "ca.pem")
    bed.await_moved(10)
    until(lambda: {row.get("ssl") for row in bed.old.api("GET", "connections")} == {True},
          "connections with TLS")
    bed.old.kill9()
    has(bed.migrate("finish", "--force"), "the old broker does not answer")
