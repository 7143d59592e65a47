"""Two data nodes and a witness: either data node may fail, and the other goes on by itself."""

import signal
import time

from harness import case, check, eq, shows, until
from traffic import Publisher, drained, nothing_lost

QUORUM = {"x-queue-type": "quorum"}
DATA = ("n1", "n2")
ALL = {"n1", "n2", "n3"}


def join_witness(bed, name="n3"):
    bed.ctl(name, "stop_app")
    bed.ctl(name, "join_cluster", "--witness", "rabbit@n1")
    bed.ctl(name, "start_app")
    bed.await_votes(name, *bed.members(name))


def out_of_sync(bed, asked):
    return {node.split("@")[1] for node in bed.status(asked).get("out_of_sync_nodes", [])}


def await_record(bed, asked, *out):
    until(lambda: out_of_sync(bed, asked) == set(out), f"the nodes out of sync are {out}", 60,
          last=lambda: out_of_sync(bed, asked))


def declare(bed, hosts):
    """A classic and a quorum queue on each of these nodes; their names."""
    queues = {f"{kind}.{name}": (name, arguments)
              for name in hosts for kind, arguments in (("classic", {}), ("quorum", QUORUM))}
    for queue, (name, arguments) in queues.items():
        channel = bed.channel(name)
        channel.queue_declare(queue, durable=True, arguments=arguments)
        channel.connection.close()
    return list(queues)


def form(bed):
    """The queues exist before the witness does, so the classic ones begin with one voter."""
    bed.join("n2", "n1")
    queues = declare(bed, DATA)
    join_witness(bed)
    await_record(bed, "n3")
    return queues


def load(bed, host, queues):
    publishers = [Publisher(bed, host, queue, pause=0.02) for queue in queues]
    go_on(publishers)
    return publishers


def go_on(publishers):
    for publisher in publishers:
        publisher.wait_more(5, 60)


def finish(bed, publishers, host):
    for publisher in publishers:
        publisher.finish()
    nothing_lost(publishers, drained(bed, host))


def memberships(bed, asked, queue):
    return [row["Membership"] for row in bed.rows(asked, "quorum_status", queue, tool="rabbitmq-queues")]


def listens(bed, name):
    return any(":1628 " in line and " 0A " in line  # port 5672, in the state LISTEN
               for line in bed.shell(name, "cat /proc/net/tcp /proc/net/tcp6 || true").splitlines())


@case(4, joined=False, oracle=False, weight=20)
def test_a_witness_has_no_ports_and_no_copies_and_is_refused_where_it_is_useless(bed):
    bed.ctl("n3", "stop_app")
    join = ("join_cluster", "--witness", "rabbit@n1")
    shows(bed.ctl("n3", *join, code=None).stderr, "Join a second disc node first")
    shows(bed.ctl("n3", *join, "--ram", code=65).stderr, "node type")
    eq(bed.members("n1"), {"n1"})
    form(bed)
    status = bed.status("n1")
    eq((status["witness_nodes"], sorted(status["disk_nodes"])), (["rabbit@n3"], ["rabbit@n1", "rabbit@n2"]))
    bed.channel("n2").queue_declare("later", durable=True)
    eq({tuple(sorted(row["members"])) for row in bed.rows("n1", "list_queues", "name", "members")},
       {("rabbit@n1", "rabbit@n2")})
    for command in ("drain", "revive"):
        bed.ctl("n3", command, tool="rabbitmq-upgrade")
    eq((listens(bed, "n1"), listens(bed, "n3")), (True, False))
    bed.ctl("n4", "stop_app")
    shows(bed.ctl("n4", *join, code=None).stderr, "a second one adds nothing")
    bed.ctl("n3", "stop_app")
    shows(bed.ctl("n3", "force_boot", code=None).stderr, "a witness has no messages")
    eq((bed.members("n1"), bed.status("n1")["witness_nodes"]), (set(DATA), ["rabbit@n3"]))


