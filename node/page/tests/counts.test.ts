import assert from "node:assert/strict";
import test from "node:test";
import { type Counts, summedCounts, withLosses } from "../src/counts";

const plan = (counts: Counts) => ({ counts });

test("the counts of several plans are added, and one unknown count makes the sum unknown", () => {
  const known = plan({ consumers: 1, messages: 1200 });
  assert.equal(
    withLosses(summedCounts([known, plan({ consumers: 0, messages: 1 })])),
    " with 1,201 messages and 1 consumer",
  );
  assert.deepEqual(summedCounts([plan({ consumers: 0, messages: null }), known]), {
    consumers: 1,
    messages: null,
  });
  assert.equal(withLosses({ consumers: 0, messages: null }), " with an unknown number of messages");
  assert.equal(withLosses({ consumers: 0, messages: 0 }), "");
});
