"""Requests that need a majority wait for it, for as long as `warren.outage_wait` says."""

import concurrent.futures

from harness import case, closes, eq, shows, until
from test_amqp10_failover import amqp10
from test_outage import enable_plugins, outage_metric
from test_stomp_failover import stomp
from traffic import PERSISTENT


@case(oracle=False, weight=20, steady=False, conf="warren.outage_wait = 600000\n")
def test_requests_wait_for_the_majority_and_then_succeed(bed):
    enable_plugins(bed)
    setup = bed.channel("n2", confirm=True)
    for queue in ("read", "purged", "deleted"):
        setup.queue_declare(queue, durable=True)
        setup.basic_publish("", queue, b"m", PERSISTENT)
    bed.await_copies("n1")
    bed.cut("n1")
    until(lambda: bed.status("n1")["can_lose"]["text"].startswith("no majority"), "no majority", 60)
    setup.queue_declare("unknown", durable=True)

    requests = (lambda channel: channel.queue_declare("reply", exclusive=True),
                lambda channel: channel.queue_declare("unknown", passive=True),
                lambda channel: channel.exchange_declare("new"),
                lambda channel: channel.queue_bind("read", "amq.direct"),
                lambda channel: eq(channel.basic_get("read")[2], b"m"),
                lambda channel: eq(channel.queue_purge("purged").method.message_count, 1),
                lambda channel: channel.queue_delete("deleted"))
    pool = concurrent.futures.ThreadPoolExecutor(len(requests))
    answers = [pool.submit(request, bed.channel("n1")) for request in requests]
    receiver, sender = amqp10(bed, "n1"), stomp(bed, "n1")
    receiver.attach(True, "/queues/unknown", wait=False)
    sender.send("SEND", {"destination": "/queue/by-stomp", "receipt": "r"}, b"m")
    until(lambda: outage_metric(bed, "waiting_requests") == len(requests) + 2, "all requests wait", 60)
    shows(bed.ctl("n1", "add_vhost", "new", code=None).text, "no[ _]majority")

    bed.heal()
    for answer in answers:
        answer.result(60)
    receiver.expect("attach")
    sender.expect("RECEIPT")
    until(lambda: outage_metric(bed, "waiting_requests") == 0, "no request waits")


@case(2, oracle=False, weight=8, steady=False, conf="warren.outage_wait = 1000\n")
def test_a_request_closes_its_connection_when_the_wait_ends(bed):
    bed.power_off("n2")
    with closes(541, "no answer from rabbit@n2"):
        bed.channel("n1").exchange_declare("new")
