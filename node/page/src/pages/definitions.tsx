/** Exports the definitions to a file, and imports a file after a preview of its changes. */

import { useState } from "preact/hooks";
import { fetchApi, path, requestText } from "../api";
import { count, visible } from "../format";
import { PolicyEffectTable } from "../parts/policy_effects";
import { Table } from "../parts/table";
import type { PolicyEffects } from "../policy_effect";
import { vhost } from "../router";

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

async function download(): Promise<void> {
  const definitions = await (await fetchApi("GET", `/definitions${scope()}`)).json();
  const link = document.createElement("a");
  link.href = URL.createObjectURL(
    new Blob([JSON.stringify(definitions, null, 2)], { type: "application/json" }),
  );
  link.download = `definitions-${new Date().toISOString().slice(0, 10)}.json`;
  link.click();
  URL.revokeObjectURL(link.href);
}

export function Definitions() {
  const [file, setFile] = useState<{ text: string; preview: Preview }>();
  const [said, setSaid] = useState({ good: true, text: "" });
  const refuse = (error: Error) => setSaid({ good: false, text: error.message });
  const read = async (chosen: File | undefined) => {
    setFile(undefined);
    setSaid({ good: true, text: chosen ? "Looking …" : "" });
    if (!chosen) return;
    try {
      const text = (await chosen.text()).replace(/^\uFEFF/, "");
      const preview = await requestText<Preview>("POST", `/definitions${scope()}?dry_run=true`, text);
      setSaid({ good: preview.ok, text: preview.ok ? "" : `Nothing is imported. ${preview.fault}` });
      if (preview.ok) setFile({ text, preview });
    } catch (error) {
      refuse(error as Error);
    }
  };
  const take = async (text: string) => {
    try {
      await requestText("POST", `/definitions${scope()}`, text);
      setFile(undefined);
      setSaid({ good: true, text: "Imported." });
    } catch (error) {
      refuse(error as Error);
    }
  };
  const total = file?.preview.total ?? 0;
  const effects = file?.preview.policy_effects;
  return (
    <>
      <h1>Definitions{vhost.value ? ` of ${vhost.value}` : ""}</h1>
      <p>
        Users, virtual hosts, permissions, exchanges, queues, bindings and policies; no messages.{" "}
        <button type="button" onClick={() => download().catch(refuse)}>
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
            onChange={(event) => read(event.currentTarget.files?.[0])}
          />
        </label>
      </p>
      <output class={said.good ? "good" : "bad"} aria-live="polite">
        {said.text}
      </output>
      {file && (
        <>
          <p>
            {total === 0
              ? "All of it is in force already."
              : `${count(total)} ${total === 1 ? "change" : "changes"}. What the file does not name stays as it is.`}
          </p>
          {total > 0 && (
            <Table
              caption="What the import changes"
              columns={[
                { id: "action", title: "Change", cell: (one) => one.action },
                { id: "kind", title: "Kind", cell: (one) => one.kind.replaceAll("_", " ") },
                { id: "name", title: "Name", cell: (one) => visible(one.name) },
                { id: "vhost", title: "Virtual host", cell: (one) => visible(one.vhost) },
              ]}
              rows={file.preview.changes}
              id={(one) => `${one.kind} ${one.vhost} ${one.name}`}
              empty=""
            />
          )}
          {effects && effects.groups.length > 0 && <PolicyEffectTable effects={effects} />}
          <button type="button" disabled={total === 0} onClick={() => take(file.text)}>
            Import {count(total)} {total === 1 ? "change" : "changes"}
          </button>
        </>
      )}
    </>
  );
}
