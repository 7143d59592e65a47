"""Zones: copies and votes are spread over them, and the cluster survives the loss of one."""

from harness import case, check, eq, shows, until
from test_http import PLUGIN, ask, by_name, get, queue_at
from traffic import Publisher, drained, nothing_lost

QUORUM = {"x-queue-type": "quorum"}


def tag(bed, name, **tags):
    with open(bed[name].etc / "rabbitmq.conf", "a") as conf:
        conf.writelines(f"node_tags.{key} = {value}\n" for key, value in tags.items())


def form(bed, zones, key="zone"):
    """Starts and joins the nodes; the nth letter of `zones` is the zone of the nth node."""
    names = bed.test.hosts
    for name, zone in zip(names, zones):
        tag(bed, name, **{key: zone})
    bed.start(*names)
    for name in names[1:]:
        bed.join(name, names[0])
    bed.until_running(names, names)
    until(lambda: len(bed.status("n1").get("node_tags", {})) == len(zones), "all tags are known")


def zones_of(bed, nodes, zones):
    zone = {bed[name].node: letter for name, letter in zip(bed.test.hosts, zones)}
    return "".join(sorted(zone[node] for node in nodes))


def spreads(bed, zones, asked="n1"):
    """The different ways in which the queues' copies lie in the zones."""
    return {zones_of(bed, row["members"], zones) for row in bed.rows(asked, "list_queues", "name", "members")}


def can_lose(bed, asked="n1"):
    zones = bed.status(asked)["can_lose"].get("zones", [])
    return "".join(zone["name"] for zone in zones if zone["can_lose"])


@case(6, start=False, oracle=False, weight=40, env=PLUGIN, steady=False, long=True)
def test_each_of_three_zones_can_be_cut_off_under_load(bed):
    zones, hosts = "aabbcc", bed.test.hosts
    form(bed, zones)
    for number, name in enumerate(hosts):
        queue_at(bed, name, f"q.{name}", 0, QUORUM if number % 2 else None)
    eq(spreads(bed, zones), {"abc"})
    until(lambda: can_lose(bed) == "abc", "any zone can be lost")
    shows(bed.ctl("n1", "cluster_status").text,
          "Zone tolerance: the cluster survives the loss of any one zone",
          "Zone: b, can be lost: yes, nodes: rabbit@n3, rabbit@n4")
    shows(bed.ctl("n1", "cluster_status", "--formatter", "erlang").text, "zones,", "can_lose,true")
    shows(bed.ctl("n1", "explain", "stop", "--zone", "b").text, "the cluster survives its loss")
    eq(by_name(get(bed, "n1", "nodes"))["rabbit@n5"]["zone"], "c")

    publishers = []
    for lost, through in (("a", "n3"), ("b", "n5"), ("c", "n1")):
        gone = [name for name, zone in zip(hosts, zones) if zone == lost]
        load = [Publisher(bed, through, f"q.{name}", name=f"{lost}-{name}", pause=0.05) for name in hosts]
        for publisher in load:
            publisher.wait_more(3)
        bed.split(gone, [name for name in hosts if name not in gone])
        for publisher in load:
            publisher.wait_more(5, 60)
        until(lambda: can_lose(bed, through) == lost, "no further zone can be lost")
        eq(get(bed, through, f"explain/zone/{'b' if lost == 'a' else 'a'}")["ok"], False)
        bed.heal()
        for publisher in load:
            publisher.finish()
        publishers += load
        until(lambda: can_lose(bed, through) == "abc", "any zone can be lost again", 60)
    nothing_lost(publishers, drained(bed, "n1"))


