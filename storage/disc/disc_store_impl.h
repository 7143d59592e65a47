#pragma once
// The store itself, behind open_disc_store; also what tests need to open it on a file system that
// fails on purpose. Owner: the Store handed out.

#include "storage/api/named_bodies.h"
#include "storage/disc/bodies/body_family.h"
#include "storage/disc/chain_check.h"
#include "storage/disc/directory.h"
#include "storage/disc/disc_store.h"
#include "storage/disc/floor_table.h"
#include "storage/disc/pacing/flush_delay.h"
#include "storage/disc/log_files.h"
#include "storage/disc/log_secret.h"
#include "storage/disc/lost_ranges.h"
#include "storage/disc/reclaimer.h"
#include "storage/disc/safety_copies.h"
#include "storage/disc/pacing/stall_watch.h"
#include "storage/disc/table_scrub.h"
#include "storage/disc/watch.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/write_batch.h>

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace warren::storage {

/// As `open_disc_store`, with RocksDB's files on `env` (null: the machine's).
Result<std::unique_ptr<Store>> open_disc_store_on(rocksdb::Env* env, DiscOptions options,
                                                  Logger& log);

/// What stays alive while an iterator does, even after `close`.
/// Invariant: members are destroyed from the bottom: handles before the database, the database
/// before what its threads report to and before the lock.
struct OpenDatabase {
  OpenDatabase(DirectoryLock held, const DiscOptions& options, Logger& log)
      : lock(std::move(held)), health(options.path, options.on_broken, log), room(options.room),
        vital_group(options.vital_group),
        lost(std::make_shared<LostRanges>(options.path)), copies(std::make_shared<SafetyCopies>(options, log)) {}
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
  std::shared_ptr<FlushDelay> flush_delay;
  const std::shared_ptr<StallWatch> stall_watch = std::make_shared<StallWatch>();
  std::unique_ptr<rocksdb::Env> env;
  std::unique_ptr<rocksdb::DB> db;
  std::unique_ptr<Reclaimer> reclaimer;
  std::vector<rocksdb::ColumnFamilyHandle*> families;  // by keyspace, then the store's own
  BodyFamily bodies;

  rocksdb::ColumnFamilyHandle* own() const { return families.back(); }
  rocksdb::ColumnFamilyHandle* log() const { return families[static_cast<std::size_t>(Keyspace::log)]; }
  /// The family that takes new bodies.
  rocksdb::ColumnFamilyHandle* body_family() const { return bodies.handle() != nullptr ? bodies.handle() : log(); }
  /// RocksDB numbers all rows that it ever stored, so no body gets the number of another.
  std::uint64_t next_body() const {
    return db->GetLatestSequenceNumber() + 1 + (bodies.handle() != nullptr ? kFirstArrival : 0);
  }
  /// Does nothing on a full disc, where RocksDB would wait for room on behalf of all its threads.
  Result<void> create_body_family();
  /// As read_row(), but a row of a table file is not copied. Returns false if the key is absent.
  Result<bool> pin_row(Keyspace space, std::string_view key, rocksdb::PinnableSlice& row);
  /// A row as it is stored. Errors: as Store::get.
  Result<std::optional<std::string>> read_row(Keyspace space, std::string_view key);
  /// The value of the entry with this key; nothing when it is dead and its body has gone. Errors: the same.
  Result<std::optional<std::string>> resolve(std::string_view key, const BodyReference& reference);
};

/// Thread safety and errors: as Store. A failed read breaks it, too, unless the damage can be
/// confined to rows of groups (TableScrub).
class DiscStore final : public Store, public BodySource {
 public:
  DiscStore(std::shared_ptr<OpenDatabase> open, std::string path, Logger& log,
            std::uint64_t last_number, std::uint32_t last_check, const LogSecret& secret);
  ~DiscStore() override;

  Result<void> write(const WriteBatch& batch, Durability durability) override;
  Result<std::optional<std::string>> get(Keyspace space, std::string_view key) const override;
  Result<std::unique_ptr<Iterator>> scan(Keyspace space, std::string_view from,
                                         std::string_view to) const override;
  void set_floor(GroupUid uid, Floor floor) override;
  void retire(GroupUid uid) override;
  void floors_loaded() override;
  void on_floors_wanted(std::function<void()> ask) override;
  void floors_current() override;
  bool is_behind() const override { return stall_watch_->is_behind(); }
  StoreStats stats() const override;
  std::uint64_t synced_batches() const override { return synced_through_.load(std::memory_order_relaxed); }
  void close() override;

  Result<std::optional<StoredParts>> get_parts(std::string_view key) const override;
  std::optional<std::string> shared_body(const StoredParts& parts) const override;
  std::optional<std::string> find_body(const BodyName& name) const override;

  void share_bodies() { share_bodies_ = true; }
  void order_bodies_by_arrival() { orders_bodies_ = true; }
  Scrub& scrub() { return *scrub_; }
  /// Reads the retired groups back; forgets those of which no row is left. Called once, on open.
  Result<void> load_retired();
  /// For tests: writes what is in memory to tables, through the filter.
  Result<void> flush_log();
  Result<void> flush_all();
  Result<void> compact_log();
  /// One round of the reclaimer; how many files it rewrote.
  std::size_t reclaim();
  /// One look of the reclaimer at the write buffers; whether it wrote them to a file.
  bool flush_if_idle();
  /// How many log files were made out of old ones.
  std::uint64_t reused_logs() const;
  /// Retired groups that are still remembered.
  std::size_t retired_count() const;

 private:
  Result<std::shared_ptr<OpenDatabase>> usable() const;
  void begin_batch(std::size_t bytes);
  Result<void> commit_batch(OpenDatabase& open, Durability durability);
  Result<void> write_piece(OpenDatabase& open, std::string_view key, std::string_view prefix, std::string_view bytes);
  void add_retired();

  mutable std::mutex open_mutex_;
  std::shared_ptr<OpenDatabase> open_;  // null once closed
  const std::shared_ptr<LostRanges> lost_;  // the scrub refers to them
  const std::shared_ptr<SafetyCopies> copies_;  // and to these
  const std::shared_ptr<TableScrub> scrub_;
  const std::shared_ptr<const StallWatch> stall_watch_;
  const std::string path_;
  Logger& log_;

  // The writer's own.
  rocksdb::WriteBatch batch_;
  std::size_t batch_capacity_{0};
  std::uint64_t number_;
  std::atomic<std::uint64_t> synced_through_;  // read by others
  std::uint32_t check_;
  const std::string secret_;  // encoded

  std::mutex retired_mutex_;
  std::vector<GroupUid> retired_;    // to be written with the next batch
  std::vector<GroupUid> forgotten_;  // their rows are gone: to be erased with the next batch

  std::atomic<bool> share_bodies_{false};
  std::atomic<bool> orders_bodies_{false};
  std::atomic<std::uint64_t> bytes_written_{0};
  std::atomic<std::uint64_t> syncs_{0};
};

}  // namespace warren::storage
