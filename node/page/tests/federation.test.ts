import assert from "node:assert/strict";
import test from "node:test";
import { settingsOf, shownUri, upstreamValue } from "../src/federation";

test("the URI of an upstream is shown without passwords", () => {
  for (const [given, shown] of [
    ["amqp://", "amqp://"],
    ["amqp:///a", "amqp:///a"],
    ["amqp://u:secret@h:5672/v", "amqp://u@h:5672/v"],
    ["amqp://u:s@c/r?t@h", "amqp://u@h"],
    ["amqps://h?keyfile=k&password=secret", "amqps://h"],
    ["amqps://h?password=se@cret", "amqps://…"],
    ["u:secret@h", "u@h"],
  ])
    assert.equal(shownUri(given ?? ""), shown);
});

test("a form becomes an upstream with numbers as numbers, and without its empty fields", () => {
  const value = upstreamValue({
    name: "east",
    uri: " amqp://a  amqp://b ",
    "max-hops": "2",
    expires: "",
    exchange: "7",
    "trust-user-id": "false",
  });
  assert.deepEqual(value, { uri: ["amqp://a", "amqp://b"], "max-hops": 2, exchange: "7" });
  assert.deepEqual(settingsOf({ vhost: "/", name: "east", value }), ["max-hops=2", "exchange=7"]);
});
