#pragma once
// Limits the bytes that a stream delivers to all its readers, so that they do not slow other
// clients.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/turn/turn_budget.h"

namespace warren::broker {

/// One limit applies to each pump, and another to old messages in one turn of the loop. A reader
/// that has used the second one goes on in the next turn, so it waits only for the work of others.
/// That limit grows with the published bytes, so that late readers gain on the publishers.
class ReadBudget {
 public:
  void begin_turn() { turn_left_ = kTurnBytes; }
  bool turn_used() const { return turn_left_ == 0; }
  /// The work since begin_turn(). A byte counts as half a unit.
  WorkUnits work_done() const { return (kTurnBytes - turn_left_) / 2; }
  /// Returns false if readers of old messages must wait for refill().
  bool has_old() {
    awaited_ |= old_left_ == 0;
    return old_left_ != 0;
  }
  /// A message was delivered.
  void spend(std::size_t bytes, bool old) {
    take(turn_left_, bytes);
    if (old) take(old_left_, bytes);
  }

  /// Each of the `readers` will need these bytes too.
  void published(std::size_t bytes, std::size_t readers) {
    credit_ = std::min(credit_ + kCatchUpFactor * bytes * readers, kCreditMax);
  }
  /// Some reader waits for refill().
  bool awaited() const { return awaited_; }
  /// Call in the turn after awaited(). Returns true if a reader was waiting for the refill.
  bool refill() {
    const std::size_t extra = std::min<std::size_t>(credit_, kOldMax - kOldLeast);
    credit_ -= extra;
    old_left_ = kOldLeast + static_cast<std::uint32_t>(extra);
    return std::exchange(awaited_, false);
  }

 private:
  static constexpr std::uint32_t kTurnBytes = 256 << 10;  // per pump; a turn runs several pumps
  static constexpr std::uint32_t kOldLeast = 256 << 10, kOldMax = 2 << 20;
  static constexpr std::size_t kCatchUpFactor = 2, kCreditMax = 8 << 20;

  static void take(std::uint32_t& from, std::size_t bytes) {
    from -= static_cast<std::uint32_t>(std::min<std::size_t>(from, bytes));
  }

  std::size_t credit_{0};  ///< the bytes that later turns may deliver beyond kOldLeast
  std::uint32_t turn_left_{0};
  std::uint32_t old_left_{kOldLeast};
  bool awaited_{false};
};

}  // namespace warren::broker
