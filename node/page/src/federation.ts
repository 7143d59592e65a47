/** Federation upstreams and links as the API has them, and as the page shows and sets them (pure). */

import { type Json, typedNumber, writeJson } from "./json";

export interface FederationLink {
  id: string;
  vhost: string;
  /** Empty while no node runs the link. */
  node: string;
  type: "exchange" | "queue";
  exchange?: string;
  queue?: string;
  upstream: string;
  upstream_exchange?: string;
  upstream_queue?: string;
  uri?: string;
  status: string;
  error?: string;
  warning?: string;
  forwarded?: number;
  pending?: number;
}

export interface Upstream {
  vhost: string;
  name: string;
  value: { uri?: string | string[]; [key: string]: Json | undefined };
}

/** Removes the password, and the query, which may hold that of a key. A password may contain any character. */
export function shownUri(uri: string): string {
  const [, scheme = "", rest = ""] = /^([a-z]+:\/\/)?(.*)$/is.exec(uri) ?? [];
  const at = rest.lastIndexOf("@");
  const before = rest.slice(0, Math.max(at, 0));
  // The last @ may be part of the query, and then the host cannot be told from a password.
  if (/\?[a-z_]+=/.test(before)) return `${scheme}…`;
  const user = at < 0 ? "" : `${before.split(":")[0]}@`;
  return scheme + user + rest.slice(at + 1).split("?")[0];
}

export const urisOf = (upstream: Upstream) => [upstream.value.uri ?? []].flat().map(shownUri);

/** Every setting but the URIs, as `name=value`. */
export const settingsOf = (upstream: Upstream) =>
  Object.entries(upstream.value)
    .filter(([name]) => name !== "uri")
    .map(([name, value]) => `${name}=${typeof value === "string" ? value : writeJson(value)}`);

const NUMBERS = ["prefetch-count", "reconnect-delay", "max-hops", "expires", "message-ttl"];
const TEXTS = ["ack-mode", "exchange", "queue", "queue-type"];

/** The parameter's value for a filled-in form. Empty fields are left to the node's defaults. */
export function upstreamValue(answers: Record<string, string>): { [key: string]: Json } {
  const uris = (answers.uri ?? "").trim().split(/\s+/);
  const value: { [key: string]: Json } = { uri: uris.length > 1 ? uris : (uris[0] ?? "") };
  for (const name of [...NUMBERS, ...TEXTS]) {
    const text = answers[name];
    if (text) value[name] = NUMBERS.includes(name) ? typedNumber(text) : text;
  }
  if (answers["trust-user-id"] === "true") value["trust-user-id"] = true;
  return value;
}
