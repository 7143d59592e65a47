#pragma once
// Bounds the memory of all write buffers together. RocksDB itself bounds only the number of buffers
// of each family, and its own limit for all of them can stall writes for ever when a family waits
// for a second full buffer. Owner: the open database.

#include <rocksdb/db.h>
#include <rocksdb/write_buffer_manager.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace warren::storage {

/// Thread safety: only the writer calls note_written() and make_room(); any thread may call the
/// rest.
class BufferLimit {
 public:
  BufferLimit();

  /// For the options of the database. It only counts.
  const std::shared_ptr<rocksdb::WriteBufferManager>& counter() const { return counter_; }
  /// As StoreMemoryLimits.
  void set(std::uint64_t most, std::uint64_t flush_above);
  std::uint64_t used() const;
  /// Whether writes should slow down, because they will soon have to wait.
  bool is_nearly_full() const { return used() > most_ / 4 * 3; }
  bool needs_room() const { return used() > flush_above_; }

  void note_written(std::uint64_t bytes, std::uint64_t rows);
  /// Starts a flush unless one is under way, and waits a moment while the buffers are above their
  /// limit. `hurry` is called meanwhile, and returns false to end the wait.
  void make_room(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                 const std::function<bool()>& hurry);

 private:
  const std::shared_ptr<rocksdb::WriteBufferManager> counter_;
  std::atomic<std::uint64_t> most_{UINT64_MAX}, flush_above_{UINT64_MAX};
  /// Bytes since the buffers were last empty. RocksDB counts whole blocks, of which the system has
  /// provided only the used pages. The size of a replayed log is unknown.
  std::atomic<std::uint64_t> written_{UINT64_MAX / 2};
  std::uint64_t since_flush_{UINT64_MAX / 2};  // the writer's own
};

}  // namespace warren::storage
