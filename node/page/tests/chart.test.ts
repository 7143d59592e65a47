import assert from "node:assert/strict";
import test from "node:test";
import { series } from "../src/series";

const stats = {
  publish: 30,
  publish_details: {
    rate: 4,
    samples: [
      { sample: 30, timestamp: 15_000 },
      { sample: 10, timestamp: 10_000 },
      { sample: 10, timestamp: 5_000 },
    ],
  },
};
const line = { title: "publish", colour: 1, stats, name: "publish" };

test("rates are differences between neighbours, oldest first", () => {
  assert.deepEqual(series([line], "rate"), [
    [10, 15],
    [0, 4],
  ]);
});

test("levels are the samples themselves; a line without samples has gaps", () => {
  assert.deepEqual(series([line, { ...line, name: "confirm" }], "level"), [
    [5, 10, 15],
    [10, 10, 30],
    [null, null, null],
  ]);
});

test("samples that the node repeats until its next look are no halt", () => {
  const samples = [{ sample: 30, timestamp: 20_000 }, ...stats.publish_details.samples];
  const repeated = { ...line, stats: { publish: 31, publish_details: { rate: 4, samples } } };
  assert.deepEqual(series([repeated], "rate"), series([line], "rate"));
});

test("an unknown sample is a gap, and so is the rate beside it or across a counter that began anew", () => {
  const samples = [5, 0, 90, 80, null, 10].map((sample, at) => ({ sample, timestamp: 30_000 - at * 5000 }));
  const broken = { ...line, stats: { publish_details: { rate: 0, samples } } };
  assert.deepEqual(series([broken], "level")[1], [10, null, 80, 90, 0, 5]);
  assert.deepEqual(series([broken], "rate")[1], [null, null, 2, null, 1]);
});
