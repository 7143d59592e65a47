/** The keys of a queue with the most and with the oldest waiting messages, and their holders. */

import { count, duration, visible } from "../format";
import { useLive } from "../live";
import { Fold, Link, Trouble } from "../parts/basics";
import { type Column, Table } from "../parts/table";

interface Group {
  key: string;
  key_base64: string;
  state: "free" | "held" | "retrying" | "withheld";
  waiting: number;
  unacknowledged: number;
  oldest_age_ms: number | null;
  consumer_tag: string | null;
  channel: string | null;
  user: string | null;
}

interface Survey {
  keys: number;
  messages_examined: number;
  warnings: string[];
  largest: Group[];
  oldest: Group[];
}

const WITHOUT_CONSUMER = {
  free: "nobody",
  held: "a client without a consumer, or on a silent node",
  retrying: "nobody: it waits for a delayed retry",
  withheld: "perhaps a client of a silent node",
};

function holder({ state, channel, user, consumer_tag }: Group) {
  if (channel === null) return WITHOUT_CONSUMER[state];
  return (
    <>
      <Link to={["connections", channel.replace(/ \(\d+\)$/, "")]}>{`${user}, ${channel}`}</Link>
      <small class="wide"> {visible(consumer_tag ?? "")}</small>
    </>
  );
}

const columns: Column<Group>[] = [
  { id: "key", title: "Key", cell: (one) => visible(one.key) },
  { id: "waiting", title: "Waiting", cell: (one) => count(one.waiting), number: true },
  { id: "age", title: "Oldest", cell: (one) => duration(one.oldest_age_ms), number: true },
  { id: "held", title: "Unacked", cell: (one) => count(one.unacknowledged), number: true, wide: true },
  { id: "holder", title: "Held by", cell: holder },
];

function Keys({ title, rows }: { title: string; rows: Group[] | undefined }) {
  return (
    <>
      <h3>{title}</h3>
      <Table
        caption={title}
        columns={columns}
        rows={rows}
        id={(one) => one.key_base64}
        empty="No message with a key waits."
      />
    </>
  );
}

function KeyLists({ address }: { address: string }) {
  const { data, error, at } = useLive<Survey>(`${address}/groups?limit=10`, 5000);
  if (error && !data) return <Trouble error={error} />;
  return (
    <>
      <Trouble error={error} at={at} />
      <p>
        Keys: {count(data?.keys)}. Messages examined: {count(data?.messages_examined)}.
      </p>
      {data?.warnings.map((warning) => (
        <p key={warning} class="warn">
          ▲ {warning}
        </p>
      ))}
      <Keys title="Keys with the most waiting messages" rows={data?.largest} />
      <Keys title="Keys with the oldest waiting messages" rows={data?.oldest} />
    </>
  );
}

/** The lists are folded, because the leader reads its backlog for them. */
export function MessageGroups({ address }: { address: string }) {
  return (
    <>
      <h2>Message groups</h2>
      <Fold title="Show the keys">
        <KeyLists address={address} />
      </Fold>
    </>
  );
}
