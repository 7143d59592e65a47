/** The list of client connections. */

import { confirm } from "../action";
import { path } from "../api";
import { bytes, count, NONE, total, visible } from "../format";
import { useLive } from "../live";
import type { Connection } from "../model";
import { AbsentNodes } from "../parts/absent";
import { Link, State, type Tone, Trouble } from "../parts/basics";
import { useChoice } from "../parts/choose";
import { type Column, Filter, matching, Table } from "../parts/table";
import { refine, route, vhost } from "../router";
import { may, session } from "../session";

export function connectionTone(state: string | undefined): Tone {
  if (state === "running" || state === "flow") return "good";
  return state === "blocked" || state === "blocking" ? "warn" : "idle";
}

export function clientOf(one: Connection): string {
  const id = one.client_properties?.client_id;
  return one.user_provided_name || (typeof id === "string" && id ? id : one.name);
}

function cause(one: Connection): string {
  if (one.blocked_by) return ` by ${one.blocked_by}`;
  return one.wait_text ? `: ${visible(one.wait_text)}` : "";
}

const columns: Column<Connection>[] = [
  {
    id: "client",
    title: "Client",
    cell: (one) => <Link to={["connections", one.name]}>{clientOf(one)}</Link>,
    by: clientOf,
  },
  { id: "user", title: "User", cell: (one) => visible(one.user), by: (one) => one.user, wide: true },
  {
    id: "in_vhost",
    title: "Virtual host",
    cell: (one) => visible(one.vhost),
    by: (one) => one.vhost,
    wide: true,
  },
  {
    id: "address",
    title: "Address",
    cell: (one) => (one.peer_host ? `${one.peer_host}:${one.peer_port}` : NONE),
    by: (one) => one.peer_host,
    wide: true,
  },
  {
    id: "protocol",
    title: "Protocol",
    cell: (one) => one.protocol ?? NONE,
    by: (one) => one.protocol,
    wide: true,
  },
  {
    id: "state",
    title: "State",
    cell: (one) => (
      <>
        <State tone={connectionTone(one.state)}>{one.state ?? "unknown"}</State>
        {cause(one)}
      </>
    ),
    by: (one) => one.state,
  },
  {
    id: "channels",
    title: "Channels",
    cell: (one) => count(one.channels),
    by: (one) => one.channels,
    number: true,
    wide: true,
  },
  {
    id: "in",
    title: "From client",
    cell: (one) => `${bytes(one.recv_oct_details?.rate)}/s`,
    by: (one) => one.recv_oct_details?.rate,
    number: true,
  },
  {
    id: "out",
    title: "To client",
    cell: (one) => `${bytes(one.send_oct_details?.rate)}/s`,
    by: (one) => one.send_oct_details?.rate,
    number: true,
  },
  { id: "node", title: "Node", cell: (one) => one.node, by: (one) => one.node, wide: true },
];

export interface Group {
  name: string;
  connections: Connection[];
}

const GROUPS: Record<string, (one: Connection) => string> = {
  client: (one) => one.user_provided_name || "(no name)",
  user: (one) => one.user ?? NONE,
  address: (one) => one.peer_host ?? NONE,
  node: (one) => one.node ?? NONE,
};

export function grouped(rows: Connection[], by: string): Group[] {
  const found = new Map<string, Connection[]>();
  for (const row of rows) {
    const name = GROUPS[by]?.(row) ?? "";
    found.set(name, [...(found.get(name) ?? []), row]);
  }
  return [...found].map(([name, connections]) => ({ name, connections }));
}

const sum = (group: Group, of: (one: Connection) => number | undefined) => total(group.connections.map(of));

