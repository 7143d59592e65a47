/** The broker's report on a change of policies, in words. */

import { count } from "./format";

/** Queues or exchanges on which a change has the same effect. */
export interface EffectGroup {
  vhost: string;
  kind: "queue" | "exchange";
  count: number;
  names: string[];
  warning: boolean;
  cause: string;
  lost_keys: string[];
  new_values: string[];
  risks: string[];
}

export interface PolicyEffects {
  groups: EffectGroup[];
  unlisted: number;
  unlisted_warnings: number;
  complete: boolean;
}

export interface PolicyPreview {
  policy_effects: PolicyEffects;
  warnings?: string[];
}

export function affected(group: EffectGroup): string {
  const more = group.count - group.names.length;
  const names = group.names.join(", ") + (more > 0 ? ` and ${count(more)} more` : "");
  return group.kind === "queue" ? names : `${group.count === 1 ? "exchange" : "exchanges"} ${names}`;
}

/** What the report leaves out; "" if nothing. */
export function omissions(effects: PolicyEffects): string {
  const { unlisted } = effects;
  return [
    ...(unlisted > 0 ? [`${count(unlisted)} more are affected in other ways.`] : []),
    ...(effects.complete ? [] : ["Not all queues could be looked at."]),
  ].join(" ");
}
