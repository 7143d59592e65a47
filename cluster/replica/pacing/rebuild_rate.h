#pragma once
// A token bucket that limits how fast a node fills new replicas. Pure. Owner: the replica node.

#include <algorithm>
#include <cstdint>

#include "base/clock.h"

namespace warren::replica {

/// Unused allowance accumulates for up to a quarter of a second. One piece may overdraw the bucket,
/// and later pieces then wait, so pieces of any size can be sent at any rate.
class RebuildRate {
 public:
  bool has_room(std::uint64_t bytes_per_second, Millis now) {
    const auto most = static_cast<std::int64_t>(bytes_per_second / 4);
    const auto come =
        static_cast<double>(now - filled_) * static_cast<double>(bytes_per_second) / 1000;
    left_ = std::min(most, left_ + static_cast<std::int64_t>(std::min(come, 4e18)));
    filled_ = now;
    return left_ >= 0;
  }
  void take(std::uint64_t bytes) { left_ -= static_cast<std::int64_t>(bytes); }

 private:
  std::int64_t left_{0};
  Millis filled_{0};
};

}  // namespace warren::replica
