#pragma once
// Recognises that the stop hooks of all remaining pods wait for pods that do not return, as they
// do when a StatefulSet is deleted or scaled to zero. Pure.

#include <cstdint>
#include <optional>
#include <vector>

#include "base/clock.h"

namespace warren::membership {

enum class StopIntent : std::uint8_t {
  silent,  ///< the member's process does not answer
  stays,   ///< it serves, or is starting
  leaves,  ///< it waits for permission to stop, is in maintenance, or is stopping
};

/// Owner: one call that waits for permission to stop.
class StopDeadlock {
 public:
  /// A pod that is only being replaced has this long to show up.
  static constexpr Millis kPatienceMs = 15'000;

  /// Takes one round of answers from all other members. Returns whether the wait should end.
  bool is_stuck(const std::vector<StopIntent>& others, Millis now);

 private:
  std::optional<Millis> since_;
  std::optional<Millis> staying_since_;
};

}  // namespace warren::membership
