#pragma once
// Delivers the committed messages of one copy of a stream to its readers. The leader has one such
// object, and so has each other node that reads its own copy. Pure.

#include <cstddef>
#include <memory>
#include <string_view>

#include "node/queues/stream/chunk_cache.h"
#include "node/queues/stream/read_budget.h"
#include "node/queues/stream/stream_index.h"
#include "node/queues/stream/stream_reader.h"

namespace warren::broker {

/// Invariants: 1. a reader gets each message that passes its filter once and in order, except
/// messages that retention dropped first; 2. a reader holds at most its prefetch count of messages.
class StreamReaders {
 public:
  /// All references, and the bytes of `stream_name`, outlive this object.
  StreamReaders(std::string_view stream_name, const StreamIndex& index, MemoryBudget& memory,
                QueueCounters& counters, ChunkCache::ReadEntry read_entry);

  ChunkCache::Readers& all() { return readers_; }
  const ChunkCache::Readers& all() const { return readers_; }
  ChunkCache& cache() { return cache_; }
  const ChunkCache& cache() const { return cache_; }
  ReadBudget& budget() { return budget_; }

  /// Gives each reader a share of the entries up to `committed`. Returns true if another turn
  /// would deliver more.
  bool serve(LogIndex committed);
  /// Call at the end of each turn, whether or not serve() was called in it.
  void end_turn(bool has_served);
  /// Answers a read. Returns false if the entry was not requested.
  bool on_read(LogIndex entry, BlockRef block, const Result<void>& result);
  /// Frees the chunks if no reader has had a turn since the last call, and returns true then.
  bool shrink_if_idle();

  /// Whether the log could not be read. Readers then get nothing beyond their open chunks.
  bool has_failed() const { return has_failed_; }
  void fail() { has_failed_ = true; }

 private:
  enum class Step : std::uint8_t { waits, share_used, turn_used };

  bool open_next(StreamReader& reader);
  Step serve_one(StreamReader& reader);
  std::size_t give_next(StreamReader& reader);

  const std::string_view stream_name_;
  const StreamIndex& index_;
  QueueCounters& counters_;
  ChunkCache::Readers readers_;
  ChunkCache cache_;
  ReadBudget budget_;
  LogIndex committed_{0};
  HolderId first_{0};  ///< the reader that is served first
  bool has_failed_{false};
};

}  // namespace warren::broker
