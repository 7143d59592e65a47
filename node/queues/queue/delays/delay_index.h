#pragma once
// The messages of a delayed exchange, in the order in which they leave. Owned by a DelaySchedule.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "node/queues/queue/disposal/remains.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// A message moves only towards `routing`, where it stays until all its queues have it.
enum class DelayStage : std::uint8_t { routing, released, waiting };

/// Order: by stage, by due time, and then by position.
class DelayPlace {
 public:
  DelayPlace() = default;
  DelayPlace(DelayStage stage, Millis due_ms, Position position);

  DelayStage stage() const { return static_cast<DelayStage>(rank_ >> kTimeBits); }
  /// The wall time that the publisher has asked for.
  Millis due_ms() const { return rank_ & kLatest; }
  Position position() const { return position_; }
  DelayPlace in_stage(DelayStage other) const { return {other, due_ms(), position_}; }
  DelayPlace successor() const { return {stage(), due_ms(), position_ + 1}; }
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated code compares with 0.
  auto operator<=>(const DelayPlace&) const = default;

 private:
  static constexpr int kTimeBits = 56;
  static constexpr Millis kLatest = (Millis{1} << kTimeBits) - 1;

  std::int64_t rank_{0};
  Position position_{0};
};

/// The property `message_id` as AMQP 0-9-1 shows it; empty if the message has none.
std::string message_id_of(const MessageView& message);
std::uint32_t hash_of_message_id(std::string_view id);

/// A sorted list in blocks. It takes about 26 bytes per message, and no call moves more than one
/// block.
class DelayIndex {
 public:
  struct Entry {
    DelayPlace place;
    std::uint32_t id_hash{0};
    std::uint32_t body_bytes{0};
  };

  std::size_t size() const { return size_; }
  /// Requires: no entry has that place.
  void insert(const Entry& entry);
  /// Requires: contains(place).
  Entry take(DelayPlace place);
  bool contains(DelayPlace place) const;
  /// Some consecutive entries, beginning with the first one at or after `place`; empty at the end.
  /// They are valid until the next change, as is the result of first_in().
  std::span<const Entry> entries_from(DelayPlace place) const;
  /// Null if no message is in that stage.
  const Entry* first_in(DelayStage stage) const;
  std::size_t memory_bytes() const;
  void dispose(Remains& remains) {
    remains.take(blocks_);
    size_ = capacity_ = 0;
  }

 private:
  using Entries = std::vector<Entry>;

  /// Replaces the block with a copy of `entries` that has a little room to grow.
  void reallocate(Entries& block, std::span<const Entry> entries);

  /// No block is empty. Its entries are at or after its key, and before the next key.
  std::map<DelayPlace, Entries> blocks_;
  std::size_t size_{0}, capacity_{0};
};

}  // namespace warren::broker
