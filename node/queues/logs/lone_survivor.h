#pragma once
// Decides which queues the remaining one of two disc nodes may lead alone (go_on_alone). Pure.

#include "cluster/metadata/types.h"
#include "cluster/raft/core.h"

namespace warren::queue_logs {

/// With two voters, both hold every committed entry. But a leader can remove the other copy's vote
/// without that copy's help. In a classic queue or stream with two copies the leader may do so at
/// any time, and then confirms messages alone. A follower that was cut off just before still
/// believes that there are two voters. Returns whether this may have happened to `copy`, which then
/// must not continue alone. It may also have happened to any copy that `has_rested` (RestedCopies).
bool may_have_lost_its_vote(const metadata::QueueDef& def, const raft::Core& copy,
                            bool has_rested = false);

}  // namespace warren::queue_logs
