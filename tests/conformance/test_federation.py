"""Federation between the virtual hosts of one broker, and between two brokers."""

import json
import urllib.request

from harness import ChannelClosed, bodies, case, count, drain, eq, has, until, until_count
from node import free_port

PERSISTENT = {"delivery_mode": 2}
OURS = dict(oracle=False, reason="the oracle runs without the federation plugin")


class Site:
    """A virtual host of its own, which can be an upstream and a downstream."""

    def __init__(self, env):
        self.env, self.vhost = env, env.name("v")
        eq(env.http("PUT", f"/api/vhosts/{self.vhost}", {})[0], 201)
        env.undo(lambda: env.http("DELETE", f"/api/vhosts/{self.vhost}"))
        self.uri = f"amqp:///{self.vhost}"
        self.ch = env.ch(vhost=self.vhost)
        self.ch.confirm()

    def address(self):
        """A URI with a host, which makes a link treat this site like another broker."""
        return f"amqp://{self.env.user(vhost=self.vhost)}:pw@127.0.0.1:{self.env.node.port}/{self.vhost}"

    def put(self, name, value, component="federation-upstream", **login):
        path = f"/api/parameters/{component}/{self.vhost}/{name}"
        return self.env.http("PUT", path, {"value": value}, **login)

    def upstream(self, name, uri, **keys):
        """The keys are written with _ for -."""
        value = {"uri": uri, **{key.replace("_", "-"): value for key, value in keys.items()}}
        status, answer = self.put(name, value)
        assert status in (201, 204), answer

    def federate(self, pattern="^fed", definition=None):
        status, answer = self.env.http("PUT", f"/api/policies/{self.vhost}/p", {
            "pattern": pattern, "definition": definition or {"federation-upstream-set": "all"}})
        assert status in (201, 204), answer

    def links(self):
        return self.env.http("GET", f"/api/federation-links/{self.vhost}")[1]

    def wait_for(self, status, *upstreams):
        """Waits until the links are those to these upstreams, all with this status."""
        def links():
            rows = self.links()
            found = sorted((row["upstream"], row["status"]) for row in rows)
            return [rows] if found == sorted((name, status) for name in upstreams) else None
        return until(links, f"{upstreams} are {status}")[0]

    def wait_for_error(self, upstream, reason):
        """Waits for this reason. A link also has the status `error` while its node is slow to answer."""
        def link():
            (row,) = self.wait_for("error", upstream)
            return row if reason in row["error"] else None
        try:
            return until(link, f"the link to {upstream} says {reason}")
        except AssertionError as timeout:
            raise AssertionError(f"{timeout}; the links are {self.links()}") from None

    def listed(self, kind):
        return {row["name"]: row for row in self.env.http("GET", f"/api/{kind}/{self.vhost}")[1]}

    def internal(self, kind):
        return {name: row for name, row in self.listed(kind).items()
                if name.startswith("federation: ")}

    def bound(self):
        """The bindings that links have made on the exchange `fed`."""
        rows = self.env.http("GET", f"/api/bindings/{self.vhost}")[1]
        return [row for row in rows
                if row["source"] == "fed" and row["destination"].startswith("federation: ")]

    def wait_bound(self, *keys):
        until(lambda: sorted(row["routing_key"] for row in self.bound()) == sorted(keys), f"{keys}")

    def subscribe(self, *keys):
        self.ch.exchange("fed", "topic", durable=True)
        self.ch.declare("q", durable=True)
        for key in keys:
            self.ch.bind("q", "fed", key)

    def publish(self, key, *texts, exchange="fed", **properties):
        for text in texts:
            eq(self.ch.publish_confirmed(exchange, key, str(text).encode(),
                                         {**PERSISTENT, **properties}), "ack")

    def receive(self, number):
        until_count(self.ch, "q", number)
        return drain(self.ch, "q")


