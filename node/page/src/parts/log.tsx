/** The newest lines of a node's log, as they come. */

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { path } from "../api";
import { useLive } from "../live";
import { containsCaseless } from "../rows";
import { Trouble } from "./basics";

const SEVERE = /\[(warning|error|critical)\]/;
/** The log follows new lines while it is scrolled to within this many pixels of its end. */
const NEAR = 30;

export function Log(props: { node: string }) {
  const [stopped, setStopped] = useState<string[]>();
  const [severe, setSevere] = useState(false);
  const [text, setText] = useState("");
  const live = useLive<{ lines: string[] }>(stopped ? null : `/nodes${path(props.node)}/log`);
  const lines = (stopped ?? live.data?.lines ?? []).filter(
    (line) => (!severe || SEVERE.test(line)) && containsCaseless(line, text),
  );
  const box = useRef<HTMLPreElement>(null);
  const follows = useRef(true);
  const newest = lines.at(-1);
  useLayoutEffect(() => {
    if (follows.current && box.current) box.current.scrollTop = box.current.scrollHeight;
  }, [lines.length, newest]);
  return (
    <>
      <p class="buttons">
        <input
          type="search"
          aria-label="Line contains"
          placeholder="Line contains"
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
        <label>
          <input type="checkbox" checked={severe} onChange={() => setSevere(!severe)} /> warnings and errors
          alone
        </label>
        <button
          type="button"
          aria-pressed={stopped !== undefined}
          onClick={() => setStopped(stopped ? undefined : (live.data?.lines ?? []))}
        >
          Stop
        </button>
      </p>
      <Trouble error={live.error} at={live.at} />
      <pre
        // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls must be reached with the keyboard
        tabIndex={0}
        class="log"
        ref={box}
        onScroll={({ currentTarget: at }) => {
          follows.current = at.scrollHeight - at.scrollTop - at.clientHeight < NEAR;
        }}
      >
        {lines.join("\n") || "No line."}
      </pre>
    </>
  );
}
