/** What a chart draws, from the samples that the node keeps. */

import type { Rate, Stats } from "./model";

export interface Line {
  title: string;
  /** One of the eight colours of the style sheet. */
  colour: number;
  stats: Stats | undefined;
  /** The counter's name: `publish`, `messages_ready`. */
  name: string;
}

/** What happened at a time, in ms. */
export interface Mark {
  at: number;
  title: string;
}

export type Kind = "level" | "rate";

export const detailsOf = (line: Line) => line.stats?.[`${line.name}_details`] as Rate | undefined;

/** Detects samples that the node repeats until its next round, which would look like a standstill. */
function repeated(lines: Line[]): boolean {
  const all = lines.flatMap((line) => detailsOf(line) ?? []);
  const moving = all.some((details) => Boolean(details.rate));
  return moving && all.every(({ samples }) => samples?.[0]?.sample === samples?.[1]?.sample);
}

/** Columns of times and figures, oldest first, as uPlot takes them; empty without samples. */
export function series(lines: Line[], what: Kind): (number | null)[][] {
  const times = new Set<number>();
  const skipped = repeated(lines) ? 1 : 0;
  const byLine = lines.map((line) => {
    const samples = (detailsOf(line)?.samples ?? []).slice(skipped).reverse();
    const points = new Map<number, number | null>();
    samples.forEach((sample, i) => {
      const before = samples[i - 1];
      if (what === "level") points.set(sample.timestamp, sample.sample);
      else if (before && sample.timestamp > before.timestamp) {
        // A counter that decreased was reset, so its rate is unknown.
        const more = sample.sample === null || before.sample === null ? -1 : sample.sample - before.sample;
        points.set(sample.timestamp, more < 0 ? null : (more * 1000) / (sample.timestamp - before.timestamp));
      }
    });
    for (const at of points.keys()) times.add(at);
    return points;
  });
  const order = [...times].sort((a, b) => a - b);
  return [order.map((at) => at / 1000), ...byLine.map((points) => order.map((at) => points.get(at) ?? null))];
}
