/** Browses a queue's messages without removing, marking or reordering them. */

import { useState } from "preact/hooks";
import { confirm } from "../action";
import { path } from "../api";
import { counted } from "../counts";
import { bytes, count, duration, figure, NONE, time, visible } from "../format";
import { granted, mayMove } from "../granted";
import { useLive } from "../live";
import { useMessageSearch } from "../message_search";
import type { Message, Queue } from "../model";
import { Fold, Link, Trouble } from "../parts/basics";
import { useChoice } from "../parts/choose";
import { Cells, type Column } from "../parts/table";
import { refine, route } from "../router";
import { nothingFound } from "../search_state";
import { deathColumn, isDeadLetter, SendBackButton } from "./dead_letters";
import { GetMessages } from "./get_messages";
import { FIRST_BYTES, OpenedMessage } from "./message";
import { MoveForm } from "./move";
import type { PageProps } from "./props";
import { SearchProgress, StartChoice, startOf } from "./search_controls";

const age = (message: Message) => (message.arrived_at ? duration(Date.now() - message.arrived_at) : NONE);

function columnsFor(unacked: boolean, opened: string, open: (id: string) => void): Column<Message>[] {
  return [
    {
      id: "open",
      title: "Routing key",
      cell: (one) => (
        <button
          type="button"
          class="link"
          aria-expanded={opened === one.id}
          onClick={() => open(opened === one.id ? "" : one.id)}
        >
          {opened === one.id ? "▾" : "▸"} {one.routing_key || "(no key)"}
        </button>
      ),
    },
    { id: "age", title: "Age", cell: age, number: true },
    { id: "size", title: "Size", cell: (one) => bytes(one.payload_bytes), number: true, wide: true },
    unacked
      ? {
          id: "holder",
          title: "Held by",
          cell: (one) =>
            one.holder ? (
              <Link to={["channels", one.holder.channel]}>
                {one.holder.user}, {one.holder.channel}
              </Link>
            ) : (
              "a client that got it without consuming"
            ),
        }
      : {
          id: "redelivered",
          title: "Redelivered",
          cell: (one) => (one.redelivered ? "yes" : NONE),
          wide: true,
        },
    {
      id: "first",
      title: "First bytes",
      cell: (one) => <code class="first">{one.payload}</code>,
      wide: true,
    },
  ];
}

