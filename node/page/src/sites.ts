/** The last backup and the standby cluster: the API's answers and their texts. */

import { bytes, count, duration, visible } from "./format";

export interface Backup {
  last: { began_ms: number; age_ms: number; messages: number; bytes: number } | null;
}

interface Lag {
  /** Null until the first copy is complete. */
  lag_seconds?: number | null;
  /** Null while the primary or one of its queues does not answer. */
  lag_messages?: number | null;
}

export interface Standby extends Lag {
  role: "primary" | "handing_over" | "standby" | "fenced";
  has_credential: boolean;
  primary?: string;
  link?: "connecting" | "copying" | "following";
  error?: string;
  standbys?: (Lag & { name: string; connected: boolean })[];
}

const messages = (number: number | undefined) => `${count(number)} ${number === 1 ? "message" : "messages"}`;

function lagText(lag: Lag): string {
  if (lag.lag_seconds == null) return "the first copy is not complete";
  const missing = lag.lag_messages == null ? "an unknown number of messages" : messages(lag.lag_messages);
  return `${duration(lag.lag_seconds * 1000)} and ${missing} behind`;
}

export function backupText({ last }: Backup): string {
  return last ? `${duration(last.age_ms)} ago: ${messages(last.messages)}, ${bytes(last.bytes)}` : "never";
}

export function standbyText(site: Standby): string {
  if (site.role === "fenced") return `replaced by ${visible(site.primary)}`;
  if (site.role === "standby")
    return `this cluster follows ${visible(site.primary)}: ${site.link === "connecting" ? "not connected, " : ""}${lagText(site)}`;
  const each = (site.standbys ?? []).map(
    (one) => `${visible(one.name)}: ${one.connected ? lagText(one) : "not connected"}`,
  );
  return each.join("; ") || "none";
}
