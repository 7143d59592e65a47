#include "storage/disc/pacing/flush.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <thread>

namespace warren::storage {
namespace {

std::uint64_t number(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                     const std::string& property) {
  std::uint64_t value = 0;
  return db.GetIntProperty(family, property, &value) ? value : 0;
}

}  // namespace

rocksdb::Status flush(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families) {
  using Properties = rocksdb::DB::Properties;
  constexpr std::chrono::milliseconds kLook{2};
  constexpr int kLooksWithoutWork = 25;  // a flush may be about to start
  rocksdb::FlushOptions how;
  how.wait = false;
  const auto waits = [&db](auto* family) {
    return number(db, family, Properties::kNumImmutableMemTable) != 0;
  };
  const std::uint64_t errors = number(db, db.DefaultColumnFamily(), Properties::kBackgroundErrors);
  for (;;) {
    // After a background error, a blocking flush returns that error without waiting.
    if (number(db, db.DefaultColumnFamily(), Properties::kBackgroundErrors) != errors)
      return db.Flush(rocksdb::FlushOptions(), families);
    if (auto status = db.Flush(how, families); !status.ok()) return status;
    for (int idle = 0; idle < kLooksWithoutWork; std::this_thread::sleep_for(kLook)) {
      if (std::none_of(families.begin(), families.end(), waits)) return rocksdb::Status::OK();
      const bool works = number(db, families.front(), Properties::kNumRunningFlushes) != 0;
      idle = works ? 0 : idle + 1;
    }
  }
}

void await_background_jobs(rocksdb::DB& db) {
  if (db.PauseBackgroundWork().ok()) (void)db.ContinueBackgroundWork();
}

}  // namespace warren::storage
