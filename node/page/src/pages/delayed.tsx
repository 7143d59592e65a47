/** The messages that wait in a delayed exchange, and the buttons that cancel or release them. */

import { useState } from "preact/hooks";
import { confirm } from "../action";
import type { Json } from "../api";
import { counted } from "../counts";
import { bytes, count, duration, NONE, time, visible } from "../format";
import { useLive } from "../live";
import type { Exchange } from "../model";
import { Trouble } from "../parts/basics";
import { type Column, Table } from "../parts/table";
import { followReports, type WorkReport } from "../reports";

interface Delayed {
  message_id: string;
  message_id_base64?: string;
  /** Absent while a node of release 0.8.0 leads the exchange. */
  place?: string;
  due_at: number;
  state: string;
  routing_key: string;
  payload_bytes: number;
}

interface Report extends WorkReport {
  cancelled?: number;
  released?: number;
  total: number;
  too_late: number;
  not_found?: string[];
  uncertain: boolean;
}

export const delays = (exchange: Exchange) =>
  exchange.messages_delayed !== undefined ||
  exchange.type === "x-delayed-message" ||
  String(exchange.arguments["x-delayed-exchange"]) === "true";

function summary(report: Report): string {
  const done = report.cancelled === undefined ? "Released" : "Cancelled";
  let text = `${done} ${count(report.cancelled ?? report.released)} of ${count(report.total)}.`;
  if (report.too_late) text += ` Too late for ${count(report.too_late)}, due, released or cancelled already.`;
  if (report.uncertain) text += " An answer of the leader was lost, so the count may be too low.";
  else if (report.not_found?.length) text += " Too late: no waiting message has this id.";
  return text;
}

/** What a button acts on: one listed message, all messages with the searched id, or all. */
function selection(
  one: Delayed | undefined,
  searchedId: string,
  exchange: string,
): { choice: Record<string, Json>; subject: string } {
  if (one?.place) {
    const id = one.message_id ? ` with the id ${visible(one.message_id)}` : "";
    return { choice: { place: one.place }, subject: `The message${id} that is due at ${time(one.due_at)}` };
  }
  const id = one?.message_id ?? searchedId;
  if (!id) return { choice: { all: true }, subject: `Every waiting message of ${visible(exchange)}` };
  return {
    choice: { message_ids: [one?.message_id_base64 ?? id], base64: !!one?.message_id_base64 },
    subject: `Every waiting message with the id ${visible(id)}`,
  };
}

export function DelayedMessages(props: { address: string; vhost: string; name: string; mayChange: boolean }) {
  const { address, vhost, name, mayChange } = props;
  const [id, setId] = useState("");
  // The start of each page up to the one that is shown.
  const [starts, setStarts] = useState<string[]>([]);
  const query = new URLSearchParams({ limit: "20", from: starts.at(-1) ?? "", message_id: id });
  const live = useLive<{ messages: Delayed[]; next: string | null; total: number }>(
    `${address}/delayed?${query}`,
    5000,
  );
  const { messages, next, total } = live.data ?? {};
  const button = (verb: "Cancel" | "Release", one?: Delayed) => {
    const { choice, subject } = selection(one, id, name);
    const fate = verb === "Cancel" ? "deleted" : "routed at once";
    const ask = () =>
      confirm({
        what: (counts) => `${verb} ${counted(counts.messages, "delayed messages")}`,
        vhost,
        about: `${subject} will be ${fate}.`,
        ...(one ? {} : { name }),
        dismiss: "Close",
        steps: [
          {
            method: "POST",
            path: `${address}/delayed/${verb.toLowerCase()}`,
            body: { ...choice, progress: true },
          },
        ],
        follow: (answer, tell) => followReports<Report>(answer, (report) => tell(summary(report))),
        changed: () => {
          if (!one) setStarts([]);
          live.again();
        },
      });
    return (
      <button type="button" class={one ? "link" : "danger"} onClick={ask}>
        {verb}
        {one ? "…" : " all…"}
      </button>
    );
  };
  const columns: Column<Delayed>[] = [
    { id: "id", title: "Message id", cell: (one) => visible(one.message_id) || NONE },
    { id: "due", title: "Due", cell: (one) => time(one.due_at), number: true },
    {
      id: "left",
      title: "Time left",
      cell: (one) => (one.state === "waiting" ? duration(Math.max(0, one.due_at - live.at)) : one.state),
      number: true,
      wide: true,
    },
    { id: "key", title: "Routing key", cell: (one) => visible(one.routing_key), wide: true },
    { id: "size", title: "Size", cell: (one) => bytes(one.payload_bytes), number: true, wide: true },
    {
      id: "actions",
      title: <span class="hidden">Actions</span>,
      number: true,
      cell: (one) =>
        mayChange &&
        (one.place || one.message_id) &&
        one.state === "waiting" && (
          <>
            {button("Release", one)} {button("Cancel", one)}
          </>
        ),
    },
  ];
  return (
    <section aria-label="Delayed messages">
      <h2>Delayed messages ({count(total)})</h2>
      <p class="buttons">
        <input
          type="search"
          class="filter"
          aria-label="Exact message id"
          placeholder="Exact message id"
          value={id}
          onInput={(event) => {
            setId(event.currentTarget.value);
            setStarts([]);
          }}
        />
        <button type="button" disabled={!starts.length} onClick={() => setStarts(starts.slice(0, -1))}>
          Earlier
        </button>
        <button type="button" disabled={!next} onClick={() => next && setStarts([...starts, next])}>
          Later
        </button>
        {mayChange && !!messages?.length && [button("Release"), button("Cancel")]}
      </p>
      <Trouble error={live.error} at={live.at} />
      <Table
        caption="Delayed messages"
        columns={columns}
        rows={messages?.map((one, row) => ({ ...one, row }))}
        id={(one) => JSON.stringify(one)}
        empty={id ? "No waiting message has this id." : "No message waits here."}
      />
    </section>
  );
}
