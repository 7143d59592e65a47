"""Packs sources into translation units. The functions here read no files."""

import dataclasses
import itertools
import posixpath
from collections.abc import Collection, Iterator, Mapping

from machine import Limits


@dataclasses.dataclass(frozen=True)
class Rate:
    """The cost of a unit with clang 19 on a 2 GHz Xeon: a fixed part for its headers, and one by lines."""

    seconds: float
    seconds_for_1000_lines: float
    mib: float
    mib_for_1000_lines: float

    def times(self, factor: float) -> "Rate":
        return Rate(*(factor * value for value in dataclasses.astuple(self)))


@dataclasses.dataclass(frozen=True)
class Unit:
    lines: dict[str, int]  # the length of each source, in the order of inclusion
    rate: Rate

    @property
    def seconds(self) -> float:
        return self.rate.seconds + self.rate.seconds_for_1000_lines * sum(self.lines.values()) / 1000

    @property
    def mib(self) -> float:
        return self.rate.mib + self.rate.mib_for_1000_lines * sum(self.lines.values()) / 1000


def without_clashes(sources: Collection[str], clashes: Mapping[str, Collection[str]]) -> list[list[str]]:
    """Each source goes into the first group in which it clashes with no other. A folder stays contiguous."""
    groups: list[list[str]] = []
    for source in sorted(sources, key=posixpath.split):
        for group in groups:
            if not any(other in group for other in clashes[source]):
                group.append(source)
                break
        else:
            groups.append([source])
    return groups


def divided(unit: Unit, limits: Limits) -> Iterator[Unit]:
    """Halves the unit between two folders until each part fits the limits or has only one folder."""
    sources = list(unit.lines.items())
    before = list(itertools.accumulate(unit.lines.values(), initial=0))
    borders = [index for index in range(1, len(sources))
               if posixpath.dirname(sources[index - 1][0]) != posixpath.dirname(sources[index][0])]
    if not borders or (unit.seconds <= limits.seconds and unit.mib <= limits.mib):
        yield unit
        return
    middle = min(borders, key=lambda index: abs(2 * before[index] - before[-1]))
    for half in (sources[:middle], sources[middle:]):
        yield from divided(Unit(dict(half), unit.rate), limits)


def pack(lines: Mapping[str, int], clashes: Mapping[str, Collection[str]], rate: Rate,
         limits: Limits) -> list[Unit]:
    """The groups do not depend on the machine, so sources that meet anywhere also meet on the largest one."""
    return [part for group in without_clashes(lines, clashes)
            for part in divided(Unit({source: lines[source] for source in group}, rate), limits)]