@case(4, oracle=False, weight=25, long=True)
def test_copies_and_votes_move_when_tags_are_added(bed):
    zones = "aabc"
    check("zones" not in bed.status("n1")["can_lose"], "zones in a cluster without tags")
    for number in range(12):
        queue_at(bed, f"n{number % 2 + 1}", f"q{number}", 3, QUORUM if number % 3 else None)
    check(spreads(bed, zones) != {"abc"}, "the copies are spread already")
    for name, zone in zip(bed.test.hosts, zones):
        tag(bed, name, az=zone)
        bed.ctl(name, "stop")
        bed[name].wait_gone()
        bed.start(name)
    until(lambda: spreads(bed, zones) == {"abc"}, "each queue has a copy in each zone", 60)
    until(lambda: can_lose(bed) == "abc", "any zone can be lost", 60)
    until(lambda: zones_of(bed, bed.status("n1")["metadata_voters"], zones) == "abc",
          "each zone has one vote", last=lambda: bed.status("n1")["metadata_voters"])

    bed.power_off(*bed.test.hosts)
    bed.start("n3", "n4")  # The tags of the nodes that are down come from the disc.
    eq(bed.status("n3")["node_tags"]["rabbit@n1"], {"az": "a"})
    for number in range(12):
        eq(bed.drain("n3", f"q{number}"), ["0", "1", "2"])


@case(4, start=False, oracle=False, weight=25, conf="warren.replica_replace_after = 3000\n")
def test_copies_of_a_lost_zone_are_rebuilt_and_move_back(bed):
    zones = "aabc"
    form(bed, zones)
    for number in range(4):
        queue_at(bed, "n1", f"q{number}", 1, QUORUM)
    until(lambda: can_lose(bed) == "abc", "any zone can be lost")
    bed["n4"].kill()
    until(lambda: spreads(bed, zones) == {"aab"}, "the copies are rebuilt", 60)
    bed.start("n4")
    until(lambda: spreads(bed, zones) == {"abc"} and can_lose(bed) == "abc", "the copies are back", 60)


@case(4, start=False, oracle=False, weight=15)
def test_a_policy_or_an_argument_names_another_tag(bed):
    racks = "xxyz"
    form(bed, racks, key="rack")
    for number in range(4):
        queue_at(bed, "n1", f"argument{number}", 0, {**QUORUM, "x-member-placement-tag": "rack"})
    eq(spreads(bed, racks), {"xyz"})
    for number in range(4):
        queue_at(bed, "n1", f"policy{number}", 0, QUORUM)
    check(spreads(bed, racks) != {"xyz"}, "the copies are spread without the policy")
    shows(bed.ctl("n1", "set_policy", "racks", "^policy", '{"member-placement-tag": "rakc"}').stderr,
          "no node has this tag", "node_tags.rakc")
    eq(bed.ctl("n1", "set_policy", "racks", "^policy", '{"member-placement-tag": "rack"}').stderr, "")
    until(lambda: spreads(bed, racks) == {"xyz"}, "the copies follow the policy", 60)
    shows(bed.ctl("n1", "explain", "stop", "--zone", "x", code=None).text, "no node is in zone 'x'",
          "node_tags.zone")


@case(4, start=False, oracle=False, weight=15, env=PLUGIN)
def test_two_zones_cannot_lose_either(bed):
    form(bed, "aabb")
    until(lambda: len(bed.status("n1")["metadata_voters"]) == 4, "all vote")
    shows(bed.ctl("n1", "cluster_status").text, "the loss of zone a stops the cluster",
          "the loss of zone b stops the cluster", "add a witness")
    shows(bed.ctl("n2", "explain", "stop", "--zone", "b", code=1).text, "would lose its majority")
    shows(ask(bed, "n1", "GET", "explain/zone/c", code=404).text, "the zones are a, b")


