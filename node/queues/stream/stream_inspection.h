#pragma once
// The positions of a stream and of its readers, as operators see them. Owner: the queue's thread.

#include <cstdint>
#include <optional>

#include "node/queues/stream/stream_queue.h"

namespace warren::broker {

/// Do not keep it or its results beyond the current turn.
class StreamInspection {
 public:
  struct ReaderPlace {
    const ConsumerSpec* spec{nullptr};
    std::optional<Position> next{};  ///< unknown until the reader's start has been looked up
    std::uint64_t unacknowledged{0};
  };

  explicit StreamInspection(const StreamQueue& stream) : stream_(stream) {}

  const StreamIndex& index() const { return *stream_.index_; }
  /// The first reader whose holder is at least `from`.
  std::optional<ReaderPlace> reader_from(HolderId from) const;
  /// Whether the member serves readers from its own copy.
  bool is_read_on(std::uint64_t member) const { return stream_.lent_.has_reader_on(member); }

 private:
  const StreamQueue& stream_;
};

}  // namespace warren::broker
