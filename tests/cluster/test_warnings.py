"""A coming failure is named in the log, by the doctor, among the problems and in a metric."""

import json
import socket
import subprocess
import time

from harness import case, check, eq, shows, until
from test_encryption import PAIR, pass_message
from test_http import get
from test_previous_release import previous_programs
from test_standing import PLUGINS
from test_tls import CONF
from wall_clock import shift_clock

READY = "health/checks/ready-to-serve-clients"


def reasons(bed, name, kind):
    return "\n".join(one["reason"] for row in get(bed, name, "problems") if row["kind"] == kind
                     for one in row["examples"])


def await_warning(bed, name, kind, pattern):
    until(lambda: shows(reasons(bed, name, kind), pattern), f"{name} reports {kind}", timeout=90, pause=0.5)
    bed.await_log(name, pattern)
    shows(bed.ctl(name, "cluster_doctor", code=None).text, f"^warning +{kind} .*{pattern}")
    shows(bed.metrics(name), f'warren_node_warnings{{kind="{kind}"}} [1-9]')


def await_end(bed, name, kind):
    until(lambda: f'warren_node_warnings{{kind="{kind}"}} 0' in bed.metrics(name), f"{kind} ends",
          timeout=90, pause=0.5)


def openssl(host, line):
    subprocess.run(["openssl", *line.split()], cwd=host.etc, check=True, capture_output=True)


def make_authority(host):
    key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    openssl(host, f"req -x509 {key} -days 900 -subj /CN=ca -keyout ca.key -out ca.pem")
    openssl(host, f"req {key} -subj /CN=member -keyout host.key -out host.csr")
    (host.etc / "host.key").chmod(0o644)
    (host.etc / "ca.conf").write_text("[ca]\ndefault_ca=ca\ndatabase=issued\nnew_certs_dir=.\n"
                                      "rand_serial=yes\ndefault_md=sha256\npolicy=names\n"
                                      "[names]\ncommonName=supplied\n")


def issue(host, validity):
    (host.etc / "issued").write_text("")
    openssl(host, "ca -batch -notext -config ca.conf -cert ca.pem -keyfile ca.key -in host.csr "
                  f"-out next.pem {validity}")
    (host.etc / "next.pem").replace(host.etc / "host.pem")


def configure(host, lines):
    with open(host.etc / "rabbitmq.conf", "a") as file:
        file.write(lines)


def certify_pair(bed, *days):
    make_authority(bed["n1"])
    for file in ("ca.pem", "ca.key", "ca.conf", "host.key", "host.csr"):
        (bed["n2"].etc / file).write_bytes((bed["n1"].etc / file).read_bytes())
    for name, valid in zip(PAIR, days):
        issue(bed[name], f"-startdate 20200101000000Z -days {valid}")
        (bed[name].etc / "rabbitmq-env.conf").write_text(CONF)


def await_unreachable_peers(bed, count):
    until(lambda: all(f"\nrabbitmq_unreachable_cluster_peers_count {count}" in bed.metrics(name)
                      for name in PAIR), f"each node misses {count} peers", timeout=90, pause=0.3)


@case(2, joined=False, start=False, oracle=False, env=PLUGINS, conf="net_ticktime = 5\n", weight=20)
def test_nodes_link_again_when_their_expired_certificates_are_renewed(bed):
    certify_pair(bed, 40, 40)
    for host in bed:
        host.start(env={**PLUGINS, **shift_clock(bed, host.name, 0), "CLOCK_SHIFTS_TLS": "1"})
        bed.ctl(host.name, "await_startup")
    bed.join("n2", "n1")
    bed.await_votes(*PAIR)
    bed.cut("n1", "n2")
    for name in PAIR:
        shift_clock(bed, name, 41 * 86400)
    await_unreachable_peers(bed, 1)
    bed.heal()
    for name in PAIR:
        bed.await_log(name, f"CN=member from .* on rabbit@{name} expired at")
        shows(bed.metrics(name), 'warren_node_warnings{kind="certificate_expired"} 1')
        bed.ctl(name, "status", code=69)  # The tool presents the same certificate, and is refused too.
    await_unreachable_peers(bed, 1)
    for host in bed:
        issue(host, "-days 90")
    await_unreachable_peers(bed, 0)
    for name in PAIR:
        await_end(bed, name, "certificate_expired")
    bed.until_running(PAIR, set(PAIR))
    pass_message(bed)


