/** A few samples as a line the size of a word. */

import type { Rate } from "../model";

const WIDTH = 90;
const HEIGHT = 20;

/** The points of an SVG line for each stretch of known samples, oldest first. */
export function stretches(samples: Rate["samples"]): string[] {
  const levels = [...(samples ?? [])].sort((a, b) => a.timestamp - b.timestamp).map((one) => one.sample);
  const most = Math.max(...levels.map((level) => level ?? 0), 1);
  const found: string[][] = [[]];
  levels.forEach((level, at) => {
    if (level === null) found.push([]);
    else
      found
        .at(-1)
        ?.push(
          `${Math.round((at * WIDTH) / (levels.length - 1))},${(HEIGHT - 1 - (level / most) * (HEIGHT - 2)).toFixed(1)}`,
        );
  });
  return found.filter((points) => points.length > 1).map((points) => points.join(" "));
}

export function Trend(props: { of: Rate | undefined }) {
  const lines = stretches(props.of?.samples);
  if (lines.length === 0) return <span class="faint">–</span>;
  const known = (props.of?.samples ?? []).flatMap((one) => one.sample ?? []);
  const change = (known[0] ?? 0) - (known.at(-1) ?? 0);
  const word = change > 0 ? "more than" : change < 0 ? "fewer than" : "as many as";
  return (
    <svg class="trend" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="img" aria-label={`${word} at first`}>
      {lines.map((line) => (
        <polyline key={line} points={line} />
      ))}
    </svg>
  );
}
