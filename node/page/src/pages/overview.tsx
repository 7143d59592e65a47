/** The overview page: a health verdict, the message rates and the nodes. */

import { path } from "../api";
import { count, rate, readyCount, visible } from "../format";
import { type Live, useLive } from "../live";
import { missingTag } from "../menu";
import { isActive, type Migration, migrationFindings } from "../migration";
import {
  countOf,
  type Gaps,
  type HeldQueue,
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
import { MessageCharts } from "../parts/message_charts";
import { RangeChoice, samplesQuery } from "../parts/range";
import { Table } from "../parts/table";
import { type Problem, problemFindings } from "../problems";
import { vhost } from "../router";
import { may } from "../session";
import { type Backup, backupText, type Standby, siteFindings, standbyText } from "../sites";
import { type Finding, heldFinding, type Tolerance, verdict } from "../verdict";
import { nodeColumns } from "./node_columns";

const SHOWN =
  "columns=name,vhost,type,state,stuck,parked,limited_by,consumers,messages,messages_ready,messages_unacknowledged,messages_details.rate,message_stats.ack_details.rate";

/** The fastest-growing queues, and those whose state sorts first: crashed, down, minority. */
function useWorst(): { growing: Queue[] | undefined; away: Queue[] | undefined } {
  const scope = vhost.value ? path(vhost.value) : "";
  const list = (sort: string) => `/queues${scope}?page=1&page_size=20&${sort}&${SHOWN}`;
  const growing = useLive<Page<Queue>>(list("sort=messages_details.rate&sort_reverse=true"), 3000);
  const away = useLive<Page<Queue>>(list("sort=state"), 3000);
  return { growing: growing.data?.items, away: away.data?.items };
}

const MOST = 8;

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

/** A line keeps its element while its figures change. Two names may differ only in their digits. */
const keyOf = (one: Finding, at: number) => `${at} ${one.to.join("/")}`;

function Findings({ found }: { found: Finding[] }) {
  return (
    <ul aria-live="polite">
      {found.map((one, at) => (
        <li key={keyOf(one, at)} class={one.outage ? "outage" : undefined}>
          {one.text} {!missingTag(one.to) && <Link to={one.to}>{one.action}</Link>}
        </li>
      ))}
    </ul>
  );
}

function Verdict(props: {
  nodes: Node[] | undefined;
  queues: Queue[] | undefined;
  gaps: Gaps | undefined;
  held: HeldQueue[] | undefined;
  sites: Sites;
  /** Messages a second that reach no queue and are not returned to their publishers. */
  dropped: number;
}) {
  const { nodes, queues, sites } = props;
  const troubled = nodes && (props.gaps?.recovering || nodes.some((node) => !node.running));
  const tolerance = useLive<Tolerance>(troubled ? "/fault-tolerance" : null);
  const problems = useLive<Problem[]>(`/problems${vhost.value ? path(vhost.value) : ""}`, 3000);
  if ((!nodes && may("monitoring")) || !queues) return <p class="verdict faint">Looking …</p>;
  const found = [
    ...(props.held ?? []).filter((one) => !vhost.value || one.vhost === vhost.value).map(heldFinding),
    ...verdict(
      nodes ?? [],
      queues,
      tolerance.data,
      props.gaps?.unavailable_queues,
      props.gaps?.recovering,
      problemFindings(problems.data ?? []),
    ),
    ...siteFindings(sites.backup, sites.standby),
    ...migrationFindings(sites.migration),
  ].sort((a, b) => Number(b.outage ?? false) - Number(a.outage ?? false));
  const outage = found[0]?.outage;
  // Users who may not see the nodes hear of absent ones from the totals.
  for (const name of nodes ? [] : (props.gaps?.absent_nodes ?? []))
    found.push({ text: `${name} does not answer`, to: ["queues"], action: "open queues" });
  if (props.dropped > 0)
    found.push({
      text: `${rate(props.dropped)} messages/s reach no queue and are dropped`,
      to: ["exchanges"],
      action: "open exchanges",
    });
  // A node of an earlier release behind the same load balancer does not have the route.
  if (found.length === 0 && (problems.error ? problems.error.status !== 404 : !problems.data))
    return (
      <p class="verdict faint">
        {problems.error ? `The cluster's health is unknown. ${problems.error.message}` : "Looking …"}
      </p>
    );
  if (found.length === 0 && sites.standby?.role === "standby")
    return <p class="verdict good">● This cluster is a standby. It refuses clients until it is promoted.</p>;
  if (found.length === 0)
    return <p class="verdict good">● All is well: every node answers, no alarm, no queue is stuck.</p>;
  return (
    <section class={`verdict ${outage ? "bad" : "warn"}`} aria-label="What needs you">
      <h2>
        {outage ? "✖ Outage:" : "▲"} {found.length} {found.length === 1 ? "thing needs" : "things need"} you
      </h2>
      <Findings found={found.slice(0, MOST)} />
      {found.length > MOST && (
        <Fold title={`and ${count(found.length - MOST)} more`}>
          <Findings found={found.slice(MOST)} />
        </Fold>
      )}
    </section>
  );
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
        const shown = count(props.totals.object_totals[name]);
        return [title, name === "consumers" ? shown : <Link to={[name]}>{shown}</Link>];
      })}
    />
  );
}

function Growing(props: { queues: Queue[] | undefined }) {
  const rows = (props.queues ?? []).filter((one) => (one.messages_details?.rate ?? 0) > 0).slice(0, 5);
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
          { id: "queued", title: "Ready", cell: (one) => readyCount(one), number: true },
          { id: "growth", title: "More /s", cell: (one) => rate(one.messages_details?.rate), number: true },
          { id: "takers", title: "Consumers", cell: (one) => count(one.consumers), number: true },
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
  const { growing, away } = useWorst();
  const sites = useSites();
  const all = useLive<Totals & Vhost>(
    `${vhost.value ? `/vhosts${path(vhost.value)}` : "/overview"}?${samplesQuery()}`,
    1000,
  );
  const newest = useMoving(all.data?.message_stats, all.at, `${vhost.value} ${all.data?.absent_nodes}`);
  const whole = useLive<Totals>(vhost.value ? "/overview?columns=held_queues" : null, 3000);
  return (
    <>
      <h1>
        Overview {vhost.value && <small>of {visible(vhost.value)}</small>} <RangeChoice />
      </h1>
      <Verdict
        nodes={nodes.data}
        queues={growing && away && [...away, ...growing]}
        gaps={all.data}
        held={(vhost.value ? whole : all).data?.held_queues}
        sites={sites}
        dropped={newest("drop_unroutable") ?? 0}
      />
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
