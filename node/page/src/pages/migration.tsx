/** The progress of a migration from RabbitMQ, or its account. */

import { count, NONE, time, visible } from "../format";
import { useLive } from "../live";
import { type Counts, isActive, type Migration, type MovingQueue, type OldClient } from "../migration";
import { Facts, Link, State, Trouble } from "../parts/basics";
import { type Column, Table } from "../parts/table";

const COUNTS: [keyof Counts, string][] = [
  ["left", "Left"],
  ["moved", "Moved here"],
  ["returned", "Sent to old"],
  ["duplicates", "Possible duplicates"],
];

const queueColumns: Column<MovingQueue>[] = [
  { id: "vhost", title: "Virtual host", cell: (one) => visible(one.vhost), wide: true },
  {
    id: "name",
    title: "Queue",
    by: (one) => one.name,
    cell: (one) =>
      ["classic", "quorum", "stream"].includes(one.type) ? (
        <Link to={["queues", one.vhost, one.name]}>{one.name}</Link>
      ) : (
        visible(one.name)
      ),
  },
  { id: "type", title: "Type", cell: (one) => one.type || NONE, wide: true },
  {
    id: "state",
    title: "State",
    by: (one) => one.state,
    cell: (one) => (
      <>
        <State tone={one.error ? "bad" : one.state === "up to date" ? "good" : "warn"}>{one.state}</State>
        {one.error && <div class="bad">{one.error}</div>}
      </>
    ),
  },
  ...COUNTS.map(
    ([id, title]): Column<MovingQueue> => ({
      id,
      title,
      cell: (one) => count(one[id]),
      by: (one) => one[id],
      number: true,
    }),
  ),
  {
    id: "consumers",
    title: "Old consumers",
    cell: (one) => one.old_consumers.join(", ") || NONE,
    wide: true,
  },
];

const CLIENT_FIELDS: [keyof OldClient, string][] = [
  ["connection", "Connection"],
  ["name", "Name"],
  ["user", "User"],
  ["vhost", "Virtual host"],
  ["protocol", "Protocol"],
];

function Sentences(props: { title: string; of: string[] | undefined; none?: string }) {
  if (!props.of || (props.of.length === 0 && !props.none)) return null;
  return (
    <section aria-label={props.title}>
      <h2>{props.title}</h2>
      {props.of.length === 0 ? (
        <p>{props.none}</p>
      ) : (
        <ul>
          {props.of.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      )}
    </section>
  );
}

function More(props: { shown: unknown[] | undefined; total: number | undefined }) {
  const more = (props.total ?? 0) - (props.shown?.length ?? 0);
  return more > 0 ? <p class="faint">and {count(more)} more</p> : null;
}

function Progress({ of }: { of: Migration }) {
  return (
    <>
      {of.error && <p class="bad">{of.error}</p>}
      <Facts
        of={[
          ["Old broker", of.source],
          ["Phase", of.phase],
          ["Began", of.began_ms && time(of.began_ms)],
          ...COUNTS.map(([id, title]): [string, string] => [title, count(of[id])]),
        ]}
      />
      {of.checked === false && <p class="faint">Not all queues have been counted yet.</p>}
      <Sentences title="Warnings" of={of.cautions} />
      <Sentences title="Left behind" of={of.left_behind} none="Nothing was left behind." />
      <h2>Queues</h2>
      <Table
        caption="Queues"
        columns={queueColumns}
        rows={of.queues ?? []}
        id={(one) => `${one.vhost} ${one.type} ${one.name}`}
        empty="No queue moves."
      />
      <More shown={of.queues} total={of.queue_count} />
      {isActive(of) && (
        <>
          <h2>Clients of the old broker</h2>
          <Table<OldClient>
            caption="Clients of the old broker"
            columns={CLIENT_FIELDS.map(([id, title]) => ({
              id,
              title,
              cell: (one) => visible(one[id] || NONE),
            }))}
            rows={of.clients ?? []}
            id={(one) => one.connection}
            empty="No client of the old broker is known."
          />
          <More shown={of.clients} total={of.client_count} />
        </>
      )}
      <Sentences title="Before the migration can end" of={of.obstacles} />
      <Sentences title="Started in this cluster" of={of.bridges} />
      <Sentences title="Differences in the definitions" of={of.differences} none="No difference was found." />
    </>
  );
}

export function MigrationPage() {
  const live = useLive<Migration>("/migration", 1000);
  return (
    <>
      <h1>Migration</h1>
      <Trouble error={live.error} at={live.at} />
      {live.data?.phase === "none" ? (
        <p>
          No migration has been started. <code>rabbitmqctl migrate plan</code> shows what would move from a
          running RabbitMQ.
        </p>
      ) : (
        live.data && <Progress of={live.data} />
      )}
    </>
  );
}
