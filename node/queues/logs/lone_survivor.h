#pragma once
// Decides which queues the remaining one of two disc nodes may lead alone (go_on_alone). Pure.

#include "cluster/metadata/types.h"
#include "cluster/raft/core.h"

namespace warren::queue_logs {

/// Two voters both hold all that is committed, but a leader can take the other's vote away without
/// its help. It does so at any time in a classic queue or stream with two copies, and then confirms
/// alone. A follower that was cut off just before still counts two voters.
/// Answers whether that may have happened to this copy, which then must not go on alone.
bool may_have_lost_its_vote(const metadata::QueueDef& def, const raft::Core& copy);

}  // namespace warren::queue_logs
