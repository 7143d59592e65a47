/** The note for figures and lists that lack the part of some nodes. */

import { useLive } from "../live";
import type { Overview } from "../model";

/** The frame and the notes share one request. */
export const useClusterFacts = () =>
  useLive<Overview>("/overview?columns=cluster_name,node,product_name,product_version,absent_nodes", 5000);

/** `what` is the subject of the sentence, in the plural. */
export function AbsentNodes({ what }: { what: string }) {
  const absent = useClusterFacts().data?.absent_nodes;
  if (!absent) return null;
  return (
    <p class="faint">
      {what} do not include {absent.join(", ")}.
    </p>
  );
}
