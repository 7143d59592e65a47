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

#include "base/index_set.h"
#include "node/queues/queue/once/received_transfers.h"
#include "node/queues/queue/producers.h"
#include "node/queues/queue/transfers.h"
#include "node/queues/stream/stream_codec.h"
#include "node/queues/stream/tracked_numbers.h"

namespace warren::broker {

class FollowIndex;

/// Invariants: 1. blocks ascend in index, position and time, and hold every message of
/// [first, next); 2. segments begin with a block; 3. until the first release, a block has no gap in
/// the log and is never merged, so that earlier versions can read the rows.
class StreamIndex {
 public:
  using Rows = std::vector<std::pair<std::string, std::optional<std::string>>>;
  /// The size at which the newest block is full.
  static constexpr std::uint32_t kBlockEntries = 256;
  static constexpr std::uint64_t kBlockBytes = 1 << 20;

  /// Adds a committed entry of `bytes` bytes.
  void add(LogIndex entry, const Chunk& chunk, std::size_t bytes);
  /// Records that this message from a delayed exchange has reached the stream.
  void came(const MessageView& message) { repeats_.transfers.note(message); }
  /// Drops the segments before the one that begins with `first`.
  void cut(Position first);
  /// Records that only the chunks are needed of the entries up to `through`.
  void release(LogIndex through);

  /// Nothing before the first release.
  std::optional<LogIndex> released() const { return released_; }
  /// The entries that hold the stream's messages.
  const IndexSet& chunks() const { return chunks_; }

  Position first() const { return blocks_.empty() ? next_ : blocks_.front().first; }
  Position next() const { return next_; }
  std::uint64_t messages() const { return next_ - first(); }
  std::uint64_t bytes() const { return bytes_; }
  /// The wall time at which the oldest message was stored; 0 = there is none.
  Millis first_ms() const { return blocks_.empty() ? 0 : blocks_.front().ms; }
  /// The oldest entry that is kept; 0 = there is none.
  LogIndex first_entry() const { return blocks_.empty() ? 0 : blocks_.front().entry; }
  LogIndex last_entry() const { return chunks_.last(); }
  /// The position of the first message in last_entry(); 0 if that entry precedes the restored
  /// checkpoint.
  Position last_first() const { return last_first_; }

  /// Return the entry at which a reader starts searching for a position or a time. The message is
  /// in the block that begins there. 0 means that all messages are older.
  LogIndex entry_for(Position position) const;
  LogIndex entry_since(Millis ms) const;
  /// The chunk after `entry`, even if `entry` has been dropped; 0 if there is none yet.
  LogIndex following(LogIndex entry) const { return chunks_.next(entry + 1); }
  /// The last entry before the block that follows that of `entry`. It need not be a chunk.
  LogIndex end_of_block(LogIndex entry) const;
  /// The mean size of the entries around `entry`.
  std::size_t mean_entry_bytes(LogIndex entry) const;

  struct Segment {
    Position first{0};
    std::uint64_t bytes{0};
    Millis last_ms{0};
  };
  const std::deque<Segment>& segments() const { return segments_; }
  /// The state by which the stream recognises a message that comes again.
  struct Repeats {
    Producers producers;
    Transfers transfers;
    ReceivedTransfers received;
  };
  const Repeats& repeats() const { return repeats_; }
  /// The stored offsets and the highest publishing ids of the stream protocol.
  const TrackedOffsets& offsets() const { return offsets_; }
  const TrackedNumbers& sequences() const { return sequences_; }
  TrackedOffsets& offsets() { return offsets_; }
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

  std::size_t memory_bytes() const;
  /// The part of memory_bytes() that references and stored offsets take.
  std::size_t reference_bytes() const;
  void check_invariants() const;

 private:
  struct Block {
    LogIndex entry{0};
    Position first{0};
    Millis ms{0}, last_ms{0};
    std::uint64_t bytes{0};
    std::uint32_t entries{0};  ///< its chunks
    bool segment{false};
    std::uint8_t peak_class{0};  ///< the highest size_class() of the blocks that were merged

    /// The bit width of the mean size of its chunks.
    std::uint8_t size_class() const;
    std::uint64_t weight() const;
    /// Returns false if the two blocks must stay apart.
    bool absorb(const Block& later, std::uint64_t most_weight);
  };
  using At = std::deque<Block>::const_iterator;

  At block_of(LogIndex entry) const;
  void count_in(const Block& block);
  void merge_blocks(std::size_t from);
  void mark_dirty(std::size_t from);
  Result<void> restore_blocks(std::string_view value);
  std::string row_of(std::uint64_t row) const;

  std::deque<Block> blocks_;
  std::uint64_t front_{0};  ///< the number of blocks_.front(); block numbers never restart
  std::deque<Segment> segments_;
  IndexSet chunks_;
  std::optional<LogIndex> released_;
  Position next_{1};
  Position last_first_{0};
  std::uint64_t bytes_{0};
  Repeats repeats_;
  TrackedOffsets offsets_{TrackedNumbers('o'), TrackedNumbers('r')};
  TrackedNumbers sequences_{'w'}, fences_{'f'};
  std::shared_ptr<FollowIndex> follow_;
  std::set<std::uint64_t> dirty_;  ///< rows of blocks
};

/// Whether this is the key of the head row, which every checkpoint of a stream has and that of no
/// other queue.
bool is_stream_head_key(std::string_view key);

}  // namespace warren::broker
