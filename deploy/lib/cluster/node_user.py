"""Makes the node of a host run without root's rights.

A node that root starts continues as the owner of its data folder, so the folder gets another owner."""

import grp
import pwd

from hosts import Cluster, ClusterError

NAME = "warren-trial"
# Debian gives these numbers to no account, and systemd to no dynamic user.
NUMBERS = range(60578, 61184)

# Root keeps the folder of the logs, because it appends to files there that the node must not replace.
PREPARE = """
echo "$1:x:$2:$2::/var/lib/rabbitmq:/usr/sbin/nologin" >> /etc/passwd
echo "$1:x:$2:" >> /etc/group
chown -R "$2:$2" /var/lib/rabbitmq /run/warren
chgrp -R "$2" /var/log/rabbitmq /etc/rabbitmq
chmod 1775 /var/log/rabbitmq
chmod -R g+rX /etc/rabbitmq
find /etc/rabbitmq -type d -exec chmod g+s {} +
chmod a+r /etc/hosts /etc/hostname
"""


def free_number() -> int:
    """Returns a number that no user and no group of the machine has."""
    used = {user.pw_uid for user in pwd.getpwall()} | {group.gr_gid for group in grp.getgrall()}
    for number in NUMBERS:
        if number not in used:
            return number
    raise ClusterError(f"the user numbers {NUMBERS[0]} to {NUMBERS[-1]} are all in use")


def assign(cluster: Cluster) -> None:
    """Adds the user to each host's own /etc. Requires that no node has started yet."""
    number = free_number()
    for host in cluster:
        done = host.run("sh", "-ec", PREPARE, "sh", NAME, str(number))
        if done.returncode:
            raise ClusterError(f"{host.name}: the user {NAME} could not be made: {done.stderr.strip()}")
