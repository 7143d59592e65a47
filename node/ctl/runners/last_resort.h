#pragma once
// The commands of the last resort that read a closed store: `force_boot --dry-run` and
// `export_kept_messages`. They run `warren store` for that.

#include <optional>

#include "cluster/membership/local_state.h"
#include "node/ctl/invocation/context.h"

namespace warren::ctl {

/// Prints the nodes that force_boot would remove and the queues that would be lost.
/// `stopped`: the state file of a node of this host whose process does not run.
int preview_force_boot(Context& context, const Invocation& invocation,
                       const std::optional<membership::LocalState>& stopped);

int run_export_kept_messages(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
