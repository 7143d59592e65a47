"""Finds the files that were added after the first release. Only those are linted."""

import pathlib
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]
FIRST_RELEASE = "541eac9"
NO_HISTORY = f"skipped: this clone has no history down to {FIRST_RELEASE}, so the age of files is unknown"


def git(*arguments):
    return subprocess.run(["git", *arguments], cwd=TOP, capture_output=True, text=True)


def added_files():
    """Paths below the top that the first release did not have; None without its history."""
    if git("cat-file", "-e", f"{FIRST_RELEASE}^{{commit}}").returncode:
        return None
    added = git("diff", "--diff-filter=A", "--find-renames=40%", "-l0", "--name-only", FIRST_RELEASE).stdout
    untracked = git("ls-files", "--others", "--exclude-standard").stdout
    names = sorted({*added.splitlines(), *untracked.splitlines()})
    return [name for name in names if (TOP / name).is_file()]
