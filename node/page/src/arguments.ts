/** Arguments, headers and definitions as people type them: a line each. */

import { type Json, readJson, writeJson } from "./json";

/** `name=value` by line; numbers, true, false, lists and tables are taken as such, anything else as text. */
export function readArguments(lines: string): Record<string, Json> {
  const filled = lines.split("\n").filter((one) => one.trim() !== "");
  return Object.fromEntries(
    filled.map((line) => {
      const at = line.indexOf("=");
      if (at < 1) throw new Error(`"${line}" is not of the form name=value.`);
      return [line.slice(0, at).trim(), readValue(line.slice(at + 1).trim())];
    }),
  );
}

function readValue(text: string): Json {
  if (!/^(true|false|-?\d+(\.\d+)?(e[+-]\d+)?|[[{"].*)$/s.test(text)) return text;
  // AMQP has no integer above 64 bits, and the node would round it.
  if (/^-?\d+$/.test(text) && BigInt.asIntN(64, BigInt(text)) !== BigInt(text)) return text;
  try {
    return readJson(text);
  } catch {
    return text;
  }
}

export function writeArguments(of: Record<string, unknown>): string {
  return Object.entries(of)
    .map(([key, value]) => {
      // A text that would be read as something else is written in quotes.
      const isBare = typeof value === "string" && !/\s/.test(value) && readValue(value) === value;
      return `${key}=${isBare ? value : writeJson(value)}`;
    })
    .join("\n");
}

/** The lines of a form that edits a table. A name that cannot be typed is left out. */
export const editableLines = (of: Record<string, unknown>) =>
  writeArguments(Object.fromEntries(Object.entries(of).filter(([name]) => /^[^=\s]+$/.test(name))));

/** Names only what the user has edited, because JSON cannot carry every AMQP value unchanged. */
export function editsOf(shown: string, typed: string): { set?: Record<string, Json>; remove?: string[] } {
  const before = readArguments(shown);
  const after = readArguments(typed);
  const set = Object.entries(after).filter(([name, value]) => writeJson(value) !== writeJson(before[name]));
  const remove = Object.keys(before).filter((name) => !Object.hasOwn(after, name));
  return {
    ...(set.length === 0 ? {} : { set: Object.fromEntries(set) }),
    ...(remove.length === 0 ? {} : { remove }),
  };
}
