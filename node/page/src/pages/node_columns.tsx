/** A node as a row, for the overview and the list of nodes. */

import { bytes, count, duration, NONE } from "../format";
import type { Node } from "../model";
import { Gauge, Link, State } from "../parts/basics";
import type { Column } from "../parts/table";

export function NodeState(props: { node: Node }) {
  const { node } = props;
  if (node.stopped_at) return <State tone="warn">stopped</State>;
  if (!node.running) return <State tone="bad">no answer</State>;
  if (node.standing === "hung_disc") return <State tone="bad">disc hangs</State>;
  const alarms = [node.mem_alarm && "memory", node.disk_free_alarm && "disc"].filter(Boolean);
  if (alarms.length > 0) return <State tone="bad">{alarms.join(" and ")} alarm</State>;
  if (node.being_drained) return <State tone="warn">in maintenance</State>;
  if (node.standing && node.standing !== "good")
    return <State tone="warn">{node.standing.replaceAll("_", " ")}</State>;
  return <State tone="good">running</State>;
}

const columns: Column<Node>[] = [
  {
    id: "name",
    title: "Name",
    cell: (node) => <Link to={["nodes", node.name]}>{node.name}</Link>,
    by: (node) => node.name,
  },
  { id: "type", title: "Type", cell: (node) => (node.type === "ram" ? "RAM" : node.type), wide: true },
  { id: "node_state", title: "State", cell: (node) => <NodeState node={node} /> },
  {
    id: "memory",
    title: "Memory",
    cell: (node) => <Gauge label="Memory" used={node.mem_used} of={node.mem_limit} alarm={node.mem_alarm} />,
    by: (node) => node.mem_used,
  },
  {
    id: "disc",
    title: "Disc free",
    cell: (node) => (
      <span class={node.disk_free_alarm ? "bad" : ""}>
        {node.disk_free_alarm ? "▲ " : ""}
        {typeof node.disk_free === "number" ? bytes(node.disk_free) : NONE}
      </span>
    ),
    by: (node) => node.disk_free,
    wide: true,
  },
  {
    id: "files",
    title: "File descriptors",
    cell: (node) => <Gauge label="File descriptors" used={node.fd_used} of={node.fd_total} plain />,
    by: (node) => node.fd_used,
    wide: true,
  },
  {
    id: "leads",
    title: "Queues led",
    cell: (node) => count(node.queues_led),
    by: (node) => node.queues_led,
    number: true,
    wide: true,
  },
  {
    id: "up",
    title: "Up",
    cell: (node) => duration(node.uptime),
    by: (node) => node.uptime,
    number: true,
    wide: true,
  },
];

/** Without the columns that no node fills. */
export const nodeColumns = (nodes: Node[] | undefined) =>
  columns.filter((one) => one.id !== "leads" || nodes?.some((node) => node.queues_led !== undefined));
