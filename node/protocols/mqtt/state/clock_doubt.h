#pragma once
// How wrong this node's wall clock may be, judged by its recent jumps. Pure. Owner: SessionEnds.

#include "base/clock.h"

namespace warren::broker::mqtt_state {

/// A node cannot tell whether a jump has broken its clock or corrected it. For kDoubtMs after the
/// last jump, each time that the clock has kept may therefore be the right one.
class ClockDoubt {
 public:
  static constexpr Millis kDoubtMs = 86'400'000;
  static constexpr Millis kLeastJumpMs = 60'000;

  struct Range {
    Millis ahead_ms{0};
    Millis behind_ms{0};  ///< at most kDoubtMs, because it is added to stored times
  };

  explicit ClockDoubt(const Clock& clock) : clock_(clock) {}

  /// Notes a jump since the last call, and returns by how much the clock may be wrong.
  Range measure();

 private:
  const Clock& clock_;
  // These are distances from the steady clock to the wall clock.
  Millis last_{clock_.wall_ms() - clock_.steady_ms()};
  Millis lowest_{last_}, highest_{last_};
  Millis doubts_until_{0};  ///< a steady time
};

}  // namespace warren::broker::mqtt_state
