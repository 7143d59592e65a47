"""Streams on three nodes: what readers see when the leader goes, and what a node that was away gets."""

import json
import time

from harness import case, check, eq, until
from test_copies import ALL, STRIKES, leader
from test_durable import may_stop
from traffic import PERSISTENT, Publisher, Worker

STREAM = {"x-queue-type": "stream"}


class Reader(Worker):
    """Reads a stream from its beginning, and keeps offsets and bodies."""

    def __init__(self, bed, host, queue, prefetch=50):
        self.queue, self.prefetch, self.offsets, self.bodies = queue, prefetch, [], []
        super().__init__(bed, host, f"reader-{host}-{queue}")

    def work(self, channel):
        channel.basic_qos(prefetch_count=self.prefetch)
        start = {"x-stream-offset": self.offsets[-1] + 1 if self.offsets else "first"}
        for method, properties, body in channel.consume(self.queue, arguments=start, inactivity_timeout=0.1):
            if method is not None:
                self.offsets.append(properties.headers["x-stream-offset"])
                self.bodies.append(body.decode())
                channel.basic_ack(method.delivery_tag)
            if self.over.is_set():
                break
            if not channel.is_open or not channel.consumer_tags:
                return


@case(weight=10, oracle=False, table=STRIKES, long={"hangs", "is_cut_off", "has_its_app_stopped"},
      steady=False)
def test_readers_go_on_when_the_leader(bed, strike):
    bed.channel("n1").queue_declare("q", durable=True, arguments=STREAM)
    first = until(lambda: leader(bed, "n1"), "a leader")
    here, there = (name for name in ALL if name != first)
    publisher, reader = Publisher(bed, here, "q", pause=0.001), Reader(bed, there, "q")
    publisher.wait_more(300)
    strike(bed, first)
    publisher.wait_more(300)
    publisher.finish()
    until(lambda: len(reader.bodies) >= publisher.sent, "everything came",
          last=lambda: len(reader.bodies))
    eq([publisher.errors, publisher.nacked, reader.errors, reader.channels], [[], 0, [], 1])
    eq(reader.offsets, list(range(publisher.sent)))
    eq(reader.bodies, [f"{here}-q {number}" for number in range(1, publisher.sent + 1)])


def ends(bed, asked):
    """{node: last offset} of the copies of q."""
    out = bed.ctl(asked, "--silent", "--formatter", "json", "stream_status", "q",
                  tool="rabbitmq-streams").text
    return {row["node"]: row.get("committed_offset") for row in json.loads(out[out.index("["):])}


@case(weight=10, oracle=False)
def test_a_node_that_was_away_gets_what_it_lacks(bed):
    """Also a copy that comes later has all of it, and reads it when it leads."""
    bed.channel("n1").queue_declare("q", durable=True, arguments=STREAM)
    channel = bed.channel("n1", confirm=True)
    for i in range(200):
        channel.basic_publish("", "q", str(i), PERSISTENT)
    bed["n3"].kill()
    for i in range(200, 400):
        channel.basic_publish("", "q", str(i), PERSISTENT)
    bed.start("n3")
    until(lambda: ends(bed, "n3") == {bed[name].node: 399 for name in ALL}, "all copies at the end",
          last=lambda: ends(bed, "n3"))
    bed.ctl("n1", "delete_replica", "q", bed["n2"].node, tool="rabbitmq-streams")
    until(lambda: bed["n2"].node not in ends(bed, "n1"), "two copies", last=lambda: ends(bed, "n1"))
    bed.ctl("n1", "add_replica", "q", bed["n2"].node, tool="rabbitmq-streams")
    until(lambda: ends(bed, "n1").get(bed["n2"].node) == 399, "a whole third copy",
          last=lambda: ends(bed, "n1"))
    # The copy has a vote a moment after it has the data.
    until(lambda: may_stop(bed, "n1"), "the others can go on without n1")
    bed["n1"].kill()
    bed["n3"].kill()
    bed.start("n3")
    reader = Reader(bed, "n3", "q")
    until(lambda: len(reader.bodies) >= 400, "the whole stream", last=lambda: len(reader.bodies))
    reader.finish()
    eq(reader.bodies, [str(i) for i in range(400)])
    check(reader.offsets == list(range(400)), reader.offsets[:5])


@case(2, weight=8, oracle=False)
def test_with_two_disc_nodes_the_second_copy_may_be_lost(bed):
    """It has no vote, as that of a classic queue."""
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments=STREAM)
    until(lambda: len(bed.rows("n1", "list_queues", "members")[0]["members"]) == 2, "a second copy")
    channel.basic_publish("", "q", "before", PERSISTENT)
    time.sleep(1)  # in which it would get a vote
    bed["n2"].kill()
    channel.basic_publish("", "q", "after", PERSISTENT)
    reader = Reader(bed, "n1", "q")
    until(lambda: reader.bodies == ["before", "after"], "both are read", last=lambda: reader.bodies)
