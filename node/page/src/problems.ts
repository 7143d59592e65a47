/** The answer of `/api/problems` as findings of the overview. */

import { count, visible } from "./format";
import type { Finding } from "./verdict";

export interface Problem {
  kind: string;
  count: number;
  examples: { vhost: string; name: string; reason: string }[];
}

/** For each kind: its page, the text for one object, and the text for several. The worst comes first. */
const KINDS: Record<string, [page: string, one: string, several: string]> = {
  queue_out_of_service: ["queues", "% is out of service", "queues are out of service"],
  node_not_counted: ["nodes", "", "nodes do not count for fault tolerance"],
  certificate_expired: ["nodes", "", "certificates have expired on nodes"],
  inodes_low: ["nodes", "", "nodes have few inodes left"],
  descriptors_low: ["nodes", "", "nodes have few file descriptors left"],
  certificate_expiring: ["nodes", "", "certificates expire within 30 days on nodes"],
  setting_differs: ["nodes", "", "settings differ between nodes"],
  no_room: ["balancing", "", ""],
  node_slow: ["nodes", "", "nodes are slow"],
  link_slow: ["nodes", "", "links are slow"],
  too_few_discs: ["queues", "% has too few copies", "queues refuse messages for lack of copies"],
  dead_letters_dropped: ["queues", "% loses its dead letters", "queues lose their dead letters"],
  dead_letters_kept: [
    "queues",
    "% cannot deliver its dead letters",
    "queues cannot deliver their dead letters",
  ],
  copy_out_of_service: ["queues", "% has a failed copy", "copies of queues have failed"],
  queue_stuck: ["queues", "% is stuck", "queues are stuck"],
  shovel_terminated: ["shovels", "Shovel % is terminated", "shovels are terminated"],
  federation_link_error: [
    "federation",
    "The federation link of % has failed",
    "federation links have failed",
  ],
  queue_full: ["queues", "% is full and refuses messages", "queues are full and refuse messages"],
  limit_reached: ["limits", "The limit % is reached", "limits are reached"],
  shovel_blocked: ["shovels", "Shovel % is blocked by its destination", "shovels are blocked"],
  shovel_starting: ["shovels", "Shovel % is not connected yet", "shovels are not connected yet"],
  federation_link_starting: [
    "federation",
    "The federation link of % is not connected yet",
    "federation links are not connected yet",
  ],
  queue_unconsumed: ["queues", "% has no consumer", "queues have waiting messages and no consumer"],
  one_disc: ["queues", "% confirms on one disc only", "queues confirm on one disc only"],
  groups_unordered: ["queues", "% has a consumer without order", "queues have consumers without order"],
  group_key_missing: ["queues", "% gets messages without a key", "queues get messages without a key"],
  policies_tie: ["queues", "% matches policies that tie", "queues match policies that tie"],
  exchange_policies_tie: [
    "policies",
    "Exchange % matches policies that tie",
    "exchanges match policies that tie",
  ],
  queue_paused: ["queues", "% is paused", "queues are paused"],
};

/** More objects of one kind than this share a line, so that they do not hide the other kinds. */
const NAMED = 3;

const titleOf = (one: Problem["examples"][number]) =>
  visible(one.name) + (one.vhost && ` (${visible(one.vhost)})`);

function findingsOf({ kind, count: all, examples }: Problem): Finding[] {
  const [page, one, several] = KINDS[kind] ?? ["queues", `%: ${kind}`, `times ${kind}`];
  const list = { to: [page], action: `open ${page}` };
  if (page === "balancing") return examples.slice(0, NAMED).map(({ reason }) => ({ ...list, text: reason }));
  if (all > NAMED)
    return [
      {
        ...list,
        text: `${count(all)} ${several}, such as ${examples.slice(0, NAMED).map(titleOf).join(", ")}`,
      },
    ];
  // The reason of a node or link is a whole sentence.
  if (page === "nodes")
    return examples.map(({ name, reason }) => ({
      text: visible(reason),
      to: [page, name],
      action: "open node",
    }));
  return examples.map((example) => ({
    ...(page === "queues" ? { to: [page, example.vhost, example.name], action: "open queue" } : list),
    text: one.replace("%", () => titleOf(example)) + (example.reason && `: ${visible(example.reason)}`),
  }));
}

export function problemFindings(problems: Problem[]): Finding[] {
  const rank = (problem: Problem) => Object.keys(KINDS).indexOf(problem.kind);
  return [...problems].sort((a, b) => rank(a) - rank(b)).flatMap(findingsOf);
}
