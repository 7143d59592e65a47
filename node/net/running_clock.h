#pragma once
// A steady clock that stands still while the node cannot listen to its clients. Pure. Owner: the
// loop.

#include <algorithm>
#include <optional>

#include "base/clock.h"

namespace warren::server {

/// A running node reads its clocks at least twice a second. A longer gap between two readings means
/// that the process or its host was paused, and this clock leaves the gap out.
class RunningClock {
 public:
  static constexpr Millis kPauseMs = 1'000;

  void advance_to(Millis steady_ms) {
    if (steady_ms_ == 0)
      now_ = steady_ms;
    else if (steady_ms - steady_ms_ <= kPauseMs)
      now_ += std::max<Millis>(0, steady_ms - std::max(steady_ms_, stopped_until_));
    else
      woke_at_ = steady_ms;
    steady_ms_ = steady_ms;
  }
  /// Stops the clock for at most `duration`, because the node holds its clients' input back.
  void stop_for(Millis duration) {
    stopped_at_ = steady_ms_;
    stopped_until_ = steady_ms_ + duration;
  }
  void resume() {
    if (woke_at_ != 0 && stopped_at_ - woke_at_ <= kPauseMs) woke_at_ = steady_ms_;
    stopped_until_ = 0;
  }
  /// The time since the node began to read its clients again after its last pause, if it had one.
  std::optional<Millis> time_awake() const {
    return woke_at_ == 0 ? std::nullopt : std::optional(steady_ms_ - woke_at_);
  }
  /// The steady time, less all the time in which this clock has stood still.
  Millis now() const { return now_; }

 private:
  Millis now_{0};
  Millis steady_ms_{0};
  Millis stopped_at_{0}, stopped_until_{0};
  Millis woke_at_{0};
};

}  // namespace warren::server
