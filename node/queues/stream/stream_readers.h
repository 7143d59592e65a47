#pragma once
// Delivers the committed messages of one copy of a stream to its readers. The leader has one such
// object, and so has each other node that reads its own copy. Pure.

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/split_bytes.h"
#include "node/queues/stream/chunk_cache.h"
#include "node/queues/stream/filter_hints.h"
#include "node/queues/stream/read_budget.h"
#include "node/queues/stream/served_reader.h"
#include "node/queues/stream/stream_index.h"

namespace warren::broker {

/// Invariants: 1. a reader gets each message that passes its filter once and in order, except
/// messages that retention dropped first; 2. a reader holds at most its prefetch count of messages;
/// 3. a reader that has room is in one of the lines, so a turn visits only those that can go on.
class StreamReaders {
 public:
  /// All references, and the bytes of `stream_name`, outlive this object.
  StreamReaders(std::string_view stream_name, const StreamIndex& index, MemoryBudget& memory,
                QueueCounters& counters, ChunkCache::ReadEntry read_entry);

  /// Adds a subscribed reader. It keeps the deliveries that hold() has noted for it.
  void add(StreamReader reader);
  /// Notes a delivery of a former leader, also before its reader has subscribed again.
  void hold(HolderId holder, Position position);
  /// Returns how many of these deliveries the reader held. Requires: the reader is here.
  std::uint64_t settle(HolderId holder, std::span<const Position> positions);
  /// The reader's sink has room again. An unknown holder is ignored.
  void resume(HolderId holder);
  /// Returns the reader without its chunk. Requires: the reader is here.
  StreamReader remove(HolderId holder);
  void remove_range(HolderId first, HolderId end);

  const std::map<HolderId, ServedReader>& all() const { return readers_; }
  std::size_t subscribed() const { return subscribed_; }
  /// Whether a reader with room has had all that this copy has.
  bool has_reader_at_end() const {
    return !lines_.at_end.empty() && last_entry_ == index_.last_entry();
  }
  /// Returns the readers whose place or holdings may have changed since the last call.
  std::vector<HolderId> take_moved();
  ChunkCache& cache() { return cache_; }
  const ChunkCache& cache() const { return cache_; }
  std::size_t memory_bytes() const { return cache_.memory_bytes() + hints_.memory_bytes(); }
  ReadBudget& budget() { return budget_; }
  const ReadBudget& budget() const { return budget_; }

  /// Gives the next readers a share of the entries up to `committed`. Returns true if another turn
  /// may deliver more.
  bool serve(LogIndex committed, TurnBudget& turn);
  /// Call at the end of each turn, whether or not serve() was called in it.
  void end_turn(bool has_served);
  /// Answers a read. Returns false if the entry was not requested.
  bool on_read(LogIndex entry, SplitBytes record, const Result<void>& result);
  /// Frees the chunks if no reader has had a turn since the last call, and returns true then.
  bool shrink_if_idle();

  /// Whether the log could not be read. Readers then get nothing beyond their open chunks.
  bool has_failed() const { return has_failed_; }
  void fail() { has_failed_ = true; }

 private:
  using Line = ReaderList<LineHook>;
  /// The readers by what they wait for, each in the order of arrival.
  struct Lines {
    Line ready;                         ///< a turn
    Line at_end;                        ///< a new chunk
    Line throttled;                     ///< ReadBudget::refill()
    std::map<LogIndex, Line> for_disc;  ///< the read of that entry
    Line loaded;                        ///< the opening of the chunk that was read for them
  };

  ServedReader& find_or_add(HolderId holder);
  void resume(ServedReader& reader);
  void line_up(ServedReader& reader, Line* line);
  void open_loaded();
  Line* open_next(StreamReader& reader);
  void request_next_run(StreamReader& reader);
  Line* serve_one(StreamReader& reader, TurnBudget& turn);
  ChunkCache::Following order_of(const StreamReader& reader) const;
  std::optional<std::size_t> give_joined(StreamReader& reader);
  std::size_t give_next(StreamReader& reader);
  bool has_memory_for(StreamReader& reader, const Delivery& delivery, Position from);
  void hand_over(StreamReader& reader, Delivery& delivery, Position from);

  const std::string_view stream_name_;
  const StreamIndex& index_;
  QueueCounters& counters_;
  std::map<HolderId, ServedReader> readers_;
  std::size_t subscribed_{0};
  Lines lines_;
  ReaderList<MovedHook> moved_;
  ChunkCache cache_;
  FilterHints hints_;
  ReadBudget budget_;
  LogIndex last_entry_{0};  ///< that is both committed and in the index, as of the last turn
  bool prefers_throttled_{false};
  bool has_settled_{false};  ///< since the readers' rings were last shrunk
  bool has_failed_{false};
};

}  // namespace warren::broker
