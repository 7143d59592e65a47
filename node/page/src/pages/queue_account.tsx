/** The fate of a queue's messages: how many came in, and where they went. */

import { count, time } from "../format";
import type { MessageAccount, Queue } from "../model";
import { Facts } from "../parts/basics";

function deadLettered(account: MessageAccount): string {
  const reasons = Object.entries(account.dead_lettered_as ?? {})
    .filter(([, number]) => number > 0)
    .map(([reason, number]) => `${count(number)} ${reason}`);
  return count(account.dead_lettered) + (reasons.length > 0 ? ` (${reasons.join(", ")})` : "");
}

function departures(account: MessageAccount): [string, string][] {
  return [
    ["Acknowledged", count(account.acknowledged)],
    ["Expired", count(account.expired)],
    ["Dropped at a limit", count(account.dropped)],
    ["Rejected", count(account.rejected)],
    ["Dead-lettered", deadLettered(account)],
    ["Purged", count(account.purged)],
    ["Moved or removed", count(account.removed)],
  ];
}

export function QueueAccount({ queue }: { queue: Queue }) {
  const account = queue.message_account;
  if (!account) return null;
  const gone: [string, string][] =
    queue.type === "stream" ? [["Dropped by retention", count(account.dropped)]] : departures(account);
  return (
    <section aria-label="Where the messages went">
      <h2>Where the messages went</h2>
      <p>
        The counts begin at {time(account.since)}, when {queue.node} began to serve the queue. It held{" "}
        {count(account.initial)} then, and has received {count(account.received)} since.
      </p>
      <Facts of={[...gone, ["Still here", count(queue.messages)]]} />
      {account.refused + account.duplicates > 0 && (
        <p class="faint">
          The queue also refused {count(account.refused)} at its length limit, and left out{" "}
          {count(account.duplicates)} as duplicates.
        </p>
      )}
    </section>
  );
}
