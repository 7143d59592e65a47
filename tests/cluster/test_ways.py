"""Messages that move between queues, or wait in a queue without consumers, come through faults whole."""

import json
import time
from concurrent.futures import ThreadPoolExecutor

from harness import case, check, eq, until
from test_backup import backup, counts, load, send
from test_http import PLUGIN, ask, queue_at
from test_out_of_service import fail, numbers

OURS = {"env": PLUGIN, "oracle": False}
BEYOND_THE_WAIT_FOR_CONSUMERS_S = 11


def depth(channel, queue):
    return channel.queue_declare(queue, passive=True).method.message_count


@case(weight=15, **OURS, table={"source": "n3", "target": "n2"})
def test_a_move_goes_on_and_doubles_nothing_at_the_death_of_the_leader_of_its(bed, victim):
    queue_at(bed, "n3", "parked")
    queue_at(bed, "n2", "live")
    load(bed, "n3", "parked", 10_000, size=20)
    bed.await_copies("n1")
    channel = bed.channel("n1")
    with ThreadPoolExecutor(1) as pool:
        move = pool.submit(bed.ctl, "n1", "move_messages", "parked", "live", "--all", timeout=120)
        while depth(channel, "live") == 0 and not move.done():
            time.sleep(0.005)
        bed[victim].kill()
        move.result()
    until(lambda: counts(bed, "n1") == {"parked": 0, "live": 10_000}, "each message is in the target once",
          last=lambda: counts(bed, "n1"))


@case(weight=15, **OURS)
def test_a_move_goes_on_through_another_member_at_the_death_of_the_node_that_it_asks(bed):
    queue_at(bed, "n3", "parked")
    queue_at(bed, "n2", "live")
    load(bed, "n3", "parked", 10_000, size=20)
    bed.await_copies("n1")
    channel = bed.channel("n2")
    with ThreadPoolExecutor(1) as pool:
        move = pool.submit(bed.ctl, "n2", "-n", bed["n1"].node, "move_messages", "parked", "live", "--all",
                           timeout=120)
        while depth(channel, "live") == 0 and not move.done():
            time.sleep(0.005)
        bed["n1"].kill()
        move.result()
    until(lambda: counts(bed, "n2") == {"parked": 0, "live": 10_000}, "each message is in the target once",
          last=lambda: counts(bed, "n2"))


@case(1, weight=4, **OURS, table={"messages": {"x-max-length": 5}, "bytes": {"x-max-length-bytes": 5}})
def test_a_move_over_http_fills_its_target_and_pushes_nothing_out(bed, limit):
    channel = queue_at(bed, "n1", "parked")
    channel.queue_declare("live", durable=True, arguments=limit)
    for queue, bodies in (("live", "abc"), ("parked", "1234")):
        for body in bodies:
            send(channel, queue, body)
    move = {"all": True, "target": "live"}
    ask(bed, "n1", "POST", "queues/%2F/parked/move", move, code=409)
    eq((depth(channel, "parked"), depth(channel, "live")), (2, 5))
    eq(ask(bed, "n1", "POST", "queues/%2F/parked/move", {**move, "allow_drops": True}).json,
       {"moved": 2, "missing": 0})
    eq(bed.drain("n1", "live"), list("c1234"))


def restart(bed, host):
    bed.ctl(host, "stop_app")
    bed.ctl(host, "start_app")


def shovel_from_stream(bed, uri):
    value = {"src-uri": uri, "src-queue": "events", "src-consumer-args": {"x-stream-offset": "first"},
             "dest-uri": "amqp://", "dest-queue": "work", "reconnect-delay": 1,
             "src-predeclared": True}
    bed.ctl("n1", "set_parameter", "shovel", "copy", json.dumps(value))


def append(bed, bodies):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("events", durable=True, arguments={"x-queue-type": "stream"})
    for body in bodies:
        send(channel, "events", body)
    return channel


def take(bed, wanted):
    got = []
    until(lambda: got.extend(bed.drain("n1", "work")) or len(got) >= len(wanted), "the messages",
          last=lambda: got)
    return got


