"""Stored offsets that a stall or a cut has delayed.

The tests sleep where the length of a fault is the subject.
"""

import struct
import time

from harness import case, eq
from test_hiccups import cut_off, stalled
from test_stream_protocol_state import ANSWER, PLUGIN, Client, text
from wall_clock import shift_clock

STORE_OFFSET, QUERY_OFFSET = 10, 11
NO_OFFSET = 19


def store(client, offsets):
    for reference, offset in offsets.items():
        client.send(STORE_OFFSET, text(reference) + text("events") + struct.pack(">Q", offset))


def expect_stored(client, offsets):
    answers = {name: client.call(QUERY_OFFSET, text(name) + text("events")) for name in offsets}
    eq({name: int.from_bytes(answer, "big") for name, answer in answers.items()}, offsets)


@case(oracle=False, weight=8, env=PLUGIN, steady=False, long={"an_outage"},
      table={"a_short_cut": (cut_off, 1), "a_stall": (stalled, 4), "an_outage": (cut_off, 15)})
def test_an_offset_yields_only_to_those_stored_while_it_waited_through(bed, fault):
    silence, seconds = fault
    successor = Client(bed, "n1").create()
    bed.await_copies("n1")
    former, before = Client(bed, "n3"), {"advanced": 500, "rewound": 500, "untouched": 500}
    store(former, before)
    expect_stored(former, before)
    meanwhile = {"advanced": 1000, "rewound": 1}
    with silence(bed, "n3"):
        store(former, {"advanced": 510, "rewound": 510, "untouched": 7})
        time.sleep(seconds)
        store(successor, meanwhile)
        expect_stored(successor, meanwhile)
    expect_stored(former, {**meanwhile, "untouched": 7})
    store(former, {"advanced": 3})
    expect_stored(former, {"advanced": 3})


@case(oracle=False, weight=6, env=PLUGIN)
def test_a_client_rewinds_its_offset_through_nodes_with_wrong_clocks(bed):
    for node, shift_s in (("n2", -3_600), ("n3", 3_600)):
        bed[node].stop()
        bed.start(node, env=shift_clock(bed, node, shift_s))
    Client(bed, "n1").create()
    for node, offset in (("n1", 50), ("n2", 40), ("n3", 30), ("n2", 20), ("n1", 10)):
        client = Client(bed, node)
        store(client, {"reader": offset})
        expect_stored(client, {"reader": offset})


@case(4, ram=("n4",), oracle=False, weight=15, env=PLUGIN, steady=False)
def test_a_waiting_offset_yields_to_a_rewind_after_all_copies_have_restarted(bed):
    successor = Client(bed, "n1").create()
    bed.await_copies("n1")
    former = Client(bed, "n4")
    store(former, {"erased": 500, "reader": 500})
    expect_stored(former, {"reader": 500})
    with cut_off(bed, "n4"):
        store(former, {"erased": 510, "reader": 510})
        time.sleep(1)
        bed.ctl("n1", "reset_offset", "--stream", "events", "--reference", "erased", tool="rabbitmq-streams")
        store(successor, {"reader": 1})
        expect_stored(successor, {"reader": 1})
        bed.power_off("n1", "n2", "n3")
        bed.start("n1", "n2", "n3")
    expect_stored(former, {"reader": 1})
    former.send(QUERY_OFFSET, bytes(4) + text("erased") + text("events"))
    eq(struct.unpack_from(">H", former.expect(QUERY_OFFSET | ANSWER), 4)[0], NO_OFFSET)
