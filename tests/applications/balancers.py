"""Starts Debian's HAProxy and keepalived in the hosts, with the files of deploy/balancers."""

import fcntl
import re
import subprocess

from applications import BUILD
from events import NODES
from harness import TOP, Skip, hosts, until

SHIPPED = TOP / "deploy" / "balancers"
VIRTUAL_ADDRESS = f"{hosts.NETWORK}100"


def apt_get(folder, *words):
    done = subprocess.run(["apt-get", "-q", *words], cwd=folder, text=True, capture_output=True)
    if done.returncode != 0:
        raise Skip(f"Debian's HAProxy cannot be fetched: {done.stderr.strip()}")
    return done.stdout


def haproxy_command():
    """Unpacks the package and its missing libraries, because its installation would start a service."""
    folder = BUILD / "haproxy"
    program = folder / "usr" / "sbin" / "haproxy"
    with open(__file__) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not program.exists():
            folder.mkdir(parents=True, exist_ok=True)
            plan = apt_get(folder, "--simulate", "--no-install-recommends", "install", "haproxy")
            apt_get(folder, "download", "haproxy", *re.findall(r"^Inst (lib\S+)", plan, re.M))
            for package in sorted(folder.glob("*.deb"), reverse=True):  # The program comes last.
                subprocess.run(["dpkg-deb", "-x", package, folder], check=True)
    libraries = [folder / "usr" / "lib", *folder.glob("usr/lib/*-linux-gnu")]
    return "env", "LD_LIBRARY_PATH=" + ":".join(map(str, libraries)), program


def start_haproxy(bed, name):
    bed.shell(name, "mkdir -p /var/lib/haproxy; id haproxy || useradd --system --user-group haproxy")
    bed[name].spawn(*haproxy_command(), "-db", "-f" / "haproxy.cfg", log="haproxy.log")
    until(lambda: bed[name].answers(15672), "HAProxy listens", last=bed[name].tail)


def start_keepalived(bed):
    for name in NODES:
        bed.shell(name, f"install -D -t /etc/keepalived '{SHIPPED}/reset-connections' && "
                        f"install -m 644 -t /etc/keepalived '{SHIPPED}/keepalived.conf' && "
                        f"sed -i 's/=192.0.2.100$/={VIRTUAL_ADDRESS}/' /etc/keepalived/keepalived.conf && "
                        f"grep -q {VIRTUAL_ADDRESS} /etc/keepalived/keepalived.conf")
        bed[name].spawn("keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp",
                        log="keepalived.log")
    for name in NODES:
        until(lambda: "Entering BACKUP" in (bed[name].log / "keepalived.log").read_text(),
              f"keepalived finds {name} ready", last=bed[name].tail)


def holder_of_address(bed):
    def only_holder():
        holders = [name for name in NODES if bed.shell(name, f"ip address show to {VIRTUAL_ADDRESS}")]
        return len(holders) == 1 and holders[0]
    return until(only_holder, "exactly one node has the virtual address")
