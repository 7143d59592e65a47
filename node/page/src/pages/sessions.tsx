/** The sessions of an AMQP 1.0 connection, and their links. */

import { count, NONE, visible } from "../format";
import { useLive } from "../live";
import type { Session, SessionLink } from "../model";
import { Link } from "../parts/basics";
import { type Column, Table } from "../parts/table";

interface LinkRow extends SessionLink {
  session: number;
  role: "sends" | "receives";
}

export const numberColumn = <T,>(id: string, title: string, of: (row: T) => number): Column<T> => ({
  id,
  title,
  cell: (row) => count(of(row)),
  by: of,
  number: true,
});

const sessionColumns: Column<Session>[] = [
  { id: "session", title: "Session", cell: (one) => one.channel_number, by: (one) => one.channel_number },
  numberColumn("links", "Links", (one) => one.incoming_links.length + one.outgoing_links.length),
  numberColumn("unsettled", "Unsettled", (one) => one.outgoing_unsettled_deliveries),
  { ...numberColumn("window", "Server's window", (one) => one.incoming_window), wide: true },
  { ...numberColumn("remote_window", "Client's window", (one) => one.remote_incoming_window), wide: true },
];

const addressOf = (one: LinkRow) => one.source_address ?? one.target_address ?? "(given by each message)";

const linkColumns = (vhost: string | undefined): Column<LinkRow>[] => [
  { id: "link", title: "Link", cell: (one) => visible(one.link_name) || NONE, by: (one) => one.link_name },
  { id: "in_session", title: "Session", cell: (one) => one.session, by: (one) => one.session, wide: true },
  { id: "role", title: "The client", cell: (one) => one.role, by: (one) => one.role },
  {
    id: "address",
    title: "Address",
    cell: (one) =>
      one.queue_name && vhost !== undefined ? (
        <Link to={["queues", vhost, one.queue_name]}>{visible(addressOf(one))}</Link>
      ) : (
        visible(addressOf(one))
      ),
    by: addressOf,
  },
  numberColumn("credit", "Credit", (one) => one.credit),
  { ...numberColumn("delivery_count", "Delivery count", (one) => one.delivery_count), wide: true },
];

const linksOf = (session: Session): LinkRow[] => [
  ...session.incoming_links.map(
    (one): LinkRow => ({ ...one, session: session.channel_number, role: "sends" }),
  ),
  ...session.outgoing_links.map(
    (one): LinkRow => ({ ...one, session: session.channel_number, role: "receives" }),
  ),
];

const MOST = 500;

export function Sessions(props: { address: string; vhost: string | undefined }) {
  const sessions = useLive<Session[]>(`${props.address}/sessions`, 2000).data;
  const links = sessions?.flatMap(linksOf);
  return (
    <>
      <h2>Sessions</h2>
      <Table
        caption="Sessions"
        columns={sessionColumns}
        rows={sessions}
        id={(one) => String(one.channel_number)}
        empty="No session is open."
        standard="session"
      />
      <h2>Links</h2>
      <Table
        caption="Links"
        columns={linkColumns(props.vhost)}
        rows={links?.slice(0, MOST)}
        id={(one) => `${one.session} ${one.handle}`}
        empty="No link is attached."
        standard="link"
      />
      {links && links.length > MOST && (
        <p class="faint">
          {count(MOST)} of {count(links.length)} links are shown.
        </p>
      )}
    </>
  );
}
