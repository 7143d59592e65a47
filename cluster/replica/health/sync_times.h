#pragma once
// Tracks the longest recent sync time of this node's disc. Owner: the health monitor.

#include <algorithm>
#include <utility>

#include "base/clock.h"

namespace warren::replica {

class SyncTimes {
 public:
  /// Records how long the current sync has been waiting; 0 means that none is in flight. Call every
  /// 20 ms.
  void note(Millis stalled, Millis now) {
    if (now >= window_end_) {
      before_ = std::exchange(longest_, 0);
      window_end_ = now + kWindowMs;
    }
    longest_ = std::max(longest_, stalled);
    previous_ = std::exchange(stalled_, stalled);
  }
  /// The longest wait in the last five to ten seconds.
  Millis longest_ms() const { return std::max(longest_, before_); }
  /// Whether the current sync's wait crossed a multiple of `step` between the last two calls of
  /// note().
  bool passed_another(Millis step) const { return stalled_ / step > previous_ / step; }

 private:
  static constexpr Millis kWindowMs = 5'000;

  Millis stalled_{0}, previous_{0};
  Millis longest_{0}, before_{0};
  Millis window_end_{0};
};

}  // namespace warren::replica
