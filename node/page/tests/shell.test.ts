import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import test from "node:test";
import { visible } from "../src/format";
import { ctlIn, shell } from "../src/shell";

const NAMES = [
  "a; echo b",
  "$(echo b)",
  "`echo b`",
  "it's",
  "",
  "=x",
  "~",
  "*",
  "a\nb'\\!",
  "\u202ea\u061c",
  "é\u009b1",
];

test("a shell reads each name of a printed command as one word", () => {
  const output = execFileSync("bash", ["-c", shell(["printf", "%s\\0"], ...NAMES)], { encoding: "utf8" });
  assert.deepEqual(output.split("\0").slice(0, -1), NAMES);
});

test("neither a command nor a shown name has a character that controls the terminal or the direction of text", () => {
  for (const text of [shell(["x"], ...NAMES), ...NAMES.map(visible), visible("\u200e\u200f")])
    assert.doesNotMatch(text, /[\p{Cc}\p{Bidi_Control}]/u);
});

test("a name that begins with a dash is not read as an option", () => {
  assert.equal(ctlIn("/", "purge_queue", "--all"), "rabbitmqctl purge_queue -p / -- --all");
});
