#include "storage/disc/pacing/buffer_limit.h"

#include <algorithm>
#include <chrono>
#include <thread>

namespace warren::storage {
namespace {

/// Whether a flush runs or is scheduled. A full buffer that waits for a second one does not count.
bool flush_is_under_way(rocksdb::DB& db) {
  std::uint64_t running = 0, pending = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kNumRunningFlushes, &running);
  db.GetAggregatedIntProperty(rocksdb::DB::Properties::kMemTableFlushPending, &pending);
  return running + pending != 0;
}

}  // namespace

BufferLimit::BufferLimit()
    : counter_(std::make_shared<rocksdb::WriteBufferManager>(std::size_t{1} << 56)) {}

void BufferLimit::set(std::uint64_t most, std::uint64_t flush_above) {
  most_ = most;
  flush_above_ = std::min(most, flush_above);
}

std::uint64_t BufferLimit::used() const {
  return std::min<std::uint64_t>(counter_->memory_usage(), written_);
}

void BufferLimit::note_written(std::uint64_t bytes, std::uint64_t rows) {
  constexpr std::uint64_t kRowBytes = 32, kEmptyBuffersBytes = 64 << 10;
  if (counter_->memory_usage() <= kEmptyBuffersBytes) written_ = kEmptyBuffersBytes;
  written_ += bytes + rows * kRowBytes;
  since_flush_ += bytes + rows * kRowBytes;
}

void BufferLimit::make_room(rocksdb::DB& db,
                            const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                            const std::function<bool()>& hurry) {
  // Far below the time after which a disc counts as stalled.
  constexpr int kLooksMax = 50;
  constexpr std::chrono::milliseconds kLook{2};
  // An open iterator keeps flushed buffers in memory, and more flushes would not free them.
  if (since_flush_ > flush_above_ / 2 && !flush_is_under_way(db)) {
    since_flush_ = 0;
    rocksdb::FlushOptions how;
    how.wait = false;
    how.allow_write_stall = true;
    // A failed flush breaks the store, which the next write reports.
    if (!db.Flush(how, families).ok()) return;
  }
  for (int look = 0; look < kLooksMax && used() > most_ && flush_is_under_way(db) && hurry();
       ++look)
    std::this_thread::sleep_for(kLook);
}

}  // namespace warren::storage
