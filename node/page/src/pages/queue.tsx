/** One queue: why it is slow, its figures, replicas, consumers and effective settings. */

import { useState } from "preact/hooks";
import { confirm } from "../action";
import { path, post } from "../api";
import { readArguments } from "../arguments";
import { bytes, count, duration, figure, visible } from "../format";
import { granted, grantedWithin, mayMove, ownRights } from "../granted";
import { useLive } from "../live";
import type { Binding, Exchange, Explanation, Node, Queue, Stats } from "../model";
import { Facts, Field, Fold, Form, Link, Missing, queueTone, State, Trouble } from "../parts/basics";
import { MessageCharts } from "../parts/message_charts";
import { PublishForm } from "../parts/publish";
import { RangeChoice, samplesQuery } from "../parts/range";
import { purge, removeQueues, togglePause } from "../queue_actions";
import { go, href } from "../router";
import { may } from "../session";
import { shell } from "../shell";
import { isAway } from "../verdict";
import { Bindings } from "./bindings";
import { Consumers } from "./consumers";
import { MessageGroups } from "./message_groups";
import { MoveForm } from "./move";
import type { PageProps } from "./props";
import { QueueAccount } from "./queue_account";
import { AlterForm, FormerArgumentList } from "./queue_alteration";
import { QueueSettings } from "./queue_settings";
import { StreamOffsets } from "./stream_offsets";

function Why(props: { address: string; away: boolean }) {
  const why = useLive<Explanation>(`/explain/queue${props.address}`, 2000).data;
  if (!why) return null;
  const refused = why.refused_declaration;
  return (
    <section class={`verdict ${props.away ? "bad" : why.ok ? "good" : "warn"}`} aria-label="Why is it slow?">
      <h2>{props.away ? "✖ It serves nobody" : why.ok ? "● Nothing holds it up" : "▲ Why is it slow?"}</h2>
      {why.reasons.length > 0 && (
        <ol aria-live="polite">
          {why.reasons.map((reason) => (
            <li key={reason.replace(/\d+/g, "")}>{reason}</li>
          ))}
        </ol>
      )}
      {(why.ruled_out?.length ?? 0) > 0 && <p class="faint">Not the reason: {why.ruled_out?.join("; ")}.</p>}
      {refused && (
        <p class="warn">
          ▲ A declaration was refused {duration(refused.age_ms)} ago: {visible(refused.error)}
          <br />
          {visible(refused.advice)}
        </p>
      )}
    </section>
  );
}

interface Place {
  node: string;
  tone: "good" | "warn" | "bad";
  text: string;
}

/** Each replica with its role in the queue. */
export function places(queue: Queue): Place[] {
  const leader = queue.leader ?? queue.node;
  return (queue.members ?? (queue.node ? [queue.node] : [])).map((node): Place => {
    const copy = queue.copies?.find((one) => one.node === node);
    if (!(queue.online?.includes(node) ?? queue.state !== "down"))
      return { node, tone: "bad", text: "does not answer" };
    if (node === leader) return { node, tone: "good", text: "leads" };
    // Only a leader knows how far a copy is behind.
    if (queue.counts) return { node, tone: "warn", text: "has a copy" };
    if (!copy?.lag_entries) return { node, tone: "good", text: "has a copy, in step" };
    const behind = copy.lag_ms === undefined ? "" : ` (${duration(copy.lag_ms)})`;
    return { node, tone: "warn", text: `has a copy, ${count(copy.lag_entries)} entries behind${behind}` };
  });
}

function Copies(props: { queue: Queue; done: () => void }) {
  const { queue } = props;
  return (
    <>
      <ul class="plain">
        {places(queue).map(({ node, tone, text }) => (
          <li key={node}>
            <State tone={tone}>
              <Link to={["nodes", node]}>{node}</Link> {text}
            </State>
          </li>
        ))}
      </ul>
      {queue.confirm_discs === 1 && (queue.members?.length ?? 0) > 1 && (
        <p class="warn">▲ Only one copy runs and is up to date: a confirm stands on one disc.</p>
      )}
      {may("administrator") && queue.type === "quorum" && (
        <Fold title="Change copies">
          <ChangeCopies {...props} />
        </Fold>
      )}
    </>
  );
}

