"""A node or a queue ends only when its deferred work is done, or says what it has given up."""

import base64
import http.client
import json
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from harness import case, check, closes, eq, shows, until
from test_http import PLUGIN, ask
from test_slow_discs import slow_down
from traffic import PERSISTENT

DEFAULT_STOP_S = 30
KEPT_LETTERS = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead",
                "x-dead-letter-strategy": "at-least-once"}
SHORT_STOP = "warren.stop_timeout = 2000\n"


def fill(bed, count, size, properties=None):
    channel = bed.channel("n1")
    channel.queue_declare("jobs", durable=True)
    for _ in range(count):
        channel.basic_publish("", "jobs", "x" * size, properties)
    until(lambda: channel.queue_declare("jobs", passive=True).method.message_count == count, "all are there")
    channel.connection.close()


def depth(bed, name="n1", queue="jobs"):
    return bed.channel(name).queue_declare(queue, passive=True).method.message_count


def begin_get(bed, count):
    """Returns the answer to a get that removes the messages. It does not fit into the socket's buffers."""
    link = http.client.HTTPConnection("127.0.0.1", 15672, timeout=60)
    with bed["n1"].network():
        link.connect()
    bed.on_end(link.close)
    body = json.dumps({"count": count, "ackmode": "ack_requeue_false", "encoding": "auto"})
    link.request("POST", "/api/queues/%2F/jobs/get", body,
                 {"authorization": "Basic " + base64.b64encode(b"guest:guest").decode()})
    return link.getresponse()


def last_exit_status(host):
    return int(until(lambda: (host.folder / "exits").exists() and (host.folder / "exits").read_text(),
                     "the exit is recorded").split()[-1])


@case(1, start=False, oracle=False, weight=15, conf="warren.stop_timeout = 100000\n")
def test_a_stop_waits_for_the_backlog_of_a_queue_that_has_become_a_quorum_queue(bed):
    bed.start("n1", env=bed.slow_disc())
    fill(bed, 600, 100_000)
    slow_down(bed, 300, "n1")
    bed.ctl("n1", "alter_queue", "jobs", "--type", "quorum")
    bed.ctl("n1", "stop_app", timeout=120)
    slow_down(bed, 0, "n1")
    bed.ctl("n1", "start_app")
    eq(depth(bed), 600)


@case(1, start=False, oracle=False, weight=50)
def test_a_stop_outlasts_its_default_limit_while_a_backlog_is_being_written(bed):
    bed.start("n1", env=bed.slow_disc())
    fill(bed, 1500, 100_000)
    slow_down(bed, 1500, "n1")
    bed.ctl("n1", "alter_queue", "jobs", "--type", "quorum")
    with ThreadPoolExecutor() as pool:
        stop = pool.submit(bed.ctl, "n1", "stop", timeout=240)
        bed.await_log("n1", "asked by an operator")
        time.sleep(DEFAULT_STOP_S + 2)
        check(not stop.done(), "the stop has ended within its default limit")
        slow_down(bed, 0, "n1")
        stop.result()
    eq(last_exit_status(bed["n1"]), 0)
    bed.start("n1")
    eq(depth(bed), 1500)


@case(1, start=False, oracle=False, weight=8, conf=SHORT_STOP, table={"stop": "stop", "shutdown": "shutdown"})
def test_the_tool_says_that_the_hard_limit_has_ended_a_stop(bed, command):
    bed.start("n1", env=bed.slow_disc())
    fill(bed, 1, 100, PERSISTENT)
    slow_down(bed, 20_000, "n1")
    shows(bed.ctl("n1", command, code=75).text, "has ended before its stop was complete")
    eq(last_exit_status(bed["n1"]), 75)
    bed.await_log("n1", "has not stopped within 2000 ms")


@case(1, start=False, oracle=False, weight=15, conf=SHORT_STOP)
def test_a_stop_says_how_much_of_a_backlog_its_time_limit_has_given_up(bed):
    bed.start("n1", env=bed.slow_disc())
    fill(bed, 600, 100_000)
    slow_down(bed, 1000, "n1")
    bed.ctl("n1", "alter_queue", "jobs", "--type", "quorum")
    shows(bed.ctl("n1", "stop_app", code=75).text, r"given up \d+ transient messages")
    bed.await_log("n1", r"gives up \d+ transient messages")
    bed.ctl("n1", "stop_app")


