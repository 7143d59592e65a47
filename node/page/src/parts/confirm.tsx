/** The dialog of an action. It shows the node's plans, requires a name to be typed if data is deleted, and has the equivalent command. */

import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { currentRun, type PlannedStep, type Run } from "../action";
import { countsText, summedCounts } from "../counts";
import { visible } from "../format";
import { Command } from "./basics";

/** The part of a name that can be typed: without line ends, other control characters or invisible blanks. */
const typeable = (name: string) =>
  name
    .replace(/[\p{Cc}\p{Bidi_Control}]/gu, "")
    .replace(/ +/g, " ")
    .trim();

function linesOf({ step, plan, failure }: PlannedStep): string[] {
  const said = failure ?? (plan && countsText(plan.counts));
  const own = step.label === undefined ? failure : `${step.label}${said ? `: ${said}` : ""}`;
  return [...(own ? [own] : []), ...(plan?.effects ?? [])];
}

function Question({ run }: { run: Run }) {
  const { action } = run;
  const { phase, left, isRenewed, mayOpen, report, failure } = run.state.value;
  const dialog = useRef<HTMLDialogElement>(null);
  const field = useRef<HTMLInputElement>(null);
  const [typed, setTyped] = useState("");
  const [isOpen, setOpen] = useState(false);
  const plans = left.flatMap((one) => one.plan ?? []);
  const [first] = plans;
  const name = plans.some((plan) => plan.destructive) ? action.name : undefined;
  useLayoutEffect(() => {
    const shown = dialog.current;
    shown?.showModal();
    return () => shown?.close();
  }, []);
  useLayoutEffect(() => {
    if (phase !== "asking") return;
    // The answers to an earlier plan do not count for a new one.
    setTyped("");
    setOpen(false);
    field.current?.focus();
  }, [phase]);
  const what = typeof action.what === "string" ? action.what : action.what(summedCounts(plans));
  const mayStart = phase === "asking" && first && (name === undefined || typeable(typed) === typeable(name));
  const start = (event: SubmitEvent) => {
    event.preventDefault();
    if (mayStart) void run.start(isOpen);
  };
  return (
    <dialog ref={dialog} onClose={() => run.close()} aria-labelledby="confirm-title">
      <form onSubmit={start}>
        <h2 id="confirm-title">{phase === "planning" ? "Looking …" : `${what}?`}</h2>
        {isRenewed && (
          <p class="warn" role="alert">
            ▲ Something has changed meanwhile, so the node has not acted. This is the new plan.
          </p>
        )}
        {action.vhost !== undefined && <p>Virtual host: {visible(action.vhost)}</p>}
        {action.about && <p>{action.about}</p>}
        <ul class="effects">
          {left.flatMap((one) =>
            linesOf(one).map((line) => (
              <li key={`${one.step.path} ${line}`} class={one.failure ? "bad" : ""}>
                {visible(line)}
              </li>
            )),
          )}
        </ul>
        {phase === "asking" && first && action.details?.(first)}
        {mayOpen && (
          <p>
            <label>
              <input type="checkbox" checked={isOpen} onChange={() => setOpen(!isOpen)} /> Include whatever
              else is added until the node acts
            </label>
          </p>
        )}
        {phase === "asking" && name !== undefined && (
          <p class="field">
            <label for="confirm-name">
              Type <code>{typeable(name)}</code> to confirm
            </label>
            <input
              id="confirm-name"
              ref={field}
              autocomplete="off"
              value={typed}
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </p>
        )}
        {action.command && (
          <p>
            The same from a shell: <Command>{action.command}</Command>
          </p>
        )}
        <div aria-live="polite">{report}</div>
        <p class="trouble" role="alert">
          {failure}
        </p>
        <p class="buttons">
          {(phase === "asking" || phase === "running") && (
            <button type="submit" class="danger" disabled={!mayStart}>
              {what}
            </button>
          )}
          <button type="button" onClick={() => (phase === "running" ? run.stop() : run.close())}>
            {phase === "ended"
              ? "Close"
              : phase === "running" && action.perform
                ? "Stop"
                : (action.dismiss ?? "Cancel")}
          </button>
        </p>
      </form>
    </dialog>
  );
}

/** An action ends with the view in which it began. */
export function ConfirmDialog() {
  useEffect(() => () => currentRun.value?.close(), []);
  const run = currentRun.value;
  return run && <Question key={run} run={run} />;
}
