/** The cluster's nodes: their state, connectivity, resource use and maintenance actions. */

import { useState } from "preact/hooks";
import { confirm } from "../action";
import { path, post } from "../api";
import { reach, troubles, unreached } from "../cluster";
import { bytes, duration, time, visible } from "../format";
import { useLive } from "../live";
import type { Explanation, Node } from "../model";
import { Command, Facts, Fold, Gauge, Link, Trouble } from "../parts/basics";
import { Log } from "../parts/log";
import { ClusterMap, ms } from "../parts/map";
import { Table } from "../parts/table";
import { may } from "../session";
import { shell } from "../shell";
import type { Tolerance } from "../verdict";
import { NodeState, nodeColumns } from "./node_columns";
import { NodeMemory } from "./node_memory";
import type { PageProps } from "./props";

/** Shows every node's view, because the two sides of a partition each see the other as down. */
function Matrix(props: { nodes: Node[] }) {
  const { nodes } = props;
  return (
    <Table
      caption="Who reaches whom"
      columns={[
        { id: "from", title: "Who reaches whom", cell: (node) => visible(node.name) },
        ...nodes.map((to) => ({
          id: to.name,
          title: to.name,
          cell: (from: Node) => {
            if (from === to) return "·";
            const { up, link } = reach(from, to);
            if (up === undefined) return <span class="faint">not heard</span>;
            if (!up)
              return (
                <span class="bad">✖ no{link?.silent_ms ? `, for ${duration(link.silent_ms)}` : ""}</span>
              );
            return <span class="good">● {link?.rtt_ms === undefined ? "yes" : ms(link.rtt_ms)}</span>;
          },
        })),
      ]}
      rows={nodes}
      id={(node) => node.name}
      empty=""
    />
  );
}

const REBALANCE = shell(["rabbitmq-queues", "rebalance", "all"]);

function Rebalance() {
  const [said, setSaid] = useState("");
  return (
    <>
      <button
        type="button"
        title={REBALANCE}
        onClick={() =>
          post("/rebalance/queues").then(
            () => setSaid("The nodes share the leads anew."),
            (error: Error) => setSaid(error.message),
          )
        }
      >
        Rebalance leaders
      </button>
      <output aria-live="polite">{said}</output>
    </>
  );
}

export function Nodes() {
  const live = useLive<Node[]>("/nodes", 1000);
  const tolerance = useLive<Tolerance>("/fault-tolerance", 2000).data;
  const nodes = live.data;
  const discs = nodes?.filter((node) => node.type !== "ram" && node.type !== "witness").length ?? 0;
  return (
    <>
      <h1>Nodes</h1>
      <Trouble error={live.error} at={live.at} />
      {nodes && (
        <>
          {troubles(nodes, !tolerance?.last_resort).map((one) => (
            <section key={one.text} class="verdict warn">
              <p>
                ▲ {one.text} {one.command && <Command>{one.command}</Command>}
              </p>
            </section>
          ))}
          {nodes.length > 1 && tolerance && <p>Fault tolerance: {tolerance.summary ?? tolerance.text}.</p>}
          {tolerance?.recovery && <p>Recovery: {tolerance.recovery.text}.</p>}
          {tolerance?.zone_text && <p>Zone tolerance: {tolerance.zone_text}.</p>}
          <div class="sides">
            <ClusterMap nodes={nodes} tolerance={tolerance} />
            {nodes.length > 1 && <Matrix nodes={nodes} />}
          </div>
        </>
      )}
      <Table
        caption="Nodes"
        columns={nodeColumns(nodes)}
        rows={nodes}
        id={(node) => node.name}
        empty="No node is known."
        standard="name"
      />
      {discs > 1 && (
        <p>
          <Link to={["balancing"]}>Balancing</Link> shows the planned moves of copies and leaders.
        </p>
      )}
      {discs > 1 && may("administrator") && (
        <p class="buttons">
          <Rebalance />
        </p>
      )}
    </>
  );
}

/** Previews the effect of stopping this node. */
function Stop(props: { name: string }) {
  const stop = useLive<Explanation>(`/explain/stop${path(props.name)}`, 5000);
  return (
    <>
      <h2>If you stop it</h2>
      {stop.data ? (
        <section class={`verdict ${stop.data.ok ? "good" : "warn"}`}>
          <p>
            {stop.data.ok ? "●" : "▲"} {stop.data.text.split("\n")[0]}
          </p>
          <ul>
            {stop.data.reasons.map((reason) => (
              <li key={reason}>{reason}</li>
            ))}
          </ul>
        </section>
      ) : (
        <Trouble error={stop.error} />
      )}
    </>
  );
}

/** Drains the node's leaderships and clients before a stop, and returns the node to service. */
function Maintenance(props: { node: Node; done: () => void }) {
  const { name, being_drained: drained } = props.node;
  const word = drained ? "revive" : "drain";
  return (
    <p>
      <button
        type="button"
        onClick={() =>
          confirm({
            what: drained ? `Take ${name} back into service` : `Put ${name} into maintenance`,
            ...(drained ? {} : { about: "Its clients are sent away, and other nodes lead its queues." }),
            command: shell(["rabbitmq-upgrade", "-n", name, word]),
            steps: [{ method: "PUT", path: `/nodes${path(name)}/${word}`, isPlain: true }],
            changed: props.done,
          })
        }
      >
        {drained ? "Back into service…" : "Maintenance…"}
      </button>
    </p>
  );
}

export function NodePage({ names: [name = ""] }: PageProps) {
  const address = `/nodes${path(name)}`;
  const node = useLive<Node>(address, 1000);
  const nodes = useLive<Node[]>("/nodes?columns=name", 5000).data;
  const one = node.data;
  const gauge = (label: string, used?: number, of?: number, more = {}) => (
    <Gauge key={label} label={label} used={used} of={of} {...more} />
  );
  return (
    <>
      <h1>Node {name}</h1>
      <Trouble error={node.error} at={node.at} />
      {one && (
        <Facts
          of={[
            ["State", <NodeState key="state" node={one} />],
            ["Type", one.type === "ram" ? "RAM" : one.type],
            [
              "Up",
              one.uptime ? `${duration(one.uptime)}, since ${time(Date.now() - one.uptime)}` : undefined,
            ],
            ["Memory", gauge("Memory", one.mem_used, one.mem_limit, { alarm: one.mem_alarm })],
            ["Disc free", `${bytes(one.disk_free)} (alarm below ${bytes(one.disk_free_limit)})`],
            ["File descriptors", gauge("File descriptors", one.fd_used, one.fd_total, { plain: true })],
            ["Sockets", gauge("Sockets", one.sockets_used, one.sockets_total, { plain: true })],
            ["Does not reach", nodes && unreached(one, nodes)],
            ["Version", one.applications?.find((app) => app.name === "warren")?.version],
          ]}
        />
      )}
      {one?.running && <Stop name={name} />}
      {one?.running && may("administrator") && <Maintenance node={one} done={node.again} />}
      <NodeMemory address={address} />
      {one?.running && (
        <Fold title="Log">
          <Log node={name} />
        </Fold>
      )}
    </>
  );
}
