/** Alters a queue after a preview, and shows the former arguments that it still accepts. */

import { useState } from "preact/hooks";
import {
  type Alteration,
  type AlterationPlan,
  alterationCommand,
  alterationOf,
  editableArguments,
} from "../alteration";
import { post } from "../api";
import { table, visible } from "../format";
import { granted } from "../granted";
import type { FormerArguments, Queue } from "../model";
import { Field, Form, timeCell } from "../parts/basics";
import { confirm } from "../parts/confirm";
import { type Column, Table } from "../parts/table";
import { addressOf } from "../queue_actions";

interface Props {
  queue: Queue;
  done: () => void;
}

interface Preview {
  request: Alteration;
  plan: AlterationPlan;
}

function confirmAlteration({ queue, done }: Props, request: Alteration, what: string, about: string) {
  confirm({
    what,
    about,
    ...(request.force ? { name: queue.name } : {}),
    command: alterationCommand(queue, request),
    go: async () => {
      await post(`${addressOf(queue)}/alter`, request);
      done();
    },
  });
}

const shown = (value: unknown) => (value === undefined ? "none" : visible(JSON.stringify(value)));

function Plan({ request, plan, ...props }: Props & Preview) {
  const force = plan.verdict === "needs_force";
  const apply = () =>
    confirmAlteration(props, { ...request, force }, `Alter ${props.queue.name}`, plan.risks.join(" "));
  return (
    <section aria-label="Preview">
      <ul>
        {plan.changes.map(({ name, before, after }) => (
          <li key={name}>
            <code>{visible(name)}</code> changes from {shown(before)} to {shown(after)}.
          </li>
        ))}
        {plan.risks.map((risk) => (
          <li key={risk} class="warn">
            ▲ {risk}
          </li>
        ))}
        {plan.notes.map((note) => (
          <li key={note}>{note}</li>
        ))}
      </ul>
      {plan.verdict === "unchanged" && <p>The queue is already as requested.</p>}
      {plan.verdict === "refused" && (
        <p class="bad">
          ✖ {plan.reason} {plan.other_way}
        </p>
      )}
      {(force || plan.verdict === "would_alter") && (
        <p class="buttons">
          <button type="button" class={force ? "danger" : ""} onClick={apply}>
            {force ? "Apply despite the risks…" : "Apply…"}
          </button>
        </p>
      )}
    </section>
  );
}

export function AlterForm(props: Props) {
  // Edits are compared with the queue as the form first showed it, so they undo nobody else's change.
  const [queue] = useState(props.queue);
  const [preview, setPreview] = useState<Preview>();
  return (
    <div onInput={() => setPreview(undefined)}>
      <Form
        action="Preview the change"
        keep
        send={async (answers) => {
          setPreview(undefined);
          const request = alterationOf(queue, answers.type ?? "", answers.arguments ?? "");
          if (Object.keys(request).length === 0) throw new Error("Change the type or an argument first.");
          const plan = await post<AlterationPlan>(`${addressOf(queue)}/alter`, { ...request, dry_run: true });
          setPreview({ request, plan });
          return undefined;
        }}
      >
        <Field
          label="Queue type"
          name="type"
          options={queue.type === "quorum" ? ["quorum", "classic"] : ["classic", "quorum"]}
        />
        <Field
          label="Queue arguments"
          name="arguments"
          rows={5}
          value={editableArguments(queue)}
          hint="Write one name=value on each line. Delete a line to remove its argument."
        />
      </Form>
      <div aria-live="polite">{preview && <Plan {...props} {...preview} />}</div>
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
      `End the former arguments of ${queue.name}`,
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
