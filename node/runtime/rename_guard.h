#pragma once
// Reads the data directories beside this node's own before the node starts.
// cluster/membership/renamed_host.h decides whether one of them holds this node's data.

#include "base/log.h"
#include "base/result.h"
#include "node/config/node_env.h"

namespace warren::server {

/// Call before the state file is written. A data directory that the operator has named is not
/// checked. Errors: conflict, if this host was a member of a cluster, or had durable queues, under
/// another name.
Result<void> check_host_not_renamed(const config::NodeEnv& env, bool loads_definitions,
                                    Logger& log);

}  // namespace warren::server
