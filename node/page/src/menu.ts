/** The entries of the menu. */

import { may } from "./session";

export interface Entry {
  title: string;
  to: string[];
  key: string;
  tag: Parameters<typeof may>[0];
  /** Another tag that opens a part of the page. */
  or?: Entry["tag"];
  /** A list of things that live in a virtual host. */
  vhost?: true;
}

const entries: Entry[] = [
  { title: "Overview", to: [], key: "o", tag: "management", vhost: true },
  { title: "Connections", to: ["connections"], key: "c", tag: "management", vhost: true },
  { title: "Channels", to: ["channels"], key: "h", tag: "management", vhost: true },
  { title: "Exchanges", to: ["exchanges"], key: "e", tag: "management", vhost: true },
  { title: "Queues", to: ["queues"], key: "q", tag: "management", vhost: true },
  { title: "MQTT", to: ["mqtt"], key: "t", tag: "management", vhost: true },
  { title: "Nodes", to: ["nodes"], key: "n", tag: "monitoring" },
  { title: "Timeline", to: ["timeline"], key: "i", tag: "management", vhost: true },
  { title: "Failovers", to: ["failovers"], key: "f", tag: "management", vhost: true },
  { title: "Audit", to: ["audit"], key: "a", tag: "management", vhost: true },
  { title: "Users", to: ["users"], key: "u", tag: "administrator" },
  { title: "Virtual Hosts", to: ["vhosts"], key: "v", tag: "administrator" },
  { title: "Policies", to: ["policies"], key: "p", tag: "management", vhost: true },
  { title: "Shovels", to: ["shovels"], key: "s", tag: "monitoring", vhost: true },
  { title: "Federation", to: ["federation"], key: "r", tag: "monitoring", or: "policymaker", vhost: true },
  { title: "Limits", to: ["limits"], key: "l", tag: "administrator" },
  { title: "Definitions", to: ["definitions"], key: "d", tag: "administrator" },
];

const isAllowed = (entry: Entry) => may(entry.tag) || may(entry.or ?? entry.tag);

/** The entries that the user's tags allow. */
export const allowedEntries = () => entries.filter(isAllowed);

/** Pages that are open to the same users as another page. The empty name is the overview. */
const OPEN_LIKE = new Map([
  ["balancing", "nodes"],
  ["migration", "nodes"],
  ["federation-upstreams", "federation"],
  ["vhosts", ""],
  ["limits", ""],
]);

/** The tag that the user lacks for the page at this address, if any. */
export function missingTag([page = ""]: string[]): Entry["tag"] | undefined {
  const entry = entries.find((one) => one.to[0] === (OPEN_LIKE.get(page) ?? page));
  return entry && !isAllowed(entry) ? entry.tag : undefined;
}
