#pragma once
// Chunks of a stream that are in memory: the newest, for readers at its end, and those that were
// read from disc lately, which several readers of old messages share.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "node/queues/queue/options.h"
#include "node/queues/stream/stream_codec.h"

namespace warren::broker {

/// A chunk and its records. Shape: they lie in `block` from `from` on.
struct CachedChunk {
  Position first{0};
  std::uint32_t count{0};
  Millis ms{0};
  BlockRef block;
  std::uint32_t from{0};
  Position end() const { return first + count; }
};

/// Owner: a StreamQueue. Memory: at most `most` bytes of each of both kinds, and an eighth of that
/// while the node's queues are over their budget. The chunks count towards that budget.
class ChunkCache {
 public:
  /// `budget` outlives the cache.
  ChunkCache(std::size_t most, MemoryBudget& budget) : most_(most), budget_(budget) {}
  ~ChunkCache() { clear(); }
  ChunkCache(const ChunkCache&) = delete;
  ChunkCache& operator=(const ChunkCache&) = delete;

  /// The next chunk of the stream.
  void append(LogIndex entry, CachedChunk chunk);
  /// One that was asked of the log.
  void read(LogIndex entry, CachedChunk chunk);
  /// Null = it is not here; good until the next call that changes something.
  const CachedChunk* find(LogIndex entry) const;
  /// A reader of this entry is at the end: it costs no disc.
  bool is_new(LogIndex entry) const { return !new_.empty() && new_.front().first <= entry; }
  /// Every reader has passed the new chunks up to this entry.
  void drop_new_through(LogIndex entry);
  void clear();
  /// The stream is in use. take_used() tells whether it was since its last call.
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
  std::deque<LogIndex> old_order_;  ///< as they came
  std::size_t new_bytes_{0}, old_bytes_{0};
};

}  // namespace warren::broker
