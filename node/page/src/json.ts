/** JSON whose numbers keep their digits and their type. A browser would round 2^53 + 1, and write 1.0 as 1. */

import { LosslessNumber, parse, stringify } from "lossless-json";

/** A number that JavaScript would write differently. Arithmetic uses its nearest value. */
class ExactNumber extends LosslessNumber {
  override valueOf(): number {
    return Number(this.value);
  }
}

export type Json = string | number | ExactNumber | boolean | null | Json[] | { [key: string]: Json };

/** The fields of the API's answers that hold what users or clients have written. */
const USERS_DATA = /(^|_)(arguments|headers|properties|definition|value|before|after|priority)$/;

function parseNumber(text: string): number | ExactNumber {
  const number = Number(text);
  return String(number) === text ? number : new ExactNumber(text);
}

/** The value of a number field. An integer keeps all its digits. */
export const typedNumber = (text = "") =>
  /^-?\d+$/.test(text) ? parseNumber(String(BigInt(text))) : Number(text);

export const readJson = (text: string) =>
  parse(text, null, { parseNumber, onDuplicateKey: ({ newValue }) => newValue }) as Json;

export const writeJson = (value: unknown) => stringify(value) ?? "";

function withPlainFigures(value: unknown): unknown {
  if (value instanceof ExactNumber) return value.valueOf();
  if (typeof value !== "object" || value === null) return value;
  const fields = value as Record<string, unknown>;
  for (const [name, one] of Object.entries(fields))
    if (typeof one === "object" && !USERS_DATA.test(name)) fields[name] = withPlainFigures(one);
  return fields;
}

/** Reads an answer of the API. The node's own figures, such as a rate of 0.0, become plain numbers. */
export const readAnswer = <T>(text: string) => withPlainFigures(readJson(text)) as T;

/** Indents a JSON text. Any other text, and one that repeats a name, is returned as it is. */
export function laidOut(text: string): string {
  try {
    return stringify(parse(text), null, 2) ?? text;
  } catch {
    return text;
  }
}
