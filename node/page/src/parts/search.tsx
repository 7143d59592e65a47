/** Finds any object by a part of its name. */

import { useEffect, useRef, useState } from "preact/hooks";
import { get } from "../api";
import { visible } from "../format";
import { type Hit, pageOf } from "../found";
import { allowedEntries } from "../menu";
import { href } from "../router";
import { containsCaseless } from "../rows";
import { Dialog } from "./dialog";

async function find(text: string, signal: AbortSignal): Promise<Hit[]> {
  return (await get<{ items: Hit[] }>(`/search?${new URLSearchParams({ q: text })}`, signal)).items;
}

const WAIT_MS = 80;

export function Search(props: { close: () => void }) {
  const [text, setText] = useState("");
  const [hits, setHits] = useState<Hit[]>();
  const [failure, setFailure] = useState("");
  const list = useRef<HTMLUListElement>(null);
  useEffect(() => {
    setFailure("");
    if (text === "") return setHits(undefined);
    const stop = new AbortController();
    const timer = setTimeout(
      () =>
        find(text, stop.signal).then(setHits, (error: Error) => {
          if (!stop.signal.aborted) setFailure(error.message);
        }),
      WAIT_MS,
    );
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [text]);
  const pages = allowedEntries().filter((one) => text !== "" && containsCaseless(one.title, text));
  /** Up and down between the field and what was found. */
  const step = (event: KeyboardEvent) => {
    if (event.key !== "ArrowDown" && event.key !== "ArrowUp") return;
    event.preventDefault();
    const field = list.current?.parentElement?.querySelector("input");
    const stops = [field, ...(list.current?.querySelectorAll("a") ?? [])];
    const at = stops.indexOf(document.activeElement as HTMLAnchorElement);
    stops[Math.max(0, at + (event.key === "ArrowDown" ? 1 : -1))]?.focus();
  };
  return (
    <Dialog title="Search" close={props.close}>
      {/* biome-ignore lint/a11y/noStaticElementInteractions: the keys belong to the field and links inside */}
      <div class="search" onKeyDown={step}>
        <input
          type="search"
          aria-label="Name, user or client contains"
          placeholder="Queue, exchange, client, user, node …"
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
          onKeyDown={(event) => {
            if (event.key === "Enter") list.current?.querySelector("a")?.click();
          }}
        />
        <ul class="plain hits" ref={list} aria-live="polite">
          {pages.map((one) => (
            <li key={one.title}>
              <a href={href(one.to)} onClick={props.close}>
                {one.title}
              </a>{" "}
              <small>page</small>
            </li>
          ))}
          {hits?.map((hit) => (
            <li key={`${hit.kind} ${hit.vhost} ${hit.name}`}>
              <a href={pageOf(hit)} onClick={props.close}>
                {visible(hit.user_provided_name || hit.name || "(default exchange)")}
              </a>{" "}
              <small>
                {hit.kind}
                {hit.vhost ? ` in ${visible(hit.vhost)}` : ""}
              </small>
            </li>
          ))}
          {hits?.length === 0 && pages.length === 0 && <li class="faint">Nothing has such a name.</li>}
        </ul>
        <p class="trouble">{failure}</p>
      </div>
    </Dialog>
  );
}
