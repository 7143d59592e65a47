#pragma once
// The number of bytes that a node reads from a connection at once. Larger reads give larger disc
// batches and fewer wake-ups, but make other connections wait longer.

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace warren::server {

/// Adapts the size to the time that one connection's messages take to handle.
class ReadSize {
 public:
  using Clock = std::chrono::steady_clock;

  std::size_t get(std::size_t most) const { return std::min(size_, most); }
  /// The node has handled get(most) bytes in `time`.
  void adapt(Clock::duration time, std::size_t most) {
    if (time > kLong) size_ = std::max(kLeast, get(most) / 2);
    if (time < kLong / 4) size_ = std::min(most, get(most) * 2);
  }

 private:
  static constexpr Clock::duration kLong = std::chrono::microseconds(500);
  static constexpr std::size_t kLeast = 16 << 10;

  std::size_t size_{64 << 10};
};

}  // namespace warren::server
