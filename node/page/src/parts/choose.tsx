/** Rows that the user has chosen, to do one thing to all of them. */

import { useState } from "preact/hooks";
import type { Column } from "./table";

export interface Choice<T> {
  chosen: T[];
  column: Column<T>;
  clear: () => void;
}

/** `name` gives the row's label for screen readers. The ticks are dropped when `scope` changes. */
export function useChoice<T>(id: (row: T) => string, name: (row: T) => string, scope = ""): Choice<T> {
  const [ticks, setTicks] = useState({ scope, rows: new Map<string, T>() });
  if (ticks.scope !== scope) setTicks({ scope, rows: new Map() });
  const chosen = ticks.scope === scope ? ticks.rows : new Map<string, T>();
  const setChosen = (rows: Map<string, T>) => setTicks({ scope, rows });
  const toggle = (row: T) => {
    const next = new Map(chosen);
    if (!next.delete(id(row))) next.set(id(row), row);
    setChosen(next);
  };
  return {
    chosen: [...chosen.values()],
    clear: () => setChosen(new Map()),
    column: {
      id: "choose",
      width: "2.4em",
      title: <span class="hidden">Chosen</span>,
      cell: (row) => (
        <input
          type="checkbox"
          aria-label={`Choose ${name(row)}`}
          checked={chosen.has(id(row))}
          onChange={() => toggle(row)}
        />
      ),
    },
  };
}
