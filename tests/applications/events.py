"""The events that the applications go through. Each one returns when all nodes run again."""

import functools
import signal
import time

NODES = ("n1", "n2", "n3")
OUTAGE_S = 20


def rolling_restart(bed):
    for name in NODES:
        bed.await_copies(name)
        bed.ctl(name, "stop")
        bed[name].wait_gone(240)
        bed.start(name)
        time.sleep(10)  # The libraries wait 5 s before they reconnect.


def kill(bed):
    bed.power_off("n1")
    time.sleep(OUTAGE_S)
    bed.start("n1")


def freeze(bed):
    stall_for(OUTAGE_S, bed)


def cut(bed):
    cut_for(OUTAGE_S, bed)


def lost_majority(bed):
    bed.power_off("n1", "n2")
    time.sleep(OUTAGE_S)
    bed.start("n1", "n2")


def restart_of_all(bed):
    for name in NODES:
        bed[name].signal(signal.SIGTERM)
    for name in NODES:
        bed[name].wait_gone(240)
    time.sleep(OUTAGE_S)
    bed.start(*NODES)


def stall_for(seconds, bed):
    bed["n1"].pause()
    time.sleep(seconds)
    bed["n1"].resume()


def cut_for(seconds, bed):
    bed.cut("n1", "n2", "n3")
    time.sleep(seconds)
    bed.heal()


# These end within the consumers' grace.
HICCUPS = {f"{name}_of_{seconds}_s": functools.partial(fault, seconds)
           for name, fault in (("stall", stall_for), ("cut", cut_for)) for seconds in (0.5, 2, 10)}
EVENTS = {event.__name__: event
          for event in (rolling_restart, kill, freeze, cut, lost_majority, restart_of_all)}
