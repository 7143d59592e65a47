/** The columns available in the list of queues. */

import { bytes, count, duration, figure, NONE, rate, visible } from "../format";
import { type Queue, rateOf } from "../model";
import { Link, queueTone, State } from "../parts/basics";
import type { Column } from "../parts/table";
import { Trend } from "../parts/trend";
import { isAway, isHeldUp, lacksConsumer, lacksCopies } from "../verdict";

function StateOf(props: { queue: Queue }) {
  const { queue } = props;
  const tone = queueTone(queue.state);
  if (tone !== "bad" && queue.held) return <State tone="warn">publishers held</State>;
  if (queue.state === "paused") return <State tone="warn">paused</State>;
  if (tone !== "bad" && lacksCopies(queue)) return <State tone="warn">copy missing</State>;
  if (tone !== "bad" && lacksConsumer(queue) && (queue.messages ?? 0) > 0)
    return <State tone="warn">no consumer</State>;
  if (tone !== "bad" && queue.stuck) return <State tone="warn">stuck</State>;
  if (tone !== "bad" && queue.limited_by) return <State tone={tone}>{`at ${queue.limited_by}`}</State>;
  if (tone !== "bad" && isHeldUp(queue)) return <State tone="warn">held up</State>;
  return <State tone={tone}>{queue.state ?? "unknown"}</State>;
}

/** The names of nodes differ at their ends, so only the host's domain is left out. */
function ShortNodeName({ name }: { name: string }) {
  return <span title={name}>{name.replace(/(@[^.]*[a-z][^.]*)\..*/i, "$1")}</span>;
}

/** The copies on nodes that answer, out of all. A queue without members has one copy, which is down. */
function Copies({ queue }: { queue: Queue }) {
  const { members = [""], online = [] } = queue;
  const missing = members.filter((name) => !online.includes(name));
  return (
    <span
      class={missing.length ? "warn" : undefined}
      title={missing.length ? `Missing: ${missing.join(", ")}` : ""}
    >
      {online.length} of {members.length}
    </span>
  );
}

interface QueueColumn extends Column<Queue> {
  /** The API fields that the column needs. */
  needs: string;
  /** Hidden until it is chosen. */
  extra?: boolean;
}

/** The ids are what the node sorts by. */
export const COLUMNS: QueueColumn[] = [
  {
    id: "name",
    title: "Name",
    cell: (queue) => <Link to={["queues", queue.vhost, queue.name]}>{queue.name}</Link>,
    by: (queue) => queue.name,
    clipped: true,
    needs: "name",
  },
  {
    id: "vhost",
    title: "Virtual host",
    cell: (queue) => visible(queue.vhost),
    by: (queue) => queue.vhost,
    wide: true,
    width: "8em",
    clipped: true,
    needs: "vhost",
  },
  {
    id: "type",
    title: "Type",
    cell: (queue) => queue.type,
    by: (queue) => queue.type,
    wide: true,
    width: "6em",
    needs: "type",
  },
  {
    id: "state",
    title: "State",
    cell: (queue) => <StateOf queue={queue} />,
    by: (queue) => queue.state,
    width: "9em",
    narrow: "3.6em",
    needs:
      "type,state,members,online,held,stuck,parked,limited_by,consumers,messages,messages_ready,messages_unacknowledged,messages_details.rate,message_stats.ack_details.rate",
  },
  {
    id: "leader",
    title: "Leader",
    cell: (queue) => (isAway(queue) ? NONE : <ShortNodeName name={queue.leader ?? queue.node ?? ""} />),
    by: (queue) => queue.leader,
    wide: true,
    width: "8em",
    needs: "leader,node,state",
  },
  {
    id: "copies",
    title: "Copies",
    cell: (queue) => <Copies queue={queue} />,
    wide: true,
    width: "4.5em",
    needs: "members,online",
  },
  {
    id: "messages_ready",
    title: "Ready",
    cell: (queue) => figure(queue, queue.messages_ready),
    by: (queue) => queue.messages_ready,
    number: true,
    width: "6em",
    narrow: "5em",
    needs: "messages_ready,counts",
  },
  {
    id: "messages_unacknowledged",
    title: "Unacked",
    cell: (queue) => count(queue.messages_unacknowledged),
    by: (queue) => queue.messages_unacknowledged,
    number: true,
    wide: true,
    width: "6.5em",
    needs: "messages_unacknowledged",
  },
  {
    id: "oldest_message_age_ms",
    title: "Oldest",
    cell: (queue) => duration(queue.oldest_message_age_ms),
    by: (queue) => queue.oldest_message_age_ms ?? undefined,
    number: true,
    wide: true,
    width: "6.5em",
    needs: "oldest_message_age_ms",
  },
  {
    id: "message_stats.publish_details.rate",
    title: "In /s",
    cell: (queue) => rate(rateOf(queue.message_stats, "publish")),
    by: (queue) => rateOf(queue.message_stats, "publish"),
    number: true,
    width: "5em",
    narrow: "3.6em",
    needs: "message_stats.publish_details.rate",
  },
  {
    id: "message_stats.deliver_get_details.rate",
    title: "Out /s",
    cell: (queue) => rate(rateOf(queue.message_stats, "deliver_get")),
    by: (queue) => rateOf(queue.message_stats, "deliver_get"),
    number: true,
    wide: true,
    width: "5em",
    needs: "message_stats.deliver_get_details.rate",
  },
  {
    id: "consumers",
    title: "Consumers",
    cell: (queue) => figure(queue, queue.consumers),
    by: (queue) => queue.consumers,
    number: true,
    wide: true,
    width: "7.5em",
    needs: "consumers,counts",
  },
  {
    id: "messages_details.rate",
    title: "Last 10 min",
    cell: (queue) => <Trend of={queue.messages_details} />,
    by: (queue) => queue.messages_details?.rate,
    wide: true,
    width: "8.5em",
    needs: "messages_details",
  },
  {
    id: "message_bytes",
    title: "Size",
    cell: (queue) => figure(queue, queue.message_bytes, bytes),
    by: (queue) => queue.message_bytes,
    number: true,
    wide: true,
    width: "6em",
    needs: "message_bytes,counts",
    extra: true,
  },
  {
    id: "stored_bytes",
    title: "Stored",
    cell: (queue) => figure(queue, queue.stored_bytes, bytes),
    by: (queue) => queue.stored_bytes,
    number: true,
    wide: true,
    width: "6em",
    needs: "stored_bytes,counts",
    extra: true,
  },
  {
    id: "policy",
    title: "Policy",
    cell: (queue) => visible(queue.policy),
    by: (queue) => queue.policy,
    wide: true,
    width: "9em",
    clipped: true,
    needs: "policy",
    extra: true,
  },
];
