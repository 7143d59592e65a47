"""Where the suites keep the data of their nodes.

The tests end nodes with signals, which leave what was written in the page cache, so no verdict rests on a
real sync. A shared disc, however, can stall for seconds, and a node then rightly hands its queues over or
reports a slow disc. The data is therefore kept in memory, and the tests of slow discs inject their delays.
"""

import os
import subprocess

MEMORY = "/dev/shm"
ROOM_BYTES = 8 << 30


def is_in_memory(folder):
    kind = subprocess.check_output(["stat", "--file-system", "--format=%T", folder], text=True)
    return kind.strip() in ("tmpfs", "ramfs")


def memory_folder():
    """A folder in memory, or None if the disc is to be used: with WARREN_LONG, or for lack of room."""
    if os.environ.get("WARREN_LONG") or not os.access(MEMORY, os.W_OK):
        return None
    facts = os.statvfs(MEMORY)
    # The tests keep libraries for LD_PRELOAD beside the data.
    usable = facts.f_bavail * facts.f_frsize >= ROOM_BYTES and not facts.f_flag & os.ST_NOEXEC
    return MEMORY if usable else None