def depth(env, queue, **where):
    """The queue's declare-ok, or None while the queue does not exist."""
    conn = env.conn(**where)
    try:
        return conn.channel().declare(queue, passive=True)
    except ChannelClosed:
        return None
    finally:
        conn.shut()


def consumers(env, queue, **where):
    found = depth(env, queue, **where)
    return found and found.consumer_count


def linked_pair(env, **keys):
    up, down = Site(env), Site(env)
    down.subscribe("a.*")
    down.upstream("u", up.uri, **keys)
    down.federate()
    down.wait_for("running", "u")
    up.wait_bound("a.*")
    return up, down


@case(**OURS)
def test_faulty_upstreams_sets_and_policies_are_refused(env):
    site = Site(env)
    good = {"uri": "amqp://"}
    for value, named in (({}, "uri"), ({**good, "colour": 1}, "colour"), ({"uri": 5}, "uri"),
                         ({**good, "ack-mode": "later"}, "ack-mode"),
                         ({**good, "max-hops": "2"}, "max-hops"),
                         ({**good, "queue-type": "stream"}, "queue-type"), ([], "object"),
                         ({"uri": "http://eve:secret@127.0.0.1"}, "URI")):
        status, answer = site.put("u", value)
        eq(status, 400, value)
        has(answer["reason"], "Validation failed")
        has(answer["reason"], named)
        assert "secret" not in answer["reason"], answer
    for value in ({}, [{}], [{"upstream": "u", "uri": "amqp://"}], [5]):
        eq(site.put("s", value, "federation-upstream-set")[0], 400, value)
    for definition in ({"federation-upstream": "u", "federation-upstream-set": "all"},
                       {"federation-upstream-pattern": "("}, {"federation-upstream": 5}):
        body = {"pattern": ".", "definition": definition}
        eq(env.http("PUT", f"/api/policies/{site.vhost}/p", body)[0], 400, definition)
    eq(env.http("GET", f"/api/parameters/federation-upstream/{site.vhost}")[1], [])
    eq(site.put("u", {"uri": ["amqp://", "amqp:///other"], "reconnect-delay": 1, "max-hops": 2,
                      "ack-mode": "no-ack", "expires": 1000, "message-ttl": 1000,
                      "queue-type": "quorum", "prefetch-count": 5, "trust-user-id": True})[0], 201)


@case(**OURS)
def test_a_policymaker_reaches_only_permitted_vhosts(env):
    site, other = Site(env), Site(env)
    login = dict(user=env.user(vhost=site.vhost, tags=("policymaker",)), password="pw")
    status, answer = site.put("u", {"uri": [site.uri, other.uri]}, **login)
    eq(status, 400)
    has(answer["reason"], f'may not connect to vhost "{other.vhost}"')
    eq(site.put("u", {"uri": site.uri, "exchange": "source"}, **login)[0], 201)
    eq(env.http("GET", f"/api/federation-links/{site.vhost}", **login)[0], 401)


@case(**OURS)
def test_an_imported_faulty_upstream_is_kept_and_its_links_say_why(env):
    site = Site(env)
    path = env.node.folder / f"{site.vhost}.json"
    path.write_text(json.dumps({"parameters": [
        {"vhost": site.vhost, "component": "federation-upstream", "name": "old", "value": {}}]}))
    has(env.ctl("import_definitions", path).err, "federation-upstream 'old' cannot be used")
    site.subscribe()
    site.federate()
    site.wait_for_error("old", 'Key "uri" not found')
    site.upstream("old", Site(env).uri)
    site.wait_for("running", "old")


