"""Two sites: two separate Warren clusters on one set of hosts, and the distance between them.

The sites share the network and /etc/hosts. Each has its own cookie, so their nodes cannot join each other.
"""

import pathlib
import secrets
from collections.abc import Sequence

import faults
from hosts import Cluster, ClusterError, Host


def second_names(count: int) -> list[str]:
    """The names of the hosts of the second site."""
    return [f"s{number}" for number in range(1, count + 1)]


def site_mark(host: Host) -> pathlib.Path:
    return pathlib.Path(host.folder, "second-site")


def separate(second: Sequence[Host]) -> None:
    """Makes these hosts the second site. Requires that their nodes have not started yet."""
    cookie = secrets.token_hex(16).upper()
    for host in second:
        # The file is written inside the host, whose data directory may be a disc of its own.
        if host.run("tee", "/var/lib/rabbitmq/.erlang.cookie", input=cookie).returncode:
            raise ClusterError(f"{host.name}: the cookie could not be written")
        site_mark(host).touch()


def both(cluster: Cluster) -> tuple[list[Host], list[Host]]:
    """The hosts of the first site and those of the second site."""
    second = [host for host in cluster if site_mark(host).exists()]
    if not second:
        raise ClusterError("there is only one site; make a cluster with two: up 3 --standby 3")
    return [host for host in cluster if host not in second], second


def cut(cluster: Cluster) -> None:
    """Cuts the link between the sites. The hosts of one site still reach each other."""
    faults.split(cluster, *([host.name for host in site] for site in both(cluster)))


def check_delay(ms: float) -> None:
    if not 0 <= ms <= 60000:
        raise ClusterError("the delay between the sites is in milliseconds, from 0 to 60000")


def delay(cluster: Cluster, ms: float) -> None:
    """Delays each packet between the sites, so that a round trip takes twice `ms`. 0 ends the delay."""
    check_delay(ms)
    first, second = both(cluster)
    with cluster.faults() as state:
        for mine, others in ((first, second), (second, first)):
            for host in mine:
                faults.end_relay(host, between_sites=True)
                if ms:
                    faults.start_relay(host, ms, [other.address for other in others])
        state["site_delay"] = ms


def standby_command(host: Host, *words: str, stdin: str = "") -> str:
    """Runs `rabbitmqctl standby` on the host, and returns its output."""
    done = host.run("rabbitmqctl", "--silent", "standby", *words, input=stdin, timeout=120)
    if done.returncode:
        raise ClusterError(f"[{host.name}] rabbitmqctl standby {' '.join(words)}: exit {done.returncode}\n"
                           f"{done.stdout}{done.stderr}".rstrip())
    return str(done.stdout)


def follow(standby: Host, primary: Sequence[Host], *options: str) -> None:
    """Makes the cluster of `standby` follow `primary`, and waits until its first copy is complete."""
    credential = standby_command(primary[0], "credential")
    standby_command(standby, "follow", *(host.name for host in primary), "--credential-file", "-", *options,
                    stdin=credential)
    standby_command(standby, "wait")
