/**
 * A table of any length: the node sorts and cuts it, the document holds only the rows in view. All rows have one height.
 */

import { useEffect, useRef, useState } from "preact/hooks";
import { count } from "../format";
import { useLive } from "../live";
import type { Page } from "../model";
import { inView, ROW, type Window } from "../rows";
import { Trouble } from "./basics";
import { Cells, type Column, Head, type Order, useSteady } from "./table";

const SIZE = 100;

export function LongTable<T>(props: {
  caption: string;
  columns: Column<T>[];
  order: Order;
  /** The list's address without `page` and `page_size`. */
  path: string;
  id: (row: T) => string;
  empty: string;
  /** Called with each new answer. */
  seen?: (answer: Page<T>) => void;
  /** A change of this number triggers an immediate reload. */
  version?: number;
}) {
  const body = useRef<HTMLTableSectionElement>(null);
  const [view, setView] = useState<Window>({ first: 0, last: 50 });
  const page = Math.floor(view.first / SIZE);
  const next = Math.floor(Math.max(view.first, view.last - 1) / SIZE);
  const glue = props.path.includes("?") ? "&" : "?";
  const address = (number: number) => `${props.path}${glue}page=${number + 1}&page_size=${SIZE}`;
  const here = useLive<Page<T>>(address(page), 1000);
  const beyond = useLive<Page<T>>(next === page ? null : address(next));
  const answer = here.data ?? beyond.data;
  // Between two answers the table keeps its height: else the window would jump.
  const known = useRef<Page<T> | null>(null);
  if (answer) known.current = answer;
  const total = known.current?.filtered_count ?? 0;

  useEffect(() => {
    if (answer) props.seen?.(answer);
  }, [answer]);
  useEffect(() => {
    if (!props.version) return;
    here.again();
    beyond.again();
  }, [props.version]);
  useEffect(() => {
    const look = () => {
      const top = body.current?.getBoundingClientRect().top ?? 0;
      const now = inView(top, innerHeight, total);
      setView((before) => (before.first === now.first && before.last === now.last ? before : now));
    };
    look();
    addEventListener("scroll", look, { passive: true });
    addEventListener("resize", look);
    return () => {
      removeEventListener("scroll", look);
      removeEventListener("resize", look);
    };
  }, [total]);

  // Handles a list that has shrunk to end above the scroll position.
  useEffect(() => {
    if (here.error?.status === 400 && page > 0) scrollTo(0, 0);
  }, [here.error]);

  const rows = new Map<number, T>();
  for (const part of [known.current, here.data, beyond.data])
    part?.items.forEach((row, at) => {
      rows.set((part.page - 1) * SIZE + at, row);
    });
  const visible: T[] = [];
  for (let at = view.first; at < Math.min(view.last, total); at++) {
    const row = rows.get(at);
    if (row) visible.push(row);
  }
  const { shown, events } = useSteady(visible, props.id, `${props.path} ${view.first}`);
  const below = Math.max(0, total - view.first - (shown?.length ?? 0));
  const gap = (height: number) =>
    height > 0 && (
      <tr class="gap">
        <td colSpan={props.columns.length} style={{ height: `${height}px` }} />
      </tr>
    );
  return (
    <>
      <Trouble error={here.error} at={here.at} />
      <div class="scroll long">
        <table aria-rowcount={total + 1}>
          <caption class="hidden">{props.caption}</caption>
          <Head columns={props.columns} order={props.order} />
          <tbody ref={body} {...events}>
            {gap(view.first * ROW)}
            {shown?.map((row, at) => (
              <tr key={props.id(row)} aria-rowindex={view.first + at + 2}>
                <Cells columns={props.columns} row={row} />
              </tr>
            ))}
            {gap(below * ROW)}
            {answer && total === 0 && (
              <tr>
                <td colSpan={props.columns.length} class="faint">
                  {props.empty}
                </td>
              </tr>
            )}
          </tbody>
        </table>
      </div>
      <p class="faint" aria-live="polite">
        {known.current && `${count(total)} of ${count(known.current.total_count)}`}
      </p>
    </>
  );
}
