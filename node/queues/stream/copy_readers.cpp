#include "node/queues/stream/copy_readers.h"

#include <utility>

#include "node/queues/queue/faults/fault_boundary.h"

namespace warren::broker {

CopyReaders::CopyReaders(const std::shared_ptr<StreamCopy>& copy, std::string_view stream_name,
                         MemoryBudget& memory, QueueCounters& counters,
                         std::function<void()> want_pump)
    : copy_(copy),
      index_(copy->index()),
      want_pump_(std::move(want_pump)),
      readers_(stream_name, *index_, memory, counters, [this](LogIndex entry) { read(entry); }) {}

void CopyReaders::refresh() {
  if (const auto copy = copy_.lock()) copy->refresh();
}

/// The memory budget may start a read at any time. The pump then starts the checks.
void CopyReaders::read(LogIndex entry) {
  if (open_reads_.empty()) want_pump_();
  open_reads_.emplace(entry, 0);
  if (const auto copy = copy_.lock()) copy->read(entry);
}

void CopyReaders::on_read(LogIndex entry, SplitBytes record, const Result<void>& result) {
  open_reads_.erase(entry);
  if (readers_.on_read(entry, std::move(record), result)) want_pump_();
}

void CopyReaders::on_chunk(LogIndex entry, const Chunk& chunk, std::string_view messages) {
  // The new chunks in the cache must have no gap.
  if (readers_.all().empty()) return readers_.cache().trim();
  readers_.budget().published(messages.size(), readers_.all().size());
  // Copying a larger chunk would hold the loop. The readers get it from disc, within the budget.
  constexpr std::size_t kCopiedBytesMax = 2 << 20;
  if (messages.size() > kCopiedBytesMax)
    readers_.cache().trim();
  else
    readers_.cache().append(entry,
                            {chunk.first, chunk.count, chunk.ms, Block::copy_of(messages), 0});
  want_pump_();
}

bool CopyReaders::pump(TurnBudget& turn) {
  const auto copy = copy_.lock();
  if (!copy || !copy->is_valid() || readers_.has_failed()) return false;
  const auto fault = confine_faults([&] {
    if (readers_.serve(index_->last_entry(), turn)) want_pump_();
    readers_.end_turn(true);
  });
  if (fault) copy->on_fault(*fault);
  return !fault;
}

bool CopyReaders::check(Position due_end) {
  constexpr unsigned kChecksPerRead = 3;
  const auto copy = copy_.lock();
  if (!copy || !copy->is_valid() || !copy->is_healthy()) return false;
  for (auto& [entry, checks] : open_reads_)
    if (++checks > kChecksPerRead) return false;
  return has(due_end) || !readers_.has_reader_at_end();
}

}  // namespace warren::broker
