"""A node whose disc is put back to an older state: noticed, said, made good."""

import json
import shutil
import time

from harness import case, check, eq, incidents, until
from test_witness import await_record, join_witness
from traffic import PERSISTENT

QUORUM = {"x-queue-type": "quorum"}


def identity(host):
    """Of the host's node, as it stands on its disc."""
    (state,) = host.lib.rglob("cluster.json")
    return json.loads(state.read_text())["node_id"]


def said_by(host):
    """What the host's node wrote to its logs."""
    return "".join(path.read_text() for path in host.log.glob("*.log"))


def copied(bed, name):
    """Copies a node's data while the node stands. What it gives puts the copy back and tells the identity."""
    host = bed[name]
    data, copy = host.lib / "mnesia", host.folder / "copy"
    host.stop()
    shutil.copytree(data, copy)
    bed.start(name)

    def put_back():
        shutil.rmtree(data)
        shutil.copytree(copy, data)
        return identity(host)
    return put_back


@case(weight=15, oracle=False)
def test_a_node_with_an_older_copy_of_its_data_comes_back_as_a_new_member(bed):
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    channel = bed.channel("n1", confirm=True)
    publish(channel, range(100))
    put_back = copied(bed, "n3")
    publish(channel, range(100, 200))
    bed.await_complete("n3")
    bed["n3"].kill()
    former = put_back()
    bed.start("n3", wait=False)
    until(lambda: identity(bed["n3"]) != former, "the node comes back under another identity", 60)
    said = said_by(bed["n1"]) + said_by(bed["n2"])
    check("lost entries that it had acknowledged" in said, said[-2000:])
    bed["n3"].wait_ready(60)
    until(lambda: bed.status("n1")["can_lose"]["metadata"] == 1, "everybody counts again",
          last=lambda: bed.status("n1")["can_lose"])
    publish(channel, range(200, 210))
    eq(bed.drain("n3", "q"), [str(i) for i in range(210)])


@case(weight=20, oracle=False)
def test_an_older_copy_is_noticed_whoever_leads(bed):
    """The node that leads knows nothing of what was acknowledged to the one before it."""
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    publish(bed.channel("n1", confirm=True), range(100))
    put_back = copied(bed, "n3")
    publish(bed.channel("n1", confirm=True), range(100, 200))
    bed.await_complete("n3")
    bed.status("n2")  # n2 asks all others how much they have
    bed["n3"].kill()
    bed["n1"].kill()
    bed.start("n1")
    former = put_back()
    bed.start("n3", wait=False)
    until(lambda: identity(bed["n3"]) != former, "the node comes back under another identity", 60)
    bed["n3"].wait_ready(60)
    until(lambda: bed.status("n1")["can_lose"]["metadata"] == 1, "everybody counts again",
          last=lambda: bed.status("n1")["can_lose"])
    eq(bed.drain("n3", "q"), [str(i) for i in range(200)])


@case(2, weight=10, oracle=False)
def test_of_two_nodes_it_keeps_its_identity_and_gets_the_data_again(bed):
    """Nobody is elected without the vote of the other one, which has the data."""
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    publish(bed.channel("n1", confirm=True), range(100))
    put_back = copied(bed, "n2")
    until(lambda: bed.status("n1")["can_lose"]["may_stop"] == 1, "both vote again")
    await_two_discs(bed, "n1")
    publish(bed.channel("n1", confirm=True), range(100, 200))
    led = said_by(bed["n1"]).count("became leader of 1 queues")
    bed["n2"].kill()
    former = put_back()
    bed.start("n2")
    # Once it was not leader for a moment, it no longer knows what the other had acknowledged.
    until(lambda: "lost entries that it had acknowledged" in said_by(bed["n1"]) or
          said_by(bed["n1"]).count("became leader of 1 queues") > led,
          "the other node notices, or is elected anew")
    publish(bed.channel("n2", confirm=True), range(200, 210))
    bed["n1"].kill()
    bed.start("n1")
    eq(bed.drain("n2", "q"), [str(i) for i in range(210)])
    eq(identity(bed["n2"]), former)


