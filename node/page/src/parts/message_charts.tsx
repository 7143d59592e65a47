// How many messages wait, and how many move: of one queue or of all.

import { useMarks } from "../marks";
import type { Counts, Stats } from "../model";
import { useMoving } from "../moving";
import { Chart } from "./chart";

type Line = { title: string; colour: number; name: string };

const RATES: Line[] = [
  { title: "publish", colour: 3, name: "publish" },
  { title: "deliver", colour: 5, name: "deliver_get" },
  { title: "acknowledge", colour: 6, name: "ack" },
];

export function MessageCharts(props: {
  queued: Stats | undefined;
  counts: Counts | undefined;
  stats: Stats | undefined;
  /** When the figures were read. */
  at: number;
  /** Changes when the counters come from other nodes. */
  source: string;
  /** One more rate that says something here. */
  also: Line;
  /** Virtual host and name, when it is one queue. */
  queue?: [string, string];
}) {
  const { queued, stats } = props;
  const newest = useMoving(stats, props.at, props.source);
  const marks = useMarks(...(props.queue ?? []));
  return (
    <div class="charts">
      <Chart
        title="Queued messages"
        what="level"
        counts={props.counts}
        marks={marks}
        lines={[
          { title: "ready", colour: 1, stats: queued, name: "messages_ready" },
          { title: "unacked", colour: 2, stats: queued, name: "messages_unacknowledged" },
        ]}
      />
      <Chart
        title="Messages per second"
        what="rate"
        marks={marks}
        newest={newest}
        lines={[...RATES, props.also].map((line) => ({ ...line, stats }))}
      />
    </div>
  );
}
