# The arguments and results of the control methods. After a change, run deploy/reference/generate.
listings:
  list_queues:
    arguments: '`online` `offline` `local` (bools) `name` (only this one) `names[]` (only these: `[vhost, name]`)
      `vhosts[]`'
    result: 'name durable auto_delete arguments policy operator_policy effective_policy_definition(object) pid owner_pid
      exclusive exclusive_consumer_pid exclusive_consumer_tag messages_ready messages_unacknowledged messages messages_ready_ram
      messages_unacknowledged_ram messages_ram messages_persistent message_bytes message_bytes_ready message_bytes_unacknowledged
      message_bytes_ram message_bytes_persistent head_message_timestamp disk_reads disk_writes consumers consumer_utilisation
      consumer_capacity memory state type leader members[] online[] slave_pids[] synchronised_slave_pids[] mirror_pids[]
      synchronised_mirror_pids[] confirm_after confirm_discs stored_bytes held + vhost, node, message_stats(object),
      owner_pid_details(object, of exclusive ones), copies[] (with `name`: node, lag_entries), `idle_since` (Unix
      ms, when it has done nothing for a second), `stale_since` (Unix ms, only when the row is not fresh), `counts`
      (only when no leader answers: `estimated` from the copy on the node `counted_on`, or `unknown`)'
  list_unresponsive_queues:
    arguments: '`local`'
    result: 'as `list_queues` with `offline`: queues without a leader, and those whose only node does not answer'
  list_queue_ranks:
    arguments: '`vhosts[]` `sort` (a column of figures) `reverse` `limit` `filter` (part of names) `use_regex`'
    result: vhost name key, of the first `limit` queues of each member, in order; the key is null for a silent member's
      queues
  list_exchange_counts:
    arguments: '`name`'
    result: vhost name message_stats, of exchanges that were published to, summed over the members
  list_exchanges:
    arguments: '`name` (only this one)'
    result: name type durable auto_delete internal arguments policy user_who_performed_action messages_delayed +
      vhost hash_algorithm
  list_delayed:
    result: vhost name messages_delayed, of exchanges whose delayed messages this node keeps as their leader
  list_delayed_messages:
    arguments: '`name` `message_ids`[] `base64` `from` `limit` (100)'
    result: rows, and {"total", "next"}, as `DelayedPage` in docs/reference/http-routes.md
  cancel_delayed_messages, release_delayed_messages:
    arguments: '`name`, `message_ids`[] or `place` or `all`, `base64`'
    result: rows of progress, and then a `DelayedReport`
  delayed_batch:
    arguments: '`uid` `action` (0 list, 1 cancel, 2 release) `ids`[] `from` (behind `=`: only that place) `until` `limit`'
    result: '{"handled", "too_late", "found", "messages", "next", "total", "until"}, or {"postponed"} if nothing
      was done; a step of those three methods'
  list_bindings:
    result: source_name source_kind destination_name destination_kind routing_key arguments + vhost rank (with the implicit
      default-exchange ones)
  list_connections:
    arguments: 'sessions_of: the row of the connection of that name also has `sessions`. select{vhosts[] user connection}:
      only these clients. select{limit skip{member→count} sort reverse filter use_regex}: only that part of each member''s
      order, followed by a row omitted{total matching skipped}; with select{keys_only}, the rows are member vhost name key.
      A member that cannot sort by the column sends all rows, or one row `unsorted` in place of keys'
    result: pid name port host peer_port peer_host ssl ssl_protocol ssl_key_exchange ssl_cipher ssl_hash peer_cert_subject
      peer_cert_issuer peer_cert_validity state channels protocol auth_mechanism user vhost timeout frame_max channel_max
      client_properties recv_oct recv_cnt send_oct send_cnt send_pend connected_at user_provided_name node memory
      wait_reason wait_text
  ? list_amqp10_connections, list_mqtt_connections, list_web_mqtt_connections, list_stomp_connections, list_web_stomp_connections
  : result: the rows of `list_connections` for that protocol, with `conn_name`, `connection_state` and the protocol's
      own columns
  list_channels:
    arguments: '`select`, as for `list_connections`; queues_of: the row of the channel of that name also has `queue_uids`, the
      queues of its consumers'
    result: pid connection name number user vhost transactional confirm consumer_count messages_unacknowledged messages_uncommitted
      acks_uncommitted messages_unconfirmed prefetch_count global_prefetch_count state node
  list_consumers:
    arguments: '`name` (only of this queue) or `queue_uids`[] (only of these); `select`, as for `list_connections`'
    result: queue_name channel_pid consumer_tag ack_required prefetch_count active activity_status arguments + vhost,
      channel_name, user, exclusive, node (of the client)
  list_nodes:
    arguments: '`for` (`nodes`, `overview` or `vhosts`, to get only the parts that this route shows), `vhost` (the only one
      to add up)'
    result: 'a row per member, as `/api/nodes` of the HTTP API, + listeners, totals{leaders{leaderless[] leaderless_count
      change_ages unlisted_change_age}, age_ms (of sums that 0.8 takes from a sample), vhosts{vhost→messages_ready messages_unacknowledged
      consumers connections channels} message_stats churn_rates}; of a member that does not answer name, type, running:
      false, and stopped_at (ms) after an orderly stop'
  list_users:
    result: user tags[]
  list_vhosts:
    arguments: '`only` (a name)'
    result: name description tags[] default_queue_type protected_from_deletion tracing stored_bytes cluster_state(object
      node→state) metadata(object) counts(only if `stored_bytes` is `estimated` or `unknown`)
  list_permissions:
    result: user configure write read
  list_user_permissions:
    arguments: '`username`'
    result: vhost configure write read
  list_topic_permissions:
    result: user exchange write read
  list_user_topic_permissions:
    arguments: '`username`'
    result: vhost exchange write read
  list_policies, list_operator_policies:
    result: vhost name pattern apply-to definition(text of a JSON object) priority
  list_policies_that_match:
    arguments: '`name`, `object_type`'
    result: vhost name pattern apply-to definition priority
  list_parameters:
    result: component name value(text of a JSON value)
  list_global_parameters:
    result: name value(text of a JSON value)
  list_user_limits:
    arguments: '`username`, or `global`: true'
    result: user limits(object)
  list_quotas:
    result: scope name limit value used waiting_publishers counts(only if `used` is `estimated` or `unknown`)
  list_vhost_limits:
    arguments: '`global`'
    result: vhost limits(object)
  list_feature_flags:
    result: name state desc doc_url stability provided_by
  list_deprecated_features:
    arguments: '`used`'
    result: name deprecation_phase state desc provided_by doc_url
  list_node_auth_attempt_stats:
    arguments: '`by_source`'
    result: 'protocol auth_attempts auth_attempts_failed auth_attempts_succeeded; `by_source`: a row per remote_address,
      username and protocol, of those counted while that is tracked'
  list_plugins:
    result: name version running(bool); those that run
