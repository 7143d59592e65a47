/** What can be done to queues as a whole: to one, or to all that are chosen. */

import { type Action, confirm } from "./action";
import { path } from "./api";
import { counted, withLosses } from "./counts";
import { count, visible } from "./format";
import type { Queue } from "./model";
import { ctlIn } from "./shell";

export const addressOf = (queue: Queue) => `/queues${path(queue.vhost, queue.name)}`;
export const nameOf = (queue: Queue) => queue.name;

/** One queue by its name, several by their number. */
export const called = (queues: Queue[]) =>
  queues.length === 1 ? (queues[0]?.name ?? "") : `${count(queues.length)} queues`;

/** A DELETE for each queue. Several queues are listed, each with its virtual host. */
function deletions(queues: Queue[], part: string, command: string): Omit<Action, "what"> {
  const only = queues.length === 1 ? queues[0] : undefined;
  return {
    name: called(queues),
    steps: queues.map((queue) => ({
      method: "DELETE",
      path: addressOf(queue) + part,
      ...(only ? {} : { label: `${queue.name} in ${queue.vhost}` }),
    })),
    ...(only && { vhost: only.vhost, command: ctlIn(only.vhost, command, only.name) }),
  };
}

export const purge = (queues: Queue[], changed: () => void) =>
  confirm({
    what: (counts) => `Purge ${counted(counts.messages, "messages")} from ${visible(called(queues))}`,
    ...deletions(queues, "/contents", "purge_queue"),
    changed,
  });

export const removeQueues = (queues: Queue[], changed: () => void) =>
  confirm({
    what: (counts) => `Delete ${visible(called(queues))}${withLosses(counts)}`,
    ...deletions(queues, "", "delete_queue"),
    changed,
  });

export function togglePause(queue: Queue, changed: () => void): void {
  const word = queue.state === "paused" ? "resume" : "pause";
  void confirm({
    what: `${word === "pause" ? "Pause" : "Resume"} the deliveries of ${visible(queue.name)}`,
    vhost: queue.vhost,
    about: "A paused queue keeps its consumers and accepts messages.",
    command: ctlIn(queue.vhost, `${word}_queue`, queue.name),
    steps: [{ method: "PUT", path: `${addressOf(queue)}/${word}`, isPlain: true }],
    changed,
  });
}
