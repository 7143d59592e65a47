/** The history of a dead letter, and the dialog that sends dead letters back to where they died. */

import { useEffect, useState } from "preact/hooks";
import { confirm } from "../action";
import { fetchApi } from "../api";
import { counted } from "../counts";
import { deathsOf } from "../dead_letters";
import { count, duration, NONE, time, visible } from "../format";
import { grantedWithin } from "../granted";
import type { Message, Queue } from "../model";
import { Link } from "../parts/basics";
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
        <strong>{`${preview ? "Would send" : "Sent"} back ${count(report.sent)} of ${counted(report.total, "messages")}.`}</strong>{" "}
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

/** A dry run, which shows where the messages would go. */
function Targets(props: { address: string; choice: object }) {
  const [report, setReport] = useState<Report>();
  const [failure, setFailure] = useState("");
  useEffect(() => {
    const stop = new AbortController();
    const body = JSON.stringify({ ...props.choice, dry_run: true });
    fetchApi("POST", props.address, body, stop.signal)
      .then((answer) => followReports<Report>(answer, setReport))
      .catch((error: Error) => stop.signal.aborted || setFailure(error.message));
    return () => stop.abort();
  }, []);
  return (
    <div aria-live="polite">
      {report && <Figures report={report} preview />}
      {failure && <p class="trouble">{failure}</p>}
    </div>
  );
}

function sendBack({ queue, ids, done }: SendBackProps) {
  const address = `${addressOf(queue)}/send-back`;
  const choice = { ...(ids ? { ids } : { all: true }), progress: true };
  const words = ["rabbitmqctl", "send_back_dead_letters", "-p", queue.vhost];
  return confirm({
    what: `Send back dead letters from ${visible(queue.name)}`,
    vhost: queue.vhost,
    about:
      "Each message goes to the queue in which it last died, with its original exchange and routing key.",
    command: ids ? shell(words, queue.name, ...ids) : shell([...words, "--all"], queue.name),
    steps: [{ method: "POST", path: address, body: choice }],
    details: () => <Targets address={address} choice={choice} />,
    follow: (answer, tell) =>
      followReports<Report>(answer, (report) => tell(<Figures report={report} preview={false} />)),
    changed: done,
  });
}

export function SendBackButton(props: SendBackProps) {
  if (props.queue.type === "stream" || !grantedWithin(props.queue.vhost, "write")) return null;
  return (
    <button type="button" onClick={() => sendBack(props)}>
      {props.ids ? "Send back…" : "Send all back…"}
    </button>
  );
}