@case(**OURS)
def test_links_follow_policies_sets_patterns_and_declarations(env):
    down, one, two = Site(env), Site(env), Site(env)
    down.upstream("east", one.uri)
    down.federate(".*", {"federation-upstream": "east"})
    down.ch.exchange("hidden", internal=True)
    down.ch.declare("log", {"x-queue-type": "stream"}, durable=True)
    standard = [name for name, row in down.listed("exchanges").items()
                if name.startswith("amq.") and not row["internal"]]
    rows = down.wait_for("running", *["east"] * len(standard))
    eq(sorted(row["exchange"] for row in rows), sorted(standard))
    down.federate()
    down.wait_for("running")
    down.subscribe()
    down.wait_for("running", "east")
    down.upstream("west", two.uri)
    down.wait_for("running", "east", "west")
    down.federate(definition={"federation-upstream-pattern": "^w"})
    down.wait_for("running", "west")
    entries = [{"upstream": "east", "exchange": "x1"}, {"upstream": "east", "exchange": "x2"},
               {"upstream": "missing"}]
    eq(down.put("s", entries, "federation-upstream-set")[0], 201)
    down.federate(definition={"federation-upstream-set": "s"})
    rows = down.wait_for("running", "east", "east")
    eq(sorted(row["upstream_exchange"] for row in rows), ["x1", "x2"])
    down.ch.xdelete("fed")
    down.wait_for("running")
    until(lambda: not one.internal("queues") and not two.internal("queues"), "the clean-up")


@case(**OURS)
def test_what_an_exchange_link_declares_upstream(env):
    up, down = linked_pair(env, expires=600000, message_ttl=500000, max_hops=3)
    cluster = env.http("GET", "/api/cluster-name")[1]["name"]
    name = f"federation: fed -> {cluster}:{down.vhost}:fed"
    queue = up.internal("queues")[name]
    eq(queue["durable"], True)
    eq([queue["arguments"][key] for key in ("x-internal-purpose", "x-expires", "x-message-ttl")],
       ["federation", 600000, 500000])
    eq(up.listed("exchanges")["fed"]["type"], "topic")
    (exchange,) = up.internal("exchanges").values()
    assert exchange["name"] in (name + " A", name + " B"), exchange
    eq([exchange[key] for key in ("type", "internal", "auto_delete")],
       ["x-federation-upstream", True, True])
    eq([exchange["arguments"][key] for key in ("x-max-hops", "x-downstream-name", "x-downstream-vhost")],
       [3, cluster, down.vhost])
    (consumer,) = until(lambda: env.http("GET", f"/api/consumers/{up.vhost}")[1], "the consumer")
    eq(consumer["prefetch_count"], 1000)


@case(**OURS)
def test_downstream_bindings_reach_the_upstream(env):
    up, down = linked_pair(env)
    (origin,) = up.bound()[0]["arguments"]["x-bound-from"]
    eq(sorted(origin), ["cluster-name", "exchange", "hops", "vhost"])
    down.ch.declare("second")
    down.ch.bind("second", "fed", "a.*")
    down.ch.bind("second", "fed", "b")
    up.wait_bound("a.*", "b")
    down.ch.delete("second")
    up.wait_bound("a.*")
    up.publish("b", "unwanted")
    up.publish("a.1", "wanted")
    eq(bodies(down.receive(1)), ["wanted"])
    down.ch.unbind("q", "fed", "a.*")
    up.wait_bound()


@case(**OURS)
def test_a_link_starts_with_many_bindings(env):
    up, down = Site(env), Site(env)
    keys = [f"k{number}" for number in range(130)]
    down.ch.exchange("fed", "topic", durable=True)
    down.ch.declare("q", durable=True)
    definitions = {"bindings": [{"source": "fed", "destination": "q", "destination_type": "queue",
                                 "routing_key": key, "arguments": {}} for key in keys]}
    assert env.http("POST", f"/api/definitions/{down.vhost}", definitions)[0] < 300
    down.upstream("u", up.uri)
    down.federate()
    up.wait_bound(*keys)


