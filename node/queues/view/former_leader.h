#pragma once
// A node's knowledge of the member that has served a queue before its present leader.

#include <cstdint>

#include "base/clock.h"

namespace warren::broker {

/// The numbers are sent between nodes.
enum class FailoverCause : std::uint8_t {
  moved,    ///< the former leader handed over, or stopped in order
  died,     ///< its connection broke
  silent,   ///< its connection stayed open but silent
  stalled,  ///< its disc stalled, so it handed over
  deposed,  ///< it ran, but lost its majority
};

struct FormerLeader {
  std::uint64_t member{0};  ///< 0 = none is known
  std::uint64_t term{0};
  FailoverCause cause{FailoverCause::deposed};
  Millis pause_ms{0};  ///< the time since the queue was last served
};

}  // namespace warren::broker
