"""No protocol and no tool deletes or purges a queue with the policy key `protected`."""

import mqtt_wire
import node as nodes
import stomp_wire
import stream_wire
import transports
from harness import case, closes_channel, count, eq, has, until
from test_amqp10_management import Management
from test_rabbitmq4_names import make

OURS = dict(oracle=False, reason="RabbitMQ does not have this policy key")
WORDS = "is protected from deletion and purging by"


@case(**OURS)
def test_a_protected_queue_keeps_its_messages_until_the_policy_is_cleared(env):
    vhost = env.vhost()
    channel = env.ch(vhost=vhost)
    channel.declare("q", durable=True)
    channel.publish("", "q")
    env.ctl("set_operator_policy", "-p", vhost, "keep", ".*", '{"protected": true}')
    env.ctl("set_policy", "-p", vhost, "open", "^q$", '{"protected": false, "expires": 1}')
    channel.declare("brief", durable=True, arguments={"x-expires": 200})
    until(lambda: [row for row in env.http("GET", f"/api/audit/{vhost}")[1]
                   if row["name"] == "brief" and row["details"] == {"reason": "expired", "messages": 0}],
          "the audit event of the expiry")
    for act in (lambda ch: ch.delete("q"), lambda ch: ch.call("queue.delete", queue="q", if_unused=True),
                lambda ch: ch.call("queue.purge", queue="q")):
        with closes_channel(406, f".*{WORDS} operator policy 'keep'"):
            act(env.ch(vhost=vhost))
    for path in ("/queues/q", "/queues/q/messages"):
        has(Management(env, vhost).ask(400, "DELETE", path), WORDS)
    for path in (f"queues/{vhost}/q", f"queues/{vhost}/q/contents", f"queues/{vhost}/q/messages",
                 f"vhosts/{vhost}"):
        status, answer = env.http("DELETE", f"/api/{path}", {"all": True})
        eq(status, 400, path)
        has(answer["reason"], WORDS)
    for words in (("delete_queue", "-p", vhost, "q", "--force"), ("purge_queue", "-p", vhost, "q"),
                  ("delete_vhost", vhost)):
        has(env.ctl(*words, check=False).err, WORDS)
    eq(count(channel, "q"), 1)
    channel.declare("own", exclusive=True)
    channel.delete("own")
    env.ctl("clear_policy", "-p", vhost, "open")
    env.ctl("clear_operator_policy", "-p", vhost, "keep")
    channel.delete("q")


@case(**OURS)
def test_streams_and_the_queues_of_subscriptions_are_protected(env):
    protocols = ("stream", "stomp", "mqtt")
    node = make(env, "".join(f"{name}.listeners.tcp.1 = {nodes.free_port()}\n" for name in protocols),
                tuple(f"rabbitmq_{name}" for name in protocols))
    node.start()
    node.ctl("set_policy", "keep", ".*", '{"protected": true}')

    stream = stream_wire.Client(transports.connect(node, "stream", "tcp"))
    eq([stream.open(), stream.create("s")], [1, 1])
    eq(stream.code(stream_wire.DELETE, stream_wire.text("s")), 17)
    node.ctl("add_super_stream", "parts", tool="rabbitmq-streams")
    has(node.ctl("delete_super_stream", "parts", tool="rabbitmq-streams", check=False).err, WORDS)

    stomp = stomp_wire.Client(transports.connect(node, "stomp", "tcp"))
    stomp.connect(login="guest", passcode="guest")
    durable = {"destination": "/topic/news", "id": "reader", "durable": "true", "auto-delete": "false"}
    stomp.call("SUBSCRIBE", durable)
    stomp.send("UNSUBSCRIBE", durable)
    has(stomp.expect("ERROR").body.decode(), WORDS)

    refused = stomp_wire.Client(transports.connect(node, "stomp", "tcp"))
    refused.connect(login="guest", passcode="guest")
    refused.send("SUBSCRIBE", {"destination": "/exchange/absent/key", "id": "1"})
    refused.expect("ERROR")
    eq(node.ctl("list_queues", "name").out.count("stomp-subscription-"), 1, "a refusal leaves no queue")

    device = mqtt_wire.Client(transports.connect(node, "mqtt", "tcp"))
    device.connect("pump", clean=False, user="guest", password="guest", props={"session_expiry": 3600})
    device.subscribe({"commands": 1})
    device.disconnect()
    until(lambda: WORDS in node.ctl("delete_mqtt_session", "pump", check=False).err, "the refusal")
