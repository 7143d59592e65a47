"""Shows the progress of a build in work done. It reads Ninja's output, and copies it to the build's log.

A large unit takes minutes, so a count of finished steps would stand still. Each step therefore has an
estimate in processor seconds, and a running compiler counts with the processor time that it has received.
"""

import json
import math
import os
import pathlib
import queue
import re
import sys
import threading
import time
from collections.abc import Iterable, Mapping

STEP = re.compile(r"^\[\d+/\d+\] (.*)", re.M)
UNIT = re.compile(r"units/([\w-]+\.cpp)")
INTERVAL_S = 15
# The estimates for a step that compiles a single source, and for any other step.
SOURCE_S, OTHER_S = 4, 0.5
# A running step counts with at most this part of its estimate.
NEARLY = 0.95


class Progress:
    """The work of one build. A step is known by the name of its unit, or else by Ninja's description."""

    def __init__(self, descriptions: Iterable[str], unit_seconds: Mapping[str, float]) -> None:
        usual = {step_of(text): SOURCE_S if "Building" in text else OTHER_S for text in descriptions}
        self.waiting = {step: unit_seconds.get(step, seconds) for step, seconds in usual.items()}
        self.total = sum(self.waiting.values())
        self.used: dict[str, float] = {}  # the processor time of each unit that was seen running
        # The time that finished units have taken on this machine, and their estimates. Both begin as a guess.
        self.measured = self.estimated = 30.0
        self.highest = 0.0

    def observe(self, running: Mapping[str, float]) -> None:
        self.used |= running

    def finish(self, description: str) -> None:
        step = step_of(description)
        estimate = self.waiting.pop(step, 0)
        if self.used.get(step, 0) > 0.1 * estimate:  # A result from the cache says nothing about the speed.
            self.measured += self.used[step]
            self.estimated += estimate

    def remaining(self) -> list[float]:
        """The processor seconds that each unfinished step still needs on this machine."""
        factor = self.measured / self.estimated
        return [max(factor * estimate - self.used.get(step, 0), (1 - NEARLY) * factor * estimate)
                for step, estimate in self.waiting.items()]

    def percent(self) -> int:
        """Never falls, although the measured speed may correct the estimates."""
        whole = self.total * self.measured / self.estimated
        self.highest = max(self.highest, 1 - sum(self.remaining()) / whole)
        return int(100 * self.highest)

    def minutes_left(self, jobs: int, share: float) -> int:
        """`share` is the part of a processor that each compiler gets, which is below 1 on a busy machine."""
        left = self.remaining()
        return math.ceil(max([sum(left) / jobs, *left]) / share / 60)


def step_of(description: str) -> str:
    unit = UNIT.search(description)
    return unit[1] if unit else description.strip()


def compilers_in(folder: pathlib.Path) -> dict[str, float]:
    """The processor seconds of the units that are being compiled in this build folder."""
    seconds: dict[str, float] = {}
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            if (process / "cwd").readlink() != folder:
                continue
            unit = UNIT.search((process / "cmdline").read_text(errors="replace"))
            user, system = (process / "stat").read_text().rpartition(")")[2].split()[11:13]
        except OSError:  # The process has ended, or belongs to another user.
            continue
        if unit:
            seconds[unit[1]] = seconds.get(unit[1], 0) + (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")
    return seconds


def copy_input(log: pathlib.Path, steps: "queue.SimpleQueue[str]") -> None:
    with log.open("wb", buffering=0) as out:
        for line in sys.stdin.buffer:
            out.write(line)
            if step := STEP.match(line.decode(errors="replace")):
                steps.put(step[1])


def follow(folder: pathlib.Path, progress: Progress, jobs: int) -> None:
    steps: queue.SimpleQueue[str] = queue.SimpleQueue()
    reader = threading.Thread(target=copy_input, args=(folder / "build.log", steps), daemon=True)
    reader.start()
    begin = sampled = shown = time.monotonic()
    received = offered = 1.0  # the processor time that running units got, and the time that passed for them
    while reader.is_alive():
        reader.join(1)
        now, running = time.monotonic(), compilers_in(folder)
        for unit in running.keys() & progress.used.keys():
            received += max(0, running[unit] - progress.used[unit])
            offered += now - sampled
        sampled = now
        progress.observe(running)
        while not steps.empty():
            progress.finish(steps.get())
        if now - shown >= INTERVAL_S and progress.waiting:
            shown, minutes = now, progress.minutes_left(jobs, received / offered)
            print(f"   {progress.percent():3d} %  ({now - begin:.0f} s, about {minutes} min left)",
                  flush=True)
            received, offered = 0.75 * received, 0.75 * offered  # The last minute counts most.


def main(folder: pathlib.Path, jobs: int, dry_run: str) -> None:
    estimates = folder / "units/seconds.json"
    unit_seconds = json.loads(estimates.read_text()) if estimates.exists() else {}
    progress = Progress(STEP.findall(dry_run), unit_seconds)
    if progress.total > INTERVAL_S:
        print(f"== building on {jobs} processors: about {progress.minutes_left(jobs, 1)} min",
              "if they are idle, and less with a warm compiler cache", flush=True)
    follow(folder, progress, jobs)


if __name__ == "__main__":
    try:
        main(pathlib.Path(sys.argv[1]).resolve(), int(sys.argv[2]), pathlib.Path(sys.argv[3]).read_text())
    except KeyboardInterrupt:
        sys.exit(130)
