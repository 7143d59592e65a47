/** The audited changes in the timeline, with their users and details. */

import { path } from "../api";
import { NONE, table, visible } from "../format";
import { useLive } from "../live";
import { Link, Trouble, timeCell } from "../parts/basics";
import { Filter, Table } from "../parts/table";
import { route, vhost } from "../router";

interface AuditEvent {
  time: number;
  node: string;
  action: string;
  user: string;
  /** Null for a user who may not see the connections of others; so is `client`. */
  address: string | null;
  via: string;
  client: string | null;
  vhost: string;
  name: string;
  details: Record<string, unknown>;
}

const SHOWN = 200;

/** JSON has no spaces, so the browser would break a long value within a word or a number. */
const details = (of: Record<string, unknown>) =>
  visible(table(of))
    .split(/(?<=,|":)/)
    .flatMap((part) => [part, <wbr key={part} />]);

export function Audit() {
  const query = new URLSearchParams({ text: route.value.query.get("name") ?? "", limit: String(SHOWN) });
  const live = useLive<AuditEvent[]>(`/audit${vhost.value ? path(vhost.value) : ""}?${query}`, 5000);
  return (
    <>
      <h1>Audit</h1>
      <p>
        <Filter label="Name, user or action contains" />
      </p>
      <Trouble error={live.error} at={live.at} />
      <Table<AuditEvent & { place: number }>
        caption="Audit events"
        columns={[
          { id: "time", title: "Time", cell: (one) => timeCell(one.time), by: (one) => one.place },
          { id: "action", title: "Action", cell: (one) => one.action, by: (one) => one.action },
          { id: "object", title: "Name", cell: (one) => visible(one.name) || NONE, by: (one) => one.name },
          { id: "vhost", title: "Virtual host", cell: (one) => visible(one.vhost) || NONE, wide: true },
          { id: "user", title: "User", cell: (one) => visible(one.user), by: (one) => one.user },
          {
            id: "from",
            title: "From",
            cell: (one) => <span title={one.client ?? ""}>{`${one.address ?? ""} (${one.via})`}</span>,
            wide: true,
          },
          { id: "details", title: "Details", cell: (one) => details(one.details), wide: true },
          { id: "node", title: "Node", cell: (one) => one.node, wide: true },
        ]}
        rows={live.data?.map((one, place) => ({ ...one, place }))}
        id={(one) => String(one.place)}
        empty="The nodes remember no such event."
        standard="time"
      />
      <p class="faint">
        The list has the newest {SHOWN} matches in the <Link to={["timeline"]}>cluster's timeline</Link>. The
        logs of the nodes have the earlier ones.
      </p>
    </>
  );
}
