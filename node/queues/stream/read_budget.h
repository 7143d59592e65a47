#pragma once
// Limits the bytes that a stream delivers to all its readers, so that they do not slow other
// clients.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace warren::broker {

/// One limit applies to each turn, and another to old messages between two timer ticks. While
/// messages are being published, readers of old messages get a quarter of the published bytes, so
/// that reading history does not slow publishers.
class ReadBudget {
 public:
  void begin_turn() { turn_left_ = kTurnBytes; }
  bool turn_used() const { return turn_left_ == 0; }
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

  void published(std::size_t bytes) { came_ += bytes; }
  /// Some reader waits for refill().
  bool awaited() const { return awaited_; }
  /// Called by the timer. Returns true if a reader was waiting for the refill.
  bool refill() {
    const std::size_t quarter = std::clamp<std::size_t>(came_ / 4, kOldLeast, kOldBytes);
    old_left_ = came_ == 0 ? kOldBytes : static_cast<std::uint32_t>(quarter);
    came_ = 0;
    return std::exchange(awaited_, false);
  }

 private:
  static constexpr std::uint32_t kTurnBytes = 256 << 10;  // per pump; a turn runs several pumps
  static constexpr std::uint32_t kOldBytes = 2 << 20, kOldLeast = 64 << 10;

  static void take(std::uint32_t& from, std::size_t bytes) {
    from -= static_cast<std::uint32_t>(std::min<std::size_t>(from, bytes));
  }

  std::size_t came_{0};  ///< since the last refill()
  std::uint32_t turn_left_{0};
  std::uint32_t old_left_{kOldBytes};
  bool awaited_{false};
};

}  // namespace warren::broker
