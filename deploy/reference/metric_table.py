"""Reads the names, types, labels and help texts of the metrics from the C++ code that writes them."""

import re
from collections.abc import Iterator
from typing import NamedTuple

from cpp_text import STRING, functions, items_at, literal_text

FAMILY = re.compile(r"\.(?:family|one)(?=\()")


class Metric(NamedTuple):
    name: str
    type: str
    help: str
    labels: list[str]
    families: list[str]  # the values of `family=` that select a per-object metric


def metric_name(expression: str) -> str:
    """Evaluates a name that is made of literals. Any other expression is returned as it is."""
    text = re.sub(r"^prefix\b", '"rabbitmq_"', expression)
    if re.sub(rf"{STRING}|std::string|fmt::format|[\s(),+]", "", text):
        return expression
    for found in reversed(list(re.finditer(r"fmt::format(?=\()", text))):
        (pattern, *values), end = items_at(text, found.end())
        text = text[:found.start()] + pattern.format(*map(literal_text, values)) + text[end:]
    return literal_text(text)


def node_metrics(source: str) -> Iterator[Metric]:
    for function in functions(source, "MetricsText"):
        # The series of a family are written before the next family begins.
        for part in FAMILY.split(function)[1:]:
            name, kind, help_text = items_at(part, 0)[0][:3]
            labels = [literal_text(items_at(pair, 0)[0][0])
                      for call in re.finditer(r"\blabels\((?=\{)", part)
                      for pair in items_at(part, call.end())[0]]
            yield Metric(metric_name(name), kind.removeprefix("Metric::"), literal_text(help_text),
                         [label for label in dict.fromkeys(labels) if label != "le"], [])


def object_metrics(source: str) -> dict[str, list[Metric]]:
    """Returns the rows of each table of `object_columns.h`."""
    constants = dict(re.findall(rf"\b(k\w+) = ({STRING})", source))
    tables: dict[str, list[Metric]] = {}
    for table in re.finditer(r"Column<\w+> (\w+)\[\] = ", source):
        for row in filter(None, items_at(source, table.end())[0]):
            name, kind, help_text, families = items_at(row, row.index("{"))[0][:4]
            prefix = "" if name.startswith('"warren_') else "rabbitmq_"
            tables.setdefault(table[1], []).append(
                Metric(prefix + literal_text(name), kind, literal_text(help_text), [],
                       [literal_text(constants.get(one, one)) for one in items_at(families, 0)[0]]))
    return tables
