# The sections of docs/reference/metrics.md. A metric goes into the first section whose pattern matches the
# beginning of its name.
sections:
  - title: Conditions
    names: warren_conditions
    text: This metric is only on `/metrics/conditions`, and describes the whole cluster, so aggregate it with `max()`. The `kind` is a [condition](conditions.md), or `not_examined` for the parts that the survey has missed.
  - title: Availability and failovers
    names: warren_(failover|queues_(by_state|estimated|on_one_disc)|node_warnings|member_|sick_)
  - title: Latency
    names: warren_(confirm|fsync)_
  - title: Replication and links
    names: warren_(replica_|link_|clock_|kept_log_)|erlang_vm_dist_|rabbitmq_unreachable_
    text: The label `peer` names another node. A node without a cluster has no metrics of links.
  - title: Old and stuck messages
    names: warren_(oldest_|stuck_|pinned_)
    text: See [old, stuck and missing messages](../repair/message-accounting.md).
  - title: Waiting publishers
    names: warren_(held_|blocked_|publish_window|store_behind)
    text: See [flow control](../develop/flow-control.md). Aggregate the metrics of held queues with `max()`, because they describe the whole cluster.
  - title: Outages
    names: warren_outage_
    text: See [outages](../develop/outages.md).
  - title: Memory
    names: warren_(memory|samples)_
    text: See [the memory budget](../repair/resources.md#the-memory-budget).
  - title: Threads
    names: warren_(loop_|io_thread_|long_turns|turn_|management_)
    text: A *turn* is one piece of work on the node's event loop, during which clients wait. The metrics of [I/O threads](../operate/cores.md) are absent on a node that has none.
  - title: Damaged data
    names: warren_(scrub_|repaired_|queues_damaged|copy_comparisons|outvoted_)
    text: See [damaged data](../repair/damaged-data.md). A RAM node has no metrics of scrubs and repairs.
  - title: Internal faults
    names: warren_(out_of_service_|internal_faults)
    text: See [queues that are out of service](../repair/out-of-service.md).
  - title: Balancing
    names: warren_balancing_
    text: Every node reports the [balancing](../operate/balancing.md) of the whole cluster, so aggregate with `max()`.
  - title: Quotas and stored state
    names: warren_(quota_|vhost_|mqtt_)
    text: Every node reports the whole cluster, so aggregate with `max()`. The metrics of [quotas](../operate/quotas.md) are absent until a limit is set.
  - title: Backups and standbys
    names: warren_(last_backup_|site_|standby)
    labels: [rabbitmq_cluster]
    text: |
      Every node reports the whole cluster, so aggregate with `max()`. The metrics of [backups](../operate/backup.md) are absent before the first backup.
      Only a [standby](../operate/standby.md) reports its link and its lag, and it omits a lag that is unknown.
  - title: Shovels and federation
    names: (warren|rabbitmq)_(shovel|federation)
  - title: Messages by protocol
    names: rabbitmq_(global_|message_size)|warren_commits_
    text: AMQP 0-9-1 always has series. Another protocol has them once a client has used it.
  - title: Sums over queues and exchanges
    names: rabbitmq_(queue|exchange|raft)|warren_queue_exchange_
    text: A queue counts only on the node that leads it, so `sum()` over the nodes gives the cluster's figure.
  - title: Sums over clients
    names: rabbitmq_(connection|channel|consumers|auth_)
  - title: The process and its host
    names: rabbitmq_|warren_log_lines
  - title: Further metrics
    names: warren_

# The tables of node/http/metrics/object_columns.h.
objects:
  kQueueColumns:
    title: Queues
    text: The labels are `vhost` and `queue`. The series come from the node that leads the queue.
  kConnectionColumns:
    title: Connections
    text: The label `connection` is the `pid` that `rabbitmqctl list_connections pid name` shows.
  kChannelColumns:
    title: Channels
    text: The label `channel` is the `pid` that `rabbitmqctl list_channels pid name` shows.
  kExchangeColumns:
    title: Exchanges
    text: The labels are `vhost` and `exchange`. The series come from the publisher's node.
  kQueueExchangeColumns:
    title: Pairs of a queue and an exchange
    text: The labels are `vhost`, `exchange` and `queue`. The series come from the publisher's node.
  kStreamLagColumns:
    title: Consumers of the stream protocol
    text: The labels are `vhost` and `queue`. The series come from the consumer's node.

# The code computes these names, or writes them on another path. `objects` and `other_paths` describe them.
computed_names:
  - name
  - family
  - '"rabbitmq_memory_" + std::string(name) + "_bytes"'
  - rabbitmq_cluster_vhost_status

other_paths: |
  | name | type | families | meaning |
  |---|---|---|---|
  | `rabbitmq_cluster_vhost_status` | gauge | `vhost_status` | 1 for each `vhost`. |
  | `rabbitmq_cluster_exchange_name` | gauge | `exchange_names` | 1 for each exchange, with the labels `vhost`, `exchange` and `type`. |
  | `rabbitmq_cluster_exchange_bindings` | gauge | `exchange_bindings` | The bindings of each exchange, with the labels `vhost` and `exchange`. |

  The families `node_metrics`, `node_coarse_metrics`, `connection_churn_metrics` and `auth_attempt_metrics` repeat metrics of `/metrics` with the prefix `rabbitmq_detailed_`.

  `/metrics/memory-breakdown` has a gauge `rabbitmq_memory_PART_bytes` for each [part of the node's memory](../repair/resources.md#where-the-memory-is).

# A metric without an entry here is described by its help text.
meanings:
  erlang_vm_dist_node_state: 3 while the link to the peer is up, and otherwise 1.
  rabbitmq_exchange_messages_out_total: Copies of messages that the exchange has put into queues.
  rabbitmq_global_messages_delivered_consume_auto_ack_total: Messages delivered to consumers with automatic acknowledgement.
  rabbitmq_global_messages_delivered_get_auto_ack_total: Messages fetched by `basic.get` with automatic acknowledgement.
  rabbitmq_global_messages_delivered_get_manual_ack_total: Messages fetched by `basic.get` that the client must acknowledge.
  rabbitmq_queue_consumer_capacity: 1 for a queue that has consumers and no ready messages, and otherwise 0. On `/metrics`, it is the average over the queues that have consumers.
  rabbitmq_queue_consumer_utilisation: The same as `rabbitmq_queue_consumer_capacity`.
  rabbitmq_queue_info: 1 for each queue, with the further labels `queue_type` and `membership`.
  rabbitmq_raft_term: The term of the queue's Raft group. On `/metrics`, it is the sum over the queues.
  rabbitmq_raft_term_total: The elections of the queue's Raft group. On `/metrics`, it counts the leaderships that this node has taken over.
  rabbitmq_shovel_dynamic: Shovels on this node that a parameter defines.
  rabbitmq_shovel_static: Shovels on this node that the configuration defines.
  warren_blocked_connections: Connections whose publishes wait. The `reason` is `alarm` or `flow`.
  warren_clock_offset_seconds: The peer's clock minus this node's clock, measured when they last connected.
  warren_confirm_seconds: The time from a publish to its confirm, accurate to 4 ms. A message for queues of several types counts once for each type. MQTT messages with QoS 2 from a persistent session are not counted.
  warren_copy_comparisons_total: Comparisons of a copy on this node with the other copies of its queue. The `result` is `agreed`, `undecided` or `outvoted`.
  warren_failover_seconds: The time for which a queue was unavailable before this node took it over.
  warren_failovers_total: Queues that this node took over from another leader. The `cause` is `moved` (the former leader handed over or stopped in order), `died` (its connection broke), `silent` (it stopped answering), `stalled` (its disc stalled) or `deposed` (it ran, but lost its majority).
  warren_held_publishers: Connections that wait for each of up to 100 [held queues](../repair/resources.md#runaway-queues). The `cause` is `disk`, `memory`, `vhost_limit`, `node_alarm` or `outage`.
  warren_link_payload_bytes_total: Bytes sent to all peers. The `purpose` is `replication`, `forwarding`, `delivery`, `missing_bodies`, `metadata` or `heartbeats`.
  warren_link_sent_bytes_total: Bytes sent to the peer. The `carrier` is `grpc` for the metadata, and `direct` for the traffic of queues. Without a direct connection, `grpc` carries both.
  warren_management_seconds_total: CPU time of the event loop for work such as listings, samples and metrics.
  warren_member_uncounted: 1 for a node that answers but does not count for fault tolerance. The `reason` is its [standing](../repair/sick-hosts.md#which-nodes-count).
  warren_memory_budget_bytes: The memory that the node divides among its uses.
  warren_memory_share_bytes: The memory that the node allows for each use.
  warren_memory_used_bytes: The memory that the node holds for each use, such as `connections` or `deliveries`.
  warren_mqtt_state_bytes: The memory of the cluster's MQTT state. The `kind` is `retained_messages` or `sessions`.
  warren_node_warnings: Conditions that will cause a failure unless an operator acts, such as an expiring certificate. Each `kind` has an [alert](../repair/alerts.md).
  warren_queues_by_state: The queues of the whole cluster, as this node sees them; aggregate with `max()`. The `state` is `running`, `blocked` (by an alarm), `minority` (no leader) or `down` (the only copy is away).
  warren_replica_lag_entries: The log entries that the peer's slowest copy lacks, among the queues that this node leads.
  warren_replica_lag_seconds: The time for which the peer's slowest copy has lacked its oldest missing entry.
  warren_shovels_by_state: The shovels that this node should run. The `state` is `starting`, `running`, `blocked` or `terminated`. A reconnecting shovel alternates between `terminated` and `starting`.
  warren_sick_delay_seconds: The measured delay of a [slow](../repair/sick-hosts.md) `member`, or of its link to `peer`. The `symptom` `none` is always 0.
  warren_site_role: 1 for the cluster's `role`, which is `primary`, `handing_over`, `standby` or `fenced`.
  warren_standby_link_up: 1 while this standby is connected to its primary.
  warren_standbys_connected: The standbys that are connected. Only a primary with a standby credential has this metric.
  warren_stuck_queues: Queues of this node whose messages do not move. The `cause` is `no_consumer`, `hung_consumer`, `idle_consumers` or `returned_message`.
  warren_turn_seconds_max: The longest turn for each kind of work.