@case(**OURS)
def test_messages_wait_upstream_while_the_link_is_down(env):
    up, down = Site(env), Site(env)
    user = env.user(vhost=up.vhost, password="right-secret")
    address = f"127.0.0.1:{env.node.port}/{up.vhost}"
    down.subscribe("a.*", "gone")
    down.upstream("u", f"amqp://{user}:right-secret@{address}")
    down.federate()
    down.wait_for("running", "u")
    up.wait_bound("a.*", "gone")
    (before,) = up.internal("exchanges")
    down.upstream("u", f"amqp://{user}:wrong-secret@{address}")
    row = down.wait_for_error("u", "ACCESS_REFUSED")
    eq(row["uri"], f"amqp://{address}")
    up.publish("a.1", *range(5))
    down.ch.unbind("q", "fed", "gone")
    down.upstream("u", f"amqp://{user}:right-secret@{address}")
    got = down.receive(5)
    eq(bodies(got), [str(number) for number in range(5)])
    up.wait_bound("a.*")
    until(lambda: [name[-1] for name in up.internal("exchanges")] == [{"A": "B", "B": "A"}[before[-1]]],
          "only the other suffix")
    shown = repr([row, dict(got[0].headers), env.ctl("federation_status").out, env.node.log_text()])
    assert "right-secret" not in shown and "wrong-secret" not in shown


@case(**OURS, table={mode: mode for mode in ("on-confirm", "on-publish", "no-ack")})
def test_messages_keep_their_properties_and_say_where_they_came_from(env, mode):
    up, down = linked_pair(env, ack_mode=mode)
    up.publish("a.1", "m", headers={"k": 1}, message_id="id", user_id="guest")
    (got,) = down.receive(1)
    eq([got.routing_key, got.props["message_id"], got.props.get("user_id")], ["a.1", "id", None])
    headers = dict(got.headers)
    eq(headers["k"], 1)
    eq([dict(hop) for hop in headers["x-received-from"]],
       [{"uri": up.uri, "exchange": "fed", "redelivered": False, "vhost": up.vhost,
         "cluster-name": env.http("GET", "/api/cluster-name")[1]["name"]}])


@case(**OURS, table={"one_hop": 1, "two_hops": 2, "more_hops_than_sites": 5})
def test_a_ring_of_three(env, hops):
    ring = [Site(env) for _ in range(3)]
    for at, site in enumerate(ring):
        site.subscribe("k", f"only{at}")
        site.upstream("u", ring[at - 1].uri, max_hops=hops)
        site.federate()
    reach = min(hops, 2)
    for at, site in enumerate(ring):
        wanted = {"k", *(f"only{(at + step) % 3}" for step in range(1, reach + 1))}
        until(lambda: wanted <= {row["routing_key"] for row in site.bound()}, "the bindings")
    # Each site's marker follows the messages that the site has passed on before.
    ring[0].publish("k", "m")
    got = []
    for at in (1, 2, 0):
        ring[at - 1].publish(f"only{at}", "marker")
        mine = []
        until(lambda: mine.extend(bodies(drain(ring[at].ch, "q"))) or "marker" in mine, "the marker")
        got.append(mine.count("m"))
    eq(got, [1, reach - 1, 1])


@case(**OURS, table={"classic": "classic", "quorum": "quorum"})
def test_a_queue_link_consumes_only_for_a_consumer(env, kind):
    up, down = Site(env), Site(env)
    down.upstream("u", up.uri)
    down.federate()
    down.ch.declare("fed", {"x-queue-type": kind}, durable=True)
    (row,) = down.wait_for("running", "u")
    eq([row[key] for key in ("type", "queue", "upstream_queue")], ["queue", "fed", "fed"])
    eq(until(lambda: up.listed("queues").get("fed"), "the upstream queue")["type"], kind)
    up.publish("fed", "first", exchange="")
    eq(down.ch.get("fed"), None)
    eq([count(up.ch, "fed"), consumers(env, "fed", vhost=up.vhost)], [1, 0])

    tag = down.ch.consume("fed", no_ack=True)
    got = down.ch.delivery()
    headers = dict(got.headers)
    eq([got.body, headers["x-original-exchange"], headers["x-original-routing-key"]], [b"first", "", "fed"])
    eq([dict(hop) for hop in headers["x-received-from"]],
       [{"uri": up.uri, "queue": "fed", "redelivered": False, "visit-count": 1}])
    (link,) = until(lambda: env.http("GET", f"/api/consumers/{up.vhost}")[1], "the link's consumer")
    eq([link["consumer_tag"], link["arguments"]], ["federation-link-u", {"x-priority": -1}])

    own = env.ch(vhost=up.vhost)
    own_tag = own.consume("fed", no_ack=True)
    up.publish("fed", *range(4), exchange="")
    eq(bodies(own.deliveries(4)), ["0", "1", "2", "3"])
    own.cancel(own_tag)
    down.ch.cancel(tag)
    until(lambda: consumers(env, "fed", vhost=up.vhost) == 0, "the link has cancelled")


