"""Dead letters are sent back between the queues of other nodes, while one of those nodes fails."""

import concurrent.futures
import os

import pika
from harness import case, check, eq, until
from test_http import PLUGIN, ask, get, queue_at

MANY = 10_000
DIED = pika.BasicProperties(delivery_mode=2, headers={
    "x-death": [{"queue": "work", "reason": "rejected", "exchange": "", "routing-keys": ["work"]}]})


@case(env=PLUGIN, oracle=False, table={"source": "n1", "target": "n2", "moves": ""}, steady=False)
def test_sending_back_goes_on_after_the_failure_of_a_leader(bed, victim):
    for name, queue in (("n1", "dead"), ("n2", "work")):
        queue_at(bed, name, queue, 0, {"x-queue-type": "quorum", "x-max-length": 2 * MANY})
        eq(get(bed, name, f"queues/%2F/{queue}")["node"], bed[name].node)
    bed.await_copies("n3")
    channel = bed.channel("n3")

    def length(queue):
        return channel.queue_declare(queue, passive=True).method.message_count
    for number in range(MANY):
        channel.basic_publish("", "dead", str(number), DIED)
    until(lambda: length("dead") == MANY, "all dead letters")
    bed.delay(5, victim or "n1")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        request = pool.submit(ask, bed, "n3", "POST", "queues/%2F/dead/send-back", {"all": True})
        until(lambda: length("work") > 0, "the first messages", pause=0.001)
        check(not request.done(), "the request still runs")
        if victim:
            bed[victim].kill()
        for name in () if victim else ("n2", "n1", "n3", "n1") * 3:
            ask(bed, "n3", "POST", "queues/%2F/dead/leader", {"node": bed[name].node}, code=None)
        report = request.result().json
    eq((report["total"], report["sent"], report["kept"], report["missing"]), (MANY, MANY, 0, 0), report)
    eq((length("dead"), length("work")), (0, MANY))
    for number, (_, _, body) in zip(range(MANY), channel.consume("work", True, inactivity_timeout=30)):
        eq(body, str(number).encode())


@case(env=PLUGIN, oracle=False, steady=False)
def test_a_batch_that_the_next_leader_still_forwards_counts_as_sent(bed):
    batch = 100
    source = queue_at(bed, "n1", "dead", 0, {"x-queue-type": "quorum"})
    target = queue_at(bed, "n2", "work", 0, {"x-queue-type": "quorum"})
    bed.await_copies("n3")
    for _ in range(batch):
        source.basic_publish("", "dead", os.urandom(20_000), DIED)

    def length(channel, queue):
        return channel.queue_declare(queue, passive=True).method.message_count
    bed.rate(1000, "n2")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        request = pool.submit(ask, bed, "n2", "POST", "queues/%2F/dead/send-back", {"all": True})
        until(lambda: length(source, "dead") == 0, "the batch is taken", pause=0.001)
        source.basic_publish("", "dead", "Its confirm follows the commit of the batch.")
        bed["n1"].kill()
        concurrent.futures.wait([request], timeout=2)
        bed.rate(0, "n2")
        report = request.result().json
    eq((report["total"], report["sent"], report["kept"], report["missing"]), (batch, batch, 0, 0), report)
    eq(length(target, "work"), batch)


@case(env=PLUGIN, oracle=False, steady=False, table={
    "move_deleted": "move deleted", "move_killed": "move killed",
    "back_deleted": "send-back deleted", "back_killed": "send-back killed"})
def test_a_message_stays_if_its_temporary_target_ends_before_it_arrives(bed, scenario):
    route, end = scenario.split()
    source, target = queue_at(bed, "n3", "dead"), bed.channel("n2")
    target.queue_declare("work", auto_delete=True)
    source.basic_publish("", "dead", "m", DIED)
    source.queue_declare("work", passive=True)

    def length():
        return source.queue_declare("dead", passive=True).method.message_count
    body = {"all": True, "target": "work"} if route == "move" else {"all": True}
    bed.cut("n3", "n2")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        request = pool.submit(ask, bed, "n3", "POST", f"queues/%2F/dead/{route}", body, code=None)
        until(lambda: length() == 0 or request.done(), "the message in flight", pause=0.001)
        if end == "killed":
            bed["n2"].kill()
        else:
            target.queue_delete("work")
        bed.heal()
        report = request.result().json
    check(not report.get("sent") and not report.get("moved"), report)
    until(lambda: length() == 1, "the message in its old place")


@case(1, env=PLUGIN, oracle=False)
def test_dead_letters_go_back_in_a_vhost_at_its_limit_of_stored_bytes(bed):
    queue_at(bed, "n1", "work")
    queue_at(bed, "n1", "dead").basic_publish("", "dead", bytes(10_000), DIED)
    ask(bed, "n1", "PUT", "vhost-limits/%2F/max-stored-bytes", {"value": 1000}, code=204)
    until(lambda: get(bed, "n1", "queues/%2F/work")["held"], "the hold")
    eq(ask(bed, "n1", "POST", "queues/%2F/dead/send-back", {"all": True}).json["sent"], 1)