function List(props: { address: string; queue: Queue }) {
  const { address, queue } = props;
  const { query } = route.value;
  const text = query.get("text") ?? "";
  const unacked = query.get("state") === "unacked";
  const isStream = queue.type === "stream";
  const start = unacked ? { state: "unacked" } : startOf(query, isStream);
  const question = new URLSearchParams({
    truncate: String(FIRST_BYTES),
    ...start,
    ...(text ? { text } : {}),
  });
  const search = useMessageSearch(address, question.toString(), text ? 250 : 0);
  const { looked, failure, at } = search;
  const [opened, setOpened] = useState("");
  const [moving, setMoving] = useState(false);
  const choice = useChoice<Message>(
    (one) => one.id,
    (one) => `the message ${one.routing_key}`,
    question.toString(),
  );
  const again = () => {
    choice.clear();
    setMoving(false);
    search.again();
  };
  const ids = choice.chosen.map((one) => one.id);
  const columns = columnsFor(unacked, opened, setOpened);
  const hasDeadLetters = looked?.messages.some(isDeadLetter);
  if (hasDeadLetters) columns.splice(1, 0, deathColumn);
  if (isStream)
    columns.splice(1, 0, { id: "offset", title: "Offset", cell: (one) => one.offset ?? NONE, number: true });
  const shown = unacked || isStream ? columns : [choice.column, ...columns];
  return (
    <>
      <p class="buttons">
        <select
          aria-label="Which messages"
          value={unacked ? "unacked" : "ready"}
          onChange={(event) => refine({ state: event.currentTarget.value === "unacked" ? "unacked" : null })}
        >
          <option value="ready">ready ({figure(queue, queue.messages_ready)})</option>
          <option value="unacked">unacked ({count(queue.messages_unacknowledged)})</option>
        </select>
        <input
          type="search"
          class="filter"
          aria-label="Key, header or text contains"
          placeholder="Key, header or text contains"
          value={text}
          onInput={(event) => refine({ text: event.currentTarget.value })}
        />
        {!unacked && <StartChoice isStream={isStream} />}
        <button type="button" onClick={again}>
          Look again
        </button>
        {hasDeadLetters && !unacked && !text && <SendBackButton queue={queue} done={again} />}
        {at > 0 && <span class="faint">as of {time(at)}</span>}
      </p>
      {text && <SearchProgress search={search} />}
      {failure && <p class="trouble">{failure.message}</p>}
      {ids.length > 0 && (
        <div class="chosen">
          <p class="buttons">
            {count(ids.length)} chosen:{" "}
            {choice.chosen.some(isDeadLetter) && <SendBackButton queue={queue} ids={ids} done={again} />}
            {mayMove([queue]) && (
              <button type="button" aria-expanded={moving} onClick={() => setMoving(!moving)}>
                Move…
              </button>
            )}
            <button
              type="button"
              class="danger"
              onClick={() =>
                confirm({
                  what: `Remove ${counted(ids.length, "messages")} from ${visible(queue.name)}`,
                  vhost: queue.vhost,
                  steps: [{ method: "DELETE", path: `${address}/messages`, body: { ids } }],
                  changed: again,
                })
              }
            >
              Remove…
            </button>
            <button type="button" onClick={choice.clear}>
              None
            </button>
          </p>
          {moving && <MoveForm from={[queue]} ids={ids} done={again} />}
        </div>
      )}
      <div class="scroll">
        <table>
          <caption class="hidden">Messages</caption>
          <thead>
            <tr>
              {shown.map((one) => (
                <th
                  key={one.id}
                  scope="col"
                  class={`${one.number ? "number" : ""} ${one.wide ? "wide" : ""}`}
                >
                  {one.title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {looked?.messages.flatMap((one) => [
              <tr key={one.id}>
                <Cells columns={shown} row={one} />
              </tr>,
              opened === one.id && (
                <tr key={`${one.id} opened`}>
                  <td colSpan={shown.length}>
                    <OpenedMessage address={address} vhost={queue.vhost} message={one} unacked={unacked} />
                  </td>
                </tr>
              ),
            ])}
            {looked?.messages.length === 0 && (
              <tr>
                <td colSpan={shown.length} class="faint">
                  {text ? nothingFound(looked, "offset" in start || "time" in start) : "There is none."}
                </td>
              </tr>
            )}
          </tbody>
        </table>
      </div>
      {looked?.next && !search.isRunning && (
        <p>
          <button type="button" onClick={search.more}>
            {text ? "Search on" : "Show more"}
          </button>
        </p>
      )}
    </>
  );
}

export function MessagesPage({ names: [vhost = "", name = ""] }: PageProps) {
  const address = `/queues${path(vhost, name)}`;
  const live = useLive<Queue>(address, 3000);
  const queue = live.data;
  const lost = queue?.effective_settings?.find(
    (one) => one.name === "dead-letter-exchange" && one.value !== null,
  );
  return (
    <>
      <h1>
        Messages in <Link to={["queues", vhost, name]}>{name}</Link> <small>in {visible(vhost)}</small>
      </h1>
      <p>
        Looking takes nothing out.
        {lost && (
          <>
            {" "}
            Dead letters go to{" "}
            <Link to={["exchanges", vhost, String(lost.value) || "amq.default"]}>
              {String(lost.value) || "the default exchange"}
            </Link>
            .
          </>
        )}
      </p>
      <Trouble error={live.error} at={live.at} />
      {queue && <List address={address} queue={queue} />}
      {queue?.type !== "stream" && granted("read", "queue", vhost, name) && (
        <Fold title="Get messages as a client does">
          <GetMessages address={address} done={live.again} />
        </Fold>
      )}
    </>
  );
}
