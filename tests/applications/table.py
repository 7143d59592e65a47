"""Reads and writes the table of results in docs/develop/failover.md."""

import collections
import re

from applications import COMMANDS
from events import EVENTS, HICCUPS
from harness import TOP

PAGE = TOP / "docs/develop/failover.md"
WARREN, RABBITMQ = "Warren", "RabbitMQ"
Counts = collections.namedtuple("Counts", "lost doubled stuck")


def documented():
    """{(event, broker): {application: Counts}}. The results of a run have the same form."""
    rows = re.findall(rf"^\| ([\w. ]+) \| ({WARREN}|{RABBITMQ}) \| ([\d/ |]+) \|$", PAGE.read_text(), re.M)
    return {(event.replace(" ", "_"), broker):
            {name: Counts(*map(int, cell.split("/")))
             for name, cell in zip(COMMANDS, cells.split("|"), strict=True)}
            for event, broker, cells in rows}


def formatted(results):
    lines = [f"| event | broker | {' | '.join(COMMANDS)} |", "|---" * (2 + len(COMMANDS)) + "|"]
    for event in (*HICCUPS, *EVENTS):
        for broker in (WARREN, RABBITMQ):
            if row := results.get((event, broker)):
                cells = " | ".join("/".join(map(str, row[name])) for name in COMMANDS)
                lines.append(f"| {event.replace('_', ' ')} | {broker} | {cells} |")
    return "\n".join(lines)
