/** What can be done to queues as a whole: to one, or to all that are chosen. */

import { path, put, remove } from "./api";
import { count, total, visible } from "./format";
import type { Queue } from "./model";
import { inTurn } from "./parts/choose";
import { confirm } from "./parts/confirm";
import { shell } from "./shell";

export const addressOf = (queue: Queue) => `/queues${path(queue.vhost, queue.name)}`;
export const nameOf = (queue: Queue) => queue.name;

/** One queue by its name, several by their number. */
const called = (queues: Queue[]) =>
  queues.length === 1 ? (queues[0]?.name ?? "") : `${count(queues.length)} queues`;

const listed = (queues: Queue[]) =>
  queues.length === 1
    ? {}
    : {
        about: `${queues.slice(0, 20).map(nameOf).map(visible).join(", ")}${queues.length > 20 ? ` and ${count(queues.length - 20)} more` : ""}`,
      };

const typed = (queues: Queue[], needed: boolean) => (needed ? { name: called(queues) } : {});

const messages = (number: number | undefined) =>
  number === undefined
    ? "an unknown number of messages"
    : `${count(number)} ${number === 1 ? "message" : "messages"}`;

const command = (queues: Queue[], word: string) =>
  queues.length === 1 && queues[0]
    ? { command: shell("rabbitmqctl", word, "-p", queues[0].vhost, queues[0].name) }
    : {};

export function purge(queues: Queue[], done: () => void): void {
  const ready = total(queues.map((queue) => queue.messages_ready));
  confirm({
    what: `Purge ${messages(ready)} from ${visible(called(queues))}`,
    ...listed(queues),
    ...typed(queues, ready !== 0),
    ...command(queues, "purge_queue"),
    go: async (tell) => {
      await inTurn(queues, (queue) => remove(`${addressOf(queue)}/contents`), nameOf, tell);
      done();
    },
  });
}

export function removeQueues(queues: Queue[], done: () => void): void {
  const held = total(queues.map((queue) => queue.messages));
  const takers = total(queues.map((queue) => queue.consumers));
  confirm({
    what: `Delete ${visible(called(queues))}${held !== 0 ? ` with ${messages(held)}` : ""}`,
    ...listed(queues),
    ...typed(queues, held !== 0 || takers !== 0),
    ...command(queues, "delete_queue"),
    go: async (tell) => {
      await inTurn(queues, (queue) => remove(addressOf(queue)), nameOf, tell);
      done();
    },
  });
}

export function togglePause(queue: Queue, done: () => void): void {
  const action = queue.state === "paused" ? "resume" : "pause";
  confirm({
    what: `${action === "pause" ? "Pause" : "Resume"} the deliveries of ${visible(queue.name)}`,
    about: "A paused queue keeps its consumers and accepts messages.",
    ...command([queue], `${action}_queue`),
    go: async () => {
      await put(`${addressOf(queue)}/${action}`);
      done();
    },
  });
}
