#pragma once
// Detects the changes in a cluster that affect the members of the queues' Raft groups. Pure. Owner:
// QueueGroups.

#include <cstdint>
#include <set>

#include "cluster/membership/standing.h"
#include "node/queues/logs/groups_owner.h"

namespace warren::queue_logs {

class MemberWatch {
 public:
  /// Returns true if a change since the last call may need other copies or votes.
  bool update(const GroupsOwner& owner, const membership::Standings& standings, raft::NodeId self);

 private:
  struct Members {
    std::set<std::uint64_t> lost, silent, stopping;
    std::uint64_t policy_epoch{0};
  };
  Members seen_;
};

}  // namespace warren::queue_logs
