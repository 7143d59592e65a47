/** Alters a queue after a preview, and shows the former arguments that it still accepts. */

import { useState } from "preact/hooks";
import { confirm } from "../action";
import {
  type Alteration,
  type AlterationPlan,
  alterationCommand,
  alterationOf,
  editableArguments,
} from "../alteration";
import { table, visible } from "../format";
import { granted } from "../granted";
import { writeJson } from "../json";
import type { FormerArguments, Queue } from "../model";
import { Field, Form, timeCell } from "../parts/basics";
import { type Column, Table } from "../parts/table";
import { type Plan, planOf, type Step } from "../plans";
import { addressOf } from "../queue_actions";
import { useChoices } from "./choices";

interface Props {
  queue: Queue;
  done: () => void;
}

const stepOf = (queue: Queue, request: Alteration): Step => ({
  method: "POST",
  path: `${addressOf(queue)}/alter`,
  body: request,
});

const shown = (value: unknown) => (value === undefined ? "none" : visible(writeJson(value)));

function Report({ preview: report }: Plan<AlterationPlan>) {
  if (!report) return null;
  return (
    <>
      <ul>
        {report.changes.map(({ name, before, after }) => (
          <li key={name}>
            <code>{visible(name)}</code> changes from {shown(before)} to {shown(after)}.
          </li>
        ))}
        {report.risks.map((risk) => (
          <li key={risk} class="warn">
            ▲ {risk}
          </li>
        ))}
        {report.notes.map((note) => (
          <li key={note}>{note}</li>
        ))}
      </ul>
      {report.verdict === "unchanged" && <p>The queue is already as requested.</p>}
      {report.verdict === "refused" && (
        <p class="bad">
          ✖ {report.reason} {report.other_way}
        </p>
      )}
    </>
  );
}

async function confirmAlteration({ queue, done }: Props, request: Alteration, what: string, about = "") {
  const isAltered = await confirm<AlterationPlan>({
    what,
    vhost: queue.vhost,
    about,
    name: queue.name,
    command: alterationCommand(queue, request),
    steps: [stepOf(queue, request)],
    details: Report,
  });
  if (isAltered) done();
}

interface Preview {
  request: Alteration;
  plan: Plan<AlterationPlan>;
  notice?: string;
}

export function AlterForm(props: Props) {
  // Edits are compared with the queue as the form first showed it, so they undo nobody else's change.
  const [queue] = useState(props.queue);
  const [preview, setPreview] = useState<Preview>();
  const types = useChoices()("queue_types").filter((type) => type !== "stream");
  const verdict = preview?.plan.preview?.verdict;
  const force = verdict === "needs_force";
  const apply = async ({ request, plan }: Preview) => {
    try {
      const now = await planOf<AlterationPlan>(stepOf(queue, request));
      if (now.id === plan.id)
        return confirmAlteration(props, { ...request, force }, `Alter ${visible(queue.name)}`);
      setPreview({
        request,
        plan: now,
        notice: "The queue or its policies have changed. This is the new preview.",
      });
    } catch (error) {
      setPreview({ request, plan, notice: (error as Error).message });
    }
  };
  return (
    <div onInput={() => setPreview(undefined)}>
      <Form
        action="Preview the change"
        keep
        send={async (answers) => {
          setPreview(undefined);
          const request = alterationOf(queue, answers.type ?? "", answers.arguments ?? "");
          if (Object.keys(request).length === 0) throw new Error("Change the type or an argument first.");
          setPreview({ request, plan: await planOf(stepOf(queue, request)) });
          return undefined;
        }}
      >
        <Field label="Queue type" name="type" options={types} value={queue.type ?? "classic"} />
        <Field
          label="Queue arguments"
          name="arguments"
          rows={5}
          value={editableArguments(queue)}
          hint="Write one name=value on each line. Delete a line to remove its argument."
        />
      </Form>
      <div aria-live="polite">
        {preview && (
          <section aria-label="Preview">
            {preview.notice && <p class="warn">▲ {preview.notice}</p>}
            <Report {...preview.plan} />
            {(force || verdict === "would_alter") && (
              <p class="buttons">
                <button type="button" class={force ? "danger" : ""} onClick={() => apply(preview)}>
                  {force ? "Apply despite the risks…" : "Apply…"}
                </button>
              </p>
            )}
          </section>
        )}
      </div>
    </div>
  );
}

const formerColumns: Column<FormerArguments>[] = [
  { id: "type", title: "Type", cell: (one) => one.type },
  { id: "arguments", title: "Arguments", cell: (one) => visible(table(one.arguments)) || "none" },
  { id: "replaced", title: "Replaced", cell: (one) => timeCell(one.replaced_ms) },
  {
    id: "used",
    title: "Last used",
    cell: (one) => (one.last_used_ms ? timeCell(one.last_used_ms) : "not since then"),
  },
];

export function FormerArgumentList(props: Props) {
  const { queue } = props;
  if (!queue.former_arguments?.length) return null;
  const end = () =>
    confirmAlteration(
      props,
      { end_former: true },
      `End the former arguments of ${visible(queue.name)}`,
      "An application that still declares the queue with them will get PRECONDITION_FAILED.",
    );
  return (
    <>
      <h2>Former arguments</h2>
      <p class="faint">A declaration with these arguments still succeeds, and changes nothing.</p>
      <Table
        caption="Former arguments"
        columns={formerColumns}
        rows={queue.former_arguments}
        id={(one) => String(one.replaced_ms)}
        empty=""
      />
      {granted("configure", "queue", queue.vhost, queue.name) && (
        <p class="buttons">
          <button type="button" onClick={end}>
            End former arguments…
          </button>
        </p>
      )}
    </>
  );
}
