#pragma once
// The part of a slice that removes messages from a standby's queue, taken out so that it can be
// applied later than the slice's messages. Pure.

#include <cstdint>
#include <vector>

#include "base/clock.h"
#include "node/message/contents_slice.h"

namespace warren::standby {

struct Removals {
  broker::ContentsSlice::Positions window;
  std::vector<broker::ContentsSlice::Positions> live;
  std::vector<broker::ContentsSlice::Returned> returned;  ///< of the window
  /// Of the window. A route leaves out the queues that have the message, and so acts like a
  /// removal.
  broker::SliceRoutes routes;
  std::uint64_t source_first{1};

  /// A queue with many gaps needs several windows, which together are a cycle.
  bool ends_cycle{true};
  std::uint64_t cycle_version{0};  ///< of the queue, when the cycle's first window was read
  Millis cycle_began{0};
  Millis received{0};
};

/// Leaves a slice that only adds messages.
Removals take_removals(broker::ContentsSlice& slice);
/// Requires: `slice` only adds messages, and was not read before the slice of `removals`.
void put_removals(const Removals& removals, broker::ContentsSlice& slice);
/// A slice without messages, for a queue that has everything below `next`.
broker::ContentsSlice empty_slice(std::uint64_t next);

}  // namespace warren::standby
