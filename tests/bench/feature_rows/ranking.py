"""Prints the measured costs as tables in Markdown, with the worst row first."""

import dataclasses

from message_rows import LONE_MESSAGE, PLAIN_MESSAGE
from trial import Cost, Row

LEAST_RATIO, MOST_GROWTH = 2, 2
UNITS_OF_BATCHES = ("message", "KiB", "queue")
LEGEND = """
A cost is the CPU time of all nodes and of the tool in µs, at the usual size and at ten times that size.
The nodes' share of a tool's cost follows in brackets. A `~` says that the idle nodes would have used most
of their time. The ratio divides the reference by Warren's cost, at the size at which that is worse. The
growth divides Warren's second cost by its first, or the nodes' shares if those grow more."""


def number(value):
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def cell(cost):
    of_broker = "~" * cost.is_rough + number(cost.broker_microseconds)
    return f"{number(cost.microseconds)} ({of_broker})" if cost.has_tool else of_broker


def cells(costs):
    return " · ".join(map(cell, costs))


def yardstick(row):
    """The plain message with which a row is compared if RabbitMQ lacks its feature."""
    return PLAIN_MESSAGE if row.unit in UNITS_OF_BATCHES else LONE_MESSAGE


@dataclasses.dataclass
class Line:
    row: Row
    nodes: int
    size: int
    ours: list[Cost]
    reference: list[Cost] | None

    @property
    def ratio(self):
        """The lower of the ratios at the two sizes."""
        pairs = zip(self.reference or (), self.ours)
        return min((theirs.microseconds / ours.microseconds for theirs, ours in pairs), default=float("inf"))

    @property
    def growth(self):
        """The start of a tool costs the same at each size, and must not hide the growth in the broker."""
        usual, large = self.ours
        return max(large.microseconds / usual.microseconds,
                   large.broker_microseconds / usual.broker_microseconds)

    def __str__(self):
        def marked(value, misses_aim):
            return f"**{number(value)}**" if misses_aim else number(value)
        is_slow = self.row.in_rabbitmq and self.ratio < LEAST_RATIO
        ratio = marked(self.ratio, is_slow) if self.reference else ""
        return "| " + " | ".join([
            self.row.name, str(self.nodes), f"{self.size:,} {self.row.scene.what}", self.row.unit,
            cells(self.ours), cells(self.reference or ()), ratio,
            marked(self.growth, self.growth > MOST_GROWTH)]) + " |"


def print_table(title, reference, lines):
    if lines:
        print(f"\n## {title}\n\n"
              f"| row | nodes | usual size | for each | Warren | {reference} | ratio | growth |\n"
              "|---|--:|---|---|--:|--:|--:|--:|")
        print(*sorted(lines, key=lambda line: (line.ratio, -line.growth)), sep="\n")


def print_ranking(costs, sizes):
    """`costs` maps (whether it is Warren, nodes, row) to the costs at both sizes."""
    shared, own = [], []
    for (is_warren, nodes, row), ours in costs.items():
        if is_warren:
            reference = costs.get((False, nodes, row) if row.in_rabbitmq else (True, nodes, yardstick(row)))
            (shared if row.in_rabbitmq else own).append(Line(row, nodes, sizes[row.scene], ours, reference))
    print(LEGEND)
    print_table("Beside RabbitMQ", "RabbitMQ", shared)
    print_table("Features that RabbitMQ lacks, beside a plain message on Warren", "plain message", own)
    compared = [line for line in shared if line.reference]
    slow = sum(line.ratio < LEAST_RATIO for line in compared)
    growing = sum(line.growth > MOST_GROWTH for line in shared + own)
    print(f"\nOf {len(compared)} rows beside RabbitMQ, {slow} have a ratio below {LEAST_RATIO}. "
          f"Of all {len(shared + own)} rows, {growing} have a growth above {MOST_GROWTH}.")
