import assert from "node:assert/strict";
import test from "node:test";
import { readArguments, writeArguments } from "../src/arguments";
import { affected, type EffectGroup, omissions } from "../src/policy_effect";

test("arguments are read as they are written", () => {
  const all = { "x-max-length": 10, a: "text", b: true, c: "7", d: ["x"], e: { f: 1.5 }, g: "a=b", h: "" };
  assert.deepEqual(readArguments(writeArguments(all)), all);
  assert.throws(() => readArguments("nothing"), /not of the form name=value/);
});

test("the effects of a policy name the queues and what is left out", () => {
  const group: EffectGroup = {
    vhost: "/",
    kind: "queue",
    count: 5,
    names: ["a", "b"],
    warning: true,
    cause: "It ends.",
    lost_keys: ["expires"],
    new_values: [],
    risks: ["It drops."],
  };
  const whole = { groups: [group], unlisted: 0, unlisted_warnings: 0, complete: true };
  assert.equal(affected(group), "a, b and 3 more");
  assert.equal(omissions(whole), "");
  assert.equal(
    omissions({ ...whole, unlisted: 2, complete: false }),
    "2 more are affected in other ways. Not all queues could be looked at.",
  );
});
