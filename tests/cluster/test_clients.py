"""Clients see one broker, whichever node they are on, also while one is dead.

"""

import re
import threading
import time

import pika
from harness import case, check, closes, eq, shows, until
from timers import SHORT_OUTAGE_WAIT
from traffic import PERSISTENT

ALL = ("n1", "n2", "n3")
ONE_COPY = {"x-replicas": 1}
ITS_NODE_IS_DOWN = "queue 'away' in vhost '/' has no leader: these of its nodes are down or inaccessible: 'rabbit@n3'"


def queue_at(bed, name, queue, **more):
    """Declares a durable queue whose home is that node (it is where it is declared)."""
    channel = bed.channel(name, confirm=True)
    channel.queue_declare(queue, durable=True, **more)
    return channel


@case()
def test_CLU_19_any_queue_from_any_node(bed):
    """Declared on one node; published, got, consumed, purged and deleted on the others."""
    queue_at(bed, "n2", "letters")
    for name in ALL:
        bed.channel(name, confirm=True).basic_publish("", "letters", f"from {name}", PERSISTENT, mandatory=True)
    channel = bed.channel("n3")
    eq(channel.queue_declare("letters", durable=True).method.message_count, 3)
    method, _, body = channel.basic_get("letters")
    eq((body, method.redelivered, method.message_count), (b"from n1", False, 2))
    channel.basic_nack(method.delivery_tag, requeue=True)
    channel.queue_declare("letters", durable=True, passive=True)  # the nack has no answer; this comes behind it
    seen = []
    for method, _, body in bed.channel("n1").consume("letters", auto_ack=True, inactivity_timeout=60):
        seen.append((body, method and method.redelivered))
        if len(seen) == 3:
            break
    eq(seen, [(b"from n1", True), (b"from n2", False), (b"from n3", False)])
    channel.queue_purge("letters")
    bed.channel("n1").queue_delete("letters")
    with closes(404, "no queue 'letters' in vhost '/'"):
        bed.channel("n2").queue_declare("letters", passive=True)


@case()
def test_CLU_19_declared_here_used_there_at_once(bed):
    """No gap between declare-ok on one node and use on another; nor after a delete."""
    here, there = bed.channel("n1"), bed.channel("n3")
    for number in range(60):
        name = f"quick.{number}"
        here.queue_declare(name, durable=bool(number % 2))
        here.exchange_declare(f"x.{number}", "direct")
        here.queue_bind(name, f"x.{number}", "key")
        there.queue_declare(name, passive=True)
        there.basic_publish(f"x.{number}", "key", str(number))
        until(lambda: there.basic_get(name, auto_ack=True)[0], f"the message of {name}", pause=0.005)
        there.queue_delete(name)
        with closes(404):
            here.queue_declare(name, passive=True)
        here = here.connection.channel()


@case(weight=6, table={"same": ("n1", "n1"), "other": ("n2", "n2"), "both": ("n1", "n2")})
def test_QUE_05_an_auto_delete_queue_is_declared_anew(bed, places):
    """Its last consumer has just gone: whoever declares it then has a new one, which stays."""
    home = bed.channel("n1")
    user, maker = bed.channel(places[0]), bed.channel(places[1], confirm=True)
    for number in range(20):
        name = f"jobs-{number}"
        home.queue_declare(name, auto_delete=True)
        home.basic_publish("", name, "old")
        user.basic_cancel(user.basic_consume(name, lambda *_: None, arguments={"x-priority": 1}))
        maker.queue_declare(name, auto_delete=True)
        maker.basic_publish("", name, "new", mandatory=True)
    time.sleep(0.3)  # for those that would go
    eq([maker.queue_declare(f"jobs-{number}", passive=True).method.message_count for number in range(20)], [1] * 20)

@case()
def test_CLU_19_order_and_credit_across_nodes(bed):
    """3000 messages over the cable: all, in order; prefetch holds on the far side too."""
    sender = queue_at(bed, "n1", "long")
    receiver = bed.channel("n2")
    receiver.basic_qos(prefetch_count=10)
    plain = bed.channel("n3")
    for number in range(3000):
        plain.basic_publish("", "long", str(number))
    plain.queue_declare("long", passive=True, durable=True)
    seen, window = [], []
    for method, _, body in receiver.consume("long", inactivity_timeout=60):
        check(method, "nothing came after", len(seen))
        seen.append(int(body))
        window.append(method.delivery_tag)
        if len(window) == 10:
            if len(seen) == 10:
                until(lambda: bed.rows("n3", "list_queues", "messages_unacknowledged")
                      == [{"messages_unacknowledged": 10}], "10 are held")
            receiver.basic_ack(window[-1], multiple=True)
            window = []
        if len(seen) == 3000:
            break
    eq(seen, list(range(3000)))
    eq(sender.queue_declare("long", durable=True, passive=True).method.message_count, 0)


