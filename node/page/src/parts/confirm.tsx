/** Confirms a destructive action. It says what will be lost, requires the name to be typed if data is deleted, and shows the equivalent command. */

import { signal } from "@preact/signals";
import { useEffect, useRef, useState } from "preact/hooks";
import { Command } from "./basics";

export interface Destruction {
  /** The button's words too: "Delete 38,830 messages in invoices". */
  what: string;
  /** Additional details, such as the names of several objects. */
  about?: string;
  /** The name that must be typed to confirm an irreversible action. */
  name?: string;
  /** The equivalent shell command. */
  command?: string;
  /** The words of the other button, for an action that is itself called "Cancel". */
  dismiss?: string;
  /** `tell` shows how far it is. */
  go: (tell: (text: string) => void) => Promise<void>;
}

/** The part of a name that can be typed: without line ends, other control characters or invisible blanks. */
const typeable = (name: string) =>
  name
    .replace(/\p{Cc}/gu, "")
    .replace(/ +/g, " ")
    .trim();

const asked = signal<Destruction | null>(null);

export const confirm = (destruction: Destruction) => {
  asked.value = destruction;
};

export function ConfirmDialog() {
  const dialog = useRef<HTMLDialogElement>(null);
  const [typed, setTyped] = useState("");
  const [told, setTold] = useState("");
  const [refusal, setRefusal] = useState("");
  const [busy, setBusy] = useState(false);
  const now = asked.value;
  useEffect(() => {
    setTyped("");
    setTold("");
    setRefusal("");
    if (now) dialog.current?.showModal();
    else dialog.current?.close();
  }, [now]);
  const act = async (event: SubmitEvent) => {
    event.preventDefault();
    if (!now || busy) return;
    setBusy(true);
    setRefusal("");
    try {
      await now.go(setTold);
      asked.value = null;
    } catch (error) {
      setRefusal(error instanceof Error ? error.message : String(error));
    }
    setBusy(false);
  };
  const close = () => {
    asked.value = null;
  };
  return (
    <dialog ref={dialog} onClose={close} aria-labelledby="confirm-title">
      {now && (
        <form onSubmit={act}>
          <h2 id="confirm-title">{now.what}?</h2>
          {now.about && <p>{now.about}</p>}
          {now.name !== undefined && (
            <p class="field">
              <label for="confirm-name">
                Type <code>{typeable(now.name)}</code> to confirm
              </label>
              <input
                id="confirm-name"
                autocomplete="off"
                value={typed}
                onInput={(event) => setTyped(event.currentTarget.value)}
              />
            </p>
          )}
          {now.command && (
            <p>
              The same from a shell: <Command>{now.command}</Command>
            </p>
          )}
          <p aria-live="polite">{told}</p>
          <p class="trouble" role="alert">
            {refusal}
          </p>
          <p class="buttons">
            <button
              type="submit"
              class="danger"
              disabled={busy || (now.name !== undefined && typeable(typed) !== typeable(now.name))}
            >
              {now.what}
            </button>
            <button type="button" onClick={close}>
              {now.dismiss ?? "Cancel"}
            </button>
          </p>
        </form>
      )}
    </dialog>
  );
}
