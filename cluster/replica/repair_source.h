#pragma once
// The side of a node that helps the damaged copies of other nodes. Owner: CopyRepair.

#include <map>
#include <span>
#include <utility>

#include "base/clock.h"
#include "cluster/raft/core.h"
#include "cluster/replica/former_logs.h"
#include "cluster/replica/repair_frame.h"

namespace warren::replica {

class RepairSource {
 public:
  explicit RepairSource(const storage::Store& store) : store_(store) {}

  /// Looks in each of the logs that this node has of the group. Reads about a MiB at most, and at
  /// least one entry.
  EntryAnswer entries(const EntryRequest& request, std::span<const ReadableLog> logs) const;
  /// `core`: of this node's copy; null when it has no working one.
  RebuildAnswer on_rebuild_request(raft::NodeId member, storage::GroupUid group,
                                   const raft::Core* core, Millis now);
  /// The member has announced that it gives its log up. It still keeps its votes, so the entries
  /// that it lacks are no sign of a disc that forgets.
  bool is_rebuilding(raft::NodeId member, storage::GroupUid group, Millis now) const;
  void forget_old_requests(Millis now);

 private:
  const storage::Store& store_;
  std::map<std::pair<raft::NodeId, storage::GroupUid>, Millis> rebuilding_until_;
};

}  // namespace warren::replica
