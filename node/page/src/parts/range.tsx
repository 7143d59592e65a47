/** The time range of the charts, which is stored in the URL. */

import { refine, route } from "../router";

const RANGES: [seconds: string, title: string, step: number][] = [
  ["60", "last minute", 5],
  ["600", "last ten minutes", 5],
  ["3600", "last hour", 60],
  ["28800", "last eight hours", 600],
  ["86400", "last day", 1800],
];

/** The query that asks for samples of the chosen time. */
export function samplesQuery(): string {
  const chosen = route.value.query.get("range") ?? "60";
  const [age, , step] = RANGES.find(([seconds]) => seconds === chosen) ?? ["60", "", 5];
  return ["lengths", "msg_rates"].map((kind) => `${kind}_age=${age}&${kind}_incr=${step}`).join("&");
}

/** `most`: how far back, in seconds, samples of this kind are kept. */
export function RangeChoice(props: { most?: number }) {
  return (
    <select
      aria-label="Time shown"
      value={route.value.query.get("range") ?? "60"}
      onChange={(event) => refine({ range: event.currentTarget.value })}
    >
      {RANGES.filter(([seconds]) => Number(seconds) <= (props.most ?? 86_400)).map(([seconds, title]) => (
        <option key={seconds} value={seconds}>
          {title}
        </option>
      ))}
    </select>
  );
}