@case(**OURS)
def test_queues_that_federate_each_other_do_not_feed_their_links(env):
    one, other = Site(env), Site(env)
    for site, peer in ((one, other), (other, one)):
        site.ch.declare("fed", durable=True)
        site.upstream("u", peer.uri)
    for site in (one, other):
        site.federate()
        site.wait_for("running", "u")
    tag = one.ch.consume("fed", no_ack=True)
    other.publish("fed", "m", exchange="")
    eq(one.ch.delivery().body, b"m")
    one.ch.cancel(tag)
    until(lambda: [consumers(env, "fed", vhost=site.vhost) for site in (one, other)] == [0, 0],
          "both links are idle")


@case(**OURS)
def test_messages_come_to_rest_while_all_consumers_are_busy(env):
    sites = Site(env), Site(env)
    for site, peer in (sites, sites[::-1]):
        site.ch.declare("fed", durable=True)
        site.ch.qos(1)
        site.ch.consume("fed")
        site.upstream("u", peer.uri)
        site.federate()
    for site in sites:
        site.wait_for("running", "u")
    sites[0].publish("fed", *range(20), exchange="")
    held = [site.ch.delivery() for site in sites]

    def at_rest():
        found = [site.ch.declare("fed", passive=True) for site in sites]
        return [one.consumer_count for one in found] == [1, 1] \
            and sum(one.message_count for one in found) == 18
    until(at_rest, "both links have paused")
    got = bodies(held)
    while len(got) < 20:
        sites[1].ch.ack(held[1].delivery_tag)
        held[1] = sites[1].ch.delivery()
        got += bodies(held[1:])
    eq(sorted(map(int, got)), list(range(20)))


@case(**OURS)
def test_status_restart_and_events(env):
    events = env.ch()
    queue = events.declare(exclusive=True).queue
    events.bind(queue, "amq.rabbitmq.event", "federation.link.#")
    up, down = linked_pair(env)
    (link,) = down.links()
    eq([link[key] for key in ("vhost", "type", "exchange", "upstream_exchange", "uri")],
       [down.vhost, "exchange", "fed", "fed", up.uri])
    assert link["timestamp"] and link["node"] and "error" not in link, link
    down.upstream("dead", f"amqp://127.0.0.1:{env.node.port}/no-such-vhost")

    def listed(*options):
        rows = env.rows("federation_status", options=options)
        return sorted((row["upstream"], row["status"]) for row in rows if row["vhost"] == down.vhost)
    until(lambda: listed() == [("dead", "error"), ("u", "running")], "both links")
    eq(listed("--only-down"), [("dead", "error")])
    (dead,) = env.http("GET", f"/api/federation-links/{down.vhost}/state/down")[1]
    has(dead["error"], "no-such-vhost")

    path = f"/api/federation-links/vhost/{down.vhost}/{link['id']}/{link['node']}"
    eq(env.http("GET", path)[1]["upstream"], "u")
    for restart in (lambda: eq(env.http("DELETE", path + "/restart")[0], 204),
                    lambda: env.ctl("restart_federation_link", link["id"])):
        (before,) = up.internal("exchanges")
        restart()
        until(lambda: len(now := up.internal("exchanges")) == 1 and before not in now, "a reconnect")
    eq(env.http("DELETE", path.replace(down.vhost, up.vhost) + "/restart")[0], 404)
    eq(env.http("GET", path.replace(link["id"], "0"))[0], 404)
    has(env.ctl("restart_federation_link", "0", check=False).err, "not found")

    eq(env.http("DELETE", f"/api/policies/{down.vhost}/p")[0], 204)
    down.wait_for("running")
    until(lambda: not up.internal("queues") and not up.internal("exchanges"), "the clean-up")
    seen = set()
    wanted = {("federation.link.status", "running"), ("federation.link.removed", "running")}

    def heard():
        for message in drain(events, queue):
            if dict(message.headers)["id"] == link["id"]:
                seen.add((message.routing_key, dict(message.headers)["status"]))
        return wanted <= seen
    until(heard, "both events")


