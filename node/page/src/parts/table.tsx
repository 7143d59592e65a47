/** A table whose order and filter are in the address. */

import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import { refine, route } from "../router";
import { containsCaseless, sorted, steady } from "../rows";

export interface Column<T> {
  id: string;
  title: ComponentChildren;
  cell: (row: T) => ComponentChildren;
  /** What to sort by; without it the column cannot be sorted. */
  by?: (row: T) => string | number | undefined;
  number?: boolean;
  /** Left out on narrow screens. */
  wide?: boolean;
  /** In a table whose rows come and go: so that columns keep their place. */
  width?: string;
  /** The same on narrow screens. */
  narrow?: string;
  /** In a long table: the cell holds a name of any length, which may be cut. No other cell is. */
  clipped?: boolean;
}

export interface Order {
  column: string;
  reverse: boolean;
}

export function orderOf(query: URLSearchParams, standard: string): Order {
  const column = query.get("sort") ?? standard;
  return { column, reverse: query.get("reverse") === "true" };
}

/** Keeps rows from moving away from under the pointer: a row that is about to be clicked stays where it is. */
export function useSteady<T>(rows: T[] | undefined, id: (row: T) => string, order: string) {
  const held = useRef<{ places: string[]; order: string; pointed: boolean }>({
    places: [],
    order,
    pointed: false,
  });
  const now = held.current;
  const shown = rows && now.pointed && now.order === order ? steady(now.places, rows, id) : rows;
  held.current = { ...now, places: shown?.map(id) ?? now.places, order };
  const point = (pointed: boolean) => () => {
    held.current.pointed = pointed;
  };
  return { shown, events: { onPointerEnter: point(true), onPointerLeave: point(false) } };
}

const classes = (column: { number?: boolean; wide?: boolean; clipped?: boolean }) =>
  `${column.number ? "number" : ""} ${column.wide ? "wide" : ""} ${column.clipped ? "clipped" : ""}`;

export function Head<T>(props: { columns: Column<T>[]; order: Order }) {
  const { order } = props;
  const sortBy = (id: string) =>
    refine({ sort: id, reverse: order.column === id && !order.reverse ? "true" : null });
  return (
    <thead>
      <tr>
        {props.columns.map((one) => (
          <th
            key={one.id}
            scope="col"
            class={classes(one)}
            style={one.width ? { "--width": one.width, "--narrow": one.narrow ?? one.width } : undefined}
            aria-sort={
              one.by && order.column === one.id ? (order.reverse ? "descending" : "ascending") : undefined
            }
          >
            {one.by ? (
              <button type="button" class="sort" onClick={() => sortBy(one.id)}>
                {one.title}
                <span aria-hidden="true">{order.column === one.id ? (order.reverse ? " ▾" : " ▴") : ""}</span>
              </button>
            ) : (
              one.title
            )}
          </th>
        ))}
      </tr>
    </thead>
  );
}

export function Cells<T>(props: { columns: Column<T>[]; row: T }) {
  return (
    <>
      {props.columns.map((one) => (
        <td key={one.id} class={classes(one)}>
          {one.cell(props.row)}
        </td>
      ))}
    </>
  );
}

export function Table<T>(props: {
  caption: string;
  columns: Column<T>[];
  rows: T[] | undefined;
  /** The row's identity, so that it keeps its place in the document. */
  id: (row: T) => string;
  empty: string;
  standard?: string;
}) {
  const order = orderOf(route.value.query, props.standard ?? "");
  const column = props.columns.find((one) => one.id === order.column);
  const rows = props.rows && sorted(props.rows, column, order.reverse);
  const { shown, events } = useSteady(rows, props.id, `${order.column} ${order.reverse}`);
  return (
    <div class="scroll">
      <table>
        <caption class="hidden">{props.caption}</caption>
        <Head columns={props.columns} order={order} />
        <tbody {...events}>
          {shown?.map((row) => (
            <tr key={props.id(row)}>
              <Cells columns={props.columns} row={row} />
            </tr>
          ))}
          {rows?.length === 0 && (
            <tr>
              <td colSpan={props.columns.length} class="faint">
                {props.empty}
              </td>
            </tr>
          )}
        </tbody>
      </table>
    </div>
  );
}

/** Narrows a list while the user types. */
export function Filter(props: { label: string }) {
  return (
    <input
      type="search"
      class="filter"
      aria-label={props.label}
      placeholder={props.label}
      title="f"
      value={route.value.query.get("name") ?? ""}
      onInput={(event) => refine({ name: event.currentTarget.value })}
    />
  );
}

/** The rows that have the filter's text in one of their `texts`. */
export function matching<T>(rows: T[] | undefined, texts: (row: T) => (string | undefined)[]) {
  const wanted = route.value.query.get("name") ?? "";
  return wanted === "" ? rows : rows?.filter((row) => containsCaseless(texts(row).join(" "), wanted));
}
