/** The list of policies, and a form that previews which queues a pattern matches. */

import { useEffect, useState } from "preact/hooks";
import { confirm, submit } from "../action";
import { path } from "../api";
import { readArguments, writeArguments } from "../arguments";
import { count, table, visible } from "../format";
import { ownRights } from "../granted";
import { typedNumber } from "../json";
import { useLive } from "../live";
import type { Page, Policy, Queue } from "../model";
import { Field, Form, Link, Trouble } from "../parts/basics";
import { PolicyEffectTable } from "../parts/policy_effects";
import { Table } from "../parts/table";
import { type Plan, planOf, type Step } from "../plans";
import type { PolicyPreview } from "../policy_effect";
import { vhost as chosenVhost } from "../router";
import { may } from "../session";
import { ctlIn } from "../shell";
import { likelyVhost, useChoices, useVhosts } from "./choices";

type Kind = "policies" | "operator-policies";

function Preview({ preview }: Plan<PolicyPreview>) {
  if (!preview) return null;
  return (
    <>
      {preview.warnings && <p class="warn">▲ {preview.warnings.join(" ")}</p>}
      <PolicyEffectTable effects={preview.policy_effects} />
    </>
  );
}

interface Identity {
  kind: Kind;
  vhost: string;
  name: string;
}

const addressOf = ({ kind, vhost, name }: Identity) => `/${kind}${path(vhost, name)}`;

const confirmDeletion = (policy: Identity, changed: () => void, about = "") =>
  confirm<PolicyPreview>({
    what: `Delete policy ${visible(policy.name)}`,
    vhost: policy.vhost,
    about,
    command: ctlIn(
      policy.vhost,
      policy.kind === "policies" ? "clear_policy" : "clear_operator_policy",
      policy.name,
    ),
    steps: [{ method: "DELETE", path: addressOf(policy) }],
    details: Preview,
    changed,
  });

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
          cell: (one) => String(one.priority),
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
                  onClick={() => confirmDeletion({ ...one, kind: props.kind }, props.done)}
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

const identityOf = ({ kind, vhost = "/", name = "" }: Partial<Typed>): Identity => ({
  kind: kind === "operator" ? "operator-policies" : "policies",
  vhost,
  name,
});

function stepOf(typed: Partial<Typed>): Step {
  return {
    method: "PUT",
    path: addressOf(identityOf(typed)),
    body: {
      pattern: typed.pattern ?? "",
      "apply-to": typed.apply ?? "all",
      priority: typedNumber(typed.priority),
      definition: readArguments(typed.definition ?? ""),
    },
  };
}

const TYPING_PAUSE_MS = 400;

/** The node's plan for the policy, which is asked for after a pause in the typing. */
function usePolicyPlan(typed: Typed | undefined): Plan<PolicyPreview> | Error | undefined {
  const [answer, setAnswer] = useState<{ typed: Typed; result: Plan<PolicyPreview> | Error }>();
  useEffect(() => {
    if (!typed?.name || !typed.pattern || !typed.definition) return;
    const stop = new AbortController();
    const show = (result: Plan<PolicyPreview> | Error) => stop.signal.aborted || setAnswer({ typed, result });
    const ask = async () => planOf<PolicyPreview>(stepOf(typed), stop.signal);
    const timer = setTimeout(() => ask().then(show, show), TYPING_PAUSE_MS);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  }, [typed]);
  return answer?.typed === typed ? answer?.result : undefined;
}

function Effects({ plan }: { plan: ReturnType<typeof usePolicyPlan> }) {
  if (!plan) return <p class="faint">Looking …</p>;
  if (plan instanceof Error) return <p class="faint">There is no preview: {plan.message}</p>;
  return <Preview {...plan} />;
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
  const choices = useChoices();
  const [typed, setTyped] = useState<Typed>();
  const plan = usePolicyPlan(typed);
  /** A new form for each policy that is opened. */
  const [opened, setOpened] = useState(0);
  /** The stored policy that the form changes, if it does not add one. */
  const [original, setOriginal] = useState<Identity>();
  const edit = (values: Typed) => {
    setOriginal(values === blank ? undefined : identityOf(values));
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
  const changed = () => {
    policies.again();
    operators.again();
    setTyped((shown) => shown && { ...shown }); // The preview is asked for again.
  };
  const save = async (answers: Record<string, string>) => {
    const isSaved = await submit<PolicyPreview>(
      {
        what: `Save policy ${visible(answers.name)}`,
        vhost: answers.vhost ?? "/",
        steps: [stepOf(answers)],
        details: Preview,
        changed,
      },
      plan instanceof Error ? undefined : plan,
    );
    if (!isSaved) return undefined;
    const saved = identityOf(answers);
    const inForce = `Policy ${saved.name} is in force.`;
    if (!original || addressOf(original) === addressOf(saved)) return inForce;
    // The old policy goes last, so that its queues are never without one.
    setOriginal(saved);
    const about = `The policy has been saved as ${visible(saved.name)}. Deleting the old one completes the renaming.`;
    const isRenamed = await confirmDeletion(original, changed, about);
    return `${inForce} The old policy ${original.name} ${isRenamed ? "is deleted" : "stays too"}.`;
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
              <Field
                label="Applies to"
                name="apply"
                options={choices("policy_targets")}
                value={typed.apply}
              />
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
          {typed.name && typed.pattern && typed.definition && <Effects plan={plan} />}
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
