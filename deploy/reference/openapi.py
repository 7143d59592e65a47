"""Makes the OpenAPI document from the routes and the descriptions of routes.yaml."""

import re
from typing import Any, NamedTuple

from route_table import Route

Json = dict[str, Any]

FIELDS = {"summary", "note", "query", "body", "forms", "returns", "statuses", "strict"}
TEXT_MEDIA = {"text": "text/plain", "events": "text/event-stream", "bytes": "application/octet-stream"}
EMPTY_ANSWERS = {
    "nothing": {204: "The request was carried out."},
    "created": {201: "The object was created. The header `Location` names it."},
    "created or updated": {201: "The object was created.", 204: "The object existed before."},
}
ERRORS = {
    400: "A parameter or the body is invalid, or a precondition does not hold.",
    401: "The login failed, or the user lacks the tag or a permission.",
    403: "A page of another site tried to change something.",
    404: "An object that the path names does not exist.",
    413: "The body is too large.",
    415: "A page sent a body that is not `application/json`.",
    503: "The broker is stopped, or a node did not answer. A change may or may not have been made.",
}


class Field(NamedTuple):
    """A query parameter or a member of an object."""

    required: bool
    type: str
    description: str


def read_field(text: str) -> Field:
    """Reads `[required] TYPE. DESCRIPTION`."""
    kind, description = text.split(". ", 1)
    return Field(kind.startswith("required "), kind.removeprefix("required "), description)


def reference(section: str, name: object) -> Json:
    return {"$ref": f"#/components/{section}/{name}"}


def schema(kind: str) -> Json:
    """Translates a type of routes.yaml."""
    if " or " in kind:
        return {"anyOf": [schema(part) for part in kind.split(" or ")]}
    if kind.startswith("list"):
        return schema(f"array of {kind.partition(' of ')[2] or 'object'} or Page")
    if kind.startswith("array of "):
        return {"type": "array", "items": schema(kind.removeprefix("array of "))}
    if kind.startswith("nullable "):
        return {**schema(kind.removeprefix("nullable ")), "nullable": True}
    if "|" in kind:
        return {"type": "string", "enum": kind.split("|")}
    if kind == "file":
        return {"type": "string", "format": "binary"}
    if kind == "any":
        return {}
    return reference("schemas", kind) if kind[0].isupper() else {"type": kind}


def object_schema(members: dict[str, str]) -> Json:
    fields = {name: read_field(text) for name, text in members.items()}
    required = [name for name, field in fields.items() if field.required]
    return {"type": "object", **({"required": required} if required else {}),
            "properties": {name: {**schema(field.type), "description": field.description}
                           for name, field in fields.items()}}


def response(description: str, kind: str) -> Json:
    content = {"schema": schema("string" if kind in TEXT_MEDIA else kind)}
    return {"description": description, "content": {TEXT_MEDIA.get(kind, "application/json"): content}}


def described_routes(routes: list[Route], texts: Json) -> list[tuple[Route, Json]]:
    """Pairs each route with its handler's entry, in the order of routes.yaml, and fills in the defaults."""
    entries = {name: (section, entry) for section, handlers in texts["handlers"].items()
               for name, entry in handlers.items()}
    if unmatched := entries.keys() ^ {route.handler for route in routes}:
        raise ValueError(f"these handlers are in only one of routes.cpp and routes.yaml: {sorted(unmatched)}")
    pairs = []
    for route in sorted(routes, key=lambda route: list(entries).index(route.handler)):
        section, entry = entries[route.handler]
        if unknown := entry.keys() - FIELDS:
            raise ValueError(f"{route.handler} has unknown fields in routes.yaml: {sorted(unknown)}")
        returns = entry.get("returns", "object" if route.method == "GET" else "nothing")
        query = entry.get("query", []) + (["list"] if returns.startswith("list") else [])
        if route.planner:
            query.append("plan")
        pairs.append((route, {"statuses": {}, "forms": {}, "note": "", "strict": False, **entry,
                              "section": section, "returns": returns, "query": query}))
    return pairs


