/** What a picture of an exchange's bindings shows: keys on the left, queues and exchanges on the right. */

import { value } from "./format";
import type { Binding } from "./model";

export interface End {
  id: string;
  name: string;
  /** How many queues and exchanges stand behind a folded group. */
  folded?: number;
  kind: "queue" | "exchange";
}

export interface Key {
  id: string;
  label: string;
  /** Opens and closes with this name. */
  group?: string;
  ends: string[];
}

export interface Picture {
  keys: Key[];
  ends: End[];
  /** Keys that have no room. */
  left: number;
}

/** The most bindings that the picture can show legibly. */
export const MOST = 60;

const firstWord = (key: string) => key.split(".")[0] ?? "";

const endOf = (one: Binding): End => ({
  id: `${one.destination_type} ${one.destination}`,
  name: one.destination,
  kind: one.destination_type,
});

/** Bindings of a headers exchange have no key, so their arguments are the label. */
const labelOf = (one: Binding) => {
  const headers = Object.entries(one.arguments).map(([name, of]) => `${name}=${value(of)}`);
  return one.routing_key || headers.join(" ") || "(no key)";
};

function byKey(bindings: Binding[]): Map<string, Binding[]> {
  const found = new Map<string, Binding[]>();
  for (const one of bindings) {
    const label = labelOf(one);
    const same = found.get(label);
    if (same) same.push(one);
    else found.set(label, [one]);
  }
  return found;
}

/** Above MOST bindings keys are grouped by their first word; groups in `open` show their keys. */
export function picture(bindings: Binding[], open: ReadonlySet<string>): Picture {
  const ends = new Map<string, End>();
  const keys: Key[] = [];
  const show = (some: Binding[], group?: string) => {
    for (const [label, same] of byKey(some)) {
      for (const one of same) ends.set(endOf(one).id, endOf(one));
      keys.push({
        id: `key ${label}`,
        label,
        ends: [...new Set(same.map((one) => endOf(one).id))],
        ...(group === undefined ? {} : { group }),
      });
    }
  };
  if (bindings.length <= MOST) show(bindings);
  else {
    const groups = new Map<string, Binding[]>();
    for (const one of bindings) {
      const word = firstWord(labelOf(one));
      groups.set(word, [...(groups.get(word) ?? []), one]);
    }
    for (const [word, some] of groups) {
      if (some.length === 1 || open.has(word)) {
        show(some, some.length === 1 ? undefined : word);
        continue;
      }
      const behind = new Set(some.map((one) => endOf(one).id)).size;
      const id = `group ${word}`;
      ends.set(id, {
        id,
        name: `${behind} ${behind === 1 ? "queue" : "queues"}`,
        kind: "queue",
        folded: behind,
      });
      keys.push({ id, label: `${word}.… (${some.length})`, group: word, ends: [id] });
    }
  }
  const shown = keys.slice(0, MOST);
  const used = new Set(shown.flatMap((key) => key.ends));
  return {
    keys: shown,
    ends: [...ends.values()].filter((end) => used.has(end.id)),
    left: keys.length - shown.length,
  };
}
