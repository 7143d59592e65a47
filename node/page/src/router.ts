/**
 * The address behind `#` says what is shown: names of objects, then how a list is sorted and filtered.
 * The forms are those of RabbitMQ's page, so that links in runbooks and alerts open.
 */

import { signal } from "@preact/signals";

export interface Route {
  /** `#/queues/%2F/orders?sort=name` has the parts `queues`, `/`, `orders`. */
  parts: string[];
  query: URLSearchParams;
}

export function parse(hash: string): Route {
  const [names = "", query = ""] = hash.replace(/^#/, "").split(/\?(.*)/s);
  const parts = names
    .split("/")
    .filter((part) => part !== "")
    .map((part) => {
      try {
        return decodeURIComponent(part);
      } catch {
        return part;
      }
    });
  return { parts, query: new URLSearchParams(query) };
}

export function href(parts: string[], query?: Record<string, string>): string {
  const names = parts.map((part) => `/${encodeURIComponent(part)}`).join("") || "/";
  const asked = new URLSearchParams(query).toString();
  return `#${names}${asked ? `?${asked}` : ""}`;
}

export const route = signal<Route>(parse(typeof location === "undefined" ? "" : location.hash));

/** The virtual host that lists are narrowed to; empty: all of them. */
export const vhost = signal(route.value.query.get("vhost") ?? "");

/** Where each menu entry was left, so that the menu returns there. */
export const lastView = new Map<string, string>();

function remember(hash: string): void {
  const [page] = route.value.parts;
  if (route.value.parts.length === 1 && page) lastView.set(page, hash);
}

export function follow(): void {
  const read = () => {
    route.value = parse(location.hash);
    vhost.value = route.value.query.get("vhost") ?? vhost.value;
    remember(location.hash);
    scrollTo(0, 0);
  };
  addEventListener("hashchange", read);
  read();
}

export const go = (parts: string[], query?: Record<string, string>) => {
  location.hash = href(parts, query);
};

/** Changes the query of this view without a step in the browser's history. `null` removes a key. */
export function refine(changes: Record<string, string | null>): void {
  const query = new URLSearchParams(route.value.query);
  for (const [key, value] of Object.entries(changes)) {
    if (value === null || value === "") query.delete(key);
    else query.set(key, value);
  }
  const hash = href(route.value.parts, Object.fromEntries(query));
  history.replaceState(null, "", hash);
  route.value = parse(hash);
  remember(hash);
}

/** Returns to the first page, and forgets the virtual host and the views that the user had chosen. */
export function forgetViews(): void {
  vhost.value = "";
  lastView.clear();
  history.replaceState(null, "", location.pathname + location.search);
  route.value = parse("");
}

export function chooseVhost(name: string): void {
  vhost.value = name;
  lastView.clear();
  refine({ vhost: name });
}
