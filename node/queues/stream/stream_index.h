#pragma once
// A sparse index of a stream's log, which finds messages by position or time. It is built from
// committed entries only, so it is the same on every member at the same log index.

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/queues/queue/producers.h"
#include "node/queues/queue/transfers.h"
#include "node/queues/stream/stream_codec.h"
#include "node/queues/stream/tracked_numbers.h"

namespace warren::broker {

class FollowIndex;

/// Invariants: 1. blocks ascend in index, position and time, and hold every message of
/// [first, next); 2. the entries of a block follow each other in the log without a gap; 3. segments
/// begin with a block. Memory: 56 bytes for 256 entries or a MiB, whichever comes first.
class StreamIndex {
 public:
  using Rows = std::vector<std::pair<std::string, std::optional<std::string>>>;

  /// Adds a committed entry of `bytes` bytes.
  void add(LogIndex entry, const Chunk& chunk, std::size_t bytes);
  /// Records that this message from a delayed exchange has reached the stream.
  void came(const MessageView& message) { transfers_.note(message); }
  /// Drops the segments before the one that begins with `first`.
  void cut(Position first);

  Position first() const { return blocks_.empty() ? next_ : blocks_.front().first; }
  Position next() const { return next_; }
  std::uint64_t messages() const { return next_ - first(); }
  std::uint64_t bytes() const { return bytes_; }
  /// The wall time at which the oldest message was stored; 0 = there is none.
  Millis first_ms() const { return blocks_.empty() ? 0 : blocks_.front().ms; }
  /// The oldest entry that is kept; 0 = there is none.
  LogIndex first_entry() const { return blocks_.empty() ? 0 : blocks_.front().entry; }
  LogIndex last_entry() const { return blocks_.empty() ? 0 : blocks_.back().last_entry(); }
  /// The position of the first message in last_entry(); 0 if that entry precedes the restored
  /// checkpoint.
  Position last_first() const { return last_first_; }

  /// Return the entry at which a reader starts searching for a position or a time. The message is
  /// in that entry or shortly after it. 0 means that all messages are older.
  LogIndex entry_for(Position position) const;
  LogIndex entry_since(Millis ms) const;
  /// The entry after `entry`, even if `entry` has been dropped; 0 if there is none yet.
  LogIndex following(LogIndex entry) const;
  /// The last entry of the block that `entry` is in. All entries in between are chunks.
  LogIndex end_of_block(LogIndex entry) const;
  /// The mean size of the entries around `entry`.
  std::size_t mean_entry_bytes(LogIndex entry) const;

  struct Segment {
    Position first{0};
    std::uint64_t bytes{0};
    Millis last_ms{0};
  };
  const std::deque<Segment>& segments() const { return segments_; }
  const Producers& producers() const { return producers_; }
  const Transfers& transfers() const { return transfers_; }
  /// The stored offsets and the highest publishing ids of the stream protocol.
  const TrackedNumbers& offsets() const { return offsets_; }
  const TrackedNumbers& sequences() const { return sequences_; }
  TrackedNumbers& offsets() { return offsets_; }
  TrackedNumbers& sequences() { return sequences_; }
  /// The wall time at which a client has last asked for the publishing id of each reference.
  const TrackedNumbers& fences() const { return fences_; }
  TrackedNumbers& fences() { return fences_; }
  /// Null unless the stream has taken part in a migration.
  const FollowIndex* find_follow() const { return follow_.get(); }
  FollowIndex& follow();

  /// Returns the checkpoint rows that have changed since the previous call.
  Rows changed_rows();
  /// Call once for each row. Errors: corruption, unsupported.
  Result<void> restore(std::string_view key, std::string_view value);
  /// Call after the last row. Errors: corruption.
  Result<void> restored();
  /// Whether this is the key of the head row, which every checkpoint of a stream has and that of
  /// no other queue.
  static bool is_head_key(std::string_view key);

  std::size_t memory_bytes() const;
  void check_invariants() const;

 private:
  struct Block {
    LogIndex entry{0};
    Position first{0};
    Millis ms{0}, last_ms{0};
    std::uint64_t bytes{0};
    std::uint32_t entries{0};
    bool segment{false};
    LogIndex last_entry() const { return entry + entries - 1; }
  };
  using At = std::deque<Block>::const_iterator;

  At block_of(LogIndex entry) const;
  void count_in(const Block& block);
  std::string row_of(std::uint64_t row) const;

  std::deque<Block> blocks_;
  std::uint64_t front_{0};  ///< the number of blocks_.front(); block numbers never restart
  std::deque<Segment> segments_;
  Position next_{1};
  Position last_first_{0};
  std::uint64_t bytes_{0};
  Producers producers_;
  Transfers transfers_;
  TrackedNumbers offsets_{'o'}, sequences_{'w'}, fences_{'f'};
  std::shared_ptr<FollowIndex> follow_;
  std::set<std::uint64_t> dirty_;  ///< rows of blocks
};

}  // namespace warren::broker
