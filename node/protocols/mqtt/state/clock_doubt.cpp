#include "node/protocols/mqtt/state/clock_doubt.h"

#include <algorithm>
#include <cstdlib>

namespace warren::broker::mqtt_state {

ClockDoubt::Range ClockDoubt::measure() {
  const Millis now = clock_.steady_ms();
  const Millis distance = clock_.wall_ms() - now;
  if (std::abs(distance - last_) >= kLeastJumpMs) doubts_until_ = now + kDoubtMs;
  last_ = distance;
  if (now >= doubts_until_) lowest_ = highest_ = distance;
  lowest_ = std::min(lowest_, distance);
  highest_ = std::max(highest_, distance);
  return {distance - lowest_, std::min(highest_ - distance, kDoubtMs)};
}

}  // namespace warren::broker::mqtt_state
