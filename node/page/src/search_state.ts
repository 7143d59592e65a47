/** The sum of the answers of one listing or search of a queue, and what the page says about it (pure). */

import { count } from "./format";
import type { Message } from "./model";

/** One answer of the route for a queue's messages. */
export interface Looked {
  messages: Message[];
  /** The position at which the next request continues; null at the end. */
  next: string | null;
  until?: string | null;
  examined: number;
  left: number;
  unread: Record<string, number>;
  error?: string;
}

export function withPortion(before: Looked | undefined, portion: Looked): Looked {
  if (!before) return portion;
  const unread = { ...before.unread };
  for (const [reason, number] of Object.entries(portion.unread))
    unread[reason] = (unread[reason] ?? 0) + number;
  const messages = [...before.messages, ...portion.messages];
  return { ...portion, messages, unread, examined: before.examined + portion.examined };
}

const REASONS: Record<string, string> = {
  other_compression: "compressed in a format other than gzip and zlib",
  damaged: "compressed, but damaged",
  too_large: "larger than 64 MiB when unpacked",
};

/** A sentence for each kind of message that the search could not read in full. */
export function gaps({ unread }: Looked): string[] {
  return Object.entries(unread).map(
    ([reason, messages]) =>
      `${count(messages)} ${messages === 1 ? "message was" : "messages were"} not searched in full: ${REASONS[reason] ?? reason}.`,
  );
}

/** The text for an empty result. It denies a match only after a whole search without gaps. */
export function nothingFound(looked: Looked, isPartial: boolean): string {
  if (looked.next) return "No match so far.";
  if (gaps(looked).length > 0) return "No match in the parts that could be read.";
  return isPartial ? "No match from this place on." : "No message has this in its key, headers or text.";
}
