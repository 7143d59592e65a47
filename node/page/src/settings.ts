/** A queue's effective settings, and the source of each. */

import type { Queue } from "./model";

export interface Setting {
  name: string;
  value: unknown;
  from: string;
  /** Another source overrides this value. */
  beaten: boolean;
}

/** Names differ between arguments and policies: `x-max-length` is `max-length`. */
const plain = (name: string) => name.replace(/^x-/, "");

/** Limits of which the lower one counts when both a policy and an argument set them. */
const LOWER = new Set([
  "max-length",
  "max-length-bytes",
  "message-ttl",
  "expires",
  "delivery-limit",
  "consumer-timeout",
]);

export function settings(queue: Queue): Setting[] {
  const policy = [queue.policy, queue.operator_policy].filter(Boolean).join(" and ");
  const own = Object.entries(queue.arguments ?? {}).map(([name, value]) => ({
    name: plain(name),
    value,
    from: "argument",
  }));
  const ruled = Object.entries(queue.effective_policy_definition ?? {}).map(([name, value]) => ({
    name,
    value,
    from: `policy ${policy}`,
  }));
  return [...own, ...ruled]
    .map((one) => {
      const others = [...own, ...ruled].filter((other) => other !== one && other.name === one.name);
      const beaten = others.some((other) =>
        LOWER.has(one.name) && typeof other.value === "number" && typeof one.value === "number"
          ? other.value < one.value
          : other.from === "argument",
      );
      return { ...one, beaten };
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}
