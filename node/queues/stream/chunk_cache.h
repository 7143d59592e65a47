#pragma once
// The in-memory chunks of a stream: the newest chunks, for readers at the tail, and chunks recently
// read from disc, which readers of old messages share.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "node/queues/queue/options.h"
#include "node/queues/stream/open_chunks.h"

namespace warren::broker {

class StreamIndex;

/// Owner: a StreamReaders. Memory: at most `most` bytes of each kind after a turn, and an eighth of
/// that while the node's queues are over their budget. The chunks count towards that budget, as do
/// those that only a waiting reader keeps. A block that neighbouring chunks share counts whole, and
/// once.
class ChunkCache final : public BodyHolder {
 public:
  using ReadEntry = std::function<void(LogIndex)>;  ///< as QueueLog::read
  /// The chunk that a reader needs after this one, or 0. An empty function stands for all chunks.
  using Following = std::function<LogIndex(LogIndex)>;

  /// The budget outlives the cache.
  ChunkCache(std::size_t most, MemoryBudget& budget, ReadEntry read_entry)
      : BodyHolder(budget), most_(most), read_entry_(std::move(read_entry)) {}
  ~ChunkCache() { close(); }

  OpenChunks& open_chunks() { return open_chunks_; }
  /// Adds the stream's newest chunk.
  void append(LogIndex entry, CachedChunk chunk);
  /// Reads the entry from the log as soon as there is room, and reads ahead up to `durable`.
  /// `readers` is the number of readers that share the cache. Returns the entry behind this run, or
  /// 0.
  LogIndex request(LogIndex entry, const StreamIndex& index, LogIndex durable, std::size_t readers,
                   const Following& following = {});
  /// Whether no read is under way, and there is room for a run that no reader waits for yet.
  bool may_read_ahead(std::size_t readers) const;
  /// As request(), for such a run. Requires: may_read_ahead().
  LogIndex read_ahead(LogIndex entry, const StreamIndex& index, LogIndex durable,
                      const Following& following = {});
  /// Ends a read. Returns false if the entry was not requested.
  bool take_request(LogIndex entry);
  /// Adds a chunk that was read from the log. It stays at least until end_turn().
  void read(LogIndex entry, CachedChunk chunk);
  /// Returns null if the chunk is not cached. The pointer is valid until the cache is next
  /// modified.
  const CachedChunk* find(LogIndex entry) const;
  /// As find(), for a reader. The chunk may be dropped early once all readers have passed it.
  const CachedChunk* open(LogIndex entry);
  /// Whether the entry is among the newest chunks, which need no disc read.
  bool is_new(LogIndex entry) const { return !new_.empty() && new_.front().first <= entry; }
  /// Drops the new chunks up to `entry`, which every reader has passed.
  void drop_new_through(LogIndex entry);
  /// The readers have had a turn with the chunks that were read.
  void end_turn();
  /// Drops all chunks but those that wait for end_turn().
  void trim();
  /// Does the same, and takes their chunks from all readers that are not owed a message.
  void give_up_bodies() override;
  /// Drops all chunks and requests.
  void close();
  /// Whether some chunks that were read still keep other reads waiting.
  bool awaits_turn() const { return unused_bytes_ != 0; }
  /// Marks the stream as in use. take_used() returns and clears the mark.
  void mark_used() { used_ = true; }
  bool take_used() { return std::exchange(used_, false); }
  std::size_t memory_bytes() const { return new_bytes_ + old_bytes_ + pinned_bytes_; }

 private:
  struct OldChunk {
    CachedChunk chunk;
    bool was_opened{false};
  };
  using OldChunks = std::map<LogIndex, OldChunk>;

  bool has_room_for_long_run(std::size_t readers) const;
  /// `needed` is the entry that a reader waits for, or 0.
  LogIndex request_run(LogIndex entry, LogIndex needed, const StreamIndex& index, LogIndex durable,
                       bool is_long, const Following& following);
  std::size_t waiting_read_bytes() override;
  void start_waiting_read() override;
  std::size_t limit() const { return budget_->over() ? most_ / 8 : most_; }
  void drop_oldest_new();
  void drop_oldest_old();
  void drop_passed_old();
  void charge_pinned();

  std::size_t most_;
  const ReadEntry read_entry_;
  OpenChunks open_chunks_;
  bool used_{false};
  std::deque<std::pair<LogIndex, CachedChunk>> new_;
  OldChunks old_;
  std::deque<OldChunks::iterator> old_order_;  ///< in insertion order
  std::size_t arrived_{0};  ///< the last ones of old_order_, which wait for end_turn()
  std::size_t new_bytes_{0}, old_bytes_{0};
  std::size_t pinned_bytes_{0};  ///< that only readers keep
  std::size_t unused_bytes_{0};  ///< read, and still counted as loading
  struct Requests {
    std::map<LogIndex, std::size_t> expected_bytes;
    std::size_t bytes{0};
    std::deque<LogIndex> waiting;  ///< for room
  };
  Requests requests_;
};

}  // namespace warren::broker
