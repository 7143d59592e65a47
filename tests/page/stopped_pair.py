"""Starts the nodes for nodes.mjs. One has a disc alarm, and the other has led queues and stopped in order."""

import contextlib

import node
from harness import until

VHOSTS = ("north", "south")


@contextlib.contextmanager
def running(folder):
    first, second = (node.Node("warren", name, folder, plugins=("rabbitmq_management",), steady=True)
                     for name in ("alarmed", "stopped"))
    try:
        for member in (first, second):
            member.start()
        for words in (["stop_app"], ["join_cluster", first.name], ["start_app"]):
            second.ctl(*words)
        for vhost in VHOSTS:
            second.http("PUT", f"/api/vhosts/{vhost}", {})
            queue = f"/api/queues/{vhost}/{vhost}-jobs"
            second.http("PUT", queue, {"durable": True})
            until(lambda: len(first.http("GET", queue)[1].get("online", ())) == 2, "the second copy")
        second.ctl("stop_app")
        until(lambda: len(first.http("GET", "/api/failovers")[1]) >= len(VHOSTS), "the changes of leader")
        first.ctl("set_disk_free_limit", "900000GB")
        yield first
    finally:
        for member in (second, first):
            member.stop()
