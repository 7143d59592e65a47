/** Search results and the pages that they link to. */

import { href } from "./router";

export interface Hit {
  kind: string;
  name: string;
  vhost?: string;
  /** What a client calls its connection. */
  user_provided_name?: string;
}

/** The page of what was found. */
export function pageOf(hit: Hit): string {
  const vhost = hit.vhost ?? "";
  if (hit.kind === "queue" || hit.kind === "exchange")
    return href([`${hit.kind}s`, vhost, hit.name || "amq.default"]);
  if (hit.kind === "policy" || hit.kind === "operator policy") return href(["policies"], { name: hit.name });
  return href([`${hit.kind}s`, hit.name]);
}
