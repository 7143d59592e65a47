"""A primary and a standby cluster of the drill's own, and the faults that move the clients between them."""

import argparse
import json
import signal
import time
from collections.abc import Callable
from typing import Any

import own
import pika
import sites
from hosts import Host
from load import PERSISTENT
from plan import Fault
from report import Row

DELAY_MS = 25  # each way between the sites
BACKLOG_QUEUE, BACKLOG = "drill-backlog", 100


class TwoSites(own.Cluster):
    """`nodes` is the site that serves clients. Every fault swaps it with `standby`."""

    def __init__(self, options: argparse.Namespace, say: Callable[[str], None], kind: str) -> None:
        super().__init__(options, say, kind)
        self.standby = sites.second_names(len(self.nodes))

    def host_names(self) -> list[str]:
        return [*self.nodes, *self.standby]

    def hosts_of(self, site: list[str]) -> list[Host]:
        return [self.cluster[name] for name in site]

    def start_nodes(self) -> None:
        sites.separate(self.hosts_of(self.standby))
        for site in (self.nodes, self.standby):
            self.form(site)
        sites.delay(self.cluster, DELAY_MS)
        sites.follow(self.cluster[self.standby[0]], self.hosts_of(self.nodes))

    def dial(self, name: str) -> pika.BlockingConnection:
        """Clients know the names of the first site, which lead to the primary, as records in DNS would."""
        return super().dial(self.nodes[self.load.nodes.index(name)])

    def tell_standby(self, *words: str) -> Any:
        return json.loads(sites.standby_command(self.cluster[self.standby[0]], *words, "--formatter", "json"))

    def settle(self) -> dict[str, str]:
        self.until(self.whole, "not every copy of every queue is back")
        self.require_flow()
        return {}

    def play_on(self, fault: Fault) -> None:
        page = self.load.ledger.turn()
        self.settle()
        self.leave_backlog()
        self.say(f"{fault.name}: {fault.about}")
        self.load.measure(set())
        row = Row(fault.name, fault.budget_ms)
        unprotected = self.lose_site() if fault.name == "site-loss" else self.switch_over()
        self.require_flow()
        row.gaps = self.load.gaps()
        self.say(f"   longest gap: {row.gaps}")
        self.collect_backlog()
        self.load.ledger.excuse(unprotected)
        self.load.count(row, page, 30)
        self.rows.append((row, page))
        if fault.name == "site-loss":
            self.bring_site_back()

    def leave_backlog(self) -> None:
        """The load's consumers keep their queues empty, so these messages are what the standby must hold."""
        stream = self.load.ledger.streams.get("backlog") or self.load.ledger.stream("backlog")
        with self.dial(self.load.nodes[0]) as link:
            channel = link.channel()
            channel.queue_declare(BACKLOG_QUEUE, durable=True)
            channel.confirm_delivery()
            stream.new_channel()
            for _ in range(BACKLOG):
                number, body = stream.send()
                channel.basic_publish("", BACKLOG_QUEUE, body, PERSISTENT)
                stream.confirm(number)
        sites.standby_command(self.cluster[self.standby[0]], "wait")

    def collect_backlog(self) -> None:
        with self.dial(self.load.nodes[0]) as link:
            channel = link.channel()
            while (got := channel.basic_get(BACKLOG_QUEUE, auto_ack=True))[0] is not None:
                self.load.ledger.deliver(got[2], got[0].redelivered)

    def switch_over(self) -> dict[str, range]:
        """Returns the messages that may be lost, which are none."""
        sites.standby_command(self.cluster[self.standby[0]], "switchover")
        self.nodes, self.standby = self.standby, self.nodes
        return {}

    def lose_site(self) -> dict[str, range]:
        """Returns the messages that were confirmed after the time up to which the standby was complete."""
        history = []
        for _ in range(50):
            history.append((self.load.ledger.settled(), time.time() * 1000))
            time.sleep(0.02)
        for host in self.hosts_of(self.nodes):
            host.signal(signal.SIGKILL)
        for host in self.hosts_of(self.nodes):
            host.wait_gone()
        sent = self.load.ledger.sent()
        complete_until_ms = self.tell_standby("promote")["complete_until_ms"]
        self.nodes, self.standby = self.standby, self.nodes
        copied = [counts for counts, ms in history if ms <= complete_until_ms]
        safe = copied[-1] if copied else {}
        # `leave_backlog` has waited for the standby, so the backlog has no excuse.
        return {name: range(safe.get(name, 0), end) for name, end in sent.items() if name != "backlog"}

    def bring_site_back(self) -> None:
        """Starts the lost site, which must be fenced, and makes it the standby."""
        self.say("   the lost site returns, is fenced, and becomes the standby")
        for host in self.hosts_of(self.standby):
            host.start(env=self.env, wait=False)
        for host in self.hosts_of(self.standby):
            host.wait_ready(120)
        self.until(lambda: str(self.tell_standby("status")["role"]) == "fenced",
                   "the former primary is not fenced")
        sites.follow(self.cluster[self.standby[0]], self.hosts_of(self.nodes), "--discard-data")
