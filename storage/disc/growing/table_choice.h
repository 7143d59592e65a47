#pragma once
// Decides which writes put their long bodies into a growing table. Pure; owner: the store's writer.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

namespace warren::storage {

/// Such a write needs a second sync. It must therefore have so many bytes that writing them only
/// once saves as much time, which is about a millisecond for each MiB.
class TableChoice {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr std::size_t kBytesMin = 192U << 10, kBytesMax = 4U << 20;

  /// With `fixed_bytes`, a write is judged by this size alone.
  explicit TableChoice(std::optional<std::size_t> fixed_bytes) : fixed_bytes_(fixed_bytes) {}

  /// Reports a synced write to the write-ahead log. The estimate follows the fastest ones, because
  /// the others have waited for writes that a growing table would halve.
  void note_sync(std::size_t bytes, Clock::duration took) {
    constexpr std::size_t kSmallWriteBytes = 64U << 10;
    if (bytes < kSmallWriteBytes) sync_time_ = std::min(took, sync_time_ + sync_time_ / 64 + kRise);
    sync_time_ = std::min(sync_time_, kSyncTimeMax);
  }
  bool is_enough(std::size_t long_bytes) const {
    const auto saving = static_cast<std::size_t>(sync_time_ / kTimePerKib) << 10;
    return long_bytes != 0 && long_bytes >= fixed_bytes_.value_or(std::max(saving, kBytesMin));
  }
  /// A table costs several more syncs, so a lone write does not begin one.
  bool takes(std::size_t long_bytes, Clock::time_point now) {
    constexpr std::chrono::seconds kPauseMax{1};
    if (!is_enough(long_bytes)) return false;
    const auto before = std::exchange(last_large_write_, now);
    return fixed_bytes_ || long_bytes >= kBytesMax || (before && now - *before < kPauseMax);
  }

 private:
  static constexpr Clock::duration kTimePerKib = std::chrono::microseconds(1), kRise = kTimePerKib;
  static constexpr Clock::duration kSyncTimeMax = kTimePerKib * (kBytesMax >> 10);

  const std::optional<std::size_t> fixed_bytes_;
  Clock::duration sync_time_{kSyncTimeMax};
  std::optional<Clock::time_point> last_large_write_;
};

}  // namespace warren::storage
