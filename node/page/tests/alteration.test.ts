import assert from "node:assert/strict";
import test from "node:test";
import { alterationCommand, alterationOf, editableArguments } from "../src/alteration";

const queue = { name: "-a b", vhost: "/", type: "classic" };

test("an alteration names only the arguments that were edited", () => {
  const odd = { "x-queue-type": "classic", "a=b": 1, lines: "one\ntwo", digits: "7", limit: 9, old: true };
  const before = { ...queue, arguments: odd };
  const lines = editableArguments(before);
  assert.deepEqual(alterationOf(before, "classic", lines), {});
  assert.deepEqual(alterationOf(before, "quorum", lines.replace("limit=9\nold=true", "limit=5")), {
    type: "quorum",
    set: { limit: 5 },
    remove: ["old"],
  });
});

test("the command of an alteration keeps strings as strings, and the name apart from the options", () => {
  assert.equal(
    alterationCommand(queue, { set: { key: "7" }, force: true }),
    `rabbitmqctl alter_queue --vhost / --set 'key="7"' --force -- '-a b'`,
  );
});
