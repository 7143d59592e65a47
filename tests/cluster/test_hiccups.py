"""A node that is silent for a few seconds costs its connected clients nothing.

The tests sleep where the length of a fault is the subject.
"""

import contextlib
import json
import time

from harness import case, check, closes, eq, limping, until
from test_amqp10_failover import amqp10
from test_copies import ALL, QUORUM, leader
from test_mqtt_failover import PUBLISH, Device
from test_stomp_failover import stomp
from timers import SHORT_OUTAGE_WAIT
from traffic import PERSISTENT, Consumer

PLUGINS = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt,rabbitmq_stomp"}
SILENCE_S = 5  # A node counts as down after 3 s, and the grace is 15 s.
ENDLESS_GRACE = "warren.consumer_grace = 600000\nnet_ticktime = 600\n"
JOBS = [f"job {number}" for number in range(5)]


class Subscriber:
    """A consumer that acknowledges only when the test says so. By default, it has its own connection."""

    def __init__(self, bed, node, queue, prefetch=len(JOBS), channel=None, **options):
        self.name, self.channel = f"the consumer of {queue} on {node}", channel or bed.channel(node)
        self.deliveries, self.cancels = [], []
        self.channel.add_on_cancel_callback(self.cancels.append)
        self.channel.basic_qos(prefetch_count=prefetch)
        self.channel.basic_consume(
            queue, lambda _, method, __, body: self.deliveries.append((method, body.decode())), **options)

    def bodies(self):
        self.channel.connection.process_data_events(0)
        return [body for _, body in self.deliveries]

    def expect(self, bodies, order=list):
        """The consumer has received exactly these bodies. With `sorted`, their order does not count."""
        until(lambda: len(self.bodies()) >= len(bodies) or self.cancels,
              f"{self.name} gets {len(bodies)} messages", last=self.bodies)
        check(not self.cancels, self.name, "was cancelled")
        eq(order(self.bodies()), order(bodies), self.name)

    def acknowledge_all(self):
        self.channel.basic_ack(self.deliveries[-1][0].delivery_tag, multiple=True)


def publish(channel, queue, bodies):
    for body in bodies:
        channel.basic_publish("", queue, body, PERSISTENT, mandatory=True)


def busy_worker(bed, node, queue, **options):
    """Returns a worker that holds all of JOBS, and has no room for more."""
    worker = Subscriber(bed, node, queue, **options)
    publish(bed.channel(node, confirm=True), queue, JOBS)
    worker.expect(JOBS)
    return worker


def await_empty_queues(bed, node):
    def filled():
        return [row for row in bed.rows(node, "list_queues", "name", "messages") if row["messages"] != 0]
    until(lambda: not filled(), "all acknowledgements have counted", last=filled)


@contextlib.contextmanager
def stalled(bed, node):
    bed[node].pause()
    yield
    bed[node].resume()


@contextlib.contextmanager
def cut_off(bed, node, *peers):
    bed.cut(node, *peers)
    yield
    bed.heal()


SILENCES = {"stalls": stalled, "is_cut_off": cut_off}


