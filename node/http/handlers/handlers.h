#pragma once
// The handlers behind the routes (routes.cpp), by the file they live in, and what they share.

#include "node/http/server/call.h"
#include "node/http/server/plan.h"

namespace warren::http {

// overview.cpp
void overview(const CallRef&);
void list_nodes(const CallRef&);
void get_node(const CallRef&);
void fault_tolerance(const CallRef&);
void check_node(const CallRef&);
void node_memory(const CallRef&);
void node_memory_relative(const CallRef&);
void get_cluster_name(const CallRef&);
void put_cluster_name(const CallRef&);
void whoami(const CallRef&);
void no_extensions(const CallRef&);
void list_feature_flags(const CallRef&);

void reset_samples(const CallRef&);
void drain_node(const CallRef&);
void revive_node(const CallRef&);
void node_log(const CallRef&);
void enable_feature_flag(const CallRef&);

// deprecated_features.cpp
void list_deprecated_features(const CallRef&);
void list_used_deprecated_features(const CallRef&);

// server_facts.cpp
void get_version(const CallRef&);
void get_choices(const CallRef&);
void get_effective_settings(const CallRef&);
void get_password_hash(const CallRef&);

// quorum_replicas.cpp
void quorum_queue_status(const CallRef&);
void grow_replicas(const CallRef&);
void shrink_replicas(const CallRef&);

// auth.cpp
void log_in(const CallRef&);
void log_out(const CallRef&);
void auth_settings(const CallRef&);
void list_auth_attempts(const CallRef&);
void list_auth_sources(const CallRef&);
void reset_auth_attempts(const CallRef&);

// health.cpp
void check_certificates(const CallRef&);
void check_cluster_size(const CallRef&);
void check_connection_limit(const CallRef&);
void check_metadata_has_data(const CallRef&);
void check_elected_leaders(const CallRef&);
void check_passes(const CallRef&);
void check_failed(const CallRef&, std::string_view reason);
void check_alarms(const CallRef&);
void check_own_node(const CallRef&);
void check_local_alarms(const CallRef&);
void check_quorum_critical(const CallRef&);
void check_mirror_sync_critical(const CallRef&);
void check_alive(const CallRef&);
void check_in_service(const CallRef&);
void check_ready(const CallRef&);
void check_port_listener(const CallRef&);
void check_protocol_listener(const CallRef&);

// queue_list.cpp
void list_queues(const CallRef&);

// explain.cpp
void explain_connection(const CallRef&);
void explain_queue(const CallRef&);
void explain_route(const CallRef&);
void explain_stop(const CallRef&);
void explain_zone(const CallRef&);

// live.cpp
void live(const CallRef&);

// sites.cpp
void get_backup(const CallRef&);
void get_migration(const CallRef&);
void get_standby(const CallRef&);

// topology.cpp
void get_queue(const CallRef&);
void put_queue(const CallRef&);
void delete_queue(const CallRef&);
void purge_queue(const CallRef&);
void pause_queue(const CallRef&);
void resume_queue(const CallRef&);
void queue_actions(const CallRef&);
void rebalance_queues(const CallRef&);
void add_copy(const CallRef&);
void delete_copy(const CallRef&);
void move_leader(const CallRef&);
void list_exchanges(const CallRef&);
void get_exchange(const CallRef&);
void put_exchange(const CallRef&);
void delete_exchange(const CallRef&);
/// The user's permission in the path's vhost; false after a 401.
bool permitted(const CallRef& call, access::Permission permission, access::ResourceKind kind,
               const std::string& name);
/// `arguments` of a body. False after a 400.
bool read_arguments(const CallRef& call, const boost::json::object& body, FieldTable& out);
/// The queue of the path; null after a 404 (none, or its home is down, or it has no leader unless that is no matter), or a
/// 400 when it is exclusive to a connection.
std::shared_ptr<broker::QueueEndpoint> open_queue(const CallRef& call, bool without_leader = false);
/// What was asked of the queue is answered in time, also when its home hangs.
void expect_home(const CallRef& call, const broker::QueueEndpoint& queue);

// bindings.cpp
void list_bindings(const CallRef&);
void queue_bindings(const CallRef&);
void exchange_source_bindings(const CallRef&);
void exchange_destination_bindings(const CallRef&);
void list_bindings_between(const CallRef&);
void post_binding(const CallRef&);
void get_binding(const CallRef&);
void delete_binding(const CallRef&);
/// Paths call the default exchange amq.default.
std::string exchange_name(const std::string& in_path);

// messages.cpp
void publish(const CallRef&);
void get_messages(const CallRef&);

// queue_messages.cpp
void browse_messages(const CallRef&);
void list_message_groups(const CallRef&);
void remove_messages(const CallRef&);
void move_messages(const CallRef&);
/// Reads the queue from the path, and the choice of messages (`ids` or `all`) from the body.
/// Returns false if it has answered with an error.
bool read_message_choice(const CallRef& call, boost::json::object& body, boost::json::object& args);

// connections.cpp
void list_connections(const CallRef&);
void get_connection(const CallRef&);
void delete_connection(const CallRef&);
void delete_user_connections(const CallRef&);
void connection_channels(const CallRef&);
void connection_sessions(const CallRef&);
void list_channels(const CallRef&);
void get_channel(const CallRef&);
void list_consumers(const CallRef&);
/// Monitors see all connections (and their channels), others their own; from their opening on, other than the tools.
bool connection_shown(const CallRef& call, const boost::json::object& row);

// shovels.cpp
void list_shovels(const CallRef&);
void get_shovel(const CallRef&);
void delete_shovel(const CallRef&);
void restart_shovel(const CallRef&);

// search.cpp
void search(const CallRef&);

// users.cpp
void list_users(const CallRef&);
void list_users_without_permissions(const CallRef&);
void get_user(const CallRef&);
void put_user(const CallRef&);
void delete_user(const CallRef&);
void delete_users(const CallRef&);
void list_permissions(const CallRef&);
void get_permission(const CallRef&);
void put_permission(const CallRef&);
void delete_permission(const CallRef&);
void list_topic_permissions(const CallRef&);
void put_topic_permission(const CallRef&);
void delete_topic_permission(const CallRef&);

// vhosts.cpp
void list_vhosts(const CallRef&);
void get_vhost(const CallRef&);
void put_vhost(const CallRef&);
void delete_vhost(const CallRef&);
void start_vhost(const CallRef&);
void protect_vhost(const CallRef&);
void unprotect_vhost(const CallRef&);
void list_vhost_limits(const CallRef&);
void put_vhost_limit(const CallRef&);
void delete_vhost_limit(const CallRef&);
void list_user_limits(const CallRef&);
void put_user_limit(const CallRef&);
void delete_user_limit(const CallRef&);
void list_quotas(const CallRef&);

// policies.cpp
void list_policies(const CallRef&);
void get_policy(const CallRef&);
void put_policy(const CallRef&);
void preview_policy(const CallRef&);
void delete_policy(const CallRef&);
void list_operator_policies(const CallRef&);
void get_operator_policy(const CallRef&);
void put_operator_policy(const CallRef&);
void preview_operator_policy(const CallRef&);
void delete_operator_policy(const CallRef&);
void list_parameters(const CallRef&);
void get_parameter(const CallRef&);
void put_parameter(const CallRef&);
void delete_parameter(const CallRef&);
/// Whether there is the one that the path names.
bool has_parameter(const CallRef&);
void list_global_parameters(const CallRef&);
void get_global_parameter(const CallRef&);
void put_global_parameter(const CallRef&);
void delete_global_parameter(const CallRef&);
void get_definitions(const CallRef&);
void post_definitions(const CallRef&);
void put_definitions(const CallRef&);

// ---- planners (plan.h). They change nothing, and refuse a user who may not know what they would tell.

// loss_plans.cpp
void plan_purge(const CallRef& call, const PlanDone& done);
void plan_queue_deletion(const CallRef& call, const PlanDone& done);
void plan_chosen_messages(const CallRef& call, const PlanDone& done);
void plan_copy_deletion(const CallRef& call, const PlanDone& done);
void plan_exchange_deletion(const CallRef& call, const PlanDone& done);
void plan_vhost_deletion(const CallRef& call, const PlanDone& done);
void plan_closing(const CallRef& call, const PlanDone& done);

// setting_plans.cpp
void plan_user(const CallRef& call, const PlanDone& done);
void plan_permission(const CallRef& call, const PlanDone& done);
void plan_topic_permission(const CallRef& call, const PlanDone& done);
void plan_vhost(const CallRef& call, const PlanDone& done);
void plan_limit(const CallRef& call, const PlanDone& done);
void plan_parameter(const CallRef& call, const PlanDone& done);

// permission_copy.cpp
void plan_permission_copy(const CallRef& call, const PlanDone& done);

// policies.cpp
void plan_policy(const CallRef& call, const PlanDone& done);
void plan_operator_policy(const CallRef& call, const PlanDone& done);
void plan_import(const CallRef& call, const PlanDone& done);
void plan_reconciliation(const CallRef& call, const PlanDone& done);

// queue_alteration.cpp
void plan_queue_alteration(const CallRef& call, const PlanDone& done);

// delayed_messages.cpp
void plan_delayed_change(const CallRef& call, const PlanDone& done);

// mqtt_state.cpp
void plan_session_deletion(const CallRef& call, const PlanDone& done);
void plan_retained_clearing(const CallRef& call, const PlanDone& done);

/// Adds the identities, the messages and the consumers of these queues of the path's virtual host
/// to the plan, which is destructive unless there is nothing to lose.
void add_queue_losses(const CallRef& call, std::vector<std::string> queues, Plan plan,
                      const PlanDone& done);

}  // namespace warren::http
