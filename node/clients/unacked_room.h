#pragma once
// Limits the unacknowledged deliveries of one channel by the memory of their records.

#include <cstddef>

#include "base/memory/memory_account.h"

namespace warren::broker {

/// A channel may grow while it holds less than the account has left. A consumer without a prefetch
/// limit therefore leaves room for the others. Owner: Subscriptions.
class UnackedRoom {
 public:
  /// `account` outlives this object.
  explicit UnackedRoom(MemoryAccount& account) : account_(account) {}

  /// Whether a channel with `count` unacknowledged deliveries may take one more.
  bool admits(std::size_t count) { return count < limit_ || grow(count); }
  /// Call after settlements, and periodically. Returns true if a refused delivery fits now.
  bool review(std::size_t count) {
    if (count < limit_ / 4 && limit_ > kKeptLimit) [[unlikely]]
      set_limit(2 * count);
    return is_full_ && admits(count) && std::exchange(is_full_, false);
  }

 private:
  static constexpr std::size_t kFreeLimit = 16;  // covered by the cost of the channel
  static constexpr std::size_t kKeptLimit = 64;

  bool grow(std::size_t count);
  void set_limit(std::size_t limit);

  MemoryAccount& account_;
  MemoryCharge charge_;
  std::size_t limit_{kFreeLimit};
  bool is_full_{false};
};

}  // namespace warren::broker
