/** Where a node's memory is: its parts, the shares of its budget, and its largest clients. */

import { bytes, visible } from "../format";
import { useLive } from "../live";
import { Facts, Fold, Link } from "../parts/basics";
import { type Column, Table } from "../parts/table";

interface Client {
  name: string;
  user: string;
  user_provided_name: string;
  memory: number;
}

/** A node of an earlier release reports only `memory`. */
interface Report {
  memory: Record<string, number | Record<string, number>> | string;
  limit?: number;
  budget?: number;
  uses?: { name: string; used: number; share: number }[];
  largest_clients?: Client[];
}

const words = (name: string) => name.replaceAll("_", " ");

const clientColumns: Column<Client>[] = [
  {
    id: "client",
    title: "Client",
    cell: (one) => <Link to={["connections", one.name]}>{one.user_provided_name || one.name}</Link>,
  },
  { id: "user", title: "User", cell: (one) => visible(one.user), wide: true },
  { id: "memory", title: "Memory", cell: (one) => bytes(one.memory), number: true },
];

export function NodeMemory(props: { address: string }) {
  const report = useLive<Report>(`${props.address}/memory`, 5000).data;
  const parts = Object.entries(typeof report?.memory === "object" ? report.memory : {})
    .flatMap(([name, size]) => (typeof size === "number" && size > 0 ? [{ name, size }] : []))
    .sort((one, other) => other.size - one.size);
  return (
    <>
      <h2>Memory</h2>
      <Facts of={parts.map((part) => [words(part.name), bytes(part.size)])} />
      {report?.uses && (
        <Fold title={`Shares of the budget of ${bytes(report.budget)}; the limit is ${bytes(report.limit)}`}>
          <Facts
            of={report.uses.map((use) => [words(use.name), `${bytes(use.used)} of ${bytes(use.share)}`])}
          />
        </Fold>
      )}
      {report?.largest_clients && (
        <>
          <h2>Largest clients</h2>
          <Table
            caption="Largest clients"
            columns={clientColumns}
            rows={report.largest_clients}
            id={(one) => one.name}
            empty="Nobody is connected."
          />
        </>
      )}
    </>
  );
}