actions:
  add_user:
    arguments: '`username` `password` (or `password_hash` + optional `hashing_algorithm`)'
    result: '- ; existing: already_exists, `User "u" already exists`'
  put_user:
    arguments: '`username` `tags`[] `password` or `password_hash` + `hashing_algorithm`'
    result: -; makes or replaces the user (management API)
  delete_user, clear_password:
    arguments: '`username`'
    result: '- ; missing: not_found, `User "u" does not exist`'
  change_password:
    arguments: '`username` `password`'
  authenticate_user:
    arguments: '`username` `password`'
    result: '- ; wrong: unauthenticated'
  clear_auth_backend_cache:
    result: '- ; of this node'
  set_user_tags:
    arguments: '`username` `tags`[]'
  set_user_limits:
    arguments: '`username` `definition`(object)'
  clear_user_limits:
    arguments: '`username` `limit` (a name or `all`)'
  set_permissions:
    arguments: '`username` `configure` `write` `read`'
    result: '- ; bad regex: invalid_argument'
  set_permissions_globally:
    arguments: '`username` `configure` `write` `read`'
  clear_permissions:
    arguments: '`username`'
  set_topic_permissions:
    arguments: '`username` `exchange` `write` `read`'
  clear_topic_permissions:
    arguments: '`username` [`exchange`]'
  add_vhost:
    arguments: '`name` [`description` `tags`[] `default_queue_type`]'
    result: '- (existing: - too, when nothing differs)'
  delete_vhost:
    arguments: '`name`'
  set_vhost_tags:
    arguments: '`name` `tags`[]'
  update_vhost_metadata:
    arguments: '`name` [`description` `tags`[] `default_queue_type`]'
  enable_vhost_deletion_protection, disable_vhost_deletion_protection:
    arguments: '`name`'
  restart_vhost: {}
  set_vhost_limits:
    arguments: '`definition`(object)'
  clear_vhost_limits: {}
  trace_on, trace_off: {}
  set_policy, set_operator_policy:
    arguments: '`name` `pattern` `definition`(object) `priority`(int) `apply_to` `report`'
    result: '- ; with `report`, {"policy_effects"} as in the HTTP API; unknown key: invalid_argument naming it'
  clear_policy, clear_operator_policy:
    arguments: '`name` `report`'
    result: '- ; with `report`, {"policy_effects"}'
  preview_policy:
    arguments: '`change` (one of the four methods above), and the arguments of that method'
    result: '{"policy_effects","warnings"?}, or the error of that method'
  set_parameter:
    arguments: '`component` `name` `value`(any)'
  clear_parameter:
    arguments: '`component` `name`'
  set_global_parameter, clear_global_parameter:
    arguments: '`name` [`value`]'
  purge_queue:
    arguments: '`name`'
    result: '{"purged": n}'
  pause_queue, resume_queue:
    arguments: '`name`'
    result: '- ; {"warnings"} when the pause of a durable queue will not last'
  alter_queue:
    arguments: '`name`, or `pattern` `after`; `type` `set` `remove` `end_former` `force` `dry_run`'
    result: '{name, verdict, changes, ended_former, risks, notes, [reason], [other_way]}; with a pattern {queues, [next]},
      which holds up to 64 such reports and the `after` of the next call'
  member_consumer_habits:
    arguments: '`vhost` `name`'
    result: '[{consumers, global_prefetch, [arguments], [type]}] for the consumers of that queue on this node; `arguments` is the digest of what their connection declared'
  member_refused_declaration:
    arguments: '`vhost` `subject`'
    result: '{node, age_ms, error, command, advice} of the last declaration of that queue that this node refused, or {}'
  delete_queue:
    arguments: '`name` `if_empty` `if_unused` `force`'
    result: '{"messages": n}; if no leader answered also "counts": `estimated`, or `unknown` with null for n'
  close_connection:
    arguments: '`pid` `reason`'
    result: '- ; missing: -'
  close_all_connections:
    arguments: '`reason` `global` `limit` `per_connection_delay_ms`'
    result: '{"closed": n}'
  close_all_user_connections:
    arguments: '`username` `reason`'
    result: '{"closed": n}'
  import_definitions:
    arguments: '`definitions`(object), or the same text in `packed_definitions` (base64 of gzip) `skip_if_unchanged`
      `into_vhost` `as_user` `dry_run` `report` `restore` (objects may exceed the limit on arguments)
      `skip_refused` (a dry run then also has "refused" and "without_effect")'
    result: '{"message"?} ; `dry_run`: what would change, {"ok","total","changes":[{"action","kind","vhost","name"}]},
      or {"ok": false, "fault"}. With `packed_definitions` and `with_limits`, the dry run also has "limits" (section
      3.3). A dry run, and an import with `report`, also have "policy_effects". "kept" names the objects that differ'
  apply_definitions:
    arguments: '`documents`[{name, packed (base64 of gzip)}] `vhosts`[] `all_vhosts` `prune` `force` `dry_run` `as_user`
      `limit` (1000 listed steps) `report` (sends rows) `defer_removals` (judges the removals, but only counts them, in "deferred")'
    result: 'rows {"done","total"}, and the plan as in docs/operate/definitions.md; `dry_run` may give {"ok": false, "fault"}'
  export_definitions:
    result: the definitions object, in RabbitMQ's format
  backup_catalogue:
    arguments: '`restore` (the key of a restore)'
    result: '{"now_ms","cluster_name","product_version","nodes","queues":[{uid, vhost, name, type}]} with the durable
      queues and delayed exchanges; "inert_queues", which is always true; "carried_transfers" if a load takes receipts; "run" if that restore
      is unfinished; "restore_refusal" if the cluster cannot be restored into'
  backup_started, backup_failed, restore_failed:
    arguments: '`backup_id` `backup_file` [`reason`]'
    result: '- ; they only write their line of the audit log'
  backup_finished:
    arguments: the same, and `message_count` `file_bytes` `began_ms` `complete`
    result: '- ; a complete backup is recorded, or {"unrecorded"} says why not'
  restore_started:
    arguments: '`restore` `run` `start_over`'
    result: '{"run"}: that of an unfinished restore with this key, else the given one'
  restore_finished:
    arguments: '`restore`'
    result: '- ; it removes the record of the restore with this key'
  activate_queue:
    arguments: '`name` `exchange` (it is a delayed exchange)'
    result: '- ; {"message"} if it is not inert'
  set_vm_memory_high_watermark:
    arguments: '`relative`(number) or `absolute`(string "1GB" or number)'
  set_disk_free_limit:
    arguments: '`absolute`(string or number) or `mem_relative`(number)'
  set_resource_alarm:
    arguments: '`resource` (`memory`/`disk`) `active`(bool)'
    result: '- ; raised by hand until cleared, or until another limit is set'
  set_log_level:
    arguments: '`level` [`category`]'
  rotate_logs: {}
  set_env:
    arguments: '`name` `value`(an Erlang term)'
    result: '- ; a setting of `rabbit` that may change while the node runs, until it stops'
  environment:
    result: '{"settings": [{"key","value","source"}]}: every effective value and where it came from'
  enable_feature_flag:
    arguments: '`name` (or `all`) `opt_in` or `experimental` (bool)'
    result: -; `unsupported` (64) when a member does not know it, `unavailable` (69) when one does not answer
  suspend_listeners, resume_listeners: {}
  force_gc: {}
  ping:
    result: '- (answered by the runtime)'
  stop:
    result: '- ; reply first, then end the process'
  shutdown:
    result: '{"pid": n} ; same'
  await_stop:
    result: '{"given_up": text} when the stop that is under way has ended; the text is empty unless work was given up'
  stop_app:
    result: '- ; does nothing when already so; `timeout` (75) when the stop has given up work'
  start_app:
    result: '- ; does nothing when already so'
  reset, force_reset: {}
  join_cluster:
    arguments: '`node` `node_type` (`disc`/`ram`/`witness`)'
    result: '- or {"message"} (already a member); the 2.8 identifiers'
  change_cluster_node_type:
    arguments: '`node_type`'
  forget_cluster_node:
    arguments: '`node` `offline`'
    result: '- or {"warnings"} of queues that were deleted or have no leader; `offline`: only while the app is stopped,
      done by the next start (the tool writes it itself when the process is down)'
  rename_cluster_node:
    arguments: '`pairs` [[old,new],…]'
  update_cluster_nodes:
    arguments: '`node`'
  force_boot:
    result: '- ; for the start that is under way, or the next one, as above'
  force_boot_losses:
    arguments: '`staying` (member numbers in hexadecimal)'
    result: 'rows {vhost, queue or delayed_exchange}: durable queues without a copy on those members; also while
      the broker waits at its start'
  go_on_alone:
    result: '{"message"}; `conflict` with the reason and what to do instead'
  set_cluster_name:
    arguments: '`name`'
  set_compat_level:
    arguments: '`level`'
  sync_queue, cancel_sync_queue:
    arguments: '`name`'
    result: '- ; `sync_queue` answers when the copies on running nodes are up to date; deadline: timeout'
  is_booting, is_running:
    result: '{"result": bool}'
  await_startup:
    result: '- when up; deadline: timeout'
  await_online_nodes:
    arguments: '`count`'
    result: '- ; deadline: timeout'
  cluster_status:
    arguments: '`verdict` (adds the result of that method under this key)'
    result: §3.1; must also answer with the app stopped, from local state
  status:
    result: §3.2; must also answer with the app stopped
  version_info:
    result: '{"product_name","product_version","rabbitmq_version","runtime"} (`server_version`)'
  listeners:
    result: '{"listeners": [listener…]} as in §3.1, of this node'
  alarms:
    result: '{"alarms": [{"type","resource","node"}], "local": [same, this node''s]}'
  check_virtual_hosts:
    result: '- ; bad ones: unavailable with their names'
  check_certificate_expiration:
    arguments: '`within` `unit` `name_listeners` (a failure is preceded by a row for each affected listener)'
    result: '- or unavailable with the certificates; those of the listeners, and the certificate and CA between
      nodes'
  ? check_if_node_is_quorum_critical, check_if_node_is_mirror_sync_critical, check_if_new_quorum_queue_replicas_have_finished_initial_sync
  : arguments: '`name_queues` (a failure is preceded by up to 100 rows {vhost, name, type})'
    result: '{"message"} ; critical: unavailable with the queues'
  check_if_metadata_store_initialized:
    result: '{"message"} or unavailable'
  check_for_quorum_queues_without_an_elected_leader:
    arguments: '`pattern` `across_all_vhosts`'
    result: 'rows {name, vhost}; none: done; some: fail unavailable'
  force_recover:
    arguments: '`queue` `vhost_pattern` `from` `dry_run` `token`'
    result: 'rows {vhost, name, node, last_index, last_term, committed, messages, result, token}: queues that lost
      the majority of their copies; some that cannot be recovered: unavailable; without the token of the dry run:
      conflict'
  repair_queue:
    arguments: '`name` or `all`, `dry_run` `token`'
    result: 'rows {log_entry, position, messages, result, token, name}: the messages that no copy can read, with
      `all` those of every queue in the vhost; the queue cannot go on without them: unavailable; without the token
      of the dry run: conflict'
  retry_queue:
    arguments: '`name` `exchange` `local`'
    result: '{"message"}, when the copies that were out of service are back and the queue has a leader; a copy fails
      again: unavailable'
  fail_queue:
    arguments: '`name` `exchange` `local` `force`'
    result: '{"message"}, when the queue, or with `local` this node''s copy, is out of service; without `force`: conflict'
  scrub:
    result: 'rows {percent, bytes_read, bytes_total, faults} while it runs, then {"message"}; damage is left: unavailable'
  verdict:
    arguments: '`vhosts[]` (all if absent) `objects_only` (what the tag `management` may see)'
    result: the schema `Verdict` in `routes.yaml`; it also answers with the app stopped
  list_events:
    arguments: '`since` `until` (ms) `about_node` `queue` `kind` `text` `limit` (200) `vhosts[]` `with_nodes` (events of
      no virtual host too) `objects_only` (no audited changes of users, permissions or nodes)'
    result: rows {time, kind, node, reporter, vhost, name, details, text}, the newest first; an audited change also has
      action, user, address, via and client. It also answers with the app stopped
  timeline_exchange:
    arguments: '`progress` `for_origin`, and events as raw bytes; only nodes call it'
    result: '{"origin","progress","more"}, and the events that the caller lacks as raw bytes'
  failover_history:
    arguments: '`since` `vhosts[]` `has_timeline` (the asking member has the events already)'
    result: rows {time (ms), vhost, name, from, to, term, cause (`moved`, `died`, `silent`, `stalled`, `deposed`), unavailable_ms}
      from the timeline, the newest first
  check_if_metadata_store_initialized_with_data:
    result: '{"message"} or unavailable'
  check_if_any_deprecated_features_are_used:
    result: '{"message"}, or a row {name} for each feature and then an error'
  ? has_reached_target_cluster_size, check_if_cluster_has_classic_queue_mirroring_policy
  : result: '{"message"}, or an error that names the findings'
  list_policies_with_classic_queue_mirroring, list_operator_policies_with_classic_queue_mirroring:
    result: 'rows: as list_policies, of all virtual hosts'
  remove_classic_queue_mirroring_from_policies, reconcile_vhosts: {}
  message_size_stats:
    arguments: '`local_only`'
    result: rows {"Message Size","Count","Percentage"}; with `local_only`, {"counts"} of this node
  force_checkpoint:
    arguments: '`vhost_pattern` `queue_pattern` `errors_only` `local_only`'
    result: rows {vhost, name, result}
  restart_stream:
    arguments: '`name` `preferred_leader_node`'
    result: '{"message"}, when the stream has a leader in a new term'
  metadata_store_status:
    result: 'rows: as quorum_status'
  quorum_status:
    arguments: '`name`'
    result: rows {"Node Name","Raft State","Membership","Last Log Index","Last Written","Last Applied","Commit Index","Snapshot
      Index","Term","Machine Version"}
  stream_status:
    arguments: '`name`'
    result: rows {"role","node","offset","committed_offset","first_offset","readers","segments"}, one for each copy
      of a stream
  add_replica, delete_replica:
    arguments: '`name` `node`'
    result: '- ; a stream''s copy on a node'
  set_stream_retention_policy:
    arguments: '`name` `policy`'
    result: '- ; how long a stream keeps messages, for example 7D'
  add_super_stream:
    arguments: '`name` `partitions` or `routing_keys`; `max_length_bytes` `max_age` `stream_max_segment_size_bytes`
      `leader_locator` `initial_cluster_size`'
  delete_super_stream:
    arguments: '`name`'
  list_stream_connections:
    result: the rows of `list_connections` for the stream protocol, of all members
  list_stream_publishers, list_stream_consumers:
    arguments: '[`all_vhosts`] [`connection` (only of the connection of that name)]'
    result: a row for each publisher or subscription of the stream protocol, of all members
  list_stream_consumer_groups:
    result: 'rows: `stream` `reference` `partition_index` `consumers`'
  list_stream_group_consumers:
    arguments: '`stream` `reference`'
    result: 'rows: `subscription_id` `connection_name` `state`'
  list_stream_positions:
    arguments: '`name` [`readers` `stored`]'
    result: rows of the `kind` `reader` or `stored`, and last one `range`
  list_audit_events:
    arguments: '`text` `limit` `vhosts[]` `objects_only` (no users, permissions or nodes) `has_timeline`'
    result: rows {time, node, action, user, address, via, client, vhost, name, details} from the timeline, the
      newest first
  list_unroutable:
    arguments: '`exchange` `limit`'
    result: rows {time, node, vhost, exchange, routing_key, count, outcome, user, connection, queue}, likewise
  list_policy_ties:
    arguments: '`vhosts`'
    result: rows {kind, vhost, name, reason} of queues and exchanges, 20 at most for each kind; {kind, unnamed} counts the rest
  list_problems:
    arguments: as for `verdict`, and `with_rates` (also the conditions that rest on rates)
    result: the rows of `GET /api/problems`
  list_queue_problems:
    arguments: '`vhosts` `growing` (also the queues that grow)'
    result: rows {kind, vhost, name, reason}, 20 at most for each kind and node; {kind, unnamed} counts the rest
  list_stream_tracking:
    arguments: '`stream` [`all`, `offset` or `writer`]'
    result: 'rows: `type` `name` `tracking_value`'
  reset_offset:
    arguments: '`stream` `reference`'
    result: '- ; erases a stored offset'
  activate_stream_consumer:
    arguments: '`stream` `reference`'
    result: '- ; answers once the stream has a leader, which activates a consumer by itself'
  add_member, delete_member:
    arguments: '`name` `node` [`membership`; `non_voter` gives a warning]'
    result: '- ; `delete_member` when the copy has gone'
  grow:
    arguments: '`node` `strategy` `vhost_pattern` `queue_pattern` `membership`'
    result: rows {vhost, name, size, result}
  grow_to_count:
    arguments: '`count` `strategy` `vhost_pattern` `queue_pattern` `membership`'
    result: rows {vhost, name, size, result}
  shrink:
    arguments: '`node` `errors_only`'
    result: rows {vhost, name, size, result}
  rebalance:
    arguments: '`type` `vhost_pattern` `queue_pattern`'
    result: rows {"Node name","Number of quorum queues","Number of replicated classic queues","Number of streams"};
      {"warnings"} if some leaders did not move or are missing; unavailable without a majority
  transfer_leadership:
    arguments: '`name` `node`'
    result: '- when that copy leads; to a node that asks, at once'
  balancing_status:
    result: '{state, obstacle, problems, paused, moves_left, bytes_left, rate, rate_is_default, now_ms, [expected_end_ms],
      [surveyed_ms], moves, nodes, holds, totals}'
  pause_balancing, resume_balancing: {}
  set_balancing_rate:
    arguments: '`rate` (a size as text, or `default`)'
  empty_node:
    arguments: '`node` [`cancel`]'
    result: '- when the request is stored; {"warnings"} if some queues cannot move'
  post_upgrade:
    result: '- ; spreads leaders as `rebalance` does'
  reclaim_quorum_memory:
    arguments: '`name`'
  peek:
    arguments: '`name` `position` (1 to 10,000)'
    result: rows {"keys","values"}
  reset_samples:
    result: '- ; rates and samples of this node begin anew'
  browse_messages, search_messages:
    arguments: '`name` `from` and `until` (ids) `limit` (100) `text` `unacked` `truncate` and `payload_from` (bytes) `within` (ms)
      `record_from` (adds `record`, a piece of the stored record from that byte in base64, and `record_bytes`);
      `newest` `offset` `time` need the second name'
    result: 'rows {id, arrived_at, exchange, routing_key, properties, payload_bytes, payload, payload_encoding,
      redelivered, delivery_count}, of unacknowledged ones `holder` {channel, consumer_tag, user}; {"next","until","examined","left","unread"}
      as in the schema `MessagePage` in `routes.yaml`. Nothing is taken or marked'
  list_message_groups:
    arguments: '`name` `limit` (20) `oldest` `both`'
    result: rows of the schema `MessageGroup` in `routes.yaml`; a result of the schema `MessageGroups`, which has
      the lists only with `both`, in the place of the rows
  move_messages:
    arguments: '`name` `target` (a queue of the vhost; "" = they are dropped), and `ids`[] or `all` (with `from`
      and `until` of the answer before), `within` (ms); unless `refuse_drops` is false, it stops before a full target drops messages'
    result: '{"moved","missing","more","at","from","until"}; a message leaves once the target has it'
  migrate:
    arguments: '`name` (the step or `plan_back`; `_gradual` is appended for that option, and then `_vhost` if `vhost`
      is given), `vhost` `queues` `addresses` `username` `password` `cacertfile` `certfile` `keyfile` `ports` `force`'
    result: the plan, or the status; it runs on the metadata's leader
  migrate_status:
    result: the answer of `GET /api/migration`
  list_dead_letters:
    arguments: '`name`, and `ids`[] or `from` (an id) `limit` (100) `until`'
    result: 'rows {id, queue, reason, count, exchange, routing_key, payload_bytes}; {"at","until","ready","next"}:
      `at` counts the examined positions, and `next` is absent at the end'
  send_back_dead_letters:
    arguments: '`name`, `ids`[] or `all`, `dry_run`'
    result: rows of progress, and then the report of docs/repair/dead-letters.md
  count_sent_back:
    arguments: '`name` (the target) `source` (a uid) `ids`[]'
    result: '{"arrived"}; a step of `send_back_dead_letters` after a failure'
  send_back_batch:
    arguments: '`name` `ids`[] (at most 256)'
    result: '{"outcomes"}: one for each id that was handled in time; a step of `send_back_dead_letters`'
  list_shovels:
    result: 'rows {name, vhost, type, state (`starting`, `running`, `blocked`, `terminated`), termination_reason,
      source, source_protocol, source_address, source_queue or source_exchange and source_exchange_key, destination
      and the same of it, forwarded, pending, refused, last_changed, node}; remaining: of those that end; atomic: whether it moves its messages in commits; warning:
      of those that do not verify a certificate'
  list_retained_messages:
    arguments: '[`filter` `after` `limit`]'
    result: rows {topic, payload_bytes, published_at, expires_at}
  clear_retained_messages:
    arguments: '`filter`'
    result: '{cleared}'
  list_mqtt_sessions:
    arguments: '[`contains` `offline` `after` `limit` `with_queues`]'
    result: rows {client_id, connected, node, expiry_interval, expires_at, will_topic, [queues]}
  delete_mqtt_session:
    arguments: '`client_id`'
    result: '{}'
  read_mqtt_state:
    arguments: '[`vhost`] [`from_vhost` `from_key`]'
    result: '{entries}, as in a backup; with `from_vhost` and `from_key` if there is a further page'
  load_mqtt_state:
    arguments: '`entries`'
  list_federation_links:
    arguments: '`only_down`'
    result: rows {vhost, type, exchange and upstream_exchange or queue, upstream_queue and consumer_tag, upstream,
      id, status (`starting`, `running`, `error`), error, uri, node ("" if no node runs the link)}; a link that
      has started also has last_changed, forwarded, pending, refused and possibly warning
  restart_federation_link:
    arguments: '`link_id` [`in_vhost`]'
    result: '- ; not_found'
  restart_shovel, delete_shovel:
    arguments: '`name`; `force` deletes a protected shovel'
    result: '- ; not_found, conflict'
  drain:
    arguments: '`spread` in s, else `warren.drain_spread`'
    result: '- when others have its leaders and votes, `unavailable` after 10 s without progress (later on slow
      discs); clients go evenly over `spread`'
  revive: {}
  await_online_quorum_plus_one:
    result: '- ; deadline: timeout'
  await_online_synchronized_mirror:
    result: '- ; deadline: timeout'
  await_rebuilt_copies:
    result: '- ; deadline: timeout'
  erlang_cookie_hash:
    result: '{"hash"} base64 MD5 of the node''s cookie, as in RabbitMQ'
  enable_auth_attempt_source_tracking, disable_auth_attempt_source_tracking, reset_node_auth_attempt_metrics:
    result: '- ; of this node, until its app stops'
  resolve_hostname:
    arguments: '`hostname` `family` (`ipv4`/`ipv6`)'
    result: '{"hostname","addresses":[…]} ; none: not_found'
  resolver_info:
    result: '{"lookup","hosts_file","resolv_conf"}'
  list_network_interfaces:
    result: '{"interfaces": {name: {"flags","hwaddr","addresses":[{"addr","netmask","broadaddr"}]}}}'
  os_env:
    result: '{"variables": {name: value}}: those that were given, in the environment or in rabbitmq-env.conf'
  tls_versions:
    result: '{"versions":[…]} that the TLS library can speak'
  cipher_suites:
    arguments: '`all`'
    result: '{"lines":[…]}: OpenSSL''s names, those on by default or all'
  certificates:
    result: '{"certificates":[listener of §3.1 + "certfile","cacertfile" as PEM text]}, a row per listener with
      TLS, also the one between nodes'
  list_revocation_lists:
    result: rows {file, state, reason, issuer, kind, number, entries, this_update, next_update}; an unreadable
      file has only the first three
  log_location:
    arguments: '`all`'
    result: '{"locations":[…]}'
  log_tail:
    arguments: '`number` (50)'
    result: '{"lines":[…]}'
  log_tail_stream:
    arguments: '`duration_s`'
    result: 'rows {"line"} of what is logged from now on, until the time is over or the caller goes; without a log
      file: unavailable'
  consume_event_stream:
    arguments: '`duration_s` `pattern`'
    result: 'rows {"event": {"event": key, …, "timestamp_in_ms"}} of this node''s events whose key matches; ends
      with the app'
  memory_breakdown:
    result: '{"memory": {part: bytes}, "total", "limit", "budget", "uses": [{name used share}], "largest_clients":
      [{name user vhost user_provided_name memory}], "sizes": {setting: bytes}}'
  publisher_waits:
    arguments: '`vhost`, or `connection` (its name, or the name that its client gave)'
    result: 'rows of this node: node name user vhost state memory wait_reason wait_text count; for a vhost, one
      row for each `wait_text`'
  runtime_thread_stats, command_line_arguments, maybe_stuck, discover_peers:
    result: '{"message"} or {"lines":[…]}'
  plugins_changed:
    arguments: '`enabled`[] `file`'
    result: '{"started":[…],"stopped":[…]}: the explicitly enabled plug-ins are now these. The tool has written
      `file` (the one `plugin_directories` named) on its own host; when the node''s own file says otherwise (the
      tool ran on another host) the node writes it'
  plugin_directories:
    result: '{"plugin_archives_directory","plugin_expansion_directory","enabled_plugins_file"}'
  explain:
    arguments: '`kind` (`queue`/`connection`/`stop`/`route`/`zone`) `subject` [`routing_key` `headers` `shows_keys`] `vhost`'
    result: '{"ok","text","reasons":[…]}, of a queue also "ruled_out"; the tool exits 1 when `ok` is false'
  locate_node:
    arguments: '`name`'
    result: 'answered by the transport itself: {"port": n} of another node on the same host'
  cluster_doctor:
    arguments: '`node` (none: this node, and lines `link` for every member) `reverse` (true)'
    result: 'answered by the transport itself: {"node","other","ok","checks":[{"check","status":"ok"/"warning"/"failed"/"skipped","text"}]};
      the tool exits 69 when `ok` is false'
  node_warnings:
    result: '{"settings":{key: value or digest},"warnings":[{"kind","text"}]}; members ask each other every 20 s'
  rotate_cookie:
    arguments: one of `stage` `commit` `retire`, or none; `force`
    result: 'answered by the transport itself: {"message","phase"}, and the fingerprints "used", "also_accepted",
      "used_after_restart" and "also_after_restart". A step first makes this call without a step on every member,
      and fails with conflict if one is not ready. `stage` accepts the cookie in `<cookie file>.next` as well, `commit`
      moves that file over the cookie file, `retire` drops the old one; without a step it says how things stand'
