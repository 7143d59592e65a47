/** The request that alters a queue, and the command that does the same. */

import { editableLines, editsOf } from "./arguments";
import { type Json, writeJson } from "./json";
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
  const { "x-queue-type": _, ...others } = queue.arguments ?? {};
  return editableLines(others);
}

export function alterationOf(queue: Queue, type: string, lines: string): Alteration {
  return { ...(type === queue.type ? {} : { type }), ...editsOf(editableArguments(queue), lines) };
}

export function alterationCommand(queue: Queue, request: Alteration): string {
  const words = ["rabbitmqctl", "alter_queue", "--vhost", queue.vhost];
  if (request.type) words.push("--type", request.type);
  for (const [name, value] of Object.entries(request.set ?? {}))
    words.push("--set", `${name}=${writeJson(value)}`);
  for (const name of request.remove ?? []) words.push("--remove", name);
  if (request.end_former) words.push("--end-former");
  if (request.force) words.push("--force");
  return shell(words, queue.name);
}
