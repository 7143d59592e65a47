"""Topic permissions hold however a topic is spelled or reached, and also for wills and sessions."""

from harness import closes_channel, eq, until
from mqtt_site import rule, topics_until
from test_amqp10_management import Management

OWN = r"^own\."
QUEUE = "mqtt-subscription-q"


def limited(site, write=OWN, read=OWN, exchange="amq.topic", tags="management"):
    """A user who may use every queue and exchange, but only some topics."""
    user = site.user()
    site.put(f"users/{user}", {"password": "pw", "tags": tags})
    restrict(site, user, write, read, exchange)
    return user


def restrict(site, user, write, read, exchange="amq.topic"):
    site.put(f"topic-permissions/{site.vhost}/{user}", {"exchange": exchange, "write": write, "read": read})


def channel(site, user="guest"):
    return site.env.ch(vhost=site.vhost, port=site.node.port, user=user,
                       password="guest" if user == "guest" else "pw")


def refused(site, user, action):
    ch = channel(site, user)
    with closes_channel(403, "ACCESS_REFUSED - access to topic"):
        action(ch)
        ch.sync()


@rule()
def test_a_filter_in_a_binding_argument_needs_the_read_permission(site):
    user, everything = limited(site), {"x-mqtt-filter": "#"}
    ch = channel(site, user)
    ch.declare(QUEUE, durable=True)
    ch.exchange("mqtt-subscription-x", "fanout")
    refused(site, user, lambda ch: ch.bind(QUEUE, "amq.topic", "own.x", everything))
    refused(site, user, lambda ch: ch.xbind("mqtt-subscription-x", "amq.topic", "own.x", everything))
    eq(site.node.http("POST", f"/api/bindings/{site.vhost}/e/amq.topic/q/{QUEUE}",
                      {"routing_key": "own.x", "arguments": everything}, user, "pw")[0], 401)
    link = Management(site.env, site.vhost, user=user, password="pw")
    link.send("POST", "/bindings", {"source": "amq.topic", "destination_queue": QUEUE,
                                    "binding_key": "own.x", "arguments": everything})
    eq(link.client.expect("end").error.condition, "amqp:unauthorized-access")

    ch.bind(QUEUE, "amq.topic", "own.x", {"x-mqtt-filter": "own/#"})
    publisher = site.client()
    eq([publisher.publish(topic) for topic in ("payroll/march", "own/a/b")], [16, 0])


@rule()
def test_a_binding_key_in_mqtt_spelling_needs_the_permission_for_its_topics(site):
    user = limited(site, read=r"^(?!secret\.|[*#])")
    ch = channel(site, user)
    for queue in (QUEUE, "plain"):
        ch.declare(queue, durable=True)
    for key, arguments in (("secret/#", None), ("+.plans", None), ("a", {"x-mqtt-filter": "secret\0dplans"})):
        refused(site, user, lambda ch: ch.bind(QUEUE, "amq.topic", key, arguments))
    ch.bind("plain", "amq.topic", "secret/#")  # This key is one word for any other queue.


@rule()
def test_a_long_filter_is_checked_beyond_its_binding_key(site):
    client = site.client(user=limited(site, read="^[^#]*$"))
    eq([client.subscribe({"a" * 300 + end: 0}) for end in ("/b", "/#")], [[0], [135]])


@rule()
def test_a_routing_key_with_slashes_needs_the_permission_for_its_topic(site):
    user, slashes = limited(site, write=r"^own\.[^.]+$"), limited(site, write="^files/")
    ch = channel(site, user)
    ch.publish("amq.topic", "own.valve/open")  # No MQTT client gets it yet.
    ch.sync()
    watcher = site.client(filters={"#": 0})
    refused(site, user, lambda ch: ch.publish("amq.topic", "own.valve/open"))
    refused(site, user, lambda ch: ch.publish("amq.topic", "own.a", props={"headers": {"CC": ["own.b/c"]}}))
    channel(site, slashes).publish("amq.topic", "files/a")
    eq(watcher.message().topic, "files/a")


@rule()
def test_a_missing_or_wildcard_client_id_opens_no_topics(site):
    pattern = r"^devices\.{client_id}"
    user = limited(site, pattern, pattern)
    channel(site, user).declare("q", durable=True)
    refused(site, user, lambda ch: ch.bind("q", "amq.topic", "devices.#"))
    refused(site, user, lambda ch: ch.publish("amq.topic", "devices.other"))
    eq([site.client(name, user=user).subscribe({wanted: 0})
        for name, wanted in (("#", "devices/#"), ("*", "devices/+"), ("me", "devices/me/#"))],
       [[135], [135], [0]])


@rule()
def test_topic_permissions_apply_to_a_delayed_topic_exchange(site):
    channel(site).exchange("later", "x-delayed-message", {"x-delayed-type": "topic"})
    user = limited(site, exchange="later")
    ch = channel(site, user)
    ch.declare("q", durable=True)
    refused(site, user, lambda ch: ch.bind("q", "later", "#"))
    refused(site, user, lambda ch: ch.publish("later", "payroll"))
    ch.bind("q", "later", "own.#")
    ch.publish("later", "own.a")
    until(lambda: ch.get("q"), "the message")


