"""The metrics of each exchange, and of each pair of queue and exchange, for all protocols."""

import re
import urllib.request

import amqp10_wire
import mqtt_site
import test_stomp
import test_stream_protocol
import transports
from harness import case, eq, until

WHY = "the names and labels are those of RabbitMQ 4.2"
DETAILED = "detailed?family=exchange_metrics&family=queue_exchange_metrics&vhost="


def series(site, name, path=None):
    """The values of one metric in the site's virtual host, by the other labels' values."""
    port = transports.setting(site.node, "prometheus.tcp.port")
    url = f"http://127.0.0.1:{port}/metrics/{path or DETAILED + site.vhost}"
    text = urllib.request.urlopen(url, timeout=60).read().decode()
    prefix = "rabbitmq_" if path == "per-object" else "rabbitmq_detailed_"
    labels = rf'vhost="{re.escape(site.vhost)}",exchange="([^"]*)"(?:,queue="([^"]*)")?'
    return {(exchange, queue) if queue else exchange: int(value)
            for exchange, queue, value in re.findall(rf"(?m)^{prefix}{name}{{{labels}}} (\d+)$", text)}


def pairs(site, path=None):
    return series(site, "queue_exchange_messages_published_total", path)


def confirmed(site, path=None):
    return series(site, "exchange_messages_confirmed_total", path)


def two_exchanges(env):
    """The exchange "both" leads to the queues "a" and "b", and the exchange "one" to "a"."""
    site = mqtt_site.Site(env)
    channel = env.ch(vhost=site.vhost)
    for queue in "ab":
        channel.declare(queue, durable=True)
    for exchange, queues in (("both", "ab"), ("one", "a")):
        channel.exchange(exchange, "fanout")
        for queue in queues:
            channel.bind(queue, exchange)
    return site, channel


@case("websocket", oracle=False, reason=WHY)
def test_one_batch_with_several_exchanges(env):
    site, channel = two_exchanges(env)
    channel.declare("full", {"x-max-length": 1, "x-overflow": "reject-publish"})
    channel.publish("one", "")
    channel.confirm()
    frames, send = [], channel.conn.send
    channel.conn.send = frames.append
    for exchange, key in [("both", ""), ("one", ""), ("one", ""), ("", "full"), ("amq.direct", "none")] * 3:
        channel.publish(exchange, key)
    channel.conn.send = send
    send(b"".join(frames))
    channel.wait_confirms()
    for path in (None, "per-object"):
        eq(pairs(site, path), {("both", "a"): 3, ("both", "b"): 3, ("one", "a"): 7, ("", "full"): 3})
        eq(confirmed(site, path), {"both": 3, "one": 6, "": 1, "amq.direct": 3})
    eq(pairs(site, DETAILED + site.vhost + "&queue=^b$"), {("both", "b"): 3})
    eq(pairs(site, "detailed?family=exchange_metrics"), {})


@case("websocket", oracle=False, reason=WHY)
def test_series_end_with_their_queue_or_exchange(env):
    site, channel = two_exchanges(env)
    channel.confirm()
    for exchange in ("one", "both"):
        channel.publish_confirmed(exchange, "")
    channel.delete("b")
    channel.xdelete("one")
    eq([pairs(site), confirmed(site)], [{("both", "a"): 1}, {"both": 1}])
    channel.declare("b", durable=True)
    channel.exchange("one", "fanout")
    channel.bind("a", "one")
    channel.bind("b", "both")
    for exchange in ("one", "both"):
        channel.publish_confirmed(exchange, "")
    eq([pairs(site), confirmed(site)],
       [{("both", "a"): 2, ("both", "b"): 1, ("one", "a"): 1}, {"both": 2, "one": 1}])


@case("websocket", oracle=False, reason=WHY)
def test_a_transaction_counts_at_its_commit(env):
    site, channel = two_exchanges(env)
    channel.call("tx.select")
    for ending in ("tx.rollback", "tx.commit"):
        channel.publish("one", "")
        channel.call(ending)
    eq([pairs(site), series(site, "exchange_messages_published_total"), confirmed(site)],
       [{("one", "a"): 1}, {"one": 1}, {"one": 0}])


@case("websocket", oracle=False, reason=WHY)
def test_amqp10_stomp_and_mqtt_are_counted(env):
    site, channel = two_exchanges(env)
    channel.bind("b", "amq.topic", "#")
    amqp10 = amqp10_wire.connect(env).start(site.vhost)
    amqp10.publish(amqp10.sender("/exchanges/both"), amqp10_wire.message(b"m"))
    stomp = test_stomp.raw(env)
    stomp.connect(host=site.vhost, login="guest", passcode="guest")
    stomp.call("SEND", {"destination": "/exchange/one"}, "m")
    for mqtt in (site.client(), site.stored(env.name("c"))):
        for qos in (0, 1, 2):
            mqtt.publish("t", qos=qos)
    wanted = {("both", "a"): 1, ("both", "b"): 1, ("one", "a"): 1, ("amq.topic", "b"): 6}
    until(lambda: pairs(site) == wanted, "the pairs")
    eq(confirmed(site), {"both": 1, "one": 1, "amq.topic": 4})


@case("stream", oracle=False, reason=WHY)
def test_the_stream_protocol_counts_under_the_default_exchange(env):
    site = test_stream_protocol.Site(env, "tcp")
    site.filled("ab", "cde")
    eq([pairs(site), series(site, "exchange_messages_published_total"), confirmed(site)],
       [{("", "s"): 5}, {"": 5}, {"": 5}])
