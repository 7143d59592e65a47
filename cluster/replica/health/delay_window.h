#pragma once
// The values that a delay had over the last seconds, weighted by time. Pure.

#include <array>
#include <cstddef>

#include "base/clock.h"

namespace warren::replica {

class DelayWindow {
 public:
  /// The delay has been `value` since the previous call. One call fills at most half a second, so a
  /// single pause of the process does not fill the window.
  void note(Millis value, Millis now);
  /// The delay that was reached during `percent` of the last 4 s.
  Millis recent(std::size_t percent) const { return reached(kRecentSamples, percent); }
  /// The same for the last 12 s.
  Millis overall(std::size_t percent) const { return reached(kSamples, percent); }
  /// The delay that was reached during a tenth of either period.
  Millis peak() const;

 private:
  static constexpr std::size_t kRecentSamples = 50, kSamples = 150;

  Millis reached(std::size_t samples, std::size_t percent) const;

  std::array<Millis, kSamples> samples_{};  ///< the newest first
  Millis step_{0};
};

}  // namespace warren::replica