function ChangeCopies(props: { queue: Queue; done: () => void }) {
  const { queue, done } = props;
  const members = queue.members ?? [];
  const nodes = useLive<Node[]>("/nodes?columns=name,type", 30_000).data ?? [];
  const free = nodes.filter((node) => node.type !== "ram" && !members.includes(node.name));
  const address = `/queues/quorum${path(queue.vhost, queue.name)}/replicas`;
  const locked = ownRights().replicas_locked;
  // The message is kept here, because the form disappears once every node has a replica.
  const [added, setAdded] = useState("");
  return (
    <>
      <output aria-live="polite">{added}</output>
      {locked ? (
        <p class="faint">The settings of this node forbid adding and removing copies here.</p>
      ) : free.length > 0 ? (
        <Form
          action="Add a copy"
          send={async ({ node = "" }) => {
            await post(`${address}/add`, { node });
            setAdded(`${node} gets a copy.`);
            done();
            return "";
          }}
        >
          <Field label="On" name="node" options={free.map((node) => node.name)} />
        </Form>
      ) : (
        <p class="faint">Every node with a disc has a copy.</p>
      )}
      {members.length > 1 && (
        <Form
          action="Let it lead"
          send={async ({ node = "" }) => {
            await post(`/queues${path(queue.vhost, queue.name)}/leader`, { node });
            done();
            return `${node} leads.`;
          }}
        >
          <Field label="Copy on" name="node" options={members.filter((node) => node !== queue.leader)} />
        </Form>
      )}
      {members.length > 1 && !locked && (
        <Form
          action="Remove a copy…"
          send={async ({ node = "" }) => {
            void confirm({
              what: `Remove the copy of ${visible(queue.name)} on ${node}`,
              vhost: queue.vhost,
              command: shell(["rabbitmq-queues", "delete_member", "--vhost", queue.vhost], queue.name, node),
              steps: [{ method: "DELETE", path: `${address}/delete`, body: { node } }],
              changed: done,
            });
            return undefined;
          }}
        >
          <Field label="From" name="node" options={members} />
        </Form>
      )}
    </>
  );
}

function BindForm(props: { vhost: string; queue: string; done: () => void }) {
  const exchanges = useLive<Exchange[]>(`/exchanges${path(props.vhost)}?columns=name`, 30_000).data ?? [];
  return (
    <Form
      action="Bind"
      send={async (answers) => {
        await post(`/bindings${path(props.vhost, "e", answers.source ?? "", "q", props.queue)}`, {
          routing_key: answers.key ?? "",
          arguments: readArguments(answers.arguments ?? ""),
        });
        props.done();
        return "Bound.";
      }}
    >
      <Field
        label="Exchange"
        name="source"
        required
        proposed={exchanges.flatMap((one) => (one.name ? [one.name] : []))}
      />
      <Field label="Routing key" name="key" />
      <Field label="Arguments" name="arguments" rows={2} hint="One name=value a line" />
    </Form>
  );
}

function Charts(props: { queue: Queue; at: number }) {
  const { queue } = props;
  return (
    <MessageCharts
      queued={queue as unknown as Stats}
      counts={queue.counts}
      stats={queue.message_stats}
      at={props.at}
      source={queue.node ?? ""}
      also={{ title: "redeliver", colour: 7, name: "redeliver" }}
      queue={[queue.vhost, queue.name]}
    />
  );
}

type Tool = "publish" | "move" | "alter";

