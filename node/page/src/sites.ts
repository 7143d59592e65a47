/** The last backup and the standby cluster: the API's answers, their texts and their problems. */

import { bytes, count, duration, visible } from "./format";
import type { Finding } from "./verdict";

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

/** The thresholds of the shipped alerts BackupTooOld and StandbyBehind. */
const OLD_BACKUP_MS = 26 * 3600 * 1000;
const FAR_BEHIND_S = 60;

const messages = (number: number | undefined) => `${count(number)} ${number === 1 ? "message" : "messages"}`;

function lagText(lag: Lag): string {
  if (lag.lag_seconds == null) return "the first copy is not complete";
  const missing = lag.lag_messages == null ? "an unknown number of messages" : messages(lag.lag_messages);
  return `${duration(lag.lag_seconds * 1000)} and ${missing} behind`;
}

const isFarBehind = (lag: Lag) => (lag.lag_seconds ?? 0) > FAR_BEHIND_S;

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

const finding = (text: string): Finding => ({ text, to: ["nodes"], action: "open nodes" });

function standbyFindings(site: Standby): Finding[] {
  const primary = visible(site.primary);
  if (site.role === "fenced")
    return [{ ...finding(`This cluster refuses clients, because ${primary} replaced it`), outage: true }];
  if (site.role === "handing_over") return [finding("This cluster refuses clients during a switchover")];
  if (site.role === "standby") {
    const why = site.error ? `: ${site.error}` : "";
    if (site.link === "connecting") return [finding(`This standby is not connected to ${primary}${why}`)];
    if (site.error) return [finding(`This standby cannot copy everything from ${primary}${why}`)];
    return isFarBehind(site) ? [finding(`This standby is ${lagText(site)}`)] : [];
  }
  const connected = (site.standbys ?? []).filter((one) => one.connected);
  if (site.has_credential && connected.length === 0) return [finding("No standby cluster is connected")];
  return connected.filter(isFarBehind).map((one) => finding(`${visible(one.name)} is ${lagText(one)}`));
}

/** A cluster that has never had a backup or a standby has no findings. */
export function siteFindings(backup: Backup | undefined, site: Standby | undefined): Finding[] {
  const found = site ? standbyFindings(site) : [];
  if (backup?.last && backup.last.age_ms > OLD_BACKUP_MS)
    found.push(finding(`The last backup is ${duration(backup.last.age_ms)} old`));
  return found;
}
