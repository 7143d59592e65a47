"""A node finds its memory limit, fits its buffers to it, and reports where its memory is."""

import concurrent.futures
import json
import os
import pathlib
import re

import pika
from harness import case, check, closes, eq, shows, until
from test_http import ask, get
from traffic import PERSISTENT

MIB = 1 << 20
SMALL = {"conf": f"total_memory_available_override_value = {256 * MIB}\n", "oracle": False,
         "env": {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_management,rabbitmq_prometheus"}}
WATERMARK = 256 * MIB * 0.4


def report(bed, host="n1"):
    return get(bed, host, f"nodes/{bed[host].node}/memory")


def memory_of(bed, host, field):
    status = pathlib.Path(f"/proc/{bed[host].servers()[0]}/status").read_text()
    return int(re.search(rf"{field}:\s*(\d+)", status)[1]) * 1024


def peak(bed, host="n1"):
    return memory_of(bed, host, "VmHWM")


def alarms_so_far(bed, host):
    return bed.shell(host, "cat /var/log/rabbitmq/*.log").count("resource limit alarm set")


def fill(channel, queue, count, size, properties=PERSISTENT):
    body = os.urandom(size)
    for _ in range(count):
        channel.basic_publish("", queue, body, properties)
    until(lambda: channel.queue_declare(queue, passive=True).method.message_count == count,
          f"{queue} is full")


def empty(channel, queue, count):
    channel.basic_qos(prefetch_count=200)
    for number, (method, _, _) in enumerate(channel.consume(queue), 1):
        channel.basic_ack(method.delivery_tag)
        if number == count:
            break
    channel.cancel()


def parts_add_up(bed, host):
    memory = report(bed, host)["memory"]
    total = memory["total"]["rss"]
    named = sum(size for name, size in memory.items() if isinstance(size, int) and name != "other_system")
    return 0.8 * total <= named <= 1.2 * total


def check_parts_add_up(bed, host="n1"):
    """Memory that is being freed at this moment belongs to no part."""
    until(lambda: parts_add_up(bed, host), f"the parts of {host} add up", last=lambda: report(bed, host))


@case(1, start=False, oracle=False, weight=6)
def test_the_limit_of_a_parent_group_is_followed_while_the_node_runs(bed):
    """Files of the test stand in for those of the kernel."""
    groups = bed["n1"].etc / "groups"
    (groups / "pods/one").mkdir(parents=True)
    (groups / "own").write_text("0::/pods/one\n")
    (groups / "pods/memory.max").write_text(f"{2048 * MIB}\n")
    bed["n1"].spawn("unshare", "-m", "sh", "-ec", "mount --bind /etc/rabbitmq/groups /sys/fs/cgroup; "
                    "mount --bind /etc/rabbitmq/groups/own /proc/$$/cgroup; exec rabbitmq-server")
    bed["n1"].wait_ready()

    def watermark():
        text = bed.ctl("n1", "status", "--formatter", "json").stdout
        return json.loads(text[text.index("{"):])["vm_memory_high_watermark_limit"] // MIB

    eq(watermark(), 819)
    channel = bed.channel("n1", confirm=True)
    channel.basic_publish("", "nowhere", bytes(70 * MIB))
    (groups / "pods/one/memory.max").write_text(f"{512 * MIB}\n")
    until(lambda: watermark() == 204, "the watermark follows the lower limit", last=watermark)
    with closes(406, "67108864"):
        channel.basic_publish("", "nowhere", bytes(70 * MIB))
    (groups / "pods/one/memory.max").write_text("max\n")
    until(lambda: watermark() == 819, "the watermark rises again", last=watermark)


@case(1, weight=2, **SMALL)
def test_a_new_watermark_leaves_the_name_of_the_cluster(bed):
    bed.ctl("n1", "set_cluster_name", "production")
    bed.ctl("n1", "set_vm_memory_high_watermark", "0.5")
    eq(get(bed, "n1", "cluster-name")["name"], "production")


@case(weight=20, **SMALL)
def test_small_nodes_take_backlogs_larger_than_their_watermark_without_an_alarm(bed):
    for host in bed.test.hosts:
        # Three quarters of the peak are mapped code, whose size depends on the build.
        private = memory_of(bed, host, "RssAnon")
        check(private < WATERMARK * 0.2, host, "idles with the private memory", private)
        check(peak(bed, host) < WATERMARK * 0.7, host, "idles at", peak(bed, host))
    channel = bed.channel("n1")
    for queue, properties in (("transient", pika.BasicProperties()), ("persistent", PERSISTENT)):
        channel.queue_declare(queue, durable=True)
        fill(channel, queue, 12_000, 10_000, properties)
    for host in bed.test.hosts:
        check_parts_add_up(bed, host)
    for queue in ("transient", "persistent"):
        empty(bed.channel("n2"), queue, 12_000)
    eq([alarms_so_far(bed, host) for host in bed.test.hosts], [0, 0, 0])


@case(weight=10, **SMALL)
def test_the_largest_message_takes_no_small_node_past_its_limit_and_leaves_no_alarm(bed):
    largest = report(bed)["sizes"]["max_message_size"]
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True)
    body = os.urandom(largest)
    bed.channel("n2", confirm=True).basic_publish("", "q", body, PERSISTENT)
    check(next(bed.channel("n3").consume("q", auto_ack=True))[2] == body, "the body has changed")
    for host in bed.test.hosts:
        check(peak(bed, host) < 256 * MIB * 0.8, host, "peaks at", peak(bed, host))
    until(lambda: not any(node["mem_alarm"] for node in get(bed, "n1", "nodes")), "the alarms end")
    for host in bed.test.hosts:
        check_parts_add_up(bed, host)
    with closes(406, str(largest)):
        channel.basic_publish("", "q", body + b"x")


@case(1, weight=15, **SMALL)
def test_the_parts_of_the_memory_add_up_and_the_largest_client_is_named(bed):
    check_parts_add_up(bed)
    queues = [{"name": f"q{n}", "vhost": "/", "durable": True} for n in range(2000)]
    bindings = [{"source": "amq.direct", "vhost": "/", "destination": f"q{n % 2000}",
                 "destination_type": "queue", "routing_key": str(n)} for n in range(6000)]
    ask(bed, "n1", "POST", "definitions", {"queues": queues, "bindings": bindings}, code=204)
    bed.channel("n1")
    large = bed.channel("n1", client_properties={"connection_name": "importer"})
    large.tx_select()
    for _ in range(100):
        large.basic_publish("", "q0", bytes(50_000))
    large.queue_declare("q0", passive=True)
    check_parts_add_up(bed)

    first = report(bed)["largest_clients"][0]
    check(first["user_provided_name"] == "importer" and first["memory"] >= 5_000_000, first)
    for command in ("status", "memory_breakdown"):
        shows(bed.ctl("n1", command, tool="rabbitmq-diagnostics").text, "transactions: ", r"\(importer\)")
    used = re.search(r'warren_memory_used_bytes\{use="transactions"\} (\S+)', bed.metrics("n1"))
    check(float(used[1]) >= 5_000_000, used)


@case(2, weight=20, steady=False, **SMALL)
def test_many_long_listings_at_once_wait_or_are_refused_in_words(bed):
    queues = [{"name": f"q{n}", "vhost": "/", "durable": False} for n in range(3000)]
    ask(bed, "n2", "POST", "definitions", {"queues": queues}, code=204)
    with concurrent.futures.ThreadPoolExecutor(60) as pool:
        answers = list(pool.map(lambda host: ask(bed, host, "GET", "queues", code=None), ("n1", "n2") * 60))
    for answer in answers:
        if answer.status == 200:
            eq(len(answer.json), len(queues))
        else:
            eq(answer.status, 503)
            shows(answer.text, "try again")
    check(any(answer.status == 200 for answer in answers), "no listing was answered")
    for host in bed.test.hosts:
        check(peak(bed, host) < 256 * MIB * 0.6, host, "peaks at", peak(bed, host))
        eq(len(get(bed, host, "queues")), len(queues))


@case(1, weight=4, **SMALL)
def test_definitions_that_do_not_fit_into_the_memory_are_refused_in_words(bed):
    shows(ask(bed, "n1", "POST", "definitions", {"queues": [0] * 3_000_000}, code=400).text, "no memory")
    check(peak(bed) < 256 * MIB * 0.8, "the node peaks at", peak(bed))


@case(1, weight=3, **SMALL)
def test_the_parts_add_up_while_many_queues_share_a_body(bed):
    channel = bed.channel("n1", confirm=True)
    for _ in range(200):
        channel.queue_bind(channel.queue_declare("", exclusive=True).method.queue, "amq.fanout")
    channel.basic_publish("amq.fanout", "", bytes(4 * MIB))
    memory = report(bed)["memory"]
    check(memory["queue_procs"] < memory["total"]["rss"], memory)
