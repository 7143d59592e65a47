"""Failover on nodes whose clients and peers are served by I/O threads."""

import os
import re

import test_faults
import test_links
from harness import case, check, until
from traffic import PERSISTENT

THREADS = "warren.io_threads = 2\n"


@case(conf=THREADS, weight=20, oracle=False, long={"one-way cut", "loss and delay", "slow link"}, table={
    "kill": lambda bed: test_faults.test_C3_kill_9_of_each_node(bed, "n1"),
    "pause": lambda bed: test_faults.test_C3_sigstop_of_each_node(bed, "n1"),
    "one-way cut": lambda bed: test_faults.test_CLU_16_one_way_cut(bed, ("n1", "n2")),
    "loss and delay": test_faults.test_C3_loss_and_delay,
    "slow link": test_links.test_CLU_28_a_slow_cable}, steady=False)
def test_io_threads_lose_nothing_in_a_fault(bed, scenario):
    scenario(bed)


@case(conf=THREADS, weight=6, oracle=False, env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_prometheus"})
def test_io_threads_carry_large_messages_between_nodes(bed):
    def connections():
        text = bed.metrics("n1")
        return sum(map(float, re.findall(r"^warren_io_thread_connections{.*} (\S+)", text, re.M)))

    until(lambda: connections() == 4, "both directions of both links use I/O threads", 30, last=connections)
    bed.channel("n1").queue_declare("work", durable=True)
    bodies = [os.urandom(size) for size in (10, 300_000, 20_000_000, 10)]
    publisher = bed.channel("n2")
    publisher.confirm_delivery()
    for body in bodies:
        publisher.basic_publish("", "work", body, PERSISTENT)
    bed["n1"].kill()
    deliveries = bed.channel("n3").consume("work", auto_ack=True, inactivity_timeout=60)
    check([next(deliveries)[2] for _ in bodies] == bodies, "the bodies differ")
