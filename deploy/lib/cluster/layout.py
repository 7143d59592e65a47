"""Zones and witnesses of a cluster's hosts, and how a node joins as an operator types it."""

import pathlib
from collections.abc import Sequence

import faults
from hosts import Cluster, ClusterError, Host

ZONE_SETTING = "node_tags.zone = "


def zone_file(host: Host) -> pathlib.Path:
    return pathlib.Path(host.etc, "conf.d", "10-zone.conf")


def check_zones(zones: Sequence[str], data_nodes: int) -> None:
    for zone in zones:
        if not zone or not all(char.isalnum() or char in "-_." for char in zone):
            raise ClusterError(f"`{zone}` is no name of a zone; use letters, digits, `-`, `_` and `.`")
    if len(zones) > data_nodes:
        raise ClusterError(f"{len(zones)} zones are named, but there are only {data_nodes} data nodes")


def assign_zones(hosts: Sequence[Host], zones: Sequence[str]) -> None:
    """Tags the hosts with the zones in turn. A node reads its tag when it starts."""
    for number, host in enumerate(hosts if zones else ()):
        zone_file(host).parent.mkdir(exist_ok=True)
        zone_file(host).write_text(f"{ZONE_SETTING}{zones[number % len(zones)]}\n")


def zone_of(host: Host) -> str:
    """The zone that `assign_zones` gave this host, or ""."""
    return zone_file(host).read_text().removeprefix(ZONE_SETTING).strip() if zone_file(host).exists() else ""


def hosts_in(cluster: Cluster, zone: str) -> list[str]:
    found = [host.name for host in cluster if zone and zone_of(host) == zone]
    if not found:
        known = ", ".join(sorted({zone_of(host) for host in cluster} - {""}))
        raise ClusterError(f"no host is in zone `{zone}`; " + (
            f"the zones are {known}" if known else "make a cluster with zones: up 6 --zones a,b,c"))
    return found


def cut_zone(cluster: Cluster, zone: str) -> None:
    """Cuts the hosts of a zone off from all others. They still reach each other."""
    inside = hosts_in(cluster, zone)
    faults.split(cluster, inside, [host.name for host in cluster if host.name not in inside])


def join(host: Host, first: Host, kind: str = "") -> None:
    """The host's node leaves its own cluster and joins that of `first`. `kind` is "", "ram" or "witness"."""
    option = [f"--{kind}"] if kind else []
    for words in (["stop_app"], ["join_cluster", *option, first.node], ["start_app"]):
        done = host.run("rabbitmqctl", *words, timeout=120)
        if done.returncode != 0:
            raise ClusterError(f"[{host.name}] rabbitmqctl {' '.join(words)}: exit {done.returncode}\n"
                               f"{done.stdout}{done.stderr}".rstrip())
    if kind == "witness":
        host.witness_mark.touch()
