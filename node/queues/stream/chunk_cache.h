#pragma once
// The in-memory chunks of a stream: the newest chunks, for readers at the tail, and chunks recently
// read from disc, which readers of old messages share.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "node/queues/queue/options.h"
#include "node/queues/stream/stream_codec.h"

namespace warren::broker {

/// A chunk and its records, which start at offset `from` in `block`.
struct CachedChunk {
  Position first{0};
  std::uint32_t count{0};
  Millis ms{0};
  BlockRef block;
  std::uint32_t from{0};
  Position end() const { return first + count; }
};

/// Owner: a StreamQueue. Memory: at most `most` bytes of each kind, and an eighth of that while the
/// node's queues are over their budget. The chunks count towards that budget.
class ChunkCache {
 public:
  /// `budget` outlives the cache.
  ChunkCache(std::size_t most, MemoryBudget& budget) : most_(most), budget_(budget) {}
  ~ChunkCache() { clear(); }
  ChunkCache(const ChunkCache&) = delete;
  ChunkCache& operator=(const ChunkCache&) = delete;

  /// Adds the stream's newest chunk.
  void append(LogIndex entry, CachedChunk chunk);
  /// Adds a chunk that was read from the log.
  void read(LogIndex entry, CachedChunk chunk);
  /// Returns null if the chunk is not cached. The pointer is valid until the cache is next
  /// modified.
  const CachedChunk* find(LogIndex entry) const;
  /// Whether the entry is among the newest chunks, which need no disc read.
  bool is_new(LogIndex entry) const { return !new_.empty() && new_.front().first <= entry; }
  /// Drops the new chunks up to `entry`, which every reader has passed.
  void drop_new_through(LogIndex entry);
  void clear();
  /// Marks the stream as in use. take_used() returns and clears the mark.
  void mark_used() { used_ = true; }
  bool take_used() { return std::exchange(used_, false); }
  std::size_t memory_bytes() const { return new_bytes_ + old_bytes_; }

 private:
  std::size_t limit() const { return budget_.over() ? most_ / 8 : most_; }
  void drop_oldest_new();

  std::size_t most_;
  MemoryBudget& budget_;
  bool used_{false};
  std::deque<std::pair<LogIndex, CachedChunk>> new_;
  std::map<LogIndex, CachedChunk> old_;
  std::deque<LogIndex> old_order_;  ///< in insertion order
  std::size_t new_bytes_{0}, old_bytes_{0};
};

}  // namespace warren::broker
