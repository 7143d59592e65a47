/** Exports the definitions to a file, and imports or applies a file after a preview of its changes. */

import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { confirm, submit } from "../action";
import { get, isLoginRefusal, type Json, path } from "../api";
import { counted } from "../counts";
import { download } from "../download";
import { visible } from "../format";
import { writeJson } from "../json";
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
  fields?: { name: string; before?: Json; after?: Json }[];
  risks?: string[];
  refusal?: string;
}

interface Preview {
  ok: boolean;
  total?: number;
  changes?: Change[];
  /** An import has no verdict. */
  verdict?: "unchanged" | "allowed" | "needs_force" | "refused";
  /** The objects that differ from the file, and that an import leaves as they are. */
  kept?: string[];
  warnings?: string[];
  defines_nothing?: boolean;
  policy_effects?: PolicyEffects;
  /** What is wrong with the file, and in which line. */
  fault?: string;
}

const scope = () => (vhost.value ? path(vhost.value) : "");

const MODES = {
  import: "Add, and leave existing queues as they are",
  apply: "Add, and alter the queues that differ",
  prune: "Add, alter, and remove what is not named",
};
type Mode = keyof typeof MODES;

/** The request is forced, because it runs only with the plan whose risks the user has seen. */
function stepOf(mode: Mode, body: string): Step {
  if (mode === "import") return { method: "POST", path: `/definitions${scope()}`, body };
  const prune = mode === "prune" ? `&prune=true${vhost.value ? "" : "&all_vhosts=true"}` : "";
  return { method: "PUT", path: `/definitions${scope()}?force=true${prune}`, body };
}

const fileName = () =>
  `definitions-${vhost.value ? `of-vhost-${encodeURIComponent(vhost.value)}-` : ""}${new Date().toISOString().slice(0, 10)}.json`;

function ChangeDetails({ fields = [], risks = [], refusal }: Change) {
  const shown = (value?: Json) => (value === undefined ? "(none)" : writeJson(value));
  return (
    <>
      {fields.map(({ name, before, after }) => (
        <div key={name}>
          {visible(
            before === undefined && after === undefined
              ? `${name} differs`
              : `${name}: ${shown(before)} → ${shown(after)}`,
          )}
        </div>
      ))}
      {[...risks.map((risk) => `Risk: ${risk}`), ...(refusal ? [`Refused: ${refusal}`] : [])].map((line) => (
        <div key={line} class="bad">
          {visible(line)}
        </div>
      ))}
    </>
  );
}

function Remarks({ title, lines }: { title: string; lines: string[] | undefined }) {
  if (!lines) return null;
  return (
    <>
      <p>{title}</p>
      <ul>
        {lines.map((line) => (
          <li key={line}>{visible(line)}</li>
        ))}
      </ul>
    </>
  );
}

function Changes({ preview }: Plan<Preview>) {
  if (!preview?.ok) return <p class="bad">Nothing is imported. {preview?.fault}</p>;
  if (preview.defines_nothing) return <p class="bad">The file defines nothing.</p>;
  return (
    <>
      {!preview.total && !preview.kept && !preview.warnings && <p>All of it is in force already.</p>}
      <Remarks title="An import leaves these objects as they are:" lines={preview.kept} />
      <Remarks title="Warnings:" lines={preview.warnings} />
      {!!preview.total && <ChangeTable {...preview} />}
    </>
  );
}

function ChangeTable(preview: Preview) {
  const effects = preview.policy_effects;
  return (
    <>
      <p>
        {counted(preview.total ?? 0, "changes")}.{" "}
        {preview.verdict === undefined && "What the file does not name stays as it is."}
        {preview.verdict === "refused" && "Nothing can be applied while a change is refused."}
      </p>
      <Table
        caption="What the import changes"
        columns={[
          { id: "action", title: "Change", cell: (one) => one.action },
          { id: "kind", title: "Kind", cell: (one) => one.kind.replaceAll("_", " ") },
          { id: "name", title: "Name", cell: (one) => visible(one.name) },
          { id: "vhost", title: "Virtual host", cell: (one) => visible(one.vhost) },
          { id: "details", title: "Details", cell: (one) => <ChangeDetails {...one} /> },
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
  const [mode, setMode] = useState<Mode>("import");
  const [said, setSaid] = useState({ good: true, text: "" });
  const refuse = (error: Error) => setSaid({ good: false, text: error.message });
  useEffect(() => {
    setPlanned(undefined);
    if (!file) return;
    const stop = new AbortController();
    const look = async () => {
      setSaid({ good: true, text: "Looking …" });
      const body = (await file.text()).replace(/^\uFEFF/, "");
      const step = stepOf(mode, body);
      setPlanned({ step, plan: await planOf<Preview>(step, stop.signal) });
      setSaid({ good: true, text: "" });
    };
    look().catch((error) => stop.signal.aborted || refuse(error));
    return () => stop.abort();
  }, [file, mode]);
  useEffect(
    () => () => {
      if (route.value.parts[0] !== "definitions") chosenFile.value = undefined;
    },
    [],
  );
  const verb = mode === "import" ? "Import" : "Apply";
  const take = async (step: Step, plan: Plan<Preview>) => {
    const place = vhost.value ? { vhost: vhost.value } : {};
    const action = { what: `${verb} ${visible(file?.name)}`, ...place, steps: [step], details: Changes };
    if (!(await (plan.destructive ? confirm(action) : submit(action, plan)))) return;
    chosenFile.value = undefined;
    setSaid({ good: true, text: mode === "import" ? "Imported." : "Applied." });
    if (await get("/whoami").then(() => false, isLoginRefusal))
      endLogin("The import has succeeded. It has changed your user, so log in again.");
  };
  const total = planned?.plan.preview?.verdict === "refused" ? 0 : planned?.plan.preview?.total;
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
        </label>{" "}
        <label>
          Mode{" "}
          <select value={mode} onChange={(event) => setMode(event.currentTarget.value as Mode)}>
            {Object.entries(MODES).map(([value, text]) => (
              <option key={value} value={value}>
                {text}
              </option>
            ))}
          </select>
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
              {verb} {counted(total, "changes")}
            </button>
          )}
        </section>
      )}
    </>
  );
}
