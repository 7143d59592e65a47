#pragma once
// Lists the tables of bodies that RocksDB has not taken yet, and reads their bodies. Owner: the
// open database. Any thread may call.

#include <rocksdb/db.h>
#include <rocksdb/file_system.h>

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/split_bytes.h"
#include "storage/disc/growing/grown_body.h"

namespace warren::storage {

/// Reads the row of a body into `row`. Returns a corruption if its block is damaged or cut off.
rocksdb::Status read_grown_body(const rocksdb::FSRandomAccessFile& file, const GrownBody& body,
                                SplitBytes& row);

/// Invariant: an empty file `bodies-<n>.mark` says that the bodies below n are RocksDB's or dead.
/// Every other body that has a place row is in a listed table.
class GrowingTables {
 public:
  struct Table {
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    std::vector<GrownBody> bodies;  ///< ascending and never empty; final once it is finished
    bool is_finished{false};

    std::uint64_t first() const { return bodies.front().table; }
    std::uint64_t last() const { return bodies.back().number; }
    std::uint64_t bytes() const { return bodies.back().end(); }
  };

  GrowingTables(std::shared_ptr<rocksdb::FileSystem> files, std::string directory)
      : files_(std::move(files)), directory_(std::move(directory)) {}

  /// Lists the tables that the place rows in `own` name, and deletes all other files of this kind.
  /// `bodies` may be null. Errors: corruption if a table is missing, io.
  Result<void> load(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& own,
                    rocksdb::ColumnFamilyHandle* bodies);

  /// Returns the file of a table that begins with next_number(). Its name is durable.
  rocksdb::Status create_file(std::unique_ptr<rocksdb::FSWritableFile>& file);
  /// Lists bodies that are durable in the newest file. Requires: `bodies` is not empty.
  rocksdb::Status add(std::span<const GrownBody> bodies);
  /// The newest table gets no more bodies.
  void finish();
  std::uint64_t next_number() const { return next_number_; }

  /// Returns NotFound if no listed table has the body, and otherwise as read_grown_body().
  rocksdb::Status read(std::uint64_t number, SplitBytes& row) const;
  /// The oldest table comes first.
  std::vector<std::shared_ptr<const Table>> finished() const;
  /// Whether RocksDB has taken the table, perhaps in an earlier run. This function and the next two
  /// are for one thread at a time.
  bool was_ingested(const Table& table) const { return table.first() < ingested_below_; }
  void note_ingested(const Table& table) { ingested_below_ = table.last() + 1; }
  /// Forgets the oldest table for good. Its file becomes a spare or is deleted.
  rocksdb::Status remove_oldest(bool is_reused);
  void drop_spares();
  bool has_files() const;
  /// The place rows of the bodies below this number are of no further use.
  std::uint64_t first_listed() const { return first_listed_; }

  rocksdb::FileSystem& files() const { return *files_; }
  std::string path_of(const Table& table) const {
    return growing_table_path(directory_, table.first());
  }

 private:
  rocksdb::Status delete_unlisted(const std::vector<std::string>& names);
  rocksdb::Status create_mark();
  std::string mark_path(std::uint64_t number) const;
  rocksdb::Status sync_names();

  const std::shared_ptr<rocksdb::FileSystem> files_;
  const std::string directory_;
  std::uint64_t ingested_below_{0};
  bool has_mark_{false};  // the writer's own
  std::atomic<std::uint64_t> first_listed_{kFirstGrown}, next_number_{kFirstGrown};
  mutable std::mutex mutex_;                   // never held during a system call
  std::deque<std::shared_ptr<Table>> tables_;  // under mutex_
  std::vector<std::string> spares_;            // under mutex_
};

}  // namespace warren::storage
