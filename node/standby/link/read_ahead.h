#pragma once
// Asks for the next slices of busy queues before the earlier ones have arrived, so that the round
// trip does not limit the rate of copying. The primary's side is read_chains.h. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "node/standby/link/conversation.h"

namespace warren::standby {

/// The most bytes of messages in one answer, unless a single message is larger.
inline constexpr std::size_t kReadBytes = std::size_t{4} << 20;
/// Nothing is read ahead behind a larger slice, so that huge messages do not pile up in memory.
inline constexpr std::size_t kOversizedSliceBytes = 2 * kReadBytes;

/// Owner: the queue puller. Queues are named by the primary's uids.
class ReadAhead {
 public:
  /// The limit for all queues together. A queue that gets no share is read one slice at a time.
  static constexpr std::size_t kReadsMax = 12;

  struct Read {
    Millis asked{0};
    std::uint64_t live_from{1};  ///< where the slice's window of removals begins
    Body answer{};               ///< empty if the request has failed

    /// True if the answer has a slice that begins at this position.
    bool begins_at(std::uint64_t position) const {
      return number_in(answer.fields, "from") == position;
    }
  };
  using Taker = std::function<void(Read)>;

  ReadAhead(const Clock& clock, Conversation& primary) : clock_(clock), primary_(primary) {}

  /// Asks for as many further slices as the queue needs. `row` describes the slice that is about
  /// to be loaded, and `asked` is the time of its request.
  void extend(metadata::QueueUid queue, const json::object& row, Millis asked,
              std::uint64_t live_from);
  bool has_reads(metadata::QueueUid queue) const { return windows_.contains(queue); }
  /// Hands over the oldest read when it is answered, which may be at once. Requires: has_reads().
  void take(metadata::QueueUid queue, Taker taker);
  /// Discards the reads that have not been taken.
  void discard(metadata::QueueUid queue) { windows_.erase(queue); }

 private:
  struct Slot {
    std::shared_ptr<char> ticket;
    Read read;
    bool is_answered{false};
    Taker taker{};
  };

  /// A discarded read counts until its answer has arrived.
  std::size_t slots_in_use() const { return static_cast<std::size_t>(tickets_.use_count()) - 1; }
  void ask(metadata::QueueUid queue, std::uint64_t from, std::uint64_t live_from);

  const Clock& clock_;
  Conversation& primary_;
  std::map<metadata::QueueUid, std::deque<std::shared_ptr<Slot>>> windows_;  ///< none is empty
  const std::shared_ptr<char> tickets_{std::make_shared<char>()};
};

}  // namespace warren::standby
