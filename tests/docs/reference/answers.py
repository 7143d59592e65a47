"""Sends every operation of the OpenAPI document to a node, and compares the answers with the document."""

import base64
import contextlib
import http.client
import json
import pathlib
import re
import time
import urllib.parse

import jsonschema
import node
import pika

API = json.loads((pathlib.Path(__file__).resolve().parents[3] / "docs/reference/openapi.json").read_text())
OPERATIONS = [(method.upper(), path, operation) for path, item in API["paths"].items()
              for method, operation in item.items()]
# Every object is called "x". These are the values that the document cannot supply.
VALUES = {"component": "shovel", "protocol": "amqp", "unit": "days", "within": "1", "view": "overview"}
BODIES = {
    "Alteration": {"set": {"x-max-length": 1}, "dry_run": True},
    "BalancingRate": {"rate": "default"},
    "BindingSettings": {"routing_key": "x"},
    "Definitions": {"vhosts": [{"name": "x"}]},
    "DelayedChoice": {"all": True},
    "ExchangeSettings": {"arguments": {"x-delayed-exchange": True}},
    "Limit": {"value": 100},
    "Login": {"username": "guest", "password": "guest"},
    "MessageChoice": {"all": True},
    "Move": {"ids": [], "target": "super-0"},
    "Parameter": {"value": {"src-uri": "amqp://", "src-queue": "a", "dest-uri": "amqp://",
                            "dest-queue": "b"}},
    "PermissionSource": {"from": "x"},
    "Policy": {"definition": {"max-length": 10}},
    "QueueSettings": {"arguments": {"x-queue-type": "quorum", "x-group-by": "routing-key"}},
    "SendBack": {"all": True},
    "SuperStream": {"partitions": 1},
}
# These operations need a second node, an upstream or a device, so only their refusals are compared.
MAY_BE_REFUSED = re.compile(r"/replicas/|/balancing/empty/|/federation-links/vhost/|{client_id}")
TOO_WEAK = {"management": "none", "monitoring": "policymaker", "policymaker": "monitoring",
            "administrator": "monitoring,policymaker"}


def resolved(value):
    """Replaces references by their targets, and OpenAPI's `nullable` by its form in JSON Schema."""
    if isinstance(value, list):
        return [resolved(item) for item in value]
    if not isinstance(value, dict):
        return value
    if "$ref" in value:
        section, name = value["$ref"].split("/")[-2:]
        return resolved(API["components"][section][name])
    if value.get("nullable"):
        value = {**value, "type": [value["type"], "null"]}
    return {key: resolved(item) for key, item in value.items()}


def smallest(schema):
    """A value that has only what the schema requires."""
    if "enum" in schema:
        return schema["enum"][0]
    if schema.get("type") == "object":
        return {name: smallest(schema["properties"][name]) for name in schema.get("required", ())}
    return {"integer": 1, "boolean": True, "array": []}.get(schema.get("type"), "x")


