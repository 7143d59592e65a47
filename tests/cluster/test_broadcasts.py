"""More subscribers than one turn of the event loop can serve get a message, and then leave together."""

import asyncio
import socket

from crowd.link import Link
from crowd.protocols import Amqp091, Amqp10, Mqtt, Protocol, Stomp
from harness import PATIENCE_S, Bed, case, until

KINDS = (Amqp091, Amqp10, Mqtt, Stomp)
SUBSCRIBERS = 800
MQTT_PUBLISH = 3
DELIVERY = {Amqp091: "basic.deliver", Amqp10: "transfer", Mqtt: MQTT_PUBLISH, Stomp: "MESSAGE"}


async def connect(bed: Bed, kind: type[Protocol]) -> Protocol:
    with bed["n1"].network():
        client = kind(Link(socket.socket(), "tcp"))
    bed.on_end(client.link.close)
    await client.link.connect(kind.PORTS["tcp"])
    await client.open()
    return client


async def broadcast_in_each_protocol(bed: Bed) -> list[Protocol]:
    crowd = [await connect(bed, KINDS[number % len(KINDS)]) for number in range(SUBSCRIBERS)]
    await asyncio.gather(*(client.subscribe("news") for client in crowd))
    for kind in KINDS:
        publisher = await connect(bed, kind)
        await publisher.aim("news")
        await publisher.link.send(kind.message("news", 16))
        await publisher.confirmed()
        publisher.link.close()
        for client in crowd:
            await client.expect(DELIVERY[type(client)])
    return crowd


@case(1, start=False, weight=5, oracle=False, table={"on the loop": 0, "I/O threads": 2},
      env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt,rabbitmq_stomp"})
def test_a_crowd_gets_each_broadcast_and_leaves_nothing_behind(bed: Bed, threads: int) -> None:
    (bed["n1"].etc / "conf.d" / "50-threads.conf").write_text(f"warren.io_threads = {threads}\n")
    bed.start("n1")
    crowd = asyncio.run(asyncio.wait_for(broadcast_in_each_protocol(bed), 4 * PATIENCE_S))
    for client in crowd[:SUBSCRIBERS // 2]:
        client.link.close()
    until(lambda: len(bed.rows("n1", "list_queues", "name")) == SUBSCRIBERS // 2, "their queues end")
    bed.ctl("n1", "delete_vhost", "/")
    until(lambda: all(row["state"] != "running" for row in bed.rows("n1", "list_connections", "state")),
          "the other clients are closed")
