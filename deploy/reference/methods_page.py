"""Writes the tables of `node/control/control-methods.md` from the code that registers the methods."""

import re
from typing import NamedTuple

from cpp_text import STRING, functions, items_at, literal_text

NEEDS = {"nothing": "", "app": "A", "app_and_vhost": "v A", "stopped_app": "S"}
KINDS = {"": "change", "reading": "read", "cluster_list": "cluster list"}
HEADING = "| method | flags | kind | arguments | result |\n|---|---|---|---|---|\n"


class Method(NamedTuple):
    flags: str
    kind: str


def read_methods(source: str) -> dict[str, Method]:
    constants = dict(re.findall(rf"\b(k\w+Method) = ({STRING})", source))
    methods = {}
    for function in functions(source, "(AdminTable& table) {"):
        for found in re.finditer(r"\btable\[(?:\w+::)?([^\]]+)\] =\s*(\w*)", function):
            name = literal_text(constants.get(found[1], found[1]))
            needs = items_at(function, found.end())[0][0].removeprefix("Needs::")
            if not name or needs not in NEEDS or found[2] not in KINDS:
                raise ValueError(f"cannot read the control method {found[0]}")
            methods[name] = Method(NEEDS[needs], KINDS[found[2]])
    for name in re.findall(r'request->method\(\) == "(\w+)"', source):
        methods[name] = Method("", "transport")
    return methods


def methods_page(page: str, methods: dict[str, Method], texts: dict[str, dict[str, dict[str, str]]]) -> str:
    """Replaces the table after each marker of `page`, and keeps the text around the tables."""
    described = {name for section in texts.values() for names in section for name in names.split(", ")}
    if unmatched := described ^ set(methods):
        raise ValueError(f"methods.yaml and the registered control methods differ in {sorted(unmatched)}")
    for title, section in texts.items():
        marker = f"<!-- deploy/reference/generate writes this table from `{title}` in methods.yaml. -->\n\n"
        before, found, after = page.partition(marker)
        if not found:
            raise ValueError(f"control-methods.md lacks the line {marker.strip()}")
        rows = "".join(f"| `{name}` | {methods[name].flags} | {methods[name].kind} | "
                       f"{text.get('arguments', '')} | {text.get('result', '-')} |\n"
                       for names, text in section.items() for name in names.split(", "))
        page = before + marker + HEADING + rows + re.sub(r"\A(\|.*\n)*", "", after)
    return page
