"""Reads the table of routes from its C++ source."""

import re
from typing import NamedTuple

ROW = re.compile(r'\{\s*"([A-Z]+)",\s*"(/[^"]*)",\s*(\w+),\s*(\w+)(?:,\s*(\w+))?\s*\},?')


class Route(NamedTuple):
    """One row of the table. The path has its parameters in braces."""

    method: str
    path: str
    tag: str
    handler: str
    planner: str = ""


def read_routes(source: str) -> list[Route]:
    """Returns all rows. Raises ValueError if the table holds anything else, so no route is overlooked."""
    table = re.search(r"std::vector<Route> table\{(.*?)\};", re.sub(r"//.*", "", source), re.S)
    if not table:
        raise ValueError("routes.cpp has no table of routes")
    if rest := ROW.sub("", table[1]).strip():
        raise ValueError(f"routes.cpp has a row of an unknown form: {rest}")
    tags = dict(re.findall(r"(\w+) = Tag::(\w+)", source))
    return [Route(method, re.sub(r":(\w+)", r"{\1}", pattern), tags[tag], handler, planner)
            for method, pattern, tag, handler, planner in ROW.findall(table[1])]
