"""The drill's final table and its exit code."""

import dataclasses
import typing

from ledger import Page

HEAD = ("fault", "confirms", "deliveries", "budget", "node's clients", "lost", "duplicated", "out of order",
        "")
BUSY = 0.1  # seconds that this machine may keep the drill waiting before the table says so
ALLOWED_SLOWDOWN = 2  # of the median confirm beside a host that limps


@dataclasses.dataclass
class Gaps:
    """The longest times without a confirm and without a delivery, in seconds."""
    confirms: float = 0.0    # of clients whose node was not touched
    deliveries: float = 0.0
    moved: float = 0.0       # of those whose node was broken, until they are served elsewhere
    stall: float = 0.0       # how long the drill's own machine kept it waiting
    who: str = ""            # the client that waited longest on an untouched node

    def longest(self) -> float:
        return max(self.confirms, self.deliveries)

    def worst(self, other: "Gaps") -> "Gaps":
        """The maximum of each gap."""
        return Gaps(max(self.confirms, other.confirms), max(self.deliveries, other.deliveries),
                    max(self.moved, other.moved), max(self.stall, other.stall),
                    max(self, other, key=Gaps.longest).who)

    def __str__(self) -> str:
        return (f"confirms {self.confirms * 1000:.0f} ms, deliveries {self.deliveries * 1000:.0f} ms"
                + (f" ({self.who})" if self.who else ""))


class Pace(typing.NamedTuple):
    """The median confirm of the slowest publisher on a healthy node, in seconds."""
    healthy: float
    limping: float


@dataclasses.dataclass
class Row:
    """One fault as it was played."""
    name: str
    budget_ms: int = 0
    gaps: Gaps | None = None  # None: it was not played, and `note` says why
    lost: int = 0
    twice: int = 0
    marked: int = 0
    disorder: int = 0
    note: str = ""
    broken: bool = False   # the cluster did not come back from it
    within_lag: int = 0    # lost with a site, and confirmed after the standby's last complete copy
    pace: Pace | None = None
    is_incident: bool = False  # `note` names an unrequested exit of a node, or an alarming line of its log

    def failures(self, times: bool = True) -> list[str]:
        if self.is_incident:
            return ["NODE FAILED"]
        if self.gaps is None:
            return ["NOT BACK"] if self.broken else []
        found = [word for word, count in (("LOST", self.lost), ("DUPLICATED", self.twice),
                                          ("OUT OF ORDER", self.disorder)) if count]
        late = times and self.budget_ms and self.gaps.longest() * 1000 > self.budget_ms
        slow = times and self.pace and self.pace.limping > ALLOWED_SLOWDOWN * self.pace.healthy
        return found + (["LATE"] if late else []) + (["SLOW"] if slow else [])


Played = list[tuple[Row, Page | None]]  # Each row with the page of the ledger that counts its messages.


def span(seconds: float) -> str:
    return f"{seconds * 1000:.0f} ms" if seconds < 10 else f"{seconds:.0f} s"


def verdict(row: Row, times: bool) -> str:
    found = row.failures(times)
    if "LATE" in found and row.gaps and row.gaps.stall > BUSY:
        found.append(f"machine busy for {span(row.gaps.stall)}")
    return ", ".join(found) or ("ok" if row.gaps else "not played")


def with_allowed(count: int, allowed: int) -> str:
    return f"{count} (+{allowed})" if allowed else str(count)


def cells(row: Row, times: bool) -> list[str]:
    gaps = row.gaps
    if gaps is None:
        return [row.name, "-", "-", "-", "-", "-", "-", "-", verdict(row, times)]
    budget = span(row.budget_ms / 1000) if row.budget_ms and times else "-"
    moved = span(gaps.moved) if gaps.moved else "-"
    return [row.name, span(gaps.confirms), span(gaps.deliveries), budget, moved,
            with_allowed(row.lost, row.within_lag), with_allowed(row.twice, row.marked), str(row.disorder),
            verdict(row, times)]


def table(rows: list[Row], times: bool = True) -> str:
    return aligned([list(HEAD)] + [cells(row, times) for row in rows])


def pace_table(rows: list[Row]) -> str:
    return aligned([["median confirm", "before", "during", "ratio", ""]] + [
        [row.name, *(f"{seconds * 1000:.1f} ms" for seconds in row.pace),
         f"{row.pace.limping / row.pace.healthy:.1f}", ""] for row in rows if row.pace])


def aligned(lines: list[list[str]]) -> str:
    """Aligns the first and the last column to the left, and the others to the right."""
    wide = [max(map(len, column)) for column in zip(*lines)]
    text = ["  ".join(cell.ljust(width) if column in (0, len(wide) - 1) else cell.rjust(width)
                      for column, (cell, width) in enumerate(zip(line, wide))).rstrip() for line in lines]
    return "\n".join([text[0], "-" * max(map(len, text)), *text[1:]])


def last_line(rows: list[Row], confirmed: int, times: bool = True) -> str:
    """Reports first whether any message was harmed, since a missed time budget is not a loss."""
    head = f"{confirmed} messages were confirmed; "
    if within_lag := sum(row.within_lag for row in rows):
        head += f"{within_lag} were lost within the standby's lag; of the others, "
    failed = [row.name for row in rows if row.failures(times)]
    if any(row.failures(times=False) for row in rows):
        return head + "not as it should be: " + ", ".join(failed)
    if failed:
        return head + "none lost, doubled or out of order, but a budget was missed: " + ", ".join(failed)
    return head + "none was lost, doubled or out of order" + (", and no budget was missed" if times else "")


def notes(rows: list[Row], times: bool = True) -> list[str]:
    """The notes that explain the figures."""
    found = [f"{row.name}: {row.note}" for row in rows if row.note]
    found += [f"{row.name}: the {row.gaps.who} waited longest" for row in rows
              if row.gaps and "LATE" in row.failures(times)]
    if any(row.within_lag for row in rows):
        found.append("lost: (+N) had not reached the standby yet, as an asynchronous copy allows")
    if any(row.marked for row in rows):
        found.append("duplicated: (+N) came again marked `redelivered`, as AMQP allows after a failure")
    stall = max((row.gaps.stall for row in rows if row.gaps), default=0)
    if stall > BUSY:
        found.append(f"this machine was too busy to run the drill for up to {span(stall)} at a time: gaps of "
                     "that length may be its own")
    return found
