#pragma once
// Visits the queues of a node in rotation, so that they notice a lack of progress. Owned by Queues.

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>

#include "node/queues/queue/served_queue.h"

namespace warren::broker {

class QueueReview {
 public:
  using Served = std::map<metadata::QueueUid, std::shared_ptr<ServedQueue>>;

  /// Makes the next queues due. A rotation takes at most twenty ticks, however many queues there
  /// are.
  void tick(const Served& queues) {
    constexpr std::size_t kLeast = 500, kTicksMax = 20;
    constexpr std::int64_t kReadBytes = 8 << 20;
    due_ = std::min(queues.size(), std::max(kLeast, queues.size() / kTicksMax + 1));
    reads_.bytes = std::min(reads_.bytes + kReadBytes, kReadBytes);
  }

  /// Reviews a few of the due queues. Returns true if another turn is needed.
  bool step(const Served& queues) {
    constexpr int kAtOnce = 128;
    if (due_ == 0 || queues.empty()) return false;
    auto at = queues.upper_bound(last_);
    for (int n = 0; n < kAtOnce && due_ != 0; ++n, ++at, --due_) {
      if (at == queues.end()) at = queues.begin();
      last_ = at->first;
      at->second->review(reads_);
    }
    return due_ != 0;
  }

 private:
  metadata::QueueUid last_{0};
  std::size_t due_{0};
  ReviewReads reads_;
};

}  // namespace warren::broker
