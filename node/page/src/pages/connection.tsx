/** One connection, with its channels, its sessions and links, or its stream publishers and consumers. */

import { confirm } from "../action";
import { path } from "../api";
import { counted } from "../counts";
import { bytes, NONE, time, value, visible } from "../format";
import { useLive } from "../live";
import type { Channel, Connection } from "../model";
import { Facts, Link, Missing, State, Trouble } from "../parts/basics";
import { Table } from "../parts/table";
import { go } from "../router";
import { may } from "../session";
import { shell } from "../shell";
import { channelColumns } from "./channels";
import { closeConnections, connectionTone, mayClose } from "./connections";
import type { PageProps } from "./props";
import { Sessions } from "./sessions";
import { StreamClients } from "./stream_clients";

export function ConnectionPage({ names: [name = ""] }: PageProps) {
  const address = `/connections${path(name)}`;
  const live = useLive<Connection>(address);
  const channels = useLive<Channel[]>(`${address}/channels`, 2000);
  const one = live.data;
  if (live.error?.status === 404) return <Missing kind="connection" names={[name]} list="connections" />;
  const user = one?.user ?? "";
  return (
    <>
      <h1>
        Connection {visible(one?.user_provided_name || name)}{" "}
        {one?.user_provided_name && <small>{name}</small>}
      </h1>
      <p class="buttons">
        {one && mayClose(one) && (
          <button
            type="button"
            class="danger"
            onClick={() =>
              closeConnections([one], live.again).then((isGone) => isGone && go(["connections"]))
            }
          >
            Close connection
          </button>
        )}
        {may("administrator") && (
          <button
            type="button"
            class="danger"
            disabled={!user}
            onClick={() =>
              confirm({
                what: (counts) => `Close ${counted(counts.connections, "connections")} of ${visible(user)}`,
                about: "These are the user's connections in all virtual hosts.",
                name: user,
                command: shell(["rabbitmqctl", "close_all_user_connections"], user, "by the operator"),
                steps: [{ method: "DELETE", path: `/connections/username${path(user)}` }],
              }).then((isGone) => isGone && go(["connections"]))
            }
          >
            Close all of {user || "this user"}
          </button>
        )}
      </p>
      <Trouble error={live.error} at={live.at} />
      {one && (
        <Facts
          of={[
            [
              "State",
              <State key="state" tone={connectionTone(one.state)}>
                {one.state ?? "unknown"}
              </State>,
            ],
            ["Blocked by", one.blocked_by || "nothing"],
            ["Why its publishes wait", one.wait_text ? visible(one.wait_text) : "they do not"],
            ["Memory", bytes(one.memory)],
            ["User", one.user],
            ["Virtual host", one.vhost],
            ["Node", one.node ? <Link to={["nodes", one.node]}>{one.node}</Link> : NONE],
            ["Since", one.connected_at ? time(one.connected_at) : NONE],
            ["Protocol", `${one.protocol ?? NONE}${one.ssl ? " over TLS" : ""}`],
            ["Heartbeat", one.timeout ? `${one.timeout} s` : "none"],
            ["From client", `${bytes(one.recv_oct)} (${bytes(one.recv_oct_details?.rate)}/s)`],
            ["To client", `${bytes(one.send_oct)} (${bytes(one.send_oct_details?.rate)}/s)`],
          ]}
        />
      )}
      {one?.protocol?.endsWith("AMQP 1-0") && <Sessions address={address} vhost={one.vhost} />}
      {one?.protocol === "stream" ? (
        <StreamClients vhost={one.vhost ?? ""} name={name} />
      ) : (
        <>
          <h2>Channels</h2>
          <Table
            caption="Channels"
            columns={channelColumns}
            rows={channels.data}
            id={(channel) => channel.name}
            empty="No channel is open."
            standard="channel"
          />
        </>
      )}
      <h2>What the client says of itself</h2>
      <Facts
        of={Object.entries({
          ...(one?.container_id ? { container_id: one.container_id } : {}),
          ...one?.client_properties,
        }).map(([key, said]) => [key, value(said)])}
      />
    </>
  );
}
