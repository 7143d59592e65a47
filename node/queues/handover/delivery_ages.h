#pragma once
// Bounds the ages of the deliveries that a client holds, with one byte for each. Pure. Owned by a
// ClientConsumer. All times are steady times.

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/clock.h"

namespace warren::broker {

/// A period lasts from one report to a leader until the next, and its deliveries count as being as
/// old as its last one. A node that has lost deliveries reports before it gets further ones, so a
/// lost delivery always seems older than its repetition. The numbers of the periods wrap around.
class DeliveryAges {
 public:
  using Period = std::uint8_t;

  Period note_delivery(Millis now) {
    delivered_at_ = now;
    has_delivered_ = true;
    return current_;
  }
  void end_period() {
    if (!has_delivered_) return;
    has_delivered_ = false;
    if (ends_.size() == current_) ends_.emplace_back();
    ends_[current_++] = delivered_at_;
  }
  /// Requires: the period has ended.
  std::uint32_t age_ms(Period period, Millis now) const {
    return static_cast<std::uint32_t>(std::clamp<Millis>(now - ends_[period], 0, UINT32_MAX));
  }

 private:
  std::vector<Millis> ends_;  ///< the last delivery of each period
  Millis delivered_at_{0};
  Period current_{0};
  bool has_delivered_{false};  ///< in the current period
};

}  // namespace warren::broker
