/**
 * Figures that stay current while a page is looked at. One view has the node's stream, where the node has one; everything
 * else, and all of it when the stream breaks, is asked for again every few seconds. A hidden tab asks nothing.
 */

import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { ApiError, fetchApi, get, isLoginRefusal, noAnswer } from "./api";
import { takeEvents, viewOf } from "./events";
import { readAnswer } from "./json";
import { pendingActions, session } from "./session";
import { endLogin, tokenLogin } from "./token";

const SESSION_ENDED =
  "The session has ended, because it has expired or because your user has been changed or deleted. Log in again.";

/** The time since which the node has not answered; 0 while it answers. */
export const silentSince = signal(0);

/** Whether a view has the node's stream. */
export const streaming = signal(false);

export interface Live<T> {
  data: T | undefined;
  /** The error of the last request. `data` may still hold an older answer. */
  error: ApiError | undefined;
  /** When `data` came, in ms. */
  at: number;
  /** Asks at once. */
  again: () => void;
}

/** A view that refreshes at least this often may use the event stream. */
const STREAM_MS = 1000;
/** A stream sends an event each second, so a node that is silent for this long is frozen or unreachable. */
const SILENCE_MS = 4000;
const SLOWEST_MS = 5000;
/** The delay before a node that refused a stream is asked again. */
const REFUSED_MS = 60_000;

/** A browser allows six connections to a host and requests need some, so each tab uses one stream. */
let taken = false;
let refusedUntil = 0;

type Came<T> = (data: T | undefined) => void;

function pause(ms: number, stop: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    stop.addEventListener("abort", () => {
      clearTimeout(timer);
      resolve();
    });
  });
}

function shown(stop: AbortSignal): Promise<void> {
  if (!document.hidden) return Promise.resolve();
  return new Promise((resolve) => {
    const done = () => {
      document.removeEventListener("visibilitychange", done);
      resolve();
    };
    document.addEventListener("visibilitychange", done);
    stop.addEventListener("abort", done);
  });
}

/** Reads one stream until it breaks, the tab is hidden or the view ends. `came(undefined)`: nothing has changed. */
async function read<T>(view: string, stop: AbortSignal, came: Came<T>): Promise<void> {
  const own = new AbortController();
  const end = () => own.abort();
  const hidden = () => document.hidden && end();
  let watch = setTimeout(() => {
    refusedUntil = Date.now() + REFUSED_MS; // A proxy that buffers answers never lets a stream begin.
    end();
  }, SILENCE_MS);
  stop.addEventListener("abort", end);
  document.addEventListener("visibilitychange", hidden);
  try {
    const reader = (await fetchApi("GET", view, undefined, own.signal)).body?.getReader();
    const decoder = new TextDecoder();
    let text = "";
    for (;;) {
      const part = await reader?.read();
      if (!part || part.done) return;
      clearTimeout(watch);
      watch = setTimeout(end, SILENCE_MS);
      const { events, rest } = takeEvents(text + decoder.decode(part.value, { stream: true }));
      text = rest;
      for (const event of events) {
        if (event.kind === "end") {
          came(undefined);
          const said = JSON.parse(event.text) as { status: number; answer?: { reason?: string } };
          throw new ApiError(said.status, said.answer?.reason ?? `${said.status}`);
        }
        streaming.value = true;
        came(event.kind === "data" ? readAnswer<T>(event.text) : undefined);
      }
    }
  } catch (error) {
    if (stop.aborted || document.hidden) return;
    throw error instanceof ApiError ? error : noAnswer();
  } finally {
    clearTimeout(watch);
    stop.removeEventListener("abort", end);
    document.removeEventListener("visibilitychange", hidden);
    streaming.value = false;
  }
}

/** Returns false if no stream is available, in which case the path must be polled. */
async function stream<T>(path: string, stop: AbortSignal, came: Came<T>): Promise<boolean> {
  const view = viewOf(path);
  if (!view || taken || Date.now() < refusedUntil) return false;
  taken = true;
  let began = false;
  try {
    await read<T>(view, stop, (data) => {
      began = true;
      came(data);
    });
    if (!began && !stop.aborted && !document.hidden) refusedUntil = Date.now() + REFUSED_MS;
    return began || stop.aborted || document.hidden;
  } catch (error) {
    if (began || (error as ApiError).status === 0) throw error;
    refusedUntil = Date.now() + REFUSED_MS;
    return false;
  } finally {
    taken = false;
  }
}

/** Keeps one path current until `stop`. */
async function follow<T>(
  path: string,
  everyMs: number,
  stop: AbortSignal,
  came: Came<T>,
  failed: (error: ApiError) => void,
): Promise<void> {
  let wait = everyMs;
  const good: Came<T> = (data) => {
    silentSince.value = 0;
    wait = everyMs;
    if (!stop.aborted) came(data);
  };
  while (!stop.aborted) {
    await shown(stop);
    if (stop.aborted) return;
    try {
      if (everyMs <= STREAM_MS && (await stream(path, stop, good))) continue;
      good(await get<T>(path, stop));
    } catch (error) {
      if (stop.aborted || !(error instanceof ApiError)) return;
      if (isLoginRefusal(error)) {
        if (tokenLogin()) continue; // A stream has outlived its token. The next one uses the renewed token.
        if (session.value && pendingActions.value === 0) endLogin(SESSION_ENDED);
      }
      if (error.status === 0 && silentSince.value === 0) silentSince.value = Date.now();
      wait = Math.min(wait * 2, Math.max(SLOWEST_MS, everyMs));
      failed(error);
    }
    await pause(wait, stop);
  }
}

interface State<T> {
  path: string | null;
  data?: T;
  error?: ApiError;
  at: number;
}

/** The answer to GET `path`, kept current; `null` asks for nothing. */
export function useLive<T>(path: string | null, everyMs = 2000): Live<T> {
  const [state, setState] = useState<State<T>>({ path, at: 0 });
  const [asked, setAsked] = useState(0);
  useEffect(() => {
    if (path === null) return;
    const stop = new AbortController();
    void follow<T>(
      path,
      everyMs,
      stop.signal,
      (data) =>
        setState((before) => {
          const known = data ?? (before.path === path ? before.data : undefined);
          return { path, at: Date.now(), ...(known === undefined ? {} : { data: known }) };
        }),
      (error) => setState((before) => (before.path === path ? { ...before, error } : { path, error, at: 0 })),
    );
    return () => stop.abort();
  }, [path, everyMs, asked]);
  const current = state.path === path ? state : undefined;
  return {
    data: current?.data,
    error: current?.error,
    at: current?.at ?? 0,
    again: () => setAsked((before) => before + 1),
  };
}
