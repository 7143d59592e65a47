/** The connectivity between nodes as each of them reports it, and the commands that repair it. */

import type { ClusterLink, Node } from "./model";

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

export interface Trouble {
  text: string;
  /** What to type next. */
  command?: string;
}

export function troubles(nodes: Node[]): Trouble[] {
  const found: Trouble[] = [];
  for (const node of nodes) {
    const others = nodes.filter((one) => one !== node && one.running);
    const without = others.filter((one) => !reach(one, node).up);
    if (!node.running && without.length === others.length)
      found.push({
        text: `Nobody reaches ${node.name}: the node, its host or its cable is down. Look at that host first; if it is gone for good:`,
        command: `rabbitmqctl forget_cluster_node ${node.name}`,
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
