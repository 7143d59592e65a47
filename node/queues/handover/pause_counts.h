#pragma once
// Counts the times at which this process stood still for so long that others may have given it up.

#include <cstdint>

#include "base/clock.h"

namespace warren::broker {

struct PauseCounts {
  /// No leader is replaced in a shorter pause.
  static constexpr Millis kShortestMs = 250;
  static constexpr Millis kLongMs = 1'000;

  std::uint64_t all{0}, long_ones{0};

  void note_gap(Millis gap) {
    if (gap >= kShortestMs) ++all;
    if (gap >= kLongMs) ++long_ones;
  }
};

}  // namespace warren::broker
