#pragma once
// Checks whether the replica groups keep a majority when a member or a copy goes. The functions
// read the node's current view and change nothing. Owner: the loop's thread.

#include <cstdint>

#include "base/result.h"
#include "cluster/membership/duties.h"
#include "cluster/membership/reconcile.h"
#include "cluster/metadata/types.h"

namespace warren::server {

class Node;

/// The configuration of the metadata group; empty while the store is closed.
membership::Counted counted_members(const Node& node);
/// This node's view of a member that may vote.
membership::Reachability reachability_of(const Node& node, raft::NodeId peer);

/// Checks that enough disc nodes are connected to agree on a change. Errors: unavailable, with
/// advice.
Result<void> majority_runs(const Node& node);
/// Checks that a member may go for good. It may not if a group has a connected majority only with
/// it. Errors: unavailable, with advice.
Result<void> may_go(const Node& node, std::uint64_t member);
/// The same check for the member's copy of one queue.
Result<void> may_lose_copy(const Node& node, const metadata::QueueDef& queue, std::uint64_t member);
/// Checks that every queue with a copy here can go on without this node. Errors: unavailable.
Result<void> queues_go_on(const Node& node);

}  // namespace warren::server
