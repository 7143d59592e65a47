"""The faults by name, in the order in which they are played: what each is, its budget, what a person types.

Budgets are the longest time without a confirm or a delivery that a client of an untouched node may see.
"""

import dataclasses

SERVICE = "rabbitmq-server"
DATA = "/var/lib/rabbitmq"
ADAPT_S = 5  # The cluster may take this long to work around a host that limps.


@dataclasses.dataclass(frozen=True)
class Fault:
    name: str
    about: str
    budget_ms: int
    do: str            # what a person types on the host of the chosen node; "" = nobody should
    undo: str = ""     # and to mend it
    each: bool = False   # on every node, one after the other
    together: bool = False  # on every node at the same moment
    blocks: bool = False  # publishers wait while it lasts, as they should: the gap counts from the mending on
    limps: bool = False  # the host still answers, so the median confirm is judged as well as the longest gap
    layout: str = "plain"  # the kind of cluster that it needs: plain, small-discs, zones, witness or sites


FAULTS = {fault.name: fault for fault in (
    Fault("kill", "kill -9 of a node that leads queues", 250,
          f"systemctl kill -s KILL {SERVICE}", f"systemctl start {SERVICE}"),
    Fault("pause", "its process stands still and says nothing", 1000,
          f"systemctl kill -s STOP {SERVICE}", f"systemctl kill -s CONT {SERVICE}"),
    Fault("cut", "its host is pulled out of the network", 1000,
          "pull its network cable, or take the network card off the virtual machine", "plug it in again"),
    Fault("one-way", "it hears the others, nobody hears it", 2000,
          "iptables -I OUTPUT -p tcp -m multiport --ports 25672 -j DROP",
          "iptables -D OUTPUT -p tcp -m multiport --ports 25672 -j DROP"),
    Fault("noisy-host", "it stalls twelve times for less than a second, and no job may run twice", 1000, ""),
    Fault("exactly-once", "it is killed, cut off and stalled, and each job must give one result", 1000, ""),
    Fault("slow-disc", "each sync of its disc takes a second", 3000,
          f'systemctl set-property --runtime {SERVICE} IOWriteIOPSMax="{DATA} 5"',
          f'systemctl set-property --runtime {SERVICE} IOWriteIOPSMax=""', limps=True),
    Fault("hung-disc", "the syncs of its disc do not return", ADAPT_S * 1000,
          f"fsfreeze --freeze {DATA}  # only if that folder is a file system of its own",
          f"fsfreeze --unfreeze {DATA}", limps=True),
    Fault("slow-reads", "each read from its disc takes 100 ms while a backlog is consumed", ADAPT_S * 1000,
          f'systemctl set-property --runtime {SERVICE} IOReadIOPSMax="{DATA} 10"',
          f'systemctl set-property --runtime {SERVICE} IOReadIOPSMax=""', limps=True),
    Fault("mtu-hole", "large packets between it and one other node vanish", ADAPT_S * 1000,
          "iptables -I INPUT -s OTHER_NODE -m length --length 1401: -j DROP",
          "iptables -D INPUT -s OTHER_NODE -m length --length 1401: -j DROP", limps=True),
    Fault("starved-link", "its link carries only 1 Mbit/s", ADAPT_S * 1000,
          "tc qdisc add dev INTERFACE root tbf rate 1mbit burst 16k latency 50ms",
          "tc qdisc del dev INTERFACE root", limps=True),
    Fault("packet-loss", "a fifth of its packets are lost", ADAPT_S * 1000,
          "tc qdisc add dev INTERFACE root netem loss 20%", "tc qdisc del dev INTERFACE root", limps=True),
    Fault("throttled", "its process may run for only a small part of the time", ADAPT_S * 1000,
          f"systemctl set-property --runtime {SERVICE} CPUQuota=2%",
          f"systemctl set-property --runtime {SERVICE} CPUQuota=", limps=True),
    Fault("flipped-bit", "a bit flips in a stored message; a scrub finds it, and another copy repairs it",
          250, ""),
    Fault("full-disc", "another program fills its disc; publishers wait, and go on when there is room", 1000,
          f"fallocate -l $(($(df --output=avail -B1 {DATA} | tail -1) / 10 * 9)) {DATA}/filler;"
          f" cat /dev/zero >> {DATA}/filler", f"rm {DATA}/filler",
          blocks=True, layout="small-discs"),
    Fault("power-failure", "all nodes die at the same moment, and start again", 3000,
          f"systemctl kill -s KILL {SERVICE}", f"systemctl start {SERVICE}", together=True, blocks=True),
    Fault("restart", "it is stopped in order and started again", 100, f"systemctl restart {SERVICE}"),
    Fault("rolling-restart", "every node, one after the other", 100,
          f"systemctl restart {SERVICE}; rabbitmq-upgrade await_online_quorum_plus_one", each=True),
    Fault("rolling-upgrade", "every node gets the release of --to", 100,
          "rabbitmq-upgrade drain; rabbitmqctl stop; install the new release; "
          f"systemctl start {SERVICE}; rabbitmq-upgrade await_online_quorum_plus_one", each=True),
    Fault("zone", "one of three zones with two nodes each is cut off", 1000, "", layout="zones"),
    Fault("witness-kill", "kill -9 of one of two data nodes that have a witness", 1000, "", layout="witness"),
    Fault("witness-pause", "one of two data nodes that have a witness stands still", 2000, "",
          layout="witness"),
    Fault("witness-slow-disc", "each sync takes 3 s on one of two data nodes that have a witness",
          ADAPT_S * 1000, "", limps=True, layout="witness"),
    Fault("switchover", "the primary and the standby swap their roles", 5000, "", layout="sites"),
    Fault("site-loss", "all nodes of the primary die, and the standby is promoted", 5000, "", layout="sites"),
)}
