#pragma once
// Write-ahead files are used again: writing over blocks that a file already has costs a sync a
// third less CPU and half the time, because its size and extents do not change.
// Owner: open_disc_store; RocksDB's threads call it.

#include "storage/disc/batch_count.h"
#include "storage/disc/wal_preallocator.h"
#include "storage/disc/room.h"

#include <rocksdb/file_system.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace warren::storage {

struct LogSpace {
  std::size_t files{0};
  std::uint64_t bytes{0};  ///< as allocated
};

/// Keeps deleted log files as spares and makes new log files out of them. Only the constructor lists
/// the directory, which also holds all table files.
/// Invariant: before a spare becomes a log file, a synced empty file `<log>.base-<n>` beside it
/// says that what it holds of batches up to number n is left over from before (see scan_wal).
class LogFiles final : public rocksdb::FileSystemWrapper {
 public:
  /// A log is really deleted if the spares would exceed `spare_bytes_max`, or while `room` (may be null) is tight.
  /// Requires: the directory has no spares and no marks of reused logs.
  LogFiles(std::shared_ptr<rocksdb::FileSystem> base, std::string directory, std::uint64_t spare_bytes_max,
           std::shared_ptr<Room> room);

  const char* Name() const override { return "warren.log_files"; }
  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& name, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

  /// Number of the last batch that was written; every batch in a spare is at most that.
  void set_last_number(std::uint64_t number) {
    last_number_.store(number, std::memory_order_relaxed);
    announce(number);
  }
  /// The batch with this number is about to be written. Its log file may be deleted before the write returns.
  void announce(std::uint64_t number) { highest_number_.store(number, std::memory_order_relaxed); }
  std::uint64_t last_number() const { return last_number_.load(std::memory_order_relaxed); }
  /// What went into batches, also into those that the log held when the store was opened.
  void add_bytes(std::uint64_t bytes) { bytes_.fetch_add(bytes, std::memory_order_relaxed); }
  std::uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  std::uint64_t reused() const { return reused_.load(std::memory_order_relaxed); }
  /// Makes room ahead in the log file that is written, unless the disc is short of it. One thread calls it every second.
  void prepare_ahead();
  /// Gives the space of the spares back, but for `keep` of them.
  void drop_spares(std::size_t keep);
  /// Of the log files that are in use.
  LogSpace space() const;

 private:
  struct Log {
    std::string path;
    std::string mark{};                       ///< the path of its base mark; empty unless it was a spare
    std::weak_ptr<WalPreallocator> writer{};  ///< expires when RocksDB has closed the file
  };
  struct Spare {
    std::string path;
    std::uint64_t bytes{0};
    std::weak_ptr<WalPreallocator> writer;  ///< as that of the log that it was
  };

  std::shared_ptr<WalPreallocator> newest() const;
  std::optional<Spare> take_spare();
  /// Returns false if the log cannot become a spare, and is still there.
  bool keep_as_spare(const Log& log);

  const std::string directory_;
  const std::uint64_t spare_bytes_max_;
  const std::shared_ptr<Room> room_;
  std::atomic<std::uint64_t> last_number_{0};
  std::atomic<std::uint64_t> highest_number_{0};
  std::atomic<std::uint64_t> bytes_{0};
  std::atomic<std::uint64_t> reused_{0};
  std::optional<std::uint64_t> prepared_at_bytes_;  // bytes() at the last prepare_ahead()
  std::uint64_t newest_number_{0};                  // of the log that NewWritableFile() began last
  BatchCountKeeper count_;
  mutable std::mutex mutex_;           // never held during a system call
  std::map<std::uint64_t, Log> logs_;  // under mutex_: by number
  std::vector<Spare> spares_;          // under mutex_: the newest is last
  std::uint64_t spare_bytes_{0};       // under mutex_
  std::uint64_t next_spare_{0};  // under mutex_: names are never used twice in one run
  std::shared_ptr<WalPreallocator> ahead_;  // under mutex_: of the newest log file
};

/// The path of the mark.
std::string base_mark(const std::string& log, std::uint64_t base);
/// Makes the empty file `path` in `directory`; synced when it returns true.
bool write_mark(const std::string& directory, const std::string& path);
/// Reads the mark of `log` from the names in its directory; 0 when it has none.
std::uint64_t read_base(const std::string& log);
/// Removes every mark; synced when it returns. Requires: no log file holds leftovers any more.
bool clear_bases(const std::string& directory);
/// Removes the spares of an earlier run: which batches they hold is not known any more.
bool clear_spares(const std::string& directory);

}  // namespace warren::storage
