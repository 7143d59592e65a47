/** The history of a dead letter, and the dialog that sends dead letters back to where they died. */

import { useEffect, useRef, useState } from "preact/hooks";
import { fetchApi } from "../api";
import { deathsOf } from "../dead_letters";
import { count, duration, NONE, time, visible } from "../format";
import { grantedWithin } from "../granted";
import type { Message, Queue } from "../model";
import { Command, Link } from "../parts/basics";
import { Dialog } from "../parts/dialog";
import type { Column } from "../parts/table";
import { addressOf } from "../queue_actions";
import { followReports, type WorkReport } from "../reports";
import { shell } from "../shell";

interface Report extends WorkReport {
  total: number;
  sent: number;
  kept: number;
  missing: number;
  queues: { queue: string; outcome: string; messages: number; description: string }[];
}

const times = (number: number) => (number === 1 ? "once" : `${count(number)} times`);
const messages = (number: number) => `${count(number)} ${number === 1 ? "message" : "messages"}`;

export const isDeadLetter = (message: Message) => deathsOf(message.properties.headers).length > 0;

export const deathColumn: Column<Message> = {
  id: "death",
  title: "Last death",
  cell: (message) => {
    const [last] = deathsOf(message.properties.headers);
    return last ? `${last.cause} ${visible(last.queue)}` : NONE;
  },
};

export function DeathHistory(props: { vhost: string; headers: Record<string, unknown> | undefined }) {
  const deaths = deathsOf(props.headers).reverse();
  const sentBack = props.headers?.["x-sent-back-count"];
  if (deaths.length === 0) return null;
  return (
    <section aria-label="History" class="history">
      <strong>History</strong>
      <ol>
        {deaths.map((death) => (
          <li key={`${death.cause} ${death.queue}`}>
            {death.cause} <Link to={["queues", props.vhost, death.queue]}>{death.queue}</Link>
            {death.count > 1 && ` ${times(death.count)}`}
            {death.at !== undefined && `${death.count > 1 ? ", first" : ""} at ${time(death.at)}`}.{" "}
            <span class="faint">
              It came through {death.exchange ? visible(death.exchange) : "the default exchange"}
              {death.keys.some(Boolean) && ` with the key ${death.keys.map(visible).join(", ")}`}
              {death.expiration !== undefined && `, and had ${duration(death.expiration)} to live`}.
            </span>
          </li>
        ))}
      </ol>
      {typeof sentBack === "number" && <p>It has been sent back {times(sentBack)}.</p>}
    </section>
  );
}

function Figures({ report, preview }: { report: Report; preview: boolean }) {
  return (
    <>
      <p>
        <strong>{`${preview ? "Would send" : "Sent"} back ${count(report.sent)} of ${messages(report.total)}.`}</strong>{" "}
        {!report.finished && (
          <progress
            aria-label="Messages examined"
            max={report.total}
            value={report.sent + report.kept + report.missing}
          />
        )}
      </p>
      <ul>
        {report.queues.map((row) => {
          const queue = row.queue ? visible(row.queue) : "other queues";
          const from = row.outcome === "no_history" ? "" : ` from ${queue}`;
          return (
            <li key={`${row.outcome} ${row.queue}`} class={row.outcome === "sent" ? "" : "warn"}>
              {count(row.messages)}
              {row.outcome === "sent" ? ` to ${queue}` : `${from} kept: ${row.description}`}
            </li>
          );
        })}
        {report.missing > 0 && <li>{count(report.missing)} had already left this queue</li>}
      </ul>
    </>
  );
}

interface SendBackProps {
  queue: Queue;
  /** Without ids, all ready messages are meant. */
  ids?: string[];
  done: () => void;
}

/** It opens with a dry run, so that the user sees the targets before anything moves. */
function SendBackDialog({ queue, ids, done, close }: SendBackProps & { close: () => void }) {
  const [preview, setPreview] = useState(true);
  const [report, setReport] = useState<Report>();
  const [failure, setFailure] = useState("");
  const request = useRef<AbortController | null>(null);
  const run = async (dry: boolean) => {
    request.current?.abort();
    request.current = new AbortController();
    const { signal } = request.current;
    setPreview(dry);
    setReport(undefined);
    setFailure("");
    const body = JSON.stringify({ ...(ids ? { ids } : { all: true }), dry_run: dry, progress: true });
    try {
      await followReports<Report>(
        await fetchApi("POST", `${addressOf(queue)}/send-back`, body, signal),
        setReport,
      );
    } catch (error) {
      if (!signal.aborted) setFailure((error as Error).message);
    }
  };
  useEffect(() => {
    void run(true);
    return () => request.current?.abort();
  }, []);
  const leave = () => {
    close();
    if (!preview) done();
  };
  return (
    <Dialog title={`Send back dead letters from ${visible(queue.name)}`} close={leave}>
      <p>Each message goes to the queue in which it last died, with its original exchange and routing key.</p>
      <div aria-live="polite">{report && <Figures report={report} preview={preview} />}</div>
      <p class="trouble" role="alert">
        {failure}
      </p>
      {!preview && !report?.finished && !failure && <p class="faint">Closing this dialog stops the work.</p>}
      {preview && (
        <>
          <p>
            The same from a shell:{" "}
            <Command>
              {shell(
                "rabbitmqctl",
                "send_back_dead_letters",
                "-p",
                queue.vhost,
                queue.name,
                ...(ids ?? ["--all"]),
              )}
            </Command>
          </p>
          <p class="buttons">
            <button
              type="button"
              disabled={!report || (report.finished === true && report.sent === 0)}
              onClick={() => void run(false)}
            >
              Send back
            </button>
          </p>
        </>
      )}
    </Dialog>
  );
}

export function SendBackButton(props: SendBackProps) {
  const [open, setOpen] = useState(false);
  if (props.queue.type === "stream" || !grantedWithin(props.queue.vhost, "write")) return null;
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        {props.ids ? "Send back…" : "Send all back…"}
      </button>
      {open && <SendBackDialog {...props} close={() => setOpen(false)} />}
    </>
  );
}
