/** Keeps one user's view from the next user of the same tab. */

import { computed, effect } from "@preact/signals";
import { session } from "./session";

let firstUser: string | undefined;
/** The address that was shown when the last session ended. */
let leftAt: string | undefined;

/** Whether the page may be drawn. It is loaded anew for another user, so no state of any module survives. */
export const isOwnVisit = computed(() => {
  firstUser ??= session.value?.name;
  return session.value?.name === firstUser;
});

export function watchVisits(): void {
  effect(() => {
    if (!session.value) leftAt = location.hash;
    else if (!isOwnVisit.value) {
      // A link that was opened after the last session belongs to the new user.
      if (location.hash === leftAt) history.replaceState(null, "", "#/");
      location.reload();
    }
  });
}
