/** Keyboard shortcuts, which work everywhere outside input fields. */

import { signal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import type { Entry } from "./menu";
import { go } from "./router";

/** The dialog that a key has opened. */
export const opened = signal<"search" | "help" | null>(null);

/** Focuses the first link or button of the next or previous row, so that `Enter` opens it. */
function step(by: 1 | -1): void {
  const rows = [...document.querySelectorAll<HTMLElement>("main tbody tr")].filter((row) =>
    row.querySelector("a, button"),
  );
  const at = rows.findIndex((row) => row.contains(document.activeElement));
  const next = rows[at < 0 ? 0 : Math.min(rows.length - 1, Math.max(0, at + by))];
  next?.querySelector<HTMLElement>("a, button")?.focus();
}

/** `g` was pressed: the next key names a page, also when the menu was drawn again meanwhile. */
let awaited = false;

export function useKeys(shown: Entry[]): void {
  // A layout effect, because a plain effect would miss the keys of the page's first 100 ms.
  useLayoutEffect(() => {
    const pressed = (event: KeyboardEvent) => {
      const at = event.target as HTMLElement;
      if (at.matches("input:not([type=checkbox]), textarea, select") || at.closest("dialog")) return;
      if (event.ctrlKey || event.metaKey || event.altKey) return;
      const page = awaited ? shown.find((entry) => entry.key === event.key) : undefined;
      const second = awaited;
      awaited = event.key === "g" && !awaited;
      if (page) return go(page.to);
      if (second) return;
      const acts: Record<string, () => void> = {
        "/": () => {
          opened.value = "search";
        },
        "?": () => {
          opened.value = "help";
        },
        f: () => document.querySelector<HTMLElement>("input.filter")?.focus(),
        j: () => step(1),
        k: () => step(-1),
      };
      const act = acts[event.key];
      if (!act) return;
      event.preventDefault();
      act();
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, [shown]);
}
