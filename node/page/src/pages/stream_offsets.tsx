/** The offsets of a stream, the lag of its readers, and the offsets that clients have stored. */

import { useState } from "preact/hooks";
import { count, visible } from "../format";
import { useLive } from "../live";
import type { Page } from "../model";
import { Facts, Link, Trouble } from "../parts/basics";
import { type Column, Table } from "../parts/table";

interface Offsets {
  first_offset: number | null;
  last_offset: number | null;
}

/** A reader or a stored offset. */
interface Position {
  name: string;
  lag: number | null;
  offset?: number;
  client?: string;
  user?: string;
  next_offset?: number | null;
  unacknowledged?: number;
}

const lag: Column<Position> = { id: "lag", title: "Lag", cell: (one) => count(one.lag), number: true };

const readerColumns: Column<Position>[] = [
  { id: "tag", title: "Tag", cell: (one) => visible(one.name) },
  {
    id: "client",
    title: "Client",
    cell: ({ client = "" }) => <Link to={["connections", client.replace(/ \(\d+\)$/, "")]}>{client}</Link>,
  },
  { id: "user", title: "User", cell: (one) => visible(one.user), wide: true },
  { id: "next", title: "Next offset", cell: (one) => count(one.next_offset), number: true },
  { id: "held", title: "Unacked", cell: (one) => count(one.unacknowledged), number: true, wide: true },
  lag,
];

const storedColumns: Column<Position>[] = [
  { id: "reference", title: "Name", cell: (one) => visible(one.name) },
  { id: "offset", title: "Offset", cell: (one) => count(one.offset), number: true },
  lag,
];

const ROWS = 50;

function Positions(props: { title: string; address: string; columns: Column<Position>[]; empty: string }) {
  const [name, setName] = useState("");
  const live = useLive<Page<Position>>(
    `${props.address}?page=1&page_size=${ROWS}&sort=lag&sort_reverse=true&name=${encodeURIComponent(name)}`,
    3000,
  );
  const all = live.data?.filtered_count ?? 0;
  return (
    <>
      <h2>{props.title}</h2>
      {(all > ROWS || name !== "") && (
        <p>
          <input
            type="search"
            aria-label={`${props.title}: name contains`}
            placeholder="Name contains"
            value={name}
            onInput={(event) => setName(event.currentTarget.value)}
          />{" "}
          {all > ROWS && `Of ${count(all)}, these ${ROWS} have the highest lag.`}
        </p>
      )}
      <Trouble error={live.error} at={live.at} />
      <Table
        caption={props.title}
        columns={props.columns}
        rows={live.data?.items}
        id={(one) => `${one.client} ${one.name}`}
        empty={name ? "No name contains this text." : props.empty}
      />
    </>
  );
}

export function StreamOffsets({ address }: { address: string }) {
  const offsets = useLive<Offsets>(`${address}/offsets`, 2000);
  return (
    <>
      <h2>Offsets</h2>
      <Trouble error={offsets.error} at={offsets.at} />
      <Facts
        of={[
          ["First offset", count(offsets.data?.first_offset)],
          ["Last offset", count(offsets.data?.last_offset)],
        ]}
      />
      <Positions
        title="Readers"
        address={`${address}/readers`}
        columns={readerColumns}
        empty="No client reads this stream."
      />
      <Positions
        title="Stored offsets"
        address={`${address}/stored-offsets`}
        columns={storedColumns}
        empty="No client has stored an offset."
      />
    </>
  );
}
