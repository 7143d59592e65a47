"""Paho and Mosquitto's clients with each version of MQTT, and the program of docs/develop/mqtt.md."""

import os
import pathlib
import queue
import re
import subprocess
import sys

from paho.mqtt import client as paho

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "python"))
from report import case, end, equal  # noqa: E402

PORT, WEB_PORT = int(os.environ["MQTT_PORT"]), int(os.environ["WEB_MQTT_PORT"])


def round_trip(protocol, transport):
    events, topic = queue.Queue(), f"paho/{protocol}/{transport}"
    client = paho.Client(client_id=f"paho-{protocol}", protocol=protocol, transport=transport)
    client.ws_set_options(path="/ws")
    client.on_connect = lambda *_: client.subscribe(topic, qos=2)
    client.on_subscribe = lambda *_: events.put("subscribed")
    client.on_message = lambda _client, _data, message: events.put((message.qos, message.payload))
    client.connect("127.0.0.1", PORT if transport == "tcp" else WEB_PORT)
    client.loop_start()
    equal(events.get(timeout=30), "subscribed")
    for qos in (0, 1, 2):
        client.publish(topic, b"x" * 70_000 * qos, qos)
        equal(events.get(timeout=30) == (qos, b"x" * 70_000 * qos), True)
    client.disconnect()
    client.loop_stop()


def output_of(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout


def mosquitto(version):
    """A stored session gets the message that was published while it was offline."""
    common = ("-h", "127.0.0.1", "-p", str(PORT), "-V", version, "-q", "2", "-t", f"mosquitto/{version}")
    subscriber = ("mosquitto_sub", *common, "-c", "-i", version)
    output_of(*subscriber, "-E")
    output_of("mosquitto_pub", *common, "-m", "kept")
    equal(output_of(*subscriber, "-C", "1"), "kept\n")


def first_program():
    page = (HERE.parents[2] / "docs/develop/mqtt.md").read_text()
    program, output = re.search(r"```python\n(.*?)```\s*```text\n(.*?)```", page, re.S).groups()
    equal(output_of(sys.executable, "-c", program.replace("1883", str(PORT))), output)


for number in (paho.MQTTv31, paho.MQTTv311, paho.MQTTv5):
    for way in ("tcp", "websockets"):
        case(f"paho with protocol level {number} over {way}", round_trip, number, way)
for name in ("mqttv31", "mqttv311", "mqttv5"):
    case(f"mosquitto with {name}", mosquitto, name)
case("the first program of the manual", first_program)
end()
