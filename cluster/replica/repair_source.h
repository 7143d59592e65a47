#pragma once
// Answers the repair requests of damaged replicas on other nodes. Owner: CopyRepair.

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/raft/core.h"
#include "cluster/replica/former_logs.h"
#include "cluster/replica/repair_frame.h"
#include "storage/api/reader.h"

namespace warren::replica {

class RepairSource {
 public:
  explicit RepairSource(const storage::Store& store) : store_(store) {}

  /// Looks in each of the logs that this node has of the group. Reads about a MiB at most, and at
  /// least one entry. `bodies` may be null. A request is ignored while too many are being read, and
  /// the member then asks again.
  void answer(EntryRequest request, std::vector<ReadableLog> logs,
              std::shared_ptr<storage::BodyCache> bodies,
              const std::function<void(EntryAnswer)>& send);
  /// `core` belongs to this node's replica, and is null if the node has no working replica.
  RebuildAnswer on_rebuild_request(raft::NodeId member, storage::GroupUid group,
                                   const raft::Core* core, Millis now);
  /// Whether the member has announced that it discards its log. Such a member keeps its votes, so
  /// its missing entries do not indicate a disc that loses synced writes.
  bool is_rebuilding(raft::NodeId member, storage::GroupUid group, Millis now) const;
  void forget_old_requests(Millis now);

 private:
  const storage::Store& store_;
  std::map<std::pair<raft::NodeId, storage::GroupUid>, Millis> rebuilding_until_;
  std::list<storage::PendingRead<EntryAnswer>> answers_;
};

}  // namespace warren::replica