@case(2, joined=False, start=False, oracle=False, env=PLUGINS, weight=15)
def test_all_members_name_an_expiring_inter_node_certificate(bed):
    certify_pair(bed, 29, 31)
    bed.start(*PAIR)
    await_warning(bed, "n1", "certificate_expiring", "CN=member from .*host.pem on rabbit@n1 expires at")
    bed.join("n2", "n1")
    told = until(lambda: reasons(bed, "n2", "certificate_expiring"), "n2 knows it", timeout=90, pause=0.5)
    eq(told, reasons(bed, "n1", "certificate_expiring"))
    check("rabbit@n2" not in told, told)
    issue(bed["n1"], "-days 7")  # It expires even sooner, but it is new.
    await_end(bed, "n1", "certificate_expiring")
    pass_message(bed)


@case(1, joined=False, start=False, oracle=False, env=PLUGINS, weight=20)
def test_the_expired_certificate_of_a_port_is_renewed_without_a_restart(bed):
    host = bed["n1"]
    make_authority(host)
    issue(host, "-startdate 20200101000000Z -enddate 20210101000000Z")
    configure(host, "listeners.ssl.1 = 5671\nssl_options.certfile = /etc/rabbitmq/host.pem\n"
                    "ssl_options.keyfile = /etc/rabbitmq/host.key\n")
    bed.start(host.name)
    await_warning(bed, "n1", "certificate_expired", "expired at 2021-01-01 00:00:00 UTC")
    issue(host, "-days 90")
    await_end(bed, "n1", "certificate_expired")
    bed.shell("n1", "openssl s_client -connect 127.0.0.1:5671 -CAfile /etc/rabbitmq/ca.pem "
                    "-verify_return_error </dev/null >/dev/null")


@case(1, oracle=False, weight=5, env={name: f"{value},rabbitmq_shovel" for name, value in PLUGINS.items()})
def test_the_certificate_of_a_shovel_is_named_while_its_handshakes_fail(bed):
    make_authority(bed["n1"])
    issue(bed["n1"], "-startdate 20200101000000Z -enddate 20210101000000Z")
    uri = "amqps://127.0.0.1:5672?certfile=/etc/rabbitmq/host.pem&keyfile=/etc/rabbitmq/host.key"
    bed.ctl("n1", "set_parameter", "shovel", "s",
            json.dumps({"src-uri": uri, "src-queue": "a", "dest-uri": "amqp://", "dest-queue": "b"}))
    await_warning(bed, "n1", "certificate_expired", "host.pem on rabbit@n1 expired at")


@case(2, stage="upgrade", joined=False, start=False, oracle=False, env=PLUGINS, weight=6)
def test_the_settings_of_the_previous_release_are_compared(bed):
    bed["n1"].bin = previous_programs()
    configure(bed["n1"], "warren.confirm_after = all-disc\n")
    bed.start(*PAIR)
    bed.join("n2", "n1")
    await_warning(bed, "n2", "setting_differs", "but 'all-disc' on rabbit@n1")
    shows(bed.metrics("n2"), 'warren_node_warnings{kind="setting_differs"} 1$')