@case(**OURS)
def test_a_renamed_upstream_keeps_the_waiting_messages(env):
    up, down = Site(env), Site(env)
    down.subscribe()
    down.ch.declare("full", {"x-max-length": 0, "x-overflow": "reject-publish"})
    down.ch.bind("full", "fed", "b")
    address = up.address()
    down.upstream("u", address)
    down.federate()
    up.wait_bound("b")
    up.publish("b", "waits")
    down.federate(definition={"federation-upstream": "u"})
    down.upstream("renamed", address)
    down.federate(definition={"federation-upstream": "renamed"})
    down.wait_for("running", "renamed")
    down.ch.bind("q", "fed", "b")
    eq(until(lambda: down.ch.get("q"), "the message").body, b"waits")


@case(**OURS, lone="it starts two nodes of its own")
def test_between_two_brokers_across_restarts(env):
    metrics = free_port()
    up = env.suite.nodes.make("fed-up", plugins=("rabbitmq_management",))
    down = env.suite.nodes.make(
        "fed-down", config=f"prometheus.tcp.port = {metrics}\nprometheus.tcp.ip = 127.0.0.1\n",
        plugins=("rabbitmq_federation_management", "rabbitmq_federation_prometheus"))
    for node in (up, down):
        env.undo(node.stop)
        node.start()

    def has_links(status):
        with urllib.request.urlopen(f"http://127.0.0.1:{metrics}/metrics", timeout=60) as answer:
            return f'rabbitmq_federation_links{{status="{status}"}} 2\n' in answer.read().decode()

    here = env.ch(port=down.port)
    here.exchange("fed", "fanout", durable=True)
    for queue in ("q", "fed-work"):
        here.declare(queue, durable=True)
    here.bind("q", "fed")
    value = {"uri": f"amqp://guest:guest@127.0.0.1:{up.port}", "reconnect-delay": 1}
    eq(down.http("PUT", "/api/parameters/federation-upstream/%2f/u", {"value": value})[0], 201)
    policy = {"pattern": "^fed", "definition": {"federation-upstream": "u"}}
    eq(down.http("PUT", "/api/policies/%2f/p", policy)[0], 201)
    until(lambda: has_links("running"), "both links run")
    down.kill9()
    there = env.ch(port=up.port)
    there.confirm()
    for number in range(200):
        there.publish("fed", "", str(number).encode(), PERSISTENT)
        there.publish("", "fed-work", str(number).encode(), PERSISTENT)
    there.wait_confirms(400)
    up.kill9()
    down.start()
    until(lambda: has_links("error"), "both links have failed")
    up.start()
    for queue in ("q", "fed-work"):
        here = env.ch(port=down.port)
        here.consume(queue, no_ack=True)
        eq(bodies(here.deliveries(200, timeout=60)), [str(number) for number in range(200)])
    until(lambda: has_links("running"), "both links run again")