@case(1, weight=10, **OURS, table={"here": "amqp://", "elsewhere": "amqp://127.0.0.1"})
def test_a_shovel_continues_in_its_stream_unless_that_is_replaced(bed, uri):
    append(bed, "abc").queue_declare("work", durable=True)
    shovel_from_stream(bed, uri)
    eq(take(bed, "abc"), list("abc"))
    time.sleep(2)  # The place is stored once a second.
    restart(bed, "n1")
    append(bed, "d")
    eq(take(bed, "d"), ["d"])
    bed.channel("n1").queue_delete("events")
    append(bed, "vwxyz")
    eq(take(bed, "vwxyz"), list("vwxyz"))
    time.sleep(2)
    restart(bed, "n1")
    append(bed, "!")
    eq(take(bed, "!"), ["!"])


@case(1, weight=8, **OURS)
def test_a_shovel_skips_no_message_of_a_stream_that_its_destination_refuses(bed):
    limit = {"x-max-length-bytes": 3, "x-overflow": "reject-publish"}
    append(bed, ["a", "bbb", "c"]).queue_declare("work", durable=True, arguments=limit)
    shovel_from_stream(bed, "amqp://")
    eq(sorted(take(bed, "abc")), ["a", "bbb", "c"])


OVER_TCP = "amqp://127.0.0.1"
BACKLOG = 20_000
SHOVEL = {"src-uri": OVER_TCP, "src-queue": "from", "dest-uri": "amqp://", "dest-queue": "to"}


def define_shovel(bed, **changes):
    bed.ctl("n1", "set_parameter", "shovel", "copy", json.dumps({**SHOVEL, **changes}))


def interrupt_backlog(bed, source, begin, interrupt):
    """`begin` starts a shovel or a link that carries the messages of `source` to the queue `to`."""
    channel = queue_at(bed, "n1", "to")
    queue_at(bed, "n1", source)
    load(bed, "n1", f"'{source}'", BACKLOG, size=20)
    begin()
    while depth(channel, "to") == 0:
        time.sleep(0.005)
    interrupt()
    until(lambda: counts(bed, "n1")[source] == 0, "the backlog has moved", last=lambda: counts(bed, "n1"))
    eq(counts(bed, "n1")["to"], BACKLOG)


@case(1, weight=6, **OURS, table={"restarted": lambda bed: bed.ctl("n1", "restart_shovel", "copy"),
                                  "changed": lambda bed: define_shovel(bed, **{"reconnect-delay": 2})})
def test_a_shovel_between_brokers_doubles_nothing_when_it_is(bed, interrupt):
    interrupt_backlog(bed, "from", lambda: define_shovel(bed), lambda: interrupt(bed))