@case(9, start=False, oracle=False, weight=45, long=True)
def test_seven_of_nine_nodes_vote(bed):
    zones = "aaabbbccc"
    form(bed, zones)

    def voters():
        return zones_of(bed, bed.status("n4")["metadata_voters"], zones)
    until(lambda: sorted(map(voters().count, "abc")) == [2, 2, 3], "seven votes in three zones", 60)
    until(lambda: can_lose(bed) == "abc", "any zone can be lost")
    fullest = max("abc", key=voters().count)
    bed.power_off(*(name for name, zone in zip(bed.test.hosts, zones) if zone == fullest))
    left = [name for name, zone in zip(bed.test.hosts, zones) if zone != fullest]
    until(lambda: bed.ctl(left[0], "add_vhost", "later", code=None).returncode == 0, "a change")
    for name in left:  # Nodes without a vote serve clients, too.
        queue_at(bed, name, f"q.{name}", 1, QUORUM)


@case(start=False, oracle=False, weight=15, env=PLUGIN)
def test_two_zones_of_one_node_are_advised_a_witness_and_then_survive(bed):
    for name, zone in zip(bed.test.hosts, "abc"):
        tag(bed, name, zone=zone)
    bed.start(*bed.test.hosts)
    bed.ctl("n2", "stop_app")
    shows(bed.ctl("n2", "join_cluster", "rabbit@n1").stderr, "two disc nodes", "join_cluster --witness")
    bed.ctl("n2", "start_app")
    queue_at(bed, "n1", "q", 1, QUORUM)
    until(lambda: "add a witness" in bed.ctl("n1", "cluster_status").text, "the advice")
    bed.ctl("n3", "stop_app")
    eq(bed.ctl("n3", "join_cluster", "--witness", "rabbit@n1").stderr, "")
    bed.ctl("n3", "start_app")
    until(lambda: can_lose(bed) == "abc", "any zone can be lost")
    until(lambda: can_lose(bed, "n2") == "abc", "n2 knows that, too")
    status = bed.status("n2")
    eq([status[key] for key in ("disk_nodes", "witness_nodes", "out_of_sync_nodes")],
       [["rabbit@n1", "rabbit@n2"], ["rabbit@n3"], []])
    eq((status["can_lose"]["metadata"], status["can_lose"]["queues"]), (1, 1))
    shows(bed.ctl("n1", "cluster_status").text, r"Witness Nodes\s+rabbit@n3")
    shows(bed.ctl("n1", "cluster_status", "--formatter", "erlang").text, r"\{witness,\[rabbit@n3\]\}")
    eq(by_name(get(bed, "n1", "nodes"))["rabbit@n3"]["type"], "witness")
    bed["n2"].kill()
    until(lambda: bed.status("n1")["out_of_sync_nodes"] == ["rabbit@n2"], "it is recorded as out")
    until(lambda: can_lose(bed) == "b", "no further zone can be lost")


@case(5, start=False, oracle=False, weight=25)
def test_existing_queues_of_two_zones_are_protected_by_a_witness_and_a_policy(bed):
    zones, data = "aabbc", bed.test.hosts[:4]
    for name, zone in zip(bed.test.hosts, zones):
        tag(bed, name, zone=zone)
    bed.start(*bed.test.hosts)
    for name in data[1:]:
        bed.join(name, "n1")
    for number, name in enumerate(data):
        queue_at(bed, name, f"q.{name}", 2, QUORUM if number % 2 else None)
    bed.ctl("n5", "stop_app")
    bed.ctl("n5", "join_cluster", "--witness", "rabbit@n1")
    bed.ctl("n5", "start_app")
    until(lambda: "exactly two copies" in bed.ctl("n1", "cluster_status").text, "the advice")
    bed.ctl("n1", "set_policy", "two-zones", ".*", '{"replicas": 2}', "--apply-to", "queues")
    until(lambda: spreads(bed, zones) == {"ab"} and can_lose(bed) == "abc", "any zone can be lost", 60)
    bed.power_off("n1", "n2")
    until(lambda: {row["state"] for row in bed.rows("n3", "list_queues", "state")} == {"running"},
          "all queues go on", 60)
    for name in data:
        eq(bed.drain("n3", f"q.{name}"), ["0", "1"])
