"""The last lines of a suite, in the form that runner.py reads."""


def summary(passed, failed, skipped=0):
    return f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else "")


def all_skipped(count, reason):
    return f"SKIP all {count} tests: {reason}\n{summary(0, 0, count)}"


def ending(suite):
    """Requires: the suite has the lists `passed`, `failed` and `skipped`, with pairs of a test and a text."""
    skips = "".join(f"SKIP {test.name}: {reason}\n" for test, reason in suite.skipped)
    return skips + summary(len(suite.passed), len(suite.failed), len(suite.skipped))
