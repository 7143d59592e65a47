"""A node that returns is sent the messages that it lacks, and not those that it has."""

import random
import re

from harness import case, check
from timers import LATE_BALANCING
from traffic import PERSISTENT

CONF = LATE_BALANCING + "queue_leader_locator = client-local\nwarren.force_boot_wait = 1000\n"
KINDS = ("classic", "quorum", "stream")
BODIES = [random.Random(number).randbytes(50_000).hex() for number in range(50)]
HELD = 40
SENT_TO_N3 = re.compile(r'^warren_link_sent_bytes_total{.*"rabbit@n3".*} (\S+)', re.M)


def publish(bed, bodies):
    channel = bed.channel("n1", confirm=True)
    for kind in KINDS:
        channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
        for body in bodies:
            channel.basic_publish("", kind, body, PERSISTENT)
    channel.connection.close()


@case(3, conf=CONF, weight=25, oracle=False)
def test_a_lagging_copy_keeps_its_messages_through_a_restart_of_all_nodes(bed):
    publish(bed, BODIES[:1])
    bed.await_complete("n1", "n2", "n3")
    publish(bed, BODIES[1:HELD])
    bed.await_complete("n1", "n2", "n3")
    bed["n3"].kill()
    publish(bed, BODIES[HELD:])
    for name in ("n1", "n2"):
        bed.ctl(name, "enable", "rabbitmq_prometheus", tool="rabbitmq-plugins")
        bed.ctl(name, "scrub", tool="rabbitmq-diagnostics")  # It writes checkpoints.
    for name in ("n1", "n2"):
        bed[name].kill()
    bed.start("n1", "n2", "n3")
    for name in ("n1", "n2"):
        bed.ctl(name, "await_startup")  # The port of the metrics opens later than that of AMQP.
    bed.await_leaders("n1", "n2", "n3")
    bed.await_complete("n1", "n2", "n3")
    sent = sum(float(value) for name in ("n1", "n2") for value in SENT_TO_N3.findall(bed.metrics(name)))
    ratio = sent / (len(KINDS) * sum(map(len, BODIES[HELD:])))
    # Whole copies make 5. A busy machine may have to repeat a piece.
    check(1 <= ratio < 3, "n3 was sent", ratio, "times the bytes that it lacked")

    for host in bed:
        host.kill()
    bed.ctl("n3", "force_boot")
    bed.start("n3")
    channel = bed.channel("n3")
    channel.basic_qos(prefetch_count=len(BODIES))
    for kind in KINDS:
        arguments = {"x-stream-offset": "first"} if kind == "stream" else None
        deliveries = channel.consume(kind, arguments=arguments, inactivity_timeout=30)
        for number, body in enumerate(BODIES):
            check(next(deliveries)[2] == body.encode(), "message", number, "of", kind, "is wrong")
        channel.cancel()
