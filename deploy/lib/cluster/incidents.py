"""Finds the faults of a node that a cluster hides from its clients: unrequested exits and alarming log lines.

The drill and every suite that starts nodes use these rules. An incident is a line of text, and a test that
provokes one names it with a regular expression.
"""

import dataclasses
import pathlib
import re
import signal
from collections.abc import Collection, Iterable

REFUSED_START = r"exited with status (1|77|78)\b"
DIVERGED_STORE = r"data has diverged|has committed entries that the other nodes lack"
DIVERGED_COPY = r"on this node differs from"
QUEUE_FAULT = r"after an internal fault"
DEFECT = rf"assertion failed: |terminate called|sent an invalid message|the store failed|{QUEUE_FAULT}"
# AMQP 0-9-1 and STOMP have no code for an outage, so only the text tells an outage from a defect.
INTERNAL_ERROR = r"INTERNAL_ERROR|internal[-_]error"
OUTAGE = (r"majority|leader|unavailable|down or inaccessible|not answer|no answer|outcome is unknown|"
          r"nothing was changed|not committed|being deleted|has left the cluster|has not applied|"
          r"cannot ask the cluster|has waited for an outage|caller has gone|"
          r"min-confirm-discs|\bstop(s|ped|ping)\b|client has gone|backend|this cluster is ")
STOP = r"node \S+ stops: "
REQUESTED_STOP = STOP + "(asked by an operator|SIGTERM|SIGINT)"
# A node that is stopped during a fault cannot finish its work. It logs that, and exits with this status.
GIVING_UP = r"this node stops and gives up |the node has not stopped within "
WORK_GIVEN_UP = 75

_NOTABLE = re.compile("|".join((DIVERGED_STORE, DIVERGED_COPY, DEFECT, INTERNAL_ERROR, STOP, GIVING_UP)))


@dataclasses.dataclass(frozen=True)
class Exit:
    """The end of a node's process."""

    status: int  # A negative status is the number of a signal, as in `subprocess`.
    signals: Collection[int] = ()  # The harness has sent these signals to the process.

    def __str__(self) -> str:
        if self.status < 0:
            return f"the node was ended by signal {-self.status} ({signal.strsignal(-self.status)})"
        return f"the node exited with status {self.status}"


def _notable_lines(logs: Iterable[pathlib.Path]) -> list[str]:
    lines: list[str] = []
    for path in logs:
        if path.is_file():
            with open(path, errors="replace") as log:
                lines += (line.strip() for line in log if _NOTABLE.search(line))
    return lines


def _is_alarming(line: str) -> bool:
    if re.search(INTERNAL_ERROR, line):
        return not re.search(OUTAGE, line)
    return not re.search(REQUESTED_STOP + "|" + GIVING_UP, line)


def find(node: str, exits: Iterable[Exit], logs: Iterable[pathlib.Path]) -> list[str]:
    """The incidents of one node, each of which begins with `node`."""
    lines, found = _notable_lines(logs), []
    logged_stops = sum(bool(re.search(STOP + "(?!SIGTERM)", line)) for line in lines)
    has_given_up = any(re.search(GIVING_UP, line) for line in lines)
    for end in exits:
        is_orderly = end.status == 0 or end.status == WORK_GIVEN_UP and has_given_up
        if -end.status in end.signals or is_orderly and signal.SIGTERM in end.signals:
            continue
        if is_orderly and logged_stops:  # The line gives the reason, and is judged below.
            logged_stops -= 1
            continue
        found.append(f"{node}: {end}")
    return found + [f"{node} logged: {line[:600]}" for line in dict.fromkeys(lines) if _is_alarming(line)]


def unexpected(found: Iterable[str], expected: Collection[str]) -> list[str]:
    """The incidents that match none of the regular expressions."""
    return [text for text in found if not any(re.search(pattern, text) for pattern in expected)]


def describe(found: list[str], most: int = 6) -> str:
    """The text of a failure."""
    more = [f"and {len(found) - most} more"] if len(found) > most else []
    return "\n     ".join(["unexpected incidents:", *found[:most], *more])
