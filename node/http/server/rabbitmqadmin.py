#!/usr/bin/env python3
"""Manages a broker through its HTTP API. Needs nothing but Python 3.

  rabbitmqadmin [options] list KIND [COLUMN...]        also: show overview
  rabbitmqadmin [options] declare KIND NAME=VALUE...   delete KIND NAME=VALUE...
  rabbitmqadmin [options] purge queue name=Q           close connection name=C
  rabbitmqadmin [options] publish routing_key=K [payload=TEXT] [exchange=X] [properties=JSON]
  rabbitmqadmin [options] get queue=Q [count=N] [ackmode=ack_requeue_true] [payload_file=F]
  rabbitmqadmin [options] export FILE                  import FILE
"""

from __future__ import annotations

import argparse
import base64
import configparser
import http.client
import json
import os
import re
import socket
import ssl
import sys
import urllib.parse
from typing import Any, Mapping, Sequence

# kind: (path, columns shown when none are asked for)
LISTS: dict[str, tuple[str, tuple[str, ...]]] = {
    "bindings": ("/bindings", ("source", "destination", "routing_key")),
    "channels": ("/channels", ("name", "user")),
    "connections": ("/connections", ("name", "user", "channels")),
    "consumers": ("/consumers", ("queue.name", "channel_details.name", "consumer_tag")),
    "exchanges": ("/exchanges", ("name", "type")),
    "nodes": ("/nodes", ("name", "type", "mem_used")),
    "operator_policies": ("/operator-policies", ()),
    "parameters": ("/parameters", ()),
    "permissions": ("/permissions", ()),
    "policies": ("/policies", ()),
    "queues": ("/queues", ("name", "messages")),
    "topic_permissions": ("/topic-permissions", ()),
    "users": ("/users", ("name", "password_hash", "tags")),
    "vhost_limits": ("/vhost-limits", ()),
    "vhosts": ("/vhosts", ("name", "messages")),
}
OF_ONE_VHOST = {"bindings", "consumers", "exchanges", "operator_policies", "policies", "queues",
                "vhost_limits"}

# kind: (method, path, what must be given, what else may be, with its default)
DECLARE: dict[str, tuple[str, str, tuple[str, ...], dict[str, Any]]] = {
    "binding": ("POST", "/bindings/{vhost}/e/{source}/{destination_char}/{destination}",
                ("source", "destination"),
                {"destination_type": "queue", "routing_key": "", "arguments": {}}),
    "exchange": ("PUT", "/exchanges/{vhost}/{name}", ("name", "type"),
                 {"auto_delete": False, "durable": True, "internal": False, "arguments": {}}),
    "operator_policy": ("PUT", "/operator-policies/{vhost}/{name}", ("name", "pattern", "definition"),
                        {"priority": 0, "apply-to": "queues"}),
    "parameter": ("PUT", "/parameters/{component}/{vhost}/{name}", ("component", "name", "value"), {}),
    "permission": ("PUT", "/permissions/{vhost}/{user}", ("vhost", "user", "configure", "write", "read"), {}),
    "policy": ("PUT", "/policies/{vhost}/{name}", ("name", "pattern", "definition"),
               {"priority": 0, "apply-to": "all"}),
    "queue": ("PUT", "/queues/{vhost}/{name}", ("name",),
              {"auto_delete": False, "durable": True, "arguments": {}, "node": None, "queue_type": None}),
    "user": ("PUT", "/users/{name}", ("name", "tags"),
             {"password": None, "password_hash": None, "hashing_algorithm": None}),
    "vhost": ("PUT", "/vhosts/{name}", ("name",), {"tracing": None, "description": None, "tags": None}),
    "vhost_limit": ("PUT", "/vhost-limits/{vhost}/{name}", ("vhost", "name", "value"), {}),
}
DELETE: dict[str, tuple[str, tuple[str, ...]]] = {
    "binding": ("/bindings/{vhost}/e/{source}/{destination_char}/{destination}/{properties_key}",
                ("source", "destination_type", "destination")),
    "exchange": ("/exchanges/{vhost}/{name}", ("name",)),
    "operator_policy": ("/operator-policies/{vhost}/{name}", ("name",)),
    "parameter": ("/parameters/{component}/{vhost}/{name}", ("component", "name")),
    "permission": ("/permissions/{vhost}/{user}", ("vhost", "user")),
    "policy": ("/policies/{vhost}/{name}", ("name",)),
    "queue": ("/queues/{vhost}/{name}", ("name",)),
    "user": ("/users/{name}", ("name",)),
    "vhost": ("/vhosts/{name}", ("name",)),
    "vhost_limit": ("/vhost-limits/{vhost}/{name}", ("vhost", "name")),
}
JSON_VALUES = {"arguments", "definition", "properties", "value"}
FLAGS = {"auto_delete", "durable", "internal", "tracing"}
NUMBERS = {"priority", "count"}