class Client:
    """Makes requests from the document alone, and collects the answers that differ from it."""

    def __init__(self, broker):
        self.broker, self.faults, self.channels = broker, [], []
        self.node_name = self.send("GET", "/overview")[2]["node"]

    def send(self, method, path, body=None, user="guest"):
        headers = {"Authorization": b"Basic " + base64.b64encode(f"{user}:guest".encode())} if user else {}
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.broker.http_port, 60)) as link:
            link.request(method, "/api" + path, None if body is None else json.dumps(body), headers)
            answer = link.getresponse()
            media = answer.headers.get_content_type()
            text = "events" if media == "text/event-stream" else answer.read().decode()
        if not text:
            return answer.status, None, None
        return answer.status, media, json.loads(text) if media == "application/json" else text

    def connect(self):
        """Opens a connection with one channel, and returns the connection's name."""
        label = str(len(self.channels))
        self.channels.append(pika.BlockingConnection(pika.ConnectionParameters(
            "127.0.0.1", self.broker.port, "x", client_properties={"connection_name": label})).channel())
        return next(row["name"] for row in self.send("GET", "/connections")[2]
                    if row.get("user_provided_name") == label)

    def wait_for(self, path, text):
        deadline = time.monotonic() + 30
        while text not in (answer := str(self.send("GET", path))):
            assert time.monotonic() < deadline, f"{path}: {answer}"
            time.sleep(0.05)

    def address(self, path, operation):
        values = {**VALUES, "node": self.node_name, "port": str(self.broker.port), "queue": "super-0"}
        if "-limits/" in path:
            values["name"] = "max-connections"
        elif "/super-streams/" in path:
            values["name"] = "super"
        elif path.endswith(("offsets", "/readers")):
            values["name"] = "super-0"
        elif "{message}" in path:
            self.send("POST", "/exchanges/x/amq.default/publish",
                      {"routing_key": "super-0", "payload": "x", "payload_encoding": "string"})
            first = self.send("GET", "/queues/x/super-0/messages")[2]["messages"][0]
            values |= {"name": "super-0", "message": first["id"]}
        elif "/checks/condition/" in path:
            values["kind"] = "no_majority"
        elif "/feature-flags/" in path:
            values["name"] = "quotas"
        elif re.search(r"/(connections?|channels)/.*{name}", path):
            values["name"] = self.connect() + (" (1)" if path.startswith("/channels") else "")
        query = {item["name"]: values.get(item["name"], "x") for item in resolved(operation["parameters"])
                 if item["in"] == "query" and (item["required"] or item["name"] == "filter")}
        path = re.sub(r"{(\w+)}", lambda name: urllib.parse.quote(values.get(name[1], "x"), ""), path)
        return f"{path}?{urllib.parse.urlencode(query)}"

    def body(self, operation):
        if "requestBody" not in operation:
            return None
        schema = operation["requestBody"]["content"]["application/json"]["schema"]
        given = {**BODIES, "NodeName": {"node": self.node_name}}.get(schema["$ref"].split("/")[-1], {})
        body = smallest(resolved(schema)) | given
        jsonschema.Draft4Validator(resolved(schema)).validate(body)
        return body

    def check(self, method, path, operation, query="", user="guest"):
        status, media, value = self.send(method, self.address(path, operation) + query, self.body(operation),
                                         user if "x-required-tag" in operation else None)
        expected = status < 300 or MAY_BE_REFUSED.search(path) if user == "guest" else status == 401
        described = resolved(operation["responses"].get(str(status)))
        if not expected or not described or media not in described.get("content", [None]):
            self.faults.append(f"{method} {path} as {user}: {status} {media} {str(value)[:200]}")
        elif media:
            errors = jsonschema.Draft4Validator(described["content"][media]["schema"]).iter_errors(value)
            if error := jsonschema.exceptions.best_match(errors):
                self.faults.append(f"{method} {path}{query}: {list(error.path)} {error.message[:200]}")

    def create_objects(self):
        for method, path, operation in OPERATIONS:
            if "201" in operation["responses"]:
                self.check(method, path, operation)


def check_operations(client):
    for tags in TOO_WEAK.values():
        client.send("PUT", f"/users/{tags}", {"password": "guest", "tags": tags})
    client.create_objects()
    client.wait_for("/explain/zone/x", "reasons")
    order = ("PUT", "POST", "GET", "DELETE")
    for method, path, operation in sorted(OPERATIONS, key=lambda row: order.index(row[0])):
        if path.startswith("/shovels"):
            client.wait_for("/shovels", "running")
        if tag := operation.get("x-required-tag"):
            client.check(method, path, operation, user=TOO_WEAK[tag])
        client.check(method, path, operation)
        if {"$ref": "#/components/parameters/page"} in operation["parameters"]:
            client.check(method, path, operation, "&page=1")
        if path.endswith("/deletion/protection"):
            client.send("DELETE", "/vhosts/x/deletion/protection")
        elif method == "DELETE":
            client.create_objects()


def a_node_answers_as_described():
    folder = node.workplace(in_memory=True)
    broker = node.Node("warren", "reference", folder, config="node_tags.zone = x\n",
                       plugins=("rabbitmq_management", "rabbitmq_shovel", "rabbitmq_federation"))
    try:
        client = Client(broker.start())
        check_operations(client)
    finally:
        broker.stop()
        node.remove(folder)
    node.check_incidents()
    assert not client.faults, "\n".join(dict.fromkeys(client.faults))
