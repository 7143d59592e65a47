"""A person's own cluster: the drill loads it and measures, the person breaks it.

Nothing there is touched but queues named `drill-...`, which are deleted at the end. Owner: deploy/drill.
"""

import argparse
import contextlib
import os
import secrets
import time
from collections.abc import Callable

import pika
import pika_connections
from ledger import Page
from load import LOST, Load, LoadError, reason
from plan import Fault
from report import Played, Row


def parameters(uri: str) -> tuple[str, pika.URLParameters]:
    """Pika's parameters for a URI; a name for its node without the password."""
    try:
        found = pika.URLParameters(uri)
    except Exception:  # Pika says it in many ways, and none helps
        found = None
    if not found or not found.host or not uri.startswith(("amqp://", "amqps://")):
        raise LoadError(f"`{uri}` is no AMQP URI (amqp://user:password@host:5672/vhost)")
    found.socket_timeout, found.stack_timeout, found.connection_attempts = 2, 5, 1
    return f"{found.host}:{found.port}", found


class Cluster:
    """The given nodes under load, from `with` to its end."""

    def __init__(self, options: argparse.Namespace, say: Callable[[str], None]) -> None:
        self.options, self.say = options, say
        self.rows: Played = []
        self.nodes = dict(parameters(uri) for uri in options.uri)
        self.turn = 0

    def dial(self, name: str) -> pika.BlockingConnection:
        return pika_connections.connect(self.nodes[name])

    def __enter__(self) -> "Cluster":
        for name in self.nodes:
            try:
                self.dial(name).close()
            except LOST as why:
                raise LoadError(f"no way into {name}: {reason(why)}\n"
                                "The drill begins with a cluster that is whole.") from None
        name = f"drill-{os.getpid()}-{secrets.token_hex(3)}"
        self.load = Load(name, self.nodes, self.dial, self.options.queues)
        try:
            self.load.start()
            self.say(f"load runs through {', '.join(self.nodes)}, on queues named {name}.*")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.load.stop()
        if left := self.load.delete():
            self.say(f"!! these queues could not be deleted, please do it: {' '.join(left)}")

    def calm(self) -> None:
        self.load.go_home()
        if late := self.load.wait_flow():
            raise LoadError("with nothing broken, clients do not get on: " + "; ".join(late))

    def compare(self) -> None:
        """The baseline row, measured without a fault."""
        page = self.load.ledger.turn()
        self.calm()
        self.rows.append((Row("nothing broken", gaps=self.load.calm()), page))

    def watch(self, seconds: float) -> None:
        """Measures without asking for any fault."""
        page = self.load.ledger.turn()
        self.calm()
        self.load.measure()
        end = time.monotonic() + seconds
        self.say(f"watching for {seconds:g} s: break what you like")
        while (left := end - time.monotonic()) > 0:
            time.sleep(min(left, 10))
            left = max(0, end - time.monotonic())
            self.say(f"   {left:.0f} s left; longest gap so far: {self.load.gaps()}")
        self.close(Row("watched"), page)

    def play(self, fault: Fault) -> None:
        """Tells the user what to break, and measures until it is repaired."""
        if not fault.do:
            reasons = {"flipped-bit": "it damages data", "noisy-host": "it moves leaders between its stalls",
                       "exactly-once": "it moves leaders between its faults"}
            why = reasons.get(fault.name, "it needs a certain layout of nodes")
            note = f"{why}, so it is played only on a cluster of the drill's own"
            self.rows.append((Row(fault.name, note=note), None))
            return
        names = list(self.nodes)
        victim = names[self.turn % len(names)]
        self.turn += 1
        page = self.load.ledger.turn()
        self.calm()
        where = "on every host, one after the other" if fault.each else f"on the host of {victim}"
        where = "on every host at the same moment" if fault.together else where
        self.say(f"next: {fault.name} ({fault.about})\n   {where}:\n      {fault.do}")
        self.wait("press Enter, then do it")
        self.load.measure(None if fault.each else {victim})
        if fault.undo:
            self.say(f"   measuring. Give it some seconds; then, to mend it:\n      {fault.undo}")
        if fault.blocks:
            self.wait("press Enter as soon as it is mended")
            self.load.measure({victim}, afresh=True)
        else:
            with self.load.beside_limping_host() if fault.limps else contextlib.nullcontext():
                self.wait("press Enter when every node is back")
        name = fault.name if fault.each or fault.together else f"{fault.name} {victim}"
        self.close(Row(name, fault.budget_ms), page)

    @staticmethod
    def wait(text: str) -> None:
        try:
            input(f"   {text} ")
        except EOFError:
            raise LoadError("nobody there to press Enter; --watch SECONDS only looks on") from None

    def close(self, row: Row, page: Page) -> None:
        late = self.load.wait_flow()
        row.note = "clients that did not get on within 60 s: " + "; ".join(late) if late else ""
        row.gaps = self.load.gaps()
        self.rows.append((row, page))
