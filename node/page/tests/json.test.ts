import assert from "node:assert/strict";
import test from "node:test";
import { editsOf, readArguments, writeArguments } from "../src/arguments";
import { laidOut, readAnswer, typedNumber, writeJson } from "../src/json";

test("an answer keeps the numbers of users exact, and its figures are plain", () => {
  const data = '{"id":9007199254740993,"rate":1.0,"list":[1e+30,2],"__proto__":-0.0}';
  const [row] = readAnswer<{ rate: number; arguments: object }[]>(`[{"rate":0.0,"arguments":${data}}]`);
  assert.equal(row?.rate, 0);
  assert.equal(writeJson(row?.arguments), data);
});

test("typed values come back as they were typed", () => {
  const lines = 'a=1234567890123456789\nb=1.0\nc=1e+30\nd=[9007199254740993]\ne="1.0"\nf=" x\\n"\ng=12e4';
  assert.equal(writeArguments(readArguments(lines)), lines);
  assert.deepEqual(readArguments("long=123456789012345678901234"), { long: "123456789012345678901234" });
});

test("a number field keeps all digits of an integer, and takes every form that a browser allows", () => {
  const typed = ["9007199254740993", "-007", "1e3", "2.0", ""];
  assert.equal(writeJson(typed.map(typedNumber)), "[9007199254740993,-7,1000,2,0]");
});

test("an edit of the last digit or of the type is noticed", () => {
  const edits = editsOf("a=9007199254740992\nb=1\nc=1.0\nd=x", "a=9007199254740993\nb=1.0\nc=1.0");
  assert.equal(writeJson(edits), '{"set":{"a":9007199254740993,"b":1.0},"remove":["d"]}');
});

test("a body is indented without a change of its values", () => {
  assert.equal(laidOut('{"a":9007199254740993,"b":1.50}'), '{\n  "a": 9007199254740993,\n  "b": 1.50\n}');
  for (const text of ['{"a":1,"a":2}', "{cut", ""]) assert.equal(laidOut(text), text);
});
