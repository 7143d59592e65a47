#pragma once
// The messages that a new leader keeps for nodes that have not reported. Owned by UnreadyMessages.

#include <cstddef>
#include <cstdint>

#include "node/queues/queue/unready/message_state.h"

namespace warren::broker {

struct WithheldMessages {
  static constexpr MessageState kState = MessageState::withheld;

  std::uint64_t count() const { return positions.count(); }
  template <class F>
  void each_in(Range range, const F& f) const {
    positions.each(range.first, range.end, [&f](const Range& piece) { f({piece, kState}); });
  }
  Position lowest() const { return positions.empty() ? ~Position{0} : positions.front().first; }
  void take(Range range) { positions.erase(range.first, range.end); }
  std::size_t memory_bytes() const { return positions.range_count() * 8 * sizeof(void*); }
  void dispose(Remains& remains) { positions.dispose(remains); }

  IntervalSet positions;
};

}  // namespace warren::broker
