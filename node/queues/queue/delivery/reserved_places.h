#pragma once
// The places under max-unacked that are kept for consumers whose credit is on its way. Pure. Owned
// by a DeliveryGate.

#include <cstddef>
#include <set>
#include <utility>

#include "base/clock.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// A consumer has at most one reservation, which lasts for one to two periods.
class ReservedPlaces {
 public:
  static constexpr Millis kPeriodMs = 100;

  void reserve(HolderId holder, Millis now) {
    expire(now);
    if (size() == 0) period_end_ = now + kPeriodMs;
    older_.erase(holder);
    newer_.insert(holder);
  }
  void release(HolderId holder) {
    older_.erase(holder);
    newer_.erase(holder);
  }
  void expire(Millis now) {
    if (now < period_end_) return;
    older_ = std::exchange(newer_, {});
    if (now >= period_end_ + kPeriodMs) older_.clear();
    period_end_ = now + kPeriodMs;
  }

  std::size_t size() const { return older_.size() + newer_.size(); }
  Millis period_end() const { return period_end_; }

 private:
  std::set<HolderId> older_, newer_;
  Millis period_end_{0};
};

}  // namespace warren::broker
