#pragma once
// What a copy of a stream knows of its log: where messages of a position or a time are, without an
// entry for each. Source: what the group has agreed on; the same on every member at the same index.

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/queues/queue/producers.h"
#include "node/queues/queue/transfers.h"
#include "node/queues/stream/stream_codec.h"

namespace warren::broker {

/// Invariants: 1. blocks ascend in index, position and time, and hold every message of
/// [first, next); 2. the entries of a block follow each other in the log without a gap; 3. segments
/// begin with a block. Memory: 56 bytes for 256 entries or a MiB, whichever comes first.
class StreamIndex {
 public:
  using Rows = std::vector<std::pair<std::string, std::optional<std::string>>>;

  /// The group has agreed on this entry of `bytes`.
  void add(LogIndex entry, const Chunk& chunk, std::size_t bytes);
  /// This message of a delayed exchange is in the stream.
  void came(const MessageView& message) { transfers_.note(message); }
  /// Drops the segments before the one that begins with `first`.
  void cut(Position first);

  Position first() const { return blocks_.empty() ? next_ : blocks_.front().first; }
  Position next() const { return next_; }
  std::uint64_t messages() const { return next_ - first(); }
  std::uint64_t bytes() const { return bytes_; }
  /// The oldest entry that is kept; 0 = there is none.
  LogIndex first_entry() const { return blocks_.empty() ? 0 : blocks_.front().entry; }
  LogIndex last_entry() const { return blocks_.empty() ? 0 : blocks_.back().last_entry(); }
  /// The first message of that entry; 0 = it came before the checkpoint that was read.
  Position last_first() const { return last_first_; }

  /// Entries at which a reader begins to look for a message or a time: what it wants is there or
  /// soon behind. 0 = all messages are older.
  LogIndex entry_for(Position position) const;
  LogIndex entry_since(Millis ms) const;
  /// The entry behind this one, also when this one is gone; 0 = none yet.
  LogIndex following(LogIndex entry) const;
  /// Of the entries around this one.
  std::size_t mean_entry_bytes(LogIndex entry) const;

  struct Segment {
    Position first{0};
    std::uint64_t bytes{0};
    Millis last_ms{0};
  };
  const std::deque<Segment>& segments() const { return segments_; }
  const Producers& producers() const { return producers_; }
  const Transfers& transfers() const { return transfers_; }

  /// What changed since the last time, as rows of a checkpoint.
  Rows changed_rows();
  /// Calls for each row. Errors: corruption, unsupported.
  Result<void> restore(std::string_view key, std::string_view value);
  /// After the last row. Errors: corruption.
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
  std::uint64_t front_{0};  ///< number of blocks_.front(); blocks are counted for ever
  std::deque<Segment> segments_;
  Position next_{1};
  Position last_first_{0};
  std::uint64_t bytes_{0};
  Producers producers_;
  Transfers transfers_;
  std::set<std::uint64_t> dirty_;  ///< rows of blocks
};

}  // namespace warren::broker
