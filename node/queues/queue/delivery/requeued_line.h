#pragma once
// The returned messages of one priority level that wait at the back of their queue. Owned by a
// ReadyIndex.

#include <cstddef>
#include <deque>

#include "node/queues/queue/interval_set.h"

namespace warren::broker {

class RequeuedLine {
 public:
  struct Entry {
    Range range;
    Position before{0};  ///< the position of the first message that arrived after the return
  };

  /// In the order of their return.
  const std::deque<Entry>& entries() const { return entries_; }
  const IntervalSet& positions() const { return positions_; }

  /// Requires: `before` is at least that of the last entry.
  void push(Position p, Position before);
  /// Requires: `range` is a part of one entry.
  void erase(Range range);
  void dispose(Remains& remains) {
    positions_.dispose(remains);
    entries_.clear();
  }
  std::size_t memory_bytes() const;

 private:
  std::deque<Entry> entries_;
  IntervalSet positions_;
};

}  // namespace warren::broker
