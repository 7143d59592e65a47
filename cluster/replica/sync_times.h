#pragma once
// How long this node's disc has kept syncs waiting of late. Owner: the replica node.

#include <algorithm>
#include <utility>

#include "base/clock.h"

namespace warren::replica {

class SyncTimes {
 public:
  /// The sync in flight has waited for so long; 0 = there is none. Call every 20 ms.
  void note(Millis stalled, Millis now) {
    if (now >= window_end_) {
      before_ = std::exchange(longest_, 0);
      window_end_ = now + kWindowMs;
    }
    longest_ = std::max(longest_, stalled);
    previous_ = std::exchange(stalled_, stalled);
  }
  /// Of the last five to ten seconds.
  Millis longest_ms() const { return std::max(longest_, before_); }
  /// Between the last two notes the sync in flight has passed a multiple of `step`.
  bool passed_another(Millis step) const { return stalled_ / step > previous_ / step; }

 private:
  static constexpr Millis kWindowMs = 5'000;

  Millis stalled_{0}, previous_{0};
  Millis longest_{0}, before_{0};
  Millis window_end_{0};
};

}  // namespace warren::replica
