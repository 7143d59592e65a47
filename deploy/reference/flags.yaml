# The flags that each release added. A flag that is not listed belongs to the newest section of the changelog.
released:
  0.1.0: [classic_mirrored_queue_version, drop_unroutable_metric, empty_basic_get_metric,
          implicit_default_bindings, maintenance_mode_status, quorum_queue, replicated_queues, stream_queue,
          user_limits, virtual_host_metadata]
  0.2.0: [compared_replicas, connection_queues, delayed_messages, message_deduplication, paused_queues,
          replicated_classic_queues, replicated_streams]
  0.3.0: [compat_level, copy_digests, copy_repair, extended_arguments, message_restore, min_confirm_discs,
          mqtt, native_messages, node_zones, shared_bodies, standby, stream_protocol, witness]
  0.4.0: [body_tables, compat_level_4_3, data_stamps, encrypted_links, inert_queues, local_owners, log_terms,
          migration, named_bodies, offset_origins, paced_recovery, publisher_fences, quotas]
  0.5.0: [body_references, delivery_marks, metadata_leases, migration_gradual, migration_vhosts, node_health,
          queue_safeguards, requeue_to]
  0.6.0: [consumer_grace, delayed_release, message_groups, stream_compaction]
  0.7.0: [altered_queues, delivery_pace, logged_backlogs, offset_times, partial_snapshots, purge_ids, stored_keys]
  0.8.0: [atomic_transfers, copied_routes, deduplication_window, policy_texts, rabbitmq_hashes, restore_marks]

# Optional sentences that follow a flag's own description.
notes:
  atomic_transfers: See [exactly once](../develop/exactly-once.md).
  body_references: See [bodies between nodes](bodies-on-disc.md#bodies-between-nodes).
  body_tables: See [a backlog](bodies-on-disc.md#a-backlog).
  compat_level: See [the compatibility level](../operate/compatibility-level.md).
  compat_level_4_3: See [level 4.3](../operate/compatibility-level.md#level-43).
  consumer_grace: See [consumers on a silent node](../develop/failover.md#consumers-on-a-silent-node).
  copied_routes: See [what a backup guarantees](../operate/backup.md#what-a-backup-guarantees).
  copy_digests: See [copies that differ](../repair/damaged-data.md#copies-that-differ).
  copy_repair: See [damaged data](../repair/damaged-data.md).
  data_stamps: See [outdated data](../repair/damaged-data.md#a-node-that-lacks-data-it-had-confirmed).
  delayed_messages: See [delayed messages](../develop/exchanges.md#delayed-messages).
  delayed_release: See [cancelling delayed messages](../develop/exchanges.md#cancelling-delayed-messages).
  delivery_marks: See [redelivered messages](../develop/consuming.md#the-flag-redelivered).
  deduplication_window: See [exactly once](../develop/exactly-once.md).
  delivery_pace: See [pacing a queue](../develop/consuming.md#pace-a-queue).
  encrypted_links: See [encryption between nodes](../operate/cluster-encryption.md).
  growing_tables: See [message bodies on disc](bodies-on-disc.md#a-backlog).
  hash_inputs: See [hash exchanges](../develop/exchanges.md#hash-exchanges).
  inert_queues: See [inert queues](../operate/backup.md#inert-queues).
  message_deduplication: See [deduplication](../develop/exchanges.md#each-message-once).
  message_groups: See [message groups](../develop/consuming.md#message-groups).
  message_restore: See [backups](../operate/backup.md).
  metadata_leases: See [outdated metadata](../develop/failover.md#a-node-with-outdated-metadata).
  migration: See [migration](../operate/migration.md).
  min_confirm_discs: See [confirms](../operate/confirms.md#refusing-publishes-instead).
  mqtt: See [MQTT](../develop/mqtt.md).
  node_health: See [sick hosts](../repair/sick-hosts.md).
  node_zones: See [zones](../operate/zones.md).
  paced_recovery: See [large clusters](../operate/cluster-size.md).
  policy_texts: See [Puppet and Terraform](../operate/policies.md#puppet-and-terraform).
  publisher_fences: See [named publishers](../develop/stream-protocol.md#publishing).
  queue_safeguards: See [protected queues](../operate/policies.md#protected-queues).
  quotas: See [quotas](../operate/quotas.md).
  requeue_to: See [returned messages](../develop/consuming.md#the-order-of-returned-messages).
  rabbitmq_hashes: See [hash exchanges](../develop/exchanges.md#hash-exchanges).
  restore_marks: See [live messages](../operate/backup.md#a-restore-never-removes-live-messages).
  shared_bodies: See [a message in many queues](bodies-on-disc.md#a-message-in-many-queues).
  standby: See [standby clusters](../operate/standby.md).
  stored_keys: A [message that an exchange keeps](../develop/exchanges.md#messages-that-wait-for-a-queue) also stores the queues that it waits for.
  stream_compaction: See [stored offsets](../develop/stream-protocol.md#publishing-ids-and-stored-offsets).
  stream_protocol: See [the stream protocol](../develop/stream-protocol.md).
  witness: See [the witness](../operate/witness.md).