@case(weight=6)
def test_CNS_08_a_shared_prefetch_leaves_the_rest_to_others(bed):
    """A worker that reads two queues of other nodes takes as many jobs as its channel may have, and not one more."""
    for name in ("n2", "n3"):
        channel = queue_at(bed, name, f"jobs-{name}")
        for i in range(200):
            channel.basic_publish("", f"jobs-{name}", str(i), PERSISTENT)
    slow = bed.channel("n1")
    slow.basic_qos(prefetch_count=3, global_qos=True)
    taken, unacked = [], ("messages_ready", "messages_unacknowledged")
    for name in ("n2", "n3"):
        slow.basic_consume(f"jobs-{name}", lambda _, method, __, body: taken.append(method.delivery_tag))

    def depths():
        slow.connection.process_data_events(0)
        rows = bed.rows("n2", "list_queues", *unacked)
        return [sum(int(row[column]) for row in rows) for column in unacked]
    until(lambda: depths() == [397, 3] and len(taken) == 3, "three jobs are taken, the others wait", last=depths)
    slow.basic_ack(taken[-1], multiple=True)
    until(lambda: depths() == [394, 3] and len(taken) == 6, "three others are taken", last=depths)
    slow.basic_qos(prefetch_count=10, global_qos=True)
    until(lambda: depths() == [387, 10] and len(taken) == 13, "ten are taken", last=depths)
    other, seen = bed.channel("n1"), []
    for name in ("n2", "n3"):
        other.basic_consume(f"jobs-{name}", lambda *delivery: seen.append(delivery[3]), auto_ack=True)
    until(lambda: other.connection.process_data_events(0) or len(seen) >= 387 and depths() == [0, 10],
          "another worker gets the rest", last=lambda: (len(seen), depths()))
    eq(len(seen), 387)

@case(weight=6)
def test_CNS_08_a_full_channel_takes_nothing_without_acks(bed):
    """What is delivered without acks is gone: it must not wait on the client's node."""
    for queue, count in (("one", 2), ("letters", 10)):
        channel = queue_at(bed, "n2", queue)
        for i in range(count):
            channel.basic_publish("", queue, str(i), PERSISTENT)
    full, got = bed.channel("n1"), []
    full.basic_qos(prefetch_count=1, global_qos=True)
    full.basic_consume("one", lambda *delivery: got.append(delivery[3]))
    until(lambda: full.connection.process_data_events(0) or got, "the one that it may have")
    tag = full.basic_consume("letters", lambda *delivery: got.append(delivery[3]), auto_ack=True)
    full.connection.process_data_events(1)  # time is the subject
    eq(full.queue_declare("letters", durable=True, passive=True).method.message_count, 10)
    full.basic_cancel(tag)
    full.connection.close()
    eq((got, bed.drain("n3", "letters")), ([b"0"], [str(i) for i in range(10)]))

@case(weight=8, oracle=False, table={"classic": {}, "stream": {"x-queue-type": "stream"}})
def test_CNS_08_a_limit_that_comes_later_loses_nothing(bed, arguments):
    """What is on its way to the channel then goes back to the queue, or waits: a stream would not send it again."""
    channel = queue_at(bed, "n2", "letters", arguments=arguments)
    for i in range(300):
        channel.basic_publish("", "letters", f"{i} ".encode() + b"." * 2000, PERSISTENT)
    reader, got = bed.channel("n1"), []

    def take(_, method, __, body):
        got.append(int(body.partition(b" ")[0]))
        reader.basic_ack(method.delivery_tag)
    reader.basic_qos(prefetch_count=100)
    reader.basic_consume("letters", take, arguments={"x-stream-offset": "first"} if arguments else None)
    if not arguments:
        reader.basic_qos(prefetch_count=5, global_qos=True)
    until(lambda: reader.connection.process_data_events(0) or len(got) >= 300, "all of them", last=lambda: len(got))
    eq(got, list(range(300)))


