#pragma once
// Tracks the in-sync replicas of one queue: those that are running and up to date, which the leader
// waits for in addition to the Raft majority. Pure. Owner: the broker's thread, while this node
// leads the queue.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "cluster/replica/replica_node.h"

namespace warren::queue_logs {

/// The number of discs that hold an entry of this membership when it is committed.
std::size_t discs_of_majority(const raft::Config& config);

/// The highest index that at least `discs` members have on disc. The leader need not be one of
/// them.
raft::Index index_on_discs(const raft::Core& leader, std::size_t discs);

/// A copy stays in sync under any load, because publishers wait for it. It falls out when its node
/// stops answering, when it needs a snapshot, and when the leader gives up waiting for it. It is in
/// sync again when it has caught up.
class CopiesInSync {
 public:
  using NodeTest = std::function<bool(raft::NodeId)>;

  /// Updates the state of each replica. Returns the number that are in sync, including the
  /// leader's.
  std::size_t count(const raft::Core& leader, const NodeTest& connected);
  /// Copies that lack `index` and are `overdue` fall out, until they have that entry.
  void give_up(const raft::Core& leader, raft::Index index, const NodeTest& overdue);

 private:
  enum class Standing : std::uint8_t {
    unknown,  ///< It has not answered this leader yet, and counts as in sync meanwhile.
    in_sync,
    behind,
  };
  struct Copy {
    raft::NodeId node;
    Standing standing{Standing::unknown};
    raft::Index overdue{0};  ///< the entry for which the leader gave up waiting
  };

  Copy& copy_on(raft::NodeId node);
  static Standing standing_of(const Copy& copy, const raft::Core& leader, bool connected);

  std::vector<Copy> others_;
};

}  // namespace warren::queue_logs
