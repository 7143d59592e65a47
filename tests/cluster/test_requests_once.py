"""A purge or a deletion acts once, and only while its caller waits."""

import concurrent.futures
import time

import pika

from harness import case, eq, until
from test_hiccups import JOBS, busy_worker, publish, stalled
from test_http import ask, queue_at
from traffic import cut_socket

LATER = [str(number) for number in range(20)]


def depth(channel, queue):
    return channel.queue_declare(queue, passive=True).method.message_count


def send_without_waiting(channel, method):
    channel.connection._impl._transport._sock.sendall(pika.frame.Method(1, method).marshal())


@case(4, ram=("n4",), oracle=False, weight=12)
def test_a_purge_whose_answer_is_lost_acts_once_also_after_all_copies_restart(bed):
    other = queue_at(bed, "n1", "jobs", 7)
    bed.await_copies("n1")
    purging = bed.channel("n4")
    eq(depth(purging, "jobs"), 7)
    with stalled(bed, "n2"), stalled(bed, "n3"):  # The answer waits for a second disc.
        answer = concurrent.futures.ThreadPoolExecutor(1).submit(purging.queue_purge, "jobs")
        until(lambda: depth(other, "jobs") == 0, "the purge has acted")
        bed.cut("n4")
    publish(other, "jobs", LATER)
    bed.power_off("n1", "n2", "n3")
    bed.start("n1", "n2", "n3")
    bed.heal()
    eq(answer.result(60).method.message_count, 7)
    eq(bed.drain("n4", "jobs"), LATER)


@case(oracle=False, weight=12, steady=False, table={"as_the_cut_begins": 0, "late_in_the_cut": 4})
def test_requests_do_not_act_after_their_callers_have_given_up(bed, delay_s):
    bed.ctl("n3", "enable", "rabbitmq_management", tool="rabbitmq-plugins")
    queues = ("amqp-purge", "amqp-delete", "api-purge", "api-delete", "tool-purge", "tool-delete")
    other = bed.channel("n1", confirm=True)
    other.exchange_declare("events", "fanout", durable=True)
    for queue in queues:
        other.queue_declare(queue, durable=True)
        other.queue_bind(queue, "events", "")
    bed.await_copies("n1")
    methods = (pika.spec.Queue.Purge(queue="amqp-purge"), pika.spec.Queue.Delete(queue="amqp-delete"),
               pika.spec.Queue.Unbind(queue="amqp-purge", exchange="events"),
               pika.spec.Exchange.Delete(exchange="events"))
    channels = [bed.channel("n3") for _ in methods]

    bed.cut("n3")
    time.sleep(delay_s)
    for channel, method in zip(channels, methods):
        send_without_waiting(channel, method)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        tools = [pool.submit(bed.ctl, "n3", f"{verb}_queue", f"tool-{verb}", "--timeout", "1", code=None)
                 for verb in ("purge", "delete")]
        calls = [pool.submit(ask, bed, "n3", "DELETE", f"queues/%2F/{path}", code=None)
                 for path in ("api-purge/contents", "api-delete")]
    eq([tool.result().returncode != 0 for tool in tools], [True, True])
    eq([call.result().status >= 400 for call in calls], [True, True])
    for channel in channels:
        cut_socket(channel.connection)
    other.basic_publish("events", "", b"in the cut")
    bed.heal()

    until(lambda: bed.ctl("n3", "add_vhost", "marker"), "n3 reaches the majority")
    # These requests take the same ways as the abandoned ones, and come behind them.
    returned = bed.channel("n3")
    for queue in queues:
        until(lambda name=queue: depth(returned, name) == 1, f"{queue} has its message")
    for marker in ("first", "second"):
        returned.exchange_declare(marker)
    other.basic_publish("events", "", b"after the cut")
    eq([depth(other, queue) for queue in queues], [2] * len(queues))


@case(oracle=False, weight=10, steady=False, conf="warren.consumer_grace = 60000\n")
def test_a_purge_leaves_the_jobs_of_a_worker_whose_node_stalls(bed):
    queue_at(bed, "n3", "jobs")
    bed.await_copies("n3")
    worker = busy_worker(bed, "n3", "jobs")
    purging = bed.channel("n1", confirm=True)
    bed["n3"].pause()
    publish(purging, "jobs", LATER)
    answer = concurrent.futures.ThreadPoolExecutor(1).submit(purging.queue_purge, "jobs")
    time.sleep(1)
    bed["n3"].resume()
    eq(answer.result(60).method.message_count, len(LATER))
    worker.channel.connection.close()
    until(lambda: depth(purging, "jobs") == len(JOBS), "the jobs have come back")
