/** The overview page: a health verdict, the message rates and the nodes. */

import { path } from "../api";
import { count, figure, rate, visible } from "../format";
import { type Live, useLive } from "../live";
import { isActive, type Migration } from "../migration";
import {
  countOf,
  type Node,
  type Page,
  type Queue,
  rateOf,
  type Stats,
  type Overview as Totals,
  type Vhost,
} from "../model";
import { useMoving } from "../moving";
import { Facts, Fold, Link, Trouble } from "../parts/basics";
import { FullVerdict } from "../parts/health";
import { MessageCharts } from "../parts/message_charts";
import { RangeChoice, samplesQuery } from "../parts/range";
import { Table } from "../parts/table";
import { vhost } from "../router";
import { may } from "../session";
import { type Backup, backupText, type Standby, standbyText } from "../sites";
import { nodeColumns } from "./node_columns";

const SHOWN = "columns=name,vhost,consumers,counts,messages_ready,messages_details.rate";

/** The fastest-growing queues. */
function useGrowing(): Queue[] | undefined {
  const scope = vhost.value ? path(vhost.value) : "";
  const order = "sort=messages_details.rate&sort_reverse=true";
  return useLive<Page<Queue>>(`/queues${scope}?page=1&page_size=5&${order}&${SHOWN}`, 3000).data?.items;
}

interface Sites {
  backup: Backup | undefined;
  standby: Standby | undefined;
  migration: Migration | undefined;
}

function useSites(): Sites {
  const backup = useLive<Backup>(may("monitoring") ? "/backup" : null, 5000);
  const standby = useLive<Standby>(may("monitoring") ? "/standby" : null, 2000);
  const migration = useLive<Migration>(may("monitoring") ? "/migration" : null, 3000);
  return { backup: backup.data, standby: standby.data, migration: migration.data };
}

/** Queued messages and message rates: of everything, or of one virtual host. */
function Movement(props: { all: Live<Totals & Vhost> }) {
  const { all } = props;
  const name = vhost.value;
  const absent = all.data?.absent_nodes?.join(", ") ?? "";
  const unavailable = all.data?.unavailable_queues;
  const stats = all.data?.message_stats;
  const queued = name ? (all.data as Stats | undefined) : all.data?.queue_totals;
  const newest = useMoving(stats, all.at, `${name} ${absent}`);
  const lost = (newest("drop_unroutable") ?? 0) + (newest("return_unroutable") ?? 0);
  return (
    <>
      <Trouble error={all.error} at={all.at} />
      <MessageCharts
        queued={queued}
        counts={all.data?.counts}
        stats={stats}
        at={all.at}
        source={`${name} ${absent}`}
        also={{ title: "confirm", colour: 4, name: "confirm" }}
      />
      {unavailable && (
        <p class="faint">
          The number of queued messages is {all.data?.counts ?? "unknown"} while {count(unavailable)}{" "}
          {unavailable === 1 ? "queue is" : "queues are"} unavailable.
        </p>
      )}
      {absent && <p class="faint">Rates, connections, channels and consumers do not include {absent}.</p>}
      {lost > 0 && <p class="warn">▲ {rate(lost)} messages/s reach no queue.</p>}
      {all.data?.object_totals && <Objects totals={all.data} />}
    </>
  );
}

const OBJECTS = [
  ["Connections", "connections"],
  ["Channels", "channels"],
  ["Exchanges", "exchanges"],
  ["Queues", "queues"],
  ["Consumers", "consumers"],
] as const;

function Objects(props: { totals: Totals }) {
  return (
    <Facts
      of={OBJECTS.map(([title, name]) => {
        const total = props.totals.object_totals[name];
        if (name === "consumers") return [title, figure(props.totals, total)];
        return [
          title,
          <Link key={name} to={[name]}>
            {count(total)}
          </Link>,
        ];
      })}
    />
  );
}

function Growing(props: { queues: Queue[] | undefined }) {
  const rows = (props.queues ?? []).filter((one) => (one.messages_details?.rate ?? 0) > 0);
  if (rows.length === 0) return null;
  return (
    <>
      <h2>Growing most</h2>
      <Table
        caption="Queues that grow most"
        columns={[
          {
            id: "queue",
            title: "Queue",
            cell: (one) => <Link to={["queues", one.vhost, one.name]}>{one.name}</Link>,
          },
          { id: "vhost", title: "Virtual host", cell: (one) => visible(one.vhost), wide: true },
          { id: "queued", title: "Ready", cell: (one) => figure(one, one.messages_ready), number: true },
          { id: "growth", title: "More /s", cell: (one) => rate(one.messages_details?.rate), number: true },
          { id: "takers", title: "Consumers", cell: (one) => figure(one, one.consumers), number: true },
        ]}
        rows={rows}
        id={(one) => `${one.vhost} ${one.name}`}
        empty=""
      />
    </>
  );
}

const CHURN = [
  "connection_created",
  "connection_closed",
  "channel_created",
  "channel_closed",
  "queue_declared",
  "queue_created",
  "queue_deleted",
];

/** Asked for only while it is open. */
function PortsAndChurn() {
  const all = useLive<Totals>("/overview?columns=listeners,churn_rates", 5000).data;
  return (
    <>
      <Table
        caption="Ports"
        columns={[
          { id: "protocol", title: "Protocol", cell: (one) => one.protocol },
          { id: "node", title: "Node", cell: (one) => one.node },
          { id: "address", title: "Address", cell: (one) => `${one.ip_address}:${one.port}` },
        ]}
        rows={all?.listeners}
        id={(one) => `${one.node} ${one.protocol} ${one.port} ${one.ip_address}`}
        empty="No port is known."
      />
      <Facts
        of={CHURN.map((name) => [
          name.replace("_", "s "),
          `${count(countOf(all?.churn_rates, name))} (${rate(rateOf(all?.churn_rates, name))}/s)`,
        ])}
      />
    </>
  );
}

export function Overview() {
  const nodes = useLive<Node[]>(may("monitoring") ? "/nodes" : null, 1000);
  const growing = useGrowing();
  const sites = useSites();
  const all = useLive<Totals & Vhost>(
    `${vhost.value ? `/vhosts${path(vhost.value)}` : "/overview"}?${samplesQuery()}`,
    1000,
  );
  return (
    <>
      <h1>
        Overview {vhost.value && <small>of {visible(vhost.value)}</small>} <RangeChoice />
      </h1>
      <FullVerdict />
      {sites.backup?.last === null && sites.standby?.role === "primary" && (
        <p class="faint">
          This cluster has never been backed up. <code>rabbitmqctl backup create FILE</code> saves its
          definitions and messages.
        </p>
      )}
      {isActive(sites.migration) && (
        <p>
          A migration from {sites.migration?.source} is {sites.migration?.phase}, with{" "}
          {count(sites.migration?.left)} messages left. <Link to={["migration"]}>open migration</Link>
        </p>
      )}
      <Movement all={all} />
      <Growing queues={growing} />
      {may("monitoring") && (
        <>
          <h2>Nodes</h2>
          <Table
            caption="Nodes"
            columns={nodeColumns(nodes.data)}
            rows={nodes.data}
            id={(node) => node.name}
            empty="No node is known."
            standard="name"
          />
          <h2>Backup and standby</h2>
          <Facts
            of={[
              ["Last backup", sites.backup && backupText(sites.backup)],
              ["Standby", sites.standby && standbyText(sites.standby)],
            ]}
          />
        </>
      )}
      <Fold title="Ports and churn">
        <PortsAndChurn />
      </Fold>
    </>
  );
}
