"""Makes the page of feature flags from `base/feature_list.h`."""

import re
from typing import Any

from cpp_text import STRING, literal_text

PAGE = """# Feature flags

<!-- Written by deploy/reference/generate from base/feature_list.h and deploy/reference/flags.yaml. -->

A feature flag switches on a format or a rule that every node must know. A new cluster has all stable flags of
its release. After an upgrade, the new flags stay off until you
[enable them](../operate/upgrades.md#enable-the-feature-flags), because no node can go back to the older
release afterwards. A flag cannot be disabled.

`rabbitmqctl list_feature_flags` shows each flag as `enabled`, `disabled` or `unavailable`. The last state
means that a member does not know the flag yet. A *retired* flag belongs to an earlier release. The cluster
enables it by itself, and the tools show it as stable. A *required* flag is always enabled, and is listed
because tools for RabbitMQ look for it.

| flag | since | stability | effect |
|---|---|---|---|
{rows}
"""


def flags_page(source: str, releases: list[str], texts: dict[str, Any]) -> str:
    """`releases` begins with the newest release, to which every flag belongs that no earlier one lists."""
    flags = re.findall(rf"\bFLAG\((\w+),[\s\\]*(\w+),((?:[\s\\]*{STRING})+)\)", source)
    if len(flags) != len(re.findall(r"\bFLAG\(", source)):
        raise ValueError("cannot read every row of the list of feature flags")
    retired = re.findall(rf'\{{"(\w+)",\s*Stability::(\w+),((?:\s*{STRING})+)\}}', source)
    if len(retired) != len(re.findall(r'\{"', source)):
        raise ValueError("cannot read every row of the list of retired feature flags")
    flags += [(name, stability.replace("stable", "retired"), about) for name, stability, about in retired]
    if missing := set(releases[1:]) - set(texts["released"]):
        raise ValueError(f"flags.yaml must list the flags of {sorted(missing)}")
    since = {name: release for release, names in texts["released"].items() for name in names}
    if gone := {*since, *texts["notes"]} - {name for name, _, _ in flags}:
        raise ValueError(f"flags.yaml names flags that do not exist: {sorted(gone)}")
    rows = []
    for name, stability, about in flags:
        release, text = since.get(name, releases[0]), literal_text(about)
        effect = f"{text[0].upper()}{text[1:]}. {texts['notes'].get(name, '')}".strip()
        rows.append((releases.index(release), f"| `{name}` | {release} | {stability} | {effect} |"))
    return PAGE.format(rows="\n".join(row for _, row in sorted(rows)))