@case(weight=10, oracle=False)
def test_CNS_27_a_slow_client_without_acks_misses_nothing_when_the_leader_moves(bed):
    """The former leader has taken out of the queue what waits on the client's node."""
    confirming, channel = queue_at(bed, "n2", "letters"), bed.channel("n2")
    for i in range(20_000):
        channel.basic_publish("", "letters", b"#%05d#" % i + b"." * 1000, PERSISTENT)
    until(lambda: channel.queue_declare("letters", passive=True).method.message_count == 20_000, "all are there", 60)
    confirming.basic_publish("", "letters", b"behind them", PERSISTENT)  # its confirm covers the log before it
    slow = bed.connect("n1")
    slow.channel()
    link = slow._impl._transport._sock  # Pika would read all the time
    link.setblocking(True)
    link.settimeout(60)
    link.sendall(pika.frame.Method(1, pika.spec.Basic.Consume(queue="letters", consumer_tag="t", no_ack=True)).marshal())
    until(lambda: int(bed.rows("n3", "list_queues", "messages")[0]["messages"]) < 20_000, "some are on their way")
    bed["n2"].stop()
    seen, data = set(), b""
    while len(seen) < 20_000:  # else the socket's timeout ends it
        data += link.recv(1 << 20)
        seen.update(re.findall(rb"#\d{5}#", data))
        data = data[-6:]

@case(table={"direct-reply-to": True, "reply-queue": False})
def test_CLU_19_rpc_across_nodes(bed, direct):
    """The server is on one node, the client on another, the request queue on a third."""
    queue_at(bed, "n3", "rpc")

    def serve():
        channel = bed.channel("n2")
        for method, properties, body in channel.consume("rpc", inactivity_timeout=60):
            if method is None:
                return
            channel.basic_publish("", properties.reply_to, str(int(body) ** 2),
                                  pika.BasicProperties(correlation_id=properties.correlation_id))
            channel.basic_ack(method.delivery_tag)
            if body == b"40":
                return
    server = threading.Thread(target=serve, daemon=True)
    server.start()
    client = bed.channel("n1")
    reply_to = "amq.rabbitmq.reply-to" if direct else client.queue_declare("", exclusive=True).method.queue
    replies = {}
    client.basic_consume(reply_to, lambda _c, _m, p, b: replies.update({p.correlation_id: int(b)}), auto_ack=True)
    for number in range(41):
        client.basic_publish("", "rpc", str(number), pika.BasicProperties(
            reply_to=reply_to, correlation_id=str(number)))
    deadline = time.monotonic() + 60
    while len(replies) < 41 and time.monotonic() < deadline:
        client.connection.process_data_events(0.2)
    eq(replies, {str(number): number ** 2 for number in range(41)})
    server.join(15)


@case()
def test_CLU_19_exchanges_fan_out_to_every_node(bed):
    """One publish reaches queues whose homes are three nodes; each has it once."""
    bed.channel("n1").exchange_declare("news", "fanout")
    for name in ALL:
        queue_at(bed, name, f"q.{name}").queue_bind(f"q.{name}", "news")
    publisher = bed.channel("n2", confirm=True)
    for number in range(50):
        publisher.basic_publish("news", "", str(number), PERSISTENT)
    for name in ALL:
        eq(bed.drain("n1", f"q.{name}"), [str(number) for number in range(50)])


@case()
def test_CLU_19_exclusive_is_exclusive_everywhere(bed):
    """A queue of a connection on n1 is locked for n2; it goes with its connection, seen from n2."""
    owner = bed.channel("n1")
    owner.queue_declare("mine", exclusive=True)
    for attempt in ({"passive": True}, {"exclusive": True}):
        with closes(405, "RESOURCE_LOCKED - cannot obtain exclusive access to locked queue 'mine'"):
            bed.channel("n2").queue_declare("mine", **attempt)
    owner.connection.close()

    def free():
        channel = bed.channel("n2")
        channel.queue_declare("mine", exclusive=True)
        return channel
    until(free, "the name is free on n2")


