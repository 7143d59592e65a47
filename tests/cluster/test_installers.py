"""The settings that OpenStack's installers write, and a volume that grows under a running node."""

import ssl
import urllib.request

import pika

from harness import case, eq, shows, until
from test_http import get
from test_standing import PLUGINS
from test_warnings import configure, issue, make_authority

RELAXED = "quorum_queue.property_equivalence.relaxed_checks_on_redeclaration = true\n"
MIB = 2**20


def refusal(bed, name, queue, arguments, **properties):
    try:
        bed.channel(name).queue_declare(queue, arguments=arguments, **properties)
    except pika.exceptions.ChannelClosedByBroker as error:
        return error.reply_text
    return ""


@case(2, joined=False, start=False, oracle=False, weight=2)
def test_relaxed_checks_let_a_client_declare_a_quorum_queue_as_classic(bed):
    configure(bed["n1"], RELAXED)
    bed.start("n1", "n2")
    limit = {"x-max-length": 5}
    classic, quorum = ({**limit, "x-queue-type": kind} for kind in ("classic", "quorum"))
    for name in ("n1", "n2"):
        eq(refusal(bed, name, "jobs", quorum, durable=True), "")
    shows(refusal(bed, "n2", "jobs", classic, durable=True), "inequivalent arg 'x-queue-type'")
    eq(refusal(bed, "n1", "jobs", classic, durable=True), "")
    eq(refusal(bed, "n1", "jobs", {**limit, "x-overflow": "reject-publish"}, auto_delete=True), "")
    eq(bed.rows("n1", "list_queues", "type"), [{"type": "quorum"}])
    shows(refusal(bed, "n1", "jobs", {}), "inequivalent arg 'x-max-length'")
    shows(refusal(bed, "n1", "jobs", classic, exclusive=True), "RESOURCE_LOCKED")
    eq(refusal(bed, "n1", "old", classic, durable=True), "")
    shows(refusal(bed, "n1", "old", quorum, durable=True), "inequivalent arg 'x-queue-type'")


@case(1, joined=False, start=False, oracle=False, weight=2,
      env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_prometheus,rabbitmq_web_stomp"})
def test_the_ports_of_plugins_use_the_certificate_of_the_node(bed):
    host = bed["n1"]
    make_authority(host)
    issue(host, "-days 7")
    configure(host, "ssl_options.certfile = /etc/rabbitmq/host.pem\n"
                    "ssl_options.keyfile = /etc/rabbitmq/host.key\nweb_stomp.ssl.port = 15673\n"
                    "prometheus.ssl.port = 15691\nprometheus.tcp.port = 15692\n")
    bed.start("n1")
    shows(bed.metrics("n1"), "rabbitmq_identity_info")
    trust = ssl.create_default_context(cafile=host.etc / "ca.pem")
    trust.check_hostname = False
    with host.network():
        eq(urllib.request.urlopen("https://127.0.0.1:15691/metrics", timeout=30, context=trust).status, 200)
    until(lambda: shows(bed.ctl("n1", "certificates", tool="rabbitmq-diagnostics").text, "15691", "15673"),
          "both ports are listed with their certificates")


@case(1, joined=False, start=False, oracle=False, weight=2)
def test_the_journal_gets_the_log_with_priorities(bed):
    configure(bed["n1"], "log.journald = true\nlog.file = false\nhipe_compile = true\n")
    journal = bed.shell("n1", "cd /var/lib/rabbitmq; : >journal; unset RABBITMQ_LOGS; "
                              "JOURNAL_STREAM=$(stat -c %d:%i journal) rabbitmq-server >>journal & "
                              "rabbitmqctl wait --pid $! --timeout 50 && rabbitmqctl stop; wait; cat journal")
    shows(journal, "^<4>.*hipe_compile", r"^<6>.*\[info\]")


@case(1, joined=False, start=False, oracle=False, env=PLUGINS, weight=3)
def test_the_default_free_space_limit_follows_a_volume_that_grows(bed):
    def limit():
        return get(bed, "n1", "nodes/rabbit@n1")["disk_free_limit"]

    volume = "/var/lib/rabbitmq/mnesia"
    bed.shell("n1", f"mkdir -p {volume} && mount -t tmpfs -o size=1g none {volume}")
    bed.start("n1")
    until(lambda: limit() == 256 * MIB, "the limit is a quarter of the volume", last=limit)
    bed.shell("n1", f"mount -o remount,size=2g {volume}")
    until(lambda: limit() == 512 * MIB, "the limit has grown too", last=limit)
