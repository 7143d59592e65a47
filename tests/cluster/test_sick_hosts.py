"""Hosts that are slow but alive lose their leaderships, and healthy hosts under load do not."""

import os
import time

from harness import case, check, eq, limping, until
from traffic import PERSISTENT, Publisher, Worker, drained, nothing_lost

FULL_LOAD_S = int(os.environ.get("WARREN_FULL_LOAD_SECONDS", "60"))
FAULTS = {
    "syncs": lambda bed: limping.slow_disc(bed["n3"], sync_ms=400),
    "processor": lambda bed: limping.throttled(bed["n3"], 280, 300),
    "bandwidth": lambda bed: limping.starved(bed["n3"]),
    "packet_loss": lambda bed: limping.lossy(bed["n3"], [bed["n1"], bed["n2"]]),
}


class Ballast(Worker):
    """Publishes 80 kB a second to the queue `ballast`, without waiting for confirms."""

    def work(self, channel):
        while not self.over.wait(0.1):
            channel.basic_publish("", "ballast", os.urandom(8000), PERSISTENT)


def load_on_n3(bed):
    """Declares two queues and a stream that n3 leads, and publishes through n1."""
    channel = bed.channel("n3")
    for name, kind in (("q", "quorum"), ("ballast", "classic"), ("log", "stream")):
        channel.queue_declare(name, durable=True, arguments={"x-queue-type": kind})
    channel.connection.close()
    Ballast(bed, "n1", "ballast")
    publisher = Publisher(bed, "n1", "q", pause=0.05)
    publisher.wait_more(5)
    eq(leaders(bed), {bed["n3"].node})
    return publisher


def leaders(bed):
    return {row["leader"] for row in bed.rows("n2", "list_queues", "leader")}


def until_led_by(bed, *names):
    wanted = {bed[name].node for name in names}
    until(lambda: (now := leaders(bed)) and now <= wanted, f"{names} lead all queues", pause=0.5,
          last=lambda: leaders(bed))


def findings(host):
    return [line for line in host.tail(10**8).splitlines() if " demoted=" in line]


def finish(bed, publisher):
    publisher.finish()
    nothing_lost([publisher], drained(bed, "n2"))


# The judgement holds back while all hosts are slow, as they are beside other tests.
@case(start=False, weight=15, oracle=False, alone=True, table=FAULTS, long=set(FAULTS) - {"bandwidth"})
def test_a_sick_host_loses_its_leaderships(bed, fault):
    for host in bed:
        host.start(env=bed.slow_disc())
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.await_votes("n1", "n2", "n3")
    publisher = load_on_n3(bed)
    with fault(bed):
        until(lambda: any(f"node={bed['n3'].node} demoted=true" in line for line in findings(bed["n1"])),
              "n1 names the sick host")
        until_led_by(bed, "n1", "n2")
        said = bed.ctl("n1", "transfer_leadership", "q", bed["n3"].node, tool="rabbitmq-queues", code=69).text
        check("is demoted" in said or "is down" in said, said)
        publisher.wait_more(20)
    finish(bed, publisher)


@case(weight=15, oracle=False, steady=False)
def test_leaders_avoid_a_link_that_drops_large_packets_and_the_doctor_finds_it(bed):
    publisher = load_on_n3(bed)
    with limping.mtu_hole(bed["n1"], bed["n3"]):
        said = bed.ctl("n1", "cluster_doctor", bed["n3"].node, code=69).text
        check("MTU" in said, said)
        until_led_by(bed, "n2")
        publisher.wait_more(20)
    finish(bed, publisher)


@case(weight=20, oracle=False, conf="warren.demotion_period = 0\n", steady=False)
def test_without_demotion_drain_moves_the_leaders_off_a_starved_host(bed):
    publisher = load_on_n3(bed)
    with limping.starved(bed["n3"]):
        time.sleep(5)  # A backlog builds up, behind which a transfer times out.
        bed.ctl("n3", "drain", tool="rabbitmq-upgrade")
        until_led_by(bed, "n1", "n2")
        publisher.wait_more(20)
    finish(bed, publisher)


@case(2, start=False, weight=8, oracle=False, conf="warren.fsync_deadline = 60000\n", steady=False)
def test_drain_fails_if_no_other_node_takes_the_leaderships(bed):
    for host in bed:
        host.start(env=bed.slow_disc())
    bed.join("n2", "n1")
    bed.await_votes("n1", "n2")
    bed.channel("n1").queue_declare("q", durable=True)
    bed.ctl("n1", "await_online_synchronized_mirror", tool="rabbitmq-upgrade")
    with limping.slow_disc(bed["n2"], sync_ms=limping.HUNG_MS):
        said = bed.ctl("n1", "drain", "--timeout", "4", tool="rabbitmq-upgrade", code=69).text
    check("still have their leader" in said, said)


@case(weight=FULL_LOAD_S, oracle=False, long=True, alone=True, on_disc=True)
def test_full_load_demotes_no_node(bed):
    for size in (100, 64_000):
        bed.ctl("n1", "perf", "-x", "4", "-y", "4", "--queues", "4", "--queue-type", "quorum", "--durable",
                "-f", "-c", "500", "-q", "500", "-s", str(size), "-z", str(FULL_LOAD_S // 2), "--quiet",
                tool="warren", timeout=FULL_LOAD_S + 60)
    eq([line for host in bed for line in findings(host)], [])
