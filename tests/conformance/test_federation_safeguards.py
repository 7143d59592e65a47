"""Changes that must not lose waiting messages, the rights of local links, and their limit."""

import resource
import urllib.request

from harness import await_log, bodies, case, eq, has, until, until_count
from node import free_port
from test_federation import OURS, Site, depth

POLICY = {"pattern": "^fed", "definition": {"federation-upstream": "u"}}


def own_node(env, name, **options):
    node = env.suite.nodes.make(name, **options)
    env.undo(node.stop)
    return node.start()


def put(node, path, body):
    status, answer = node.http("PUT", "/api/" + path, body)
    assert status in (201, 204), answer


@case(**OURS)
def test_another_address_of_the_upstream_keeps_the_waiting_messages(env):
    up, down = Site(env), Site(env)
    down.subscribe("b")
    down.upstream("u", up.uri)
    down.federate()
    up.wait_bound("b")
    down.upstream("u", f"amqp://nobody:wrong@127.0.0.1:{env.node.port}/{up.vhost}")
    down.wait_for("error", "u")
    up.publish("b", "waits")
    address = f"127.0.0.1:{env.node.port}/{up.vhost}"
    down.upstream("u", f"amqp://{env.user(vhost=up.vhost)}:pw@{address}")
    until(lambda: [(row["uri"], row["status"]) for row in down.links()] == [(f"amqp://{address}", "running")],
          "the link uses the new address")
    eq(until(lambda: down.ch.get("q"), "the message").body, b"waits")


@case(**OURS, lone="it renames a node of its own")
def test_a_new_cluster_name_leaves_the_former_queue_and_logs_that(env):
    node = own_node(env, "fed-renamed", plugins=("rabbitmq_management",))
    put(node, "cluster-name", {"name": "before"})
    env.ch(port=node.port).exchange("fed", "fanout", durable=True)
    put(node, "parameters/federation-upstream/%2f/u", {"value": {"uri": "amqp://", "exchange": "from"}})
    put(node, "policies/%2f/p", POLICY)

    def consumers(cluster):
        found = depth(env, f"federation: from -> {cluster}:fed", port=node.port)
        return found.consumer_count if found else None
    until(lambda: consumers("before") == 1, "the link consumes")
    put(node, "cluster-name", {"name": "after"})
    until(lambda: (consumers("after"), consumers("before")) == (1, 0), "both queues exist")
    await_log(node, "begins with 'federation: from -> before'")


@case(**OURS, table={"exclusive": "exclusive", "auto_delete": "auto_delete"})
def test_a_temporary_queue_gets_more_than_one_prefetch(env, flag):
    up, down = Site(env), Site(env)
    up.ch.declare("from", durable=True)
    up.publish("from", *range(30), exchange="")
    down.upstream("u", up.uri, queue="from", prefetch_count=4)
    down.federate()
    down.ch.declare("fed", **{flag: True})
    down.ch.consume("fed", no_ack=True)
    eq(sorted(map(int, bodies(down.ch.deliveries(30)))), list(range(30)))


@case(**OURS)
def test_a_full_downstream_does_not_use_up_the_delivery_limit(env):
    up, down = Site(env), Site(env)
    down.upstream("u", up.address(), queue_type="quorum")
    limit = {"pattern": "^federation: ", "apply-to": "queues", "definition": {"delivery-limit": 2}}
    eq(env.http("PUT", f"/api/policies/{up.vhost}/limit", limit)[0], 201)
    down.ch.exchange("fed", "topic", durable=True)
    down.ch.declare("full", {"x-max-length": 0, "x-overflow": "reject-publish"})
    down.ch.bind("full", "fed", "b")
    down.federate()
    up.wait_bound("b")
    up.publish("b", "waits")
    until(lambda: down.links()[0].get("refused", 0) >= 3, "three refusals", 60)
    down.subscribe("b")
    down.ch.delete("full")
    eq(until(lambda: down.ch.get("q"), "the message").body, b"waits")


def overfill(env, arguments, is_local):
    """Returns the downstream, whose queue `full` lacks four of its six messages."""
    up, down = Site(env), Site(env)
    down.ch.exchange("fed", "topic", durable=True)
    down.ch.declare("full", {"x-max-length": 2, **arguments}, durable=True)
    for queue in ("all", "dead"):
        down.ch.declare(queue, durable=True)
    down.ch.bind("full", "fed", "both")
    down.ch.bind("all", "fed", "#")
    down.upstream("u", up.uri if is_local else up.address(), prefetch_count=10)
    down.federate()
    up.wait_bound("both", "#")
    up.publish("both", *range(6))
    up.publish("other", *range(6, 40))
    until_count(down.ch, "all", 40)
    eq(down.links()[0].get("atomic", False), is_local)
    return down


