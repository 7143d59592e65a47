#pragma once
// The positions of messages, ordered by the time at which they are due. Owned by a queue's
// Dispatcher.

#include <algorithm>
#include <boost/container/deque.hpp>
#include <compare>
#include <cstddef>
#include <functional>

#include "base/clock.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// A heap stored in blocks. It takes 16 bytes per message, and no call moves more than one block.
/// Order: by time, then by position. An entry stays until it is due even if its message has left
/// the queue, so the caller must check.
class DueIndex {
 public:
  struct Entry {
    Millis at{0};  ///< wall time
    Position position{0};
    // NOLINTNEXTLINE(modernize-use-nullptr): the generated code compares with 0.
    auto operator<=>(const Entry&) const = default;
  };

  bool empty() const { return heap_.empty(); }
  std::size_t size() const { return heap_.size(); }
  /// The one that is due first. Requires: !empty().
  const Entry& front() const { return heap_.front(); }
  void push(Entry entry) {
    heap_.push_back(entry);
    std::push_heap(heap_.begin(), heap_.end(), std::greater<>());
  }
  Entry pop() {
    std::pop_heap(heap_.begin(), heap_.end(), std::greater<>());
    const Entry entry = heap_.back();
    heap_.pop_back();
    return entry;
  }
  /// In no order.
  auto begin() const { return heap_.begin(); }
  auto end() const { return heap_.end(); }
  std::size_t memory_bytes() const { return heap_.size() * sizeof(Entry); }

 private:
  boost::container::deque<Entry> heap_;
};

}  // namespace warren::broker
