/** Every page but the first: loaded while the first is looked at, so that they open also when the node has just died. */

import type { ComponentType } from "preact";
import { Audit } from "./audit";
import { Balancing } from "./balancing";
import { ChannelPage, Channels } from "./channels";
import { ConnectionPage } from "./connection";
import { Connections } from "./connections";
import { Definitions } from "./definitions";
import { ExchangePage } from "./exchange";
import { Exchanges } from "./exchanges";
import { Failovers } from "./failovers";
import { Federation } from "./federation";
import { MessagesPage } from "./messages";
import { MigrationPage } from "./migration";
import { Mqtt } from "./mqtt";
import { NodePage, Nodes } from "./nodes";
import { Policies } from "./policies";
import type { PageProps } from "./props";
import { QueuePage } from "./queue";
import { Queues } from "./queues";
import { Shovels } from "./shovels";
import { Timeline } from "./timeline";
import { UserPage } from "./user";
import { Users } from "./users";
import { Limits, VhostPage, Vhosts } from "./vhosts";

export { ConfirmDialog } from "../parts/confirm";
export { Help } from "../parts/help";
export { Search } from "../parts/search";

type Page = ComponentType<PageProps>;

/** The pages for each first part of a URL, indexed by the number of names that follow. Index 0 is the list. */
const pages: Record<string, Page[]> = {
  connections: [Connections, ConnectionPage],
  channels: [Channels, ChannelPage],
  exchanges: [Exchanges, Exchanges, ExchangePage],
  queues: [Queues, Queues, QueuePage, MessagesPage],
  mqtt: [Mqtt],
  nodes: [Nodes, NodePage],
  balancing: [Balancing],
  timeline: [Timeline],
  failovers: [Failovers],
  audit: [Audit],
  users: [Users, UserPage],
  vhosts: [Vhosts, VhostPage],
  policies: [Policies],
  shovels: [Shovels],
  federation: [Federation],
  "federation-upstreams": [Federation],
  migration: [MigrationPage],
  limits: [Limits],
  definitions: [Definitions],
};

export function pageFor(parts: string[]): Page | undefined {
  const kinds = pages[parts[0] ?? ""];
  return kinds?.[Math.min(parts.length, kinds.length) - 1];
}
