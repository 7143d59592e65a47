"""A node whose disc does not answer reads goes on with everything that needs none."""

import os

from harness import case, eq, limping, until
from traffic import PERSISTENT

MESSAGES = 300


@case(start=False, weight=8, oracle=False, steady=False)
def test_a_hung_read_holds_up_only_the_consumers_that_need_it(bed):
    node = bed["n1"]
    node.start(env=bed.slow_disc())
    channel = bed.channel("n1", confirm=True)
    bodies = [os.urandom(20_000) for _ in range(MESSAGES)]
    kinds = {"queue": {}, "doomed": {}, "stream": {"x-queue-type": "stream"}}
    for name, arguments in kinds.items():
        channel.queue_declare(name, durable=True, arguments=arguments)
        for body in bodies:
            channel.basic_publish("", name, body, PERSISTENT)
    bed.ctl("n1", "stop_app")  # The bodies are then only in table files.
    bed.ctl("n1", "start_app")

    consumer, other = bed.channel("n1"), bed.channel("n1", confirm=True)
    for name in kinds:
        other.basic_publish("", name, b"last", PERSISTENT)
    got = {"queue": [], "stream": []}
    consumer.basic_qos(prefetch_count=MESSAGES + 1)
    with limping.slow_disc(node, read_ms=limping.HUNG_MS):
        for name, arguments in (("queue", {}), ("stream", {"x-stream-offset": "first"})):
            consumer.basic_consume(name, lambda _, method, __, body: got[method.routing_key].append(body),
                                   arguments=arguments)
        other.queue_delete("doomed")
        other.queue_declare("fresh", durable=True)
        other.basic_publish("", "fresh", b"m", PERSISTENT)
        eq(other.basic_get("fresh", auto_ack=True)[2], b"m")
        consumer.connection.process_data_events(0.3)
        eq([len(each) < MESSAGES for each in got.values()], [True, True])

    def has_all():
        consumer.connection.process_data_events(0.1)
        return all(len(each) > MESSAGES for each in got.values())

    until(has_all, "the backlogs arrive")
    eq([each == [*bodies, b"last"] for each in got.values()], [True, True])
