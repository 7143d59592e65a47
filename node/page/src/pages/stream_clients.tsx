/** The publishers and consumers of a connection that speaks the stream protocol. */

import { path } from "../api";
import { count, NONE, visible } from "../format";
import { useLive } from "../live";
import type { StreamConsumer, StreamPublisher } from "../model";
import { Link } from "../parts/basics";
import { type Column, Table } from "../parts/table";
import { numberColumn } from "./sessions";

const streamColumn = <T extends StreamPublisher | StreamConsumer>(): Column<T> => ({
  id: "stream",
  title: "Stream",
  cell: (one) => <Link to={["queues", one.queue.vhost, one.queue.name]}>{visible(one.queue.name)}</Link>,
  by: (one) => one.queue.name,
});

const publisherColumns: Column<StreamPublisher>[] = [
  { id: "publisher", title: "Id", cell: (one) => one.publisher_id, by: (one) => one.publisher_id },
  streamColumn(),
  {
    id: "reference",
    title: "Reference",
    cell: (one) => (one.reference ? visible(one.reference) : NONE),
    wide: true,
  },
  numberColumn("published", "Published", (one) => one.published),
  numberColumn("confirmed", "Confirmed", (one) => one.confirmed),
  numberColumn("errored", "Refused", (one) => one.errored),
];

const consumerColumns: Column<StreamConsumer>[] = [
  { id: "subscription", title: "Id", cell: (one) => one.subscription_id, by: (one) => one.subscription_id },
  streamColumn(),
  { id: "active", title: "State", cell: (one) => (one.active ? "active" : "waiting"), wide: true },
  numberColumn("consumed", "Consumed", (one) => one.consumed),
  numberColumn("offset", "Offset", (one) => one.offset),
  numberColumn("lag", "Lag", (one) => one.offset_lag),
  { id: "credits", title: "Credit", cell: (one) => count(one.credits), number: true, wide: true },
];

export function StreamClients(props: { vhost: string; name: string }) {
  const address = `/stream/connections${path(props.vhost, props.name)}`;
  const publishers = useLive<StreamPublisher[]>(`${address}/publishers`, 2000);
  const consumers = useLive<StreamConsumer[]>(`${address}/consumers`, 2000);
  if (publishers.error?.status === 404) return null;
  return (
    <>
      <h2>Publishers</h2>
      <Table
        caption="Publishers"
        columns={publisherColumns}
        rows={publishers.data}
        id={(one) => String(one.publisher_id)}
        empty="No publisher is declared."
        standard="publisher"
      />
      <h2>Consumers</h2>
      <Table
        caption="Consumers"
        columns={consumerColumns}
        rows={consumers.data}
        id={(one) => String(one.subscription_id)}
        empty="No consumer is subscribed."
        standard="subscription"
      />
    </>
  );
}
