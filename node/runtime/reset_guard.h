#pragma once
// The setting prevent_startup_if_node_was_reset. A marker in the data directory, which a reset
// leaves in place, shows that the node has run before.

#include "base/log.h"
#include "base/result.h"
#include "node/config/config.h"

namespace warren::server {

/// A member of a cluster may start without a store, because it gets the data from the others.
/// Errors: conflict, if the node has run before and would now start empty and alone.
Result<void> check_not_reset(const config::Config& config, bool alone);
/// Call when the node has started. Writes the marker if the setting is on.
void note_initialized(const config::Config& config, Logger& log);

}  // namespace warren::server