contents:
  list_contents:
    arguments: '`since`: that of an earlier result'
    result: '{"queues":[{"uid","version","end","messages","node"}],"since","silent":[nodes],"leaderless"}. With
      `since`, the rows include every queue whose version has changed. Without it, they are all queues, and also
      have "vhost","name","delays","type","bytes","followers"'
  read_contents:
    arguments: '`queues`[{`from` (1), `until`, `max_bytes` (1 MiB), `mirror`, `live_from` (1)}], `max_bytes` (4
      MiB, for all items), `leader`, `routes`, `transfers`'
    result: '{"queues":[{"uid","size","next","more","end","count","messages","version","live_next"}],"raw_bytes"}'
  load_contents:
    arguments: '`queues`[{`source`, `mirror`, `protects`, `unused_at`, `restore`, `leaving_below`, `retry`,
      `transient` (the queue need not be durable), `size`}], `raw_bytes`'
    result: '{"queues":[{"next","added","removed","messages","published","gap","end"}]}'
  follow_stream:
    arguments: '`queues`[{`size`}], `raw_bytes` (a migration''s request, see `node/queues/stream/follow_exchange.h`)'
    result: '{"queues":[{"size"}],"raw_bytes"}'
standby:
  standby_credential:
    arguments: '`rotate` `revoke`'
    result: '{"credential"}, which is absent after `revoke`'
  standby_follow:
    arguments: '`addresses`[] `credential` `discard_data`'
    result: '{"primary"}, the name of the followed cluster'
  standby_promote:
    arguments: '`force`'
    result: The call ends when this cluster is the primary.
  standby_switchover:
    arguments: '`addresses`[] `force`'
    result: The call ends when the two clusters have swapped their roles.
  standby_detach:
    result: The call ends when this cluster is independent.
  standby_status:
    result: the answer of `GET /api/standby`
