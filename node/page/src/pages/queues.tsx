/** The list of queues. The node sorts, filters and pages it, so it works for any number of queues. */

import { useState } from "preact/hooks";
import { path, put } from "../api";
import { readArguments } from "../arguments";
import { count } from "../format";
import { grantedOnAll, grantedWithin, mayMove } from "../granted";
import type { Page, Queue } from "../model";
import { Field, Fold, Form } from "../parts/basics";
import { useChoice } from "../parts/choose";
import { LongTable } from "../parts/long";
import { Filter, orderOf } from "../parts/table";
import { addressOf, nameOf, purge, removeQueues } from "../queue_actions";
import { refine, route, vhost } from "../router";
import { likelyVhost, useChoices, useVhosts } from "./choices";
import { MoveForm } from "./move";
import type { PageProps } from "./props";
import { COLUMNS } from "./queue_columns";

/** The columns of this view: those of the address, else the usual ones. */
function useColumns() {
  const chosen = route.value.query.get("columns")?.split(",");
  const shown = COLUMNS.filter((one) => (chosen ? chosen.includes(one.id) : !one.extra) || one.id === "name");
  const toggle = (id: string) => {
    const ids = shown.map((one) => one.id);
    refine({ columns: (ids.includes(id) ? ids.filter((one) => one !== id) : [...ids, id]).join() });
  };
  return { shown, toggle };
}

function ColumnChoice(props: ReturnType<typeof useColumns>) {
  return (
    <details class="menu">
      <summary>⚙ Columns</summary>
      <fieldset>
        <legend class="hidden">Columns shown</legend>
        {COLUMNS.slice(1).map((one) => (
          <label key={one.id}>
            <input
              type="checkbox"
              checked={props.shown.includes(one)}
              onChange={() => props.toggle(one.id)}
            />{" "}
            {one.title}
          </label>
        ))}
      </fieldset>
    </details>
  );
}

const FILTERS: Record<string, string> = {
  growing: "growing",
  no_consumer: "no consumer",
  minority: "copies missing",
  down: "down",
};

/** The filters, each with its number of queues if the node provides the counts. */
function Filters(props: { counts: Record<string, number> | undefined }) {
  const chosen = route.value.query.get("filter") ?? "";
  if (!props.counts) return null;
  return (
    <fieldset class="filters">
      <legend class="hidden">Only queues that are</legend>
      {Object.entries(FILTERS)
        .filter(([key]) => props.counts?.[key] !== undefined)
        .map(([key, title]) => (
          <button
            key={key}
            type="button"
            aria-pressed={chosen === key}
            onClick={() => refine({ filter: chosen === key ? null : key })}
          >
            {title} {count(props.counts?.[key])}
          </button>
        ))}
    </fieldset>
  );
}

export interface Counted extends Page<Queue> {
  filters?: Record<string, number>;
}

export function Queues({ names: [named] }: PageProps) {
  const { query } = route.value;
  const order = orderOf(query, "name");
  const columns = useColumns();
  const [counts, setCounts] = useState<Counted["filters"]>();
  const [version, setVersion] = useState(0);
  const choice = useChoice(addressOf, nameOf);
  const [moving, setMoving] = useState(false);
  const within = named ?? vhost.value;
  const asked = new URLSearchParams({
    sort: order.column,
    sort_reverse: String(order.reverse),
    columns: `vhost,type,messages,consumers,${columns.shown.map((one) => one.needs).join()}`,
  });
  if (columns.shown.some((one) => one.needs === "messages_details")) {
    asked.set("lengths_age", "600");
    asked.set("lengths_incr", "60");
  }
  for (const key of ["name", "use_regex", "filter"]) if (query.get(key)) asked.set(key, query.get(key) ?? "");
  const done = () => {
    choice.clear();
    setMoving(false);
    setVersion((before) => before + 1);
  };
  const hasStream = choice.chosen.some((one) => one.type === "stream");
  const narrowed = query.has("name") || query.has("filter");
  return (
    <>
      <h1>Queues{within ? ` of ${within}` : ""}</h1>
      <p class="buttons">
        <Filter label="Name contains" />
        <label>
          <input
            type="checkbox"
            checked={query.get("use_regex") === "true"}
            onChange={(event) => refine({ use_regex: event.currentTarget.checked ? "true" : null })}
          />{" "}
          pattern
        </label>
        <Filters counts={counts} />
        {[...query].length > 0 && (
          <button
            type="button"
            onClick={() =>
              refine(
                Object.fromEntries(
                  [...query.keys()].filter((key) => key !== "vhost").map((key) => [key, null]),
                ),
              )
            }
          >
            Clear
          </button>
        )}
        <ColumnChoice {...columns} />
      </p>
      {choice.chosen.length > 0 && (
        <div class="chosen">
          <p class="buttons">
            {count(choice.chosen.length)} chosen:{" "}
            {!hasStream && grantedOnAll("read", choice.chosen) && (
              <button type="button" onClick={() => purge(choice.chosen, done)}>
                Purge…
              </button>
            )}
            {grantedOnAll("configure", choice.chosen) && (
              <button type="button" class="danger" onClick={() => removeQueues(choice.chosen, done)}>
                Delete…
              </button>
            )}
            {!hasStream && mayMove(choice.chosen) && (
              <button type="button" onClick={() => setMoving(!moving)}>
                Move messages…
              </button>
            )}
            <button type="button" onClick={choice.clear}>
              None
            </button>
          </p>
          {moving && <MoveForm from={choice.chosen} done={done} />}
        </div>
      )}
      <LongTable<Queue>
        caption="Queues"
        columns={[choice.column, ...columns.shown]}
        order={order}
        path={`/queues${within ? path(within) : ""}?${asked}`}
        id={addressOf}
        empty={narrowed ? "No queue fits." : "There is no queue yet."}
        seen={(answer) => setCounts((answer as Counted).filters)}
        version={version}
      />
      <AddQueue done={done} />
    </>
  );
}

function AddQueue(props: { done: () => void }) {
  const vhosts = useVhosts().filter((one) => grantedWithin(one, "configure"));
  const choices = useChoices();
  if (vhosts.length === 0) return null;
  return (
    <Fold title="Add a queue">
      <Form
        action="Add queue"
        send={async (answers) => {
          const given = readArguments(answers.arguments ?? "");
          if (answers.type && answers.type !== "default") given["x-queue-type"] = answers.type;
          await put(`/queues${path(answers.vhost ?? "/", answers.name ?? "")}`, {
            durable: answers.durable === "durable",
            auto_delete: answers.auto_delete === "yes",
            arguments: given,
          });
          props.done();
          return `Queue ${answers.name} is there.`;
        }}
      >
        <Field label="Virtual host" name="vhost" options={vhosts} value={likelyVhost(vhosts)} />
        <Field label="Name" name="name" required />
        <Field
          label="Type"
          name="type"
          options={[["default", "default of the virtual host"], ...choices("queue_types")]}
        />
        <Field label="Durability" name="durable" options={["durable", "transient"]} />
        <Field label="Auto delete" name="auto_delete" options={["no", "yes"]} />
        <Field
          label="Arguments"
          name="arguments"
          rows={3}
          hint="One name=value a line, as x-message-ttl=60000"
        />
      </Form>
    </Fold>
  );
}
