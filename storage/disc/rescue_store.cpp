#include "storage/disc/rescue_store.h"

#include <rocksdb/db.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>

#include "storage/api/log_keys.h"
#include "storage/disc/bodies/body_family.h"
#include "storage/disc/bodies/shared_body.h"
#include "storage/disc/directory.h"
#include "storage/disc/growing/growing_tables.h"
#include "storage/disc/lost_ranges.h"
#include "storage/disc/safety_copies.h"
#include "storage/disc/wal_salvage.h"

namespace warren::storage {
namespace {

/// The keyspaces in their order, the store's own family, and the bodies.
constexpr std::array<const char*, kKeyspaceCount + 2> kRescuedFamilies{
    "hs", "log", "qs", "meta", "default", BodyFamily::kName};

std::size_t rescued_family_of(Keyspace space, std::string_view key) {
  if (space == Keyspace::log && decode_place_key(key)) return kKeyspaceCount;
  return space == Keyspace::log && is_arrival_key(key) ? kRescuedFamilies.size() - 1
                                                       : static_cast<std::size_t>(space);
}

rocksdb::DBOptions rescue_database_options() {
  rocksdb::DBOptions options;
  options.create_missing_column_families = true;
  options.paranoid_checks = false;  // a missing or damaged table fails only the reads that need it
  options.max_open_files = 256;
  options.skip_stats_update_on_db_open = true;
  options.skip_checking_sst_file_sizes_on_db_open = true;
  options.avoid_flush_during_shutdown = true;
  return options;
}

/// With these options, RocksDB neither writes nor replaces a table file.
std::vector<rocksdb::ColumnFamilyDescriptor> rescue_families() {
  rocksdb::ColumnFamilyOptions options;
  options.disable_auto_compactions = true;
  options.force_consistency_checks = false;
  options.write_buffer_size = std::size_t{32} << 30;
  options.arena_block_size = std::size_t{1} << 20;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.reserve(kRescuedFamilies.size());
  for (const char* name : kRescuedFamilies) families.emplace_back(name, options);
  return families;
}

Error unreadable_rows(const rocksdb::Status& status) {
  return make_error(Errc::corruption, "read: " + status.ToString());
}

class RescueStore final : public Store, public LogKeys {
 public:
  RescueStore(DirectoryLock lock, std::string path, std::string folder)
      : lock_(std::move(lock)), path_(std::move(path)), folder_(std::move(folder)) {}
  ~RescueStore() override { close(); }
  RescueStore(const RescueStore&) = delete;
  RescueStore& operator=(const RescueStore&) = delete;

  Result<void> open_tables(StoreDamage& damage);
  Result<void> replay_wal(StoreDamage& damage);
  /// Joins a log entry with its shared body.
  Result<std::string> whole_value(Keyspace space, std::string_view row) const;

  Result<void> write(const WriteBatch&, Durability) override {
    return make_error(Errc::unsupported, "a store that is being rescued cannot be changed");
  }
  Result<std::optional<std::string>> get(Keyspace space, std::string_view key) const override;
  Result<std::unique_ptr<Iterator>> scan(Keyspace space, std::string_view from,
                                         std::string_view to) const override {
    return open_iterator(space, from, to, true);
  }
  Result<std::unique_ptr<Iterator>> scan_keys(std::string_view from,
                                              std::string_view to) const override {
    return open_iterator(Keyspace::log, from, to, false);
  }
  void set_floor(GroupUid, Floor) override {}
  void retire(GroupUid) override {}
  void floors_loaded() override {}
  StoreStats stats() const override { return {}; }
  void close() override;

 private:
  rocksdb::ColumnFamilyHandle* family(Keyspace space, std::string_view key = {}) const {
    return families_.at(rescued_family_of(space, key));
  }
  Result<std::unique_ptr<Iterator>> open_iterator(Keyspace space, std::string_view from,
                                                  std::string_view to, bool reads_values) const;
  Result<void> link_files() const;
  rocksdb::Status open_database();
  /// Returns an empty string if the row is missing or damaged.
  std::string body_row(std::uint64_t number) const;

