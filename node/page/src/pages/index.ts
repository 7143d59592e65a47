/** The pages that the browser loads after the first one. */

import { signal } from "@preact/signals";
import type * as Rest from "./rest";

/** All pages but the first, once they are loaded. */
export const rest = signal<typeof Rest | null>(null);

const RETRY_MS = 2000;

export function loadRest(): void {
  import("./rest").then(
    (loaded) => {
      rest.value = loaded;
    },
    () => setTimeout(loadRest, RETRY_MS),
  );
}
