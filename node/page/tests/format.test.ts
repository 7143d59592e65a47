import assert from "node:assert/strict";
import test from "node:test";
import { bytes, count, duration, figure, rate, total, visible } from "../src/format";

test("a figure that is missing is a dash, never NaN", () => {
  for (const show of [count, rate, bytes, duration]) {
    assert.equal(show(undefined), "–");
    assert.equal(show(Number.NaN), "–");
  }
});

test("an estimate has a tilde, and is never 0", () => {
  assert.equal(figure({}, 0), "0");
  assert.equal(figure({ counts: "estimated" }, 2048, bytes), "~2.0 KiB");
  for (const value of [0, null, undefined]) assert.equal(figure({ counts: "unknown" }, value), "–");
});

test("sizes, rates and times read as people say them", () => {
  assert.equal(bytes(0), "0 B");
  assert.equal(bytes(1536), "1.5 KiB");
  assert.equal(bytes(9.4 * 1024 ** 3), "9.4 GiB");
  assert.equal(rate(0.04), "0.0");
  assert.equal(rate(1234.5), "1,235");
  assert.equal(duration(84), "84 ms");
  assert.equal(duration(1404), "1.4 s");
  assert.equal(duration(12_404), "12 s");
  assert.equal(duration(90_061_000), "1 d 1 h");
});

test("names that differ only in blanks or line feeds look different", () => {
  const names = ["a b", " a b", "a b ", "a  b", "a\nb", "a\tb", "a\u00a0b", "größe"];
  assert.deepEqual(names.map(visible), ["a b", "␣a b", "a b␣", "a␣␣b", "a␊b", "a␉b", "a\\u00a0b", "größe"]);
});

test("a sum with an unknown part is unknown", () => {
  assert.deepEqual([total([1, 2]), total([1, undefined]), total([])], [3, undefined, 0]);
});
