"""Starts Debian's HAProxy and keepalived in the hosts, with the files of deploy/balancers."""

from events import NODES
from harness import TOP, hosts, until
from servers import command, unpacked

SHIPPED = TOP / "deploy" / "balancers"
VIRTUAL_ADDRESS = f"{hosts.NETWORK}100"


def start_haproxy(bed, name):
    bed.shell(name, "mkdir -p /var/lib/haproxy; id haproxy || useradd --system --user-group haproxy")
    bed.shell(name, "rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 > /etc/resolv.conf")
    bed[name].spawn(*command("haproxy"), "-db", "-f", SHIPPED / "haproxy.cfg", log="haproxy.log")
    until(lambda: bed[name].answers(15672), "HAProxy listens", last=bed[name].tail)


def start_keepalived(bed):
    for name in NODES:
        bed.shell(name, f"install -D -t /etc/keepalived '{SHIPPED}/reset-connections' && "
                        f"install -m 644 -t /etc/keepalived '{SHIPPED}/keepalived.conf' && "
                        f"sed -i 's/=192.0.2.100$/={VIRTUAL_ADDRESS}/' /etc/keepalived/keepalived.conf && "
                        f"grep -q {VIRTUAL_ADDRESS} /etc/keepalived/keepalived.conf")
        # The version in Debian 13 does not start without this file of its package.
        for options in unpacked("keepalived").glob("etc/keepalived/keepalived.config-opts"):
            bed.shell(name, f"install -m 644 -t /etc/keepalived '{options}'")
        bed[name].spawn(*command("keepalived"), "--dont-fork", "--log-console", "--no-syslog", "--vrrp",
                        log="keepalived.log")
    for name in NODES:
        until(lambda: "Entering BACKUP" in (bed[name].log / "keepalived.log").read_text(),
              f"keepalived finds {name} ready", last=bed[name].tail)


def holder_of_address(bed):
    def only_holder():
        holders = [name for name in NODES if bed.shell(name, f"ip address show to {VIRTUAL_ADDRESS}")]
        return len(holders) == 1 and holders[0]
    return until(only_holder, "exactly one node has the virtual address")
