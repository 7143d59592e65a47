"""Two sites in deploy/cluster and in the drill."""

import json
import socket
import time

from harness import case, check, eq, hosts, shows, sites, until
from test_drill import NOTHING, Ledger, drill, load, report
from test_layouts import cluster


def connect_time(host, other):
    begin = time.monotonic()
    with host.network(), socket.create_connection((other.address, hosts.CLUSTER_PORT), timeout=10):
        return time.monotonic() - begin


def leaves_through(host, other):
    """The device through which the host sends to the other one."""
    words = host.run("ip", "route", "get", other.address).stdout.split()
    return words[words.index("dev") + 1]


@case(2, second_site=1, oracle=False, weight=5, steady=False)
def test_sites_are_separate_clusters_at_a_distance(bed):
    eq([[host.name for host in site] for site in sites.both(bed.cluster)], [["n1", "n2"], ["s1"]])
    eq((bed.members("n1"), bed.members("s1")), ({"n1", "n2"}, {"s1"}))
    shows(bed.ctl("s1", "-n", "rabbit@n1", "ping", code=None).text, "cookie")
    bed.site_delay(50)
    check(connect_time(bed["n2"], bed["s1"]) >= 0.1, "the round trip between the sites is too short")
    eq(leaves_through(bed["n1"], bed["n2"]), "eth0", "the way within a site")
    bed.delay(0)
    check(connect_time(bed["s1"], bed["n1"]) >= 0.1, "the end of the hosts' delay ended that of the sites")
    bed.site_delay(0)
    until(lambda: leaves_through(bed["n1"], bed["s1"]) == "eth0", "the delay ends")
    bed.cut_sites()
    eq(bed.cluster.settings()["cuts"], [["n1", "s1"], ["n2", "s1"], ["s1", "n1"], ["s1", "n2"]])


@case(**NOTHING, weight=6)
def test_deploy_cluster_makes_a_standby(bed):
    for words, text in (("1 --standby 0", "from 1 to 49"), ("1 --site-delay 5", "needs a second site"),
                        ("1 --standby 1 --site-delay -1", "from 0 to 60000"),
                        ("--names s1 --standby 1", "occurs twice")):
        shows(cluster(bed, "up", *words.split(), "--bin", bed.bin, code=1), text)
    cluster(bed, "up", "1", "--standby", "1", "--site-delay", "5", "--bin", bed.bin)

    def status():
        return json.loads(sites.standby_command(hosts.find(bed.name)["s1"], "status", "--formatter", "json"))
    eq((status()["role"], status()["link"]), ("standby", "following"))
    shows(cluster(bed, "cut-sites"), "^s1 .* second site$", "^between the sites: 5 ms", "^cut: n1 <-> s1$")
    shows(cluster(bed, "heal"), "^between the sites: 5 ms")
    check("between" not in cluster(bed, "site-delay", "0"), "the delay is left")


@case(**NOTHING)
def test_drill_excuses_only_what_was_within_the_lag(bed):
    ledger = Ledger("drill")
    stream, page = ledger.stream("p"), ledger.turn()
    for _ in range(6):
        stream.confirm(stream.send()[0])
    for number in (0, 2, 3):
        ledger.deliver(f"drill p {number}".encode(), False)
    ledger.excuse({"p": range(3, 6)})
    eq((ledger.lost(page), ledger.lost(page, excused=True)), ([("p", 1)], [("p", 4), ("p", 5)]))
    row = report.Row("site-loss", 5000, load.Gaps(), within_lag=2)
    shows(report.table([row]), r" 0 \(\+2\) +0 +0 +ok$")
    shows(report.last_line([row], 6), "2 were lost within the standby's lag; of the others, none was lost")


@case(**NOTHING, weight=45)
def test_drill_loses_a_site_and_switches_back(bed):
    text = drill("--only", "site-loss,switchover", "--queues", "quorum", "--no-times", "--bin", bed.bin)
    shows(text, r"^site-loss .* ok$", r"^switchover .* - +0 +0.* 0 +ok$")