members:
  cluster_probe:
    result: this node's view of its cluster (`NodeView` in `cluster/membership/node_view.h`)
  member_join:
    arguments: '`name` `node_id` `ram` `witness` `flags` `replaces` `lost` `takes_name`'
    result: '{"cluster_id","cluster_name","members","formerly","founding"}, when the caller has been admitted'
  member_leave:
    arguments: '`node_id`'
    result: '- ; that node has been removed from the cluster'
  lost_entries:
    arguments: '`node_id`'
    result: '- ; the leader has found that this node lacks entries that it had acknowledged, so the node begins
      to rejoin as a new member'
  node_brief:
    arguments: '`links`'
    result: this node's state (`NodeBrief` in `cluster/membership/node_brief.h`)
  node_changed:
    arguments: '`brief`, the caller''s new state'
    result: '{"brief"}, this node''s state'
  stop_intent:
    result: '{"leaves"}, which is true while this node stops, drains or waits until it may stop'
  member_lag:
    arguments: '`member` `need` `queue` `only_running` `grace`'
    result: the lag of the copies of the queues that this node leads (`Lag` in `copy_lag.cpp`), for the checks before
      `member` stops
  copy_digests:
    arguments: '`queues`[] (uids), `entries`, `queue_ranges` or `entry_ranges`'
    result: '{"digests"}, {"contents"} or {"hashes"} of this node''s copies; see `node/runtime/digest_calls.h`'
  set_copy_aside:
    arguments: '`queue` `member`'
    result: '{"aside","held"}; a node asks the queue''s leader for this before it rebuilds a copy that differs'
  member_leaderless_copies:
    result: rows {uid, term, index, committed, messages, voters, gone, lost}; a step of `force_recover`
  member_recover_copy:
    arguments: '`uid` `term` `index`'
    result: '- ; this node''s copy takes the queue over; a step of `force_recover`'
  member_salvage_copy:
    arguments: those of `run_salvage_step` in `repair/`
    result: the outcome of one step of `repair_queue` on this node's copy
  standby_member:
    arguments: '`look` `count` `profile` `standbys`[] `progress`'
    result: this node's part in the link between the sites, with "port_error", and "profile" if it was asked for
  member_totals:
    result: rows {vhost, values[]} with this node's queued messages and message counters; {"age_ms"} of the former,
      and "leaders" as in `list_nodes`
  member_copy_counts:
    arguments: '`uids[]`'
    result: rows {uid, applied, messages, bytes, stored, consumers} of this node's copies and clients
  balancing_report:
    arguments: see `cluster/balancing/messages.h`
    result: see the same file; it is answered only while the queues run
