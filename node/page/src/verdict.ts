/** The health verdict: the problems that need attention, worst first, each with its meaning and the page that shows it. */

import { count, rate, visible } from "./format";
import { type HeldQueue, type Node, type Queue, rateOf } from "./model";

export interface Finding {
  text: string;
  to: string[];
  action: string;
  /** Clients are not served. */
  outage?: true;
}

/** The fault tolerance as `cluster_status` reports it. Only the nodes know the voters and the replicas. */
export interface Tolerance {
  text: string;
  /** Only a cluster with zones has these two. */
  zone_text?: string;
  zones?: { name: string; can_lose: boolean }[];
  /** Only present while queues have no leader or copies catch up. */
  recovery?: { text: string };
}

const AWAY = new Set(["down", "minority", "stopped", "crashed", "damaged"]);

const growth = (queue: Queue) => queue.messages_details?.rate ?? 0;

export const isAway = (queue: Queue) => AWAY.has(queue.state ?? "");

/** Messages wait and nobody takes them. A stream or a parked queue keeps its messages on purpose. */
export const lacksConsumer = (queue: Queue) =>
  queue.type !== "stream" && !queue.parked && queue.consumers === 0;

/** The queue grows, and its consumers hold messages: they take no more, or acknowledge none. */
export const isHeldUp = (queue: Queue) =>
  queue.type !== "stream" &&
  !queue.parked &&
  growth(queue) > 0 &&
  (queue.messages_unacknowledged ?? 0) > 0 &&
  ((queue.messages_ready ?? 0) > 0 || !rateOf(queue.message_stats, "ack"));

const titleOf = (queue: Queue) => `${visible(queue.name)} (${visible(queue.vhost)})`;

const about = (queue: Queue, text: string): Finding => ({
  text: `${titleOf(queue)} ${text}`,
  to: ["queues", queue.vhost, queue.name],
  action: "open queue",
});

export function heldFinding(held: HeldQueue): Finding {
  const named = held.publishers.slice(0, 2).map((one) => visible(`${one.user} on ${one.connection}`));
  const waiting = `${count(held.publisher_count)} waiting${named.length > 0 ? `: ${named.join(", ")}` : ""}`;
  return {
    text: `Publishers are held back (${waiting}): ${visible(held.reason)}`,
    to: [held.delayed_exchange ? "exchanges" : "queues", held.vhost, held.name],
    action: held.delayed_exchange ? "open exchange" : "open queue",
  };
}

/** More unavailable queues than this are summarised in one line. */
const NAMED = 3;

function outages(away: Queue[], tolerance: Tolerance | undefined, unavailable: number): Finding[] {
  const found: Finding[] = [];
  if (tolerance?.text.includes("no majority"))
    found.push({ text: "The cluster has lost its majority", to: ["nodes"], action: "open nodes" });
  const all = Math.max(away.length, unavailable);
  if (all > NAMED || all > away.length)
    found.push({
      text: `${count(all)} ${all === 1 ? "queue serves" : "queues serve"} nobody`,
      to: ["queues"],
      action: "open queues",
    });
  else found.push(...away.map((queue) => about(queue, `serves nobody: ${queue.state}`)));
  return found.map((one) => ({ ...one, outage: true }));
}

function recovery(tolerance: Tolerance | undefined, unavailable: number): Finding {
  const waiting = `${count(unavailable)} ${unavailable === 1 ? "queue is" : "queues are"} waiting for a leader`;
  return {
    text: `The cluster is recovering: ${tolerance?.recovery?.text ?? waiting}`,
    to: ["queues"],
    action: "open queues",
  };
}

/**
 * `listed` may name a queue twice. `unavailable`: how many queues serve nobody, listed or not.
 * `recovering`: those queues are only waiting for their elections. `problems` rank above growing queues.
 */
export function verdict(
  nodes: Node[],
  listed: Queue[],
  tolerance?: Tolerance,
  unavailable = 0,
  recovering = false,
  problems: Finding[] = [],
): Finding[] {
  const queues = [
    ...new Map(listed.map((queue) => [JSON.stringify([queue.vhost, queue.name]), queue])).values(),
  ];
  const found = recovering
    ? [...outages([], tolerance, 0), recovery(tolerance, unavailable)]
    : outages(queues.filter(isAway), tolerance, unavailable);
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
    if (node.fd_total && (node.fd_used ?? 0) > 0.8 * node.fd_total) add("is running out of file descriptors");
    if (node.partitions?.length) add(`does not reach ${node.partitions.join(", ")}`);
    if (node.being_drained) add("is in maintenance: it takes no clients");
  }
  found.push(...problems);
  // A stuck queue is among the problems already.
  for (const queue of queues
    .filter((one) => !isAway(one) && !one.stuck)
    .sort((a, b) => growth(b) - growth(a))) {
    const grows = `holds ${count(queue.messages)} ${queue.messages === 1 ? "message" : "messages"}, grows by ${rate(growth(queue))}/s`;
    if (lacksConsumer(queue) && growth(queue) > 0) found.push(about(queue, `${grows} and has no consumer`));
    else if (queue.limited_by && !queue.parked && growth(queue) > 0)
      found.push(about(queue, `${grows} and is limited by ${queue.limited_by}`));
    else if (isHeldUp(queue))
      found.push(
        about(queue, `${grows}, and consumers hold ${count(queue.messages_unacknowledged)} unacknowledged`),
      );
  }
  return found;
}
