"""The wall clock of a running node jumps by hours, in both directions."""

import email.utils
import random
import socket
import time
import urllib.request

import test_stream_protocol_state as stream
from harness import PATIENCE_S, case, eq, until
from protocol_load import start_writers
from soak import visits
from test_charts import RANGE, samples
from test_faults import ALL
from test_http import get
from test_mqtt_failover import Device
from timers import LATE_BALANCING
from traffic import PERSISTENT
from wall_clock import shift_clock

HOURS = 5 * 3600
JUMPS = (HOURS, 0, -HOURS, 0)
NODES = {"start": False, "oracle": False, "weight": 12,
         "conf": "collect_statistics_interval = 1000\n" + LATE_BALANCING}


def start_cluster(bed, **shifts):
    for host in bed:
        clock = shift_clock(bed, host.name, shifts.get(host.name, 0))
        host.start(env={"RABBITMQ_ENABLED_PLUGINS": visits.PLUGINS, **clock})
        bed.ctl(host.name, "await_startup")
    for name in ALL[1:]:
        bed.join(name, "n1")
    bed.await_votes(*ALL)


def jump(bed, name, seconds):
    """Returns when the node itself tells the new time."""
    def told():
        with bed[name].network(), urllib.request.urlopen("http://127.0.0.1:15672/", None, PATIENCE_S) as page:
            return email.utils.parsedate_to_datetime(page.headers["date"]).timestamp()
    shift_clock(bed, name, seconds)
    until(lambda: abs(told() - time.time() - seconds) < PATIENCE_S, f"the clock of {name} has jumped")


def lead(bed, name, queue):
    until(lambda: bed.ctl(name, "transfer_leadership", queue, bed[name].node, tool="rabbitmq-queues"),
          f"{name} leads {queue}")


@case(**NODES, table={"on the founder": "n1", "on another node": "n2"}, long={"on another node"})
def test_clock_jumps_close_no_connection_and_lose_no_message(bed, name):
    start_cluster(bed)
    writers, with_heartbeats = start_writers(bed), bed.channel("n1", heartbeat=600)
    for seconds in JUMPS:
        jump(bed, name, seconds)
        for writer in writers:
            writer.await_more()
    with_heartbeats.queue_declare("", exclusive=True)
    for writer in writers:
        writer.finish()
        eq(writer.failures, [], writer.name)
    for writer in writers:
        writer.verify("n3")


@case(**NODES, long=True)
def test_new_clients_of_all_protocols_work_between_clock_jumps(bed):
    start_cluster(bed)
    visits.declare_lasting_queues(bed)
    for step, seconds in enumerate(JUMPS):
        jump(bed, "n1", seconds)
        for kind in visits.KINDS:
            name = f"{kind.__name__}-{step}"
            with visits.Visit(bed, name, random.Random(name)) as visit:
                kind(visit)


@case(**NODES)
def test_the_later_connection_takes_a_client_id_across_clock_jumps(bed):
    start_cluster(bed)
    earlier = Device(bed, "n2", "device").subscribe("news", 1)
    for seconds in JUMPS:
        jump(bed, "n1", seconds)
        for name in ("n1", "n2"):
            later = Device(bed, name, "device")
            eq((later.present, earlier.input.read(1)), (1, b""), f"on {name}, at a shift of {seconds} s")
            earlier = later


@case(**NODES)
def test_stream_publishers_and_groups_go_on_across_clock_jumps(bed):
    """Fences and the notices of a group carry the time of the leader's clock."""
    start_cluster(bed)
    group = {"single-active-consumer": "true", "name": "group"}
    first = stream.Client(bed, "n1").create().declare_publisher()
    first.publish([0])
    first.store_offset(0)
    bed.await_copies("n1")
    active = stream.Client(bed, "n3").subscribe(group)
    active.become_active()
    for number, seconds in enumerate(JUMPS, 1):
        jump(bed, "n1", seconds)
        eq(first.tracking(), (number - 1, 0))
        first.publish([number])
        waiting = stream.Client(bed, "n3").subscribe(group)
        lead(bed, "n2", "events")
        active.close()
        waiting.become_active()
        waiting.reads(0, number + 1)
        active = waiting
        lead(bed, "n1", "events")


@case(**NODES)
def test_charts_go_on_when_the_clock_jumps_back_behind_a_failover(bed):
    start_cluster(bed)
    channel = bed.channel("n2", confirm=True)
    channel.queue_declare("q", durable=True)
    bed.await_copies("n2")
    lead(bed, "n1", "q")
    channel.basic_publish("", "q", "counted", PERSISTENT)
    jump(bed, "n1", -HOURS)
    until(lambda: 1 in samples(get(bed, "n1", "overview" + RANGE)["queue_totals"]).values(), "a sample")


@case(**NODES)
def test_an_old_fence_closes_no_publisher_after_the_clock_jumps_back(bed):
    start_cluster(bed)
    first = stream.Client(bed, "n1").create().declare_publisher()
    first.publish([0])
    jump(bed, "n1", HOURS)
    first.store_offset(0)  # This also asks for the last publishing id, which sets the fence.
    jump(bed, "n1", 0)
    time.sleep(3)  # The age of the fence is the subject.
    later = stream.Client(bed, "n2").declare_publisher()
    for number in range(1, 16):
        later.publish([number])
    later.subscribe().reads(0, 16)


@case(**NODES, table={"it jumps ahead on the founder": ("n1", 0, HOURS),
                      "it jumps back on the device's node": ("n2", 0, -HOURS),
                      "the founder starts ahead": ("n1", HOURS, HOURS),
                      "the device's node starts behind": ("n2", -HOURS, -HOURS)})
def test_an_offline_mqtt_session_keeps_its_messages_when_a_clock_is_wrong(bed, shifts):
    def connect(name):
        with bed[name].network():
            device = visits.mqtt_wire.Client(socket.create_connection(("127.0.0.1", 1883)))
        bed.on_end(device.shut)
        device.connect("device", clean=False, props={"session_expiry": 3600})
        return device
    wrong, at_start, later = shifts
    start_cluster(bed, **{wrong: at_start})
    device = connect("n2")
    device.subscribe({"orders": 1})
    jump(bed, wrong, later)
    device.disconnect()
    Device(bed, "n3", "sender", clean=True).publish("orders", "kept")
    time.sleep(3)  # The leader of the metadata looks for expired sessions meanwhile.
    device = connect("n1")
    eq(device.connack.present, True, "the session is present")
    eq(device.message().payload, b"kept")