const groupColumns = (by: string): Column<Group>[] => [
  {
    id: "group",
    title: by[0]?.toUpperCase() + by.slice(1),
    cell: (one) => (
      <button type="button" class="link" onClick={() => refine({ name: one.name, group: null })}>
        {one.name}
      </button>
    ),
    by: (one) => one.name,
  },
  {
    id: "connections",
    title: "Connections",
    cell: (one) => count(one.connections.length),
    by: (one) => one.connections.length,
    number: true,
  },
  {
    id: "channels",
    title: "Channels",
    cell: (one) => count(sum(one, (each) => each.channels)),
    by: (one) => sum(one, (each) => each.channels),
    number: true,
    wide: true,
  },
  {
    id: "in",
    title: "From clients",
    cell: (one) => `${bytes(sum(one, (each) => each.recv_oct_details?.rate))}/s`,
    by: (one) => sum(one, (each) => each.recv_oct_details?.rate),
    number: true,
  },
  {
    id: "out",
    title: "To clients",
    cell: (one) => `${bytes(sum(one, (each) => each.send_oct_details?.rate))}/s`,
    by: (one) => sum(one, (each) => each.send_oct_details?.rate),
    number: true,
  },
];

const MOST = 500;
const COLUMNS =
  "name,protocol,client_properties.client_id,user_provided_name,user,vhost,peer_host,peer_port,state,blocked_by,wait_text,channels,node,recv_oct_details.rate,send_oct_details.rate";

export const mayClose = (one: Connection) => may("administrator") || one.user === session.value?.name;

export const closeConnections = (chosen: Connection[], changed: () => void) =>
  confirm({
    what: `Close ${count(chosen.length)} ${chosen.length === 1 ? "connection" : "connections"}`,
    steps: chosen.map((one) => ({
      method: "DELETE",
      path: `/connections${path(one.name)}`,
      label: `${clientOf(one)} of ${one.user} in ${one.vhost}`,
      isPlain: true,
    })),
    changed,
  });

export function Connections() {
  const scope = vhost.value ? `/vhosts${path(vhost.value)}/connections` : "/connections";
  const live = useLive<Connection[]>(`${scope}?columns=${COLUMNS}`, 3000);
  const choice = useChoice<Connection>((one) => `${one.node} ${one.name}`, clientOf);
  const by = route.value.query.get("group") ?? "";
  const rows = matching(live.data, (one) => [clientOf(one), one.name, one.user, one.peer_host, one.node]);
  return (
    <>
      <h1>Connections</h1>
      <p class="buttons">
        <Filter label="Client, user or address contains" />
        <select
          aria-label="Grouped by"
          value={by}
          onChange={(event) => refine({ group: event.currentTarget.value, sort: null })}
        >
          <option value="">each connection</option>
          {Object.keys(GROUPS).map((one) => (
            <option key={one} value={one}>
              by {one}
            </option>
          ))}
        </select>
      </p>
      <Trouble error={live.error} at={live.at} />
      <AbsentNodes what="The connections" />
      {choice.chosen.length > 0 && (
        <p class="buttons chosen">
          {count(choice.chosen.length)} chosen:{" "}
          <button
            type="button"
            class="danger"
            onClick={() =>
              closeConnections(choice.chosen, () => {
                choice.clear();
                live.again();
              })
            }
          >
            Close…
          </button>
          <button type="button" onClick={choice.clear}>
            None
          </button>
        </p>
      )}
      {GROUPS[by] ? (
        <Table
          caption="Connections in groups"
          columns={groupColumns(by)}
          rows={rows && grouped(rows, by)}
          id={(one) => one.name}
          empty="Nobody is connected."
          standard="group"
        />
      ) : (
        <Table
          caption="Connections"
          columns={[
            { ...choice.column, cell: (one) => mayClose(one) && choice.column.cell(one) },
            ...columns,
          ]}
          rows={rows?.slice(0, MOST)}
          id={(one) => `${one.node} ${one.name}`}
          empty={live.data?.length ? "No connection fits." : "Nobody is connected."}
          standard="client"
        />
      )}
      {rows && rows.length > MOST && (
        <p class="faint">
          {count(MOST)} of {count(rows.length)} are shown: narrow the list, or group it.
        </p>
      )}
    </>
  );
}
