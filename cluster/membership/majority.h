#pragma once
// Checks whether a Raft group can still reach a majority. Pure.

#include <functional>
#include <vector>

#include "cluster/raft/config.h"

namespace warren::membership {

/// A group's members, split into those that are still cluster nodes and those that are not. A
/// removed node never returns under its old id.
struct RemainingMembers {
  std::vector<raft::NodeId> here, gone;
  std::size_t voters{0};  ///< 0 if this member has never learned the membership
  /// Too few voters remain in the cluster for the group ever to elect a leader again.
  bool lost{false};
};
RemainingMembers rest_of_group(const raft::Config& config,
                               const std::function<bool(raft::NodeId)>& is_member);

/// Whether the voters that a member cannot reach form a majority, so that the group may continue
/// without that member. This is never true for one of two voters, or for two of four.
bool is_outvoted(const raft::Config& config, const std::function<bool(raft::NodeId)>& hears);

}  // namespace warren::membership
