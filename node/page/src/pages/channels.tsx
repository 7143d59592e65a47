/** The list of channels, with their unacknowledged messages. */

import { path } from "../api";
import { count, NONE, rate, visible } from "../format";
import { useLive } from "../live";
import { type Channel, rateOf } from "../model";
import { useMoving } from "../moving";
import { AbsentNodes } from "../parts/absent";
import { Facts, Link, Missing, Trouble } from "../parts/basics";
import { type Column, Filter, matching, Table } from "../parts/table";
import { vhost } from "../router";
import { Consumers } from "./consumers";
import type { PageProps } from "./props";

const modeOf = (one: Channel) => (one.confirm ? "confirms" : one.transactional ? "transactions" : "plain");

export const channelColumns: Column<Channel>[] = [
  {
    id: "channel",
    title: "Channel",
    cell: (one) => <Link to={["channels", one.name]}>{one.name}</Link>,
    by: (one) => one.name,
  },
  { id: "user", title: "User", cell: (one) => visible(one.user), by: (one) => one.user, wide: true },
  {
    id: "mode",
    title: "Mode",
    cell: modeOf,
    wide: true,
  },
  {
    id: "unacked",
    title: "Unacked",
    cell: (one) => count(one.messages_unacknowledged),
    by: (one) => one.messages_unacknowledged,
    number: true,
  },
  {
    id: "unconfirmed",
    title: "Unconfirmed",
    cell: (one) => count(one.messages_unconfirmed),
    by: (one) => one.messages_unconfirmed,
    number: true,
  },
  {
    id: "prefetch",
    title: "Prefetch",
    cell: (one) => (one.prefetch_count ? count(one.prefetch_count) : "no limit"),
    by: (one) => one.prefetch_count,
    number: true,
    wide: true,
  },
  {
    id: "consumers",
    title: "Consumers",
    cell: (one) => count(one.consumer_count),
    by: (one) => one.consumer_count,
    number: true,
    wide: true,
  },
  {
    id: "publish",
    title: "Publish /s",
    cell: (one) => rate(rateOf(one.message_stats, "publish")),
    by: (one) => rateOf(one.message_stats, "publish"),
    number: true,
  },
  {
    id: "deliver",
    title: "Deliver /s",
    cell: (one) => rate(rateOf(one.message_stats, "deliver_get")),
    by: (one) => rateOf(one.message_stats, "deliver_get"),
    number: true,
  },
];

const MOST = 500;

export function Channels() {
  const scope = vhost.value ? `/vhosts${path(vhost.value)}/channels` : "/channels";
  const channels = useLive<Channel[]>(scope, 3000);
  const rows = matching(channels.data, (one) => [one.name, one.user, one.node]);
  return (
    <>
      <h1>Channels</h1>
      <p>
        <Filter label="Name or user contains" />
      </p>
      <Trouble error={channels.error} at={channels.at} />
      <AbsentNodes what="The channels" />
      <Table
        caption="Channels"
        columns={channelColumns}
        rows={rows?.slice(0, MOST)}
        id={(one) => `${one.node} ${one.name}`}
        empty={channels.data?.length ? "No channel fits." : "No channel is open."}
        standard="channel"
      />
      {rows && rows.length > MOST && (
        <p class="faint">
          {count(MOST)} of {count(rows.length)} are shown: narrow the list.
        </p>
      )}
    </>
  );
}

export function ChannelPage({ names: [name = ""] }: PageProps) {
  const live = useLive<Channel>(`/channels${path(name)}`);
  const one = live.data;
  const newest = useMoving(one?.message_stats, live.at);
  if (live.error?.status === 404) return <Missing kind="channel" names={[name]} list="channels" />;
  const connection = one?.connection_details?.name;
  return (
    <>
      <h1>Channel {name}</h1>
      <Trouble error={live.error} at={live.at} />
      {one && (
        <Facts
          of={[
            ["Connection", connection ? <Link to={["connections", connection]}>{connection}</Link> : NONE],
            ["User", one.user],
            ["Virtual host", one.vhost],
            ["Node", one.node],
            ["Mode", modeOf(one)],
            ["Unacked", count(one.messages_unacknowledged)],
            ["Unconfirmed", count(one.messages_unconfirmed)],
            ["Uncommitted", count(one.messages_uncommitted)],
            ["Prefetch", one.prefetch_count ? count(one.prefetch_count) : "no limit"],
            ["Publish", `${rate(newest("publish"))}/s`],
            ["Deliver", `${rate(newest("deliver_get"))}/s`],
            ["Acknowledge", `${rate(newest("ack"))}/s`],
          ]}
        />
      )}
      <h2>Consumers</h2>
      <Consumers consumers={one?.consumer_details} of="channel" />
    </>
  );
}
