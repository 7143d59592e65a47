/** Is all well? What needs somebody, worst first, each with what it means and the page that shows it. */

import { count, rate } from "./format";
import type { Node, Queue } from "./model";

export interface Finding {
  text: string;
  to: string[];
  action: string;
}

/** What may still be lost, as `cluster_status` says it. Only the nodes know who has a vote, and where the copies are. */
export interface Tolerance {
  text: string;
}

const AWAY = new Set(["down", "minority", "stopped", "crashed"]);

const growth = (queue: Queue) => queue.messages_details?.rate ?? 0;

/** Those that serve nobody, then those that grow most. */
const worstFirst = (a: Queue, b: Queue) =>
  Number(AWAY.has(b.state ?? "")) - Number(AWAY.has(a.state ?? "")) || growth(b) - growth(a);

export function verdict(nodes: Node[], queues: Queue[], tolerance?: Tolerance): Finding[] {
  const found: Finding[] = [];
  for (const node of nodes) {
    const to = ["nodes", node.name];
    const add = (text: string) => found.push({ text: `${node.name} ${text}`, to, action: "open node" });
    if (!node.running)
      found.push({
        text: `${node.name} does not answer${node.type === "ram" || !tolerance ? "" : `. Fault tolerance: ${tolerance.text}`}`,
        to: ["nodes"],
        action: "open nodes",
      });
    if (node.mem_alarm) add("is short of memory: publishers wait");
    if (node.disk_free_alarm) add("is short of disc space: publishers wait");
    if (node.partitions?.length) add(`does not reach ${node.partitions.join(", ")}`);
    if (node.being_drained) add("is in maintenance: it takes no clients");
  }
  const seen = new Set<string>();
  for (const queue of [...queues].sort(worstFirst)) {
    const name = `${queue.name} (${queue.vhost})`;
    if (seen.has(name)) continue;
    seen.add(name);
    const add = (text: string) =>
      found.push({ text: `${name} ${text}`, to: ["queues", queue.vhost, queue.name], action: "open queue" });
    if (AWAY.has(queue.state ?? "")) add(`serves nobody: ${queue.state}`);
    else if (queue.consumers === 0 && growth(queue) > 0)
      add(
        `holds ${count(queue.messages)} ${queue.messages === 1 ? "message" : "messages"}, grows by ${rate(growth(queue))}/s and has no consumer`,
      );
  }
  return found;
}
