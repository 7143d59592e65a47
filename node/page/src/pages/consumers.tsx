/** The list of consumers, under their client-provided names. */

import { path } from "../api";
import { count, visible } from "../format";
import { useLive } from "../live";
import type { Connection, Consumer } from "../model";
import { Link, State } from "../parts/basics";
import { Table } from "../parts/table";

/** Client names are fetched for at most this many consumers, because each needs a request. */
const NAMED = 12;

function Client(props: { connection: string; ask: boolean }) {
  const { connection } = props;
  const known = useLive<Connection>(
    props.ask ? `/connections${path(connection)}?columns=user_provided_name` : null,
    60_000,
  );
  const own = known.data?.user_provided_name;
  return (
    <>
      <Link to={["connections", connection]}>{own || connection}</Link>
      {own && <small class="wide"> {connection}</small>}
    </>
  );
}

export function Consumers(props: {
  consumers: Consumer[] | undefined;
  of: "queue" | "channel";
  /** No leader has given the list, so it lacks the consumers on nodes that do not answer. */
  isPartial?: boolean;
}) {
  const ask = (props.consumers?.length ?? 0) <= NAMED;
  return (
    <Table
      caption="Consumers"
      columns={[
        props.of === "queue"
          ? {
              id: "client",
              title: "Client",
              cell: (one) => {
                const name = one.channel_details?.connection_name;
                return name ? <Client connection={name} ask={ask} /> : one.channel_details?.name;
              },
            }
          : {
              id: "takes",
              title: "Queue",
              cell: (one) =>
                one.queue && <Link to={["queues", one.queue.vhost, one.queue.name]}>{one.queue.name}</Link>,
            },
        { id: "tag", title: "Tag", cell: (one) => visible(one.consumer_tag), wide: true },
        {
          id: "holds",
          title: "Acknowledges",
          cell: (one) => (one.ack_required ? "yes" : "no: each message counts as done once it is sent"),
          wide: true,
        },
        {
          id: "prefetch",
          title: "Prefetch",
          cell: (one) => (one.prefetch_count ? count(one.prefetch_count) : "no limit"),
          number: true,
        },
        {
          id: "active",
          title: "Active",
          cell: (one) =>
            one.activity_status === "waiting_for_leader" ? (
              <State tone="warn">waits for a leader</State>
            ) : one.active === false ? (
              <State tone="idle">waits for its turn</State>
            ) : (
              <State tone="good">yes</State>
            ),
        },
      ]}
      rows={props.consumers}
      id={(one) => `${one.channel_details?.name} ${one.consumer_tag} ${one.queue?.name}`}
      empty={
        props.isPartial
          ? "No consumer is known while the queue is unavailable."
          : "Nobody takes messages here."
      }
    />
  );
}
