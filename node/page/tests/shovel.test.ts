import assert from "node:assert/strict";
import test from "node:test";
import { here } from "../src/shovel";

test("a URI within the cluster names its virtual host", () => {
  assert.equal(here("/"), "amqp:///%2F");
  assert.equal(here("a b"), "amqp:///a%20b");
});
