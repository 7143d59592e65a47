"""Chooses the cluster tests of the short run, of a sample, and of an abridged run."""

import collections
import inspect
import os
import zlib

import guarantee_tests
from sources import git

SAMPLE_S = 15  # The sample has only tests of a lower weight.
SLOW_S = 15  # An abridged run rotates the tests that cost at least this much.
USUAL_NEIGHBOURS = 4  # A test that runs alone costs as much as this many that run side by side.
TURNS = 3


def function_of(test):
    return test.function.__module__, test.function.__name__


def sample(tests):
    """The shortest test of each file, of those that are short and can run beside others."""
    shortest = {}
    for test in sorted(tests, key=lambda test: test.weight):
        if not test.alone and test.weight < SAMPLE_S:
            shortest.setdefault(test.function.__module__, test)
    return list(shortest.values())


def guarantees(tests, named, long):
    """The tests of the named functions. A function without an ordinary test contributes its first one.

    Raises LookupError if a name belongs to no test, so that a renamed test does not silently drop out.
    """
    by_function = collections.defaultdict(list)
    for test in tests:
        by_function[function_of(test)].append(test)
    if unknown := [f"{module}.py::{name}" for module, name in named if (module, name) not in by_function]:
        raise LookupError(f"{guarantee_tests.PAGE.name} names tests that do not exist: {', '.join(unknown)}")
    chosen = []
    for entries in map(by_function.get, named):
        chosen += [test for test in entries if (long or not test.long) and not test.stage] or entries[:1]
    return chosen


def current_turn(top):
    """Each commit has the next turn, and repeating the run of a commit chooses the same tests."""
    return int(git(top, "rev-list", "--count", "HEAD") or 0) % TURNS


def is_unchanged(test, baseline):
    """Is true if the baseline has the test's function with the same text, including its decorator."""
    name = os.path.relpath(inspect.getsourcefile(test.function), baseline.top)
    return inspect.getsource(test.function) in baseline.text(name)


def left_out(tests, named, baseline, turn):
    """The slow tests that belong to another turn. Tests of the guarantees and changed tests always run."""
    return [test for test in tests
            if test.weight * (USUAL_NEIGHBOURS if test.alone else 1) >= SLOW_S
            and zlib.crc32(test.name.encode()) % TURNS != turn
            and function_of(test) not in named and is_unchanged(test, baseline)]
