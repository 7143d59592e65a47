/** Rates computed from the last few seconds of answers. They react sooner than the node's own sampled rates. */

import { useRef } from "preact/hooks";
import { countOf, rateOf, type Stats } from "./model";

export interface Seen {
  /** When the answer came, in ms. */
  at: number;
  stats: Stats;
  /** Names the nodes that the counters are of. */
  source?: string;
}

const WINDOW_MS = 3500;
const LEAST_MS = 800;

/** The rate per second; undefined if the period is too short or the counters come from different nodes. */
export function perSecond(seen: Seen[], name: string): number | undefined {
  const first = seen[0];
  const last = seen.at(-1);
  if (!first || !last || last.at - first.at < LEAST_MS || first.source !== last.source) return undefined;
  const more = (countOf(last.stats, name) ?? 0) - (countOf(first.stats, name) ?? 0);
  return more < 0 ? undefined : (more * 1000) / (last.at - first.at);
}

export function useMoving(
  stats: Stats | undefined,
  at: number,
  source = "",
): (name: string) => number | undefined {
  const seen = useRef<Seen[]>([]);
  if (stats && at && seen.current.at(-1)?.at !== at)
    seen.current = [...seen.current.filter((one) => at - one.at <= WINDOW_MS), { at, stats, source }];
  return (name) => (stats ? (perSecond(seen.current, name) ?? rateOf(stats, name)) : undefined);
}
