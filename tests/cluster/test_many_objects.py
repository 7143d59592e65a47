"""A few connections do not take a node past its memory with many consumers or many definitions."""

import contextlib
import itertools

from crowd.clients import LONG_PATIENCE_S, Crowd
from crowd.kinds import KB, STREAM, Stock
from crowd.link import Ended
from crowd.protocols import Amqp091, Mqtt, StreamProtocol, mqtt_wire
from crowd.watch import NODES, Watch
from harness import case, check, shows, until
from test_memory_limit import SEED, noted, serve_light_clients

ONE_COPY = {**STREAM, "x-initial-cluster-size": 1}
NO_SUBSCRIBERS = "PUBACK 16"
STALLED = {"stream protocol": (StreamProtocol, "n1", Stock("events", ONE_COPY, 1, 20, 100 * KB)),
           "small messages of another node": (Amqp091, "n2", Stock("events", ONE_COPY, 1, 200, 1500)),
           "large messages of another node": (Amqp091, "n2", Stock("events", {}, 1, 3000, 100 * KB))}


@case(2, weight=15, table=STALLED, long={"large messages of another node"}, **NODES)
def test_stalled_connections_with_many_consumers_stay_within_the_limit(bed, row):
    protocol, host, stock = row
    crowd = Crowd(bed, Watch(bed, 256, 0), SEED)
    crowd.watch.add_light_clients()
    crowd.provide(Stock("events", stock.arguments), "n1")
    connections = contextlib.AsyncExitStack()

    async def subscribe():
        for _ in range(16):
            speaker = await connections.enter_async_context(crowd.connection(host, protocol))
            await speaker.subscribe_at_once("events", 200)

    with noted(crowd, "stalled connections"):
        crowd.complete(subscribe(), "the subscriptions are sent")
        until(lambda: {"name": "events", "consumers": 16 * 200}
              in bed.rows("n1", "list_queues", "name", "consumers"), "the leader has all consumers")
        crowd.provide(stock, "n1")
        crowd.run(lambda: True, "the buffers are full", seconds=5)
        serve_light_clients(crowd, "beside the stalled connections")
    crowd.complete(connections.aclose(), "the connections are closed")


@case(2, weight=8, **NODES)
def test_a_leader_without_memory_refuses_the_many_consumers_of_a_connection_elsewhere(bed):
    crowd = Crowd(bed, Watch(bed, 2048, 0), SEED)
    crowd.provide(Stock("events", ONE_COPY), "n1")
    bed.ctl("n1", "set_vm_memory_high_watermark", "absolute", str(64 << 20))

    async def refusal():
        async with crowd.connection("n2") as heavy, crowd.connection("n2") as light:
            try:
                while True:
                    await heavy.subscribe_at_once("events", 50)
            except Ended as why:
                await light.replay("events", 10)
                return str(why)

    shows(crowd.complete(refusal(), "a refusal"), "leads queue 'events'.* has no memory for another consumer")


def queue(number):
    return Amqp091.method("queue.declare", queue=f"leak-{number}", durable=True, nowait=True)


def binding(number):
    return Amqp091.method("queue.bind", queue="kept", exchange="amq.direct", routing_key=f"{number:0200}",
                          nowait=True)


def large_binding(number):
    return Amqp091.method("queue.bind", queue="kept", exchange="amq.headers",
                          arguments={"id": f"{number:010000}"}, nowait=True)


LEAKS = {"queues": queue, "bindings": binding, "large bindings": large_binding}


@case(1, weight=20, table=LEAKS, long={"bindings"}, **NODES)
def test_leaked_definitions_are_refused_in_words_and_the_node_starts_again(bed, declaration):
    crowd, numbers = Crowd(bed, Watch(bed, 256, 0), SEED), itertools.count()
    crowd.provide(Stock("kept", {}), "n1")

    async def leak():
        async with crowd.connection("n1") as amqp:
            try:
                while True:
                    await amqp.link.offer(b"".join(map(declaration, itertools.islice(numbers, 10))))
                    await amqp.call("basic.qos")
            except Ended as why:
                return str(why)

    with noted(crowd, "the leak"):
        leaks = [crowd.start(leak()) for _ in range(20)]
        crowd.run(lambda: all(task.done() for task in leaks), "all are refused", LONG_PATIENCE_S)
    for task in leaks:
        shows(task.result(), "406 .*has no memory for another (queue|binding)")
    check(next(numbers) > 400, "the node has refused the first definitions")
    with noted(crowd, "the restart"):
        crowd.watch.restart("n1")
        if declaration is large_binding:  # These stop only at the watermark, so an alarm may last.
            bed.ctl("n1", "delete_queue", "kept")
        until(lambda: not crowd.watch.alarms(), "no alarm lasts", pause=0.5)
        crowd.provide(Stock("kept", {}, 1, 10, KB), "n1")


@case(1, weight=10, **NODES)
def test_retained_messages_are_refused_before_they_raise_a_lasting_alarm(bed):
    crowd = Crowd(bed, Watch(bed, 256, 0), SEED)

    async def retain():
        async with crowd.connection("n1", Mqtt) as mqtt:
            for number in itertools.count():
                body = mqtt_wire.text(f"device/{number}") + b"\0\1\0" + bytes(100 * KB)
                await mqtt.link.send(mqtt_wire.packet(mqtt_wire.PUBLISH, body, 3))
                try:
                    await mqtt.confirmed()
                except Ended as why:
                    if str(why) != NO_SUBSCRIBERS:
                        return number, str(why)

    with noted(crowd, "retaining"):
        count, why = crowd.complete(retain(), "a refusal")
    check(count > 100, "the node has refused the first messages")
    shows(why, "PUBACK 151|has no memory")
    until(lambda: not crowd.watch.alarms(), "no alarm lasts", pause=0.5)
