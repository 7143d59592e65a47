#pragma once
// Tracks which copies of queues have caught up since this node handed its votes over.

#include <memory>
#include <set>

#include "cluster/metadata/types.h"
#include "cluster/replica/replica_node.h"

namespace warren::lifecycle {

/// While one of two nodes is away, the other one takes its votes and confirms alone. After the
/// return, each copy believes in two voters until it has heard from its leader, which an idle queue
/// may do late. This class asks the leaders, a few at a time, and waits until each copy has caught
/// up. Owner: the node's loop, outside the replica's turn.
class RestedCopies {
 public:
  explicit RestedCopies(const replica::ReplicaNode& replica);

  /// Call about every 50 ms. Requires: `replica` is the one given to the constructor.
  void tick(replica::ReplicaNode& replica);
  /// Whether the copy has not caught up with a leader yet, or has not been examined.
  bool contains(metadata::QueueUid uid) const {
    return uid > listed_to_ || copies_->rested.contains(uid);
  }
  bool empty() const { return listed_to_ == kAllListed && copies_->rested.empty(); }

 private:
  static constexpr metadata::QueueUid kAllListed = ~metadata::QueueUid{0};

  void list_some(const replica::ReplicaNode& replica);

  struct Copies {
    std::set<metadata::QueueUid> rested, asked;
  };
  std::shared_ptr<Copies> copies_{std::make_shared<Copies>()};  ///< shared with the reads
  metadata::QueueUid listed_to_{0}, looked_at_{0};
};

}  // namespace warren::lifecycle
