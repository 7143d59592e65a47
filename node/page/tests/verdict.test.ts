import assert from "node:assert/strict";
import test from "node:test";
import { type Finding, headline, isHeldUp, lacksCopies, placeOf, type Verdict } from "../src/verdict";

const finding = (kind: string, more: Partial<Finding> = {}): Finding => ({
  level: "warning",
  kind,
  about: "queue",
  text: "",
  ...more,
});
const verdict = (level: Verdict["level"], ...kinds: string[]): Verdict => ({
  level,
  text: "",
  can_lose: 0,
  fault_tolerance: "",
  findings: kinds.map((kind) => finding(kind)),
  unexamined: [],
});

test("the header names the gravest findings, counts the others, and calls no unchecked cluster healthy", () => {
  assert.equal(headline(verdict("good")), "Healthy");
  assert.equal(headline(verdict("unknown")), "Health not fully checked");
  assert.equal(headline(verdict("warning", "queue_stuck")), "Attention: 1 problem");
  assert.equal(
    headline(verdict("outage", "no_majority", "alarm", "alarm", "queue_stuck")),
    "Outage: no majority, alarm, 1 more",
  );
});

test("a finding leads to its object, or else to the list of such objects", () => {
  assert.deepEqual(placeOf(finding("", { vhost: "/", name: "q" })).to, ["queues", "/", "q"]);
  assert.deepEqual(placeOf(finding("")).to, ["queues"]);
  assert.deepEqual(placeOf(finding("", { about: "node", name: "rabbit@a" })).to, ["nodes", "rabbit@a"]);
  assert.deepEqual(placeOf(finding("", { about: "federation", vhost: "/", name: "x" })).to, ["federation"]);
});

test("a queue's row shows missing copies, and consumers that hold a growing queue up", () => {
  const queue = { name: "q", vhost: "/", members: ["a", "b"], online: ["a", "b"] };
  assert.deepEqual([lacksCopies(queue), lacksCopies({ ...queue, online: ["a"] })], [false, true]);
  const held = { ...queue, messages_details: { rate: 1 }, messages_unacknowledged: 1 };
  assert.deepEqual([isHeldUp(held), isHeldUp({ ...held, parked: "retry" })], [true, false]);
});
