/**
 * What the logged-in user may do, as the node decides it. A component calls these functions while it is drawn, and is drawn
 * again when the answer arrives. Until then, nothing is allowed.
 */

import { effect, type Signal, signal } from "@preact/signals";
import { type ApiError, get, path } from "./api";
import type { Act } from "./rights";
import { session } from "./session";

type Kind = "queue" | "exchange" | "delayed" | "retained";

interface OwnRights {
  tags?: string[];
  /** Missing if the node is of a release that does not tell. */
  vhosts?: { name: string; rights: Act[] }[];
  operator_policies_locked?: boolean;
  replicas_locked?: boolean;
}

interface Known {
  rights: Signal<Act[]>;
  askedAt: number;
}

/** An answer is asked for again when it is used after this time. */
const FRESH_MS = 10_000;
const NAMES_MAX = 100;
/** The longest query that any proxy on the way should accept. */
const QUERY_MAX = 3000;
const ALL: Act[] = ["configure", "write", "read"];

const own = signal<OwnRights>({ vhosts: [] });
let ownAskedAt = 0;
const known = new Map<string, Known>();
/** The questions of one drawing, which go out together. */
let wanted: { vhost: string; kind: Kind; query: string; entries: Known[] }[] = [];

let user: string | undefined;
effect(() => {
  if (session.value?.name === user) return;
  user = session.value?.name;
  own.value = { vhosts: [] };
  ownAskedAt = 0;
  known.clear();
});

/** A node of an earlier release lacks the routes. Everything is offered then, and the node refuses. */
const lacksRoute = (error: ApiError) => error.status === 404;

function askOwn(): void {
  const asker = user;
  void get<OwnRights>("/rights")
    .catch((error) => (lacksRoute(error) ? {} : undefined))
    .then((answer: OwnRights | undefined) => {
      const now = session.value;
      if (!answer || !now || now.name !== asker) return;
      own.value = answer;
      if (answer.tags && answer.tags.join() !== now.tags.join())
        session.value = { ...now, tags: answer.tags };
    });
}

export function ownRights(): OwnRights {
  if (Date.now() - ownAskedAt > FRESH_MS) {
    ownAskedAt = Date.now();
    askOwn();
  }
  return own.value;
}

function askWanted(): void {
  for (const { vhost, kind, query, entries } of wanted)
    void get<Record<Kind, Act[][]>>(`/rights${path(vhost)}?${query}`)
      .then(
        (answer) => answer[kind],
        (error: ApiError) =>
          entries.map(() => (lacksRoute(error) ? ALL : error.status === 401 ? [] : undefined)),
      )
      .then((rows) => {
        for (const [at, { rights }] of entries.entries()) rights.value = rows[at] ?? rights.value;
      });
  wanted = [];
}

function want(kind: Kind, vhost: string, name: string, entry: Known): void {
  if (wanted.length === 0) setTimeout(askWanted);
  const query = `${kind}=${encodeURIComponent(name)}`;
  const batch = wanted.find(
    (one) =>
      one.vhost === vhost &&
      one.kind === kind &&
      one.entries.length < (kind === "delayed" ? 1 : NAMES_MAX) &&
      one.query.length + query.length < QUERY_MAX,
  );
  if (batch) {
    batch.query += `&${query}`;
    batch.entries.push(entry);
  } else wanted.push({ vhost, kind, query, entries: [entry] });
}

/** Whether the user has a right to a queue, an exchange, its delayed messages, or the retained messages of a filter. */
export function granted(act: Act, kind: Kind, vhost: string, name: string): boolean {
  const key = JSON.stringify([kind, vhost, name]);
  const entry = known.get(key) ?? { rights: signal<Act[]>([]), askedAt: 0 };
  known.set(key, entry);
  if (Date.now() - entry.askedAt > FRESH_MS) {
    entry.askedAt = Date.now();
    want(kind, vhost, name, entry);
  }
  return entry.rights.value.includes(act);
}

/** Whether the user has a right to all of these queues. All of them are asked about at once. */
export const grantedOnAll = (act: Act, queues: { vhost: string; name: string }[]) =>
  queues.map((one) => granted(act, "queue", one.vhost, one.name)).every(Boolean);

/** Whether the user may enter a virtual host. With `act`, some name in it must also allow that. */
export const grantedWithin = (vhost: string, act?: Act) =>
  ownRights().vhosts?.some((one) => one.name === vhost && (!act || one.rights.includes(act))) ?? true;

/** Messages are moved within one virtual host, through its default exchange. */
export const mayMove = (queues: { vhost: string; name: string }[]) =>
  grantedOnAll("read", queues) &&
  queues.every(
    (one) => one.vhost === queues[0]?.vhost && granted("write", "exchange", one.vhost, "amq.default"),
  );
