import assert from "node:assert/strict";
import test from "node:test";
import { readArguments, writeArguments } from "../src/arguments";
import type { Policy, Queue } from "../src/model";
import { type Draft, effect } from "../src/policy_effect";

const queue: Queue = { name: "q", vhost: "/", type: "classic", policy: "limits" };

test("arguments are read as they are written", () => {
  const all = { "x-max-length": 10, a: "text", b: true, c: "7", d: ["x"], e: { f: 1.5 }, g: "a=b", h: "" };
  assert.deepEqual(readArguments(writeArguments(all)), all);
  assert.throws(() => readArguments("nothing"), /not of the form name=value/);
});

test("a policy shows what it would change before it is saved", () => {
  const rule = (name: string, priority: number, definition: object): Policy => ({
    vhost: "/",
    name,
    pattern: ".*",
    "apply-to": "queues",
    definition: { ...definition },
    priority,
  });
  const draft = (more: Partial<Draft> = {}): Draft => ({
    name: "new",
    vhost: "/",
    applyTo: "queues",
    priority: 1,
    definition: { "max-length": 5 },
    ...more,
  });
  const lower = [rule("limits", 0, { "max-length": 9, expires: 1 })];
  assert.equal(
    effect(draft(), queue, lower),
    "max-length 5 (was 9), expires ends (was 1); instead of policy limits",
  );
  assert.equal(effect(draft({ name: "limits" }), queue, lower), "max-length 5 (was 9), expires ends (was 1)");
  assert.equal(effect(draft(), queue, [rule("limits", 7, {})]), "keeps policy limits, whose priority is 7");
  assert.equal(effect(draft({ applyTo: "quorum_queues" }), queue, []), undefined);
});
