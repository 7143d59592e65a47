#pragma once
// Counts the work of the event loop without a clock, so that a simulation divides the work in the
// same places as a server. Pure. Owner: the WorkLine of a broker.

#include <cstdint>
#include <limits>

namespace warren {

/// An estimate of processor time. One unit is about a nanosecond.
using WorkUnits = std::int64_t;
inline constexpr WorkUnits kMicrosecondOfWork = 1'000;
/// The allowance of one job, such as one pump of a queue.
inline constexpr WorkUnits kSliceOfWork = 1'000 * kMicrosecondOfWork;

/// A loop over many items asks has_room() before each item, and pays for it afterwards. There is
/// no limit until the first call of grant().
class TurnBudget {
 public:
  bool has_room() const { return spent_ < limit_; }
  void pay(WorkUnits cost) { spent_ += cost; }
  /// The number of items of this cost that may still begin. It is 0 only without has_room().
  std::uint64_t room_for(WorkUnits cost) const {
    return has_room() ? static_cast<std::uint64_t>((limit_ - spent_ - 1) / cost + 1) : 0;
  }

  /// Replaces the rest of the current allowance.
  void grant(WorkUnits allowance) { limit_ = spent_ + allowance; }
  /// The sum of all payments.
  WorkUnits spent() const { return spent_; }

 private:
  WorkUnits spent_{0};
  WorkUnits limit_{std::numeric_limits<WorkUnits>::max()};
};

}  // namespace warren
