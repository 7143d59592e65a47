/** The cluster's timeline: nodes that left and returned, alarms, failovers, moves and audited changes. */

import { path } from "../api";
import { useLive } from "../live";
import { Link, Trouble, timeCell } from "../parts/basics";
import { Table } from "../parts/table";
import { refine, route, vhost } from "../router";

interface TimelineEvent {
  time: number;
  kind: string;
  vhost: string;
  name: string;
  text: string;
}

const SHOWN = 500;

/** The API keeps the kinds that begin with the key. */
const KINDS = {
  "": "all events",
  node_: "nodes",
  alarm_: "alarms",
  majority_: "lost majorities",
  disc_: "hung discs",
  failover: "failovers",
  leader_: "moved leaders",
  copy_: "moved copies",
  audit: "audited changes",
};

const BAD = new Set(["node_crashed", "node_lost", "majority_lost", "disc_hung"]);
const WARN = new Set(["alarm_raised", "failover"]);
const OF_QUEUES = /^(failover|leader_|copy_)/;

function TextChoice({ name, label }: { name: string; label: string }) {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      size={14}
      value={route.value.query.get(name) ?? ""}
      onInput={(event) => refine({ [name]: event.currentTarget.value })}
    />
  );
}

/** A time as the field has it: in the browser's zone, and without seconds that are zero. */
function localTime(text: string): string {
  const at = new Date(text);
  if (Number.isNaN(at.getTime())) return "";
  const shifted = new Date(0);
  shifted.setUTCFullYear(at.getFullYear(), at.getMonth(), at.getDate());
  shifted.setUTCHours(at.getHours(), at.getMinutes(), at.getSeconds());
  return shifted.toISOString().replace(/(:00)?\.000Z$/, "");
}

/** The address has the time in UTC, so a link means the same period in every zone. */
function TimeChoice({ name, label }: { name: string; label: string }) {
  return (
    <label>
      {label}{" "}
      <input
        type="datetime-local"
        step={1}
        max="9999-01-01T00:00"
        value={localTime(route.value.query.get(name) ?? "")}
        onInput={(event) => refine({ [name]: new Date(event.currentTarget.value).toJSON() })}
      />
    </label>
  );
}

/** The API takes times in Unix milliseconds. */
function question(view: URLSearchParams): URLSearchParams {
  const asked = new URLSearchParams({ limit: String(SHOWN) });
  for (const name of ["node", "queue", "kind", "text"])
    if (view.get(name)) asked.set(name, view.get(name) ?? "");
  for (const [name, rest] of [
    ["since", 0],
    ["until", 999],
  ] as const) {
    const ms = Date.parse(view.get(name) ?? "");
    if (ms >= 0) asked.set(name, String(ms + rest));
  }
  return asked;
}

export function Timeline() {
  const { query } = route.value;
  const live = useLive<TimelineEvent[]>(
    `/events${vhost.value ? path(vhost.value) : ""}?${question(query)}`,
    2000,
  );
  return (
    <>
      <h1>Timeline</h1>
      <p class="buttons">
        <select
          aria-label="Kind of event"
          value={query.get("kind") ?? ""}
          onChange={(event) => refine({ kind: event.currentTarget.value })}
        >
          {Object.entries(KINDS).map(([kind, title]) => (
            <option key={kind} value={kind}>
              {title}
            </option>
          ))}
        </select>
        <TextChoice name="node" label="Node name" />
        <TextChoice name="queue" label="Queue name" />
        <TextChoice name="text" label="Any text" />
        <TimeChoice name="since" label="From" />
        <TimeChoice name="until" label="Until" />
      </p>
      <Trouble error={live.error} at={live.at} />
      <Table<TimelineEvent & { place: number }>
        caption="Events"
        columns={[
          { id: "time", title: "Time", cell: (one) => timeCell(one.time), by: (one) => one.place },
          {
            id: "kind",
            title: "Kind",
            cell: (one) => (
              <span class={`state ${BAD.has(one.kind) ? "bad" : WARN.has(one.kind) ? "warn" : ""}`}>
                {one.kind.replaceAll("_", " ")}
              </span>
            ),
            by: (one) => one.kind,
            wide: true,
          },
          {
            id: "text",
            title: "Event",
            cell: (one) => (
              <>
                {one.text}{" "}
                {OF_QUEUES.test(one.kind) && <Link to={["queues", one.vhost, one.name]}>open queue</Link>}
              </>
            ),
          },
        ]}
        rows={live.data?.map((one, place) => ({ ...one, place }))}
        id={(one) => String(one.place)}
        empty="The timeline has no such event."
        standard="time"
      />
      {live.data?.length === SHOWN && (
        <p class="faint">The list has the newest {SHOWN} matches. Narrow it to see earlier ones.</p>
      )}
    </>
  );
}
