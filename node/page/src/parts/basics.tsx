/** Small parts that every page uses. */

import type { ComponentChildren } from "preact";
import { useId, useRef, useState } from "preact/hooks";
import type { ApiError } from "../api";
import { bytes, count, NONE, time, visible } from "../format";
import { missingTag } from "../menu";
import { href } from "../router";

/** A link to a page. For a user who may not open that page, it is plain text. */
export function Link(props: { to: string[]; query?: Record<string, string>; children: ComponentChildren }) {
  const text = typeof props.children === "string" ? visible(props.children) : props.children;
  return missingTag(props.to) ? <span>{text}</span> : <a href={href(props.to, props.query)}>{text}</a>;
}

/** A time for a table, which stays on one line. */
export const timeCell = (ms: number) => <time>{time(ms)}</time>;

export type Tone = "good" | "warn" | "bad" | "idle";

const MARK: Record<Tone, string> = { good: "●", warn: "▲", bad: "✖", idle: "○" };

/** A state as a mark, a colour and a word: never as a colour alone. */
export function State(props: { tone: Tone; children: ComponentChildren }) {
  return (
    <span class={`state ${props.tone}`}>
      <span aria-hidden="true">{MARK[props.tone]}</span> <span class="word">{props.children}</span>
    </span>
  );
}

export function queueTone(state: string | undefined): Tone {
  if (state === "running" || state === "flow") return "good";
  if (state === "idle") return "idle";
  if (state === "paused") return "warn";
  return state === undefined ? "idle" : "bad";
}

/** How much of a limit is used. */
export function Gauge(props: {
  label: string;
  used?: number | undefined;
  of?: number | undefined;
  alarm?: boolean | undefined;
  plain?: boolean;
}) {
  const { used, of } = props;
  if (used === undefined) return <span class="faint">{NONE}</span>;
  const show = props.plain ? count : bytes;
  const share = of === undefined ? 0 : used >= of ? 1 : used / of;
  const tone = props.alarm || share > 0.95 ? "bad" : share > 0.8 ? "warn" : "good";
  return (
    <span class="gauge">
      <meter class={tone} min={0} max={1} value={share} aria-label={props.label} />
      <span>
        {props.alarm ? "▲ " : ""}
        {show(used)}
        {of ? <span class="faint"> of {show(of)}</span> : null}
      </span>
    </span>
  );
}

/** An object that the address names and the node does not have. */
export function Missing(props: { kind: string; names: string[]; list: string }) {
  return (
    <>
      <h1>There is no such {props.kind}</h1>
      <p>
        No {props.kind} is called {visible(props.names.at(-1) ?? "")}
        {props.names.length > 1 ? ` in the virtual host ${props.names[0]}` : ""}. It may have been deleted.{" "}
        <Link to={[props.list]}>All {props.list}</Link>
        {" · "}
        <Link to={["audit"]} query={{ name: props.names.at(-1) ?? "" }}>
          Search the audit events
        </Link>
      </p>
    </>
  );
}

/** Why something could not be shown, and since when what is shown is old. */
export function Trouble(props: { error: ApiError | undefined; at?: number }) {
  if (!props.error) return null;
  return (
    <p class="trouble" role="status">
      {props.error.message}
      {props.at ? ` Figures are of ${time(props.at)}.` : ""}
    </p>
  );
}

export function Field(props: {
  label: string;
  name: string;
  value?: string;
  type?: "text" | "password" | "number";
  required?: boolean;
  hint?: string;
  options?: (string | [value: string, label: string])[];
  /** What a text field proposes while it is typed in. */
  proposed?: string[];
  rows?: number;
  placeholder?: string;
}) {
  const id = useId();
  // A list without the present value would submit its first entry instead.
  const options = props.options?.map((one) => (typeof one === "string" ? [one, one] : one));
  if (props.value !== undefined && options && !options.some(([value]) => value === props.value))
    options.push([props.value, props.value]);
  const common = {
    id,
    name: props.name,
    required: props.required ?? false,
    "aria-describedby": props.hint ? `${id}-hint` : undefined,
  };
  return (
    <p class="field">
      <label for={id}>{props.label}</label>
      {options ? (
        <select {...common}>
          {options.map(([value, label]) => (
            <option key={value} value={value} selected={value === props.value}>
              {visible(label)}
            </option>
          ))}
        </select>
      ) : props.rows ? (
        <textarea {...common} rows={props.rows} defaultValue={props.value ?? ""} spellcheck={false} />
      ) : (
        <input
          {...common}
          type={(props.type ?? "text") as "text"}
          defaultValue={props.value ?? ""}
          placeholder={props.placeholder ?? ""}
          autocomplete="off"
          list={props.proposed ? `${id}-list` : undefined}
        />
      )}
      {props.proposed && (
        <datalist id={`${id}-list`}>
          {props.proposed.map((one) => (
            <option key={one} value={one} />
          ))}
        </datalist>
      )}
      {props.hint && <small id={`${id}-hint`}>{props.hint}</small>}
    </p>
  );
}

export type Answers = Record<string, string>;

/** A form that submits once, shows the result, and keeps its input if the request is refused. */
export function Form(props: {
  action: string;
  send: (answers: Answers) => Promise<string | undefined>;
  /** The fields keep their text after a successful send, too. */
  keep?: boolean;
  children: ComponentChildren;
}) {
  const [said, setSaid] = useState<{ good: boolean; text: string }>();
  const [busy, setBusy] = useState(false);
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const answers = Object.fromEntries([...new FormData(form)].map(([key, value]) => [key, String(value)]));
    setBusy(true);
    try {
      const text = await props.send(answers);
      setSaid({ good: true, text: text ?? "" });
      if (text !== undefined && !props.keep) form.reset();
    } catch (error) {
      setSaid({ good: false, text: error instanceof Error ? error.message : String(error) });
    }
    setBusy(false);
  };
  return (
    <form onSubmit={submit}>
      <div class="fields">{props.children}</div>
      <button type="submit" disabled={busy}>
        {props.action}
      </button>
      <output class={said?.good ? "good" : "bad"} aria-live="polite">
        {said?.text}
      </output>
    </form>
  );
}

/** A part of a page that opens on demand, and asks the node for nothing before. */
export function Fold(props: { title: string; children: ComponentChildren }) {
  const [open, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{props.title}</summary>
      {open && props.children}
    </details>
  );
}

/** A command line that the user can copy. */
export function Command(props: { children: ComponentChildren }) {
  const [copied, setCopied] = useState(false);
  const text = useRef<HTMLElement>(null);
  const copy = () => {
    const words = text.current?.textContent ?? "";
    // Without TLS browsers offer no clipboard: the words are marked then, for the keyboard's own copy.
    if (navigator.clipboard) void navigator.clipboard.writeText(words).then(() => setCopied(true));
    else if (text.current) getSelection()?.selectAllChildren(text.current);
  };
  return (
    <span class="command">
      <code ref={text}>{props.children}</code>
      <button type="button" onClick={copy}>
        {copied ? "Copied" : "Copy"}
      </button>
    </span>
  );
}

/** Names and what they stand for. */
export function Facts(props: { of: [name: string, value: ComponentChildren][] }) {
  return (
    <dl class="facts">
      {props.of.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value ?? NONE}</dd>
        </div>
      ))}
    </dl>
  );
}