@case(weight=6, oracle=False, steady=False, conf=SHORT_OUTAGE_WAIT)
def test_CLU_19_queues_of_a_node_that_hangs_are_refused(bed):
    """Its clients may still use them: nobody gets a new one of the same name."""
    bed.channel("n3").queue_declare("passing")
    mine = bed.channel("n3")
    mine.queue_declare("mine", exclusive=True)
    bed["n3"].pause()
    until(lambda: "n3" not in bed.running("n1"), "n3 is known to hang")
    with closes(541, "home node 'rabbit@n3' of queue 'passing' in vhost '/' is down or inaccessible"):
        bed.channel("n1").queue_declare("passing")
    with closes(541, "home node 'rabbit@n3' of queue 'mine' in vhost '/' is down or inaccessible"):
        bed.channel("n1").queue_declare("mine", exclusive=True)
    bed["n3"].resume()


@case(weight=6)
def test_CLU_19_exclusive_queue_of_a_dead_node(bed):
    """Pain 23: the node dies with its client; the name is free elsewhere within seconds, nothing lingers."""
    bed.channel("n3").queue_declare("mine", exclusive=True)
    bed.channel("n3").queue_declare("passing")
    bed["n3"].kill()

    def free():
        for queue, exclusive in (("mine", True), ("passing", False)):
            bed.channel("n2").queue_declare(queue, exclusive=exclusive)
        return True
    until(free, "both names are free on n2")


@case(weight=6)
def test_CLU_19_clients_of_a_dead_node_come_back_at_once(bed):
    """Recovery code declares its queues again right away, once, and gives up a queue that is refused."""
    kinds = {"plain": {}, "auto": {"auto_delete": True}}
    old = bed.channel("n3")
    for queue, kind in kinds.items():
        old.queue_declare(queue, **kind)
    bed["n3"].kill()
    for queue, kind in kinds.items():
        channel = bed.channel("n1")
        channel.queue_declare(queue, **kind)
        channel.basic_publish("", queue, "m")
        until(lambda c=channel, q=queue: c.basic_get(q, auto_ack=True)[2] == b"m", f"{queue} works")


@case(2, weight=6)
def test_ACC_14_limits_hold_for_the_cluster(bed):
    """Of a virtual host and of a user: the connection on n1 counts on n2, until it is closed."""
    bed.ctl("n1", "add_vhost", "small")
    bed.ctl("n1", "set_permissions", "-p", "small", "guest", ".*", ".*", ".*")
    bed.ctl("n1", "set_vhost_limits", "-p", "small", '{"max-connections": 1}')
    first = bed.connect("n1", virtual_host="small")

    def refused():
        try:
            bed.connect("n2", virtual_host="small").close()
        except pika.exceptions.AMQPConnectionError:
            return True
        return False
    until(refused, "n2 counts the connection on n1")
    first.close()
    until(lambda: not refused(), "and that it is closed")


@case(4, names=("n1", "n2", "n3", "n4"), weight=8, oracle=False, conf=SHORT_OUTAGE_WAIT)
def test_CLU_19_a_node_that_waits_for_the_others_is_down(bed):
    """Its process runs, but knows no queues before a majority is back: who asked it waited for ever."""
    bed.channel("n4").queue_declare("passing")
    for name in ("n2", "n3", "n4"):
        bed[name].kill()
    bed.start("n4", wait=False)
    until(lambda: "waiting for the cluster's metadata" in bed["n4"].tail(50000), "it waits")
    for use in (lambda c: c.basic_get("passing"), lambda c: c.basic_consume("passing", print)):
        with closes(541, "home node 'rabbit@n4' of queue 'passing' in vhost '/' is down or inaccessible"):
            use(bed.channel("n1"))
    channel = bed.channel("n1", confirm=True)
    try:
        channel.basic_publish("", "passing", "m")
    except pika.exceptions.NackError:
        return
    check(False, "confirmed, and nothing has it")


@case(weight=8, oracle=False, steady=False)
def test_CLU_19_a_frozen_node_keeps_its_clients_queues(bed):
    """A node that hangs counts as down after seconds; its clients are still connected, and go on when it does."""
    owner = bed.channel("n3")
    owner.queue_declare("mine", exclusive=True)
    owner.queue_declare("passing")
    bed["n3"].pause()
    for name in ("n1", "n2"):
        until(lambda n=name: any("node rabbit@n3 is down" in path.read_text(errors="replace") for path in bed[n].log.glob("*.log")),
              f"{name} gives n3 up")
    # A change that is made behind any deletion of what ends with n3.
    until(lambda: bed.channel("n2").queue_declare("later"), "the others go on")
    bed["n3"].resume()
    until(lambda: bed.running("n1") == set(ALL), "n3 is back")
    for queue in ("mine", "passing"):
        owner.basic_publish("", queue, "still here")
        until(lambda q=queue: owner.basic_get(q, auto_ack=True)[2] == b"still here", f"{queue} works")


