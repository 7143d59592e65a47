/** The recent audit events of all nodes. */

import { path } from "../api";
import { NONE, table, visible } from "../format";
import { useLive } from "../live";
import type { Gaps } from "../model";
import { Trouble, timeCell } from "../parts/basics";
import { Filter, Table } from "../parts/table";
import { route, vhost } from "../router";

interface AuditEvent {
  time: number;
  node: string;
  action: string;
  user: string;
  address: string;
  via: string;
  client: string;
  vhost: string;
  name: string;
  details: Record<string, unknown>;
}

const SHOWN = 200;

export function Audit() {
  const query = new URLSearchParams({ text: route.value.query.get("name") ?? "", limit: String(SHOWN) });
  const live = useLive<AuditEvent[]>(`/audit${vhost.value ? path(vhost.value) : ""}?${query}`, 5000);
  const absent = useLive<Gaps>("/overview?columns=absent_nodes", 5000).data?.absent_nodes ?? [];
  return (
    <>
      <h1>Audit</h1>
      <p>
        <Filter label="Name, user or action contains" />
      </p>
      <Trouble error={live.error} at={live.at} />
      {absent.length > 0 && <p class="warn">▲ The events of {absent.join(", ")} are missing.</p>}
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
            cell: (one) => <span title={one.client}>{`${one.address} (${one.via})`}</span>,
            wide: true,
          },
          { id: "details", title: "Details", cell: (one) => visible(table(one.details)), wide: true },
          { id: "node", title: "Node", cell: (one) => one.node, wide: true },
        ]}
        rows={live.data?.map((one, place) => ({ ...one, place }))}
        id={(one) => String(one.place)}
        empty="The nodes remember no such event."
        standard="time"
      />
      <p class="faint">
        The list has the newest {SHOWN} matches. Each node keeps up to 1,000 events until it restarts, and its
        log has the earlier ones.
      </p>
    </>
  );
}