def check_auto_ack_consumers(bed, fault, fault_s, order):
    """Consumers on n1 get each message of queues that n3 leads once."""
    owner = bed.channel("n3")
    for queue in ("quorum", "classic", "amqp10", "stomp"):
        owner.queue_declare(queue, durable=True, arguments=None if queue == "classic" else QUORUM)
        owner.queue_bind(queue, "amq.topic", "events")
    Device(bed, "n3", "reader").subscribe("events", 0).close()  # n3 leads the session's queue, too.
    bed.await_copies("n3")
    subscribers = [Subscriber(bed, "n1", queue, auto_ack=True) for queue in ("quorum", "classic")]
    by_amqp10, by_stomp, device = amqp10(bed, "n1"), stomp(bed, "n1"), Device(bed, "n1", "reader")
    link = by_amqp10.receiver("/queues/amqp10", 10_000, snd_settle_mode=1)
    by_stomp.call("SUBSCRIBE", {"destination": "/amq/queue/stomp", "id": "s", "ack": "auto"})
    publisher, sent = bed.channel("n2", confirm=True), []

    def publish_for(seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            sent.append(str(len(sent)))
            publisher.basic_publish("amq.topic", "events", sent[-1], PERSISTENT)
            time.sleep(0.02)
    publish_for(0.3)
    with fault:
        publish_for(fault_s)
    publish_for(0.5)

    for subscriber in subscribers:
        subscriber.expect(sent, order)
    eq(order(by_amqp10.receive(link).data.decode() for _ in sent), order(sent), "AMQP 1.0")
    eq(order(by_stomp.expect("MESSAGE").body.decode() for _ in sent), order(sent), "STOMP")
    eq(order(device.expect(PUBLISH).partition(b"events")[2].decode() for _ in sent), order(sent), "MQTT")
    await_empty_queues(bed, "n2")


@case(oracle=False, weight=10, env=PLUGINS, steady=False)
def test_auto_ack_consumers_of_each_protocol_miss_nothing_over_a_cut_link(bed):
    check_auto_ack_consumers(bed, cut_off(bed, "n1", "n3"), 3, order=list)


@case(oracle=False, weight=10, conf=ENDLESS_GRACE, env=PLUGINS, table=SILENCES, steady=False)
def test_auto_ack_consumers_of_each_protocol_get_each_message_once_when_their_node(bed, silence):
    """The order is not promised, because a new leader would withhold some messages."""
    check_auto_ack_consumers(bed, silence(bed, "n1"), SILENCE_S, order=sorted)


@case(oracle=False, weight=4)
def test_auto_ack_messages_that_a_crashed_node_had_not_passed_on_reach_the_next_consumer(bed):
    """The timers are steady, so that the leader still sends to the paused node."""
    publisher, later = bed.channel("n1", confirm=True), [f"later {job}" for job in JOBS]
    queues = {"classic": None, "quorum": QUORUM}
    for queue, arguments in queues.items():
        publisher.queue_declare(queue, durable=True, arguments=arguments)
        busy_worker(bed, "n3", queue, auto_ack=True)
    bed.await_copies("n3")
    await_empty_queues(bed, "n1")
    bed["n3"].pause()
    for queue in queues:
        publish(publisher, queue, later)
    bed["n3"].kill()
    for queue in queues:
        Subscriber(bed, "n2", queue, auto_ack=True).expect(later, order=sorted)
    await_empty_queues(bed, "n2")


@case(oracle=False, weight=10, conf="warren.consumer_grace = 1000\n", steady=False)
def test_an_auto_ack_consumer_misses_nothing_in_a_cut_beyond_the_grace(bed):
    publisher = bed.channel("n1", confirm=True)
    publisher.queue_declare("q", durable=True, arguments=QUORUM)
    bed.await_copies("n1")
    subscriber = Subscriber(bed, "n3", "q", auto_ack=True)
    with cut_off(bed, "n3"):
        publish(publisher, "q", JOBS)
        time.sleep(SILENCE_S)
    until(lambda: set(subscriber.bodies()) == set(JOBS), "all messages arrive", last=subscriber.bodies)
    await_empty_queues(bed, "n1")


@case(oracle=False, weight=12, table=SILENCES, steady=False, conf=SHORT_OUTAGE_WAIT)
def test_consumers_keep_their_jobs_places_and_queues_while_their_node(bed, silence):
    """The workers are on n3, which leads one queue of each kind. n1 leads the others."""
    kinds = {"quorum": {"durable": True, "arguments": QUORUM},
             "classic": {"durable": True},
             "single": {"durable": True, "arguments": {**QUORUM, "x-single-active-consumer": True}},
             "exclusive": {"durable": True},
             "auto-delete": {"durable": True, "auto_delete": True},
             "temporary": {"auto_delete": True},
             "plain": {}}

    def queues_of(*wanted):
        return [f"{kind}.{home}" for kind in wanted for home in ("n1", "n3")]
    for queue in queues_of(*kinds):
        kind, home = queue.split(".")
        bed.channel(home).queue_declare(queue, **kinds[kind])
    bed.await_copies("n3")
    workers = {queue: busy_worker(bed, "n3", queue, exclusive=queue in queues_of("exclusive"))
               for queue in queues_of(*kinds)}
    shared = [*queues_of("quorum", "classic"), "plain.n1"]
    others = {queue: Subscriber(bed, "n2", queue) for queue in (*shared, *queues_of("single"), "plain.n3")}
    publisher = bed.channel("n2", confirm=True)

    with silence(bed, "n3"):
        time.sleep(SILENCE_S)
        for queue in (*shared, *queues_of("single")):
            publish(publisher, queue, ["meanwhile"])
        for queue in shared:
            others[queue].expect(["meanwhile"])
            others[queue].acknowledge_all()
        for queue in queues_of("exclusive"):
            with closes(541, "in exclusive use through a node that does not answer"):
                Subscriber(bed, "n2", queue)
    bed.until_running(ALL, ALL)

    until(lambda: not publish(publisher, "plain.n3", ["back"]), "n2 reaches the queue on n3 again")
    others["plain.n3"].expect(["back"])
    others["plain.n3"].acknowledge_all()
    for queue in (*shared, "plain.n3"):
        others.pop(queue).channel.close()
    for queue, worker in workers.items():
        worker.acknowledge_all()
        publish(publisher, queue, ["later"])
        worker.expect([*JOBS, *(["meanwhile"] if queue in queues_of("single") else []), "later"])
        worker.acknowledge_all()
    await_empty_queues(bed, "n2")
    for waiting in others.values():
        waiting.expect([])


@case(oracle=False, weight=10, conf=f"net_ticktime = {SILENCE_S}\n", table=SILENCES, steady=False)
def test_non_durable_queues_end_after_net_ticktime_when_their_node(bed, silence):
    """Their consumers are told, and no old message appears in a new queue of the same name."""
    queues, workers = {"plain": {}, "exclusive": {"exclusive": True}}, []
    for queue, flags in queues.items():
        owner = bed.channel("n3")
        owner.queue_declare(queue, **flags)
        workers.append(busy_worker(bed, "n3", queue, channel=owner))
    successor = bed.channel("n2", confirm=True)
    with silence(bed, "n3"):
        bed.until_running(["n2"], ["n1", "n2"])
        until(lambda: bed.rows("n2", "list_queues", "name") == [], "the queues are deleted")
        for queue, flags in queues.items():
            successor.queue_declare(queue, **flags)
    for worker in workers:
        until(lambda: worker.bodies() and worker.cancels, f"{worker.name} is cancelled")
        eq(worker.bodies(), JOBS, worker.name)
        worker.channel.close()
    for queue in queues:
        publish(successor, queue, ["new"])
        eq([successor.basic_get(queue)[2] for _ in range(2)], [b"new", None], queue)


def workers_on_n3_and_n2(bed, name):
    """Returns a busy worker on n3 and an idle one on n2, for a queue that n1 leads and one that n3 leads."""
    for home in ("n1", "n3"):
        bed.channel(home).queue_declare(f"{name}.{home}", durable=True, arguments=QUORUM)
    bed.await_copies("n3")
    return [(busy_worker(bed, "n3", queue), Subscriber(bed, "n2", queue))
            for queue in (f"{name}.n1", f"{name}.n3")]


def expect_moved_jobs(pairs):
    for _, idle in pairs:
        until(lambda: len(idle.bodies()) >= len(JOBS), f"{idle.name} gets the jobs", last=idle.bodies)
        eq(sorted((body, method.redelivered) for method, body in idle.deliveries),
           [(job, True) for job in JOBS], idle.name)
        idle.acknowledge_all()


@case(oracle=False, weight=10, conf=ENDLESS_GRACE, steady=False)
def test_a_policy_or_the_end_of_the_process_frees_jobs_before_the_grace(bed):
    bed.ctl("n1", "set_policy", "urgent", "^urgent", json.dumps({"consumer-disconnected-timeout": 1000}))
    urgent, usual = workers_on_n3_and_n2(bed, "urgent"), workers_on_n3_and_n2(bed, "usual")
    bed["n3"].pause()
    expect_moved_jobs(urgent)
    time.sleep(2)
    for _, idle in usual:
        idle.expect([])
    bed["n3"].kill()
    expect_moved_jobs(usual)
    await_empty_queues(bed, "n2")


@case(oracle=False, weight=20, conf="net_ticktime = 600\n", steady=False)
def test_jobs_move_after_the_grace_and_their_worker_goes_on_when_its_node_returns(bed):
    pairs = workers_on_n3_and_n2(bed, "work")
    with stalled(bed, "n3"):
        expect_moved_jobs(pairs)
    publisher = bed.channel("n2", confirm=True)
    for (late, idle), queue in zip(pairs, ("work.n1", "work.n3")):
        idle.channel.close()
        late.acknowledge_all()
        publish(publisher, queue, ["later"])
        late.expect([*JOBS, "later"])
        late.acknowledge_all()
    await_empty_queues(bed, "n2")


@case(oracle=False, weight=6, conf=ENDLESS_GRACE, env=PLUGINS, steady=False)
def test_a_device_that_leaves_a_silent_node_does_not_wait_for_the_grace(bed):
    """Each session is named after the node that leads its queue."""
    sessions, publisher = ("n1", "n3"), Device(bed, "n2", "publisher", clean=True)
    for session in sessions:
        Device(bed, session, session).subscribe("orders", 1).close()
    bed.await_copies("n3")
    devices = [Device(bed, "n3", session) for session in sessions]
    publisher.publish("orders", "held")
    eq([device.message()[1] for device in devices], ["held"] * 2)
    bed["n3"].pause()
    devices = [Device(bed, "n2", session) for session in sessions]
    publisher.publish("orders", "later")
    eq([[device.take(), device.take()] for device in devices], [["held", "later"]] * 2)


@case(oracle=False, weight=10)
def test_a_planned_move_marks_no_message_on_a_full_link(bed):
    """The timers are steady, because a failover that a busy machine causes would mark messages."""
    count, channel = 3000, bed.channel("n3")
    channel.queue_declare("q", durable=True, arguments=QUORUM)
    channel.tx_select()
    publish(channel, "q", (str(number).ljust(1000) for number in range(count)))
    channel.tx_commit()
    bed.await_complete(*ALL)
    eq(leader(bed, "n3"), "n3")
    with limping.starved(bed["n1"], kbit=8000):
        consumer = Consumer(bed, "n1", "q", prefetch=500)
        until(lambda: len(consumer.got) > 200, "the first messages")
        bed.ctl("n3", "drain", tool="rabbitmq-upgrade")
        until(lambda: len(consumer.got) >= count, "all messages", last=lambda: len(consumer.got))
    check([int(body) for body in consumer.got] == list(range(count)), "a message is doubled or out of order")
    eq(len(consumer.redelivered), 0, "the number of marked messages")
