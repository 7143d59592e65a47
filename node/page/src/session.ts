/** Who is logged in. The login itself is in a cookie that scripts cannot read. */

import { effect, signal } from "@preact/signals";

export interface Session {
  name: string;
  tags: string[];
}

const KEY = "warren.session";

function stored(): Session | null {
  try {
    return JSON.parse(sessionStorage.getItem(KEY) ?? "null") as Session | null;
  } catch {
    return null;
  }
}

export const session = signal<Session | null>(stored());

effect(() => {
  if (session.value) sessionStorage.setItem(KEY, JSON.stringify(session.value));
  else sessionStorage.removeItem(KEY);
});

/** The number of the user's actions that await their answer. One of them may itself end the session. */
export const pendingActions = signal(0);

const RANK: Record<string, number> = { management: 1, policymaker: 2, monitoring: 2, administrator: 3 };

/** Whether the user's tags allow what needs this tag, as the node decides it. */
export function may(tag: "management" | "policymaker" | "monitoring" | "administrator"): boolean {
  const tags = session.value?.tags ?? [];
  return tags.some((own) => own === tag || (RANK[own] ?? 0) > (RANK[tag] ?? 9));
}
