import assert from "node:assert/strict";
import test from "node:test";
import { problemFindings } from "../src/problems";

const examples = (...names: string[]) => names.map((name) => ({ vhost: "/", name, reason: "why" }));

test("many problems of one kind share a line, behind a worse kind", () => {
  const found = problemFindings([
    { kind: "queue_paused", count: 40, examples: examples("a", "b", "c", "d") },
    { kind: "dead_letters_dropped", count: 1, examples: examples("$&") },
  ]);
  assert.deepEqual(
    found.map((one) => [one.text, one.to]),
    [
      ["$& (/) loses its dead letters: why", ["queues", "/", "$&"]],
      ["40 queues are paused, such as a (/), b (/), c (/)", ["queues"]],
    ],
  );
});

test("a kind that only a newer node knows is still shown", () => {
  assert.equal(
    problemFindings([{ kind: "novel", count: 1, examples: examples("a") }])[0]?.text,
    "a (/): novel: why",
  );
});

test("a sick node comes first, with its evidence and a link to the node", () => {
  const reason = "rabbit@c is slow (syncs take 300 ms)";
  const [first] = problemFindings([
    { kind: "queue_full", count: 1, examples: examples("a") },
    { kind: "node_slow", count: 1, examples: [{ vhost: "", name: "rabbit@c", reason }] },
  ]);
  assert.deepEqual([first?.text, first?.to], [reason, ["nodes", "rabbit@c"]]);
});

test("a lack of room is a sentence that leads to the plan", () => {
  const reason = "No node has room for a new copy of 1 queue.";
  const [first] = problemFindings([
    { kind: "no_room", count: 1, examples: [{ vhost: "", name: "", reason }] },
  ]);
  assert.deepEqual([first?.text, first?.to], [reason, ["balancing"]]);
});
