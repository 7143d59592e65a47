"""Heavy and light publishers share a node and its links, and each message arrives once and in order."""

import concurrent.futures
import os

from harness import case, eq, until
from test_http import PLUGIN, ask
from traffic import PERSISTENT, Publisher, drained, nothing_lost

KIB = 1 << 10


def bodies(count, sizes):
    """Numbered bodies of random text, whose sizes repeat."""
    return [f"{number} {os.urandom(sizes[number % len(sizes)] // 2).hex()}" for number in range(count)]


def declare(channel, *queues):
    for queue in queues:
        channel.queue_declare(queue, durable=True)


def has_exactly(bed, name, queue, sent):
    channel = bed.channel(name)
    until(lambda: channel.queue_declare(queue, passive=True).method.message_count >= len(sent),
          f"{queue} has {len(sent)} messages")
    found = bed.drain(name, queue)
    eq([int(body.split()[0]) for body in found], list(range(len(sent))), f"the order in {queue}")
    eq(found == sent, True, f"the bodies in {queue} are intact")


def publish_all(channel, exchange, key, sent):
    """The messages are sent without waiting, except the last, whose confirm covers the others."""
    for body in sent[:-1]:
        channel.basic_publish(exchange, key, body, PERSISTENT)
    channel.confirm_delivery()
    channel.basic_publish(exchange, key, sent[-1], PERSISTENT)


def run_together(*jobs):
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        for future in [pool.submit(*job) for job in jobs]:
            future.result()


@case(3, weight=10, oracle=False, steady=False)
def test_queues_keep_their_order_while_small_entries_pass_large_ones(bed):
    """The followers' links are slow, so frames wait. The fan-out's frames name bodies that others bring."""
    channel = bed.channel("n1")
    declare(channel, "light", "mixed", "copy1", "copy2")
    for queue in ("copy1", "copy2"):
        channel.queue_bind(queue, "amq.fanout")
    mixed, shared = bodies(60, (400 * KIB, 20, 20, 40 * KIB)), bodies(30, (300 * KIB, 20, 8 * KIB))
    light = Publisher(bed, "n1", "light", pause=0.005)
    light.wait_more(5)
    bed.rate(12_000, "n2", "n3")
    run_together((publish_all, bed.channel("n1"), "", "mixed", mixed),
                 (publish_all, bed.channel("n1"), "amq.fanout", "", shared))
    light.wait_more(5)
    light.finish()
    bed.rate(0)

    bed.await_copies("n1")
    bed["n1"].kill()
    for queue, sent in (("mixed", mixed), ("copy1", shared), ("copy2", shared)):
        has_exactly(bed, "n2", queue, sent)
    nothing_lost([light], drained(bed, "n2"))


@case(1, env=PLUGIN, weight=5, oracle=False)
def test_commits_requests_and_sockets_all_get_their_share(bed):
    def commit(channel, sent):
        channel.tx_select()
        for body in sent:
            channel.basic_publish("", "commit", body, PERSISTENT)
        channel.tx_commit()

    def post(queue, sent):
        for body in sent:
            message = {"routing_key": queue, "payload": body, "payload_encoding": "string",
                       "properties": {"delivery_mode": 2}}
            ask(bed, "n1", "POST", "exchanges/%2F/amq.default/publish", message)

    posted = {"large1": bodies(8, (900 * KIB,)), "large2": bodies(8, (900 * KIB,)),
              "small": bodies(20, (20,))}
    streamed, committed = bodies(100, (100 * KIB,)), bodies(100, (100 * KIB, 20))
    declare(bed.channel("n1"), "light", "socket", "commit", *posted)
    light = Publisher(bed, "n1", "light", pause=0.005)
    light.wait_more(5)
    run_together((publish_all, bed.channel("n1"), "", "socket", streamed),
                 (commit, bed.channel("n1"), committed),
                 *((post, queue, sent) for queue, sent in posted.items()))
    light.finish()
    for queue, sent in {"socket": streamed, "commit": committed, **posted}.items():
        has_exactly(bed, "n1", queue, sent)
    nothing_lost([light], drained(bed, "n1"))
