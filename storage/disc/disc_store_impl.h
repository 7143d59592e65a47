#pragma once
// The store itself, behind open_disc_store; also what tests need to open it on a file system that
// fails on purpose. Owner: the Store handed out.

#include "storage/api/log_keys.h"
#include "storage/api/named_bodies.h"
#include "storage/disc/batch_encoder.h"
#include "storage/disc/growing/table_choice.h"
#include "storage/disc/log_secret.h"
#include "storage/disc/open_database.h"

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

/// Where a store puts new bodies.
enum class BodyLayout {
  log_tables,      ///< For tests of the readers: in the log's family, as before 0.8.0, unless the store has their own.
  body_tables,     ///< In the family of bodies.
  growing_tables,  ///< Likewise, but long ones may stay in growing tables.
};

/// Thread safety and errors: as Store. A failed read breaks it, too, unless the damage can be
/// confined to rows of groups (TableScrub).
class DiscStore final : public Store, public BodySource, public LogKeys {
 public:
  DiscStore(std::shared_ptr<OpenDatabase> open, const DiscOptions& options, Logger& log,
            std::uint64_t last_number, std::uint32_t last_check, const LogSecret& secret);
  ~DiscStore() override;

  Result<void> write(const WriteBatch& batch, Durability durability) override;
  bool prefers_one_write(std::size_t long_tail_bytes) const override;
  Result<std::optional<std::string>> get(Keyspace space, std::string_view key) const override;
  Result<std::unique_ptr<Iterator>> scan(Keyspace space, std::string_view from,
                                         std::string_view to) const override;
  Result<std::unique_ptr<Iterator>> scan_keys(std::string_view from, std::string_view to) const override;
  std::unique_ptr<LogCursor> log_cursor(std::size_t rows) const override;
  bool is_lost(Keyspace space, std::string_view key) const override { return lost_->contains(space, key); }
  void set_floor(GroupUid uid, Floor floor) override;
  void retire(GroupUid uid) override;
  void floors_loaded() override;
  void on_floors_wanted(std::function<void()> ask) override;
  void floors_current() override;
  bool is_behind() const override { return stall_watch_->is_behind() || buffer_limit_->is_nearly_full(); }
  StoreStats stats() const override;
  std::uint64_t synced_batches() const override { return synced_through_.load(std::memory_order_relaxed); }
  void close() override;

  Result<std::optional<StoredParts>> get_parts(std::string_view key) const override;
  std::optional<std::string> shared_body(const StoredParts& parts) const override;
  std::optional<std::string> find_body(const BodyName& name) const override;

  void set_layout(BodyLayout layout) { layout_ = layout; }
  Scrub& scrub() { return *scrub_; }
  void limit_memory(const StoreMemoryLimits& limits);
  std::uint64_t memory_bytes() const;
  /// Reads the retired groups back; forgets those of which no row is left. Called once, on open.
  Result<void> load_retired();
  /// For tests: writes what is in memory to tables, through the filter.
  Result<void> flush_log();
  Result<void> flush_all();
  Result<void> compact_log();
  /// One round of the handover and of the reclaimer; how many files it rewrote.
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
  bool uses_growing_table(OpenDatabase& open, const BatchEncoder& encoder);
  void add_retired();

  mutable std::mutex open_mutex_;
  std::shared_ptr<OpenDatabase> open_;  // null once closed
  const std::shared_ptr<LostRanges> lost_;  // the scrub refers to them
  const std::shared_ptr<SafetyCopies> copies_;  // and to these
  const std::shared_ptr<TableScrub> scrub_;
  const std::shared_ptr<const StallWatch> stall_watch_;
  const std::shared_ptr<BufferLimit> buffer_limit_;
  const std::string path_;
  Logger& log_;

  // The writer's own. A starting node converts old logs beside the committer, so writers take turns.
  mutable std::mutex writer_mutex_;
  rocksdb::WriteBatch batch_;
  std::size_t batch_capacity_{0};
  std::uint64_t number_;
  std::atomic<std::uint64_t> synced_through_;  // read by others
  std::uint32_t check_;
  const std::string secret_;  // encoded
  TableChoice table_choice_;

  std::mutex retired_mutex_;
  std::vector<GroupUid> retired_;    // to be written with the next batch
  std::vector<GroupUid> forgotten_;  // their rows are gone: to be erased with the next batch

  std::atomic<BodyLayout> layout_{BodyLayout::body_tables};
  std::atomic<std::uint64_t> bytes_written_{0};
  std::atomic<std::uint64_t> syncs_{0};
};

}  // namespace warren::storage