@case(1, start=False, oracle=False, weight=3)
def test_a_witness_is_refused_as_the_first_node(bed):
    conf = bed["n1"].etc / "rabbitmq.conf"
    usual = conf.read_text() if conf.exists() else ""
    conf.write_text(usual + "cluster_formation.node_type = witness\n")
    bed.expect_refused_start("n1")
    bed.start("n1", wait=False)
    until(lambda: "cannot_be_witness" in bed["n1"].tail(4000), "n1 refuses to start")
    shows(bed["n1"].tail(4000), "join_cluster --witness")
    bed["n1"].wait_gone(30)
    conf.write_text(usual)
    bed.start("n1")
    bed.ctl("n1", "stop_app")
    shows(bed.ctl("n1", "change_cluster_node_type", "witness", code=None).stderr, "not_clustered")
    bed.ctl("n1", "start_app")
    status = bed.status("n1")
    eq((status["disk_nodes"], status.get("witness_nodes")), (["rabbit@n1"], None))


@case(3, oracle=False, weight=20)
def test_a_disc_node_becomes_a_witness_and_back(bed):
    publishers = load(bed, "n1", declare(bed, ("n1", "n3")))
    for kind, witnesses in (("witness", ["rabbit@n3"]), ("disc", [])):
        bed.ctl("n3", "stop_app")
        bed.ctl("n3", "change_cluster_node_type", kind)
        bed.ctl("n3", "start_app")
        eq(bed.status("n1").get("witness_nodes", []), witnesses)
        await_record(bed, "n1")
        go_on(publishers)
    finish(bed, publishers, "n3")


@case(3, start=False, oracle=False, weight=10,
      conf="cluster_formation.peer_discovery_backend = classic_config\n"
           "cluster_formation.discovery_retry_limit = 100\n" +
      "".join(f"cluster_formation.classic_config.nodes.{n} = rabbit@n{n}\n" for n in (1, 2, 3)))
def test_peer_discovery_waits_for_both_data_nodes(bed):
    with open(bed["n3"].etc / "rabbitmq.conf", "a") as conf:
        conf.write("cluster_formation.node_type = witness\n")
    bed.start("n3", wait=False)
    bed.start("n1")
    until(lambda: "Join a second disc node first" in bed["n3"].tail(20000), "n3 says why it waits")
    bed.start("n2")
    bed.until_running(("n1",), ALL)
    eq(bed.status("n1")["witness_nodes"], ["rabbit@n3"])


@case(3, start=False, oracle=False, weight=20,
      conf="warren.suspect_max = 20000\n", steady=False)