@rule()
def test_forwarding_to_a_topic_exchange_needs_the_write_permission(site):
    user, dead = limited(site, write=r"^(?!payroll$|admin\.)"), {"x-dead-letter-exchange": "amq.topic"}
    for action in (lambda ch: ch.declare("q", {**dead, "x-dead-letter-routing-key": "payroll"}, durable=True),
                   lambda ch: ch.declare("q", {**dead, "x-dead-letter-routing-key": "admin/a"}, durable=True),
                   lambda ch: ch.declare("q", dead, durable=True),
                   lambda ch: ch.exchange("x", "direct", {"alternate-exchange": "amq.topic"}),
                   lambda ch: ch.xbind("amq.topic", "amq.fanout")):
        refused(site, user, action)
    channel(site, user).declare("q", {**dead, "x-dead-letter-routing-key": "own.dead"}, durable=True)
    channel(site, limited(site, write=".*")).xbind("amq.topic", "amq.fanout")
    channel(site, user).xbind("amq.topic", "amq.fanout")  # It exists already.


@rule()
def test_a_shovel_or_upstream_does_not_lift_the_topic_permissions_of_its_author(site):
    user = limited(site, tags="policymaker")

    def put(component, value):
        status, answer = site.node.http("PUT", f"/api/parameters/{component}/{site.vhost}/p",
                                        {"value": value}, user, "pw")
        return status, "has topic permissions" in str(answer)

    def shovel(uri):
        return {"src-uri": uri, "src-exchange": "amq.topic", "src-exchange-key": "own.#",
                "dest-uri": uri, "dest-queue": "copy"}

    for login in ("", "guest@"):
        eq(put("shovel", shovel(f"amqp://{login}/{site.vhost}")), (400, True), login)
    eq(put("federation-upstream", {"uri": f"amqp:///{site.vhost}"}), (400, True))
    eq(put("federation-upstream", {"uri": f"amqp://{user}:pw@/{site.vhost}"}), (201, False))
    site.env.undo(lambda: site.node.http("DELETE", f"/api/parameters/shovel/{site.vhost}/p"))
    eq(put("shovel", shovel(f"amqp://{user}:pw@/{site.vhost}")), (201, False))


@rule()
def test_a_session_is_resumed_only_with_the_permission_for_its_subscriptions(site):
    site.stored("all", filters={"own/a": 1, "payroll/#": 1}).disconnect()
    site.stored("some", filters={"own/#": 1, "$share/g/own/b": 1}).disconnect()
    site.client().publish("payroll/march")
    user = limited(site)
    eq(site.raw().connect("all", clean=False, **site.login(user)).reason, 135)
    eq(site.stored("some", user=user).connack.present, True)
    eq(site.stored("all").message().topic, "payroll/march")


@rule()
def test_a_session_is_stored_only_for_a_user_who_may_publish_or_receive(site):
    user = site.user()

    def reasons(write, read):
        site.put(f"permissions/{site.vhost}/{user}", {"configure": "^$", "write": write, "read": read})
        login = site.login(user)
        return [site.raw().connect("a", props={"session_expiry": 60}, **login).reason,
                site.raw(4).connect("b", clean=False, **login).reason,
                site.raw().connect("c", **login).reason]

    eq(reasons("^$", "^$"), [135, 5, 0])
    eq(site.node.ctl("list_mqtt_sessions", "-s", "-p", site.vhost).out, "")
    eq([reasons(r"^amq\.topic$", "^$"), reasons("^$", "^mqtt-subscription-")], [[0, 0, 0]] * 2)


@rule({"deleted": lambda site, user: site.node.http("DELETE", f"/api/users/{user}"),
       "vhost": lambda site, user: site.node.http("DELETE", f"/api/permissions/{site.vhost}/{user}"),
       "exchange": lambda site, user: site.put(f"permissions/{site.vhost}/{user}",
                                               {"configure": ".*", "write": "^$", "read": ".*"}),
       "topic": lambda site, user: restrict(site, user, "^$", ".*")})
def test_the_will_of_a_revoked_user_is_neither_routed_nor_retained(site, revoke):
    def will(name, **more):
        return {"topic": f"wills/{name}", "payload": "gone", "retain": True, **more}

    def dropped():
        return site.node.log_text().count(f"in vhost '{site.vhost}' is dropped")

    user, watcher = site.user(), site.client(filters={"wills/#": 0})
    connected = site.client("connected", user=user, will=will("connected"))
    site.stored("delayed", user=user, will=will("delayed", props={"will_delay": 3000})).disconnect(4)
    until(lambda: "delayed\tfalse" in site.node.ctl("list_mqtt_sessions", "-p", site.vhost).out,
          "the disconnection")
    revoke(site, user)
    connected.shut()
    site.client("delayed")  # A clean start ends the session, which makes its will due.
    until(lambda: dropped() == 2, "both wills are dropped")
    site.client(will=will("allowed")).shut()
    eq(topics_until(watcher, "wills/allowed"), [])
    eq(site.client(filters={"wills/#": 0}).message().topic, "wills/allowed")
    eq(len(site.node.ctl("list_retained_messages", "-s", "-p", site.vhost).out.splitlines()), 1)
