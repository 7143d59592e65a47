#pragma once
// The part of a message's returns that its queue holds against it.

#include <algorithm>
#include <cstdint>
#include <optional>

#include "node/message/return_counts.h"

namespace warren::broker {

/// A message has a Blame from its first return that does not count towards the delivery limit.
/// Until then, the limit applies to its ReturnCounts.
struct Blame {
  static constexpr std::uint32_t kSuspicionsMax = 0x7ff;

  std::uint32_t failures{0};    ///< the returns that count towards the limit
  std::uint32_t suspicions{0};  ///< the consumers that have vanished with it and other messages

  static constexpr std::optional<Blame> decode(std::uint32_t stored) {
    if (stored == 0) return std::nullopt;
    return Blame{stored & kFailuresMax, (stored >> kFailuresBits) & kSuspicionsMax};
  }
  /// The result is never 0. Each count stops at its maximum.
  constexpr std::uint32_t encode() const {
    return kPresent | (std::min(suspicions, kSuspicionsMax) << kFailuresBits) |
           std::min(failures, kFailuresMax);
  }

 private:
  static constexpr unsigned kFailuresBits = 20;
  static constexpr std::uint32_t kPresent = 1U << 31, kFailuresMax = (1U << kFailuresBits) - 1;
};

/// Lowers encoded ReturnCounts to the failures of an encoded Blame, for a format without blame.
constexpr std::uint32_t blamed_count(std::uint32_t count, std::uint32_t stored_blame) {
  const auto blame = Blame::decode(stored_blame);
  if (!blame) return count;
  const ReturnCounts all = ReturnCounts::decode(count);
  return ReturnCounts{std::min(all.returns, blame->failures), std::min(all.failed, blame->failures)}
      .encode();
}

}  // namespace warren::broker
