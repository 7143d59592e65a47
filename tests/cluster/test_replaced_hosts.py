"""Hosts are replaced by others with new names, as docs/operate/replacing-hosts.md describes it."""

import re

from harness import TOP, case, check, eq, shows, until
from kubernetes import settings
from test_boot import DISCOVERY, DNS
from test_discovery_program import install
from test_kubernetes import NAMED, apis
from test_timeline import kinds
from test_two_nodes import QUORUM
from traffic import PERSISTENT, Publisher, drained, nothing_lost

MANUAL = (TOP / "docs/operate/replacing-hosts.md").read_text()
CLEANUP = re.search(r"```ini\n(.*?)```", MANUAL, re.S)[1].replace("interval = 10", "interval = 1")
CONF = CLEANUP + """
cluster_formation.peer_discovery_backend = program
cluster_formation.program.command = sh /var/lib/rabbitmq/list-peers
cluster_formation.target_cluster_size_hint = 3
cluster_formation.discovery_retry_limit = 1000
"""
FRESH = {"conf": CONF, "joined": False, "start": False, "oracle": False}


def publish_list(bed, names):
    install(bed, "echo " + " ".join(names))


def form(bed):
    names = ["n1", "n2", "n3"]
    publish_list(bed, names)
    bed.start(*names)
    bed.await_votes(*names)
    return names


def await_finding(bed, asked, *patterns):
    def verdict():
        return bed.ctl(asked, "verdict", code=None).text
    until(lambda: shows(verdict(), *patterns), f"the verdict has {patterns}", last=verdict)


def replace_in_turn(bed):
    """Every second host is killed. The only command is the manual's wait, which changes nothing."""
    running = form(bed)
    channel = bed.channel("n1", confirm=True)
    for queue, arguments in (("quorum", QUORUM), ("classic", {}), ("idle", QUORUM)):
        channel.queue_declare(queue, durable=True, arguments=arguments)
    channel.basic_publish("", "idle", "kept", PERSISTENT)
    channel.connection.close()
    publishers = [Publisher(bed, "n1", queue, pause=0.01) for queue in ("quorum", "classic")]
    for step, new in enumerate(bed.test.hosts[3:]):
        running.append(new)
        publish_list(bed, running)
        bed.start(new)
        old = running.pop(0)
        bed.shell(old, re.search(r"# on the old host\n(.*?)\n", MANUAL)[1], timeout=150)
        for publisher in publishers:
            publisher.host = running[0]
        if step % 2:
            check(bed[old].stop(60), old, "stops by itself")
        else:
            bed[old].kill()
        publish_list(bed, running)
        for publisher in publishers:
            publisher.wait_more(20)
    bed.until_members(running, running)
    for publisher in publishers:
        publisher.finish()
        print(f"{publisher.queue}: {len(publisher.confirmed)} confirms, and the longest pause was "
              f"{publisher.longest:.2f} s")
    nothing_lost(publishers, drained(bed, running[0]))
    eq(bed.drain(running[0], "idle"), ["kept"])
    steps = kinds(bed, running[0], "--about-node", "rabbit@n1", "--kind", "node_")
    eq([kind for kind in steps if kind in ("node_expired", "node_removed")], ["node_expired", "node_removed"])
    check("node_vanished" in steps, steps)


@case(6, weight=30, **FRESH)
def test_every_host_is_replaced_under_load_by_stops_and_kills(bed):
    replace_in_turn(bed)


@case(12, weight=90, long=True, **FRESH)
def test_every_host_is_replaced_three_times_under_load(bed):
    replace_in_turn(bed)


