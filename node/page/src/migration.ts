/** A migration from RabbitMQ as the API has it (pure). */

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
