#pragma once
// Paces the readers of a stream's old messages, so that they do not slow other clients.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace warren::broker {

/// Old messages get only a part of a turn, even if its budget has room. A reader that has used this
/// part goes on in the next turn, so it waits only for the work of others.
/// The part grows with the published bytes, so that late readers gain on the publishers.
class ReadBudget {
 public:
  /// Returns false if readers of old messages must wait for refill().
  bool has_old() {
    awaited_ |= old_left_ == 0;
    return old_left_ != 0;
  }
  /// An old message was delivered.
  void spend(std::size_t bytes) {
    old_left_ -= static_cast<std::uint32_t>(std::min<std::size_t>(old_left_, bytes));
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
  static constexpr std::uint32_t kOldLeast = 256 << 10, kOldMax = 2 << 20;
  static constexpr std::size_t kCatchUpFactor = 2, kCreditMax = 8 << 20;

  std::size_t credit_{0};  ///< the bytes that later turns may deliver beyond kOldLeast
  std::uint32_t old_left_{kOldLeast};
  bool awaited_{false};
};

}  // namespace warren::broker
