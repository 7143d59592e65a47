#pragma once
// The open RocksDB database with the parts that work on it, and the reading of single rows.
// Owner: the DiscStore and its iterators.

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <memory>
#include <string>
#include <vector>

#include "storage/disc/bodies/body_family.h"
#include "storage/disc/chain_check.h"
#include "storage/disc/directory.h"
#include "storage/disc/disc_store.h"
#include "storage/disc/floor_table.h"
#include "storage/disc/growing/growing_tables.h"
#include "storage/disc/growing/table_writer.h"
#include "storage/disc/log_files.h"
#include "storage/disc/lost_ranges.h"
#include "storage/disc/pacing/buffer_limit.h"
#include "storage/disc/pacing/stall_watch.h"
#include "storage/disc/reclaimer.h"
#include "storage/disc/safety_copies.h"
#include "storage/disc/table_handover.h"
#include "storage/disc/table_scrub.h"
#include "storage/disc/watch.h"

namespace warren::storage {

/// The error for a row that is known to be lost.
Error lost_row(const std::string& doing);

/// The database stays open while an iterator lives, even after `close`.
/// Invariant: members are destroyed from the bottom: handles before the database, the database
/// before what its threads report to and before the lock.
struct OpenDatabase {
  OpenDatabase(DirectoryLock held, const DiscOptions& options, Logger& log)
      : lock(std::move(held)),
        health(options.path, options.on_broken, log),
        room(options.room),
        vital_group(options.vital_group),
        lost(std::make_shared<LostRanges>(options.path)),
        copies(std::make_shared<SafetyCopies>(options, log)) {}
  ~OpenDatabase();
  OpenDatabase(const OpenDatabase&) = delete;
  OpenDatabase& operator=(const OpenDatabase&) = delete;

  DirectoryLock lock;
  Health health;
  const std::shared_ptr<Room> room;  // may be null
  const std::optional<GroupUid> vital_group;
  const std::shared_ptr<LostRanges> lost;
  const std::shared_ptr<SafetyCopies> copies;
  std::shared_ptr<TableScrub> scrub;
  std::shared_ptr<FloorTable> floors = std::make_shared<FloorTable>();
  const std::shared_ptr<BodyUsers> body_users = std::make_shared<BodyUsers>();
  std::shared_ptr<Watch> watch;
  ChainCheck chain;  // RocksDB keeps a pointer to it
  std::shared_ptr<LogFiles> log_files;
  std::shared_ptr<GrowingTables> growing;
  std::unique_ptr<TableWriter> table_writer;
  const std::shared_ptr<StallWatch> stall_watch = std::make_shared<StallWatch>();
  const std::shared_ptr<BufferLimit> buffer_limit = std::make_shared<BufferLimit>();
  std::shared_ptr<rocksdb::Cache> cache;
  std::unique_ptr<rocksdb::Env> env;
  std::unique_ptr<rocksdb::DB> db;
  std::unique_ptr<Reclaimer> reclaimer;
  std::unique_ptr<TableHandover> handover;
  std::vector<rocksdb::ColumnFamilyHandle*> families;  // by keyspace, then the store's own
  BodyFamily bodies;

  rocksdb::ColumnFamilyHandle* own() const { return families.back(); }
  rocksdb::ColumnFamilyHandle* log() const {
    return families[static_cast<std::size_t>(Keyspace::log)];
  }
  /// The family that takes new bodies.
  rocksdb::ColumnFamilyHandle* body_family() const {
    return bodies.handle() != nullptr ? bodies.handle() : log();
  }
  /// RocksDB numbers all rows that it ever stored, so no body gets the number of another.
  std::uint64_t next_body() const {
    return db->GetLatestSequenceNumber() + 1 + (bodies.handle() != nullptr ? kFirstArrival : 0);
  }
  /// Does nothing on a full disc, where RocksDB would wait for room on behalf of all its threads.
  Result<void> create_body_family();
  /// Breaks the store, and returns the reason.
  Error fail(const std::string& doing, const rocksdb::Status& status);
  /// The writer waits here for space, and not within RocksDB, where those who can make room would
  /// wait for it. A failure breaks the store.
  Result<void> await_room(std::uint64_t bytes);
  /// Moves the growing tables and the write buffers of `flushed` and of the bodies into RocksDB's
  /// tables.
  rocksdb::Status flush_to_tables(const std::vector<rocksdb::ColumnFamilyHandle*>& flushed);
  /// The row of a body in a growing table. It has no block if the body is elsewhere. Errors: as
  /// Store::get.
  Result<SplitBytes> read_growing(std::string_view key);
  /// The writer calls it before a write, to keep the write buffers within their limit.
  void make_room_in_buffers();
  /// As read_row(), but a row of a table file is not copied. Returns false if the key is absent.
  Result<bool> pin_row(Keyspace space, std::string_view key, rocksdb::PinnableSlice& row);
  /// The bytes of one piece of the body that the entry `key` uses, or nothing if that has gone.
  Result<std::optional<std::string_view>> pin_body(std::string_view key, std::uint64_t number,
                                                   rocksdb::PinnableSlice& row);
  /// A row as it is stored. Errors: as Store::get.
  Result<std::optional<std::string>> read_row(Keyspace space, std::string_view key);
  /// The value of the entry with this key; nothing when it is dead and its body has gone. Errors:
  /// the same.
  Result<std::optional<std::string>> resolve(std::string_view key, const BodyReference& reference);
};

}  // namespace warren::storage