@case(weight=6, oracle=False, conf=SHORT_OUTAGE_WAIT)
def test_CLU_19_queue_whose_node_is_down(bed):
    """Its only copy is on a dead node: listed as down, 541 with the node's name; never a false confirm."""
    queue_at(bed, "n3", "away", arguments=ONE_COPY).basic_publish("", "away", "kept", PERSISTENT)
    bed["n3"].kill()
    until(lambda: bed.running("n1") == {"n1", "n2"}, "n3 is seen as down")
    for use in (lambda c: c.queue_declare("away", durable=True, passive=True),
                lambda c: c.queue_declare("away", durable=True, arguments=ONE_COPY),
                lambda c: c.basic_consume("away", print)):
        with bed.connect("n1") as connection:
            use(connection.channel())
    for use in (lambda c: c.basic_get("away"), lambda c: c.queue_purge("away")):
        with closes(541, ITS_NODE_IS_DOWN):
            use(bed.channel("n1"))
    eq(bed.rows("n1", "list_queues", "name", "state"), [{"name": "away", "state": "down"}])
    eq(bed.rows("n1", "list_queues", "name", options=("--online",)), [])
    eq(bed.rows("n2", "list_queues", "name", options=("--offline",)), [{"name": "away"}])
    bed.start("n3")
    until(lambda: bed.drain("n1", "away") == ["kept"], "the message is back")


@case(weight=6, oracle=False)
def test_CLU_19_no_confirm_for_a_queue_that_is_down(bed):
    """RabbitMQ acks such a publish and loses it; ours is nacked, or confirmed once it is really stored."""
    queue_at(bed, "n3", "away", arguments=ONE_COPY)
    bed["n3"].kill()
    until(lambda: bed.running("n1") == {"n1", "n2"}, "n3 is seen as down")
    outcome = []

    def publish():
        try:
            bed.channel("n1", confirm=True).basic_publish("", "away", "is it there?", PERSISTENT)
            outcome.append("ack")
        except pika.exceptions.AMQPError as why:
            outcome.append(type(why).__name__)
    thread = threading.Thread(target=publish, daemon=True)
    thread.start()
    thread.join(5)
    check(outcome != ["ack"], "confirmed while nobody could store it")
    bed.start("n3")
    thread.join(30)
    found = bed.drain("n1", "away", settle=1)
    check(outcome == ["ack"] and found == ["is it there?"] or outcome != ["ack"], outcome, found)


@case(weight=6)
def test_CNS_consumer_of_a_dead_nodes_queue_is_cancelled(bed):
    """basic.cancel from the server, on a connection that lives on."""
    bed.channel("n3").queue_declare("away")  # in its memory
    channel, cancelled = bed.channel("n1"), []
    channel.add_on_cancel_callback(cancelled.append)
    channel.basic_consume("away", print)
    bed["n3"].kill()
    deadline = time.monotonic() + 60
    while not cancelled and time.monotonic() < deadline:
        channel.connection.process_data_events(0.2)
    check(cancelled, "no cancel")
    check(channel.is_open, "the channel is closed")


@case()
def test_CLU_19_lists_cover_the_cluster(bed):
    """list_* from any node: queues, connections, channels, consumers of all; --local only its own."""
    for name in ALL:
        channel = queue_at(bed, name, f"q.{name}")
        channel.basic_consume(f"q.{name}", print)
    for name in ALL:
        eq({row["name"] for row in bed.rows(name, "list_queues", "name")}, {"q.n1", "q.n2", "q.n3"})
        eq([row["name"] for row in bed.rows(name, "list_queues", "name", options=("--local",))], [f"q.{name}"])
        eq(len(bed.rows(name, "list_connections", "pid")), 3, f"connections on {name}")
        eq(len(bed.rows(name, "list_channels", "pid")), 3, f"channels on {name}")
        eq({row["queue_name"] for row in bed.rows(name, "list_consumers", "queue_name")},
           {"q.n1", "q.n2", "q.n3"})
    shows(bed.ctl("n1", "list_connections", "pid").stdout, *(rf"^<rabbit@{name}\." for name in ALL))


