"""The processors and the memory that a build may use, and the size of the units that follows from them."""

import dataclasses
import os
import pathlib

MIB = 1 << 20
# One compiler runs for each processor, but at most one for this much memory.
MIB_FOR_A_JOB = 1900
# The rest of the memory is left to the system and to the errors of the estimates.
USABLE_SHARE = 0.7
# The product takes about this many seconds in all. No unit should take more than one job's part of them.
PRODUCT_SECONDS = 700
# Below this size, a unit spends most of its time on headers.
SMALL_UNIT_SECONDS = 30


@dataclasses.dataclass(frozen=True)
class Limits:
    """A unit whose estimates pass one of these limits is divided."""

    seconds: float
    mib: float


def memory_mib() -> int:
    """The installed memory, or the container's limit. Free memory would give each run other units."""
    sizes = [os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")]
    for name in ("memory.max", "memory/memory.limit_in_bytes"):
        path = pathlib.Path("/sys/fs/cgroup", name)
        if path.is_file() and (limit := path.read_text().strip()).isdigit():
            sizes.append(int(limit))
    return min(sizes) // MIB


def processors() -> int:
    return len(os.sched_getaffinity(0))


def limits_for(cores: int, mib: int, large: bool) -> Limits:
    jobs = max(1, min(cores, mib // MIB_FOR_A_JOB))
    seconds = max(PRODUCT_SECONDS / jobs, SMALL_UNIT_SECONDS) if large else SMALL_UNIT_SECONDS
    return Limits(seconds, USABLE_SHARE * mib / jobs)
