#pragma once
// Counts the messages of a backup that would leave their queue by themselves once they are loaded.
// Pure.

#include <cstdint>
#include <vector>

#include "node/backup/target_limits.h"
#include "node/message/contents_slice.h"
#include "node/message/message.h"

namespace warren::backup {

struct DepartureCounts {
  std::uint64_t expired{0};
  std::uint64_t dropped{0};  ///< by a length limit
  /// The expired and dropped messages of a queue with a dead-letter exchange, and the dead letters
  /// that were on their way when the backup was made.
  std::uint64_t dead_lettered{0};
  std::uint64_t released{0};  ///< by a delayed exchange, because they are due
  /// The messages that go to other queues at once, or within kSoonMs.
  Volume forwarded{};

  static constexpr std::uint64_t kSoonMs = 60'000;
  bool any() const { return expired + dropped + dead_lettered + released != 0; }
};

class DepartureCounter {
 public:
  /// `total` is everything that the backup has for the queue, and `now_ms` is the cluster's time.
  DepartureCounter(TargetLimits limits, bool delayed, Volume total, std::uint64_t now_ms);

  /// Requires: the slices come in their order, and with their records.
  void add(const broker::ContentsSlice& slice);
  DepartureCounts finish();

 private:
  struct Segment {
    Volume volume;
    std::uint64_t last_ms{0};
  };

  void add_chunk(const broker::ContentsSlice::Stretch& chunk);
  void add_message(const broker::MessageView& message, bool dead);
  void add_delayed(const broker::MessageView& message);

  const TargetLimits limits_;
  const bool delayed_;
  const std::uint64_t now_ms_;
  Volume rest_;  ///< the messages that have not been counted yet
  std::vector<Segment> segments_;
  DepartureCounts counts_;
};

}  // namespace warren::backup
