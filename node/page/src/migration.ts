/** A migration from RabbitMQ as the API has it, and as the overview reports it (pure). */

import { count, visible } from "./format";
import type { Finding } from "./verdict";

export interface Counts {
  left?: number;
  moved?: number;
  returned?: number;
  duplicates?: number;
}

export interface MovingQueue extends Counts {
  vhost: string;
  name: string;
  type: string;
  state: string;
  error: string;
  old_consumers: string[];
}

export interface OldClient {
  connection: string;
  name: string;
  user: string;
  vhost: string;
  protocol: string;
}

export interface Migration extends Counts {
  phase: "none" | "rehearsing" | "moving" | "finishing" | "finished" | "returning" | "returned";
  source?: string;
  began_ms?: number;
  error?: string;
  checked?: boolean;
  queues?: MovingQueue[];
  queue_count?: number;
  clients?: OldClient[];
  client_count?: number;
  obstacles?: string[];
  cautions?: string[];
  bridges?: string[];
  differences?: string[];
  left_behind?: string[];
}

export function isActive(migration: Migration | undefined): boolean {
  return migration !== undefined && !["none", "finished", "returned"].includes(migration.phase);
}

export function migrationFindings(migration: Migration | undefined): Finding[] {
  if (!migration || !isActive(migration)) return [];
  const found = (text: string) => [{ text, to: ["migration"], action: "open migration" }];
  if (migration.error) return found(`The migration is interrupted: ${migration.error}`);
  const [first, ...others] = (migration.queues ?? []).filter((one) => one.error);
  if (!first) return [];
  const more = others.length > 0 ? ` and ${count(others.length)} more` : "";
  return found(`The migration cannot move ${visible(first.name)}${more}: ${first.error}`);
}
