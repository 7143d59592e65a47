#pragma once
// A histogram of durations, in the form that Prometheus expects.

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace warren {

/// Owner: one thread adds, and any thread may read. A concurrent read may miss the value being
/// added.
class Durations {
 public:
  static constexpr std::array<std::int64_t, 16> kBoundsUs{
      100,    250,     500,     1'000,   2'500,     5'000,     10'000,    25'000,
      50'000, 100'000, 250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000};

  void add_us(std::int64_t took) {
    const auto at = std::lower_bound(kBoundsUs.begin(), kBoundsUs.end(), took) - kBoundsUs.begin();
    more(counts_[static_cast<std::size_t>(at)], 1);
    more(sum_us_, static_cast<std::uint64_t>(std::max<std::int64_t>(0, took)));
  }
  /// The number of durations in (kBoundsUs[i - 1], kBoundsUs[i]]. The last bucket has no upper
  /// bound.
  std::uint64_t count(std::size_t i) const { return counts_[i].load(std::memory_order_relaxed); }
  double sum_s() const {
    return static_cast<double>(sum_us_.load(std::memory_order_relaxed)) / 1e6;
  }

 private:
  static void more(std::atomic<std::uint64_t>& value, std::uint64_t by) {
    value.store(value.load(std::memory_order_relaxed) + by, std::memory_order_relaxed);
  }
  std::array<std::atomic<std::uint64_t>, kBoundsUs.size() + 1> counts_{};
  std::atomic<std::uint64_t> sum_us_{0};
};

}  // namespace warren
