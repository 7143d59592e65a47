"""Reads the names of the tests that docs/start/guarantees.md gives as the proof of its rows."""

import re

from sources import TOP

PAGE = TOP / "docs/start/guarantees.md"


def named(text=None):
    """Pairs of a module and a function, in the order of the page."""
    found = re.findall(r"`(test_\w+)\.py::(test_\w+)", PAGE.read_text() if text is None else text)
    return list(dict.fromkeys(found))
