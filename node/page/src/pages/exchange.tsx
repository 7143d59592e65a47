/** One exchange: what it is bound to, and where a key would lead. */

import { useState } from "preact/hooks";
import { confirm } from "../action";
import { path, post } from "../api";
import { readArguments } from "../arguments";
import { withLosses } from "../counts";
import { rate, table, visible } from "../format";
import { granted, grantedWithin } from "../granted";
import { writeJson } from "../json";
import { useLive } from "../live";
import type { Binding, Exchange, Explanation, Page, Queue } from "../model";
import { useMoving } from "../moving";
import { Facts, Field, Fold, Form, Missing, Trouble } from "../parts/basics";
import { Bound } from "../parts/bound";
import { PublishForm } from "../parts/publish";
import { go } from "../router";
import { Bindings } from "./bindings";
import { DelayedMessages, delays } from "./delayed";
import { shownName } from "./exchanges";
import type { PageProps } from "./props";
import { UnroutableKeys } from "./unroutable";

/** Asks the node where a message would go; nothing is published. */
function Route(props: { vhost: string; exchange: string }) {
  const [asked, setAsked] = useState({ key: "", headers: "" });
  const query = new URLSearchParams({ key: asked.key });
  let fault = "";
  if (asked.headers)
    try {
      query.set("headers", writeJson(readArguments(asked.headers)));
    } catch (error) {
      fault = (error as Error).message;
    }
  const wanted = asked.key !== "" || asked.headers !== "";
  const told = useLive<Explanation>(
    wanted && !fault ? `/explain/route${path(props.vhost, props.exchange)}?${query}` : null,
    5000,
  );
  const answer = told.data;
  return (
    <section aria-label="Where would it go?">
      <p class="buttons">
        <label for="route-key">Where would it go? Key</label>
        <input
          id="route-key"
          autocomplete="off"
          value={asked.key}
          onInput={(event) => setAsked({ ...asked, key: event.currentTarget.value })}
        />

        <textarea
          aria-label="Headers, one name=value a line"
          placeholder="header=value"
          rows={1}
          onInput={(event) => setAsked({ ...asked, headers: event.currentTarget.value })}
        />
      </p>
      <p aria-live="polite">
        {fault && <span class="bad">{fault}</span>}
        {answer && <span class={answer.ok ? "" : "warn"}>{answer.text}</span>}
      </p>
      <Trouble error={told.error} />
    </section>
  );
}

/** The longest URL that any proxy on the way should accept. */
const LONGEST = 3000;

/** The figures of the queues that an exchange is bound to, in one request. */
function useBound(vhost: string, bindings: Binding[] | undefined): Map<string, Queue> {
  const names = [
    ...new Set(
      (bindings ?? []).flatMap((one) => (one.destination_type === "queue" ? [one.destination] : [])),
    ),
  ];
  const pattern = `^(${names.map((name) => name.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|")})$`;
  const query = new URLSearchParams({
    page: "1",
    page_size: "100",
    use_regex: "true",
    name: pattern,
    columns: "name,consumers,message_stats.publish_details.rate",
  });
  const asked = names.length > 0 && `${query}`.length < LONGEST;
  const found = useLive<Page<Queue>>(asked ? `/queues${path(vhost)}?${query}` : null, 3000);
  return new Map(found.data?.items.map((queue) => [queue.name, queue]));
}

function BindForm(props: { vhost: string; exchange: string; done: () => void }) {
  return (
    <Form
      action="Bind"
      send={async (answers) => {
        await post(
          `/bindings${path(props.vhost, "e", props.exchange, answers.kind ?? "q", answers.to ?? "")}`,
          { routing_key: answers.key ?? "", arguments: readArguments(answers.arguments ?? "") },
        );
        props.done();
        return "Bound.";
      }}
    >
      <Field
        label="To"
        name="kind"
        options={[
          ["q", "queue"],
          ["e", "exchange"],
        ]}
      />
      <Field label="Name" name="to" required />
      <Field label="Routing key" name="key" />
      <Field label="Arguments" name="arguments" rows={2} hint="One name=value a line" />
    </Form>
  );
}

export function ExchangePage({ names: [vhost = "", name = ""] }: PageProps) {
  const address = `/exchanges${path(vhost, name)}`;
  const live = useLive<Exchange>(address);
  const isDefault = name === "amq.default";
  const from = useLive<Binding[]>(isDefault ? null : `${address}/bindings/source`, 5000);
  const to = useLive<Binding[]>(isDefault ? null : `${address}/bindings/destination`, 5000);
  const queues = useBound(vhost, from.data);
  const one = live.data;
  const newest = useMoving(one?.message_stats, live.at);
  if (live.error?.status === 404) return <Missing kind="exchange" names={[vhost, name]} list="exchanges" />;
  const again = () => {
    from.again();
    to.again();
  };
  return (
    <>
      <h1>
        Exchange {isDefault ? shownName("") : visible(name)} <small>in {visible(vhost)}</small>
      </h1>
      <Trouble error={live.error} at={live.at} />
      {one && (
        <Facts
          of={[
            ["Type", one.type],
            ["In", `${rate(newest("publish_in"))}/s`],
            ["Out", `${rate(newest("publish_out"))}/s`],
            ["Durable", one.durable ? "yes" : "no"],
            ["Internal", one.internal ? "yes" : "no"],
            ["Arguments", table(one.arguments) || "none"],
            ["Policy", one.policy || "none"],
          ]}
        />
      )}
      <UnroutableKeys address={address} />
      {one && delays(one) && granted("read", "delayed", vhost, name) && (
        <DelayedMessages
          key={address}
          address={address}
          vhost={vhost}
          name={name}
          mayChange={granted("write", "delayed", vhost, name)}
        />
      )}
      {isDefault ? (
        <p>Every queue is bound to this exchange by its own name.</p>
      ) : (
        <>
          <h2>Where messages go</h2>
          <Route vhost={vhost} exchange={name} />
          <Bound exchange={name} vhost={vhost} bindings={from.data ?? []} queues={queues} />
          <Bindings vhost={vhost} bindings={from.data} end="destination" done={again} />
          {granted("read", "exchange", vhost, name) && grantedWithin(vhost, "write") && (
            <Fold title="Bind a queue or exchange">
              <BindForm vhost={vhost} exchange={name} done={again} />
            </Fold>
          )}
          {(to.data?.length ?? 0) > 0 && (
            <>
              <h2>Where messages come from</h2>
              <Bindings vhost={vhost} bindings={to.data} end="source" done={again} />
            </>
          )}
        </>
      )}
      {granted("write", "exchange", vhost, name) && !one?.internal && (
        <Fold title="Publish a message">
          <PublishForm vhost={vhost} exchange={name} />
        </Fold>
      )}
      {!isDefault && !name.startsWith("amq.") && granted("configure", "exchange", vhost, name) && (
        <p>
          <button
            type="button"
            class="danger"
            onClick={() =>
              confirm({
                what: (counts) => `Delete exchange ${visible(name)}${withLosses(counts)}`,
                vhost,
                ...(one && delays(one)
                  ? { about: "The delayed messages that wait in it are deleted, and never routed." }
                  : {}),
                name,
                steps: [{ method: "DELETE", path: address }],
              }).then((isGone) => isGone && go(["exchanges"]))
            }
          >
            Delete exchange
          </button>
        </p>
      )}
    </>
  );
}
