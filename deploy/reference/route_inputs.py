"""Makes the C++ table against which a node checks the requests that change something."""

import re

from openapi import Json, described_routes, read_field
from route_table import Route

HEADER = """#pragma once
// The flags and other names that the routes which change something take. A route that is not
// strict, and has neither a flag nor a form, needs no row.
// Written by deploy/reference/generate from node/http/handlers/routes.cpp and routes.yaml.

#include <string_view>

namespace warren::http {

/// The names in each list are separated by spaces.
struct RouteInputs {
  std::string_view method, pattern;
  std::string_view query_flags, query_others, body_flags, body_others;
  bool is_strict{false};  ///< any other name is refused
  bool takes_form{false};
};

// clang-format off
inline constexpr RouteInputs kRouteInputs[] = {
ROWS};
// clang-format on

}  // namespace warren::http
"""


def flags_and_others(fields: dict[str, str]) -> tuple[str, str]:
    flags = [name for name, text in fields.items() if read_field(text).type == "boolean"]
    return " ".join(flags), " ".join(name for name in fields if name not in flags)


def route_inputs(routes: list[Route], texts: Json) -> str:
    rows = ""
    for route, entry in described_routes(routes, texts):
        names = [name for group in entry["query"] for name in texts["query_groups"].get(group, [group])]
        query = flags_and_others({name: texts["query"][name] for name in names})
        body = flags_and_others(texts["objects"][entry["body"]] if "body" in entry else {})
        if route.method == "GET" or not (query[0] or body[0] or entry["strict"] or entry["forms"]):
            continue
        pattern = re.sub(r"{(\w+)}", r":\1", route.path)
        others = (query[1], body[1]) if entry["strict"] else ("", "")
        switches = ", ".join("true" if entry[name] else "false" for name in ("strict", "forms"))
        rows += (f'    {{"{route.method}", "{pattern}", "{query[0]}", "{others[0]}",\n'
                 f'     "{body[0]}", "{others[1]}", {switches}}},\n')
    return HEADER.replace("ROWS", rows)
