"""Compares the tree with the baseline, which is an earlier commit that has passed CI.

An abridged run leaves out only what is the same as in the baseline, so all code since then is checked however
many commits have added it. That needs neither a remote nor a cache. If the clone lacks the commit, as a
shallow one or an archive does, every file counts as new.
"""

import functools
import hashlib

from sources import TOP, git

COMMIT = (TOP / "tests/support/baseline.txt").read_text().strip()


class Baseline:
    def __init__(self, top=TOP, commit=COMMIT):
        self.top, self.commit = top, commit

    @functools.cached_property
    def blobs(self):
        """{file: the id that git has given its content}"""
        entries = git(self.top, "ls-tree", "-r", "-z", self.commit).split("\0")[:-1]
        return {name: about.split()[2] for about, name in (entry.split("\t", 1) for entry in entries)}

    def has_same(self, name):
        """Is true if the baseline has this file, with its present content."""
        content = (self.top / name).read_bytes()
        return self.blobs.get(name) == hashlib.sha1(b"blob %d\0" % len(content) + content).hexdigest()

    def text(self, name):
        """The content that the file had, or "" if it did not exist."""
        return git(self.top, "cat-file", "blob", self.blobs[name]) if name in self.blobs else ""
