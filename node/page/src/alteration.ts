/** The request that alters a queue, and the command that does the same. */

import type { Json } from "./api";
import { readArguments, writeArguments } from "./arguments";
import type { Queue } from "./model";
import { shell } from "./shell";

export type Alteration = {
  type?: string;
  set?: Record<string, Json>;
  remove?: string[];
  end_former?: boolean;
  force?: boolean;
};

export interface AlterationPlan {
  verdict: "altered" | "would_alter" | "unchanged" | "needs_force" | "refused";
  changes: { name: string; before?: Json; after?: Json }[];
  risks: string[];
  notes: string[];
  reason?: string;
  other_way?: string;
}

/** The arguments as the form shows them, one on each line. The type has a field of its own. */
export function editableArguments(queue: Queue): string {
  return Object.entries(queue.arguments ?? {})
    .filter(([name]) => /^[^=\s]+$/.test(name) && name !== "x-queue-type")
    .map(([name, value]) =>
      typeof value === "string" && /\s/.test(value)
        ? `${name}=${JSON.stringify(value)}`
        : writeArguments({ [name]: value }),
    )
    .join("\n");
}

/** Names only what the user has edited, because JSON cannot carry every AMQP value unchanged. */
export function alterationOf(queue: Queue, type: string, lines: string): Alteration {
  const before = readArguments(editableArguments(queue));
  const after = readArguments(lines);
  const set = Object.entries(after).filter(
    ([name, value]) => JSON.stringify(value) !== JSON.stringify(before[name]),
  );
  const remove = Object.keys(before).filter((name) => !Object.hasOwn(after, name));
  return {
    ...(type === queue.type ? {} : { type }),
    ...(set.length === 0 ? {} : { set: Object.fromEntries(set) }),
    ...(remove.length === 0 ? {} : { remove }),
  };
}

export function alterationCommand(queue: Queue, request: Alteration): string {
  const words = ["rabbitmqctl", "alter_queue", "--vhost", queue.vhost];
  if (request.type) words.push("--type", request.type);
  for (const [name, value] of Object.entries(request.set ?? {}))
    words.push("--set", `${name}=${JSON.stringify(value)}`);
  for (const name of request.remove ?? []) words.push("--remove", name);
  if (request.end_former) words.push("--end-former");
  if (request.force) words.push("--force");
  return shell(words, queue.name);
}
