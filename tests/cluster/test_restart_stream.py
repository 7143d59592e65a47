"""`rabbitmq-streams restart_stream` in a cluster."""

from harness import case, eq, until
from test_stream_protocol_nodes import PLUGIN, connect


@case(oracle=False, weight=6, env=PLUGIN)
def test_restart_stream_elects_a_leader_and_keeps_the_clients(bed):
    client = connect(bed, "n1")
    eq([client.create("s"), client.declare(0, "s"), client.subscribe(0, "s")], [1, 1, 1])

    def restart(*words):
        """A replica may still be starting, so the command is repeated until it succeeds."""
        def attempt():
            done = bed.ctl("n2", "restart_stream", "s", *words, code=None, tool="rabbitmq-streams")
            return done.returncode == 0 and done.text
        return until(attempt, "restart_stream", 60)

    client.publish(0, "a")
    assert bed["n3"].node in restart("--preferred-leader-node", bed["n3"].node)
    client.publish(0, "b", 2)
    assert "has held a new election" in restart()
    client.publish(0, "c", 3)
    eq([client.chunk().bodies() for _ in range(3)], [["a"], ["b"], ["c"]])
