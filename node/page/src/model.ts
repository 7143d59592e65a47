/** The parts of the management API's answers that the page reads. Any field may be missing, for a silent node or before the first sample. */

export interface Rate {
  rate?: number;
  /** Newest first; null where the figure is not known. */
  samples?: { sample: number | null; timestamp: number }[];
}

/** `publish` and `publish_details` and so on. */
export type Stats = { [name: string]: number | Rate | undefined };

/** Present while no leader gives the numbers of messages. */
export type Counts = "estimated" | "unknown";

/** Why totals lack figures. */
export interface Gaps {
  counts?: Counts;
  unavailable_queues?: number;
  /** Most of the unavailable queues are only waiting for their elections. */
  recovering?: boolean;
  absent_nodes?: string[];
}

/** A queue whose publishers are held back. */
export interface HeldQueue {
  vhost: string;
  name: string;
  delayed_exchange?: boolean;
  reason: string;
  publisher_count: number;
  publishers: { user: string; connection: string }[];
}

export interface Overview extends Gaps {
  held_queues?: HeldQueue[];
  cluster_name: string;
  node: string;
  product_name?: string;
  product_version?: string;
  rabbitmq_version: string;
  message_stats?: Stats;
  queue_totals?: Stats;
  object_totals: Record<string, number>;
  churn_rates?: Stats;
  listeners?: { node: string; protocol: string; ip_address: string; port: number }[];
}

export interface Node {
  name: string;
  type: string;
  zone?: string;
  running: boolean;
  /** The time of its orderly stop, if it has not been back since. */
  stopped_at?: number;
  being_drained?: boolean;
  standing?: string;
  mem_used?: number;
  mem_limit?: number;
  mem_alarm?: boolean;
  disk_free?: number;
  disk_free_limit?: number;
  disk_free_alarm?: boolean;
  fd_used?: number;
  fd_total?: number;
  sockets_used?: number;
  sockets_total?: number;
  uptime?: number;
  partitions?: string[];
  cluster_links?: ClusterLink[];
  /** Queues that this node leads, and copies that it keeps. */
  queues_led?: number;
  queue_copies?: number;
  applications?: { name: string; version: string }[];
  [other: string]: unknown;
}

/** How one node sees another. */
export interface ClusterLink {
  name: string;
  state?: "up" | "down";
  rtt_ms?: number;
  silent_ms?: number;
}

/** One node's copy of a queue. */
export interface Copy {
  node: string;
  state: string;
  lag_entries?: number;
  lag_ms?: number;
}

export interface SettingSource {
  value: unknown;
  source: string;
  /** The name of the argument or of the policy's key. */
  key?: string;
  policy?: string;
}

export interface Setting extends SettingSource {
  name: string;
  /** The values that were given and do not apply. */
  unused: SettingSource[];
}

export interface FormerArguments {
  type: string;
  arguments: Record<string, unknown>;
  replaced_ms: number;
  last_used_ms: number;
}

export interface Queue {
  name: string;
  vhost: string;
  former_arguments?: FormerArguments[];
  type?: string;
  durable?: boolean;
  exclusive?: boolean;
  auto_delete?: boolean;
  arguments?: Record<string, unknown>;
  state?: string;
  node?: string;
  leader?: string;
  members?: string[];
  online?: string[];
  copies?: Copy[];
  confirm_discs?: number;
  compat_level?: string;
  policy?: string;
  operator_policy?: string;
  effective_settings?: Setting[];
  consumers?: number;
  messages?: number;
  messages_details?: Rate;
  counts?: Counts;
  counted_on?: string;
  messages_ready?: number;
  messages_unacknowledged?: number;
  message_bytes?: number;
  stored_bytes?: number;
  /** The reason for which its publishers are held back; empty if they are not. */
  held?: string;
  message_bytes_unacknowledged?: number;
  memory?: number;
  message_stats?: Stats;
  consumer_details?: Consumer[];
  oldest_message_age_ms?: number | null;
  /** The cause for which the queue is stuck; empty if it is not. */
  stuck?: string;
  /** The reason why its messages are meant to wait; empty if they are not. */
  parked?: string;
  /** The policy key whose limit makes the ready messages wait; empty if none does. */
  limited_by?: string;
  protected?: boolean;
  message_account?: MessageAccount | null;
}

export interface Deaths {
  expired: number;
  dropped: number;
  rejected: number;
}

export interface MessageAccount extends Deaths {
  since: number;
  initial: number;
  received: number;
  acknowledged: number;
  dead_lettered: number;
  dead_lettered_as?: Deaths;
  purged: number;
  removed: number;
  refused: number;
  duplicates: number;
}

export interface Consumer {
  consumer_tag: string;
  ack_required: boolean;
  prefetch_count: number;
  active?: boolean;
  activity_status?: string;
  channel_details?: { name: string; connection_name?: string; peer_host?: string; user?: string };
  queue?: { name: string; vhost: string };
}

export interface Exchange {
  name: string;
  vhost: string;
  type: string;
  durable: boolean;
  auto_delete: boolean;
  internal: boolean;
  messages_delayed?: number;
  arguments: Record<string, unknown>;
  policy?: string;
  message_stats?: Stats;
}

