#pragma once
// The planners that the rows of the command table name. Each says what its command would destroy or
// replace, and asks the node only questions that change nothing.

#include "node/ctl/invocation/command.h"

namespace warren::ctl {

// message_plans.cpp
void plan_purge_queue(DryRun& run);
void plan_delete_queue(DryRun& run);
void plan_delete_vhost(DryRun& run);
void plan_delete_super_stream(DryRun& run);
void plan_move_messages(DryRun& run);
void plan_change_delayed(DryRun& run);
void plan_clear_retained(DryRun& run);
void plan_delete_session(DryRun& run);
void plan_stream_retention(DryRun& run);
void plan_reset_offset(DryRun& run);
void plan_activate_queue(DryRun& run);
void plan_fail_queue(DryRun& run);

// access_plans.cpp
void plan_delete_user(DryRun& run);
void plan_password(DryRun& run);
void plan_user_tags(DryRun& run);
void plan_permissions(DryRun& run);
void plan_topic_permissions(DryRun& run);
void plan_limits(DryRun& run);
void plan_vhost_metadata(DryRun& run);
void plan_runtime_parameter(DryRun& run);
void plan_global_parameter(DryRun& run);
void plan_remove_mirroring(DryRun& run);

// cluster_plans.cpp
void plan_close_connections(DryRun& run);
void plan_stop_node(DryRun& run);
void plan_wipe_node(DryRun& run);
void plan_change_node_type(DryRun& run);
void plan_forget_node(DryRun& run);
void plan_go_on_alone(DryRun& run);
void plan_delete_copy(DryRun& run);
void plan_shrink(DryRun& run);
void plan_standby(DryRun& run);
void plan_migrate(DryRun& run);

}  // namespace warren::ctl