def test_a_confirm_waits_for_both_discs(bed):
    for host in bed:
        host.start(env=bed.slow_disc())
    queues = form(bed)
    publishers = load(bed, "n1", queues)
    for name in DATA:
        (bed[name].folder / "run" / "slow-sync").write_text("1500")
        before = [len(publisher.confirmed) for publisher in publishers]
        began = time.monotonic()
        time.sleep(1)
        more = [len(publisher.confirmed) - count for publisher, count in zip(publishers, before)]
        # One confirm may have been under way, and each further one takes a slow sync.
        check(max(more) <= 2 + (time.monotonic() - began) // 1.5, f"confirms without {name}:", more)
        (bed[name].folder / "run" / "slow-sync").write_text("0")
        go_on(publishers)
    finish(bed, publishers, "n2")


@case(3, start=False, oracle=False, weight=20, steady=False)
def test_a_node_whose_syncs_miss_the_deadline_stays_without_votes(bed):
    for host in bed:
        host.start(env=bed.slow_disc())
    publishers = load(bed, "n1", form(bed))
    slow = bed["n2"].folder / "run" / "slow-sync"
    slow.write_text("3000")
    await_record(bed, "n1", "n2")
    until(lambda: "promotable" in memberships(bed, "n1", "quorum.n1"), "n2 learns that it has no vote", 60)
    for _ in range(10):
        go_on(publishers)
        eq(memberships(bed, "n1", "quorum.n1").count("voter"), 1)
    slow.write_text("0")
    await_record(bed, "n1")
    finish(bed, publishers, "n2")


FAULTS = {
    "kill": (lambda bed, name: bed[name].kill(), lambda bed, name: bed.start(name)),
    "freeze": (lambda bed, name: bed[name].signal(signal.SIGSTOP),
               lambda bed, name: bed[name].signal(signal.SIGCONT)),
    "cut": (lambda bed, name: bed.cut(name, *(ALL - {name})), lambda bed, name: bed.heal()),
    "stop": (lambda bed, name: (bed.ctl(name, "stop"), bed[name].wait_gone(30)),
             lambda bed, name: bed.start(name)),
    "drain": (lambda bed, name: bed.ctl(name, "drain", tool="rabbitmq-upgrade"),
              lambda bed, name: bed.ctl(name, "revive", tool="rabbitmq-upgrade")),
}


@case(3, joined=False, oracle=False, weight=25, table={fault: fault for fault in FAULTS},
      long={"freeze", "drain", "stop"}, steady=False)
def test_either_data_node_fails_and_returns(bed, fault):
    """The second failure shows that the returned node has what the other confirmed alone."""
    begin, end = FAULTS[fault]
    queues, done = form(bed), []
    for goes, stays in (DATA, reversed(DATA)):
        publishers = load(bed, stays, queues)
        begin(bed, goes)
        await_record(bed, stays, goes)
        go_on(publishers)
        bed.channel(stays).queue_declare(f"without.{goes}", durable=True, arguments=QUORUM)
        queues.append(f"without.{goes}")
        for publisher in publishers:
            publisher.finish()
        done += publishers
        if goes == "n1":
            end(bed, goes)
            bed.await_votes(*ALL)
            await_record(bed, stays)
    finish(bed, done, "n1")


@case(3, joined=False, oracle=False, weight=25)
def test_a_node_that_is_out_waits_also_after_a_restart_of_all(bed):
    queues = form(bed)
    publishers = load(bed, "n1", queues)
    bed["n2"].kill()
    go_on(publishers)
    for publisher in publishers:
        publisher.finish()
    bed.power_off("n1", "n3")
    bed.start("n3", wait=False)  # It has no port to wait for.
    bed.start("n2")
    late = [Publisher(bed, "n2", queue, name=f"late-{queue}", pause=0.02) for queue in queues]
    until(lambda: "node rabbit@n1 is down" in bed["n2"].tail(20000), "n2 misses n1")
    eq(out_of_sync(bed, "n2"), {"n2"})
    eq([publisher.confirmed for publisher in late], [[]] * len(queues))
    bed.start("n1")
    go_on(late)
    await_record(bed, "n1")
    bed["n1"].kill()
    go_on(late)
    finish(bed, publishers + late, "n2")


@case(3, joined=False, oracle=False, weight=25)
def test_force_recover_goes_on_with_the_node_that_is_out(bed):
    queues = form(bed)
    publishers = load(bed, "n2", queues)
    for publisher in publishers:
        publisher.finish()
    bed["n2"].kill()
    await_record(bed, "n1", "n2")
    bed["n1"].kill()
    bed.start("n2")
    bed.ctl("n2", "forget_cluster_node", "rabbit@n1")
    rows = bed.rows("n2", "force_recover", options=("--dry-run",))
    bed.ctl("n2", "force_recover", "--token", rows[0]["token"])
    late = [Publisher(bed, "n2", queue, name=f"late-{queue}", pause=0.02) for queue in queues]
    go_on(late)
    eq(out_of_sync(bed, "n2"), set())
    finish(bed, publishers + late, "n2")


@case(3, joined=False, oracle=False, weight=20, steady=False)
def test_the_loss_of_the_witness_or_of_a_link_to_it_stops_nothing(bed):
    queues = form(bed)
    publishers = load(bed, "n1", queues) + load(bed, "n2", queues)
    for name in DATA:
        bed.cut("n3", name)
        go_on(publishers)
        bed.heal()
    bed["n3"].kill()
    go_on(publishers)
    declare(bed, ("n2",))
    until(lambda: shows(bed.ctl("n1", "explain", "stop", "rabbit@n1", code=None).text,
                        r"Witness: rabbit@n3 \(down\)", "Fault tolerance: can lose 0 more nodes"),
          "n1 misses the witness")
    finish(bed, publishers, "n1")


@case(3, joined=False, oracle=False, weight=25, table={"both ways": False, "one way": True},
      long={"both ways"}, steady=False)
def test_exactly_one_data_node_goes_on_when_they_lose_each_other(bed, one_way):
    queues = form(bed)
    publishers = {name: load(bed, name, queues) for name in DATA}
    bed.cut("n1", "n2", one_way=one_way)
    (out,) = until(lambda: out_of_sync(bed, "n3"), "one node is out")
    (stays,) = set(DATA) - {out}
    go_on(publishers[stays])
    before = [len(publisher.confirmed) for publisher in publishers[out]]
    go_on(publishers[stays])
    eq([len(publisher.confirmed) for publisher in publishers[out]], before)
    bed.heal()
    await_record(bed, "n3")
    go_on(publishers[out])
    finish(bed, publishers["n1"] + publishers["n2"], out)


@case(3, joined=False, oracle=False, weight=15)
def test_copies_are_removed_and_added_while_both_are_in_sync(bed):
    form(bed)
    publishers = load(bed, "n2", ["quorum.n1"])
    for command in ("delete_member", "add_member"):
        bed.ctl("n2", command, "quorum.n1", "rabbit@n1", tool="rabbitmq-queues")
        go_on(publishers)
    publishers[0].finish()
    until(lambda: memberships(bed, "n2", "quorum.n1") == ["voter", "voter"], "both vote")
    await_record(bed, "n3")
    bed["n2"].kill()
    finish(bed, publishers + load(bed, "n1", ["quorum.n1"]), "n1")


@case(5, start=False, oracle=False, weight=45, steady=False, long=True)
def test_two_zones_and_a_witness_survive_the_loss_of_either(bed):
    zones = {"a": ("n1", "n2"), "b": ("n3", "n4"), "c": ("n5",)}
    for zone, names in zones.items():
        for name in names:
            (bed[name].etc / "rabbitmq.conf").write_text(f"node_tags.zone = {zone}\n")
    bed.start(*bed.test.hosts)
    for name in ("n2", "n3", "n4"):
        bed.join(name, "n1")
    join_witness(bed, "n5")
    until(lambda: len(bed.status("n3").get("node_tags", {})) == 5, "all tags are known")
    queues, done = declare(bed, zones["a"] + zones["b"]), []
    for lost, stays in ("ab", "ba"):
        await_record(bed, "n5")
        bed.until_running(bed.test.hosts, bed.test.hosts)
        publishers = load(bed, zones[stays][0], queues)
        said = bed.ctl("n1", "explain", "stop", "rabbit@n3", code=None).text
        shows(said, "Zone: b, together with rabbit@n4", "Zone tolerance: ", "Witness: rabbit@n5")
        # The links fail one after the other. For a while, the first node of the zone misses a
        # survivor and still reaches a majority, so it could record that survivor as out of sync.
        bed.cut("n5", *zones[lost])
        bed.cut(zones[stays][0], *zones[lost], one_way=True)
        time.sleep(0.7)
        bed.split(zones[lost], zones[stays] + zones["c"])
        await_record(bed, "n5", *zones[lost])
        go_on(publishers)
        for publisher in publishers:
            publisher.finish()
        done += publishers
        if lost == "a":
            bed.heal()
    finish(bed, done, "n1")
