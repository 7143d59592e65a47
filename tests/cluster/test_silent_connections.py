"""The open connections of a host fall silent while new ones would work, as behind a restarted firewall."""

import threading

from harness import case, check, until
from kubernetes import settings
from test_kubernetes import apis
from test_standby import caught_up, follow, has_depths, publish
from traffic import Publisher, drained, nothing_lost


def lose_connections(bed, name, *peers):
    """Drops every further packet of the host's open connections with the peers."""
    rules = []
    for peer in peers:
        address = bed[peer].address
        for line in bed.shell(name, f"ss -Htn state established dst {address}").splitlines():
            own, other = (end.rpartition(":")[2] for end in line.split()[2:4])
            rules += [f"add rule ip lost in ip saddr {address} tcp sport {other} tcp dport {own} drop",
                      f"add rule ip lost out ip daddr {address} tcp sport {own} tcp dport {other} drop"]
    check(rules, f"{name} has no connection with {peers}")
    bed.shell(name, "nft 'add table ip lost; add chain ip lost in { type filter hook input priority 0; }; "
                    "add chain ip lost out { type filter hook postrouting priority 0; }; "
                    + "; ".join(rules) + "'")


@case(3, oracle=False, weight=20, steady=False)
def test_a_node_replaces_its_silent_connections_to_the_other_nodes(bed):
    bed.channel("n3").queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
    publisher = Publisher(bed, "n3", "orders", pause=0.01)
    publisher.wait_more(10)
    lose_connections(bed, "n3", "n1", "n2")
    publisher.wait_more(50)
    bed.until_running(("n1", "n2", "n3"), ("n1", "n2", "n3"))
    until(lambda: bed.channel("n3").queue_declare("later", durable=True), "n3 can change the metadata")
    publisher.finish()
    nothing_lost([publisher], drained(bed, "n1"))


@case(1, second_site=1, oracle=False, weight=15)
def test_a_standby_replaces_its_silent_link(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("orders", durable=True)
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    lose_connections(bed, "s1", "n1")
    publish(channel, "orders", ["after"])
    caught_up(bed, "s1")
    has_depths(bed, "s1", {"orders": 1})


@case(names=("w-a",), conf=settings(1), joined=False, start=False, weight=20, oracle=False)
def test_a_pod_asks_again_when_the_kubernetes_api_falls_silent(bed):
    api, ended = apis(bed, ("w-a",))["w-a"], threading.Event()
    bed.on_end(ended.set)
    api.ready, usual = ["w-a"], api.answer

    def silent_once(*request):
        api.answer = usual
        ended.wait()
        return usual(*request)

    api.answer = silent_once
    bed.start("w-a", wait=False)
    bed["w-a"].wait_ready(90)
    check("no answer in time" in bed["w-a"].tail(20000), "the log does not name the silence")
