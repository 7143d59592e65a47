#pragma once
// Serves readers from this node's copy of a stream that another node leads, and judges whether the
// copy is fit for that. Owner: a StreamRoute. Pure.

#include <functional>
#include <map>
#include <memory>
#include <string_view>

#include "node/queues/stream/stream_copy.h"
#include "node/queues/stream/stream_readers.h"

namespace warren::broker {

class CopyReaders final : public StreamCopyListener {
 public:
  /// The copy is not kept alive. The other arguments are those of StreamReaders.
  CopyReaders(const std::shared_ptr<StreamCopy>& copy, std::string_view stream_name,
              MemoryBudget& memory, QueueCounters& counters, std::function<void()> want_pump);

  StreamReaders& readers() { return readers_; }
  /// Whether the copy has all messages before `end`.
  bool has(Position end) const { return index_->next() >= end; }
  /// As StreamCopy::refresh.
  void refresh();

  /// Gives the readers a turn. Returns false if the copy is gone or damaged.
  bool pump(TurnBudget& turn);
  /// Call at regular intervals. Returns false if the disc is sick, if a read takes too long, or if
  /// a reader waits for a message before `due_end` that the copy lacks.
  bool check(Position due_end);
  /// Whether no read is under way and no chunk is in memory.
  bool is_idle() const { return open_reads_.empty() && readers_.cache().memory_bytes() == 0; }

  void on_chunk(LogIndex entry, const Chunk& chunk, std::string_view messages) override;
  void on_read(LogIndex entry, SplitBytes record, const Result<void>& result) override;

 private:
  void read(LogIndex entry);

  const std::weak_ptr<StreamCopy> copy_;
  const std::shared_ptr<const StreamIndex> index_;
  const std::function<void()> want_pump_;
  StreamReaders readers_;
  std::map<LogIndex, unsigned> open_reads_;  ///< with the number of checks that each has lasted
};

}  // namespace warren::broker
