"""Two sites in deploy/cluster and in the drill."""

import socket
import time

from harness import case, check, eq, hosts, shows, sites, until


def connect_time(host, other):
    begin = time.monotonic()
    with host.network(), socket.create_connection((other.address, hosts.CLUSTER_PORT), timeout=10):
        return time.monotonic() - begin


def leaves_through(host, other):
    """The device through which the host sends to the other one."""
    words = host.run("ip", "route", "get", other.address).stdout.split()
    return words[words.index("dev") + 1]


@case(2, second_site=1, oracle=False, weight=5)
def test_SBY_4_sites_are_separate_clusters_at_a_distance(bed):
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
