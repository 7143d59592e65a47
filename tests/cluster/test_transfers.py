"""A message that goes from one replicated queue to another is stored once, although a leader is killed."""

import concurrent.futures
import json

from harness import case, eq, until
from jobs import (ONE_COPY, PERSISTENT, PLUGINS, QUORUM, await_lengths, await_rest, dead_letters_to, declare,
                  each_once, fill, numbers, ready, wire)
from test_dead_letters import AT_LEAST_ONCE
from test_delayed import held
from test_http import ask
from test_shovels import runner

COUNT = 10_000
SEND_BACK = ("POST", "queues/%2F/source/send-back", {"all": True})


def kill_amid(bed, begin, *victims):
    """Calls `begin`, and kills the victims when the first message has reached the queue `target`."""
    bed.await_copies("n1")
    watcher = wire(bed, "n3")
    bed.delay(5)  # Many messages are then on their way at any moment.
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        begun = pool.submit(begin)
        until(lambda: ready(watcher, "target") or begun.done() and begun.exception(), "the first message",
              pause=0.001)
        bed.power_off(*victims)
        if len(victims) > 1:
            bed.start(*victims)
    return begun


def all_arrive_once(bed, node="n3", count=COUNT):
    await_lengths(bed, node, source=0)
    each_once(bed.drain(node, "target"), numbers(count), "the target")


def declare_route(bed, arguments, count=COUNT):
    """n1 leads the source of the dead letters, and n2 their target."""
    declare(bed, "n2", "target")
    declare(bed, "n1", "source", {**dead_letters_to("target"), **arguments})
    fill(bed, "n1", "source", count)


@case(weight=8, oracle=False, long={"at_least_once", "delivery_limit", "target"}, table={
    "classic": ({}, ["n1"]), "at_least_once": (AT_LEAST_ONCE, ["n1"]),
    "delivery_limit": ({**QUORUM, "x-delivery-limit": 0}, ["n1"]),
    "target": (QUORUM, ["n2"]), "both": (QUORUM, ["n1", "n2"])})
def test_rejected_messages_become_dead_letters_once_through_a_killed_leader(bed, row):
    arguments, victims = row
    count = 2 * COUNT
    declare_route(bed, arguments, count)
    worker = wire(bed, "n3")
    consumer = worker.consume("source")
    last = worker.deliveries(count)[-1].delivery_tag
    worker.cancel(consumer)

    def reject_all():
        for tag in range(100, last + 1, 100):
            worker.nack(tag, multiple=True, requeue="x-delivery-limit" in arguments)
    kill_amid(bed, reject_all, *victims).result()
    await_rest(bed, "n3")
    each_once(bed.drain("n3", "target") + bed.drain("n3", "source"), numbers(count), "both queues")


@case(weight=6, oracle=False, table={"expired": {"message-ttl": 1}, "maxlen": {"max-length": 0}})
def test_dropped_messages_become_dead_letters_once_through_a_killed_leader(bed, policy):
    declare_route(bed, {})
    kill_amid(bed, lambda: bed.ctl("n3", "set_policy", "drop", "^source$", json.dumps(policy)), "n1").result()
    all_arrive_once(bed)


@case(weight=6, oracle=False, long={"both"}, table={"exchange": ["n1"], "both": ["n1", "n2"]})
def test_due_messages_arrive_once_through_a_killed_leader(bed, victims):
    declare(bed, "n2", "target")
    channel = wire(bed, "n1")
    channel.exchange("later", "x-delayed-message", {"x-delayed-type": "direct"}, durable=True)
    channel.bind("target", "later", "target")
    fill(bed, "n1", "target", COUNT, exchange="later", headers={"x-delay": 3_600_000})

    def release():
        bed.ctl("n3", "release_delayed_messages", "later", "--all", code=None)
    kill_amid(bed, release, *victims).result()
    release()  # The kill may have interrupted the first command.
    until(lambda: held(bed, "n3") == 0, "no message waits", last=lambda: held(bed, "n3"))
    each_once(bed.drain("n3", "target"), numbers(COUNT), "the target")


