#pragma once
// The clocks of the host, for code that runs on other threads than the event loop.

#include <ctime>

#include "base/clock.h"

namespace warren::server {

/// The coarse clocks are exact to a few milliseconds, and cost a tenth of the fine ones.
class SystemClock final : public Clock {
 public:
  Millis steady_ms() const override { return read(CLOCK_MONOTONIC_COARSE); }
  Millis wall_ms() const override { return read(CLOCK_REALTIME_COARSE); }

 private:
  static Millis read(clockid_t clock) {
    timespec now{};
    clock_gettime(clock, &now);
    return Millis{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
  }
};

inline const SystemClock kSystemClock;

}  // namespace warren::server
