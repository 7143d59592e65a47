"""Connections, queues and sessions of all protocols come and go, and leave nothing behind."""

import os
import random
import threading
import time
import traceback

from harness import case, check, eq, until
from soak import usage, visits

SOAK_S = int(os.environ.get("WARREN_SOAK_SECONDS", 1800))
SAMPLES = 180
PAUSE_S = 0.5  # between two visits of one kind
# Small caches are full within the first third of the soak.
NODES = {"env": {"RABBITMQ_ENABLED_PLUGINS": visits.PLUGINS}, "oracle": False,
         "conf": "warren.store_write_buffer = 4MiB\nwarren.store_block_cache = 2MiB\n"}


class Visitor(threading.Thread):
    """Makes visits of one kind, one after the other."""

    def __init__(self, bed, kind):
        super().__init__(name=kind.__name__, daemon=True)
        self.bed, self.kind, self.over = bed, kind, threading.Event()
        self.count, self.failures = 0, []
        bed.on_end(self.over.set)
        self.start()

    def run(self):
        while not self.over.wait(PAUSE_S):
            name = f"{self.name}-{self.count}"
            try:
                with visits.Visit(self.bed, name, random.Random(name)) as visit:
                    self.kind(visit)
            except Exception as error:  # each client has its own
                self.failures.append(f"{name}: {error!r:.200}")
                print(f"     {name}: {traceback.format_exc():.2000}", flush=True)
            self.count += 1


def start_visitors(bed):
    visits.declare_lasting_queues(bed)
    return [Visitor(bed, kind) for kind in visits.KINDS]


def leftovers(bed):
    lasting = {"", "/", *visits.LASTING}
    named = [row for kind in ("queues", "exchanges", "vhosts", "connections")
             for row in bed.rows("n1", f"list_{kind}", "name")
             if row["name"] not in lasting and not row["name"].startswith("amq.")]
    return named + bed.rows("n1", "list_mqtt_sessions") + bed.rows("n1", "list_retained_messages")


def finish(bed, visitors):
    for visitor in visitors:
        visitor.over.set()
    until(lambda: not any(visitor.is_alive() for visitor in visitors), "the last visits end")
    eq([failure for visitor in visitors for failure in visitor.failures], [], "failed visits")
    until(lambda: not leftovers(bed), "nothing is left", pause=0.5, last=lambda: leftovers(bed)[:10])


@case(weight=8, **NODES)
def test_short_lived_clients_of_all_protocols_leave_nothing_behind(bed):
    visitors = start_visitors(bed)
    until(lambda: all(visitor.count >= 6 for visitor in visitors), "six visits of each kind")
    finish(bed, visitors)


@case(0, oracle=False)
def test_the_soak_tells_a_leak_from_a_buffer_that_fills_and_empties(_bed):
    samples = [{"memory_kib": 100 * at + at % 7 * 5000, "disc_kib": at % 20 * 5000,
                "descriptors": min(at, 50)} for at in range(SAMPLES)]
    eq(usage.growing(samples), ["memory_kib"])


@case(stage="soak", weight=SOAK_S, **NODES)
def test_memory_disc_and_descriptors_level_off_under_churn(bed):
    visitors, samples = start_visitors(bed), {host.name: [] for host in bed}
    begin = time.monotonic()
    for number in range(1, SAMPLES + 1):
        time.sleep(max(0, begin + SOAK_S * number / SAMPLES - time.monotonic()))
        for host in bed:
            check(host.servers(), host.name, "has ended")
            samples[host.name].append(usage.measure(host))
        print(f"     sample {number} of {SAMPLES}:", *(own[-1] for own in samples.values()), flush=True)
    print(f"NOTE {sum(visitor.count for visitor in visitors)} visits in {SOAK_S} s")
    for name, own in samples.items():
        print(f"NOTE {name}, by thirds:", {figure: usage.floors(own, figure) for figure in own[0]})
    finish(bed, visitors)
    eq([f"{name}: {figure}" for name, own in samples.items() for figure in usage.growing(own)], [],
       "figures that still grow")
