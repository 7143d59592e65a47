#pragma once
// Remembers which messages from delayed exchanges a queue has already accepted. When the leader of
// such an exchange's queue fails, the next leader resends every message whose removal it has not
// seen. Owned by a queue's Ledger.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "node/message/message.h"

namespace warren::broker {

/// Invariants: 1. the last kKept messages of each of the last kQueues queues are known; 2. the
/// state is the same on every member of a group at the same index, because it depends only on the
/// order of arrival.
class Transfers {
 public:
  static constexpr std::size_t kKept = 512;
  static constexpr std::size_t kQueues = 64;

  bool contains(const MessageView& message) const {
    return (message.flags() & kHasSource) != 0 && knows(message.source());
  }
  /// Whether a message has come from this position of that queue.
  bool has_position(std::uint64_t source, std::uint64_t position) const;
  /// Records that the message has been enqueued.
  void note(const MessageView& message) {
    if ((message.flags() & kHasSource) != 0) add(message.source());
  }

  bool empty() const { return queues_.empty(); }
  std::size_t memory_bytes() const;
  /// Whether a message was recorded since the previous call.
  bool take_changed() { return std::exchange(changed_, false); }
  std::string encode() const;
  /// Errors: corruption, unsupported.
  Result<void> restore(std::string_view row);

 private:
  /// A MessageSource without its queue.
  struct Came {
    std::uint64_t position, timestamp_ms;
    // NOLINTNEXTLINE(modernize-use-nullptr): the generated code compares with 0.
    auto operator<=>(const Came&) const = default;
  };
  using All = std::vector<Came>;  ///< ascending
  /// Keeps two generations. `former` is dropped when `latest` reaches kKept messages.
  struct Queue {
    std::uint64_t uid;
    All former, latest;
  };

  bool knows(const MessageSource& source) const;
  void add(const MessageSource& source);

  std::vector<Queue> queues_;  ///< the most recent sender is last
  bool changed_{false};
};

}  // namespace warren::broker
