#pragma once
// The deadlines of a node's groups. Owner: the replica node.

#include <algorithm>
#include <functional>
#include <tuple>
#include <vector>

#include "base/clock.h"
#include "storage/api/store.h"

namespace warren::replica {

/// A min-heap that releases unused capacity. Thousands of groups have many timers at startup, but
/// almost none when idle.
class Timers {
 public:
  struct Timer {
    Millis at;
    storage::GroupUid uid;
    bool operator>(const Timer& other) const {
      return std::tie(at, uid) > std::tie(other.at, other.uid);
    }
  };

  void add(Millis at, storage::GroupUid uid) {
    heap_.push_back({at, uid});
    std::ranges::push_heap(heap_, std::greater());
  }
  bool any_due(Millis now) const { return !heap_.empty() && heap_.front().at <= now; }
  /// Removes and returns the earliest timer. Requires: the heap is not empty.
  Timer take() {
    std::ranges::pop_heap(heap_, std::greater());
    const Timer first = heap_.back();
    heap_.pop_back();
    if (heap_.capacity() > kSmall && heap_.size() < heap_.capacity() / 4) heap_.shrink_to_fit();
    return first;
  }

 private:
  static constexpr std::size_t kSmall = 256;
  std::vector<Timer> heap_;
};

}  // namespace warren::replica
