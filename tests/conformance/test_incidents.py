"""The harness notices a crash of a node, even if the test has not used the node afterwards."""

import os
import signal

from harness import case, eq


@case("own", oracle=False, reason="the subject is the harness")
def test_only_the_unrequested_exit_of_a_node_is_reported(env):
    node = env.suite.nodes.make(env.name("crash"))
    node.start().kill9()
    os.kill(node.start().process.pid, signal.SIGKILL)
    node.process.wait(60)
    node.start().stop()
    eq(node.take_incidents(), [f"{node.folder.name}: the node was ended by signal 9 (Killed)"])
    eq(node.take_incidents(), [])
