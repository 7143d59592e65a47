/** Which rows a table shows, and in which order. */

/** The test of every filter in the page. Capitals are compared, because some have two small forms. */
export const containsCaseless = (text: string, part: string) =>
  text.toUpperCase().includes(part.toUpperCase());

/** Sorted by the column; rows without a value come last in both directions. */
export function sorted<T>(
  rows: T[],
  column: { by?: (row: T) => string | number | undefined } | undefined,
  reverse: boolean,
): T[] {
  const by = column?.by;
  if (!by) return rows;
  const keyed = rows.map((row) => ({ row, key: by(row) }));
  keyed.sort((a, b) => {
    if (a.key === undefined || b.key === undefined)
      return (a.key === undefined ? 1 : 0) - (b.key === undefined ? 1 : 0);
    const order = a.key < b.key ? -1 : a.key > b.key ? 1 : 0;
    return reverse ? -order : order;
  });
  return keyed.map(({ row }) => row);
}

/** The rows in the places where they stand already; a new row takes the place of one that is gone, or the end. */
export function steady<T>(places: string[], rows: T[], id: (row: T) => string): T[] {
  const byId = new Map(rows.map((row) => [id(row), row]));
  const fresh = rows.filter((row) => !places.includes(id(row)));
  const kept = places.flatMap((place) => byId.get(place) ?? fresh.shift() ?? []);
  return [...kept, ...fresh];
}

/** As the style sheet has it for `.long tr`. */
export const ROW = 36;
/** Rows drawn above and below the window, so that a turn of the wheel shows no gap. */
const MORE = 10;

export interface Window {
  first: number;
  last: number;
}

/** Which of `total` rows are in view, when the first row's upper edge is at `top` in a window of `height`. */
export function inView(top: number, height: number, total: number): Window {
  const first = Math.max(0, Math.floor(-top / ROW) - MORE);
  const last = Math.min(total, Math.ceil((height - top) / ROW) + MORE);
  return { first: Math.min(first, Math.max(0, total - 1)), last: Math.max(last, 0) };
}