@case(env=PLUGINS, weight=6, oracle=False, table={"source": "n3", "source_and_request": "n1"})
def test_dead_letters_are_sent_back_once_through_a_kill_of_the_node_of_the(bed, asked):
    declare(bed, "n2", "target")
    declare(bed, "n1", "source", QUORUM)
    death = {"queue": "target", "reason": "rejected", "exchange": "", "routing-keys": ["target"]}
    fill(bed, "n1", "source", COUNT, headers={"x-death": [death]})
    request = kill_amid(bed, lambda: ask(bed, asked, *SEND_BACK), "n1")
    if asked == "n1":  # The operator repeats a request that got no answer.
        await_rest(bed, "n3")
        ask(bed, "n3", *SEND_BACK)
    else:
        request.result()
    all_arrive_once(bed)


@case(weight=8, oracle=False, table={"its_own_node": True, "another_node": False})
def test_a_shovel_moves_each_message_once_when_its_sources_leader_dies_on(bed, is_own):
    declare(bed, "n2", "target")
    declare(bed, "n1", "source", QUORUM)
    shovel = {"src-uri": "amqp://", "src-queue": "source", "dest-uri": "amqp://", "dest-queue": "target",
              "ack-mode": "on-confirm", "src-prefetch-count": 200}
    bed.ctl("n1", "set_parameter", "shovel", "move", json.dumps(shovel))
    home = until(lambda: runner(bed, "n1"), "the shovel runs")
    others = [host.name for host in bed if host.name != home]
    victim, survivor = home if is_own else others[0], others[1]
    bed.await_copies(victim)
    until(lambda: bed.ctl(victim, "transfer_leadership", "source", bed[victim].node, tool="rabbitmq-queues"),
          f"{victim} leads the source")
    watcher = wire(bed, survivor)
    bed.delay(5)
    fill(bed, survivor, "source", COUNT // 2)
    until(lambda: ready(watcher, "target"), "the first message", pause=0.001)
    bed[victim].kill()
    all_arrive_once(bed, survivor, COUNT // 2)


@case(weight=6, oracle=False, long={"stream"}, table={"source": "n1", "stream": "n2"})
def test_moved_messages_reach_a_stream_once_through_the_killed_leader_of_the(bed, victim):
    declare(bed, "n2", "target", {"x-queue-type": "stream"})
    declare(bed, "n1", "source")
    fill(bed, "n1", "source", COUNT)
    kill_amid(bed, lambda: bed.ctl("n3", "move_messages", "source", "target", "--all", timeout=120),
              victim).result()
    await_lengths(bed, "n3", source=0, target=COUNT)


@case(weight=6, oracle=False)
def test_refused_publishes_become_dead_letters_once_through_a_killed_leader(bed):
    declare_route(bed, {"x-max-length": 0, "x-overflow": "reject-publish-dlx"}, count=0)
    publisher = wire(bed, "n3")

    def publish_all():
        for body in numbers(COUNT // 2):
            publisher.publish("", "source", body.encode(), PERSISTENT)
    kill_amid(bed, publish_all, "n1").result()
    await_lengths(bed, "n3", target=COUNT // 2)
    all_arrive_once(bed, count=COUNT // 2)


@case(weight=10, oracle=False)
def test_all_refused_publishes_wait_for_their_dead_letter_queue(bed):
    count = 17_000  # more than may be under way
    publisher = declare(bed, "n1", "source", {
        **dead_letters_to("target"), "x-dead-letter-strategy": "at-least-once", "x-max-length": 0,
        "x-overflow": "reject-publish-dlx"})
    bed.await_copies("n1")
    for body in numbers(count):
        publisher.publish("", "source", body, PERSISTENT)
    await_lengths(bed, "n1", source=count)
    declare(bed, "n1", "target")
    await_lengths(bed, "n1", source=0, target=count)


@case(count=1, weight=1, oracle=False)
def test_dead_letters_arrive_in_the_order_of_their_rejections(bed):
    declare(bed, "n1", "target")
    declare(bed, "n1", "source", dead_letters_to("target"))
    fill(bed, "n1", "source", 6)
    channel, order = wire(bed, "n1"), [4, 2, 5, 0, 3, 1]
    tags = [channel.get("source").delivery_tag for _ in order]
    for number in order:
        channel.reject(tags[number], requeue=False)
    await_lengths(bed, "n1", target=6)
    eq(bed.drain("n1", "target"), [str(number) for number in order])


@case(count=1, weight=1, oracle=False)
def test_a_shovel_that_falls_back_to_confirms_returns_no_message(bed):
    declare(bed, "n1", "source", {**QUORUM, "x-delivery-limit": 0})
    declare(bed, "n1", "target")
    wire(bed, "n1").declare("audit")  # It is not durable, so no commit can have it as a target.
    for queue in ("target", "audit"):
        wire(bed, "n1").bind(queue, "amq.fanout")
    fill(bed, "n1", "source", 50)
    shovel = {"src-uri": "amqp://", "src-queue": "source", "dest-uri": "amqp://",
              "dest-exchange": "amq.fanout", "src-delete-after": "queue-length"}
    bed.ctl("n1", "set_parameter", "shovel", "move", json.dumps(shovel))
    all_arrive_once(bed, "n1", 50)


@case(env=PLUGINS, count=1, weight=2, oracle=False)
def test_a_shovel_between_virtual_hosts_keeps_its_order_while_the_target_is_full(bed):
    bed.ctl("n1", "add_vhost", "other")
    declare(bed, "n1", "target", {"x-max-length": 7, "x-overflow": "reject-publish"})
    declare(bed, "n1", "source")
    fill(bed, "n1", "source", 12)
    shovels = {"out": ("", "source", "other", "between"), "back": ("other", "between", "", "target")}
    for name, ends in shovels.items():
        shovel = dict(zip(("src-uri", "src-queue", "dest-uri", "dest-queue"), ends))
        shovel |= {key: f"amqp:///{shovel[key] or '%2F'}" for key in ("src-uri", "dest-uri")}
        bed.ctl("n1", "set_parameter", "shovel", name, json.dumps(shovel))
    await_lengths(bed, "n1", source=0, target=7)
    eq([row.get("atomic") for row in ask(bed, "n1", "GET", "shovels").json], [True, True])
    channel = wire(bed, "n1")
    bodies = [channel.get("target", no_ack=True).body.decode() for _ in range(7)]
    await_lengths(bed, "n1", target=5)
    eq(bodies + bed.drain("n1", "target"), numbers(12))


@case(count=1, weight=2, oracle=False)
def test_a_shovel_moves_the_messages_before_one_that_closes_its_channel_once(bed):
    channel = declare(bed, "n1", "source")
    declare(bed, "n1", "target")
    for exchange, count in (("good", 5), ("bad", 1)):
        channel.exchange(exchange, "fanout", durable=True)
        channel.bind("source", exchange)
        fill(bed, "n1", "", count, exchange)
    channel.xdelete("bad")
    channel.unbind("source", "good")
    channel.bind("target", "good")
    shovel = {"src-uri": "amqp://", "src-queue": "source", "dest-uri": "amqp://"}
    bed.ctl("n1", "set_parameter", "shovel", "move", json.dumps(shovel))
    until(lambda: "no exchange 'bad'" in bed.rows("n1", "shovel_status")[0]["termination_reason"], "it stops")
    await_lengths(bed, "n1", source=1, target=5)


@case(env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_prometheus"}, weight=6, oracle=False)
def test_a_shovel_commits_nothing_for_a_target_without_a_leader(bed):
    declare(bed, "n3", "target", ONE_COPY).bind("target", "amq.fanout")
    declare(bed, "n1", "source")
    fill(bed, "n1", "source", 100)
    bed.await_complete("n1", "n2", "n3")
    bed["n3"].kill()
    for node in ("n1", "n2"):
        until(lambda: "recovery" in bed.status(node), f"{node} knows no leader")
    shovel = {"src-uri": "amqp://", "src-queue": "source", "dest-uri": "amqp://",
              "dest-exchange": "amq.fanout"}
    bed.ctl("n1", "set_parameter", "shovel", "move", json.dumps(shovel))
    watcher = wire(bed, "n1")
    until(lambda: ready(watcher, "source") == 0, "the shovel has the messages")
    bed.ctl("n1", "clear_parameter", "shovel", "move")
    until(lambda: ready(watcher, "source") == 100, "all messages return")
