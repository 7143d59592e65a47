import assert from "node:assert/strict";
import test from "node:test";
import type { Node, Queue } from "../src/model";
import { verdict } from "../src/verdict";

const node = (more: Partial<Node>): Node => ({ name: "rabbit@a", type: "disc", running: true, ...more });
const queue = (more: Partial<Queue>): Queue => ({
  name: "invoices",
  vhost: "/",
  state: "running",
  consumers: 1,
  ...more,
});

test("a quiet broker needs nobody", () => {
  assert.deepEqual(verdict([node({})], [queue({ messages: 5, messages_details: { rate: 0 } })]), []);
});

test("each trouble is named with the page that shows it", () => {
  const found = verdict(
    [node({ running: false }), node({ name: "rabbit@b", disk_free_alarm: true }), node({ name: "rabbit@c" })],
    [
      queue({ consumers: 0, messages: 38_830, messages_details: { rate: 96.2 } }),
      queue({ name: "q", state: "down" }),
    ],
    { text: "can lose 0 more disc nodes" },
  );
  assert.deepEqual(
    found.map((one) => one.text),
    [
      "rabbit@a does not answer. Fault tolerance: can lose 0 more disc nodes",
      "rabbit@b is short of disc space: publishers wait",
      "q (/) serves nobody: down",
      "invoices (/) holds 38,830 messages, grows by 96/s and has no consumer",
    ],
  );
  assert.deepEqual(found[3]?.to, ["queues", "/", "invoices"]);
});