@case(1, weight=6, **OURS)
def test_a_shovel_with_confirms_doubles_nothing_when_its_node_stops(bed):
    """A shovel from a stream cannot use atomic commits."""
    channel = queue_at(bed, "n1", "work")
    append(bed, [])
    unconfirmed = bed.channel("n1")
    for number in range(BACKLOG // 4):
        send(unconfirmed, "events", str(number))
    unconfirmed.close()
    shovel_from_stream(bed, "amqp://")
    while depth(channel, "work") == 0:
        time.sleep(0.001)
    restart(bed, "n1")
    append(bed, ["last"])
    got = []
    until(lambda: got.extend(bed.drain("n1", "work")) or "last" in got, "the stream is copied")
    eq(len(got), BACKLOG // 4 + 1)


@case(1, weight=6, **OURS)
def test_a_federation_link_doubles_nothing_when_its_node_stops(bed):
    channel = bed.channel("n1")
    channel.exchange_declare("down", "fanout", durable=True)
    channel.queue_declare("to", durable=True)
    channel.queue_bind("to", "down")
    bed.ctl("n1", "set_cluster_name", "c")
    upstream = {"uri": "amqp://", "exchange": "up"}
    bed.ctl("n1", "set_parameter", "federation-upstream", "u", json.dumps(upstream))
    interrupt_backlog(bed, "federation: up -> c:down",
                      lambda: bed.ctl("n1", "set_policy", "p", "^down$", '{"federation-upstream": "u"}'),
                      lambda: restart(bed, "n1"))


def auto_delete_queue(bed, host, arguments=None):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("orders", durable=True, auto_delete=True)
    worker = bed.channel(host)
    worker.basic_qos(prefetch_count=1)
    worker.basic_consume("orders", lambda *_: None, arguments=arguments)
    for body in numbers(10):
        send(channel, "orders", body)
    return worker


def await_cancel(worker):
    until(lambda: worker.connection.process_data_events(0.1) or not worker.consumer_tags, "the cancel")
    worker.connection.close()


def stays_until_a_consumer_has_left(bed):
    until(lambda: counts(bed, "n1") == {"orders": 10}, "all messages", last=lambda: counts(bed, "n1"))
    channel = bed.channel("n1")
    channel.basic_cancel(channel.basic_consume("orders", lambda *_: None))
    until(lambda: not counts(bed, "n1"), "the queue ends")


@case(1, weight=15, **OURS, table={"retry": lambda bed: bed.ctl("n1", "retry_queue", "orders"),
                                   "restart": lambda bed: time.sleep(1) or restart(bed, "n1")})
def test_an_auto_delete_queue_that_was_out_of_service_outlasts_its(bed, remedy):
    worker = auto_delete_queue(bed, "n1")
    fail(bed, "n1", "orders")
    await_cancel(worker)
    remedy(bed)
    time.sleep(BEYOND_THE_WAIT_FOR_CONSUMERS_S)
    stays_until_a_consumer_has_left(bed)


@case(2, weight=6, **OURS, table={"at_the_leader": "n1", "elsewhere": "n2"})
def test_an_auto_delete_queue_outlasts_the_permission_of_its_consumer(bed, host):
    worker = auto_delete_queue(bed, host)
    bed.ctl("n1", "set_permissions", "guest", ".*", ".*", "^$")
    await_cancel(worker)
    bed.ctl("n1", "set_permissions", "guest", ".*", ".*", ".*")
    stays_until_a_consumer_has_left(bed)


@case(weight=16, **OURS)
def test_an_auto_delete_queue_outlasts_a_consumer_that_is_cancelled_at_a_failover(bed):
    worker = auto_delete_queue(bed, "n2", {"x-cancel-on-ha-failover": True})
    bed.await_copies("n1")
    until(lambda: bed.ctl("n1", "transfer_leadership", "orders", bed["n3"].node, tool="rabbitmq-queues"),
          "n3 leads")
    await_cancel(worker)
    time.sleep(BEYOND_THE_WAIT_FOR_CONSUMERS_S)
    stays_until_a_consumer_has_left(bed)


@case(1, weight=5, **OURS)
def test_a_restore_keeps_arguments_that_are_not_text(bed):
    channel = bed.channel("n1", confirm=True)
    tenants = {"first": {"tenant": b"\xff\x01"}, "second": {"tenant": b"\xfe\x01"},
               "nested": {"tenant": [b"\x80", "text"], "number": 7}}
    channel.exchange_declare("shop", "headers", durable=True)
    for queue, arguments in tenants.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)
        channel.queue_bind(queue, "shop", arguments=arguments)
    backup(bed, "n1", "create all.bak")
    backup(bed, "n1", "restore all.bak")  # It finds the bindings, and adds none.
    eq(len([row for row in bed.rows("n1", "list_bindings") if row["source_name"] == "shop"]), 3)
    channel.exchange_delete("shop")
    backup(bed, "n1", "restore all.bak")
    for queue, headers in tenants.items():
        send(channel, "", queue, exchange="shop", headers=headers)
    for queue in tenants:
        eq(bed.drain("n1", queue), [queue])


@case(1, weight=12, **OURS)
def test_a_backup_beside_a_worker_holds_each_job_or_its_result(bed):
    """Either order of reading has one queue of results before the jobs."""
    load(bed, "n1", "jobs", 3000, size=2000)
    worker = bed.channel("n1")
    for queue in ("a-results", "z-results"):
        worker.queue_declare(queue, durable=True)
    worker.basic_qos(prefetch_count=5)
    worker.tx_select()
    with ThreadPoolExecutor(1) as pool:
        saving = pool.submit(backup, bed, "n1", "create all.bak --pace 10")
        for method, _, _ in worker.consume("jobs", inactivity_timeout=0.1):
            if method is None or saving.done():
                break
            for queue in ("a-results", "z-results"):
                send(worker, queue, "done")
            worker.basic_ack(method.delivery_tag)
            worker.tx_commit()
        saving.result()
    backup(bed, "n1", "restore all.bak --vhost / --to-vhost restored")
    held = counts(bed, "n1", "restored")
    check(held["jobs"] < 3000, "the worker took no job from the backup")
    check(held["jobs"] + min(held["a-results"], held["z-results"]) >= 3000, "jobs are missing:", held)
