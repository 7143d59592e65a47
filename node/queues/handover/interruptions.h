#pragma once
// The pauses of this process and the silences of other members, in which a leader may have given
// this node's deliveries away. Pure. Owned by NodeContacts.

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>

#include "base/clock.h"

namespace warren::broker {

class Interruptions {
 public:
  /// Grows with each interruption.
  std::uint64_t count() const { return count_; }
  /// The process has not run for this long.
  void note_gap(Millis gap) {
    if (gap >= kResolutionMs) last_pause_ = ++count_;
    if (gap >= kLongPauseMs) last_long_pause_ = count_;
  }
  /// Call several times a second while the member is suspected.
  void note_silence(std::uint64_t member, Millis length) { silences_[member] = {++count_, length}; }

  /// An upper bound on how long this node has been out of touch with `leader` since count() was
  /// `seen`. It is 0 if there was no interruption.
  Millis longest_since(std::uint64_t seen, std::uint64_t leader) const {
    if (last_long_pause_ > seen) return std::numeric_limits<Millis>::max();
    const Millis paused = last_pause_ > seen ? 2 * kLongPauseMs : 0;
    const auto found = silences_.find(leader);
    if (found == silences_.end() || found->second.count <= seen) return paused;
    return std::max(paused, kResolutionMs) + found->second.length;
  }

 private:
  /// No leader is replaced in a shorter time.
  static constexpr Millis kResolutionMs = 250;
  static constexpr Millis kLongPauseMs = 1'000;

  struct Silence {
    std::uint64_t count;
    Millis length;
  };

  std::uint64_t count_{0}, last_pause_{0}, last_long_pause_{0};
  std::map<std::uint64_t, Silence> silences_;
};

}  // namespace warren::broker
