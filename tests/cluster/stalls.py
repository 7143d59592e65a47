"""Stalls the nodes of a test at random moments, as an overloaded machine or a hypervisor does."""

import contextlib
import os
import random
import signal
import threading

from harness import hosts

# The stalls lie on both sides of the shipped `warren.suspect_min`, and below `warren.suspect_max`.
STALL_S = (0.1, 1.2)
INTERVAL_S = (0.5, 3.0)
WHOLE_MACHINE_SHARE = 0.2


def _resume(host, started, process):
    """A node that the test itself has paused stays paused."""
    with host.signalling, contextlib.suppress(ProcessLookupError):
        if host.signals_sent(started)[-1:] != [signal.SIGSTOP]:
            signal.pidfd_send_signal(process, signal.SIGCONT)


@contextlib.contextmanager
def stalled(victims):
    with contextlib.ExitStack() as stack:
        for host, pid in [(host, pid) for host in victims for pid in host.servers()]:
            with contextlib.suppress(ProcessLookupError):
                process = os.pidfd_open(pid)
                stack.callback(os.close, process)
                stack.callback(_resume, host, hosts.start_time(pid), process)
                signal.pidfd_send_signal(process, signal.SIGSTOP)
        yield


def begin(bed, seed):
    """Stalls one node at a time, and sometimes all of them, until `bed.stalls` is closed."""
    chance, over, everyone = random.Random(f"{seed} {bed.test.name}"), threading.Event(), list(bed)

    def stall_repeatedly():
        while not over.wait(chance.uniform(*INTERVAL_S)):
            with stalled(everyone if chance.random() < WHOLE_MACHINE_SHARE else [chance.choice(everyone)]):
                over.wait(chance.uniform(*STALL_S))

    if everyone:
        thread = threading.Thread(target=stall_repeatedly, daemon=True)
        thread.start()
        bed.stalls.callback(thread.join)
        bed.stalls.callback(over.set)
