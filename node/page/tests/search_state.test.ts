import assert from "node:assert/strict";
import test from "node:test";
import { gaps, type Looked, nothingFound, withPortion } from "../src/search_state";

const portion = (more: Partial<Looked>): Looked => ({
  messages: [],
  next: null,
  examined: 5,
  left: 0,
  unread: {},
  ...more,
});

test("only a whole search without gaps denies that a message exists", () => {
  assert.match(nothingFound(portion({}), false), /^No message has/);
  for (const looked of [portion({ next: "1-9" }), portion({ unread: { damaged: 1 } })])
    assert.doesNotMatch(nothingFound(looked, false), /No message has/);
  assert.doesNotMatch(nothingFound(portion({}), true), /No message has/);
});

test("the counts and gaps of all portions are kept", () => {
  const sum = withPortion(
    portion({ unread: { damaged: 1 } }),
    portion({ unread: { damaged: 1, too_large: 1 } }),
  );
  assert.equal(sum.examined, 10);
  assert.deepEqual(
    gaps(sum).map((text) => text.slice(0, 10)),
    ["2 messages", "1 message "],
  );
});
