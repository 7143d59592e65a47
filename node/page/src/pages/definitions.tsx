/** Exports the definitions to a file, and imports a file after a preview of its changes. */

import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { submit } from "../action";
import { get, isLoginRefusal, path } from "../api";
import { counted } from "../counts";
import { download } from "../download";
import { visible } from "../format";
import { PolicyEffectTable } from "../parts/policy_effects";
import { Table } from "../parts/table";
import { type Plan, planOf, type Step } from "../plans";
import type { PolicyEffects } from "../policy_effect";
import { route, vhost } from "../router";
import { endLogin } from "../token";

interface Change {
  action: string;
  kind: string;
  vhost?: string;
  name: string;
}

interface Preview {
  ok: boolean;
  total?: number;
  changes?: Change[];
  policy_effects?: PolicyEffects;
  /** What is wrong with the file, and in which line. */
  fault?: string;
}

const scope = () => (vhost.value ? path(vhost.value) : "");

const fileName = () =>
  `definitions-${vhost.value ? `of-vhost-${encodeURIComponent(vhost.value)}-` : ""}${new Date().toISOString().slice(0, 10)}.json`;

function Changes({ preview }: Plan<Preview>) {
  if (!preview?.ok) return <p class="bad">Nothing is imported. {preview?.fault}</p>;
  if (!preview.total) return <p>All of it is in force already.</p>;
  const effects = preview.policy_effects;
  return (
    <>
      <p>{counted(preview.total, "changes")}. What the file does not name stays as it is.</p>
      <Table
        caption="What the import changes"
        columns={[
          { id: "action", title: "Change", cell: (one) => one.action },
          { id: "kind", title: "Kind", cell: (one) => one.kind.replaceAll("_", " ") },
          { id: "name", title: "Name", cell: (one) => visible(one.name) },
          { id: "vhost", title: "Virtual host", cell: (one) => visible(one.vhost) },
        ]}
        rows={preview.changes}
        id={(one) => `${one.kind} ${one.vhost} ${one.name}`}
        empty=""
      />
      {effects && effects.groups.length > 0 && <PolicyEffectTable effects={effects} />}
    </>
  );
}

/** The file outlasts a change of the virtual host, for which it gets a new preview. */
const chosenFile = signal<File | undefined>(undefined);

export function Definitions() {
  const file = chosenFile.value;
  const [planned, setPlanned] = useState<{ step: Step; plan: Plan<Preview> }>();
  const [said, setSaid] = useState({ good: true, text: "" });
  const refuse = (error: Error) => setSaid({ good: false, text: error.message });
  useEffect(() => {
    setPlanned(undefined);
    if (!file) return;
    const stop = new AbortController();
    const look = async () => {
      setSaid({ good: true, text: "Looking …" });
      const body = (await file.text()).replace(/^\uFEFF/, "");
      const step: Step = { method: "POST", path: `/definitions${scope()}`, body };
      setPlanned({ step, plan: await planOf<Preview>(step, stop.signal) });
      setSaid({ good: true, text: "" });
    };
    look().catch((error) => stop.signal.aborted || refuse(error));
    return () => stop.abort();
  }, [file]);
  useEffect(
    () => () => {
      if (route.value.parts[0] !== "definitions") chosenFile.value = undefined;
    },
    [],
  );
  const take = async (step: Step, plan: Plan<Preview>) => {
    const place = vhost.value ? { vhost: vhost.value } : {};
    const what = `Import ${visible(file?.name)}`;
    if (!(await submit({ what, ...place, steps: [step], details: Changes }, plan))) return;
    chosenFile.value = undefined;
    setSaid({ good: true, text: "Imported." });
    if (await get("/whoami").then(() => false, isLoginRefusal))
      endLogin("The import has succeeded. It has changed your user, so log in again.");
  };
  const total = planned?.plan.preview?.total;
  return (
    <>
      <h1>Definitions{vhost.value ? ` of ${vhost.value}` : ""}</h1>
      <p>
        {vhost.value
          ? `The file has only the virtual host ${visible(vhost.value)}, with its exchanges, queues, bindings and policies. For users, permissions and the other hosts, choose all virtual hosts.`
          : "The file has all users, virtual hosts, permissions, exchanges, queues, bindings and policies."}{" "}
        It has no messages.{" "}
        <button type="button" onClick={() => download(`/definitions${scope()}`, fileName()).catch(refuse)}>
          Download
        </button>
      </p>
      <h2>Import</h2>
      <p>
        <label>
          File{" "}
          <input
            type="file"
            accept=".json,application/json"
            onChange={(event) => {
              chosenFile.value = event.currentTarget.files?.[0];
            }}
          />
        </label>
      </p>
      <output class={said.good ? "good" : "bad"} aria-live="polite">
        {said.text}
      </output>
      {planned && (
        <section aria-label="Preview">
          <p>
            The file {visible(file?.name)} is imported into{" "}
            {vhost.value ? `the virtual host ${visible(vhost.value)}` : "the virtual hosts that it names"}.
          </p>
          <Changes {...planned.plan} />
          {!!total && (
            <button type="button" onClick={() => take(planned.step, planned.plan).catch(refuse)}>
              Import {counted(total, "changes")}
            </button>
          )}
        </section>
      )}
    </>
  );
}
