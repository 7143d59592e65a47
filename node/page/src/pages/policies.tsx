/** The list of policies, and a form that previews which queues a pattern matches. */

import { useState } from "preact/hooks";
import { path, put, remove } from "../api";
import { readArguments, writeArguments } from "../arguments";
import { count, table, visible } from "../format";
import { useLive } from "../live";
import type { Page, Policy, Queue } from "../model";
import { Field, Form, Link, Trouble } from "../parts/basics";
import { confirm } from "../parts/confirm";
import { Table } from "../parts/table";
import { effect } from "../policy_effect";
import { vhost as chosenVhost } from "../router";
import { may } from "../session";
import { shell } from "../shell";
import { likelyVhost, useVhosts } from "./choices";

function List(props: {
  title: string;
  kind: "policies" | "operator-policies";
  rows: Policy[] | undefined;
  done: () => void;
  change: (policy: Policy) => void;
}) {
  const changes = may(props.kind === "policies" ? "policymaker" : "administrator");
  return (
    <Table
      caption={props.title}
      columns={[
        {
          id: "vhost",
          title: "Virtual host",
          cell: (one) => visible(one.vhost),
          by: (one) => one.vhost,
          wide: true,
        },
        { id: "name", title: "Name", cell: (one) => visible(one.name), by: (one) => one.name },
        { id: "pattern", title: "Pattern", cell: (one) => <code>{one.pattern}</code> },
        { id: "apply", title: "Applies to", cell: (one) => one["apply-to"], wide: true },
        { id: "definition", title: "Definition", cell: (one) => table(one.definition) },
        {
          id: "priority",
          title: "Priority",
          cell: (one) => one.priority,
          by: (one) => one.priority,
          number: true,
        },
        {
          id: "acts",
          title: <span class="hidden">Acts</span>,
          number: true,
          cell: (one) =>
            changes && (
              <span class="buttons">
                <button type="button" aria-label={`Change ${one.name}`} onClick={() => props.change(one)}>
                  Change
                </button>
                <button
                  aria-label={`Delete ${one.name}`}
                  type="button"
                  onClick={() =>
                    confirm({
                      what: `Delete policy ${one.name}`,
                      command: shell(
                        "rabbitmqctl",
                        props.kind === "policies" ? "clear_policy" : "clear_operator_policy",
                        "-p",
                        one.vhost,
                        one.name,
                      ),
                      go: async () => {
                        await remove(`/${props.kind}${path(one.vhost, one.name)}`);
                        props.done();
                      },
                    })
                  }
                >
                  Delete
                </button>
              </span>
            ),
        },
      ]}
      rows={props.rows}
      id={(one) => `${one.vhost} ${one.name}`}
      empty={`There are no ${props.title.toLowerCase()}.`}
      standard="name"
    />
  );
}

/** What is typed in the form, as text. */
interface Typed {
  kind: string;
  vhost: string;
  name: string;
  pattern: string;
  apply: string;
  priority: string;
  definition: string;
}

const SHOWN = 20;

/** The queues that the pattern hits and what changes for them, while it is typed. */
function Hits(props: { typed: Typed; policies: Policy[] }) {
  const { typed } = props;
  const asked = new URLSearchParams({
    page: "1",
    page_size: String(SHOWN),
    use_regex: "true",
    name: `(?-i)${typed.pattern}`, // lists ignore case, policies do not
    columns: "name,vhost,type,policy,operator_policy",
  });
  const hits = useLive<Page<Queue>>(
    typed.pattern && typed.apply !== "exchanges" ? `/queues${path(typed.vhost)}?${asked}` : null,
    5000,
  );
  if (typed.apply === "exchanges" || !typed.pattern) return null;
  if (hits.error) return <p class="bad">{hits.error.message}</p>;
  if (!hits.data) return <p class="faint">Looking …</p>;
  let definition: Record<string, unknown> = {};
  try {
    definition = readArguments(typed.definition);
  } catch {
    // The form says so when it is sent.
  }
  const draft = {
    name: typed.name,
    vhost: typed.vhost,
    applyTo: typed.apply,
    priority: Number(typed.priority) || 0,
    definition,
  };
  const operator = typed.kind === "operator";
  const { items, filtered_count: all } = hits.data;
  return (
    <section aria-label="What the pattern hits">
      <p aria-live="polite">
        {all === 0
          ? "No queue has such a name yet."
          : `The pattern hits ${count(all)} ${all === 1 ? "queue" : "queues"}${all > SHOWN ? `, of which these are ${SHOWN}` : ""}.`}
      </p>
      {items.length > 0 && (
        <Table
          caption="What changes for each queue"
          columns={[
            {
              id: "queue",
              title: "Queue",
              cell: (queue) => <Link to={["queues", queue.vhost, queue.name]}>{queue.name}</Link>,
            },
            {
              id: "effect",
              title: "What changes",
              cell: (queue) =>
                effect(
                  draft,
                  operator ? { ...queue, policy: queue.operator_policy ?? "" } : queue,
                  props.policies,
                ) ?? `nothing: it is a ${queue.type} queue`,
            },
          ]}
          rows={items}
          id={(queue) => queue.name}
          empty=""
        />
      )}
    </section>
  );
}

