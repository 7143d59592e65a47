"""Measures what a node uses, and decides whether that has levelled off."""

import contextlib
import os
import pathlib
import re

# The most by which a figure's floor may rise from the second third of a soak to the last.
ALLOWED_RISE = {"memory_kib": 4 << 10, "disc_kib": 8 << 10, "descriptors": 8}


def measure(host):
    process = pathlib.Path(f"/proc/{host.servers()[0]}")
    blocks = 0
    for path in host.lib.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # The store deletes files meanwhile.
            blocks += path.stat().st_blocks
    return {"memory_kib": int(re.search(r"RssAnon:\s*(\d+)", (process / "status").read_text())[1]),
            "disc_kib": blocks // 2, "descriptors": len(os.listdir(process / "fd"))}


def floors(samples, figure):
    """The lower quartile of each third. Buffers fill and empty, but a leak also raises the low values."""
    size = len(samples) // 3
    return [sorted(sample[figure] for sample in samples[start:start + size])[size // 4]
            for start in (0, size, 2 * size)]


def growing(samples):
    """The figures that have not levelled off. The first third does not count, since caches fill in it."""
    return [figure for figure, allowed in ALLOWED_RISE.items()
            if floors(samples, figure)[2] - floors(samples, figure)[1] > allowed]
