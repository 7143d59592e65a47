/** The last routing keys for which an exchange has found no queue. */

import { count, visible } from "../format";
import { useLive } from "../live";
import { Link, timeCell } from "../parts/basics";
import { Table } from "../parts/table";

interface UnroutableKey {
  time: number;
  node: string;
  vhost: string;
  /** Null for a user who may not read it; so is `connection`. */
  routing_key: string | null;
  count: number;
  outcome: string;
  user: string;
  connection: string | null;
  /** Set for dead letters, which have no user. */
  queue: string;
}

function publisher(one: UnroutableKey) {
  if (!one.queue) return visible(one.user) + (one.connection ? ` on ${visible(one.connection)}` : "");
  return (
    <>
      dead letters of <Link to={["queues", one.vhost, one.queue]}>{one.queue}</Link>
    </>
  );
}

export function UnroutableKeys(props: { address: string }) {
  const keys = useLive<UnroutableKey[]>(`${props.address}/unroutable`, 3000).data;
  if (!keys?.length) return null;
  return (
    <>
      <h2>Keys that reached no queue</h2>
      <Table<UnroutableKey>
        caption="Unroutable keys"
        columns={[
          { id: "last", title: "Last", cell: (one) => timeCell(one.time) },
          {
            id: "unroutable",
            title: "Key",
            cell: (one) =>
              one.routing_key === null ? "(needs read permission)" : visible(one.routing_key) || "(empty)",
          },
          { id: "count", title: "Messages", cell: (one) => `${count(one.count)} ${one.outcome}` },
          { id: "publisher", title: "Publisher", cell: publisher },
          { id: "node", title: "Node", cell: (one) => one.node, wide: true },
        ]}
        rows={keys}
        id={(one) =>
          JSON.stringify([one.node, one.routing_key ?? keys.indexOf(one), one.user, one.queue, one.outcome])
        }
        empty=""
      />
    </>
  );
}
