#pragma once
// Decides whether the metadata's leader may run the work that must run only once in a cluster:
// dynamic shovels, the links of federated exchanges, and a migration. Pure.

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/clock.h"

namespace warren::shovel {

class Tenure {
 public:
  /// This member's role in the metadata group.
  enum class Lead : std::uint8_t { none, unconfirmed, confirmed };

  /// Returns whether the work may run. A member of a cluster calls it about 20 times a second.
  bool update(Lead lead, Millis now, bool is_alone) {
    const Millis elapsed = now - std::exchange(updated_at_, now);
    if (lead == Lead::none) leads_since_ = 0;
    if (lead == Lead::confirmed && leads_since_ == 0) leads_since_ = now;
    unconfirmed_ms_ = lead == Lead::confirmed ? 0 : unconfirmed_ms_ + std::min(elapsed, kStepMaxMs);
    return is_leader() && unconfirmed_ms_ <= kDoubtMs &&
           (is_alone || now - leads_since_ >= kSettledMs);
  }
  bool is_leader() const { return leads_since_ != 0; }

 private:
  /// A partitioned leader stops the work when no majority has confirmed it for this long.
  static constexpr Millis kDoubtMs = 500;
  /// Its successor, which cannot lead before that lease has expired, waits this long.
  static constexpr Millis kSettledMs = 1000;
  /// A node cannot be confirmed while it is paused, so a pause counts for no more than this.
  static constexpr Millis kStepMaxMs = 100;

  Millis leads_since_{0}, updated_at_{0}, unconfirmed_ms_{0};
};

}  // namespace warren::shovel
