#pragma once
// The subscriptions of this node that were deleted last. The other nodes hear of a deletion a
// moment later, and go on publishing to the queue until then. Owner: Pipes.

#include <cstddef>
#include <deque>
#include <set>

#include "base/bound.h"
#include "cluster/metadata/types.h"

namespace warren::broker::pipe {

/// A queue that has been forgotten counts as one that this node does not know yet.
class EndedQueues {
 public:
  static constexpr Bound<std::size_t> kRemembered{"remembered ended queues", 16'384, 1};

  void add(metadata::QueueUid uid) {
    if (!uids_.insert(uid).second) return;
    order_.push_back(uid);
    if (order_.size() <= kRemembered) return;
    uids_.erase(order_.front());
    order_.pop_front();
  }
  bool contains(metadata::QueueUid uid) const { return uids_.contains(uid); }

 private:
  std::set<metadata::QueueUid> uids_;
  std::deque<metadata::QueueUid> order_;
};

}  // namespace warren::broker::pipe