@case(2, joined=False, start=False, oracle=False, env=PLUGINS, weight=6)
def test_differing_settings_are_named_without_their_passwords(bed):
    lines = "warren.confirm_after = all-disc\ndefault_users.monitor.password = sesame\n"
    configure(bed["n1"], lines + "warren.replicas = 3\n")
    for host in bed:
        bed.start(host.name)
    bed.join("n2", "n1")
    await_warning(bed, "n2", "setting_differs",
                  "confirm_after is 'majority-disc' on rabbit@n2, but 'all-disc' on rabbit@n1")
    await_warning(bed, "n1", "setting_differs", "default_users.* differs between")
    told = reasons(bed, "n1", "setting_differs")
    check("sesame" not in told and "replicas" not in told, told)


@case(1, joined=False, start=False, oracle=False, env=PLUGINS, weight=5)
def test_a_node_without_descriptors_is_not_ready_until_clients_leave(bed):
    configure(bed["n1"], "handshake_timeout = 600000\n")
    bed.start("n1")
    bed.shell("n1", "prlimit --nofile=240:240 --pid $(cat /var/lib/rabbitmq/mnesia/rabbit@n1.pid)")
    bed.ctl("n1", "stop_app")
    bed.ctl("n1", "start_app")
    figures = until(lambda: get(bed, "n1", "nodes/rabbit@n1"), "the API answers")
    eq([figures["fd_total"], figures["sockets_total"]], [240, 180])
    until(lambda: get(bed, "n1", "nodes/rabbit@n1")["io_sync_count"] > 0, "the syncs are counted")
    held = []

    def is_full():
        with bed["n1"].network():
            held.extend(socket.create_connection(("127.0.0.1", 5672), 30) for _ in range(20))
        return ("\nrabbitmq_alarms_file_descriptor_limit 1" in bed.metrics("n1")
                and "descriptors" in str(get(bed, "n1", READY, code=503)))
    until(is_full, "the node refuses clients", timeout=90)
    until(lambda: get(bed, "n1", READY + "?ignore_descriptor_limit=true"), "a balancer keeps the node")
    await_warning(bed, "n1", "descriptors_low", "of the 180 file descriptors")
    for client in held:
        client.close()
    until(lambda: get(bed, "n1", READY), "the node is ready")
    until(lambda: "\nrabbitmq_alarms_file_descriptor_limit 0" in bed.metrics("n1"), "the alarm ends")


@case(1, joined=False, start=False, oracle=False, env=PLUGINS, weight=5)
def test_a_file_system_with_few_inodes_is_named(bed):
    bed.shell("n1", "mkdir -p /var/lib/rabbitmq/mnesia && cd /var/lib/rabbitmq && "
                    "mount -t tmpfs -o size=1g,nr_inodes=4000 none mnesia && mkdir mnesia/other && "
                    "cd mnesia/other && touch $(seq 3650)")
    bed.start("n1")
    await_warning(bed, "n1", "inodes_low", "less than 10 % of its inodes left")


@case(1, env=PLUGINS, oracle=False)
def test_a_paused_node_blames_its_host(bed):
    def stalls():
        return float(bed.metrics("n1").split('warren_loop_holds_total{reason="stalled"}')[1].split()[0])
    before = stalls()
    bed["n1"].pause()
    time.sleep(0.8)
    bed["n1"].resume()
    until(lambda: stalls() > before, "the stall is counted")
    bed.await_log("n1", "the event loop .* the host is overloaded or was paused")


@case(1, env=PLUGINS, weight=25, oracle=False)
def test_a_kept_store_is_a_problem_until_it_is_deleted(bed):
    folder = bed["n1"].lib / "mnesia" / bed["n1"].node / "store.kept-6"
    folder.mkdir()
    await_warning(bed, "n1", "store_kept", "export_kept_messages .*store.kept-6")
    shows(bed.ctl("n1", "verdict", code=1).text, "store.kept-6.*delete the folder")
    shows(bed.ctl("n1", "explain", "stop", bed["n1"].node, code=None).text, "store.kept-6.*delete the folder")
    folder.rmdir()
    await_end(bed, "n1", "store_kept")