  const DirectoryLock lock_;
  const std::string path_;  // of the damaged store
  const std::string folder_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
};

class RescueIterator final : public Iterator {
 public:
  RescueIterator(const RescueStore& store, Keyspace space, std::string_view to, bool reads_values)
      : store_(store), space_(space), reads_values_(reads_values), to_(to), bound_(to_) {}

  void seek(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, std::string_view from) {
    rocksdb::ReadOptions read;
    if (!to_.empty()) read.iterate_upper_bound = &bound_;
    rows_.reset(db.NewIterator(read, family));
    rows_->Seek(from);
    load();
  }

  bool valid() const override { return rows_->Valid() && value_.has_value(); }
  void next() override {
    rows_->Next();
    load();
  }
  std::string_view key() const override { return rows_->key().ToStringView(); }
  std::string_view value() const override { return *value_; }
  Result<void> status() const override {
    if (!rows_->status().ok()) return unreadable_rows(rows_->status());
    return value_ ? Result<void>() : value_.error();
  }

 private:
  void load() {
    if (rows_->Valid() && reads_values_)
      value_ = store_.whole_value(space_, rows_->value().ToStringView());
  }

  const RescueStore& store_;
  const Keyspace space_;
  const bool reads_values_;
  const std::string to_;
  const rocksdb::Slice bound_;
  std::unique_ptr<rocksdb::Iterator> rows_;
  Result<std::string> value_{std::string()};
};

Result<void> RescueStore::link_files() const {
  std::error_code failed;
  const std::filesystem::path store = std::filesystem::absolute(path_, failed);
  for (std::filesystem::directory_iterator at(store, failed), end; !failed && at != end;) {
    const std::string name = at->path().filename().string();
    if (name.ends_with(".sst"))
      std::filesystem::create_symlink(at->path(), folder_ + "/" + name, failed);
    else if (name == "CURRENT" || (name.starts_with("MANIFEST-") && !at->path().has_extension()))
      std::filesystem::copy_file(at->path(), folder_ + "/" + name, failed);
    if (!failed) at.increment(failed);
  }
  if (!failed) return {};
  return make_error(
      Errc::io, "cannot link the files of " + path_ + " in " + folder_ + ": " + failed.message());
}

rocksdb::Status RescueStore::open_database() {
  rocksdb::DB* db = nullptr;
  auto status =
      rocksdb::DB::Open(rescue_database_options(), folder_, rescue_families(), &families_, &db);
  db_.reset(db);
  return status;
}

Result<void> RescueStore::open_tables(StoreDamage& damage) {
  if (auto linked = link_files(); !linked) return linked;
  const rocksdb::Status listed = open_database();
  if (listed.ok()) return {};
  damage.notes.emplace_back(
      "the list of table files (MANIFEST) cannot be used, so all table files were read instead");
  damage.unidentified = true;
  const auto families = rescue_families();
  auto status =
      rocksdb::RepairDB(folder_, rescue_database_options(), families, families.front().options);
  if (status.ok()) status = open_database();
  if (status.ok()) return {};
  return make_error(Errc::corruption,
                    "cannot read the table files in " + path_ + ": " + status.ToString());
}

Result<void> RescueStore::replay_wal(StoreDamage& damage) {
  // A log file stays until all its rows are in tables, so the tables may have newer versions.
  std::array<std::uint64_t, kRescuedFamilies.size()> flushed{};
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_->GetLiveFilesMetaData(&tables);
  for (const auto& table : tables)
    for (std::size_t space = 0; space < flushed.size(); ++space)
      if (table.column_family_name == kRescuedFamilies.at(space))
        flushed.at(space) = std::max<std::uint64_t>(flushed.at(space), table.largest_seqno);
  rocksdb::WriteOptions in_memory;
  in_memory.disableWAL = true;
  rocksdb::Status status;
  const auto apply = [&](const LoggedRow& row) {
    if (!status.ok() || row.sequence <= flushed.at(rescued_family_of(row.space, row.key))) return;
    status = row.erase ? db_->Delete(in_memory, family(row.space), row.key)
                       : db_->Put(in_memory, family(row.space, row.key), row.key, row.value);
  };
  if (auto read = salvage_wal(path_, apply, damage); !read || status.ok()) return read;
  return make_error(Errc::io, "cannot replay the write-ahead log: " + status.ToString());
}

std::string RescueStore::body_row(std::uint64_t number) const {
  std::string stored;
  const auto finds = [&](const std::string& key) {
    return db_->Get(rocksdb::ReadOptions(), family(Keyspace::log, key), key, &stored).ok();
  };
  if (finds(log_key(kBodyGroup, number))) return stored;
  const std::string key = place_key(number);
  const auto place = finds(key) ? decode_place(key, stored) : std::nullopt;
  if (!place) return {};
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  const std::string table = growing_table_path(path_, place->table);
  SplitBytes row;
  if (rocksdb::FileSystem::Default()->NewRandomAccessFile(table, {}, &file, nullptr).ok())
    (void)read_grown_body(*file, *place, row);
  return std::string(row.rest);
}

Result<std::string> RescueStore::whole_value(Keyspace space, std::string_view row) const {
  const auto reference = space == Keyspace::log ? decode_reference(row) : std::nullopt;
  if (!reference) return std::string(row);
  std::string whole(reference->head);
  for (std::uint32_t piece = 0; reference->body != 0 && piece < reference->pieces; ++piece) {
    const std::string stored = body_row(reference->body + piece);
    const auto body = decode_body(log_key(kBodyGroup, reference->body + piece), stored);
    if (!body) return make_error(Errc::corruption, "read: a shared body is missing or damaged");
    whole.append(body->bytes);
  }
  return whole;
}

Result<std::optional<std::string>> RescueStore::get(Keyspace space, std::string_view key) const {
  if (!db_) return make_error(Errc::io, "the store is closed");
  std::string row;
  const auto status = db_->Get(rocksdb::ReadOptions(), family(space), key, &row);
  if (status.IsNotFound()) return std::optional<std::string>();
  if (!status.ok()) return unreadable_rows(status);
  auto whole = whole_value(space, row);
  if (!whole) return whole.error();
  return std::optional<std::string>(std::move(*whole));
}

Result<std::unique_ptr<Iterator>> RescueStore::open_iterator(Keyspace space, std::string_view from,
                                                             std::string_view to,
                                                             bool reads_values) const {
  if (!db_) return make_error(Errc::io, "the store is closed");
  auto rows = std::make_unique<RescueIterator>(*this, space, to, reads_values);
  const std::string after_bodies = log_key(kBodyGroup + 1, 0);
  rows->seek(*db_, family(space),
             space == Keyspace::log && from < after_bodies ? std::string_view(after_bodies) : from);
  return std::unique_ptr<Iterator>(std::move(rows));
}

void RescueStore::close() {
  if (db_)
    for (auto* handle : std::exchange(families_, {})) db_->DestroyColumnFamilyHandle(handle);
  db_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

/// Earlier damage has left empty blocks in table files, which no read would notice.
void add_earlier_losses(const std::string& path, StoreDamage& damage) {
  LostRanges lost(path);
  if (const auto loaded = lost.load(); !loaded) {
    damage.notes.push_back(loaded.error().text);
    damage.unidentified = true;
  }
  for (const LostRows& rows : lost.all()) damage.keys.emplace_back(rows.space, rows.from);
}

}  // namespace

Result<RescuedStore> open_for_rescue(const std::string& path, const std::string& scratch) {
  auto lock = DirectoryLock::take(path);
  if (!lock) return lock.error();
  if (const auto state = inspect_directory(path); !state && state.error().code != Errc::corruption)
    return state.error();
  NullLogger log;
  DiscOptions options;
  options.path = path;
  SafetyCopies(options, log).restore_all();
  std::string folder = scratch + "/warren-rescue-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr)
    return make_error(Errc::io, "cannot make a folder in " + scratch + ": " + std::strerror(errno));
  auto store = std::make_unique<RescueStore>(std::move(*lock), path, folder);
  StoreDamage damage;
  if (auto opened = store->open_tables(damage); !opened) return opened.error();
  if (auto replayed = store->replay_wal(damage); !replayed) return replayed.error();
  add_earlier_losses(path, damage);
  return RescuedStore{std::move(store), std::move(damage)};
}

}  // namespace warren::storage
