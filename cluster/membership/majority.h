#pragma once
// Can a group still have a majority? Pure.

#include <functional>
#include <vector>

#include "cluster/raft/config.h"

namespace warren::membership {

/// Its members that are still nodes of the cluster, and those that are not. A node that left never
/// comes back under its old id.
struct GroupRest {
  std::vector<raft::NodeId> here, gone;
  std::size_t voters{0};  ///< 0: this member was never told of the others
  /// So few voters are here that the group has no leader again, whoever comes back.
  bool lost{false};
};
GroupRest rest_of_group(const raft::Config& config,
                        const std::function<bool(raft::NodeId)>& is_member);

/// The voters that a member does not hear are a majority by themselves: the group may go on without
/// it. Never so for one of two voters, nor for one half of four.
bool is_outvoted(const raft::Config& config, const std::function<bool(raft::NodeId)>& hears);

}  // namespace warren::membership
