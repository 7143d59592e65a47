"""Sets the wall clock of the nodes of one host, also while they run. The product has no such switch."""

import ctypes
import mmap

from harness import TOP


def shift_clock(bed, name, seconds):
    """Puts the clock so far ahead of the real time. Returns the environment that makes a node obey it."""
    path = bed[name].folder / "clock-shift"
    with open(path, "a+b") as file:
        file.truncate(8)
        with mmap.mmap(file.fileno(), 8) as shared:  # One store, so the node never reads half a number.
            ctypes.c_int64.from_buffer(shared).value = seconds
    return {"LD_PRELOAD": bed.library(TOP / "tests" / "cluster" / "shifted_clock.c"),
            "CLOCK_SHIFT_FILE": str(path)}
