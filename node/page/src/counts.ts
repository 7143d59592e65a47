/** The numbers of the things that an action affects, and their words. */

import { count } from "./format";

/** Null stands for an unknown number. */
export type Counts = Record<string, number | null>;

/** The counts of several plans together. A sum is unknown if one of its parts is. */
export function summedCounts(plans: { counts: Counts }[]): Counts {
  const sums: Counts = {};
  for (const [kind, part] of plans.flatMap((plan) => Object.entries(plan.counts))) {
    const sum = sums[kind];
    sums[kind] = sum === null || part === null ? null : (sum ?? 0) + part;
  }
  return sums;
}

/** `kind` is a plural that ends in s. */
export function counted(number: number | null | undefined, kind: string): string {
  if (number == null) return `an unknown number of ${kind}`;
  return `${count(number)} ${number === 1 ? kind.slice(0, -1) : kind}`;
}

/** Names the counts that are not zero, as in "5 messages and 1 consumer". */
export const countsText = (counts: Counts) =>
  Object.entries(counts)
    .filter(([, number]) => number !== 0)
    .reverse()
    .map(([kind, number]) => counted(number, kind))
    .join(" and ");

/** The end of a title such as "Delete jobs with 5 messages"; empty if nothing is lost. */
export const withLosses = (counts: Counts) => countsText(counts).replace(/^(?=.)/, " with ");