class Problem(Exception):
    """Something that the user can put right; the text says what."""


def options() -> tuple[argparse.ArgumentParser, argparse.Namespace]:
    """The options and the words behind them; a configuration file stands in for what was not given."""
    parser = argparse.ArgumentParser(prog="rabbitmqadmin", description=__doc__, add_help=True,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("-c", "--config", default="~/.rabbitmqadmin.conf", help="configuration file, one section per node")
    add("-N", "--node", help="its section (default)")
    add("-H", "--host", help="(localhost)")
    add("-P", "--port", help="(15672; 15671 with --ssl)")
    add("--path-prefix", help="what all paths of the API begin with")
    add("-V", "--vhost", help="(all for lists, / for the rest)")
    add("-u", "--username", help="(guest)")
    add("-p", "--password", help="(guest)")
    add("-U", "--base-uri", help="instead of host, port, prefix and --ssl")
    add("-q", "--quiet", action="store_true", help="say nothing when it worked")
    add("-s", "--ssl", action="store_true", default=None, help="talk TLS")
    add("--ssl-key-file")
    add("--ssl-cert-file")
    add("--ssl-ca-cert-file")
    add("--ssl-disable-hostname-verification", action="store_true", default=None)
    add("-k", "--ssl-insecure", action="store_true", default=None, help="take any certificate")
    add("-t", "--request-timeout", help="seconds (120)")
    add("-f", "--format", default="table",
        choices=("table", "tsv", "long", "kvp", "bash", "raw_json", "pretty_json"))
    add("-S", "--sort", help="column to sort by")
    add("-R", "--sort-reverse", action="store_true")
    add("-d", "--depth", type=int, default=1, help="how far inner objects become columns (1)")
    add("--version", action="version", version="rabbitmqadmin 3.10.8")
    add("words", nargs="*", metavar="command", help=argparse.SUPPRESS)
    chosen = parser.parse_intermixed_args()
    file = configparser.ConfigParser(interpolation=None)
    path = os.path.expanduser(chosen.config)
    if os.path.exists(path):
        file.read(path)
    elif chosen.config != parser.get_default("config"):
        raise Problem(f"there is no file {path}")
    section = chosen.node or "default"
    if chosen.node and not file.has_section(section):
        raise Problem(f"{path} has no section [{section}]")
    known = dict(file.items(section)) if file.has_section(section) else {}
    known = {name.replace("hostname", "host"): value for name, value in known.items()}
    for name, otherwise in {"host": "localhost", "port": None, "path_prefix": "", "vhost": None,
                            "username": "guest",
                            "password": "guest", "base_uri": None, "ssl": False, "ssl_key_file": None,
                            "ssl_cert_file": None, "ssl_ca_cert_file": None, "ssl_insecure": False,
                            "ssl_disable_hostname_verification": False, "request_timeout": "120"}.items():
        if getattr(chosen, name) is None:
            value = known.get(name, otherwise)
            setattr(chosen, name, str(value).lower() in ("true", "yes", "1") if otherwise is False else value)
    if chosen.base_uri:
        uri = urllib.parse.urlsplit(chosen.base_uri)
        if uri.scheme not in ("http", "https") or not uri.hostname:
            raise Problem(f"{chosen.base_uri} is no http or https address")
        chosen.ssl, chosen.host = uri.scheme == "https", uri.hostname
        chosen.path_prefix = uri.path.rstrip("/")
        chosen.port = uri.port or (443 if chosen.ssl else 80)
    return parser, chosen


class Api:
    """The management API of one node."""

    def __init__(self, chosen: argparse.Namespace) -> None:
        self.chosen = chosen
        login = f"{chosen.username}:{chosen.password}".encode()
        self.headers = {"authorization": "Basic " + base64.b64encode(login).decode()}

    def link(self) -> http.client.HTTPConnection:
        given = self.chosen
        port, timeout = int(given.port or (15671 if given.ssl else 15672)), float(given.request_timeout)
        if not given.ssl:
            return http.client.HTTPConnection(given.host, port, timeout=timeout)
        context = ssl.create_default_context(cafile=given.ssl_ca_cert_file)
        if given.ssl_insecure or given.ssl_disable_hostname_verification:
            context.check_hostname = False
        if given.ssl_insecure:
            context.verify_mode = ssl.CERT_NONE
        if given.ssl_cert_file:
            context.load_cert_chain(given.ssl_cert_file, given.ssl_key_file)
        return http.client.HTTPSConnection(given.host, port, timeout=timeout, context=context)

    def ask(self, method: str, path: str, body: str | bytes | None = None) -> str:
        """The text of the answer."""
        link = self.link()
        try:
            link.request(method, f"{self.chosen.path_prefix}/api{path}", body,
                         {**self.headers, **({"content-type": "application/json"} if body else {})})
            answer = link.getresponse()
            text = answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            raise Problem(f"cannot ask {self.chosen.host}: {error}") from None
        finally:
            link.close()
        if answer.status == 401:
            raise Problem(f"Access refused: {path}: {reason(text)}")
        if answer.status == 404:
            raise Problem(f"Not found: {path}")
        if answer.status >= 400:
            raise Problem(f"{answer.status} {answer.reason}: {reason(text)}")
        return text


def reason(text: str) -> str:
    try:
        return str(json.loads(text).get("reason", text))
    except (ValueError, AttributeError):
        return text


def quoted(value: object) -> str:
    return urllib.parse.quote(str(value), safe="")


# -- what is printed -----------------------------------------------------------------------------

def flat(value: object, depth: int, name: str = "") -> dict[str, Any]:
    """Inner objects as columns with dots in their names, as deep as `depth`."""
    if not isinstance(value, dict) or (depth < 0 and name):
        return {name: value}
    out = {}
    for key, inner in value.items():
        out.update(flat(inner, depth - 1, f"{name}.{key}" if name else key))
    return out


def printable(text: str) -> str:
    """Escapes control characters other than tabs and line ends, so that a terminal does not obey them."""
    return re.sub(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]", lambda found: f"\\x{ord(found[0]):02x}", text)


def cell(value: object) -> str:
    if value is None:
        return ""
    return json.dumps(value) if isinstance(value, (dict, list, bool)) else printable(str(value))


def frame(rows: list[dict[str, Any]], columns: list[str]) -> None:
    """The rows in a frame, each column as wide as its widest value."""
    table = [columns] + [[cell(row.get(name)) for name in columns] for row in rows]
    widths = [max(len(line[i]) for line in table) for i in range(len(columns))]
    rule = "+" + "+".join("-" * (width + 2) for width in widths) + "+"
    lines = ["| " + " | ".join(f"{value:^{width}}" for value, width in zip(columns, widths)) + " |"]
    lines += ["| " + " | ".join(f"{value:<{width}}" for value, width in zip(line, widths)) + " |"
              for line in table[1:]]
    print("\n".join([rule, lines[0], rule, *lines[1:], rule]))


def show(chosen: argparse.Namespace, rows: list[dict[str, Any]], wanted: Sequence[str] = ()) -> None:
    """Rows in the format that was asked for; `wanted`: columns, in this order."""
    if chosen.format in ("raw_json", "pretty_json"):
        return print(json.dumps(rows, indent=2 if chosen.format == "pretty_json" else None))
    rows = [flat(row, 15 if wanted else chosen.depth) for row in rows]
    columns = list(wanted) or sorted({name for row in rows for name in row},
                                     key=lambda name: (name != "name", name != "vhost", name))
    if not rows:
        return print("No items")
    if chosen.format == "table":
        return frame(rows, columns)
    if chosen.format == "tsv":
        print("\t".join(columns))
        for row in rows:
            print("\t".join(cell(row.get(name)) for name in columns))
    elif chosen.format == "kvp":
        for row in rows:
            print(" ".join(f'{name}="{cell(row.get(name))}"' for name in columns))
    elif chosen.format == "bash":
        print(" ".join(cell(row.get(columns[0])) for row in rows))
    else:
        width = max(len(name) for name in columns)
        for row in rows:
            print("-" * 80)
            for name in columns:
                print(f"{name:>{width}}: {cell(row.get(name))}")
        print("-" * 80)
    return None


# -- commands ------------------------------------------------------------------------------------

def pairs(words: list[str], must: Sequence[str], may: dict[str, Any]) -> dict[str, Any]:
    """NAME=VALUE words as a dict; values of some names are JSON, flags or numbers."""
    given: dict[str, Any] = {}
    for word in words:
        name, equals, value = word.partition("=")
        if not equals:
            raise Problem(f"'{word}' is not NAME=VALUE")
        if name not in must and name not in may:
            raise Problem(f"unknown argument '{name}'; there are {', '.join([*must, *may])}")
        try:
            if name in JSON_VALUES:
                given[name] = json.loads(value)
            elif name in FLAGS:
                given[name] = {"true": True, "yes": True, "false": False, "no": False}[value.lower()]
            elif name in NUMBERS:
                given[name] = int(value)
            else:
                given[name] = value
        except (ValueError, KeyError):
            raise Problem(f"'{value}' is no value for {name}") from None
    if missing := [name for name in must if name not in given]:
        raise Problem(f"mandatory argument '{missing[0]}' is missing")
    return {**may, **given}


def kind_of(words: list[str], table: Mapping[str, object]) -> tuple[str, list[str]]:
    if not words or words[0] not in table:
        raise Problem(f"there are: {', '.join(table)}")
    return words[0], words[1:]


def filled(path: str, given: dict[str, Any], vhost: str) -> str:
    """The path with the arguments in their places."""
    values = {"vhost": vhost, "properties_key": "~", **given}
    values["destination_char"] = "e" if values.get("destination_type") == "exchange" else "q"
    return path.format(**{name: quoted(value) for name, value in values.items()})


def do_list(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    kind, columns = kind_of(words, LISTS)
    path, usual = LISTS[kind]
    if chosen.vhost and kind in OF_ONE_VHOST:
        path += "/" + quoted(chosen.vhost)
    elif chosen.vhost and kind in ("channels", "connections"):
        path = f"/vhosts/{quoted(chosen.vhost)}{path}"
    asked = {"columns": ",".join(columns), "sort": chosen.sort,
             "sort_reverse": "true" if chosen.sort_reverse else None}
    query = urllib.parse.urlencode({name: value for name, value in asked.items() if value})
    text = api.ask("GET", path + ("?" + query if query else ""))
    if chosen.format == "raw_json":
        return print(text)
    # A long or listed form shows all there is.
    return show(chosen, json.loads(text),
                columns or (usual if chosen.format in ("table", "tsv", "kvp", "bash") else ()))


def do_show(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    kind_of(words, {"overview": None})
    show(chosen, [json.loads(api.ask("GET", "/overview"))],
         words[1:] or ("rabbitmq_version", "cluster_name", "queue_totals.messages", "object_totals.queues"))


def do_declare(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    kind, words = kind_of(words, DECLARE)
    method, path, must, may = DECLARE[kind]
    if "{vhost}" in path and "vhost" not in must:
        may = {**may, "vhost": chosen.vhost or "/"}
    given = pairs(words, must, may)
    path = filled(path, given, chosen.vhost or "/")
    given = {name: value for name, value in given.items() if value is not None}
    if "queue_type" in given:
        given["arguments"] = {**given["arguments"], "x-queue-type": given.pop("queue_type")}
    api.ask(method, path, json.dumps(given))
    said(chosen, f"{kind} declared")


def do_delete(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    kind, words = kind_of(words, DELETE)
    path, must = DELETE[kind]
    may = {"vhost": chosen.vhost or "/"} if "{vhost}" in path and "vhost" not in must else {}
    given = pairs(words, must, {**may, "properties_key": "~"} if kind == "binding" else may)
    api.ask("DELETE", filled(path, given, chosen.vhost or "/"))
    said(chosen, f"{kind} deleted")


def do_purge(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    _, words = kind_of(words, {"queue": None})
    given = pairs(words, ("name",), {"vhost": chosen.vhost or "/"})
    api.ask("DELETE", filled("/queues/{vhost}/{name}/contents", given, "/"))
    said(chosen, "queue purged")


def do_close(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    _, words = kind_of(words, {"connection": None})
    api.ask("DELETE", filled("/connections/{name}", pairs(words, ("name",), {}), "/"))
    said(chosen, "connection closed")


def do_publish(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    given = pairs(words, ("routing_key",), {"payload": None, "properties": {}, "exchange": "amq.default",
                                            "payload_encoding": "string", "vhost": chosen.vhost or "/"})
    if given["payload"] is None:
        given["payload"] = sys.stdin.read()
    path = filled("/exchanges/{vhost}/{exchange}/publish", given, "/")
    routed = json.loads(api.ask("POST", path, json.dumps(given)))["routed"]
    said(chosen, "Message published" if routed else "Message published but NOT routed")


def do_get(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    given = pairs(words, ("queue",), {"count": 1, "ackmode": "ack_requeue_true", "payload_file": None,
                                      "encoding": "auto", "vhost": chosen.vhost or "/"})
    body = {name: given[name] for name in ("count", "ackmode", "encoding")}
    rows = json.loads(api.ask("POST", filled("/queues/{vhost}/{queue}/get", given, "/"), json.dumps(body)))
    if given["payload_file"]:
        if not rows:
            raise Problem("the queue is empty")
        payload = rows[0]["payload"]
        payload = base64.b64decode(payload) if rows[0]["payload_encoding"] == "base64" else payload.encode()
        with open(given["payload_file"], "wb") as file:
            file.write(payload)
        return said(chosen, f"The payload is in \"{given['payload_file']}\"")
    return show(chosen, rows, ("routing_key", "exchange", "message_count", "payload", "payload_bytes",
                               "payload_encoding", "redelivered"))


def file_of(words: list[str]) -> str:
    if len(words) != 1:
        raise Problem("name one file")
    return words[0]


def do_export(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    path = "/definitions" + ("/" + quoted(chosen.vhost) if chosen.vhost else "")
    text = api.ask("GET", path)
    with open(file_of(words), "w", encoding="utf-8") as file:
        file.write(text)
    said(chosen, f'Exported definitions for {chosen.host} to "{words[0]}"')


def do_import(api: Api, chosen: argparse.Namespace, words: list[str]) -> None:
    with open(file_of(words), encoding="utf-8") as file:
        text = file.read()
    api.ask("POST", "/definitions" + ("/" + quoted(chosen.vhost) if chosen.vhost else ""), text.encode())
    said(chosen, f'Uploaded definitions from "{words[0]}" to {chosen.host}.')


def said(chosen: argparse.Namespace, text: str) -> None:
    if not chosen.quiet:
        print(text)


COMMANDS = {"list": do_list, "show": do_show, "declare": do_declare, "delete": do_delete, "purge": do_purge,
            "close": do_close, "publish": do_publish, "get": do_get, "export": do_export, "import": do_import}


def main() -> str | None:
    try:
        parser, chosen = options()
        if not chosen.words or chosen.words[0] == "help":
            parser.print_help()
            return None
        if chosen.words[0] not in COMMANDS:
            raise Problem(f"there is no command '{chosen.words[0]}'; there are {', '.join(COMMANDS)}")
        COMMANDS[chosen.words[0]](Api(chosen), chosen, chosen.words[1:])
        return None
    except (Problem, OSError, socket.timeout) as problem:
        return printable(f"*** {problem}")


if __name__ == "__main__":
    sys.exit(main())