const KINDS = ["queues", "exchanges", "all", "classic_queues", "quorum_queues"];

export function Policies() {
  const scope = chosenVhost.value ? path(chosenVhost.value) : "";
  const policies = useLive<Policy[]>(`/policies${scope}`, 5000);
  const operators = useLive<Policy[]>(`/operator-policies${scope}`, 5000);
  const vhosts = useVhosts();
  const blank: Typed = {
    kind: "user",
    vhost: likelyVhost(vhosts),
    name: "",
    pattern: "",
    apply: "queues",
    priority: "0",
    definition: "",
  };
  const [typed, setTyped] = useState<Typed>();
  /** A new form for each policy that is opened. */
  const [opened, setOpened] = useState(0);
  const edit = (values: Typed) => {
    setTyped(values);
    setOpened(opened + 1);
  };
  const change = (kind: string) => (one: Policy) =>
    edit({
      kind,
      vhost: one.vhost,
      name: one.name,
      pattern: one.pattern,
      apply: one["apply-to"],
      priority: String(one.priority),
      definition: writeArguments(one.definition),
    });
  const save = async (answers: Record<string, string>) => {
    const kind = answers.kind === "operator" ? "operator-policies" : "policies";
    await put(`/${kind}${path(answers.vhost ?? "/", answers.name ?? "")}`, {
      pattern: answers.pattern ?? "",
      "apply-to": answers.apply ?? "all",
      priority: Number(answers.priority ?? 0),
      definition: readArguments(answers.definition ?? ""),
    });
    policies.again();
    operators.again();
    return `Policy ${answers.name} is in force.`;
  };
  return (
    <>
      <h1>Policies{chosenVhost.value ? ` of ${chosenVhost.value}` : ""}</h1>
      <Trouble error={policies.error} at={policies.at} />
      {may("policymaker") && (
        <p>
          <button type="button" aria-expanded={typed !== undefined} onClick={() => edit(blank)}>
            Add a policy…
          </button>
        </p>
      )}
      {typed && (
        <section class="card" aria-label="Policy">
          <div
            key={opened}
            onInput={(event) => {
              const field = event.target as HTMLInputElement;
              setTyped({ ...typed, [field.name]: field.value });
            }}
          >
            <Form action="Save policy" send={save} keep>
              <Field label="Virtual host" name="vhost" options={vhosts} value={typed.vhost} />
              <Field label="Name" name="name" required value={typed.name} />
              <Field label="Pattern" name="pattern" required value={typed.pattern} hint="As ^orders" />
              <Field label="Applies to" name="apply" options={KINDS} value={typed.apply} />
              <Field label="Priority" name="priority" type="number" value={typed.priority} />
              <Field
                label="Definition"
                name="definition"
                rows={4}
                required
                value={typed.definition}
                hint="One name=value a line, as max-length=10000"
              />
              {may("administrator") && (
                <Field
                  label="Kind"
                  name="kind"
                  value={typed.kind}
                  options={[
                    ["user", "policy"],
                    ["operator", "operator policy"],
                  ]}
                />
              )}
            </Form>
          </div>
          <Hits typed={typed} policies={(typed.kind === "operator" ? operators.data : policies.data) ?? []} />
          <button type="button" onClick={() => setTyped(undefined)}>
            Close
          </button>
        </section>
      )}
      <List
        title="Policies"
        kind="policies"
        rows={policies.data}
        done={policies.again}
        change={change("user")}
      />
      <h2>Operator policies</h2>
      <List
        title="Operator policies"
        kind="operator-policies"
        rows={operators.data}
        done={operators.again}
        change={change("operator")}
      />
    </>
  );
}