REFUSING = {"classic": {"x-overflow": "reject-publish"},
            "quorum": {"x-overflow": "reject-publish", "x-queue-type": "quorum"},
            "dead_letters": {"x-overflow": "reject-publish-dlx", "x-dead-letter-exchange": "",
                             "x-dead-letter-routing-key": "dead"}}


@case(**OURS, table={f"{name}_{way}": (arguments, way == "commits")
                     for name, arguments in REFUSING.items() for way in ("commits", "confirms")})
def test_a_full_queue_gives_the_other_queues_no_duplicates_and_does_not_stop_them(env, row):
    arguments, is_local = row
    down = overfill(env, arguments, is_local)
    refused = down.links()[0]["refused"]
    until(lambda: is_local or down.links()[0]["refused"] > refused, "a further attempt")
    until(lambda: down.links()[0]["pending"] >= 3, "the link shows the waiting messages")
    down.ch.consume("full", no_ack=True)
    eq([int(body) for body in bodies(down.ch.deliveries(6))], list(range(6)))
    until(lambda: down.links()[0]["pending"] == 0, "all messages are confirmed")
    until_count(down.ch, "all", 40)
    until_count(down.ch, "dead", 4 if "x-dead-letter-exchange" in arguments and not is_local else 0)


@case(**OURS, table={"commits": True, "confirms": False})
def test_the_messages_that_a_link_owes_a_queue_count_as_its_content(env, is_local):
    down = overfill(env, {**REFUSING["classic"], "x-max-length": 0}, is_local)
    eq(env.http("DELETE", f"/api/queues/{down.vhost}/full?if-empty=true")[0], 400)
    eq(down.ch.delete("full"), 6)
    until(lambda: down.links()[0]["pending"] == 0, "nothing waits")
    until_count(down.ch, "all", 40)


@case(**OURS)
def test_a_full_queue_takes_a_large_commit_of_a_link_piece_by_piece(env):
    up, down = Site(env), Site(env)
    down.ch.exchange("fed", "topic", durable=True)
    down.ch.declare("full", {"x-max-length": 30, "x-overflow": "reject-publish"}, durable=True)
    down.ch.declare("own", exclusive=True)
    for queue in ("full", "own"):
        down.ch.bind(queue, "fed", "k")
    down.upstream("u", up.uri)
    down.federate()
    up.wait_bound("k")
    batch = env.ch(vhost=up.vhost)
    batch.call("tx.select")
    for number in range(100):
        batch.publish("fed", "k", str(number).encode())
    batch.call("tx.commit")
    until_count(down.ch, "own", 100)
    got = []
    for rest in (100, 70, 40, 10):
        until_count(down.ch, "full", min(rest, 30))
        got += [int(down.ch.get("full", no_ack=True).body) for _ in range(min(rest, 30))]
    eq(got, list(range(100)))
    eq(down.links()[0].get("atomic"), True)


@case(**OURS)
def test_a_local_uri_gives_a_policymaker_no_further_rights(env):
    site, other = Site(env), Site(env)
    user = env.user(vhost=site.vhost, tags=("policymaker",))
    env.allow(user, "^$", "^$", ".*", other.vhost)
    login = dict(user=user, password="pw")
    for uri, reason in ((other.uri, "does not have all three permissions"),
                        (f"amqp://guest@/{other.vhost}", 'the password of user "guest"')):
        status, answer = site.put("u", {"uri": uri}, **login)
        eq(status, 400, uri)
        has(answer["reason"], reason)
    eq(site.put("u", {"uri": f"amqp://{user}:pw@/{other.vhost}"}, **login)[0], 201)


@case(**OURS, lone="it lowers the limit of open files of a node of its own")
def test_links_beyond_the_limit_of_a_node_wait_and_say_why(env):
    metrics = free_port()
    node = own_node(env, "fed-limit", plugins=("rabbitmq_management", "rabbitmq_prometheus"),
                    config=f"prometheus.tcp.port = {metrics}\nprometheus.tcp.ip = 127.0.0.1\n")
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (160, 160))

    def has_links(running, error):
        with urllib.request.urlopen(f"http://127.0.0.1:{metrics}/metrics", timeout=60) as answer:
            text = answer.read().decode()
        return all(f'rabbitmq_federation_links{{status="{status}"}} {number}\n' in text
                   for status, number in (("running", running), ("error", error)))

    channel = env.ch(port=node.port)
    for number in range(42):
        channel.declare(f"fed{number}", durable=True)
    put(node, "parameters/federation-upstream/%2f/u", {"value": {"uri": "amqp://", "queue": "from"}})
    put(node, "policies/%2f/p", POLICY)
    until(lambda: has_links(40, 2), "two links wait")
    rows = node.http("GET", "/api/federation-links")[1]
    eq([row["error"].endswith("limit of 40 federation links") for row in rows if "error" in row], [True] * 2)
    for row in [row for row in rows if "error" not in row][:2]:
        channel.delete(row["queue"])
    until(lambda: has_links(40, 0), "the waiting links start")
