"""What an operator has said about a queue holds under every leader."""

from harness import case, eq, until
from test_copies import QUORUM, fill, leader
from test_durable import ALL, copies, may_stop
from test_streams import STREAM


def row_of(bed, asked):
    row, = bed.rows(asked, "list_queues", "state", "messages", "messages_ready", "consumers")
    return row


@case(weight=12, oracle=False, table={"classic": None, "quorum": QUORUM})
def test_a_pause_outlives_leaders_and_restarts(bed, arguments):
    held = {"state": "paused", "messages": 5, "messages_ready": 5, "consumers": 1}
    bed.channel("n1").queue_declare("q", durable=True, arguments=arguments)
    until(lambda: may_stop(bed, "n1"), "all copies vote")
    bed.ctl("n2", "pause_queue", "q")
    bed.channel("n3").basic_consume("q", lambda *_: None, auto_ack=True)
    fill(bed, "n2", 0, 5)
    bed["n1"].kill()
    until(lambda: row_of(bed, "n3") == held, "the next leader holds them", last=lambda: row_of(bed, "n3"))
    bed.power_off("n2", "n3")
    bed.start(*ALL)
    bed.channel("n3").basic_consume("q", lambda *_: None, auto_ack=True)
    until(lambda: row_of(bed, "n3") == held, "it holds them still", last=lambda: row_of(bed, "n3"))
    bed.ctl("n1", "resume_queue", "q")
    until(lambda: row_of(bed, "n3")["messages"] == 0, "the consumer gets them")


@case(weight=8, oracle=False)
def test_an_age_that_was_set_later_holds_under_the_next_leader(bed):
    bed.channel("n1").queue_declare("q", durable=True,
                                    arguments={**STREAM, "x-stream-max-segment-size-bytes": 1})
    until(lambda: may_stop(bed, "n1"), "all copies vote")
    bed.ctl("n1", "set_stream_retention_policy", "q", "1s", tool="rabbitmq-streams")
    first = until(lambda: leader(bed, "n1"), "a leader")
    bed[first].kill()
    other = next(name for name in ALL if name != first)
    fill(bed, other, 0, 5)
    until(lambda: row_of(bed, other)["messages"] == 1, "the last segment alone",
          last=lambda: row_of(bed, other))


@case(weight=6, oracle=False)
def test_an_initial_size_leaves_streams_that_exist_alone(bed):
    channel = bed.channel("n1")
    channel.queue_declare("q", durable=True, arguments=STREAM)
    channel.queue_declare("later", durable=True)
    bed.ctl("n1", "set_policy", "small", "^(q|new)$", '{"initial-cluster-size": 1}', "--apply-to", "queues")
    channel.queue_declare("new", durable=True, arguments=STREAM)
    eq(len(copies(bed, "n1", "new")), 1)
    bed.ctl("n1", "set_policy", "one", "^later$", '{"replicas": 1}', "--apply-to", "queues")
    until(lambda: len(copies(bed, "n1", "later")) == 1, "the nodes have followed both policies")
    eq(copies(bed, "n1"), set(ALL))
