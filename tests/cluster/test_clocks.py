"""Nodes whose wall clocks are wrong. Only the clock of a node's own process is shifted."""

from harness import case, eq, until
from test_delayed import declare, publish
from test_lost_entries import copied
from traffic import PERSISTENT
from wall_clock import shift_clock


def restart(bed, name, shift_s):
    """Stops the node if it runs, and starts it with a clock that is so much ahead."""
    if bed[name].servers():
        bed[name].stop()
    bed[name].start(env=shift_clock(bed, name, shift_s))


def confirmed_and_stored(bed, name, bodies):
    channel = bed.channel(name, confirm=True)
    for body in bodies:
        channel.basic_publish("", "q", body, PERSISTENT)
    eq(bed.drain("n1", "q"), bodies)


@case(ram=("n3",), weight=10, oracle=False,
      table={"ahead_before_the_backup": (86_400, 0), "ahead_in_the_lost_run": (0, 3_600)},
      long={"ahead_before_the_backup"})
def test_a_restored_node_is_a_new_run_whatever_its_clock_says(bed, shifts):
    """On a RAM node: nothing else would notice that its data is older."""
    bed.channel("n1").queue_declare("q", durable=True)
    restart(bed, "n3", shifts[0])
    put_back = copied(bed, "n3")
    restart(bed, "n3", shifts[1])
    confirmed_and_stored(bed, "n3", [f"before {n}" for n in range(20)])
    bed["n3"].kill()
    put_back()
    bed.start("n3")
    confirmed_and_stored(bed, "n3", [f"after {n}" for n in range(10)])


@case(ram=("n3",), weight=10, oracle=False)
def test_later_runs_of_a_node_are_known_after_a_restart_of_the_others(bed):
    bed.channel("n1").queue_declare("q", durable=True)
    put_back = copied(bed, "n3")
    restart(bed, "n3", 3_600)
    bed.power_off("n1", "n2", "n3")
    put_back()
    bed.start("n1", "n2", "n3", timeout=30)
    until(lambda: bed.channel("n3").queue_declare("new", durable=True), "n3 changes the metadata")
    confirmed_and_stored(bed, "n3", ["after"])


@case(weight=10, oracle=False)
def test_a_message_lives_by_the_clock_of_the_queues_node(bed):
    restart(bed, "n2", -3_600)
    restart(bed, "n3", 3_600)
    channel = bed.channel("n1")
    channel.queue_declare("q", durable=True, arguments={"x-message-ttl": 600_000})
    channel.queue_declare("short", durable=True, arguments={
        "x-message-ttl": 1, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q"})
    confirmed_and_stored(bed, "n2", ["an hour behind"])
    bed.channel("n3", confirm=True).basic_publish("", "short", "an hour ahead", PERSISTENT)
    eq(until(lambda: bed.drain("n1", "q"), "the message expires"), ["an hour ahead"])


@case(weight=10, oracle=False)
def test_a_delay_counts_by_the_clock_of_the_exchanges_node(bed):
    restart(bed, "n2", -3_600)
    restart(bed, "n3", 3_600)
    declare(bed, "n1")
    publish(bed.channel("n2", confirm=True), "in ten minutes", 600_000)
    publish(bed.channel("n3", confirm=True), "soon", 10)
    eq(until(lambda: bed.drain("n1", "work"), "the message is due"), ["soon"])