export interface Binding {
  source: string;
  vhost: string;
  destination: string;
  destination_type: "queue" | "exchange";
  routing_key: string;
  arguments: Record<string, unknown>;
  properties_key: string;
}

export interface Connection {
  name: string;
  user_provided_name?: string;
  user?: string;
  vhost?: string;
  node?: string;
  state?: string;
  protocol?: string;
  ssl?: boolean;
  channels?: number;
  connected_at?: number;
  peer_host?: string;
  peer_port?: number;
  recv_oct?: number;
  send_oct?: number;
  recv_oct_details?: Rate;
  send_oct_details?: Rate;
  timeout?: number;
  client_properties?: Record<string, unknown>;
  blocked_by?: string;
  /** Why its publishes wait, or have waited in the last seconds. */
  wait_text?: string | null;
  memory?: number;
  container_id?: string;
}

/** A link of an AMQP 1.0 session. A target without an address is an anonymous relay. */
export interface SessionLink {
  handle: number;
  link_name: string;
  source_address?: string | null;
  target_address?: string | null;
  queue_name?: string;
  credit: number;
  delivery_count: number;
}

export interface Session {
  channel_number: number;
  incoming_window: number;
  remote_incoming_window: number;
  outgoing_unsettled_deliveries: number;
  incoming_links: SessionLink[];
  outgoing_links: SessionLink[];
}

export interface StreamPublisher {
  publisher_id: number;
  queue: { name: string; vhost: string };
  reference?: string;
  published: number;
  confirmed: number;
  errored: number;
}

export interface StreamConsumer {
  subscription_id: number;
  queue: { name: string; vhost: string };
  active: boolean;
  consumed: number;
  offset: number;
  offset_lag: number;
  credits: number;
}

export interface Channel {
  name: string;
  number: number;
  vhost?: string;
  user?: string;
  node?: string;
  state?: string;
  consumer_count?: number;
  prefetch_count?: number;
  messages_unacknowledged?: number;
  messages_unconfirmed?: number;
  messages_uncommitted?: number;
  confirm?: boolean;
  transactional?: boolean;
  message_stats?: Stats;
  connection_details?: { name: string };
  consumer_details?: Consumer[];
}

export interface User {
  name: string;
  tags: string[] | string;
  limits?: Record<string, number>;
}

export interface Permission {
  user: string;
  vhost: string;
  configure: string;
  write: string;
  read: string;
}

export interface Vhost extends Gaps {
  name: string;
  description?: string;
  tags?: string[];
  tracing?: boolean;
  messages?: number;
  messages_ready?: number;
  messages_unacknowledged?: number;
  stored_bytes?: number;
  default_queue_type?: string;
  message_stats?: Stats;
  cluster_state?: Record<string, string>;
}

export interface Shovel {
  vhost: string;
  name: string;
  /** Blocked: the destination takes nothing for now. */
  state: "starting" | "running" | "blocked" | "terminated";
  /** Why it does not run. */
  reason?: string;
  /** Names the brokers whose certificates it does not verify. */
  warning?: string;
  src_uri?: string;
  src_queue?: string;
  src_exchange?: string;
  src_address?: string;
  dest_uri?: string;
  dest_queue?: string;
  dest_exchange?: string;
  dest_address?: string;
  forwarded?: number;
  /** Messages until it deletes itself. */
  remaining?: number;
}

export interface Policy {
  vhost: string;
  name: string;
  pattern: string;
  "apply-to": string;
  definition: Record<string, unknown>;
  priority: number;
}

interface AnyMessage {
  payload: string;
  payload_encoding: "string" | "base64";
  payload_bytes: number;
  redelivered: boolean;
  exchange: string;
  routing_key: string;
  properties: Record<string, unknown> & { headers?: Record<string, unknown> };
}

/** A message fetched as with basic.get. */
export interface GotMessage extends AnyMessage {
  message_count: number;
}

/** A message that is inspected without being removed. */
export interface Message extends AnyMessage {
  id: string;
  /** Only in a stream. */
  offset?: number;
  /** In ms since 1970. */
  arrived_at?: number;
  delivery_count?: number;
  /** The holder of an unacknowledged message; null if the client used basic.get. */
  holder?: { channel: string; consumer_tag: string; user: string } | null;
}

/** What `rabbitmqctl explain` says. */
export interface Explanation {
  refused_declaration?: { node: string; age_ms: number; error: string; command: string; advice: string };
  ok: boolean;
  text: string;
  reasons: string[];
  /** For a queue: the causes that were checked and ruled out. */
  ruled_out?: string[];
}

export interface Page<T> {
  items: T[];
  filtered_count: number;
  total_count: number;
  page: number;
  page_count: number;
  page_size: number;
}

export const tagsOf = (user: User): string[] =>
  typeof user.tags === "string" ? user.tags.split(",").filter((tag) => tag !== "") : user.tags;

/** The rate beside a counter; undefined before there is one. */
export function rateOf(stats: Stats | undefined, name: string): number | undefined {
  const details = stats?.[`${name}_details`];
  return typeof details === "object" ? details.rate : undefined;
}

export function countOf(stats: Stats | undefined, name: string): number | undefined {
  const found = stats?.[name];
  return typeof found === "number" ? found : undefined;
}
