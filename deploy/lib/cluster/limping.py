"""Faults of a host that still answers. Each is a context manager, and ends with its `with` block."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import threading
from collections.abc import Iterable, Iterator

from hosts import Cluster, ClusterError, Host

HUNG_MS = 10**9


def slow_disc_environment(cluster: Cluster) -> dict[str, str]:
    """The environment with which a node must be started before its disc can be slowed down."""
    library, source = cluster.folder / "slow_disc.so", pathlib.Path(__file__).with_name("slow_disc.c")
    if not shutil.which("cc"):
        raise ClusterError("a slow disc needs a C compiler (apt-get install gcc libc6-dev)")
    if not library.exists():
        done = subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", library, source, "-ldl"],
                              capture_output=True, text=True)
        if done.returncode:
            raise ClusterError(f"the library for a slow disc does not compile: {done.stderr.strip()[-200:]}")
    return {"LD_PRELOAD": str(library)}


@contextlib.contextmanager
def slow_disc(host: Host, sync_ms: int = 0, read_ms: int = 0) -> Iterator[None]:
    """Delays each sync and each read of the node. A call with the delay HUNG_MS returns after the fault."""
    delays = {host.folder / "run" / "slow-sync": sync_ms, host.folder / "run" / "slow-read": read_ms}
    for path, ms in delays.items():
        path.write_text(str(ms))
    try:
        yield
    finally:
        for path in delays:
            path.unlink(missing_ok=True)


@contextlib.contextmanager
def throttled(host: Host, stopped_ms: int = 90, period_ms: int = 100) -> Iterator[None]:
    """Stops the node for a part of each period, as the CPU quota of a container does."""
    over, processes = threading.Event(), [os.pidfd_open(pid) for pid in host.servers()]

    def throttle() -> None:
        while not over.is_set():
            for number, ms in ((signal.SIGSTOP, stopped_ms), (signal.SIGCONT, period_ms - stopped_ms)):
                for process in processes:
                    with contextlib.suppress(ProcessLookupError):
                        signal.pidfd_send_signal(process, number)
                over.wait(ms / 1000)

    thread = threading.Thread(target=throttle, daemon=True)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()
        for process in processes:
            os.close(process)


def _configure(pid: int, command: str) -> None:
    """Runs a command in the network namespace of a process."""
    done = subprocess.run(["nsenter", "-t", str(pid), "-n", *command.split()], capture_output=True, text=True)
    if done.returncode:
        raise ClusterError(f"{command}: {done.stderr.strip()}")


@contextlib.contextmanager
def _changed(pid: int, change: str, undo: str) -> Iterator[None]:
    _configure(pid, change)
    try:
        yield
    finally:
        _configure(pid, undo)


@contextlib.contextmanager
def starved(host: Host, kbit: int = 1000) -> Iterator[None]:
    """Limits the rate of the host's link in both directions."""
    with contextlib.ExitStack() as stack:
        for pid, device in ((host.pid, "eth0"), (host.cluster.keeper, f"h{host.number}")):
            stack.enter_context(_changed(
                pid, f"tc qdisc add dev {device} root tbf rate {kbit}kbit burst 16k latency 50ms",
                f"tc qdisc del dev {device} root"))
        yield


@contextlib.contextmanager
def _dropping(host: Host, peers: list[Host], condition: str) -> Iterator[None]:
    """Drops the packets between a host and its peers that meet a condition of nftables."""
    with contextlib.ExitStack() as stack:
        for receiver, senders in [(host, peers), *((peer, [host]) for peer in peers)]:
            # A virtual cable would otherwise carry many segments as one packet.
            stack.enter_context(_changed(receiver.pid, "ip link set eth0 gso_max_segs 1",
                                         "ip link set eth0 gso_max_segs 65535"))
            stack.enter_context(_changed(receiver.pid, "nft create table ip limping",
                                         "nft delete table ip limping"))
            _configure(receiver.pid, "nft add chain ip limping in { type filter hook input priority 0 ; }")
            for sender in senders:
                _configure(receiver.pid,
                           f"nft add rule ip limping in ip saddr {sender.address} {condition} drop")
        yield


def mtu_hole(host: Host, peer: Host, largest: int = 1400) -> contextlib.AbstractContextManager[None]:
    """Drops the packets between two hosts that are larger than `largest` bytes, without an ICMP error."""
    return _dropping(host, [peer], f"meta length > {largest}")


def lossy(host: Host, peers: Iterable[Host], percent: int = 20) -> contextlib.AbstractContextManager[None]:
    """Drops a share of the packets between the host and its peers."""
    return _dropping(host, list(peers), f"numgen random mod 100 < {percent}")
