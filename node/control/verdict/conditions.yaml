# The columns of the table in conditions.cpp that a node does not need. deploy/reference/generate makes the alert rules, docs/reference/conditions.md
# (`meaning`) and docs/repair/alerts.md (`advice`) from both files.
#
# A condition gets an alert on `warren_conditions`, unless it has `alerts` or `shares` those of other conditions. Such alerts name more details,
# judge the past of a metric, or fire while the node is down. The alert of a node's check needs no `expr`. That of an outage is always `critical`.
node_stopped:
  meaning: The broker on the node that answers is stopped, or has not finished its start.
  alerts:
    NodeDown:
      # The job is "metrics" in prometheus.yml. The ServiceMonitor names it after the Kubernetes service.
      expr: up{job=~"metrics|warren"} == 0
      minutes: 1
      critical: true
      summary: "{{ $labels.instance }} does not answer"
      advice: |
        Prometheus does not reach the node. Run `rabbitmqctl cluster_status` on another node. If the node is missing there too,
        [start it](recovery.md#1-one-node-is-down) or [replace it](replace-node.md). Otherwise check port 15692 and the plugin `rabbitmq_prometheus`.
no_majority:
  meaning: The node reaches no majority of the disc nodes.
node_absent:
  meaning: A member does not answer.
  alerts:
    MemberUnreachable:
      expr: sum by (peer) (erlang_vm_dist_node_state == bool 1) > 0
      minutes: 1
      summary: "some nodes do not reach {{ $labels.peer }}: look at the host or its network"
      advice: |
        If the named member runs, `rabbitmq-diagnostics cluster_doctor rabbit@b` checks the names, port, cookies and versions in both directions. Do not stop
        another node until this is resolved.
alarm:
  meaning: A node is short of memory or disc space.
  alerts:
    MemoryAlarm:
      expr: rabbitmq_alarms_memory_used_watermark == 1
      critical: true
      summary: "{{ $labels.instance }} is above its memory limit; publishers wait"
      advice: |
        A node is above its memory limit, so all publishers in the cluster are blocked, unless
        [the alarm's scope is the node](resources.md#alarms-that-stop-only-one-node). `rabbitmq-diagnostics memory_breakdown` shows what uses the memory.
        Consume or purge long queues, or close surplus connections. If the host has memory to spare, raise the limit with
        `rabbitmqctl set_vm_memory_high_watermark 0.6`.
    DiscAlarm:
      expr: rabbitmq_alarms_free_disk_space_watermark == 1
      critical: true
      summary: "{{ $labels.instance }} has too little free disc; publishers wait"
      advice: |
        A node has too little free disc space, so publishers are blocked as with a memory alarm. Free space on that disc, or consume or purge the largest
        queues, which `rabbitmqctl list_queues name stored_bytes` shows. Check for streams without [limits](../develop/streams.md#limits) and for
        [kept stores](recovery.md#11-get-messages-out-of-a-kept-store). Never delete files inside the folder `store`.
partition:
  meaning: A running node does not reach another.
  shares: [MemberUnreachable]
maintenance:
  meaning: A node is in maintenance mode.
node_impaired:
  meaning: A node or a link is [impaired](../repair/sick-hosts.md). Users with the tag `monitoring` get a more exact kind instead.
  shares: [NodeDoesNotCount, NodeOrLinkSlow]
recovering:
  meaning: Queues are electing new leaders.
  shares: [QueuesWithoutMajority]
queue_unavailable:
  meaning: The queue has no leader, or its only node is down.
  alerts:
    QueuesWithoutMajority:
      expr: max by (state) (warren_queues_by_state{state=~"minority|down"}) > 0
      minutes: 1
      summary: "{{ $value }} queues serve nobody: state {{ $labels.state }}"
      advice: |
        `rabbitmqctl list_unresponsive_queues name state` lists the queues, and `rabbitmqctl explain queue orders` names the missing nodes. Start those nodes.
        If they are lost, see [recovery](recovery.md).
publishers_held:
  meaning: The queue's publishers are [held back](../repair/resources.md#runaway-queues).
  alerts:
    QueueHeld:
      expr: max without (instance) (warren_held_publishers) >= 0
      minutes: 1
      summary: "queue {{ $labels.queue }} in {{ $labels.vhost }} is held ({{ $labels.cause }}); waiting users: {{ $labels.users }}"
      advice: |
        The alert names the queue, the cause and the users that wait, and `rabbitmqctl explain queue reports` names their connections. Start the queue's
        consumers, or purge it. With the cause `vhost_limit`, raise `max-stored-bytes` if the backlog is wanted. With `outage`, start the queue's nodes. With
        the other causes, give the node more disc space or memory.
queue_out_of_service:
  meaning: An internal fault has [taken the queue out of service](../repair/out-of-service.md).
  alerts:
    QueueOutOfService:
      expr: warren_out_of_service_queues > 0
      summary: "an internal fault has stopped {{ $value }} queues on {{ $labels.instance }}: rabbitmqctl explain queue gives the cause"
      advice: |
        The queue's clients get errors. `rabbitmqctl list_queues name state` shows it as `crashed`, and `rabbitmqctl explain queue` gives the cause. Retry the
        queue, save its messages, or delete it.
queue_damaged:
  meaning: The queue [cannot read its messages](../repair/damaged-data.md), and no copy that answers has them.
  alerts:
    QueueDamaged:
      expr: warren_queues_damaged > 0
      minutes: 1
      summary: "{{ $value }} queues on {{ $labels.instance }} cannot read their messages: rabbitmqctl verdict names them"
      advice: |
        `rabbitmqctl verdict` names the queue. See [damaged data](damaged-data.md).
node_not_counted:
  meaning: A running node [does not count](../repair/sick-hosts.md#which-nodes-count) for fault tolerance.
  alerts:
    NodeDoesNotCount:
      expr: max by (member, reason) (warren_member_uncounted) > 0
      minutes: 1
      summary: "{{ $labels.member }} runs, but does not count for fault tolerance: {{ $labels.reason }}"
      advice: |
        The label `reason` is the node's [standing](sick-hosts.md#which-nodes-count). Stop no other node until the cause is repaired.
node_vanished:
  meaning: A member [has vanished](../operate/replacing-hosts.md), and is not removed yet.
discovery_failed:
  meaning: The answers of peer discovery do not count.
certificate_expired:
  meaning: A certificate has expired.
  alerts:
    CertificateExpired:
      critical: true
      summary: "{{ $labels.instance }} has an expired certificate"
      advice: |
        Established connections continue, but new ones fail, so the next broken link between nodes may stop the cluster.
        [Replace the files](#certificateexpiring) before you restart any node, because a node does not start with an expired inter-node certificate. The tools
        cannot connect with such a certificate either, so find the file in the log or in `/api/problems`.
revocation_list_missing:
  meaning: A [revocation list](../operate/access.md#refuse-revoked-certificates) is outdated or not yet valid, the node has no list at all, or it has refused a certificate for lack of a list in the last hour.
  alerts:
    RevocationListMissing:
      critical: true
      summary: "{{ $labels.instance }} lacks a current revocation list"
      advice: |
        With `crl_check = true` or `peer`, the clients of the list's authority cannot connect. With `best_effort`, recently revoked clients can.
        `rabbitmqctl verdict` names the authority or the file. Put a current list into the folder. If the tools are refused too, read the node's log.
inodes_low:
  meaning: The file system of the data directory has less than 10 % of its inodes left, and fewer than 100,000.
  alerts:
    FewInodesLeft:
      summary: "{{ $labels.instance }} has few inodes left"
      advice: |
        Delete the files of other programs, or enlarge the file system of the data directory.
descriptors_low:
  meaning: A node uses more than 80 % of the file descriptors that are open to clients.
  alerts:
    FewDescriptorsLeft:
      expr: rabbitmq_process_open_fds / rabbitmq_process_max_tcp_sockets > 0.8
      minutes: 5
      summary: "{{ $labels.instance }} uses more than 80 % of its file descriptors"
      advice: |
        Look for a client that leaks connections with `rabbitmqctl list_connections user peer_host`. Set a [connection limit](../operate/quotas.md), or raise
        `LimitNOFILE` in the systemd unit and restart the node.
    DescriptorAlarm:
      expr: rabbitmq_alarms_file_descriptor_limit == 1
      critical: true
      summary: "{{ $labels.instance }} refuses clients for lack of file descriptors"
      advice: |
        A node refuses new clients, because it keeps its last file descriptors for its files and for the other nodes. Proceed as for
        [FewDescriptorsLeft](#fewdescriptorsleft).
certificate_expiring:
  meaning: A certificate expires within 30 days, and less than a quarter of its validity is left. For a certificate of a week, that is its last 42 hours.
  alerts:
    CertificateExpiring:
      summary: "{{ $labels.instance }} has a certificate that expires within 30 days"
      advice: |
        `rabbitmqctl cluster_doctor` names the node, the file and the date. Replace the certificate and its key. New connections use the new files without a
        restart, also after the expiry. If the node cannot use them, it keeps its certificate and the warning stays. A warning about the files for LDAP ends
        with the next connection to the directory.

        The node checks the inter-node files, every `certfile` and `cacertfile` in its settings, and the authority of the Kubernetes API. It also checks the
        files that a shovel, a federation link or a migration has used for AMQP in the last five minutes. It does not check the system's authorities. In a
        file with more than 20 certificates, an authority counts only if it has issued one of the other checked certificates.
revocation_list_unused:
  meaning: A file of revocation lists cannot be read, or a list in it is not fully used.
  alerts:
    RevocationListUnused:
      minutes: 5
      summary: "{{ $labels.instance }} cannot use a revocation list"
      advice: |
        `rabbitmq-diagnostics list_revocation_lists` gives the reason. Replace or remove the file. If the list belongs to an intermediate authority that the
        node has not seen yet, put that authority's certificate into the same folder.
revocation_list_expiring:
  meaning: A revocation list reaches its next update within 7 days, and less than a quarter of its validity is left. For a list of one day, that is its last six hours.
  alerts:
    RevocationListExpiring:
      summary: "{{ $labels.instance }} has a revocation list that expires soon"
      advice: |
        Check the timer that fetches the lists, and that the authority still issues them.
setting_differs:
  meaning: Two nodes differ in a [setting](configuration.md) that must be equal, such as `warren.confirm_after`.
  alerts:
    SettingsDiffer:
      minutes: 15
      summary: "{{ $labels.instance }} differs from another node in a setting"
      advice: |
        The behaviour of a queue depends on the node that leads it. `rabbitmqctl cluster_doctor` names the setting. Correct the file, and restart that node.
definitions_not_applied:
  meaning: The file or folder of definitions that a node follows is broken or outdated, or its plan has a risk.
  alerts:
    DefinitionsNotApplied:
      summary: "{{ $labels.instance }} cannot apply its definitions"
      advice: |
        The cluster keeps its present definitions. `rabbitmqctl cluster_doctor` names the fault. Correct the file, or accept its risks with `rabbitmqctl definitions apply --force`.
store_kept:
  meaning: A node has rejoined, and has kept its former store, which may hold the last copy of confirmed messages.
  alerts:
    StoreKept:
      summary: "{{ $labels.instance }} keeps a former store"
      advice: |
        [Export the messages](recovery.md#11-get-messages-out-of-a-kept-store) that you need, and then delete the folder that `rabbitmqctl verdict` names.
flags_disabled:
  meaning: All nodes are upgraded, but some stable flags are not [enabled](../operate/upgrades.md#enable-the-feature-flags) yet.
no_room:
  meaning: No node has room for a copy that is missing, or that must leave a nearly full disc or a node that is being emptied.
  alerts:
    NoRoomForCopies:
      expr: max(warren_balancing_no_room) > 0
      minutes: 2
      summary: "no node has room for a copy: rabbitmq-queues balancing_status says more"
      advice: |
        `rabbitmq-queues balancing_status` shows each node's [room](../operate/balancing.md#read-the-status). Add a disc node, enlarge a disc, or shorten
        queues and streams.
node_slow:
  meaning: A node is much [slower](../repair/sick-hosts.md) than the others.
  alerts:
    NodeOrLinkSlow:
      expr: max by (member, peer, symptom) (warren_sick_delay_seconds) > 0
      minutes: 1
      summary: "{{ $labels.member }} is delayed by {{ $value | humanizeDuration }}: {{ $labels.symptom }}{{ if $labels.peer }} to {{ $labels.peer }}{{ end }}"
      advice: |
        [Sick hosts](sick-hosts.md) says what to examine for each symptom.
link_slow:
  meaning: A link is much [slower](../repair/sick-hosts.md) than the others.
  shares: [NodeOrLinkSlow]
too_few_discs:
  meaning: The queue refuses messages because of `min-confirm-discs`.
dead_letters_dropped:
  meaning: Messages have died under the queue's present leader, and its dead letter exchange is missing or routes their key to no queue.
messages_given_up:
  meaning: The queue has no dead letter exchange, and its present leader has **dropped a message** at the [delivery limit](../develop/consuming.md#messages-that-always-fail) within the last hour.
  alerts:
    MessagesGivenUp:
      expr: sum by (instance) (increase(rabbitmq_global_messages_dead_lettered_delivery_limit_total{dead_letter_strategy="disabled"}[1h])) > 0
      summary: "a delivery limit has dropped messages on {{ $labels.instance }}: rabbitmqctl list_events --kind messages_given_up names the queues"
      advice: |
        `rabbitmqctl list_events --kind messages_given_up` names the queue. Give it a dead letter exchange, which keeps such messages, and find out why its
        consumers fail.
dead_letters_kept:
  meaning: The queue keeps dead letters that have failed to arrive, and will send them again.
copy_out_of_service:
  meaning: An internal fault has [stopped one copy](../repair/out-of-service.md#one-copy-has-failed), and another copy serves the queue. Each failed copy counts.
  alerts:
    CopyOutOfService:
      expr: warren_out_of_service_copies > 0
      summary: an internal fault has stopped {{ $value }} copies of queues on {{ $labels.instance }}
      advice: |
        The copy still stores messages, but cannot lead its queue. The node's log names the queue and the cause, and `rabbitmqctl retry_queue` brings the copy
        back.
queue_stuck:
  meaning: The queue is [stuck](../repair/message-accounting.md#stuck-queues) although it has consumers.
  alerts:
    QueueStuck:
      expr: sum by (cause) (warren_stuck_queues{cause="hung_consumer"} or min_over_time(warren_stuck_queues[9m])) > 0
      minutes: 1
      summary: "{{ $value }} queues are stuck ({{ $labels.cause }}): rabbitmqctl list_queues name stuck_reason says why"
      advice: |
        Causes other than `hung_consumer` must last nine minutes longer. `rabbitmqctl list_queues name stuck_reason` names the consumer or the message, and
        the remedy.
shovel_terminated:
  meaning: The shovel has ended with an error.
  alerts:
    ShovelTerminated:
      expr: sum(warren_shovels_by_state{state=~"terminated|starting"}) > 0
      minutes: 2
      summary: "{{ $value }} shovels do not run: rabbitmqctl shovel_status says which and why"
      advice: |
        `rabbitmqctl shovel_status` gives the reason. See [shovels](../operate/shovels.md#status).
federation_link_error:
  meaning: The link of the named exchange or queue has failed.
  alerts:
    FederationLinkDown:
      expr: sum(rabbitmq_federation_links{status=~"error|starting"}) > 0
      minutes: 2
      summary: "{{ $value }} federation links do not run: rabbitmqctl federation_status says which and why"
      advice: |
        The link's messages wait upstream. `rabbitmqctl federation_status --only-down` gives the reason. See [federation](../operate/federation.md#status).
queue_full:
  meaning: The queue is at a length limit, and refuses messages.
limit_reached:
  meaning: The virtual host has reached a [limit](../operate/quotas.md) other than a rate.
shovel_blocked:
  meaning: The shovel's destination takes no messages.
shovel_starting:
  meaning: The shovel is not connected yet.
  shares: [ShovelTerminated]
federation_link_starting:
  meaning: The link of the named exchange or queue is not connected yet.
  shares: [FederationLinkDown]
queue_unconsumed:
  meaning: The queue is [stuck](../repair/message-accounting.md#stuck-queues) with the cause `no_consumer`.
  shares: [QueueStuck]
  alerts:
    QueueWithoutConsumer:
      expr: rabbitmq_detailed_queue_messages_ready > 1000 and on (instance, vhost, queue) rabbitmq_detailed_queue_consumers == 0 unless on (instance, vhost, queue) warren_queue_parked
      minutes: 10
      summary: queue {{ $labels.queue }} in {{ $labels.vhost }} has messages and no consumer
      advice: |
        The queue has more than 1,000 ready messages. `rabbitmqctl explain queue orders` says how the last consumer ended. Start the consumer, or delete the
        queue if it is obsolete. Streams and other [parked](message-accounting.md#stuck-queues) queues are left out.
one_disc:
  meaning: The queue has several copies, but [confirms on one disc](../operate/confirms.md), because no other copy is up to date.
  alerts:
    QueuesOnOneDisc:
      expr: sum(warren_queues_on_one_disc) > 0
      minutes: 5
      summary: "{{ $value }} queues with several copies confirm messages on one disc: start the missing nodes"
      advice: |
        The loss of one disc would lose messages. Start the missing nodes. `rabbitmqctl list_queues name confirm_discs online` shows the queues.
groups_unordered:
  meaning: A policy gives the queue [message groups](../develop/consuming.md#message-groups), and one of its consumers acknowledges automatically.
group_key_missing:
  meaning: The queue has message groups, and its leader has found no key in any message, or in the last 100.
policies_tie:
  meaning: Policies of the same priority match the queue, and [only one applies](../operate/policies.md#which-policy-applies). The same two policies get at most five examples.
exchange_policies_tie:
  meaning: Policies of the same priority match the exchange.
queue_paused:
  meaning: An operator has paused the queue.
queue_growing:
  meaning: The queue gains messages, and either has no consumer, or holds 100 messages of which the oldest has waited for a minute.
standby:
  meaning: A [standby](../operate/standby.md) is disconnected or more than a minute behind, or a switchover is under way. It is an outage if the standby has replaced this cluster.
  alerts:
    StandbyBehind:
      expr: max by (rabbitmq_cluster) (warren_standby_lag_seconds) > 60
      minutes: 5
      summary: the standby {{ $labels.rabbitmq_cluster }} is {{ $value | humanizeDuration }} behind its primary
      advice: |
        A promotion would lose the messages that the standby lacks. On the standby, `rabbitmqctl standby status` shows whether the link is down, and why. If
        the link is up, the network or the standby's discs are too slow for the load.
    StandbyMissing:
      expr: max by (rabbitmq_cluster) (warren_standbys_connected) == 0
      minutes: 10
      summary: no standby is connected to {{ $labels.rabbitmq_cluster }}
      advice: |
        A primary has a standby credential, but no standby is connected. Check the standby's nodes, and port 26672 between the sites. If the cluster is not
        meant to have a standby, run `rabbitmqctl standby credential --revoke`.
    SiteOutOfService:
      expr: max by (rabbitmq_cluster, role) (warren_site_role{role=~"fenced|handing_over"}) == 1
      minutes: 5
      critical: true
      summary: "{{ $labels.rabbitmq_cluster }} is neither a primary nor a standby: role {{ $labels.role }}"
      advice: |
        The cluster is neither a primary nor a standby, so it refuses clients and copies nothing. Run `rabbitmqctl standby status` on both sites. With the
        role `fenced`, the other site was promoted: save the messages that only this cluster has, and make it follow the new primary. With the role
        `handing_over`, a switchover has not finished: check the link between the sites.
migration:
  meaning: A [migration](../operate/migration.md) is interrupted, or cannot move a queue.
backup_old:
  meaning: The last complete [backup](../operate/backup.md) began more than 26 hours ago.
  alerts:
    BackupTooOld:
      # 26 hours suit a nightly backup. The metric does not exist before the first backup.
      expr: time() - max by (rabbitmq_cluster) (warren_last_backup_timestamp_seconds) > 93600
      summary: the last backup of {{ $labels.rabbitmq_cluster }} is {{ $value | humanizeDuration }} old
      advice: |
        Read the log of the [scheduled backup](../operate/backup.md#scheduled-backups), and check the free space in its folder.
messages_dropped:
  meaning: Clients publish messages that match no binding, and **those messages are dropped**.
  alerts:
    UnroutableMessages:
      expr: sum(rate(rabbitmq_global_messages_unroutable_dropped_total[5m])) > 0
      minutes: 5
      summary: clients publish messages that no queue gets
      advice: |
        `rabbitmqctl list_unroutable` shows the keys and the publishers of the dropped messages. Add the missing binding, or an
        [alternate exchange](../develop/exchanges.md#messages-that-match-no-binding).
publishers_waiting:
  meaning: The queue's publishers wait for an alarm, a hold, a quota or [flow control](../develop/flow-control.md).
consumers_missing:
  meaning: Messages are ready, and the queue is neither consumed nor [parked](../repair/message-accounting.md#stuck-queues).
consumers_busy:
  meaning: Messages are ready, and the consumers take no more, for example because their prefetch is used up.
deliveries_paced:
  meaning: A policy [paces the queue](../develop/consuming.md#pace-a-queue), and messages wait for its limit, or a consumer evades it.
look_ahead_full:
  meaning: Busy keys fill the look-ahead of the queue's [message groups](../develop/consuming.md#message-groups).
messages_dying:
  meaning: More messages expire, or are dropped or rejected, than consumers get.
dead_letters_waiting:
  meaning: The queue keeps dead letters until their targets have them.
confirms_slow:
  meaning: A confirm or a synced write takes more than 100 ms on average.
inflow_higher:
  meaning: More messages come in than go out.
commits_waiting:
  meaning: Committed transactions wait for a target queue that is unavailable, or those of a federation link for a full one.
copies_behind:
  meaning: A node's copies lack more than 100,000 entries.
  alerts:
    CopiesFallBehind:
      expr: max by (peer) (warren_replica_lag_entries) > 100000
      minutes: 10
      summary: "copies on {{ $labels.peer }} lack {{ $value }} entries: its disc or its cable is slow"
      advice: |
        A lag is normal while a new or returning node catches up. Otherwise the node's disc or network is too slow for the load. Do not stop another node
        until it has caught up.
copy_stalled:
  meaning: A copy has lacked the same entries for over a minute.
  alerts:
    CopyStands:
      expr: max by (peer) (warren_replica_lag_seconds) > 60
      minutes: 5
      summary: "a copy on {{ $labels.peer }} has lacked the same entries for a minute: look at that node"
      advice: |
        Read the log of the copy's node, and check its disc and network. `rabbitmqctl explain queue orders` names the copy that is behind.
disc_slow:
  meaning: One sync in a hundred takes more than 250 ms, which delays confirms.
  alerts:
    SlowDisc:
      expr: histogram_quantile(0.99, sum by (instance, le) (rate(warren_fsync_seconds_bucket[5m]))) > 0.25
      minutes: 10
      summary: the disc of {{ $labels.instance }} holds up confirms
      advice: |
        Look for other load on the disc, and for failing hardware or a throttled volume. See
        [when discs are slow](../develop/failover.md#when-discs-are-slow).
clocks_apart:
  meaning: A node's clock differs from another's by more than 5 s.
  alerts:
    ClocksApart:
      expr: max by (peer) (abs(warren_clock_offset_seconds)) > 5
      minutes: 10
      summary: "the clock of {{ $labels.peer }} differs by {{ $value }} s: look at its time service"
      advice: |
        Repair the time service of the node's host. The cluster keeps working, but [expiry times and delays shift](../operate/clustering.md#clocks) when a
        leader changes.
loop_held:
  meaning: In the last ten minutes, a node's own work has held its event loop for more than 100 ms.
  alerts:
    EventLoopHeldUp:
      expr: sum by (instance) (increase(warren_loop_holds_total{reason="busy"}[10m])) > 0
      summary: "its own work has held {{ $labels.instance }} for over 100 ms: the log names the cause"
      advice: |
        All clients of the node wait during a long turn of its event loop, and after 400 ms the other nodes may suspect it. The log names the cause:

        ```
        the event loop was busy for 230 ms (228 ms of CPU time), mostly with 'queues'
        ```

        The cause is `clients` for requests, `peers` for input from other nodes, `queues` for deliveries and replication, `timers`, `other`, or the name of a
        command or background task. Similar turns are logged once in ten seconds, but `warren_loop_holds_total` counts all of them. If the cause is a listing,
        request it in pages.
host_stalling:
  meaning: More than three times in ten minutes, a node's event loop has not run for over 100 ms although it had work.
  alerts:
    HostStalls:
      expr: sum by (instance) (increase(warren_loop_holds_total{reason="stalled"}[10m])) > 3
      summary: the host of {{ $labels.instance }} keeps stopping the node for over 100 ms
      advice: |
        Check the host for other busy processes, a CPU quota, swapping, and pauses of the virtual machine. If the log always names the same cause, that work
        may be waiting for a slow disc.
messages_old:
  meaning: A message has waited for an hour in a queue that is not parked.
  alerts:
    OldMessages:
      expr: max by (instance) (warren_oldest_message_age_seconds) > 3600
      summary: a message has waited on {{ $labels.instance }} for {{ $value | humanizeDuration }}
      advice: |
        `rabbitmqctl list_queues name oldest_message_age_ms` finds the queue. Add consumers, or set its policy key `stuck-after` to 0 if the wait is wanted.
