"""Requests about one object, which must not visit the other objects of the cluster."""

import re

from harness import case, check, eq, until
from test_clients import ONE_COPY
from test_http import ALL, ask, get, queue_at, quoted

PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_management,rabbitmq_prometheus"}
STEPS = re.compile(r'^warren_background_steps_total\{cause="(?:list_|http )[^"]*"\} (\S+)', re.M)
CROWD = 96


def steps_of(bed, method, path):
    def total():
        return sum(float(steps) for name in ALL for steps in STEPS.findall(bed.metrics(name)))
    before = total()
    ask(bed, "n1", method, path)
    return total() - before


def add_crowd(bed):
    names = [f"other.{number}" for number in range(CROWD)]
    ask(bed, "n1", "POST", "definitions/%2F", {
        "queues": [{"name": name, "durable": True, "arguments": ONE_COPY} for name in names],
        "exchanges": [{"name": name, "type": "direct", "durable": True} for name in names],
        "bindings": [{"source": name, "destination": name, "destination_type": "queue", "routing_key": ""}
                     for name in names]}, code=204)
    channels = [bed.channel("n3", confirm=True) for _ in range(CROWD // 4)]
    for name in names:
        channels[0].basic_publish(name, "", "counted")
    return channels


@case(env=PLUGINS, oracle=False)
def test_a_request_for_one_object_takes_as_many_steps_among_many(bed):
    queue_at(bed, "n2", "orders", 0, ONE_COPY)
    channel = bed.channel("n3", confirm=True)
    channel.exchange_declare("jobs", "direct")
    channel.queue_bind("orders", "jobs", "a key~")
    channel.exchange_bind("jobs", "amq.fanout")
    channel.basic_publish("jobs", "nowhere", "counted")
    channel.basic_consume("orders", lambda *_: None, consumer_tag="worker")
    listed, = until(lambda: [row for row in get(bed, "n1", "channels") if row["consumer_count"]],
                    "the channel")
    connection = quoted(listed["connection_details"]["name"])
    key = get(bed, "n1", "queues/%2F/orders/bindings")[1]["properties_key"]
    requests = [("GET", path) for path in (
        "queues/%2F/orders", "queues/%2F/orders/bindings", "exchanges/%2F/jobs",
        "exchanges/%2F/jobs/bindings/source", "exchanges/%2F/jobs/bindings/destination",
        "bindings/%2F/e/jobs/q/orders", f"bindings/%2F/e/jobs/q/orders/{quoted(key)}",
        "bindings/%2F/e/amq.default/q/orders/orders", f"connections/{connection}",
        f"connections/{connection}/channels", f"channels/{quoted(listed['name'])}",
        f"stream/connections/%2F/{connection}/consumers")]
    requests.append(("DELETE", "exchanges/%2F/jobs?dry_run=plan"))

    alone = {path: steps_of(bed, method, path) for method, path in requests}
    check(all(alone.values()), f"every request is counted: {alone}")
    crowd = add_crowd(bed)
    eq({path: steps_of(bed, method, path) for method, path in requests}, alone)
    for path in ("queues/%2F/orders", f"channels/{quoted(listed['name'])}"):
        found = get(bed, "n1", path)
        eq([consumer["consumer_tag"] for consumer in found["consumer_details"]], ["worker"])
        check("queue_uids" not in found, "the answer has no internal field")
    check(all(each.is_open for each in crowd), "the other connections were open")