@case(weight=20, **FRESH)
def test_a_member_stays_until_it_has_vanished_and_no_queue_needs_it(bed):
    form(bed)
    bed.channel("n3").queue_declare("single", durable=True,
                                    arguments={**QUORUM, "x-quorum-initial-group-size": 1})
    bed["n3"].kill()
    for script, reason in (("exit 3", "status 3"), ("true", "its list is empty"),
                           ("echo n1", "omits rabbit@n2, which runs")):
        install(bed, script)
        await_finding(bed, "n1", "cannot tell which nodes have vanished", reason)
    publish_list(bed, ["n1", "n2"])
    await_finding(bed, "n1", "rabbit@n3 has vanished", "queue 'single' in vhost '/' has no other copy")
    until(lambda: "node_kept" in kinds(bed, "n2"), "the timeline says that it stays")
    eq(bed.members("n1"), {"n1", "n2", "n3"})

    bed.start("n3")
    bed.await_leaders("n3")
    bed.channel("n3").queue_delete("single")
    bed["n3"].kill()
    bed.until_members(("n1", "n2"), ("n1", "n2"))
    bed.expect_refused_start("n3")
    bed.start("n3", wait=False)
    bed.await_log("n3", "inconsistent_cluster", "its data is untouched", "rabbitmqctl force_boot")
    bed["n3"].wait_gone()
    bed.ctl("n3", "force_boot")
    bed.start("n3")
    bed.until_running(("n1", "n3"), ("n1", "n2", "n3"))


def publish_records(bed, names):
    """Rewrites /etc/hosts, in which the seed name then has the addresses of `names`."""
    lines = ["127.0.0.1 localhost", *(f"{host.address} {host.name}" for host in bed),
             *(f"{bed[name].address} rabbits" for name in names)]
    for name in {"n1", "n2", *names}:
        bed.shell(name, "printf '%s\\n' " + " ".join(f"'{line}'" for line in lines) + " > /etc/hosts")


@case(weight=15, **{**FRESH, "conf": CLEANUP + DNS})
def test_a_member_is_removed_when_its_dns_record_is_gone(bed):
    publish_records(bed, ["n1", "n2", "n3"])
    bed.start("n1", "n2", "n3")
    bed.await_votes("n1", "n2", "n3")
    bed["n3"].kill()
    for names, reason in (([], "rabbits"), (["n1"], "omits rabbit@n2, which runs")):
        publish_records(bed, names)
        await_finding(bed, "n1", "cannot tell which nodes have vanished: .*" + reason)
    eq(bed.members("n1"), {"n1", "n2", "n3"})
    publish_records(bed, ["n1", "n2"])
    bed.until_members(("n1", "n2"), ("n1", "n2"))


@case(names=NAMED, weight=15, **{**FRESH, "conf": CLEANUP + settings(3)})
def test_a_member_is_removed_when_its_kubernetes_endpoint_is_gone(bed):
    *left, lost = NAMED
    found = apis(bed, NAMED)

    def answer(ready, unready=(), status=200):
        for api in found.values():
            api.ready, api.unready, api.status = list(ready), list(unready), status

    answer(NAMED)
    bed.start(*NAMED)
    bed.await_votes(*NAMED)
    answer(left, unready=[lost])
    bed[lost].kill()
    rounds = {name: len(found[name].asked) + 6 for name in left}
    until(lambda: all(len(found[name].asked) > rounds[name] for name in left), "further questions")
    answer(left, status=500)
    await_finding(bed, left[0], "cannot tell which nodes have vanished: .*500")
    eq(bed.members(left[0]), set(NAMED))
    answer(left)
    bed.until_members(left, left)


@case(4, weight=15, **{**FRESH, "conf": CLEANUP + DISCOVERY})
def test_a_removed_member_gets_advice_when_none_of_its_peers_answers(bed):
    bed.start("n1", "n2", "n3")
    bed.await_votes("n1", "n2", "n3")
    bed.start("n4")
    bed.until_members(("n1",), ("n1", "n2", "n3", "n4"))
    bed["n4"].kill()
    until(lambda: bed.ctl("n1", "forget_cluster_node", "rabbit@n4", code=None).returncode == 0, "removal")
    bed.until_members(("n1", "n2"), ("n1", "n2", "n3"))

    for name in ("n1", "n2", "n3"):
        bed[name].kill()
    bed.start("n4", wait=False)
    bed.await_log("n4", "If all of them have been replaced", "move its data directory aside")
