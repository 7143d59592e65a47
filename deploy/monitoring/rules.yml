# Written by deploy/reference/generate from node/control/verdict/conditions.cpp and conditions.yaml.
groups:
  - name: warren
    rules:
      - alert: NodeDown
        expr: up{job=~"metrics|warren"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not answer"}
      - alert: MemberUnreachable
        expr: sum by (peer) (erlang_vm_dist_node_state == bool 1) > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "some nodes do not reach {{ $labels.peer }}: look at the host or its network"}
      - alert: MemoryAlarm
        expr: rabbitmq_alarms_memory_used_watermark == 1
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} is above its memory limit; publishers wait"}
      - alert: DiscAlarm
        expr: rabbitmq_alarms_free_disk_space_watermark == 1
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has too little free disc; publishers wait"}
      - alert: QueuesWithoutMajority
        expr: max by (state) (warren_queues_by_state{state=~"minority|down"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} queues serve nobody: state {{ $labels.state }}"}
      - alert: QueueHeld
        expr: max without (instance) (warren_held_publishers) >= 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "queue {{ $labels.queue }} in {{ $labels.vhost }} is held ({{ $labels.cause }}); waiting users: {{ $labels.users }}"}
      - alert: QueueOutOfService
        expr: warren_out_of_service_queues > 0
        labels: {severity: critical}
        annotations: {summary: "an internal fault has stopped {{ $value }} queues on {{ $labels.instance }}: rabbitmqctl explain queue gives the cause"}
      - alert: QueueDamaged
        expr: warren_queues_damaged > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} queues on {{ $labels.instance }} cannot read their messages: rabbitmqctl verdict names them"}
      - alert: NodeDoesNotCount
        expr: max by (member, reason) (warren_member_uncounted) > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.member }} runs, but does not count for fault tolerance: {{ $labels.reason }}"}
      - alert: CertificateExpired
        expr: warren_node_warnings{kind="certificate_expired"} > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has an expired certificate"}
      - alert: RevocationListMissing
        expr: warren_node_warnings{kind="revocation_list_missing"} > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} lacks a current revocation list"}
      - alert: FewInodesLeft
        expr: warren_node_warnings{kind="inodes_low"} > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has few inodes left"}
      - alert: FewDescriptorsLeft
        expr: rabbitmq_process_open_fds / rabbitmq_process_max_tcp_sockets > 0.8
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} uses more than 80 % of its file descriptors"}
      - alert: DescriptorAlarm
        expr: rabbitmq_alarms_file_descriptor_limit == 1
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} refuses clients for lack of file descriptors"}
      - alert: CertificateExpiring
        expr: warren_node_warnings{kind="certificate_expiring"} > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has a certificate that expires within 30 days"}
      - alert: RevocationListUnused
        expr: warren_node_warnings{kind="revocation_list_unused"} > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot use a revocation list"}
      - alert: RevocationListExpiring
        expr: warren_node_warnings{kind="revocation_list_expiring"} > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has a revocation list that expires soon"}
      - alert: SettingsDiffer
        expr: warren_node_warnings{kind="setting_differs"} > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} differs from another node in a setting"}
      - alert: DefinitionsNotApplied
        expr: warren_node_warnings{kind="definitions_not_applied"} > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot apply its definitions"}
      - alert: StoreKept
        expr: warren_node_warnings{kind="store_kept"} > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} keeps a former store"}
      - alert: NoRoomForCopies
        expr: max(warren_balancing_no_room) > 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "no node has room for a copy: rabbitmq-queues balancing_status says more"}
      - alert: NodeOrLinkSlow
        expr: max by (member, peer, symptom) (warren_sick_delay_seconds) > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.member }} is delayed by {{ $value | humanizeDuration }}: {{ $labels.symptom }}{{ if $labels.peer }} to {{ $labels.peer }}{{ end }}"}
      - alert: MessagesGivenUp
        expr: sum by (instance) (increase(rabbitmq_global_messages_dead_lettered_delivery_limit_total{dead_letter_strategy="disabled"}[1h])) > 0
        labels: {severity: warning}
        annotations: {summary: "a delivery limit has dropped messages on {{ $labels.instance }}: rabbitmqctl list_events --kind messages_given_up names the queues"}
      - alert: CopyOutOfService
        expr: warren_out_of_service_copies > 0
        labels: {severity: warning}
        annotations: {summary: "an internal fault has stopped {{ $value }} copies of queues on {{ $labels.instance }}"}
      - alert: QueueStuck
        expr: sum by (cause) (warren_stuck_queues{cause="hung_consumer"} or min_over_time(warren_stuck_queues[9m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} queues are stuck ({{ $labels.cause }}): rabbitmqctl list_queues name stuck_reason says why"}
      - alert: ShovelTerminated
        expr: sum(warren_shovels_by_state{state=~"terminated|starting"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} shovels do not run: rabbitmqctl shovel_status says which and why"}
      - alert: FederationLinkDown
        expr: sum(rabbitmq_federation_links{status=~"error|starting"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} federation links do not run: rabbitmqctl federation_status says which and why"}
      - alert: QueueWithoutConsumer
        expr: rabbitmq_detailed_queue_messages_ready > 1000 and on (instance, vhost, queue) rabbitmq_detailed_queue_consumers == 0 unless on (instance, vhost, queue) warren_queue_parked
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "queue {{ $labels.queue }} in {{ $labels.vhost }} has messages and no consumer"}
      - alert: QueuesOnOneDisc
        expr: sum(warren_queues_on_one_disc) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} queues with several copies confirm messages on one disc: start the missing nodes"}
      - alert: StandbyBehind
        expr: max by (rabbitmq_cluster) (warren_standby_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "the standby {{ $labels.rabbitmq_cluster }} is {{ $value | humanizeDuration }} behind its primary"}
      - alert: StandbyMissing
        expr: max by (rabbitmq_cluster) (warren_standbys_connected) == 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "no standby is connected to {{ $labels.rabbitmq_cluster }}"}
      - alert: SiteOutOfService
        expr: max by (rabbitmq_cluster, role) (warren_site_role{role=~"fenced|handing_over"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.rabbitmq_cluster }} is neither a primary nor a standby: role {{ $labels.role }}"}
      - alert: BackupTooOld
        expr: time() - max by (rabbitmq_cluster) (warren_last_backup_timestamp_seconds) > 93600
        labels: {severity: warning}
        annotations: {summary: "the last backup of {{ $labels.rabbitmq_cluster }} is {{ $value | humanizeDuration }} old"}
      - alert: UnroutableMessages
        expr: sum(rate(rabbitmq_global_messages_unroutable_dropped_total[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "clients publish messages that no queue gets"}
      - alert: CopiesFallBehind
        expr: max by (peer) (warren_replica_lag_entries) > 100000
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "copies on {{ $labels.peer }} lack {{ $value }} entries: its disc or its cable is slow"}
      - alert: CopyStands
        expr: max by (peer) (warren_replica_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "a copy on {{ $labels.peer }} has lacked the same entries for a minute: look at that node"}
      - alert: SlowDisc
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(warren_fsync_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "the disc of {{ $labels.instance }} holds up confirms"}
      - alert: ClocksApart
        expr: max by (peer) (abs(warren_clock_offset_seconds)) > 5
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "the clock of {{ $labels.peer }} differs by {{ $value }} s: look at its time service"}
      - alert: EventLoopHeldUp
        expr: sum by (instance) (increase(warren_loop_holds_total{reason="busy"}[10m])) > 0
        labels: {severity: warning}
        annotations: {summary: "its own work has held {{ $labels.instance }} for over 100 ms: the log names the cause"}
      - alert: HostStalls
        expr: sum by (instance) (increase(warren_loop_holds_total{reason="stalled"}[10m])) > 3
        labels: {severity: warning}
        annotations: {summary: "the host of {{ $labels.instance }} keeps stopping the node for over 100 ms"}
      - alert: OldMessages
        expr: max by (instance) (warren_oldest_message_age_seconds) > 3600
        labels: {severity: warning}
        annotations: {summary: "a message has waited on {{ $labels.instance }} for {{ $value | humanizeDuration }}"}
  - name: warren_conditions
    rules:
      - alert: NoMajority
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="no_majority"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "The node reaches no majority of the disc nodes. Start the missing nodes, or repair the network. 'rabbitmqctl verdict' has the details."}
      - alert: Maintenance
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="maintenance"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A node is in maintenance mode. Run 'rabbitmq-upgrade revive' on the node when the work is done. 'rabbitmqctl verdict' has the details."}
      - alert: NodeVanished
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="node_vanished"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A member has vanished, and is not removed yet. Bring the node back, or remove it from the cluster. 'rabbitmqctl verdict' has the details."}
      - alert: DiscoveryFailed
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="discovery_failed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The answers of peer discovery do not count. Check the service that peer discovery asks. 'rabbitmqctl verdict' has the details."}
      - alert: FlagsDisabled
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="flags_disabled"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "All nodes are upgraded, but some stable flags are not enabled yet. Enable the flags when you no longer need the earlier release. 'rabbitmqctl verdict' has the details."}
      - alert: TooFewDiscs
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="too_few_discs"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The queue refuses messages because of min-confirm-discs. Start the nodes of its other copies. 'rabbitmqctl verdict' has the details."}
      - alert: DeadLettersDropped
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="dead_letters_dropped"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Messages have died under the queue's present leader, and its dead letter exchange is missing or routes their key to no queue. Bind a queue to the dead letter exchange. 'rabbitmqctl verdict' has the details."}
      - alert: DeadLettersKept
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="dead_letters_kept"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The queue keeps dead letters that have failed to arrive, and will send them again. Bind a queue that has room to the dead letter exchange. 'rabbitmqctl verdict' has the details."}
      - alert: QueueFull
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="queue_full"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The queue is at a length limit, and refuses messages. Add consumers, or raise the limit. 'rabbitmqctl verdict' has the details."}
      - alert: LimitReached
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="limit_reached"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The virtual host has reached a limit other than a rate. Remove what is unused, or raise the limit. 'rabbitmqctl verdict' has the details."}
      - alert: ShovelBlocked
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="shovel_blocked"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The shovel's destination takes no messages. Look for an alarm at the destination. 'rabbitmqctl verdict' has the details."}
      - alert: GroupsUnordered
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="groups_unordered"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A policy gives the queue message groups, and one of its consumers acknowledges automatically. Let the consumer acknowledge manually. 'rabbitmqctl verdict' has the details."}
      - alert: GroupKeyMissing
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="group_key_missing"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The queue has message groups, and its leader has found no key in any message, or in the last 100. Correct group-by, or the publishers. 'rabbitmqctl verdict' has the details."}
      - alert: PoliciesTie
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="policies_tie"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Policies of the same priority match the queue, and only one applies. The same two policies get at most five examples. Merge the policies that tie, or give them different priorities. 'rabbitmqctl verdict' has the details."}
      - alert: ExchangePoliciesTie
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="exchange_policies_tie"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Policies of the same priority match the exchange. Merge the policies that tie, or give them different priorities. 'rabbitmqctl verdict' has the details."}
      - alert: QueuePaused
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="queue_paused"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "An operator has paused the queue. Run 'rabbitmqctl resume_queue'. 'rabbitmqctl verdict' has the details."}
      - alert: QueueGrowing
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="queue_growing"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The queue gains messages, and either has no consumer, or holds 100 messages of which the oldest has waited for a minute. Add consumers, or slow the publishers down. 'rabbitmqctl verdict' has the details."}
      - alert: Migration
        expr: max by (rabbitmq_cluster) (warren_conditions{kind="migration"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A migration is interrupted, or cannot move a queue. Remove the cause that the migration's status names. 'rabbitmqctl verdict' has the details."}
