/** The list of policies, and a form that previews which queues a pattern matches. */

import { useEffect, useState } from "preact/hooks";
import { path, post, put, remove, requestText } from "../api";
import { readArguments, writeArguments } from "../arguments";
import { count, table, visible } from "../format";
import { ownRights } from "../granted";
import { useLive } from "../live";
import type { Page, Policy, Queue } from "../model";
import { Field, Form, Link, Trouble } from "../parts/basics";
import { confirm } from "../parts/confirm";
import { PolicyEffectTable } from "../parts/policy_effects";
import { Table } from "../parts/table";
import { type PolicyPreview, warningsOf } from "../policy_effect";
import { vhost as chosenVhost } from "../router";
import { may } from "../session";
import { shell } from "../shell";
import { likelyVhost, useVhosts } from "./choices";

type Kind = "policies" | "operator-policies";

async function confirmDeletion(kind: Kind, policy: Policy, done: () => void) {
  const address = `/${kind}${path(policy.vhost, policy.name)}`;
  const about = await post<PolicyPreview>(`${address}/preview`).then(
    (preview) => warningsOf(preview.policy_effects),
    (error: Error) => `The effect on the queues is unknown: ${error.message}`,
  );
  const command = kind === "policies" ? "clear_policy" : "clear_operator_policy";
  confirm({
    what: `Delete policy ${policy.name}`,
    about,
    command: shell("rabbitmqctl", command, "-p", policy.vhost, policy.name),
    go: async () => {
      await remove(address);
      done();
    },
  });
}

const mayChangeOperatorPolicies = () => may("administrator") && !ownRights().operator_policies_locked;

function List(props: {
  title: string;
  kind: Kind;
  rows: Policy[] | undefined;
  done: () => void;
  change: (policy: Policy) => void;
}) {
  const changes = props.kind === "policies" ? may("policymaker") : mayChangeOperatorPolicies();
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
                  onClick={() => confirmDeletion(props.kind, one, props.done)}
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

function requestOf(typed: Partial<Typed>) {
  const kind: Kind = typed.kind === "operator" ? "operator-policies" : "policies";
  return {
    address: `/${kind}${path(typed.vhost ?? "/", typed.name ?? "")}`,
    body: {
      pattern: typed.pattern ?? "",
      "apply-to": typed.apply ?? "all",
      priority: Number(typed.priority ?? 0),
      definition: readArguments(typed.definition ?? ""),
    },
  };
}

async function previewOf(typed: Partial<Typed>, signal?: AbortSignal) {
  const { address, body } = requestOf(typed);
  return requestText<PolicyPreview>("POST", `${address}/preview`, JSON.stringify(body), signal);
}

const TYPING_PAUSE_MS = 400;

/** What the policy would change, as the broker reports it after a pause in the typing. */
function Effects({ typed }: { typed: Typed }) {
  const [answer, setAnswer] = useState<PolicyPreview | Error>();
  useEffect(() => {
    setAnswer(undefined);
    const stop = new AbortController();
    const show = (result: PolicyPreview | Error) => stop.signal.aborted || setAnswer(result);
    const timer = setTimeout(() => previewOf(typed, stop.signal).then(show, show), TYPING_PAUSE_MS);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  }, [typed]);
  if (!answer) return <p class="faint">Looking …</p>;
  if (answer instanceof Error) return <p class="faint">There is no preview: {answer.message}</p>;
  return (
    <>
      {answer.warnings && <p class="warn">▲ {answer.warnings.join(" ")}</p>}
      <PolicyEffectTable effects={answer.policy_effects} />
    </>
  );
}

/** The queues that the pattern hits, while it is typed. */
function Hits({ typed }: { typed: Typed }) {
  const asked = new URLSearchParams({
    page: "1",
    page_size: String(SHOWN),
    use_regex: "true",
    name: `(?-i)${typed.pattern}`, // lists ignore case, policies do not
    columns: "name,vhost",
  });
  const hits = useLive<Page<Queue>>(
    typed.pattern && typed.apply !== "exchanges" ? `/queues${path(typed.vhost)}?${asked}` : null,
    5000,
  );
  if (typed.apply === "exchanges" || !typed.pattern) return null;
  if (hits.error) return <p class="bad">{hits.error.message}</p>;
  if (!hits.data) return <p class="faint">Looking …</p>;
  const { items, filtered_count: all } = hits.data;
  return (
    <section aria-label="What the pattern hits">
      <p aria-live="polite">
        {all === 0
          ? "No queue has such a name yet."
          : `The pattern hits ${count(all)} ${all === 1 ? "queue" : "queues"}${all > SHOWN ? `, of which these are ${SHOWN}` : ""}.`}
      </p>
      <p>
        {items.map((queue) => (
          <span key={queue.name}>
            <Link to={["queues", queue.vhost, queue.name]}>{visible(queue.name)}</Link>{" "}
          </span>
        ))}
      </p>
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
    const { address, body } = requestOf(answers);
    const warnings = await previewOf(answers).then(
      (preview) => warningsOf(preview.policy_effects),
      () => "Its effect on the queues is unknown.",
    );
    await put(address, body);
    policies.again();
    operators.again();
    return `Policy ${answers.name} ${warnings ? `is saved. ▲ ${warnings}` : "is in force."}`;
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
              {mayChangeOperatorPolicies() && (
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
          <Hits typed={typed} />
          {typed.name && typed.pattern && typed.definition && <Effects typed={typed} />}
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
