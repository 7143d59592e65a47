#pragma once
// How often a message has come back to its queue, and the single number in which that is stored.

#include <algorithm>
#include <cstdint>

namespace warren::broker {

struct ReturnCounts {
  std::uint32_t returns{0};  ///< for whatever reason
  std::uint32_t failed{0};   ///< those that the client reported as failed deliveries

  static constexpr ReturnCounts decode(std::uint32_t stored) {
    if ((stored & kBoth) == 0) return {stored, 0};
    return {stored & kReturnsMax, (stored >> kReturnsBits) & kFailedMax};
  }
  /// Without failed deliveries, the number is the plain count that earlier releases store. With
  /// them, each count stops at its maximum. The number never falls as the counts rise.
  constexpr std::uint32_t encode() const {
    if (failed == 0) return std::min(returns, kBoth - 1);
    return kBoth | (std::min(failed, kFailedMax) << kReturnsBits) | std::min(returns, kReturnsMax);
  }
  bool operator==(const ReturnCounts&) const = default;

 private:
  static constexpr unsigned kReturnsBits = 16;
  static constexpr std::uint32_t kBoth = 1U << 31, kReturnsMax = 0xffff, kFailedMax = 0x7fff;
};

}  // namespace warren::broker
