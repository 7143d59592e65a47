#pragma once
// Returned messages that wait for their next delivery. Owned by UnreadyMessages.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "node/queues/queue/due_index.h"
#include "node/queues/queue/ready_index.h"
#include "node/queues/queue/unready/message_state.h"

namespace warren::broker {

class MessageGroups;

/// Takes one pointer while no message waits. All times are wall times.
class RetryDelays {
 public:
  static constexpr MessageState kState = MessageState::retrying;

  bool empty() const { return !waiting_; }
  std::uint64_t count() const { return waiting_ ? waiting_->messages : 0; }
  void add(Position p, Millis until, unsigned level);
  /// Requires: the range is a part of one that each_in() has reported.
  void take(Range range);
  /// Makes due messages ready within the budget, and tells `groups` unless it is null. Returns
  /// false when more are due.
  /// Requires: !empty().
  bool wake(Millis now, ReadyIndex& ready, TurnBudget& budget, MessageGroups* groups = nullptr);
  void dispose(Remains& remains) {
    if (waiting_) remains.take(waiting_->stretches);
    waiting_.reset();
  }
  /// Requires: !empty().
  Millis next_due() const { return waiting_->index.front().at; }
  template <class F>
  void each_in(Range range, const F& f) const {
    if (!waiting_) return;
    const auto& all = waiting_->stretches;
    auto it = all.upper_bound(range.first);
    if (it != all.begin()) --it;
    for (; it != all.end() && it->first < range.end; ++it) {
      const Range piece{std::max(range.first, it->first), std::min(range.end, it->second.end)};
      if (piece.first < piece.end) f({piece, kState, 0, it->second.until});
    }
  }
  std::size_t memory_bytes() const;

 private:
  /// Neighbours with the same time and level.
  struct Stretch {
    Position end;
    Millis until;
    std::uint8_t level;
  };
  struct Waiting {
    DueIndex index;  ///< has the first position of each stretch, and of some former ones
    std::map<Position, Stretch> stretches;
    std::uint64_t messages{0};
  };
  std::unique_ptr<Waiting> waiting_;
};

}  // namespace warren::broker
