import assert from "node:assert/strict";
import test from "node:test";
import type { Node, Queue } from "../src/model";
import { heldFinding, verdict } from "../src/verdict";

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
      "q (/) serves nobody: down",
      "rabbit@a does not answer. Fault tolerance: can lose 0 more disc nodes",
      "rabbit@b is short of disc space: publishers wait",
      "invoices (/) holds 38,830 messages, grows by 96/s and has no consumer",
    ],
  );
  assert.deepEqual(found[3]?.to, ["queues", "/", "invoices"]);
});

const texts = (...given: Parameters<typeof verdict>) => verdict(...given).map((one) => one.text);

test("an outage comes first, and many queues do not hide the nodes", () => {
  const away = ["a", "b", "c", "d"].map((name) => queue({ name, state: "minority" }));
  const found = verdict(
    [node({ running: false })],
    away,
    { text: "no majority: 1 of 3 disc nodes run" },
    250,
  );
  assert.deepEqual(
    found.map((one) => [one.text.split(".")[0], one.outage]),
    [
      ["The cluster has lost its majority", true],
      ["250 queues serve nobody", true],
      ["rabbit@a does not answer", undefined],
    ],
  );
});

test("queues that wait for their elections are a recovery, not an outage", () => {
  const away = [queue({ state: "minority" })];
  const shown = (...given: Parameters<typeof verdict>) =>
    verdict(...given).map((one) => [one.text, one.outage]);
  assert.deepEqual(shown([], away, undefined, 2500, true), [
    ["The cluster is recovering: 2,500 queues are waiting for a leader", undefined],
  ]);
  assert.deepEqual(shown([], away, { text: "no majority", recovery: { text: "7 of 9 wait" } }, 7, true), [
    ["The cluster has lost its majority", true],
    ["The cluster is recovering: 7 of 9 wait", undefined],
  ]);
});

const growing = { messages: 50, messages_details: { rate: 10 } };

test("a stream without a reader is normal", () => {
  assert.deepEqual(texts([], [queue({ ...growing, type: "stream", consumers: 0 })]), []);
});

test("a queue that grows while its consumer holds messages is not", () => {
  const acks = { message_stats: { ack_details: { rate: 100 } } };
  assert.deepEqual(
    texts([], [queue({ ...growing, ...acks, messages_ready: 48, messages_unacknowledged: 2 })]),
    ["invoices (/) holds 50 messages, grows by 10/s, and consumers hold 2 unacknowledged"],
  );
  const delivered = { ...growing, messages_ready: 0, messages_unacknowledged: 50 };
  assert.equal(texts([], [queue(delivered)]).length, 1);
  assert.deepEqual(texts([], [queue({ ...delivered, ...acks })]), []);
});

test("a held queue is named with its publishers", () => {
  const publishers = [{ user: "etl", connection: "a:1 -> b:2" }];
  assert.deepEqual(heldFinding({ vhost: "/", name: "q", reason: "why", publisher_count: 3, publishers }), {
    text: "Publishers are held back (3 waiting: etl on a:1 -> b:2): why",
    to: ["queues", "/", "q"],
    action: "open queue",
  });
});

test("a parked queue may grow, and a stuck one is left to the broker's verdict", () => {
  assert.deepEqual(texts([], [queue({ ...growing, consumers: 0, parked: "retry" })]), []);
  assert.deepEqual(texts([], [queue({ ...growing, consumers: 0, stuck: "no_consumer" })]), []);
});

test("a queue that grows because of a policy names the limit, and not its consumers", () => {
  const paced = queue({ ...growing, consumers: 1, messages_unacknowledged: 2, limited_by: "max-unacked" });
  assert.match(texts([], [paced]).join(), /and is limited by max-unacked$/);
});
