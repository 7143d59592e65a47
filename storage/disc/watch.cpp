#include "storage/disc/watch.h"

#include "storage/disc/bodies/body_family.h"
#include "storage/disc/directory.h"
#include "storage/disc/space_aware_file_system.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <utility>

namespace warren::storage {
namespace {

constexpr std::uint64_t kOneTable = 64u << 20;

/// What the compaction that this thread runs may write before anything of it can be deleted; 0 once it has begun.
thread_local std::uint64_t planned_bytes = 0;
/// Of each of its tables.
thread_local std::uint64_t least_bytes = kOneTable;

}  // namespace

bool is_damage(const rocksdb::Status& status) { return status.IsCorruption() || status.IsPathNotFound(); }

Error Health::why() const {
  std::lock_guard lock(mutex_);
  return why_;
}

void Health::report(const std::string& doing, const rocksdb::Status& status) {
  const Error why = make_error(is_damage(status) ? Errc::corruption : Errc::io, doing + ": " + status.ToString());
  has_failed_.store(true, std::memory_order_release);
  {
    std::lock_guard lock(mutex_);
    if (broken_.load(std::memory_order_relaxed)) return;
    if (closing_.load(std::memory_order_acquire)) {
      log_.debug(LogArea::storage, "given up while the store closes: {}", why.text);
      return;
    }
    if (why.code == Errc::corruption) note_damage(directory_, why.text);
    why_ = why;
    broken_.store(true, std::memory_order_release);
  }
  log_.error(LogArea::storage, "store broken why={}", why.text);
  if (on_broken_) on_broken_(why);
}

void Watch::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) {
  // Nothing is lost: the tables that it read are still there, and what it wrote is deleted. RocksDB tries again.
  if (reason == rocksdb::BackgroundErrorReason::kCompaction && status != nullptr &&
      (status->IsNoSpace() || confine_(*status))) {
    *status = rocksdb::Status::OK();
    return;
  }
  health_.report("background error " + std::to_string(static_cast<int>(reason)),
                 status != nullptr ? *status : rocksdb::Status::IOError());
}

/// A compaction that RocksDB chose is only worth beginning when all of it fits. One that was asked for drops dead rows,
/// and most of what it reads never reaches a file.
void Watch::OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) {
  planned_bytes = 0;
  least_bytes = kOneTable;
  if (info.compaction_reason == rocksdb::CompactionReason::kManualCompaction) {
    planned_bytes = expected_.load(std::memory_order_relaxed);
    if (planned_bytes != 0) least_bytes = 0;
    return;
  }
  for (const auto& file : info.input_files) {
    std::error_code gone;
    const auto bytes = std::filesystem::file_size(file, gone);
    if (!gone) planned_bytes += bytes;
  }
}

/// CompactFiles() runs on the caller's thread, and does not call OnCompactionBegin().
void Watch::expect(std::uint64_t bytes) {
  expected_.store(bytes, std::memory_order_relaxed);
  planned_bytes = bytes;
  least_bytes = 0;
}

void Watch::OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) {
  const bool compacts = info.reason == rocksdb::TableFileCreationReason::kCompaction;
  SpaceAwareFileSystem::next_table_compacts(compacts ? std::max(std::exchange(planned_bytes, 0), least_bytes) : 0);
}

void Watch::OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& info) {
  if (!BodyFamily::holds_log_rows(info.cf_name)) return;
  const auto& table = info.table_properties;
  log_bytes_flushed_.fetch_add(table.raw_key_size + table.raw_value_size, std::memory_order_relaxed);
}

void Watch::OnExternalFileIngested(rocksdb::DB*, const rocksdb::ExternalFileIngestionInfo& info) {
  log_bytes_flushed_.fetch_add(info.table_properties.data_size, std::memory_order_relaxed);
}

void RocksLog::Logv(const char* format, va_list arguments) {
  char line[512];
  std::vsnprintf(line, sizeof line, format, arguments);
  log_.debug(LogArea::storage, "rocksdb: {}", line);
}

}  // namespace warren::storage
