/** Reads the history of a dead letter from its headers. A publisher can put anything into them. */

export interface Death {
  queue: string;
  /** The reason as a phrase that the queue's name completes. */
  cause: string;
  count: number;
  /** The time of the first such death, in ms. */
  at: number | undefined;
  exchange: string;
  keys: string[];
  /** The message's own time to live, in ms. */
  expiration: number | undefined;
}

const CAUSES = new Map([
  ["rejected", "Rejected by a consumer of"],
  ["expired", "Expired in"],
  ["maxlen", "Dropped by the length limit of"],
  ["delivery_limit", "Reached the delivery limit of"],
]);
const LATEST_SECOND = 253_402_300_799;

const isText = (one: unknown): one is string => typeof one === "string";

/** Returns the entries of x-death, the latest first. Returns none if the header is malformed. */
export function deathsOf(headers: Record<string, unknown> | undefined): Death[] {
  const entries = headers?.["x-death"];
  if (!Array.isArray(entries) || !entries.every((one) => isText(one?.queue) && one.queue !== "")) return [];
  return entries.map(({ "routing-keys": keys, "original-expiration": expiration, ...one }) => ({
    queue: one.queue,
    cause: CAUSES.get(one.reason) ?? "Died in",
    count: Number.isInteger(one.count) && one.count > 0 ? one.count : 1,
    at: Number.isInteger(one.time) && one.time > 0 && one.time <= LATEST_SECOND ? one.time * 1000 : undefined,
    exchange: isText(one.exchange) ? one.exchange : "",
    keys: Array.isArray(keys) ? keys.filter(isText) : [],
    expiration: isText(expiration) && /^\d+$/.test(expiration) ? Number(expiration) : undefined,
  }));
}

/** Returns the headers that the history does not show. */
export function otherHeaders(headers: Record<string, unknown> | undefined): [string, unknown][] {
  const all = Object.entries(headers ?? {});
  if (deathsOf(headers).length === 0) return all;
  return all.filter(
    ([name]) => !/^x-(death|(first|last)-death-(queue|reason|exchange)|sent-back-count)$/.test(name),
  );
}
