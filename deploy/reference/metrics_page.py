"""Makes the page of metrics."""

import re
from typing import Any

from commands_page import code_list
from metric_table import Metric

INTRODUCTION = """# Metrics

<!-- Written by deploy/reference/generate from node/http/metrics and deploy/reference/metrics.yaml. -->

This page lists the metrics that a node gives to Prometheus. [Monitoring](../operate/monitoring.md) explains
how to scrape them, and [Alerts](../repair/alerts.md) has the values that call for action.

A name that begins with `warren_` exists only in Warren. The other names are those that dashboards for
RabbitMQ use. A *counter* grows until its node restarts, so apply `rate()` to it. A *gauge* is a current
value. A *histogram* has series whose names end in `_bucket`, `_sum` and `_count`.

## The node and the cluster

These metrics are on `/metrics`. Each describes the scraped node, unless its section says otherwise."""
OBJECTS = """## Single objects

These metrics have a series for each object. `/metrics/per-object` has all of them, and
`/metrics/detailed?family=NAME` has those of one family. On the second path, `rabbitmq_detailed_` replaces
the prefix `rabbitmq_`."""


def row(metric: Metric, words: list[str], meanings: dict[str, str]) -> str:
    meaning = meanings.get(metric.name, metric.help + ".")
    return f"| `{metric.name}` | {metric.type} | {code_list(words)} | {meaning} |"


def table(column: str, rows: list[str]) -> str:
    return "\n".join([f"| name | type | {column} | meaning |", "|---|---|---|---|", *sorted(set(rows))])


def metrics_page(of_node: list[Metric], of_objects: dict[str, list[Metric]], texts: dict[str, Any]) -> str:
    meanings = texts["meanings"]
    if gone := set(meanings) - {metric.name for metric in sum(of_objects.values(), of_node)}:
        raise ValueError(f"metrics.yaml describes metrics that do not exist: {sorted(gone)}")
    if unmatched := set(of_objects) ^ set(texts["objects"]):
        raise ValueError(f"metrics.yaml and object_columns.h differ in {sorted(unmatched)}")
    parts = [INTRODUCTION]
    remaining = [metric for metric in of_node if metric.name not in texts["computed_names"]]
    for section in texts["sections"]:
        chosen = [metric for metric in remaining if re.fullmatch(f"({section['names']})\\w*", metric.name)]
        remaining = [metric for metric in remaining if metric not in chosen]
        if rows := [row(metric, section.get("labels", []) + metric.labels, meanings) for metric in chosen]:
            parts += [f"### {section['title']}", section.get("text", ""), table("labels", rows)]
    if remaining:
        raise ValueError(f"cannot read the names of these metrics: {[metric.name for metric in remaining]}")
    parts.append(OBJECTS)
    for name, section in texts["objects"].items():
        rows = [row(metric, metric.families, meanings) for metric in of_objects[name]]
        parts += [f"### {section['title']}", section["text"], table("families", rows)]
    parts += ["## Other paths and families", texts["other_paths"]]
    return "\n\n".join(part.strip() for part in parts if part) + "\n"
