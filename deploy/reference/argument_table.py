"""Reads the queue arguments and the policy keys from the broker's C++ tables."""

import re
from typing import NamedTuple

STRING_OR_COMMENT = re.compile(r'"(?:\\.|[^"\\])*"|//.*')


class Values(NamedTuple):
    kind: str
    bounds: list[int]  # the least and the greatest value, as far as the table gives them
    words: list[str]


class PolicyKey(NamedTuple):
    name: str
    types: str
    values: Values
    operator_rule: str


class Argument(NamedTuple):
    name: str
    types: str
    values: Values
    precedence: str
    risks: list[str]
    policy: PolicyKey | None


def fields(text: str) -> list[str]:
    """Returns the items within the first pair of braces or parentheses."""
    items, depth, begin = [], 0, 0
    for mark in re.finditer(r"[{(,)}]", text):
        if mark[0] in "{(":
            depth += 1
            begin = mark.end() if depth == 1 else begin
            continue
        if depth == 1:
            items.append(text[begin:mark.start()].strip().strip('"'))
            begin = mark.end()
        depth -= mark[0] != ","
        if depth == 0:
            return items if items[-1] else items[:-1]
    raise ValueError(f"cannot read the list {text[:60]!r}")


def only_names(found: re.Match[str]) -> str:
    """Drops comments and error texts, because they may contain braces and commas."""
    return found[0] if re.fullmatch(r'"[\w-]+"', found[0]) else ""


class Tables:
    def __init__(self, source: str) -> None:
        self.source = STRING_OR_COMMENT.sub(only_names, source).replace("table::", "")

    def definition(self, name: str) -> str:
        found = re.search(rf"constexpr [^;]*?\b{re.escape(name)}(?:\[\])?(?: =\s+|(?={{))([^;]*)",
                          self.source)
        if not found:
            raise ValueError(f"the constant {name} is not defined beside the tables")
        return found[1]

    def number(self, text: str) -> int:
        return int((self.definition(text) if text.isidentifier() else text).replace("'", ""))

    def values(self, text: str) -> Values:
        if text.isidentifier():
            text = self.definition(text)
        if text.startswith("or_text"):
            return self.values(fields(text)[0])
        first, *rest = fields(text) or ["Kind::any"]
        if text.startswith("one_of"):
            return Values("word", [], fields(self.definition(first)))
        bounds = [self.number(bound) for bound in rest[:2] if not bound.startswith(".")]
        return Values(first.rpartition("::")[2], bounds, [])

    def policy_key(self, row: str) -> PolicyKey:
        name, types, values, *rest = fields(row)
        return PolicyKey(name, types, self.values(values), rest[1] if len(rest) > 1 else "Operators::refused")

    def arguments(self) -> list[Argument]:
        rows = map(fields, fields(self.definition("kRows")))
        return [Argument(name, types, self.values(values), winner, re.findall(r"risk::(\w+)", risks),
                         self.policy_key(rest[0]) if rest else None)
                for name, types, values, _, winner, risks, *rest in rows]

    def keys_without_argument(self) -> list[PolicyKey]:
        return [self.policy_key(row) for row in fields(self.definition("kKeys"))]
