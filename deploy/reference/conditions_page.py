"""Makes the page of conditions and their alert rules from `node/control/verdict/conditions.cpp`."""

import re
from typing import NamedTuple

from cpp_text import items_at, literal_text

PAGE = """# Conditions

<!-- Written by deploy/reference/generate from node/control/verdict/conditions.cpp. -->

A condition is something that can be wrong with a cluster. Its name is the `kind` in the
[verdict](../operate/verdict.md), in the [problems](http-api.md#problems), in the
[health check](http-api.md#health-checks) `condition` and in the metric
[`warren_conditions`](../operate/monitoring.md#paths). `rabbitmqctl explain queue` names the conditions of one
queue. The table lists the most urgent condition first.

| name | level | meaning | remedy | alerts |
|---|---|---|---|---|
{rows}

An alert without a link fires when `warren_conditions` has counted its condition for five minutes.
These alerts have no condition, because they judge the history of a metric: {others}.
"""
MARK = "  # deploy/reference/generate writes the rest of this file from the table of conditions.\n"
RULE = """      - alert: {alert}
        expr: max by (rabbitmq_cluster) (warren_conditions{{kind="{name}"}}) > 0
        for: 5m
        labels: {{severity: {severity}}}
        annotations: {{summary: "{summary}"}}
"""


class Condition(NamedTuple):
    name: str
    is_outage: bool
    meaning: str
    remedy: str
    alerts: list[str]  # those that are written by hand

    @property
    def own_alert(self) -> str:
        return self.name.title().replace("_", "")


def read_conditions(source: str) -> list[Condition]:
    rows = []
    for row in filter(None, items_at(source, source.index("({", source.index("kConditionRows")) + 1)[0]):
        fields = {key.strip(". \n"): value for key, _, value in
                  (field.partition("=") for field in items_at(row, 0)[0])}
        name, meaning, remedy = (literal_text(fields[key]) for key in ("name", "meaning", "remedy"))
        rows.append(Condition(name, "outage" in fields.get("severity", ""), meaning, remedy,
                              literal_text(fields.get("alerts", "")).split()))
    return rows


def alert_rules(rules: str, conditions: list[Condition]) -> str:
    """Keeps the rules that are written by hand, and adds one for each condition that has none."""
    text = rules.partition(MARK)[0] + MARK + "  - name: warren_conditions\n    rules:\n"
    for row in conditions:
        if not row.alerts:
            meaning = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", row.meaning)
            summary = f"{meaning} {row.remedy} 'rabbitmqctl verdict' has the details."
            text += RULE.format(alert=row.own_alert, name=row.name, summary=summary.replace("`", ""),
                                severity="critical" if row.is_outage else "warning")
    return text


def alert_links(alerts: list[str]) -> str:
    return ", ".join(f"[{alert}](../repair/alerts.md#{alert.lower()})" for alert in alerts)


def conditions_page(rules: str, conditions: list[Condition]) -> str:
    by_hand = re.findall(r"- alert: (\w+)", rules.partition(MARK)[0])
    named = {alert for row in conditions for alert in row.alerts}
    if missing := named - set(by_hand):
        raise ValueError(f"the table of conditions names alerts that do not exist: {sorted(missing)}")
    rows = (f"| `{row.name}` | {'outage' if row.is_outage else 'warning'} | {row.meaning} | {row.remedy} "
            f"| {alert_links(row.alerts) or row.own_alert} |" for row in conditions)
    return PAGE.format(rows="\n".join(rows), others=alert_links([one for one in by_hand if one not in named]))
