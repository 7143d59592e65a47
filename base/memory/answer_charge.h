#pragma once
// Counts the memory of one listing, answer or request body, and decides whether it may grow.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "base/memory/memory_account.h"

namespace warren {

/// The reason that a client is given when its answer may not grow.
inline constexpr std::string_view kNoRoomForAnswer =
    "other large requests are using the memory for listings; try again, or ask for fewer objects "
    "or columns";

/// A small answer always has room, and so has one that is alone. All answers together therefore
/// take at most the share, the largest answer, and the small ones.
/// Owner: one thread at a time. Without an account, everything has room.
class AnswerCharge {
 public:
  static constexpr std::uint64_t kSmallBytes = 64 << 10;

  AnswerCharge() = default;
  explicit AnswerCharge(std::shared_ptr<MemoryAccount> account) : account_(std::move(account)) {}
  ~AnswerCharge() = default;
  AnswerCharge(AnswerCharge&&) = default;
  AnswerCharge& operator=(AnswerCharge&&) = delete;
  AnswerCharge(const AnswerCharge&) = delete;
  AnswerCharge& operator=(const AnswerCharge&) = delete;

  /// Counts the bytes in any case. Returns false if the answer should be given up.
  bool add(std::uint64_t bytes) { return set(charge_.bytes() + bytes); }
  void subtract(std::uint64_t bytes) { set(charge_.bytes() - std::min(bytes, charge_.bytes())); }
  /// Replaces the earlier bytes, and returns the same as add().
  bool set(std::uint64_t bytes) {
    if (!account_) return true;
    charge_.set(*account_, bytes);
    const std::uint64_t used = account_->used(), others = used - std::min(used, bytes);
    return bytes <= kSmallBytes || used <= account_->share() || others <= account_->share() / 2;
  }

 private:
  std::shared_ptr<MemoryAccount> account_;
  MemoryCharge charge_;
};

}  // namespace warren
