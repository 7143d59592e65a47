"""Publishes large messages with every protocol to nodes that are just below their memory watermarks.

n1 leads all queues. The routing key "one" reaches one queue, and "many" reaches FAN_OUT queues.
"""

import json
import pathlib
import re
import socket
import sys
import urllib.request

from harness import eq, until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "conformance"))
import amqp10_wire  # noqa: E402
import amqp_wire  # noqa: E402
import mqtt_wire  # noqa: E402
import stomp_wire  # noqa: E402

MIB = 1 << 20
FAN_OUT = 10
PATIENCE_S = 300
HEADERS_BYTES = 1024  # AMQP 1.0, MQTT and STOMP count their headers against the maximum size


def configuration(largest_mib):
    size = largest_mib * MIB
    return (f"max_message_size = {size}\nmqtt.max_packet_size_authenticated = {size}\n"
            f"stomp.max_frame_size = {size}\n")


def prepare(bed):
    """Each queue begins with a message that fills its share of memory, so later ones are not kept."""
    for host in bed:
        bed.ctl(host.name, "enable", "rabbitmq_mqtt", "rabbitmq_stomp", "rabbitmq_management",
                tool="rabbitmq-plugins")
    channel = bed.channel("n1", confirm=True)
    queues = {"one": "one", **{f"many{number}": "many" for number in range(FAN_OUT)}}
    for queue, key in queues.items():
        channel.queue_declare(queue, durable=True)
        channel.queue_bind(queue, "amq.topic", key)
    until(lambda: [len(row["online"]) for row in bed.rows("n1", "list_queues", "online")]
          == [len(bed.test.hosts)] * len(queues), "all copies")
    for key in ("one", "many"):
        amqp091(bed, "n1")(key, bytes(MIB + 1))
    channel.connection.close()


def connect(bed, name, port):
    with bed[name].network():
        sock = socket.create_connection(("127.0.0.1", port))
    bed.on_end(sock.close)
    return sock


def amqp091(bed, name):
    """Like the other protocols, returns a function that publishes a body and awaits the confirm."""
    with bed[name].network():
        link = amqp_wire.Connection("127.0.0.1", 5672, timeout=PATIENCE_S).open()
    bed.on_end(link.shut)
    channel = link.channel()
    channel.confirm()
    return lambda key, body: eq(channel.publish_confirmed("amq.topic", key, body, {"delivery_mode": 2}),
                                "ack")


def amqp10(bed, name):
    client = amqp10_wire.Client(connect(bed, name, 5672)).start()
    client.sock.settimeout(PATIENCE_S)
    links = {key: client.sender(f"/exchanges/amq.topic/{key}") for key in ("one", "many")}
    return lambda key, body: eq(
        client.publish(links[key], amqp10_wire.message(body, header={"durable": True})).kind, "accepted")


def mqtt(bed, name):
    client = mqtt_wire.Client(connect(bed, name, 1883))
    client.sock.settimeout(PATIENCE_S)
    client.connect("")
    return lambda key, body: eq(client.publish(key, body), 0)


def stomp(bed, name):
    client = stomp_wire.Client(connect(bed, name, 61613)).connect()
    client.sock.settimeout(PATIENCE_S)
    return lambda key, body: client.call(
        "SEND", {"destination": f"/topic/{key}", "persistent": "true", "content-length": len(body)}, body)


def http(bed, name):
    """The body must be ASCII."""
    def publish(key, body):
        text = json.dumps({"routing_key": key, "payload": body.decode(), "payload_encoding": "string",
                           "properties": {"delivery_mode": 2}})
        request = urllib.request.Request(
            "http://127.0.0.1:15672/api/exchanges/%2F/amq.topic/publish", text.encode(),
            {"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "Content-Type": "application/json"})
        with bed[name].network():  # An alarm is answered with 503.
            until(lambda: json.load(urllib.request.urlopen(request, timeout=PATIENCE_S))["routed"],
                  "the message is routed", pause=1)
    return publish


PROTOCOLS = {"AMQP 0-9-1": amqp091, "AMQP 1.0": amqp10, "MQTT": mqtt, "STOMP": stomp}


def process(host):
    return pathlib.Path(f"/proc/{host.servers()[0]}")


def memory_mib(host, field):
    return int(re.search(field + r":\s+(\d+)", (process(host) / "status").read_text())[1]) >> 10


def set_watermark(bed, name, mib):
    bed.ctl(name, "set_vm_memory_high_watermark", "absolute", f"{mib}MiB")


def approach_watermarks(bed, margin_mib):
    """Sets each watermark `margin_mib` above the memory in use, resets the peaks, and returns the marks."""
    marks = {host.name: memory_mib(host, "VmRSS") + margin_mib for host in bed}
    for host in bed:
        set_watermark(bed, host.name, marks[host.name])
        (process(host) / "clear_refs").write_text("5")
    return marks


def beyond_watermarks(bed, marks):
    """By how many MiB the peak of each node has exceeded its watermark."""
    return [memory_mib(host, "VmHWM") - marks[host.name] for host in bed]


def suspicions(bed):
    return sum(log.read_text().count("peer suspected") for host in bed for log in host.log.glob("*.log"))
