"""Finds the files that were added after the first release. Only those are linted."""

import pathlib
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]
FIRST_RELEASE = "541eac9"
NO_HISTORY = (f"SKIP all files: this clone has no history down to {FIRST_RELEASE}, so their age is unknown; "
              "run `git fetch --unshallow`\n0 passed, 0 failed, 1 skipped")


def git(*arguments):
    return subprocess.run(["git", *arguments], cwd=TOP, capture_output=True, text=True)


def moved_old_files():
    """The present paths of the first release's files, followed through each move. A file that has changed
    much since then no longer resembles its first version, but it does resemble the one before the move."""
    old = set(git("ls-tree", "-r", "--name-only", FIRST_RELEASE).stdout.splitlines())
    moves = git("log", "--reverse", "--topo-order", "--diff-filter=R", "--find-renames=70%", "-l0",
                "--name-status", "--format=", f"{FIRST_RELEASE}..").stdout
    for line in filter(None, moves.splitlines()):
        _, source, target = line.split("\t")
        if source in old:
            old.remove(source)
            old.add(target)
    return old


def added_files():
    """Paths below the top that the first release did not have; None without its history."""
    if git("cat-file", "-e", f"{FIRST_RELEASE}^{{commit}}").returncode:
        return None
    added = git("diff", "--diff-filter=A", "--find-renames=40%", "-l0", "--name-only", FIRST_RELEASE).stdout
    untracked = git("ls-files", "--others", "--exclude-standard").stdout
    names = sorted({*added.splitlines(), *untracked.splitlines()} - moved_old_files())
    return [name for name in names if (TOP / name).is_file()]