export function QueuePage({ names: [vhost = "", name = ""] }: PageProps) {
  const address = path(vhost, name);
  const live = useLive<Queue>(`/queues${address}?allow_unknown_counts=true&${samplesQuery()}`, 1000);
  const bindings = useLive<Binding[]>(`/queues${address}/bindings`, 5000);
  const [tool, setTool] = useState<Tool | null>(null);
  const queue = live.data;
  if (live.error?.status === 404) return <Missing kind="queue" names={[vhost, name]} list="queues" />;
  const reads = granted("read", "queue", vhost, name);
  const configures = granted("configure", "queue", vhost, name);
  const use = (one: Tool) => () => setTool(tool === one ? null : one);
  const altered = () => {
    setTool(null);
    live.again();
  };
  return (
    <>
      <h1>
        Queue {visible(name)} <small>in {visible(vhost)}</small> <RangeChoice most={3600} />
      </h1>
      <Trouble error={live.error} at={live.at} />
      {queue && (
        <>
          <p class="buttons">
            <State tone={queueTone(queue.state)}>{queue.state ?? "unknown"}</State>
            {reads && (
              <a class="button" href={href(["queues", vhost, name, "messages"])}>
                Messages
              </a>
            )}
            {granted("write", "exchange", vhost, "amq.default") && (
              <button type="button" aria-expanded={tool === "publish"} onClick={use("publish")}>
                Publish…
              </button>
            )}
            {configures && (
              <button type="button" onClick={() => togglePause(queue, live.again)}>
                {queue.state === "paused" ? "Resume…" : "Pause…"}
              </button>
            )}
            {queue.type !== "stream" && (
              <>
                {configures && !name.startsWith("amq.") && (
                  <button type="button" aria-expanded={tool === "alter"} onClick={use("alter")}>
                    Alter…
                  </button>
                )}
                {mayMove([queue]) && (
                  <button type="button" aria-expanded={tool === "move"} onClick={use("move")}>
                    Move…
                  </button>
                )}
                {reads && (
                  <button type="button" disabled={queue.protected} onClick={() => purge([queue], live.again)}>
                    Purge…
                  </button>
                )}
              </>
            )}
            {configures && (
              <button
                type="button"
                class="danger"
                disabled={queue.protected}
                onClick={() => removeQueues([queue], live.again).then((isGone) => isGone && go(["queues"]))}
              >
                Delete…
              </button>
            )}
          </p>
          {queue.protected && <p class="faint">A policy protects this queue from deletion and purging.</p>}
          {tool === "publish" && (
            <PublishForm vhost={vhost} exchange="amq.default" routingKey={name} done={live.again} />
          )}
          {tool === "move" && <MoveForm from={[queue]} done={live.again} />}
          {tool === "alter" && <AlterForm key={path(queue.vhost, queue.name)} queue={queue} done={altered} />}
          {queue.held && <p class="warn">▲ Publishers are held back: {visible(queue.held)}</p>}
          {queue.counted_on && (
            <p class="warn">▲ The counts are estimated from the copy on {queue.counted_on}.</p>
          )}
          {queue.counts === "unknown" && (
            <p class="warn">▲ The number of messages is unknown, because no leader answers.</p>
          )}
          <Why address={address} away={isAway(queue)} />
          <Charts queue={queue} at={live.at} />
          <Facts
            of={[
              ["Type", queue.type],
              ["Ready", figure(queue, queue.messages_ready)],
              ["Unacked", count(queue.messages_unacknowledged)],
              ["Size", figure(queue, queue.message_bytes, bytes)],
              ["Stored", figure(queue, queue.stored_bytes, bytes)],
              ["Kept by unacked", bytes(queue.message_bytes_unacknowledged)],
              ["Oldest", duration(queue.oldest_message_age_ms)],
              ["Memory", bytes(queue.memory)],
              ["Durable", queue.durable ? "yes" : "no"],
              ...(queue.compat_level ? ([["Level", queue.compat_level]] as [string, string][]) : []),
              ...(queue.exclusive ? ([["Exclusive", "yes"]] as [string, string][]) : []),
              ...(queue.auto_delete ? ([["Auto delete", "yes"]] as [string, string][]) : []),
            ]}
          />
          <QueueAccount queue={queue} />
          {queue.type === "stream" && <StreamOffsets address={`/queues${address}`} />}
          {reads &&
            queue.effective_settings?.some((one) => one.name === "group-by" && one.value !== null) && (
              <MessageGroups address={`/queues${address}`} />
            )}
          <h2>Copies</h2>
          <Copies queue={queue} done={live.again} />
          <h2>Consumers</h2>
          <Consumers consumers={queue.consumer_details} of="queue" isPartial={!!queue.counts} />
        </>
      )}
      <h2>Bindings</h2>
      <Bindings vhost={vhost} bindings={bindings.data} end="source" done={bindings.again} />
      {granted("write", "queue", vhost, name) && grantedWithin(vhost, "read") && (
        <Fold title="Bind to an exchange">
          <BindForm vhost={vhost} queue={name} done={bindings.again} />
        </Fold>
      )}
      {queue && (
        <>
          <h2>What it obeys</h2>
          <QueueSettings settings={queue.effective_settings} />
          <FormerArgumentList queue={queue} done={live.again} />
        </>
      )}
    </>
  );
}