@case()
def test_ACC_users_vhosts_and_policies_are_everywhere(bed):
    """Set on one node, in force on the next at once."""
    bed.ctl("n1", "add_vhost", "garden")
    bed.ctl("n2", "add_user", "kevin", "kevin")
    bed.ctl("n3", "set_permissions", "-p", "garden", "kevin", ".*", ".*", ".*")
    bed.ctl("n1", "set_policy", "-p", "garden", "short", ".*", '{"max-length":2}')
    for name in ALL:
        link = bed.connect(name, virtual_host="garden", credentials=pika.PlainCredentials("kevin", "kevin"))
        channel = link.channel()
        channel.confirm_delivery()
        channel.queue_declare(f"beds.{name}", durable=True)
        for number in range(5):
            channel.basic_publish("", f"beds.{name}", str(number))
        until(lambda: channel.queue_declare(f"beds.{name}", passive=True).method.message_count == 2,
              "the policy is in force")
    bed.ctl("n2", "delete_user", "kevin")
    for name in ALL:
        try:
            bed.connect(name, virtual_host="garden", credentials=pika.PlainCredentials("kevin", "kevin"))
            check(False, "a deleted user got in on", name)
        except pika.exceptions.AMQPConnectionError:
            pass


@case(ram=("n3",), weight=5)
def test_CLU_06_clients_of_a_ram_node(bed):
    """Declared through the RAM node, a durable queue is on a disc node: it survives the RAM node."""
    channel = bed.channel("n3", confirm=True)
    channel.queue_declare("kept", durable=True)
    channel.basic_publish("", "kept", "still here", PERSISTENT)
    bed["n3"].kill()
    if bed.oracle:
        bed.start("n3")
    until(lambda: bed.drain("n1", "kept") == ["still here"], "the message")


# -- minorities ------------------------------------------------------------------------------------


@case(weight=20, oracle=False, conf="metadata_store.khepri.default_timeout = 6000\n" + SHORT_OUTAGE_WAIT,
      steady=False)  # 30 s by itself
def test_CLU_15_changes_need_a_majority(bed):
    """Two of three down: a declare fails in time with a text that names who is missing; reads go on."""
    # A queue with three copies would answer only until its leader misses the others.
    queue_at(bed, "n1", "here", arguments=ONE_COPY).basic_publish("", "here", "1", PERSISTENT)
    bed["n2"].kill()
    bed["n3"].kill()
    eq(bed.channel("n1").queue_declare("here", durable=True, passive=True).method.message_count, 1)
    with bed.in_time(12, "the refusal"), closes(541, "n2.*n3|majority|quorum"):
        bed.channel("n1").queue_declare("new", durable=True)
    done = bed.ctl("n1", "-t", "20", "add_user", "kevin", "kevin", code=None, timeout=60)
    check(done.returncode not in (0, 64), "exit code", done.returncode)
    shows(done.stderr, "n2", "n3")
    shows(bed.ctl("n1", "cluster_status").stdout, "rabbit@n1")
    eq(bed.running("n1"), {"n1"})
    bed.start("n2")
    until(lambda: bed.channel("n1").queue_declare("new", durable=True), "declare works again")


@case(weight=10, oracle=False, steady=False)
def test_CLU_15_one_of_three_down_changes_nothing(bed):
    """Pain 5: with one member dead or stopped, declares and lists stay quick."""
    bed["n3"].pause()
    channel = bed.channel("n1")
    until(lambda: bed.running("n1") == {"n1", "n2"}, "n3 is seen as silent")
    for what, call in (("declare", lambda: channel.queue_declare("new", durable=True)),
                       ("cluster_status", lambda: bed.status("n1")),
                       ("list_queues", lambda: bed.rows("n2", "list_queues", "name")),
                       ("add_user", lambda: bed.ctl("n2", "add_user", "kevin", "kevin"))):
        with bed.in_time(3, what):
            call()
    bed["n3"].resume()
    bed.until_running(("n1", "n2", "n3"), {"n1", "n2", "n3"})
    eq([row["name"] for row in bed.rows("n3", "list_queues", "name")], ["new"])
