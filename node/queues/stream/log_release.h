#pragma once
// Decides when a stream's leader lets the members drop the log entries that hold no messages, such
// as stored offsets. Pure. Owner: a StreamQueue.

#include <optional>

#include "base/bound.h"
#include "node/queues/stream/stream_index.h"

namespace warren::broker {

class LogRelease {
 public:
  /// A release is due after this many entries without messages, or earlier if the index is large.
  static constexpr Bound<std::uint64_t> kLeastEntries{"released entries", 256, 1};
  /// The interval at which an idle stream tries a due release again.
  static constexpr Millis kRetryMs = 1'000;

  /// Whether the entries up to `through` are worth a release.
  bool is_due(const StreamIndex& index, LogIndex through) const;
  /// Appends a release if one is due and all members have its entries. Returns its log index.
  std::optional<LogIndex> append_if_due(const StreamIndex& index, QueueLog& log,
                                        LogIndex committed);

 private:
  std::optional<LogIndex> proposed_;
  std::size_t index_bytes_{0};  ///< when that release was proposed
};

}  // namespace warren::broker
