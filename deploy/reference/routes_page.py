"""Makes the manual's page of routes, with the same facts as the OpenAPI document."""

import re
from collections.abc import Iterable

from openapi import EMPTY_ANSWERS, ERRORS, Json, described_routes, read_field
from route_table import Route

INTRODUCTION = """# Routes of the HTTP API

<!-- Written by deploy/reference/generate from node/http/handlers/routes.cpp and routes.yaml. -->

This page lists every route below `/api`. [The management HTTP API](http-api.md) explains logins, lists,
rates and the behaviour in a cluster. [`openapi.json`](openapi.json) describes the same routes in
OpenAPI 3.0, for API browsers and generators of clients.

The column *tag* names the [tag](../operate/access.md#add-an-operator) that the user needs.
`administrator` includes
all tags, and `monitoring` and `policymaker` include `management`. A route for `anybody` needs no login.
The column *takes* names the body and the [query parameters](#query-parameters). A *list* is an array, or a
[Page](#page) if the request asks for one."""


def table(heading: list[str], rows: Iterable[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in (heading, ["---"] * len(heading), *rows))


def type_text(kind: str) -> str:
    if "|" in kind:
        return ", ".join(f"`{value}`" for value in kind.split("|"))
    return re.sub(r"\b[A-Z]\w+", lambda name: f"[{name[0]}](#{name[0].lower()})", kind)


def field_table(members: dict[str, str]) -> str:
    fields = {name: read_field(text) for name, text in members.items()}
    return table(["name", "type", "meaning"],
                 ([f"`{name}`", type_text(field.type) + " (required)" * field.required, field.description]
                  for name, field in fields.items()))


def route_row(route: Route, entry: Json, groups: Json) -> list[str]:
    takes = [type_text(entry["body"])] if "body" in entry else []
    takes += [f"or {type_text(kind)} as a form" for kind in entry["forms"].values()]
    takes += [f"*{name}*" if name in groups else f"`{name}`" for name in entry["query"]]
    answer = " or ".join(map(str, EMPTY_ANSWERS.get(entry["returns"], ())))
    sentences = [entry["summary"] + ".", entry["note"],
                 "Unknown fields and parameters are refused." * entry["strict"],
                 *(f"{status}: {text}" for status, text in entry["statuses"].items())]
    return [f"`{route.method} {route.path}`", " ".join(filter(None, sentences)), route.tag, ", ".join(takes),
            answer or f"200, {type_text(entry['returns'])}"]


def routes_page(routes: list[Route], texts: Json) -> str:
    groups = texts["query_groups"]
    parts = [INTRODUCTION]
    pairs = described_routes(routes, texts)
    for section in texts["handlers"]:
        rows = (route_row(route, entry, groups) for route, entry in pairs if entry["section"] == section)
        parts += [f"## {section}", table(["route", "purpose", "tag", "takes", "answer"], rows)]
    parts += ["## Errors", "The body is an [Error](#error). A failed health check answers 503 with a "
                           "[Health](#health) object.",
              table(["status", "cause"], ([str(status), text] for status, text in ERRORS.items())),
              "## Path parameters",
              table(["name", "meaning"], ([f"`{name}`", text] for name, text in texts["path"].items())),
              "## Query parameters",
              *(f"The name *{group}* stands for `{'`, `'.join(names)}`." for group, names in groups.items()),
              field_table(texts["query"]),
              "## Objects", "Answers may have more fields than are listed here."]
    for name, members in texts["objects"].items():
        parts += [f"### {name}", field_table(members)]
    return "\n\n".join(parts) + "\n"
