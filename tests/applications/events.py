"""The events that the applications go through. Each one returns when all nodes run again."""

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
    bed["n1"].pause()
    time.sleep(OUTAGE_S)
    bed["n1"].resume()


def cut(bed):
    bed.cut("n1", "n2", "n3")
    time.sleep(OUTAGE_S)
    bed.heal()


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


EVENTS = {event.__name__: event
          for event in (rolling_restart, kill, freeze, cut, lost_majority, restart_of_all)}