def snapshot_of(host):
    """Copies the data of a node that is down. The result puts the copy back."""
    data, copy = host.lib / "mnesia", host.folder / "snapshot"
    shutil.copytree(data, copy, ignore=shutil.ignore_patterns("RESERVE"))

    def put_back():
        shutil.rmtree(data)
        copy.rename(data)
    return put_back


def await_two_discs(bed, name):
    until(lambda: [row["confirm_discs"] for row in bed.rows(name, "list_queues", "confirm_discs")] == [2],
          "both copies are up to date", 60)


@case(2, weight=15, oracle=False)
def test_a_restored_leader_of_two_nodes_gives_its_queue_to_the_newer_copy(bed):
    bed.channel("n1").queue_declare("q", durable=True)
    publish(bed.channel("n1", confirm=True), range(5))
    bed["n1"].kill()
    put_back = snapshot_of(bed["n1"])
    bed.start("n1")
    await_two_discs(bed, "n1")
    publish(bed.channel("n1", confirm=True), range(5, 20))
    bed.power_off("n1", "n2")
    put_back()
    bed.start("n1", "n2")
    eq(bed.drain("n1", "q"), [str(i) for i in range(20)])


@case(2, weight=25, oracle=False)
def test_a_restored_node_that_started_alone_yields_when_it_meets_its_partner(bed):
    bed.channel("n1").queue_declare("q", durable=True)
    publish(bed.channel("n1", confirm=True), range(5))
    bed["n2"].stop()
    bed["n1"].stop()
    put_back = snapshot_of(bed["n1"])
    bed.start("n1", "n2")
    bed.await_votes("n1", "n2")
    await_two_discs(bed, "n1")
    publish(bed.channel("n1", confirm=True), range(5, 20))
    bed.power_off("n1", "n2")
    put_back()
    bed.expect(incidents.DIVERGED_STORE)
    former = identity(bed["n1"])
    bed.start("n1")
    bed.start("n2")
    until(lambda: identity(bed["n1"]) != former, "the restored node joins as a new member", 90)
    eq(bed.drain("n2", "q"), [str(i) for i in range(20)])
    until(lambda: "the former store is kept in" in said_by(bed["n1"]), "its store is kept")


@case(joined=False, weight=25, oracle=False, conf="warren.command_timeout = 30000\n", long=True)
def test_a_restored_node_that_waits_for_the_witness_does_not_stop_its_partner(bed):
    """n1 has no lease on the metadata until n2 has started. The setting lets publishes wait for that."""
    bed.join("n2", "n1")
    join_witness(bed)
    bed.channel("n1").queue_declare("q", durable=True, arguments=QUORUM)
    await_two_discs(bed, "n1")
    put_back = copied(bed, "n2")
    bed.await_votes("n1", "n2", "n3")
    await_record(bed, "n1")
    await_two_discs(bed, "n1")
    publish(bed.channel("n1", confirm=True), range(10))
    bed["n2"].kill()
    publish(bed.channel("n1", confirm=True), range(10, 20))
    bed["n3"].kill()
    put_back()
    bed.start("n2")
    until(lambda: "it waits for" in said_by(bed["n2"]), "the restored node waits for the witness")
    channel = bed.channel("n1", confirm=True)
    for number in range(20, 50):  # A vote for the restored node would stop the queue in this time.
        publish(channel, [number])
        time.sleep(0.1)
    bed.start("n3", wait=False)
    await_record(bed, "n1")
    await_two_discs(bed, "n1")
    eq(bed.drain("n2", "q"), [str(i) for i in range(50)])


def publish(channel, numbers):
    for number in numbers:
        channel.basic_publish("", "q", str(number), PERSISTENT)
