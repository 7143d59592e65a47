/** The MQTT sessions and the retained messages of one virtual host. */

import { useState } from "preact/hooks";
import { confirm } from "../action";
import { path } from "../api";
import { counted, withLosses } from "../counts";
import { bytes, NONE, visible } from "../format";
import { granted, grantedOnAll, grantedWithin } from "../granted";
import { useLive } from "../live";
import { Link, State, Trouble, timeCell } from "../parts/basics";
import { type Column, Filter, Table } from "../parts/table";
import { refine, route } from "../router";
import { ctlIn } from "../shell";
import { likelyVhost, useVhosts } from "./choices";

interface MqttSession {
  client_id: string;
  connected: boolean;
  expires_at: number | null;
  will_topic: string | null;
  queues: string[];
}

interface Retained {
  topic: string;
  payload_bytes: number;
  published_at: number;
  expires_at: number | null;
}

/** One page of a list, and the buttons that turn it. Another query begins at the first page. */
function usePages<T>(address: string, query: Record<string, string>) {
  const list = `${address}?${new URLSearchParams({ ...query, page_size: "25" })}`;
  const [turned, setTurned] = useState({ list, starts: [] as string[] });
  const starts = turned.list === list ? turned.starts : [];
  const live = useLive<{ items: T[]; next: string | null }>(
    `${list}&after=${encodeURIComponent(starts.at(-1) ?? "")}`,
    5000,
  );
  const next = live.data?.next;
  const buttons = (next || starts.length > 0) && (
    <p class="buttons">
      <button
        type="button"
        disabled={starts.length === 0}
        onClick={() => setTurned({ list, starts: starts.slice(0, -1) })}
      >
        Previous
      </button>
      Page {starts.length + 1}
      <button
        type="button"
        disabled={!next}
        onClick={() => next && setTurned({ list, starts: [...starts, next] })}
      >
        Next
      </button>
    </p>
  );
  return { live, buttons };
}

const expiry = (at: number | null) => (at === null ? "never" : timeCell(at));

const deleteSession = (vhost: string, session: MqttSession, changed: () => void) =>
  confirm({
    what: (counts) => `Delete the session of ${visible(session.client_id)}${withLosses(counts)}`,
    vhost,
    about: `Its subscriptions are lost.${session.will_topic ? " Its will is published." : ""}`,
    name: session.client_id,
    command: ctlIn(vhost, "delete_mqtt_session", session.client_id),
    steps: [{ method: "DELETE", path: `/mqtt/sessions${path(vhost, session.client_id)}` }],
    changed,
  });

function Sessions({ vhost }: { vhost: string }) {
  const { query } = route.value;
  const all = query.has("connected");
  const { live, buttons } = usePages<MqttSession>(`/mqtt/sessions${path(vhost)}`, {
    contains: query.get("name") ?? "",
    offline: String(!all),
  });
  const columns: Column<MqttSession>[] = [
    { id: "client", title: "Client id", cell: (one) => visible(one.client_id) },
    {
      id: "state",
      title: "State",
      cell: (one) =>
        one.connected ? <State tone="good">connected</State> : <State tone="idle">offline</State>,
    },
    { id: "expires", title: "Expires", cell: (one) => (one.connected ? NONE : expiry(one.expires_at)) },
    { id: "will", title: "Will", cell: (one) => visible(one.will_topic ?? ""), wide: true },
    {
      id: "queues",
      title: "Queues",
      cell: (one) =>
        one.queues.map((name) => (
          <div key={name}>
            <Link to={["queues", vhost, name]}>{name}</Link>
          </div>
        )),
      wide: true,
    },
    {
      id: "act",
      title: "Action",
      cell: (one) =>
        !one.connected &&
        grantedWithin(vhost) &&
        grantedOnAll(
          "configure",
          one.queues.map((name) => ({ vhost, name })),
        ) && (
          <button type="button" class="danger" onClick={() => deleteSession(vhost, one, live.again)}>
            Delete…
          </button>
        ),
    },
  ];
  return (
    <section aria-label="Sessions">
      <h2>Sessions</h2>
      <p class="buttons">
        <Filter label="Client id contains" />
        <label>
          <input type="checkbox" checked={all} onChange={() => refine({ connected: all ? null : "true" })} />{" "}
          Also connected clients
        </label>
      </p>
      <Trouble error={live.error} at={live.at} />
      <Table
        caption="Sessions"
        columns={columns}
        rows={live.data?.items}
        id={(one) => one.client_id}
        empty="There is no such session."
      />
      {buttons}
    </section>
  );
}

function RetainedMessages({ vhost }: { vhost: string }) {
  const address = `/mqtt/retained${path(vhost)}`;
  const filter = route.value.query.get("topic") ?? "";
  const { live, buttons } = usePages<Retained>(address, { filter });
  const clear = (topics: string) => () =>
    confirm({
      what: (counts) => `Clear ${counted(counts.messages, "retained messages")} of ${visible(topics)}`,
      vhost,
      name: topics,
      command: ctlIn(vhost, "clear_retained_messages", topics),
      steps: [{ method: "DELETE", path: `${address}?filter=${encodeURIComponent(topics)}` }],
      changed: live.again,
    });
  const columns: Column<Retained>[] = [
    { id: "topic", title: "Topic", cell: (one) => visible(one.topic) },
    { id: "size", title: "Size", cell: (one) => bytes(one.payload_bytes), number: true },
    { id: "published", title: "Published", cell: (one) => timeCell(one.published_at), wide: true },
    { id: "expires", title: "Expires", cell: (one) => expiry(one.expires_at), wide: true },
    {
      id: "act",
      title: "Action",
      cell: (one) =>
        granted("write", "retained", vhost, one.topic) && (
          <button type="button" class="danger" onClick={clear(one.topic)}>
            Clear…
          </button>
        ),
    },
  ];
  return (
    <section aria-label="Retained messages">
      <h2>Retained messages</h2>
      <p class="buttons">
        <input
          type="search"
          class="filter"
          aria-label="Topic filter"
          placeholder="Topic filter, as sensors/#"
          value={filter}
          onInput={(event) => refine({ topic: event.currentTarget.value })}
        />
        {(filter ? granted("write", "retained", vhost, filter) : grantedWithin(vhost, "write")) && (
          <button
            type="button"
            class="danger"
            disabled={!filter || !live.data?.items.length}
            onClick={clear(filter)}
          >
            Clear all that match…
          </button>
        )}
      </p>
      <Trouble error={live.error} at={live.at} />
      <Table
        caption="Retained messages"
        columns={columns}
        rows={live.data?.items}
        id={(one) => one.topic}
        empty="There is no such message."
      />
      {buttons}
    </section>
  );
}

export function Mqtt() {
  const vhost = likelyVhost(useVhosts());
  return (
    <>
      <h1>
        MQTT <small>in {visible(vhost)}</small>
      </h1>
      <Sessions vhost={vhost} />
      <RetainedMessages vhost={vhost} />
    </>
  );
}
