#pragma once
// Decides which queues the remaining one of two disc nodes may lead alone (go_on_alone). Pure.

#include <cstddef>
#include <memory>
#include <set>

#include "cluster/metadata/types.h"
#include "cluster/raft/core.h"
#include "cluster/replica/replica_node.h"

namespace warren::queue_logs {

/// With two voters, both hold every committed entry. But a leader can remove the other copy's vote
/// without that copy's help. In a classic queue or stream with two copies the leader may do so at
/// any time, and then confirms messages alone. A follower that was cut off just before still
/// believes that there are two voters. Returns whether this may have happened to `copy`, which then
/// must not continue alone. It may also have happened to any copy that `has_rested` (RestedCopies).
bool may_have_lost_its_vote(const metadata::QueueDef& def, const raft::Core& copy,
                            bool has_rested = false);

/// While one of two nodes is away, the other one takes its votes and confirms alone. After the
/// return, each copy believes in two voters until it has heard from its leader, which an idle queue
/// may do late. This class asks the leaders, a few at a time, and waits until each copy has caught
/// up. Owner: the node's loop, outside the replica's turn.
class RestedCopies {
 public:
  explicit RestedCopies(const replica::ReplicaNode& replica);

  /// Call about every 50 ms. Requires: `replica` is the one given to the constructor.
  void tick(replica::ReplicaNode& replica);
  /// Whether the copy has not caught up with a leader yet.
  bool contains(metadata::QueueUid uid) const { return copies_->rested.contains(uid); }
  bool empty() const { return copies_->rested.empty(); }

 private:
  struct Copies {
    std::set<metadata::QueueUid> rested, asked;
  };
  std::shared_ptr<Copies> copies_{std::make_shared<Copies>()};  ///< shared with the reads
  metadata::QueueUid looked_at_{0};
};

}  // namespace warren::queue_logs
