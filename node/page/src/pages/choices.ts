import { useLive } from "../live";
import type { Vhost } from "../model";
import { vhost } from "../router";

/** The names of the virtual hosts that the user may see, for forms. */
export function useVhosts(): string[] {
  return useLive<Vhost[]>("/vhosts?columns=name", 30_000).data?.map((one) => one.name) ?? ["/"];
}

interface Choices {
  policy_targets: string[];
  queue_types: string[];
  exchange_types: string[];
  vhost_limits: string[];
  user_limits: string[];
  ack_modes: string[];
}

/** The lists from which forms let the user choose, as the node has them. Each is empty until it arrives. */
export function useChoices(): (list: keyof Choices) => string[] {
  const choices = useLive<Choices>("/choices", 30_000).data;
  return (list) => choices?.[list] ?? [];
}

/** The virtual host that a new object most likely belongs to. */
export const likelyVhost = (names: string[]) =>
  vhost.value || (names.includes("/") ? "/" : (names[0] ?? "/"));