def add_plan_responses(found: dict[int, Json], entry: Json) -> None:
    """Adds the answers of a route that has a planner to those that it has without a plan."""
    for status, text, kind in ((200, "With `dry_run=plan`, the answer is the plan.", "Plan"),
                               (409, "The plan no longer holds.", "Error")):
        if status == 200 and status in found:
            kind += " or " + ("object" if status in entry["statuses"] else entry["returns"])
        before = found.get(status, {}).get("description", "")
        found[status] = response(f"{before} {text}".strip(), kind)


def responses(route: Route, entry: Json) -> Json:
    applies = {401: route.tag != "anybody", 403: route.method != "GET", 404: "{" in route.path,
               413: "body" in entry, 415: "body" in entry}
    found = {status: reference("responses", status) for status in ERRORS if applies.get(status, True)}
    if entry["returns"] in EMPTY_ANSWERS:
        found |= {status: {"description": text} for status, text in EMPTY_ANSWERS[entry["returns"]].items()}
    else:
        found[200] = response("The request succeeded.", entry["returns"])
    if entry["returns"] == "Health":
        found[503] = response("The check failed, or the broker is stopped.", "Health or Error")
    for status, text in entry["statuses"].items():
        found[status] = response(text, "Error" if status >= 400 else "object")
    if route.planner:
        add_plan_responses(found, entry)
    return {str(status): found[status] for status in sorted(found)}


def operation(route: Route, entry: Json, texts: Json) -> Json:
    access = "No login is needed." if route.tag == "anybody" else f"The user needs the tag `{route.tag}`."
    names = [f"path.{name}" for name in re.findall(r"{(\w+)}", route.path)]
    names += [name for group in entry["query"] for name in texts["query_groups"].get(group, [group])]
    security: Json = {"security": []} if route.tag == "anybody" else {"x-required-tag": route.tag}
    result = {
        "operationId": "_".join([route.method.lower(), *re.findall(r"\w+", route.path.replace("{", "by_"))]),
        "tags": [entry["section"]],
        "summary": entry["summary"].replace("`", ""),
        "description": f"{entry['note']} {access}".strip(),
        **security,
        "parameters": [reference("parameters", name) for name in names],
    }
    if "body" in entry:
        media = {"application/json": entry["body"], **entry["forms"]}
        result["requestBody"] = {"required": True,
                                 "content": {name: {"schema": schema(kind)} for name, kind in media.items()}}
    return {**result, "responses": responses(route, entry)}


def parameters(texts: Json) -> Json:
    found = {f"path.{name}": {"name": name, "in": "path", "required": True, "description": text,
                              "schema": schema("string")} for name, text in texts["path"].items()}
    for name, text in texts["query"].items():
        field = read_field(text)
        found[name] = {"name": name, "in": "header" if name.startswith("X-") else "query",
                       "required": field.required, "description": field.description,
                       "schema": schema(field.type)}
    return found


def document(routes: list[Route], texts: Json, version: str) -> Json:
    paths: Json = {}
    for route, entry in described_routes(routes, texts):
        paths.setdefault(route.path, {})[route.method.lower()] = operation(route, entry, texts)
    return {
        "openapi": "3.0.3",
        "info": {"title": "Warren management API", "version": version,
                 "description": "This file is written by deploy/reference/generate. Answers may have more "
                                "fields than their schemas name, and fewer if `columns` is given."},
        "servers": [{"url": "http://localhost:15672/api"}],
        "security": [{"password": []}, {"token": []}],
        "tags": [{"name": section} for section in texts["handlers"]],
        "paths": paths,
        "components": {
            "securitySchemes": {"password": {"type": "http", "scheme": "basic"},
                                "token": {"type": "http", "scheme": "bearer", "bearerFormat": "JWT"}},
            "parameters": parameters(texts),
            "responses": {str(status): response(text, "Error") for status, text in ERRORS.items()},
            "schemas": {name: object_schema(members) for name, members in texts["objects"].items()},
        },
    }
