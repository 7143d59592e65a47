#include "storage/disc/flush_delay.h"

#include <chrono>
#include <thread>

namespace warren::storage {
namespace {

bool flushes_full_log_buffers(const rocksdb::FlushJobInfo& info) {
  return info.cf_name == "log" && info.flush_reason == rocksdb::FlushReason::kWriteBufferFull;
}

}  // namespace

/// Delaying a flush costs memory, so it is skipped where it gains nothing: when nearly all rows are
/// dead already, and when nearly all rows stay, as in a growing backlog.
void FlushDelay::note_kept(std::uint64_t bytes) {
  constexpr int kFlushesBetweenTrials = 32;
  const std::uint64_t flushed = 2 * buffer_bytes_;
  if (bytes > flushed / 4 * 3) {
    delayed_flushes_ = 0;
  } else if (bytes > flushed / 8) {
    delayed_flushes_ = kFlushesBetweenTrials;
  }
}

/// At this point RocksDB has chosen the buffers to flush, but has not yet asked for the floors.
void FlushDelay::OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo& info) {
  constexpr std::chrono::milliseconds kStep{5};
  constexpr int kStepsMax = 100;
  if (!flushes_full_log_buffers(info) || !delays()) return;
  --delayed_flushes_;
  const std::uint64_t until = written_() + buffer_bytes_ * 3 / 2;
  for (int step = 0; step < kStepsMax && written_() < until; ++step)
    std::this_thread::sleep_for(kStep);
}

void FlushDelay::OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& info) {
  if (flushes_full_log_buffers(info)) note_kept(info.table_properties.raw_value_size);
}

}  // namespace warren::storage
