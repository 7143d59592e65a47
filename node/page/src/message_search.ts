/** Lists or searches a queue's messages, portion after portion, until a page is full, the end, or a cancellation. */

import { useEffect, useRef, useState } from "preact/hooks";
import { get } from "./api";
import { type Looked, withPortion } from "./search_state";

const PAGE = 100;
/** The node answers after this time with what it has, so that the progress can be shown. */
const PORTION_MS = 500;

export interface MessageSearch {
  looked?: Looked | undefined;
  failure?: Error;
  isRunning: boolean;
  /** The time at which it last came to a halt, in ms. */
  at: number;
}

/** `question` is the route's query without its position and its limit. A change begins a new search. */
export function useMessageSearch(address: string, question: string, delayMs: number) {
  const [state, setState] = useState<MessageSearch>({ isRunning: true, at: 0 });
  const running = useRef<AbortController>(undefined);
  const run = async (before: Looked | undefined) => {
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    const wanted = (before?.messages.length ?? 0) + PAGE;
    let looked = before;
    setState((shown) => ({ looked: shown.looked, isRunning: true, at: 0 }));
    try {
      do {
        const asked = new URLSearchParams(question);
        asked.set("limit", String(wanted - (looked?.messages.length ?? 0)));
        asked.set("within", String(PORTION_MS));
        if (looked?.next) asked.set("from", looked.next);
        if (looked?.until) asked.set("until", looked.until);
        const portion = await get<Looked>(`${address}/messages?${asked}`, signal);
        if (signal.aborted) return;
        looked = withPortion(looked, portion);
        if (portion.error) throw new Error(portion.error);
        setState({ looked, isRunning: true, at: 0 });
      } while (looked.next && looked.messages.length < wanted);
      setState({ looked, isRunning: false, at: Date.now() });
    } catch (error) {
      if (!signal.aborted) setState({ looked, failure: error as Error, isRunning: false, at: Date.now() });
    }
  };
  useEffect(() => {
    setState({ isRunning: true, at: 0 });
    const timer = setTimeout(() => void run(undefined), delayMs);
    return () => {
      clearTimeout(timer);
      running.current?.abort();
    };
  }, [address, question]);
  return {
    ...state,
    again: () => void run(undefined),
    more: () => void run(state.looked),
    cancel: () => {
      running.current?.abort();
      setState((shown) => ({ ...shown, isRunning: false, at: Date.now() }));
    },
  };
}
