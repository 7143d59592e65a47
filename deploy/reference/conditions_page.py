"""Makes the alert rules and the pages of conditions and alerts from the table in `node/control/verdict`."""

import re
from typing import Any, NamedTuple

from cpp_text import items_at, literal_text

SOURCE = "Written by deploy/reference/generate from node/control/verdict/conditions.cpp and conditions.yaml."
CONDITIONS_PAGE = """# Conditions

<!-- {source} -->

A condition is something that can be wrong with a cluster. Its name is the `kind` in the
[verdict](../operate/verdict.md), in the [problems](http-api.md#problems), in the
[health check](http-api.md#health-checks) `condition` and in the metric
[`warren_conditions`](../operate/monitoring.md#paths). `rabbitmqctl explain` names the conditions of one
object. The table lists the most urgent condition first, and each alert links to its remedy.

| name | level | meaning | alerts |
|---|---|---|---|
{faults}

## Trends

Only Prometheus finds these conditions, because it keeps the past of the metrics.

| name | level | meaning | alerts |
|---|---|---|---|
{trends}

## Causes of waiting

`rabbitmqctl explain queue` also says why messages wait at this moment, and then exits with 1. These causes
come and go in a healthy cluster, so the verdict and the alerts leave them out.

| name | meaning |
|---|---|
{waits}
"""
ALERTS_PAGE = """# Alerts

<!-- {source} -->

Load `deploy/monitoring/rules.yml` into Prometheus, and look up each alert here when it fires. Each alert
reports a [condition](../reference/conditions.md). Those of the group `warren_conditions` need a scrape of
`/metrics/conditions`, and `rabbitmqctl verdict` has their details.

## Critical

{critical}
## Warnings about nodes

{nodes}
## Warnings about applications

{applications}"""


class Alert(NamedTuple):
    name: str
    expr: str
    summary: str
    advice: str
    minutes: int = 0
    critical: bool = False


class Condition(NamedTuple):
    name: str
    is_outage: bool
    about: str
    check: str
    meaning: str
    alerts: list[Alert]
    shares: list[str]  # the alerts of other conditions that report this one too

    @property
    def alert_names(self) -> list[str]:
        return self.shares + [alert.name for alert in self.alerts]


def alerts_of(name: str, fields: dict[str, str], entry: dict[str, Any]) -> list[Alert]:
    defaults: dict[str, Any] = {"critical": "outage" in fields.get("severity", "")}
    if "node_checks::" in fields["check"]:
        defaults["expr"] = f'warren_node_warnings{{kind="{name}"}} > 0'
    if "alerts" in entry or "Trend" in fields["check"]:
        return [Alert(alert, **(defaults | own)) for alert, own in entry["alerts"].items()]
    if "shares" in entry or "wait_checks::" in fields["check"]:
        return []
    remedy = literal_text(fields["remedy"])
    meaning = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", entry["meaning"]).replace("`", "")
    return [Alert(name.title().replace("_", ""),
                  expr=f'max by (rabbitmq_cluster) (warren_conditions{{kind="{name}"}}) > 0',
                  summary=f"{meaning} {remedy} 'rabbitmqctl verdict' has the details.",
                  advice=re.sub(r"(?<!\w)'(.*?)'", r"`\1`", remedy), minutes=5,
                  critical=defaults["critical"])]


def read_conditions(source: str, entries: dict[str, dict[str, Any]]) -> list[Condition]:
    table = {}
    for row in filter(None, items_at(source, source.index("({", source.index("kConditionRows")) + 1)[0]):
        fields = {key.strip(". \n"): value for key, _, value in
                  (field.partition("=") for field in items_at(row, 0)[0])}
        table[literal_text(fields["name"])] = fields
    if unpaired := table.keys() ^ entries.keys():
        raise ValueError(f"conditions.cpp and conditions.yaml differ in {sorted(unpaired)}")
    rows = [Condition(name, "outage" in fields.get("severity", ""), literal_text(fields["about"]),
                      fields["check"], entries[name]["meaning"], alerts_of(name, fields, entries[name]),
                      entries[name].get("shares", [])) for name, fields in table.items()]
    defined = {alert.name for row in rows for alert in row.alerts}
    if missing := {name for row in rows for name in row.shares} - defined:
        raise ValueError(f"conditions.yaml shares alerts that do not exist: {sorted(missing)}")
    return rows


def rule_text(alert: Alert) -> str:
    return (f"      - alert: {alert.name}\n        expr: {alert.expr}\n"
            + (f"        for: {alert.minutes}m\n" if alert.minutes else "")
            + f"        labels: {{severity: {'critical' if alert.critical else 'warning'}}}\n"
            + f'        annotations: {{summary: "{alert.summary}"}}\n')


def alert_rules(conditions: list[Condition]) -> str:
    groups = {"warren": "", "warren_conditions": ""}
    for row in conditions:
        for alert in row.alerts:
            groups["warren_conditions" if "warren_conditions" in alert.expr else "warren"] += rule_text(alert)
    return f"# {SOURCE}\ngroups:\n" + "".join(f"  - name: {name}\n    rules:\n{rules}"
                                              for name, rules in groups.items())


def alerts_page(conditions: list[Condition]) -> str:
    sections: dict[str, list[str]] = {"critical": [], "nodes": [], "applications": []}
    for row in conditions:
        for alert in row.alerts:
            reported = " or ".join(f"[`{one.name}`](../reference/conditions.md)"
                                   for one in conditions if alert.name in one.alert_names)
            when = {0: "at once", 1: "after a minute"}.get(alert.minutes, f"after {alert.minutes} minutes")
            warnings = "nodes" if row.about in ("node", "balancing") else "applications"
            sections["critical" if alert.critical else warnings].append(
                f"### {alert.name}\n\nThe alert reports {reported} {when}.\n{alert.advice.strip()}\n")
    return ALERTS_PAGE.format(source=SOURCE, **{name: "\n".join(texts) for name, texts in sections.items()})


def conditions_page(conditions: list[Condition]) -> str:
    tables: dict[str, list[str]] = {"faults": [], "trends": [], "waits": []}
    for row in conditions:
        if "wait_checks::" in row.check:
            tables["waits"].append(f"| `{row.name}` | {row.meaning} |")
            continue
        links = ", ".join(f"[{name}](../repair/alerts.md#{name.lower()})" for name in row.alert_names)
        tables["trends" if "Trend" in row.check else "faults"].append(
            f"| `{row.name}` | {'outage' if row.is_outage else 'warning'} | {row.meaning} | {links} |")
    return CONDITIONS_PAGE.format(source=SOURCE, **{name: "\n".join(rows) for name, rows in tables.items()})
