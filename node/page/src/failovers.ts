/** Queue leader changes, grouped into events that affected many queues at once. */

import { duration } from "./format";

export interface Failover {
  /** In ms since 1970. */
  time: number;
  vhost: string;
  name: string;
  from: string;
  to: string;
  cause: string;
  unavailable_ms?: number;
}

/** One event, such as a node failure, with the failovers that it caused. */
export interface Event {
  at: number;
  from: string;
  cause: string;
  queues: Failover[];
  longestMs: number;
}

const TOGETHER_MS = 10_000;

const WORDS: Record<string, string> = {
  died: "died",
  silent: "fell silent",
  stalled: "had a stalled disc",
  deposed: "lost its majority",
  moved: "handed over",
};

/** One survivor may see a node fall silent a moment before another sees its connection break. */
const kind = (cause: string) => (cause === "silent" ? "died" : cause);

/** Newest first. */
export function events(failovers: Failover[]): Event[] {
  const found: Event[] = [];
  for (const one of failovers) {
    const same = found.find(
      (event) =>
        event.from === one.from && kind(event.cause) === kind(one.cause) && event.at - one.time < TOGETHER_MS,
    );
    if (same) {
      same.queues.push(one);
      if (one.cause === "died") same.cause = one.cause;
      same.at = Math.min(same.at, one.time);
      same.longestMs = Math.max(same.longestMs, one.unavailable_ms ?? 0);
    } else
      found.push({
        at: one.time,
        from: one.from,
        cause: one.cause,
        queues: [one],
        longestMs: one.unavailable_ms ?? 0,
      });
  }
  return found.sort((one, other) => other.at - one.at);
}

export function told(event: Event): string {
  const queues = event.queues.length === 1 ? event.queues[0]?.name : `${event.queues.length} queues`;
  const pause = event.longestMs ? `, at most ${duration(event.longestMs)} without service` : "";
  return `${event.from || "a node"} ${WORDS[event.cause] ?? event.cause}: ${queues} got a new leader${pause}`;
}
