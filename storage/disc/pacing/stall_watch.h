#pragma once
// Tells whether RocksDB is close to delaying or stopping writes, which it does to all writers
// alike. Owner: the open database. Any thread may call it.

#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <mutex>

namespace warren::storage {

/// Whether RocksDB delays or stops writes at this moment.
bool stalls_writes(rocksdb::DB& db);

class StallWatch final : public rocksdb::EventListener {
 public:
  struct Families {
    rocksdb::ColumnFamilyHandle* log{nullptr};
    rocksdb::ColumnFamilyHandle* bodies{nullptr};  ///< may be null
  };

  /// Whether flushes or compactions of the log are so far behind that writes should slow down.
  bool is_behind() const { return is_behind_.load(std::memory_order_relaxed); }
  /// Only the writer calls it, after each write.
  void note_written(rocksdb::DB& db, Families families, std::uint64_t bytes);
  /// Call before the handles of the families are destroyed.
  void stop();

  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo&) override { measure(*db); }
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo&) override {
    measure(*db);
  }

 private:
  void measure(rocksdb::DB& db);

  std::mutex mutex_;                   // keeps an older result from replacing a newer one
  Families families_;                  // under mutex_
  std::uint64_t unmeasured_bytes_{0};  // the writer's own
  std::atomic<bool> is_behind_{false};
};

}  // namespace warren::storage
