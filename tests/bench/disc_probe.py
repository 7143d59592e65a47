"""Measures the confirm times that a disc allows at best, without any broker."""

import itertools
import os
import pathlib
import tempfile
import time

LARGE, SMALL = 1 << 20, 100
FILE_BYTES = 256 << 20  # as much as a node's write-ahead files together


def confirm_times(folder: pathlib.Path, seconds: float, small_rate: float,
                  large_rate: float) -> tuple[list[float], float]:
    """Returns the sorted waits of small messages in seconds, and the rate that the large ones reached.

    One file is overwritten in a circle. Each sync covers all small messages that were due when its write
    began, and at most one large message.
    """
    data = memoryview(os.urandom(2 * LARGE))
    waits: list[float] = []
    with tempfile.TemporaryFile(dir=folder, buffering=0) as file:
        for _ in range(FILE_BYTES // LARGE):
            file.write(data[:LARGE])
        os.fsync(file.fileno())
        arrivals = itertools.count(0.0, 1 / small_rate)
        began, offset, large_count = time.monotonic(), 0, 0
        while (now := time.monotonic() - began) < seconds:
            small_count = int(now * small_rate) + 1 - len(waits)
            has_large = large_count < now * large_rate
            size = min(small_count * SMALL + has_large * LARGE, len(data))
            if not size:
                time.sleep(0.1 / small_rate)
                continue
            if offset + size > FILE_BYTES:
                offset = 0
            offset += os.pwrite(file.fileno(), data[:size], offset)
            os.fdatasync(file.fileno())
            synced = time.monotonic() - began
            waits += [synced - arrival for arrival in itertools.islice(arrivals, small_count)]
            large_count += has_large
    return sorted(waits), large_count / seconds
