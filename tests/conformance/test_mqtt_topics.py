"""MQTT topics with dots, and the routing keys that other protocols use for them."""

import itertools

from harness import eq, untyped
from mqtt_site import rule, topics_until
from test_mqtt_permissions import channel, limited, refused

KEYS = ["pump.10.0.0.7", "pump.10.0.0.7.set", "pump.10.0.0.70.set", "spBv1.0", "spBv1.0.plant.NCMD.edge",
        "spBv1.0.plant.NCMD.edge.2", "spBv1.1.plant.NCMD.edge", "a..b"]
# The topics under which each filter gets these keys.
TOPICS = {"pump/10.0.0.7/set": ["pump/10.0.0.7/set"],
          "+/10.0.0.7/#": ["pump/10.0.0.7", "pump/10.0.0.7/set"],
          "pump/+/set": [],
          "spBv1.0/+/NCMD/+": ["spBv1.0/plant/NCMD/edge"],
          "spBv1.0/#": ["spBv1.0", "spBv1.0/plant/NCMD/edge", "spBv1.0/plant/NCMD/edge/2"],
          "a..b": ["a..b"]}


@rule({"v4": 4, "v5": 5})
def test_a_filter_with_dots_gets_the_routing_keys_that_its_binding_key_matches(site, version):
    clients = {name: site.client(version=version, filters={name: 1, "end": 1}) for name in TOPICS}
    amqp = channel(site)
    for key in KEYS + ["end"]:
        amqp.publish("amq.topic", key)
    got = {name: topics_until(client, "end") for name, client in clients.items()}
    eq({name: [topic.replace(".", "/") for topic in topics] for name, topics in got.items()},
       {name: [topic.replace(".", "/") for topic in topics] for name, topics in TOPICS.items()})
    eq(got, TOPICS, "RabbitMQ has a slash for every dot, so that the topic does not match the filter")


@rule()
def test_a_resumed_or_shared_subscription_with_dots_gets_routing_keys(site):
    amqp, device = channel(site), site.stored("c")
    device.subscribe({"host/10.0.0.7/+": 1}, {"subscription_id": 4})
    device.disconnect()
    member = site.client(filters={"$share/v1.2/host/10.0.0.7/#": 1})
    amqp.publish("amq.topic", "host.10.0.0.7.set", b"m", {"delivery_mode": 2})
    eq(member.message().topic, "host/10.0.0.7/set")
    device = site.stored("c")
    got = device.message()
    eq([got.topic, got.qos, got.props], ["host/10.0.0.7/set", 1, {"subscription_id": [4]}])
    device.unsubscribe("host/10.0.0.7/+")
    device.subscribe({"end": 1})
    for key in ("host.10.0.0.7.set", "end"):
        amqp.publish("amq.topic", key)
    eq(topics_until(device, "end"), [])


@rule()
def test_an_amqp_service_answers_a_device_whose_topics_have_dots(site):
    amqp, device = site.amqp("spBv1.0.*.NDATA.#"), site.client(filters={"reply/10.0.0.7": 0})
    device.publish("spBv1.0/plant/NDATA/edge", props={"response_topic": "reply/10.0.0.7"})
    request = amqp.delivery()
    eq(request.routing_key, "spBv1.0.plant.NDATA.edge")
    amqp.publish("amq.topic", untyped(request.props)["headers"]["x-reply-to-topic"])
    eq(device.message().topic, "reply/10.0.0.7")


@rule()
def test_a_dot_is_no_separator_between_mqtt_clients(site):
    dotted, both = (site.client(filters={name: 0 for name in names})
                    for names in (["a.b/c", "end"], ["a.b/c", "a/+/c", "end"]))
    for client in (site.client(), site.stored("c")):
        for qos in (0, 2):
            client.publish("a/b/c", qos=qos)
    client.publish("a/b.c")
    client.publish("a.b/c")
    client.publish("end")
    eq([topics_until(dotted, "end"), topics_until(both, "end")], [["a.b/c"], ["a/b/c"] * 4 + ["a.b/c"]])


@rule()
def test_a_copy_from_the_http_api_reaches_the_subscribers_of_its_topic(site):
    site.put(f"queues/{site.vhost}/kept", {"durable": True})
    binding = f"/api/bindings/{site.vhost}/e/amq.topic/q/kept"
    eq(site.node.http("POST", binding, {"routing_key": "a.#"})[0], 201)
    site.client().publish("a.b/c", qos=1)
    dotted, other = (site.client(filters={name: 0, "end": 0}) for name in ("a.b/c", "a/b/c"))
    messages = f"queues/{site.vhost}/kept/messages"
    original = site.get(messages)["messages"][0]["id"]
    eq(site.node.http("POST", f"/api/{messages}/{original}/publish", {})[0], 200)
    site.client().publish("end")
    eq([topics_until(dotted, "end"), topics_until(other, "end")], [["a.b/c"], []])


@rule()
def test_topic_permissions_hold_for_a_filter_with_dots(site):
    user = limited(site, write=r"^own\.[^.]+$", read=r"^own\.1\.")
    eq([site.client(user=user).subscribe({name: 0}) for name in ("own.2/#", "own.1/#")], [[135], [0]])
    # Only a filter with a dot matches this key, as a topic with three words.
    watcher = site.client(filters={"own.valve/open": 0, "own.door": 0})
    refused(site, user, lambda ch: ch.publish("amq.topic", "own.valve/open"))
    channel(site, user).publish("amq.topic", "own.door")
    eq(watcher.message().topic, "own.door")


@rule()
def test_the_search_for_a_filter_with_dots_is_limited(site):
    amqp, client = channel(site), site.client(filters={"+/" * 8 + "b.c": 0})
    amqp.publish("amq.topic", "a." * 8 + "b.c")
    eq(client.message().topic, "a/" * 8 + "b.c")
    client.subscribe({"/".join(levels) + "/b/x": 0 for levels in itertools.product("a+", repeat=8)})
    amqp.publish("amq.topic", "a." * 8 + "b.c")
    eq(client.message().topic, "a/" * 8 + "b/c")
