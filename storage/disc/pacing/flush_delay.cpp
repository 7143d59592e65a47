#include "storage/disc/pacing/flush_delay.h"

#include <rocksdb/db.h>

#include <bit>
#include <chrono>
#include <thread>

#include "storage/disc/bodies/body_family.h"
#include "storage/disc/pacing/stall_watch.h"

namespace warren::storage {
namespace {

bool flushes_full_log_buffers(const rocksdb::FlushJobInfo& info) {
  return BodyFamily::holds_log_rows(info.cf_name) &&
         info.flush_reason == rocksdb::FlushReason::kWriteBufferFull;
}

/// RocksDB slows writes down when seven buffers of the log are full, and two or three more fill
/// while the flush waits for its floors.
bool has_buffers_to_spare(rocksdb::DB* db) {
  constexpr std::uint64_t kFullBuffersMax = 4;
  std::uint64_t full = 0;
  if (db != nullptr)
    db->GetAggregatedIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &full);
  return full < kFullBuffersMax && (db == nullptr || !stalls_writes(*db));
}

}  // namespace

/// Delaying a flush costs memory, so it is skipped where it gains nothing: when nearly all rows are
/// dead already, and when nearly all rows stay, as in a growing backlog. A large window of messages
/// in flight looks like a backlog until a flush waits, so the delay is tried at growing intervals.
void FlushDelay::note_kept(std::uint64_t bytes) {
  constexpr int kFlushesBetweenTrials = 32;
  const std::uint64_t flushed = 2 * buffer_bytes_;
  if (bytes > flushed / 4 * 3) {
    const unsigned count = ++kept_whole_;
    const bool lags =
        bytes > flushed / 4 * 5;  // more buffers were waiting, so a delay could stall writes
    delayed_flushes_ = count >= 2 && std::has_single_bit(count) && !lags ? 1 : 0;
  } else if (kept_whole_.exchange(0) >= 2 || bytes > flushed / 8) {
    delayed_flushes_ = kFlushesBetweenTrials;
  }
}

/// At this point RocksDB has chosen the buffers to flush, but has not yet asked for the floors.
void FlushDelay::OnFlushBegin(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) {
  constexpr std::chrono::milliseconds kStep{5};
  constexpr int kStepsMax = 100;
  if (!flushes_full_log_buffers(info) || !delays()) return;
  --delayed_flushes_;
  const std::uint64_t until = written_() + buffer_bytes_ * 3 / 2;
  delaying_ = true;
  for (int step = 0; step < kStepsMax && delaying_ && written_() < until; ++step) {
    if (!has_buffers_to_spare(db)) return;
    std::this_thread::sleep_for(kStep);
  }
}

void FlushDelay::OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& info) {
  if (flushes_full_log_buffers(info)) note_kept(info.table_properties.raw_value_size);
}

}  // namespace warren::storage
