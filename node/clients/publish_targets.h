#pragma once
// The queues to which one MessageWriter has routed messages. Owner: that writer.

#include <cstddef>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "node/broker/broker.h"

namespace warren::broker {

class PublishTargets {
 public:
  /// A queue with its records for the next flush. It keeps its address until clear().
  struct Target {
    std::shared_ptr<QueueEndpoint> queue;
    std::vector<RecordRef> records;
    bool listed{false};
    QueueExchangeCounts::Hint counted;
  };

  /// Returns null if the queue is neither here nor in `queues`. A target keeps its endpoint while
  /// it is listed. New targets are cheapest in the order of their uids.
  Target* find_or_add(const Queues& queues, metadata::QueueUid uid) {
    const auto at = targets_.try_emplace(targets_.end(), uid);
    Target& target = at->second;
    if (!target.listed)
      if (auto queue = queues.endpoint(uid)) target.queue = std::move(queue);
    if (target.queue) return &target;
    targets_.erase(at);
    return nullptr;
  }
  std::size_t size() const { return targets_.size(); }
  void clear() { targets_.clear(); }

 private:
  std::map<metadata::QueueUid, Target> targets_;
};

}  // namespace warren::broker