@case(1, oracle=False, weight=4, env=PLUGIN)
def test_a_stop_finishes_the_answer_of_a_get_that_has_removed_messages(bed):
    fill(bed, 200, 100_000, PERSISTENT)
    answer = begin_get(bed, 200)
    with ThreadPoolExecutor() as pool:
        stop = pool.submit(bed.ctl, "n1", "stop")
        bed.await_log("n1", "management listener stopped")
        eq(len(json.loads(answer.read())), 200)
        stop.result()
    eq(last_exit_status(bed["n1"]), 0)


@case(1, oracle=False, weight=12, env=PLUGIN, conf="warren.stop_timeout = 10000\n",
      table={"command": True, "signal": False})
def test_the_exit_code_says_that_a_stop_has_given_up_an_answer(bed, by_command):
    fill(bed, 200, 100_000, PERSISTENT)
    answer = begin_get(bed, 200)
    eq(answer.status, 200)
    if by_command:
        shows(bed.ctl("n1", "stop", code=75).text, "given up 1 of the HTTP answers")
    else:
        bed["n1"].signal(signal.SIGTERM)
    bed["n1"].wait_gone(60)
    eq(last_exit_status(bed["n1"]), 75)
    shows(bed["n1"].tail(20000), "gives up 1 of the HTTP answers")


def start_with_slow_discs(bed):
    bed.start("n1", "n2", "n3", env=bed.slow_disc())
    for name in ("n2", "n3"):
        bed.join(name, "n1")


def reject_all_replies(bed, home, host, count=300):
    """Returns the channel of the only consumer of an auto-delete queue, whose dead letters take seconds."""
    owner, worker = bed.channel(home, confirm=True), bed.channel(host)
    owner.queue_declare("dead", durable=True)
    owner.queue_declare("replies", durable=True, auto_delete=True, arguments=KEPT_LETTERS)
    bed.await_copies(home)
    for _ in range(count):
        owner.basic_publish("", "replies", "reply", PERSISTENT)
    tags = []
    worker.basic_consume("replies", lambda _, method, *rest: tags.append(method.delivery_tag))
    until(lambda: worker.connection.process_data_events(0.05) or len(tags) == count, "all are delivered")
    slow_down(bed, 150, "n1", "n2", "n3")
    worker.basic_nack(tags[-1], multiple=True, requeue=False)
    return worker


def close_without_cancel(channel, whole_connection):
    """Pika would first cancel the consumers and close the channels that it knows of."""
    channel._consumer_infos.clear()
    channel._impl._consumers.clear()
    if whole_connection:
        channel.connection._impl._channels.clear()
    (channel.connection if whole_connection else channel).close()


@case(3, start=False, joined=False, oracle=False, weight=12,
      table={"local_channel": ["n1", False], "remote_channel": ["n2", False],
             "remote_connection": ["n2", True]})
def test_a_close_is_answered_after_the_end_of_its_auto_delete_queue(bed, way):
    host, whole_connection = way
    start_with_slow_discs(bed)
    observer = bed.channel("n3")
    worker = reject_all_replies(bed, "n1", host)
    close_without_cancel(worker, whole_connection)
    with closes(404, "replies"):
        observer.basic_consume("replies", lambda *_: None)
    eq(depth(bed, "n3", "dead"), 300)
    slow_down(bed, 0, "n1", "n2", "n3")


@case(3, start=False, joined=False, oracle=False, weight=12, env=PLUGIN, table={"amqp": True, "http": False})
def test_a_declaration_on_another_node_outlasts_a_queue_that_still_sends_dead_letters(bed, by_amqp):
    start_with_slow_discs(bed)
    successor = bed.channel("n2", confirm=True)
    worker = reject_all_replies(bed, "n1", "n1", 600)
    with ThreadPoolExecutor() as pool:
        # The client cancels its consumer first, and the answer to that waits for the end of the queue.
        closing = pool.submit(worker.connection.close)
        until(lambda: depth(bed, "n2", "dead") > 64, "the dead letters move")
        if by_amqp:
            successor.queue_declare("replies", durable=True, auto_delete=True, arguments=KEPT_LETTERS)
        else:
            ask(bed, "n2", "PUT", "queues/%2F/replies",
                {"durable": True, "auto_delete": True, "arguments": KEPT_LETTERS}, code=201)
        successor.basic_publish("", "replies", "request", PERSISTENT, mandatory=True)
        closing.result()
    slow_down(bed, 0, "n1", "n2", "n3")
    until(lambda: depth(bed, "n2", "dead") == 600, "all dead letters have arrived")
    check(bed.drain("n2", "replies", settle=0.5) == ["request"], "the confirmed message is gone")
