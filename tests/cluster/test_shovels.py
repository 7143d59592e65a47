"""Shovels in a cluster: one node runs them, and another one when that is gone."""

import json

from harness import case, check, until
from traffic import Publisher

ALL = ("n1", "n2", "n3")
PREFETCH = 100
VALUE = {"src-uri": "amqp://", "src-queue": "from", "dest-uri": "amqp://", "dest-queue": "to",
         "src-prefetch-count": PREFETCH}
STRIKES = {
    "dies": lambda bed, host: bed[host].kill(),
    "hangs": lambda bed, host: bed[host].pause(),
    "stops": lambda bed, host: bed[host].stop(),
    "is_cut_off": lambda bed, host: bed.split([host], [name for name in ALL if name != host]),
}


def runner(bed, asked):
    """The host that runs the shovel, as another one tells it; None while none does."""
    rows = bed.rows(asked, "shovel_status")
    running = [row["node"].partition("@")[2] for row in rows if row["state"] == "running"]
    check(len(running) <= 1, "it runs on one node:", rows)
    return running[0] if running else None


@case(weight=12, oracle=False, table=STRIKES, long={"hangs", "stops"}, steady=False)
def test_another_node_goes_on_when_the_one_that_runs_it(bed, strike):
    for queue in ("from", "to"):
        bed.channel("n1").queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum"})
    bed.ctl("n1", "set_parameter", "shovel", "s", json.dumps(VALUE))
    first = until(lambda: runner(bed, "n2"), "it runs")
    here = next(name for name in ALL if name != first)
    publisher = Publisher(bed, here, "from", pause=0.001)
    publisher.wait_more(300)
    strike(bed, first)
    until(lambda: runner(bed, here) not in (None, first), "another node runs it")
    publisher.wait_more(300)
    publisher.finish()

    def left():
        return {row["name"]: row["messages"] for row in bed.rows(here, "list_queues", "name", "messages")}
    until(lambda: left()["from"] == 0, "everything is moved", last=left)
    got = bed.drain(here, "to")
    sent = {f"{here}-from {number}" for number in range(1, publisher.sent + 1)}
    check(set(got) == sent, "lost:", sorted(sent - set(got))[:5])
    check(len(got) <= len(sent) + PREFETCH, len(got) - len(sent), "came twice: more than were on their way")
