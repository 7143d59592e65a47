"""A fatal signal is reported in the log, and by the next start."""

import ctypes
import json
import os
import re
import resource
import signal

from harness import case, eq

FATAL = {name: getattr(signal, name) for name in ("SIGSEGV", "SIGBUS", "SIGABRT")}


@case("own", oracle=False, reason="RabbitMQ writes a crash dump instead", table=FATAL)
def test_a_fatal_signal_is_logged_with_a_stack_and_reported_once_by_the_next_start(env, fatal):
    # ThreadSanitizer blocks all signals during a handler, so the node exits as process 1 of a container does.
    status = 128 + fatal if "TSAN_OPTIONS" in os.environ else -fatal
    node = env.suite.nodes.make(env.name("crash"))
    node.expect(f"ended by signal {fatal:d} ", f"exited with status {status}").start()
    resource.prlimit(node.process.pid, resource.RLIMIT_CORE, (0, 0))
    # kill() may choose a thread that is just starting, whose stack has only the C library's frames.
    eq(ctypes.CDLL(None).tgkill(node.process.pid, node.process.pid, int(fatal)), 0)
    eq(node.process.wait(60), status)
    assert re.search(rf"crashed with {fatal.name} .*process {os.getpid()} has sent", node.log_text())
    assert re.search(r"#\d+ 0x[0-9a-f]+ \S*warren", node.log_text()), node.log_text()
    node.start().stop()
    node.start()
    eq(len(re.findall(rf"previous run of this node crashed at .* with {fatal.name}", node.log_text())), 1)
    events = json.loads(node.ctl("list_events", "details", "--kind", "node_crashed", "--formatter=json").out)
    eq([event["details"]["signal"] for event in events], [fatal.name])
    node.stop()
