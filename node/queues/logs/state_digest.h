#pragma once
// Digests of the state of a queue's copy. Two sound copies have the same digest at the same log
// index, whichever checkpoints or snapshots they were restored from. Pure.
// Other nodes compare these numbers: a change of what goes into them needs a new feature flag.

#include <cstdint>
#include <initializer_list>

#include "node/queues/queue/ledger.h"
#include "node/queues/stream/stream_index.h"

namespace warren::queue_logs {

/// The digest of a copy that has applied the log up to this entry.
struct StateDigest {
  std::uint64_t index{0};  ///< 0 = there is none
  std::uint64_t term{0};
  std::uint64_t value{0};
  bool operator==(const StateDigest&) const = default;
};

/// A log entry with messages. In a queue, `position` is that of its first message.
struct ContentCursor {
  std::uint64_t index{0};
  std::uint64_t position{0};
  bool is_large{false};  ///< too large to be read on the event loop
};

/// Continues a digest over more numbers.
std::uint64_t digest_with(std::uint64_t digest, std::initializer_list<std::uint64_t> numbers);

/// Covers the count and total size of all messages, and the positions and delivery counts of only
/// the oldest, so it takes bounded time. The messages themselves are compared entry by entry
/// (copy_audit.h).
std::uint64_t digest_of(const broker::Recorded& queue);
std::uint64_t digest_of(const broker::StreamIndex& stream);

}  // namespace warren::queue_logs
