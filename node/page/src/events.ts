/** The node's live views: which paths have one, and how their events are read. */

/** What `GET /live` calls the path `/queues/%2F/orders?a=b`; undefined where there is no such view. */
export function viewOf(path: string): string | undefined {
  const [names = "", query = ""] = path.split(/\?(.*)/s);
  const [kind, ...rest] = names.slice(1).split("/");
  const known =
    rest.length === 0
      ? ["overview", "nodes", "queues"].includes(kind ?? "")
      : kind === "queues" && rest.length <= 2;
  if (!known) return undefined;
  const view = new URLSearchParams({ view: [rest.length === 2 ? "queue" : kind, ...rest].join("/") });
  return `/live?${view}${query ? `&${query}` : ""}`;
}

export interface ServerEvent {
  kind: "data" | "same" | "end";
  text: string;
}

/** Returns the complete events at the start of `text`, and the remaining text. */
export function takeEvents(text: string): { events: ServerEvent[]; rest: string } {
  const parts = text.split("\n\n");
  const rest = parts.pop() ?? "";
  const events = parts.map((part): ServerEvent => {
    const lines = part.split("\n");
    const data = lines.flatMap((line) => (line.startsWith("data:") ? [line.slice(5).trimStart()] : []));
    if (data.length === 0) return { kind: "same", text: "" };
    return { kind: lines.includes("event: end") ? "end" : "data", text: data.join("\n") };
  });
  return { events, rest };
}
