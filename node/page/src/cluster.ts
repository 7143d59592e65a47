/** The connectivity between nodes as each of them reports it, and the commands that repair it. */

import { count, time } from "./format";
import type { ClusterLink, Node } from "./model";
import { shell } from "./shell";
import type { Tolerance } from "./verdict";

export interface Reach {
  /** undefined: the node that would know does not answer. */
  up: boolean | undefined;
  link?: ClusterLink;
}

export function reach(from: Node, to: Node): Reach {
  if (!from.running) return { up: undefined };
  const link = from.cluster_links?.find((one) => one.name === to.name);
  const cut = from.partitions?.includes(to.name) || link?.state === "down" || !link;
  return { up: !cut, ...(link ? { link } : {}) };
}

/** The nodes that this one does not reach, as text. It is undefined if the node does not answer. */
export function unreached(from: Node, nodes: Node[]): string | undefined {
  if (!from.running) return undefined;
  const cut = nodes.filter((to) => to.name !== from.name && !reach(from, to).up);
  return cut.map((to) => to.name).join(", ") || "nobody: it reaches all";
}

/** The nodes in the order of the map: those of a zone stand side by side, and those without one come last. */
export function byZone(nodes: Node[]): Node[] {
  return [...nodes].sort(
    (a, b) => Number(!a.zone) - Number(!b.zone) || (a.zone ?? "").localeCompare(b.zone ?? ""),
  );
}

/** What the map says about a node below its name. */
export function role(node: Node): string {
  const absence = node.stopped_at ? "stopped" : "no answer";
  if (!node.running) return node.type === "witness" ? `witness: ${absence}` : absence;
  if (node.type === "witness") return "witness: only votes";
  if (node.type === "ram") return "RAM: keeps nothing";
  if (node.queues_led === undefined) return "disc";
  const copies = node.queue_copies === undefined ? "" : `, ${count(node.queue_copies)} copies`;
  return `leads ${count(node.queues_led)}${copies}`;
}

/** For each zone, a sentence that says whether the cluster survives its loss. */
export function zoneLosses(tolerance: Tolerance | undefined): string[] {
  return (tolerance?.zones ?? []).map((zone) =>
    zone.can_lose ? `● Zone ${zone.name} can be lost.` : `▲ Losing zone ${zone.name} causes an outage.`,
  );
}

export interface Trouble {
  text: string;
  /** What to type next. */
  command?: string;
}

/** Without a majority, no node can be forgotten. */
export function troubles(nodes: Node[], hasMajority = true): Trouble[] {
  const found: Trouble[] = [];
  for (const node of nodes) {
    const others = nodes.filter((one) => one !== node && one.running);
    const without = others.filter((one) => !reach(one, node).up);
    const lost = `Nobody reaches ${node.name}: the node, its host or its cable is down.`;
    if (node.stopped_at)
      found.push({
        text: `${node.name} was stopped in order at ${time(node.stopped_at)}, and has not been started again.`,
      });
    else if (!node.running && without.length === others.length && !hasMajority)
      found.push({ text: `${lost} Bring it back.` });
    else if (!node.running && without.length === others.length)
      found.push({
        text: `${lost} Look at that host first; if it is gone for good:`,
        command: shell(["rabbitmqctl", "forget_cluster_node"], node.name),
      });
    else if (!node.running)
      found.push({
        text: `${node.name} does not answer, though ${others
          .filter((one) => !without.includes(one))
          .map((one) => one.name)
          .join(", ")} reach it: it is starting, overloaded or hangs. See its log.`,
      });
    else if (without.length > 0 && without.length < nodes.length)
      found.push({
        text: `${without.map((one) => one.name).join(", ")} cannot reach ${node.name}: look at the network between them.`,
      });
  }
  return found;
}
