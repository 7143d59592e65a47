# The description of each handler that routes.cpp names. deploy/reference/README.md explains the fields.
# After a change, run deploy/reference/generate.

handlers:
  Cluster:
    overview: {summary: "Shows the cluster's versions, totals, rates and listeners", query: [rates]}
    get_version: {summary: Shows the RabbitMQ version that the cluster announces, returns: string}
    get_choices: {summary: "Lists the values that the node accepts in some fields, for the menus of a page", returns: Choices}
    get_cluster_name: {summary: Shows the cluster's name, returns: ClusterName}
    put_cluster_name: {summary: Renames the cluster, body: ClusterName}
    no_extensions: {summary: "Lists the extensions of the management page, of which there are none", returns: list}
    list_deprecated_features: {summary: Lists the deprecated features, returns: list}
    list_used_deprecated_features: {summary: Lists the deprecated features that are in use, returns: list}
    list_feature_flags: {summary: Lists the feature flags and their states, returns: list}
    enable_feature_flag: {summary: Enables a feature flag}
    fault_tolerance: {summary: Shows how many nodes may fail or stop}
    get_backup: {summary: Describes the last complete backup}
    get_migration: {summary: "Shows the progress of a migration from RabbitMQ, or its final account"}
    get_standby: {summary: Shows the cluster's role and the state of the link to its standby}
    get_verdict: {summary: Judges the cluster's health, returns: Verdict}
    list_events:
      summary: Lists the cluster's timeline, newest first
      returns: list
      query: [since, until, node, queue, kind, text, limit]
    list_failovers: {summary: "Lists leader changes, newest first", returns: list, query: [since]}
    get_problems: {summary: "Counts the nodes, queues, shovels, links and limits that need attention", returns: list}
    list_audit_events: {summary: "Lists the audited changes in the timeline, newest first", returns: list, query: [limit, text]}
    search: {summary: Finds objects of all kinds by a part of their name, query: [q]}
    live: {summary: Sends a view every second as server-sent events, returns: events, query: [view]}
    reset_samples: {summary: Resets rates and samples}
    get_definitions: {summary: Exports definitions, returns: Definitions, query: [download]}
    post_definitions:
      summary: Imports definitions
      body: Definitions
      forms: {multipart/form-data: DefinitionsFile}
      query: [dry_run]
      statuses: {200: The answer is the preview of a dry run.}
    put_definitions:
      summary: Applies definitions, and answers with the plan
      body: Definitions
      forms: {multipart/form-data: DefinitionsFile}
      strict: true
      query: [dry_run, prune, all_vhosts, force]
      returns: object

  Nodes:
    list_nodes: {summary: Lists the nodes, returns: list, query: [rates]}
    get_node: {summary: Shows a node, query: [memory, rates]}
    node_memory: {summary: Shows the parts of a node's memory in bytes}
    node_memory_relative: {summary: Shows the parts of a node's memory in percent}
    node_log: {summary: Shows the last 50 lines of a node's log}
    get_effective_settings:
      summary: Shows the node's settings in the form of `rabbitmq.conf`, without secret values
      returns: text
    drain_node: {summary: Puts a node into maintenance mode}
    revive_node: {summary: Takes a node out of maintenance mode}
    explain_stop: {summary: Explains whether a node may stop, returns: Explanation}
    explain_zone: {summary: Explains whether all nodes of a zone may stop, returns: Explanation}

  Health checks:
    check_alive: {summary: Checks that the node can serve a virtual host, returns: Health}
    check_node: {summary: Checks a node by its name, returns: Health}
    check_own_node: {summary: Checks that the disc of this node works and that no node has an alarm, returns: Health}
    check_alarms: {summary: Checks that no node has an alarm, returns: Health}
    check_local_alarms: {summary: Checks that this node has no alarm, returns: Health}
    check_port_listener: {summary: Checks that this node listens on a port, returns: Health}
    check_protocol_listener: {summary: Checks that this node has a listener for a protocol, returns: Health}
    check_passes: {summary: Checks that the broker runs on this node, returns: Health}
    check_quorum_critical: {summary: Checks that no majority depends on this node, returns: Health}
    check_mirror_sync_critical: {summary: Checks that no mirrored queue depends on this node, returns: Health}
    check_in_service: {summary: Checks that this node is neither in maintenance mode nor paused, returns: Health}
    check_ready: {summary: Checks that this node serves clients, returns: Health, query: [ignore_descriptor_limit]}
    check_cluster_size: {summary: Checks that the cluster has reached its target size, returns: Health}
    check_connection_limit: {summary: Checks that this node is below its connection limit, returns: Health}
    check_metadata_has_data: {summary: Checks that the metadata is not empty, returns: Health}
    check_elected_leaders: {summary: Checks that quorum queues have leaders, returns: Health}
    check_certificates: {summary: Checks that no listener's certificate expires within a period, returns: Health}
    check_condition: {summary: Checks that a condition holds nowhere in the cluster, returns: Health}

  Logins:
    whoami: {summary: Shows the name and tags of the requesting user, returns: User}
    get_own_rights: {summary: Shows the requesting user's tags and virtual hosts, returns: OwnRights}
    get_own_object_rights:
      summary: Shows the requesting user's rights to the named objects
      note: A request names at most 100 objects, or one delayed exchange.
      query: [queue, exchange, delayed, retained]
      returns: ObjectRights
    log_in:
      summary: Logs in and sets the session cookie
      body: Login
      forms: {application/x-www-form-urlencoded: Login}
      returns: User
      statuses: {401: The login was refused.}
    log_out: {summary: Ends the session on all nodes and removes its cookie}
    auth_settings: {summary: "Shows the settings of single sign-on, without secrets"}
    get_password_hash: {summary: Computes a salted hash for a user's `password_hash`}
    list_auth_attempts: {summary: Counts a node's login attempts by protocol, returns: list}
    list_auth_sources:
      summary: Counts a node's login attempts by source
      note: Sources are recorded after `rabbitmqctl enable_auth_attempt_source_tracking`.
      returns: list
    reset_auth_attempts: {summary: Resets a node's counts of login attempts}

  Virtual hosts:
    list_vhosts: {summary: Lists virtual hosts, returns: list, query: [rates]}
    get_vhost: {summary: Shows a virtual host, query: [rates]}
    put_vhost: {summary: Creates or changes a virtual host, body: VirtualHostSettings, returns: created or updated}
    delete_vhost:
      summary: Deletes a virtual host with everything in it
      statuses: {412: The virtual host is protected from deletion.}
    start_vhost: {summary: "Has no effect, because virtual hosts run wherever their nodes do"}
    protect_vhost: {summary: Protects a virtual host from deletion}
    unprotect_vhost: {summary: Allows a virtual host to be deleted}

  Users and permissions:
    list_users: {summary: Lists users, returns: list of User}
    list_users_without_permissions: {summary: Lists the users that have no permissions, returns: list of User}
    get_user: {summary: Shows a user, returns: User}
    put_user: {summary: Creates or changes a user, body: UserSettings, returns: created or updated}
    delete_user: {summary: Deletes a user}
    delete_users: {summary: Deletes several users, body: UserNames}
    list_permissions: {summary: Lists permissions, returns: list of Permissions}
    get_permission: {summary: Shows a user's permissions in a virtual host, returns: Permissions}
    put_permission: {summary: Sets a user's permissions in a virtual host, body: Permissions, returns: created or updated}
    delete_permission: {summary: Revokes a user's permissions in a virtual host}
    copy_permissions:
      summary: Gives a user exactly the permissions and topic permissions of another user
      note: The user loses those that the other user lacks. Tags and limits do not change.
      body: PermissionSource
      strict: true
    list_topic_permissions: {summary: Lists topic permissions, returns: list of TopicPermissions}
    put_topic_permission:
      summary: Sets a user's topic permissions for an exchange
      body: TopicPermissions
      returns: created or updated
    delete_topic_permission: {summary: Removes a user's topic permissions}

  Limits:
    list_quotas: {summary: Lists every limit with its use, returns: list}
    list_vhost_limits: {summary: Lists the limits of virtual hosts, returns: list}
    put_vhost_limit: {summary: Sets a limit of a virtual host, body: Limit}
    delete_vhost_limit: {summary: Removes a limit of a virtual host}
    list_user_limits: {summary: Lists the limits of users, returns: list}
    put_user_limit: {summary: Sets a limit of a user, body: Limit}
    delete_user_limit: {summary: Removes a limit of a user}

  Connections:
    list_connections: {summary: Lists connections, returns: list, query: [rates]}
    get_connection: {summary: Shows a connection, query: [rates]}
    delete_connection: {summary: Closes a connection, query: [X-Reason]}
    delete_user_connections: {summary: Closes all connections of a user, query: [X-Reason]}
    connection_channels: {summary: Lists the channels of a connection, returns: list, query: [rates]}
    connection_sessions: {summary: Lists the sessions of an AMQP 1.0 connection, returns: list}
    explain_connection: {summary: Explains why the publishes of a connection wait, returns: Explanation}
    list_channels: {summary: Lists channels, returns: list, query: [rates]}
    get_channel: {summary: Shows a channel, query: [rates]}
    list_consumers: {summary: Lists consumers, returns: list}

  Exchanges:
    list_exchanges: {summary: Lists exchanges, returns: list of Exchange, query: [rates]}
    get_exchange: {summary: Shows an exchange, returns: Exchange, query: [rates]}
    put_exchange: {summary: Declares an exchange, body: ExchangeSettings, returns: created or updated}
    delete_exchange: {summary: Deletes an exchange, query: [if-unused]}
    list_unroutable_keys: {summary: Lists the last keys that reached no queue, returns: list}
    list_delayed_messages:
      summary: Lists the messages that wait in a delayed exchange
      returns: DelayedPage
      query: [from, limit, message_id, base64]
    cancel_delayed_messages:
      summary: Removes delayed messages before they are due
      body: DelayedChoice
      strict: true
      returns: DelayedReport
      statuses: {503: The work was interrupted.}
    release_delayed_messages:
      summary: Routes delayed messages before they are due
      body: DelayedChoice
      strict: true
      returns: DelayedReport
      statuses: {503: The work was interrupted.}
    explain_route: {summary: Explains where an exchange would route a message, returns: Explanation, query: [key, headers]}

  Queues:
    list_queues: {summary: Lists queues, returns: list of Queue, query: [rates]}
    get_queue: {summary: Shows a queue, returns: Queue, query: [rates, allow_unknown_counts]}
    put_queue: {summary: Declares a queue, body: QueueSettings, returns: created or updated}
    alter_queue:
      summary: Changes the arguments or the type of a queue in place
      body: Alteration
      strict: true
      returns: AlterationReport
      statuses: {409: "The change needs force, or the queue was altered meanwhile."}
    pause_queue: {summary: Pauses the deliveries of a queue}
    resume_queue: {summary: Resumes the deliveries of a queue}
    delete_queue: {summary: Deletes a queue, query: [if-empty, if-unused]}
    explain_queue: {summary: Explains why a queue's messages wait, returns: Explanation}

  Bindings:
    list_bindings: {summary: Lists bindings, returns: list of Binding}
    queue_bindings: {summary: Lists the bindings that lead to a queue, returns: list of Binding}
    exchange_source_bindings: {summary: Lists the bindings that lead from an exchange, returns: list of Binding}
    exchange_destination_bindings: {summary: Lists the bindings that lead to an exchange, returns: list of Binding}
    list_bindings_between: {summary: Lists the bindings between a source and a destination, returns: list of Binding}
    post_binding: {summary: Creates a binding, body: BindingSettings, returns: created}
    get_binding: {summary: Shows a binding, returns: Binding}
    delete_binding: {summary: Deletes a binding}

  Messages:
    publish:
      summary: Publishes a message
      body: Publication
      returns: Routed
      statuses: {429: The user or the virtual host is over its rate limit.}
    get_messages: {summary: Gets messages from a queue as a client would, body: GetOptions, returns: array of Message}
    browse_messages:
      summary: Shows a queue's messages without delivering them
      returns: MessagePage
      query: [from, until, limit, text, newest, offset, time, within, state, truncate, payload_from]
    download_message: {summary: Gives the whole body of a queued message, returns: bytes}
    publish_copy:
      summary: Publishes a copy of a queued message to its exchange
      body: MessageEdit
      strict: true
      returns: Routed
      statuses: {429: The user or the virtual host is over its rate limit.}
    list_message_groups:
      summary: Lists a queue's keys with the most and with the oldest waiting messages, 20 of each by default and at most 100
      returns: MessageGroups
      query: [limit]
    remove_messages: {summary: Removes chosen messages from a queue, body: MessageChoice, strict: true, returns: object}
    move_messages:
      summary: Moves messages to another queue
      body: Move
      strict: true
      returns: object
      statuses: {409: "The target refused a message or would drop another one for it. The message stays in the queue with all later ones."}
    send_back_messages:
      summary: Sends dead letters back to the queues in which they died
      body: SendBack
      strict: true
      returns: SendBackReport
      statuses: {503: "The queue is unavailable, or the work was interrupted."}
    purge_queue: {summary: Removes all ready messages from a queue}

  Replicas:
    quorum_queue_status: {summary: Lists a queue's replicas as `rabbitmq-queues quorum_status` does, returns: list}
    add_copy: {summary: Adds a replica of a queue, body: NodeName}
    delete_copy: {summary: Removes a replica of a queue, body: NodeName}
    move_leader: {summary: Moves a durable queue's leader to a node, body: NodeName}
    grow_replicas:
      summary: Adds a replica on a node to each matching queue
      body: Growth
      statuses: {400: "The request is invalid, or the queue that the reason names could not be changed."}
    shrink_replicas:
      summary: Removes the replicas of all quorum queues from a node
      statuses: {400: The queue that the reason names could not be changed.}
    rebalance_queues: {summary: "Spreads the leaders evenly, and answers when that is done. The status is 503 if a leader is missing or has not moved"}
    queue_actions: {summary: "Has no effect, because replicas catch up by themselves", body: QueueAction}

  Balancing:
    get_balancing: {summary: "Shows the planned moves of copies and leaders, and the use of the disc nodes"}
    pause_balancing: {summary: "Begins no further moves, except those that protect data"}
    resume_balancing: {summary: Ends a pause of balancing}
    put_balancing_rate: {summary: Sets the bytes per second that each node sends to new copies, body: BalancingRate}
    begin_emptying:
      summary: Begins to move all copies and leaders away from a node
      statuses: {400: "The other nodes cannot take the copies, or balancing is paused."}
    cancel_emptying: {summary: Lets a node take copies and leaders again}

  Streams:
    list_stream_connections: {summary: Lists the connections of the stream protocol, returns: list, query: [rates]}
    list_stream_publishers: {summary: Lists the publishers of the stream protocol, returns: list}
    list_stream_consumers: {summary: Lists the consumers of the stream protocol, returns: list}
    put_super_stream: {summary: Creates a super stream, body: SuperStream}
    get_stream_tracking: {summary: Shows a stream's stored offsets and its publishers' sequence numbers}
    get_stream_offsets: {summary: "Shows a stream's first, last and next offset"}
    list_stored_offsets: {summary: Lists a stream's stored offsets with their lag, returns: list}
    list_stream_readers: {summary: Lists a stream's readers of all protocols with their lag, returns: list}

  MQTT:
    list_mqtt_sessions: {summary: Lists the stored MQTT sessions, query: [contains, offline, after, page_size]}
    delete_mqtt_session: {summary: "Deletes the session of an offline client, with its waiting messages"}
    list_retained_messages: {summary: Lists the retained messages, query: [filter, after, page_size]}
    clear_retained_messages:
      summary: Clears the retained messages that match a topic filter
      note: A request without `filter` is refused.
      query: [filter]
      returns: object

  Policies and parameters:
    list_policies: {summary: Lists policies, returns: list of Policy}
    get_policy: {summary: Shows a policy, returns: Policy}
    put_policy:
      summary: Sets a policy
      body: Policy
      returns: created or updated
      <<: &previews_policy
        query: [dry_run]
        statuses: {200: "The answer is the [preview](../operate/policies.md#see-what-a-change-does) of a dry run."}
    delete_policy: {summary: Deletes a policy, <<: *previews_policy}
    preview_policy: &policy_preview
      summary: Shows what a policy, or its deletion, would change
      body: PolicyDraft
      returns: object
    list_operator_policies: {summary: Lists operator policies, returns: list of Policy}
    get_operator_policy: {summary: Shows an operator policy, returns: Policy}
    put_operator_policy: {summary: Sets an operator policy, body: Policy, returns: created or updated, <<: *previews_policy}
    delete_operator_policy: {summary: Deletes an operator policy, <<: *previews_policy}
    preview_operator_policy: {<<: *policy_preview, summary: "Shows what an operator policy, or its deletion, would change"}
    list_parameters: {summary: Lists runtime parameters, returns: list of Parameter}
    get_parameter: {summary: Shows a runtime parameter, returns: Parameter}
    put_parameter:
      summary: Sets a runtime parameter, such as a shovel or a federation upstream
      body: Parameter
      returns: created or updated
    delete_parameter: {summary: Deletes a runtime parameter}
    list_global_parameters: {summary: Lists global parameters, returns: list of Parameter}
    get_global_parameter: {summary: Shows a global parameter, returns: Parameter}
    put_global_parameter: {summary: Sets a global parameter, body: Parameter, returns: created or updated}
    delete_global_parameter: {summary: Deletes a global parameter}

  Shovels and federation:
    list_shovels: {summary: Lists shovels and their states, returns: list}
    get_shovel: {summary: Shows a shovel's state, returns: list}
    restart_shovel: {summary: Restarts a shovel}
    delete_shovel: {summary: Deletes a shovel, statuses: {405: "The key `internal` protects the shovel."}}
    list_federation_links: {summary: Lists federation links and their states, returns: list}
    list_failed_federation_links: {summary: Lists the federation links that are down, returns: list}
    get_federation_link: {summary: Shows a federation link}
    restart_federation_link: {summary: Restarts a federation link}

path:
  client_id: The id of an MQTT client.
  component: The kind of parameter, such as `shovel` or `federation-upstream`.
  destination: The queue (after `q`) or exchange (after `e`) that the binding leads to.
  exchange: The name of a topic exchange.
  id: The `id` of a federation link.
  kind: The name of a condition, such as `queue_unavailable`.
  message: The `id` of a message in its queue.
  name: The name of the object. The default exchange is called `amq.default`.
  node: The name of a node, such as `rabbit@n1`.
  password: The password to hash.
  pattern: A regular expression for the names of queues.
  port: A TCP port.
  props: The binding's `properties_key`, or its routing key if it has no arguments.
  protocol: A protocol, such as `amqp` or `mqtt`.
  queue: The name of a stream.
  source: The exchange that the binding leads from.
  unit: "`days`, `weeks`, `months` or `years`."
  user: The name of a user.
  vhost: The name of a virtual host. `/` is encoded as `%2F`.
  within: The length of the period, in `unit`.
  zone: The name of a zone.

query_groups:
  list: [columns, name, use_regex, sort, sort_reverse, pagination, page, page_size]
  rates: [disable_stats, lengths_age, lengths_incr, msg_rates_age, msg_rates_incr, data_rates_age, data_rates_incr,
          node_stats_age, node_stats_incr]

query:
  prune: boolean. Removes the objects that the definitions do not name.
  all_vhosts: boolean. Makes all virtual hosts the scope of `prune`.
  force: boolean. Accepts the risks of the plan.
  columns: string. The fields to return, separated by commas. A dot selects a nested field.
  name: string. Keeps the rows whose name contains this text, ignoring case.
  use_regex: boolean. Makes `name` a regular expression.
  sort: string. The field to sort by.
  sort_reverse: boolean. Reverses the order.
  pagination: boolean. Returns a page instead of the whole list.
  page: integer. The page to return, counted from 1.
  page_size: integer. The number of rows on a page, at most 500.
  disable_stats: boolean. Omits rates.
  lengths_age: integer. Adds samples of queue lengths for this many seconds.
  lengths_incr: integer. The seconds between samples of queue lengths.
  msg_rates_age: integer. Adds samples of message counters for this many seconds.
  msg_rates_incr: integer. The seconds between samples of message counters.
  data_rates_age: integer. Adds samples of byte counters for this many seconds.
  data_rates_incr: integer. The seconds between samples of byte counters.
  node_stats_age: integer. Adds samples of a node's figures for this many seconds.
  node_stats_incr: integer. The seconds between samples of a node's figures.
  after: string. The value of `next` in the previous page.
  allow_unknown_counts: boolean. Returns a queue whose counts are unknown, instead of the status 503.
  base64: boolean. Says that `message_id` is given in base64.
  contains: string. Keeps the sessions whose client id contains this text, ignoring case.
  delayed: string. An exchange whose delayed messages are meant.
  download: string. A file name under which a browser saves the answer.
  dry_run: boolean. Reports what would change, and changes nothing.
  exchange: string. The name of an exchange. The parameter may be repeated.
  filter: string. An MQTT topic filter.
  from: string. The id of the first message, as given by `next`.
  if-empty: boolean. Refuses to delete a queue that has messages.
  if-unused: boolean. Refuses to delete a queue that has consumers, or an exchange that has bindings.
  ignore_descriptor_limit: boolean. Passes on a node that has no file descriptors left for new clients.
  headers: string. The message's headers, as a JSON object.
  key: string. The routing key.
  limit: integer. The number of rows, at most 1,000. The default is 100 messages or 200 events. `/events` allows 4,000.
  memory: boolean. Adds the parts of the node's memory.
  message_id: string. Keeps the delayed messages that have exactly this id.
  offline: boolean. Omits the sessions of connected clients.
  payload_from: integer. The offset of the first payload byte to return.
  plan: string. The id of a [plan](http-api.md#plans), which the same request gives with `dry_run=plan`. The node acts only if it still holds.
  q: required string. The text to search for, 1 to 255 bytes.
  queue: string. The name of a queue. The parameter may be repeated.
  retained: string. An MQTT topic filter whose retained messages are meant. The parameter may be repeated.
  since: integer. The earliest time, in Unix milliseconds.
  until: string. For events, the latest time in Unix milliseconds. For messages, the value of `until` in the previous page of a search.
  node: string. Keeps the events that concern a node whose name contains this text.
  queue: string. Keeps the events that concern a queue whose name contains this text.
  kind: string. Keeps the events whose kind begins with this text.
  newest: boolean. Lists the messages backward, beginning with the newest one or at the given place.
  offset: integer. The offset in a stream at which to begin.
  time: integer. The time of arrival in a stream at which to begin, in Unix milliseconds.
  within: integer. The milliseconds after which a search answers with what it has found, at most 5,000.
  state: ready|unacked. Selects the messages that wait, or those that clients hold.
  text: string. Searches an event, or a message's routing key, properties and payload.
  truncate: integer. The number of payload bytes to return, at most 128 KiB.
  view: required string. `overview`, `nodes`, `queues`, `queues/{vhost}` or `queue/{vhost}/{name}`.
  X-Reason: string. A header with the reason that the client is given.

objects:
  BalancingRate:
    rate: required string. A size such as `50MB`, or `default` for the setting `warren.rebuild_rate`.
  Binding:
    vhost: required string. The virtual host.
    source: required string. The exchange that the binding leads from.
    destination: required string. The queue or exchange that it leads to.
    destination_type: required queue|exchange. The kind of destination.
    routing_key: required string. The binding key.
    arguments: required object. The binding's arguments.
    properties_key: required string. The binding's name in paths.
  BindingSettings:
    routing_key: string. The binding key, which is empty by default.
    arguments: object. The binding's arguments.
  Choices:
    policy_targets: required array of string. The values of a policy's `apply-to`.
    queue_types: required array of string. The types of queues that can be declared.
    exchange_types: required array of string. The types of exchanges that can be declared.
    vhost_limits: required array of string. The limits of a virtual host.
    user_limits: required array of string. The limits of a user.
    ack_modes: required array of string. The values of `ack-mode` in a shovel or a federation upstream.
  ClusterName:
    name: required string. The cluster's name.
  Definitions:
    vhosts: array of object. Virtual hosts.
    users: array of object. Users, with their password hashes.
    permissions: array of object. Permissions.
    topic_permissions: array of object. Topic permissions.
    parameters: array of object. Runtime parameters.
    global_parameters: array of object. Global parameters.
    policies: array of object. Policies.
    exchanges: array of object. Exchanges.
    queues: array of object. Queues.
    bindings: array of object. Bindings.
  DefinitionsFile:
    file: required file. The definitions in JSON.
  DelayedChoice:
    message_ids: array of string. Up to 256 values of the property `message_id`. A request has either this, `place` or `all`.
    place: string. The `place` of one listed message.
    base64: boolean. The ids are given in base64.
    all: boolean. Selects every message that the exchange has when the request begins.
    progress: boolean. Answers in `application/x-ndjson`, with a report on each line.
  DelayedMessage:
    message_id: required string. The property `message_id`, or an empty string.
    message_id_base64: string. The exact id, if it has control characters or is not UTF-8.
    place: string. Selects this message while its state is unchanged. It is absent while a node of release 0.8.0 leads the exchange.
    due_at: required integer. The end of the delay, in Unix milliseconds.
    published_at: required integer. The start of the delay, in Unix milliseconds.
    state: required routing|released|waiting. A message stays in `routing` until all its queues have accepted it.
    routing_key: required string. The routing key.
    payload_bytes: required integer. The size of the body.
  DelayedPage:
    messages: required array of DelayedMessage. The messages, ordered by state and then by due time.
    next: required nullable string. The value of `from` for the next page, or null at the end.
    total: required integer. The number of messages in the exchange.
  DelayedReport:
    cancelled: integer. The number of messages that were removed, and will never be routed.
    released: integer. The number of messages that will be routed at once.
    too_late: required integer. The number of selected messages that were due or released already.
    not_found: array of string. The ids whose messages have been routed or cancelled, or were never published.
    total: required integer. The number of messages that the exchange had before.
    uncertain: required boolean. An answer of the leader was lost. The count may be too low, and this request may itself have handled ids in `not_found`.
    finished: boolean. Whether all messages were examined.
  Error:
    error: required string. The kind of error, such as `bad_request`.
    reason: required string. The cause.
  Exchange:
    vhost: string. The virtual host.
    name: string. The exchange's name.
    type: string. The exchange's type.
    durable: boolean. The exchange survives a restart.
    arguments: object. The arguments of its declaration.
    messages_delayed: integer. The number of messages that wait in an exchange of type `x-delayed-message`.
  ExchangeSettings:
    type: string. The exchange's type, `direct` by default.
    durable: boolean. The exchange survives a restart. The default is true.
    auto_delete: boolean. The exchange is deleted with its last binding.
    internal: boolean. Clients cannot publish to the exchange.
    arguments: object. Arguments such as `alternate-exchange`.
  Explanation:
    ok: required boolean. No obstacle was found.
    text: required string. The explanation that `rabbitmqctl explain` prints.
    reasons: array of any. The obstacles.
    ruled_out: array of any. For a queue, the causes that do not apply.
  GetOptions:
    count: required integer. The number of messages. -1 gets all, up to 10,000 messages or 64 MiB.
    ackmode: required ack_requeue_true|ack_requeue_false|reject_requeue_true|reject_requeue_false. The way to settle them.
    encoding: required auto|base64. With `auto`, a payload of valid UTF-8 is returned as text.
    truncate: integer. The number of payload bytes to return.
  Growth:
    vhost_pattern: required string. A regular expression for the virtual hosts.
    queue_pattern: required string. A regular expression for the queues.
    strategy: required all|even. With `even`, only queues with an even number of replicas grow.
    membership: string. The same as the option `--membership` of `rabbitmq-queues grow`.
  Health:
    status: required ok|failed. The result of the check.
    reason: string. The cause of a failure.
    queues: array of object. The queues that fail a check of queues.
  Limit:
    value: required integer. The limit.
  Login:
    username: required string. The user's name.
    password: required string. The user's password.
  Message:
    id: string. The message's id in its queue, when the queue is browsed.
    offset: integer. The message's offset, when a stream is browsed.
    exchange: required string. The exchange that the message was published to.
    routing_key: required string. The routing key.
    redelivered: required boolean. The message has been delivered before.
    properties: required object or array of any. The AMQP properties. An empty array means none.
    payload: required string. The body, or the requested part of it.
    payload_encoding: required string|base64. The encoding of `payload`.
    payload_bytes: required integer. The size of the whole body.
  MessageChoice: &choice
    ids: array of string. At most 1,000 ids. A request has either `ids` or `all`.
    all: boolean. Chooses the messages that are in the queue when the request starts.
  MessageEdit:
    routing_key: string. Replaces the routing key.
    payload: string. Replaces the body with this text.
    set_headers: object. The headers to add or to replace.
    remove_headers: array of string. The names of the headers to remove.
  MessageGroup:
    key: required string. The key, with `\xNN` for control characters and invalid UTF-8.
    key_base64: required string. The key's bytes. A key above 255 bytes is shortened to a prefix and a hash.
    state: required free|held|retrying|withheld. A key is `withheld` while a client of a silent node may hold it.
    waiting: required integer. The number of its waiting messages.
    unacknowledged: required integer. The number of its messages that a client holds.
    oldest_id: required nullable string. The id of its first waiting message.
    oldest_age_ms: required nullable integer. The age of that message.
    consumer_tag: required nullable string. The consumer that holds the key.
    channel: required nullable string. That consumer's channel.
    user: required nullable string. That consumer's user.
  MessageGroups:
    largest: required array of MessageGroup. The keys with the most waiting messages.
    oldest: required array of MessageGroup. The keys with the oldest waiting messages.
    keys: required integer. The number of keys among the examined messages.
    messages_examined: required integer. The number of messages that the lists are based on.
    messages_unexamined: required integer. The number of messages behind them.
    messages_without_key: integer. The number of messages in which the present leader has found no key.
    look_ahead_full: required boolean. The unexamined messages wait until others have left.
    warnings: required array of string. The reasons why the lists are incomplete.
  MessagePage:
    messages: required array of Message. The messages, oldest first unless `newest` is given.
    next: required nullable string. The value of `from` for the next page, or null at the end.
    until: nullable string. The value of `until` for the next page of a search, which lets it ignore later messages.
    examined: integer. The number of messages that this request has examined.
    left: integer. The greatest number of messages that may remain.
    unread: object. The numbers of messages that were not searched in full, by the reasons other_compression, damaged and too_large.
    error: string. The reason for which the listing has ended early.
  Verdict:
    level: required good|unknown|warning|outage. It is `unknown` if nothing was found, but a part of the check has failed.
    text: required string. The verdict in a few words.
    can_lose: required nullable integer. The number of further nodes that may fail without an outage.
    fault_tolerance: required nullable string. The explanation of that number.
    findings: required array of Finding. The things that need attention, the most urgent first.
    unexamined: required array of string. The parts of the cluster that the verdict does not cover.
    node: required string. The node that has judged.
    time: required integer. The time of the verdict, in Unix milliseconds.
  Finding:
    level: required warning|outage. In an outage, some clients are not served.
    kind: required string. The kind of finding.
    about: required string. The kind of object to look at, such as queue or node.
    text: required string. The finding as a sentence.
    vhost: string. The virtual host of the object.
    name: string. The name of the object, if the finding concerns only one.
    advice: string. The next step.
    last_resort: string. The commands that continue without the missing nodes, and may lose messages.
  Alteration:
    type: string. The new type, which is classic or quorum.
    set: object. The arguments to add or replace.
    remove: array of string. The names of the arguments to remove.
    end_former: boolean. Whether declarations with former arguments fail from now on.
    force: boolean. Whether to accept the risks of the change.
    dry_run: boolean. Whether to report the change without making it.
  AlterationReport:
    name: required string. The name of the queue.
    verdict: required string. It is altered or unchanged; a dry run gives would_alter, unchanged, needs_force or refused.
    changes: required array of object. The name of each argument that changes, with its values before and after.
    ended_former: required integer. The number of sets of former arguments that end.
    risks: required array of string. The ways in which the change could harm messages, their order, the failover or a client.
    notes: required array of string. Other consequences of the change.
    reason: string. The reason for which the change is not allowed.
    other_way: string. Another way to reach the result.
  Move:
    <<: *choice
    target: required string. A queue in the same virtual host.
    allow_drops: boolean. Goes on although a full target then drops its oldest messages.
    within: integer. Answers after about this many milliseconds. The answer's `next` then chooses the remaining messages, or is null.
    from: string. With `all`, the id at which the move continues, as `next` gives it.
    until: string. With `all`, the id before which the move ends, as `next` gives it.
  NodeName:
    node: required string. The name of a node.
  Page:
    items: required array of object. The rows of this page.
    item_count: required integer. The number of rows on this page.
    page: required integer. The number of this page.
    page_size: required integer. The number of rows on a full page.
    page_count: required integer. The number of pages.
    filtered_count: required integer. The number of rows that match `name`.
    total_count: required integer. The number of all rows.
  ObjectRights:
    queue: required array of any. For each queue, in the order of the request, a list of the rights `configure`, `write` and `read`. An exclusive queue has none.
    exchange: required array of any. The same for each exchange.
    delayed: required array of any. The right `read` allows listing the messages, and `write` allows cancelling and releasing them.
    retained: required array of any. The right `read` allows listing the messages, and `write` allows clearing them.
  OwnRights:
    tags: required array of string. The user's tags.
    vhosts: required array of object. The `name` of each virtual host that the user may enter, and the `rights` that some object in it may grant.
    operator_policies_locked: required boolean. Whether the node's settings forbid changes of operator policies over HTTP.
    replicas_locked: required boolean. Whether they forbid adding and removing replicas.
  Parameter:
    value: required any. The parameter's value.
  Permissions:
    configure: required string. A regular expression for the names that the user may declare and delete.
    write: required string. A regular expression for the names that the user may write to.
    read: required string. A regular expression for the names that the user may read from.
  PermissionSource:
    from: required string. The user whose permissions are copied.
  Plan:
    id: required string. The value for `plan`. It holds while no count has grown and nothing else has changed.
    open_id: required string. Another value for `plan`, which also holds when the counts grow or a policy affects more queues.
    effects: required array of string. Sentences that say what the request replaces or removes.
    counts: required object. The numbers of the `messages`, `consumers`, `bindings`, `queues` or `connections` that it acts on. Null means unknown.
    destructive: required boolean. Whether the result cannot be undone.
    preview: object. The report of the route's dry run, for a policy, an import or an alteration.
  Policy:
    pattern: required string. A regular expression for the names that the policy applies to.
    definition: required object. The keys and their values, such as `max-length`.
    priority: integer. The matching policy with the highest priority applies. The default is 0.
    apply-to: string. The kind of object, such as `queues`, `exchanges` or `all`.
  PolicyDraft:
    pattern: string. These are the fields of a policy. A body without any field stands for its deletion.
    definition: object. The keys and their values.
    priority: integer. The priority of the policy.
    apply-to: string. The kind of object.
  Publication:
    routing_key: required string. The routing key.
    payload: required string. The body.
    payload_encoding: required string|base64. The encoding of `payload`.
    properties: object. AMQP properties, such as `delivery_mode` and `headers`.
  Queue:
    vhost: string. The virtual host.
    name: string. The queue's name.
    type: string. The queue's type.
    durable: boolean. The queue survives a restart.
    arguments: object. The arguments of its declaration.
    former_arguments: array of object. The earlier types and arguments that an altered queue still accepts.
    former_arguments_used_at: integer. The time of the last declaration with them, in milliseconds since 1970.
    effective_settings: array of object. The value and source of each setting. Lists of queues omit it.
    node: string. The node that serves the queue.
    state: string. The queue's state.
    counts: estimated|unknown. Present only while no leader gives the counts.
    counted_on: string. The node whose copy gave the estimated counts.
    consumers: integer. The number of consumers.
    messages: integer. The sum of ready and unacknowledged messages.
    messages_ready: integer. The number of messages that wait for a consumer.
    messages_unacknowledged: integer. The number of messages that clients hold.
    stuck: string. The cause for which the queue is stuck; empty if it is not.
    limited_by: string. The policy key whose limit makes the ready messages wait; empty if none does.
    message_account: object. The numbers of messages that came in and left, by their fate.
  QueueAction:
    action: required sync|cancel_sync. The action.
  QueueSettings:
    durable: boolean. The queue survives a restart. The default is true.
    auto_delete: boolean. The queue is deleted when its last consumer leaves.
    arguments: object. Arguments such as `x-queue-type`.
  Routed:
    routed: required boolean. At least one queue has taken the message.
  SendBack:
    <<: *choice
    dry_run: boolean. Reports what would happen, and changes nothing.
    progress: boolean. Answers in `application/x-ndjson`, with a report on each line.
  SendBackReport:
    sent: required integer. The number of messages that went back.
    kept: required integer. The number of messages that could not go back.
    missing: required integer. The number of selected messages that were not ready in the queue.
    total: required integer. The number of selected messages.
    queues: required array of object. The `messages` for each `queue` and `outcome`, with a `description`.
    finished: boolean. Whether all selected messages were examined.
  SuperStream:
    partitions: integer. The number of partitions, 1 to 1,000. A request has either this or `binding-keys`.
    binding-keys: string. One key for each partition, separated by commas.
    arguments: object. Arguments of the streams, such as `x-max-age`.
  TopicPermissions:
    exchange: required string. A topic exchange.
    write: required string. A regular expression for the routing keys that the user may publish with.
    read: required string. A regular expression for the keys that the user may bind with.
  User:
    name: required string. The user's name.
    tags: required array of string. The user's tags.
  UserNames:
    users: required array of string. The names of the users.
  UserSettings:
    tags: required string or array of string. The user's tags. A string separates them by commas.
    password: string. The password. A request must not have both this and `password_hash`.
    password_hash: string. The salted hash of the password, in Base64.
    hashing_algorithm: string. The algorithm of `password_hash`, such as `rabbit_password_hashing_sha256`.
  VirtualHostSettings:
    description: string. A description for operators.
    tags: string or array of string. The virtual host's tags. A string separates them by commas.
    default_queue_type: string. The type of queues that are declared without one.
    tracing: boolean. Turns the firehose on or off.
