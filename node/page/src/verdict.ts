/** The node's verdict on the cluster's health, and the words and links with which the page shows it (pure). */

import { type Queue, rateOf } from "./model";

export interface Finding {
  level: "warning" | "outage";
  kind: string;
  /** The kind of object to look at. */
  about: string;
  text: string;
  vhost?: string;
  name?: string;
  advice?: string;
  last_resort?: string;
}

/** The answer of `/api/verdict`. */
export interface Verdict {
  level: "good" | "unknown" | "warning" | "outage";
  text: string;
  can_lose: number | null;
  fault_tolerance: string | null;
  findings: Finding[];
  unexamined: string[];
}

/** The fault tolerance as `cluster_status` reports it. Only the nodes know the voters and the replicas. */
export interface Tolerance {
  text: string;
  /** The text without advice. A node of a release before 0.8.0 has neither this nor `last_resort`. */
  summary?: string;
  /** Only present while the cluster has no majority. */
  last_resort?: string;
  /** Only a cluster with zones has these two. */
  zone_text?: string;
  zones?: { name: string; can_lose: boolean }[];
  /** Only present while queues have no leader or copies catch up. */
  recovery?: { text: string };
}

export const TONES = { good: "good", unknown: "faint", warning: "warn", outage: "bad" } as const;
export const SIGNS = { good: "●", unknown: "?", warning: "▲", outage: "✖" } as const;

/** The findings that the header names. It only counts the others. */
const SHORT: Record<string, string> = {
  no_majority: "no majority",
  queue_unavailable: "queues unavailable",
  node_absent: "node down",
  alarm: "alarm",
  partition: "link broken",
  recovering: "recovering",
  maintenance: "maintenance",
};

/** The verdict in a few words. */
export function headline({ level, findings }: Verdict): string {
  if (findings.length === 0) return level === "good" ? "Healthy" : "Health not fully checked";
  const named = [...new Set(findings.flatMap((one) => SHORT[one.kind] ?? []))];
  const others = findings.filter((one) => !SHORT[one.kind]).length;
  if (others > 0)
    named.push(`${others} ${named.length > 0 ? "more" : others === 1 ? "problem" : "problems"}`);
  return `${level === "outage" ? "Outage" : "Attention"}: ${named.join(", ")}`;
}

export const spareNodes = (nodes: number) => `can lose ${nodes} ${nodes === 1 ? "node" : "nodes"}`;

const PAGES: Record<string, string> = {
  queue: "queues",
  exchange: "exchanges",
  node: "nodes",
  shovel: "shovels",
  limit: "limits",
  policy: "policies",
};

/** The page that shows more about a finding. */
export function placeOf({ about, vhost, name }: Finding): { to: string[]; action: string } {
  const page = PAGES[about] ?? about;
  if (name && about === "node") return { to: [page, name], action: "open node" };
  if (name && vhost && (about === "queue" || about === "exchange"))
    return { to: [page, vhost, name], action: `open ${about}` };
  return { to: [page], action: `open ${page}` };
}

const AWAY = new Set(["down", "minority", "stopped", "crashed", "damaged"]);

export const isAway = (queue: Queue) => AWAY.has(queue.state ?? "");

/** Some of the queue's copies are on nodes that do not answer. */
export const lacksCopies = ({ members, online }: Queue) =>
  members !== undefined && online !== undefined && online.length < members.length;

/** Messages wait and nobody takes them. A stream or a parked queue keeps its messages on purpose. */
export const lacksConsumer = (queue: Queue) =>
  queue.type !== "stream" && !queue.parked && queue.consumers === 0;

/** The queue grows, and its consumers hold messages: they take no more, or acknowledge none. */
export const isHeldUp = (queue: Queue) =>
  queue.type !== "stream" &&
  !queue.parked &&
  (queue.messages_details?.rate ?? 0) > 0 &&
  (queue.messages_unacknowledged ?? 0) > 0 &&
  ((queue.messages_ready ?? 0) > 0 || !rateOf(queue.message_stats, "ack"));
