#include "storage/disc/pacing/stall_watch.h"

#include <rocksdb/db.h>

#include <cstdlib>
#include <string>

namespace warren::storage {

bool stalls_writes(rocksdb::DB& db) {
  std::uint64_t stopped = 0, delayed_rate = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &stopped);
  db.GetIntProperty(rocksdb::DB::Properties::kActualDelayedWriteRate, &delayed_rate);
  return stopped != 0 || delayed_rate != 0;
}

void StallWatch::note_written(rocksdb::DB& db, Families families, std::uint64_t bytes) {
  constexpr std::uint64_t kBytesBetweenMeasurements = 512 << 10;
  unmeasured_bytes_ += bytes;
  if (unmeasured_bytes_ < kBytesBetweenMeasurements) return;
  unmeasured_bytes_ = 0;
  {
    const std::lock_guard lock(mutex_);
    families_ = families;
  }
  measure(db);
}

void StallWatch::stop() {
  const std::lock_guard lock(mutex_);
  families_ = {};
}

/// RocksDB delays writes at seven full buffers or 64 files of level 0 (rocks_options.cpp).
void StallWatch::measure(rocksdb::DB& db) {
  constexpr std::uint64_t kFullBuffersMax = 5, kLevel0FilesMax = 56;
  const std::lock_guard lock(mutex_);
  if (families_.log == nullptr) return;
  const auto lacks_buffers = [&db](rocksdb::ColumnFamilyHandle* family) {
    std::uint64_t full = 0;
    return family != nullptr &&
           db.GetIntProperty(family, rocksdb::DB::Properties::kNumImmutableMemTable, &full) &&
           full > kFullBuffersMax;
  };
  std::string files;
  db.GetProperty(families_.log, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &files);
  is_behind_ = lacks_buffers(families_.log) || lacks_buffers(families_.bodies) ||
               std::strtoull(files.c_str(), nullptr, 10) > kLevel0FilesMax;
}

}  // namespace warren::storage
