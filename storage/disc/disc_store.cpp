#include "base/bytes.h"
#include "storage/disc/batch_encoder.h"
#include "storage/disc/batch_stamp.h"
#include "storage/disc/body_adoption.h"
#include "storage/disc/disc_cursor.h"
#include "storage/disc/disc_store_impl.h"
#include "storage/disc/long_body_write.h"
#include "storage/disc/pacing/flush.h"

#include <rocksdb/convenience.h>
#if __has_include(<rocksdb/advanced_cache.h>)  // RocksDB 8 has moved the class Cache there.
#include <rocksdb/advanced_cache.h>
#endif

#include <utility>

namespace warren::storage {
namespace {

constexpr std::string_view kRetiredRow = "retired.";
constexpr std::string_view kClosedRow = "closed";
constexpr std::size_t kBatchOverhead = 256;
constexpr std::size_t kOpOverhead = 96;  // with the key, the user and the reference of a body

rocksdb::Slice slice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
std::string_view view(const rocksdb::Slice& bytes) { return {bytes.data(), bytes.size()}; }

std::string retired_key(GroupUid uid) {
  std::string key(kRetiredRow);
  key.resize(key.size() + 8);
  store_be(key.data() + kRetiredRow.size(), uid);
  return key;
}

/// The largest batch whose memory is kept for the next write: 16 MiB on a node with much memory.
std::size_t kept_batch_bytes(const OpenDatabase& open) { return 4 * open.db->GetOptions(open.own()).write_buffer_size; }

/// Damage to the write-ahead log costs the whole store, and damage to a table file does not.
rocksdb::Status empty_write_ahead_log(OpenDatabase& open) {
  if (!open.copies->active() || !open.floors->is_loaded()) return rocksdb::Status::OK();
  open.floors->on_wanted(nullptr);  // nobody answers any more
  open.health.closing();           // a flush that fails has lost nothing
  return open.flush_to_tables(open.families);
}

/// Also waits for the listeners of the flush, and for the deletion of the logs that it has emptied.
Result<void> flush_completely(OpenDatabase& open, const std::vector<rocksdb::ColumnFamilyHandle*>& families) {
  const auto status = open.flush_to_tables(families);
  if (!status.ok()) return make_error(Errc::io, status.ToString());
  await_background_jobs(*open.db);
  return {};
}

/// Holds the database open as long as it lives. Ends with an error where rows are lost, and passes
/// damaged blocks that hold none of its rows.
class DiscIterator final : public Iterator {
 public:
  DiscIterator(std::shared_ptr<OpenDatabase> open, Keyspace space, std::string_view from,
               std::string_view to, bool reads_bodies)
      : open_(std::move(open)), space_(space), reads_bodies_(reads_bodies), passed_(from), to_(to), bound_(slice(to_)) {
    seek();
    settle();
    while (!takes_row()) step();
  }

  bool valid() const override { return !at_loss_ && !failure_ && at_->Valid(); }
  void next() override {
    do step();
    while (!takes_row());
  }
  std::string_view key() const override { return view(at_->key()); }
  std::string_view value() const override { return resolved_ ? std::string_view(*resolved_) : view(at_->value()); }
  Result<void> status() const override {
    if (at_loss_) return lost_row("scan");
    if (failure_) return *failure_;
    const auto status = at_->status();
    if (status.ok()) return {};
    open_->health.report("scan", status);
    return open_->health.why();
  }

 private:
  void step() {
    passed_ = key_behind(space_, key());
    at_->Next();
    settle();
  }

  /// Fetches the row's shared body. Bodies themselves are passed, and so are dead rows whose body has gone.
  bool takes_row() {
    resolved_.reset();
    if (space_ != Keyspace::log || !valid()) return true;
    if (decode_body(key(), view(at_->value()))) return false;
    const auto reference = decode_reference(view(at_->value()));
    if (!reference || !reads_bodies_) return true;
    auto whole = open_->resolve(key(), *reference);
    if (whole) {
      resolved_ = std::move(*whole);
    } else {
      failure_ = whole.error();
    }
    return failure_ || resolved_;
  }

  void seek() {
    rocksdb::ReadOptions read;
    read.total_order_seek = true;
    // A walk reads every row once. At the start, however, many small groups share each block.
    read.fill_cache = !open_->floors->is_loaded();
    if (!to_.empty()) read.iterate_upper_bound = &bound_;
    at_.reset(open_->db->NewIterator(read, open_->families[static_cast<std::size_t>(space_)]));
    at_->Seek(slice(passed_));
  }

  /// The lost ranges are looked at last: a block is emptied only after they have its rows.
  void settle() {
    constexpr int kDamagedFilesMax = 64;  // that one step can meet
    for (int files = 0; files < kDamagedFilesMax && !at_->status().ok(); ++files) {
      const auto failure = at_->status();
      if (!open_->copies->restore_table_of(failure) && !open_->scrub->confine_now(failure)) return;
      seek();
    }
    if (open_->lost->empty() || !at_->status().ok()) return;
    const std::string reached = at_->Valid() ? key_behind(space_, key()) : to_;
    at_loss_ = open_->lost->overlaps(space_, passed_, reached);
  }

  std::shared_ptr<OpenDatabase> open_;
  const Keyspace space_;
  const bool reads_bodies_;
  std::string passed_;  // all keys before it have been given
  std::string to_;
  rocksdb::Slice bound_;
  std::unique_ptr<rocksdb::Iterator> at_;
  bool at_loss_{false};
  std::optional<std::string> resolved_;  // the value of a row that refers to a body
  std::optional<Error> failure_;         // of reading that body
};

}  // namespace

DiscStore::DiscStore(std::shared_ptr<OpenDatabase> open, const DiscOptions& options, Logger& log,
                     std::uint64_t last_number, std::uint32_t last_check, const LogSecret& secret)
    : open_(std::move(open)), lost_(open_->lost), copies_(open_->copies), scrub_(open_->scrub),
      stall_watch_(open_->stall_watch), buffer_limit_(open_->buffer_limit), path_(options.path),
      log_(log), number_(last_number), synced_through_(last_number), check_(last_check), secret_(secret.encode()),
      table_choice_(options.growing_write_bytes) {}

DiscStore::~DiscStore() { close(); }

void allow_growing_tables(Store& store) {
  if (auto* disc = dynamic_cast<DiscStore*>(&store)) disc->set_layout(BodyLayout::growing_tables);
}

void limit_memory(Store& store, const StoreMemoryLimits& limits) {
  if (auto* disc = dynamic_cast<DiscStore*>(&store)) disc->limit_memory(limits);
}

std::uint64_t memory_of(const Store& store) {
  const auto* disc = dynamic_cast<const DiscStore*>(&store);
  return disc == nullptr ? 0 : disc->memory_bytes();
}

void DiscStore::limit_memory(const StoreMemoryLimits& limits) {
  buffer_limit_->set(limits.write_buffers, limits.flush_above);
  if (auto open = usable()) (*open)->cache->SetCapacity(limits.cache);
}

std::uint64_t DiscStore::memory_bytes() const {
  const auto open = usable();
  return open ? buffer_limit_->used() + (*open)->cache->GetUsage() + (*open)->table_writer->memory_bytes() : 0;
}

Scrub* scrub_of(Store& store) {
  auto* disc = dynamic_cast<DiscStore*>(&store);
  return disc == nullptr ? dynamic_cast<Scrub*>(&store) : &disc->scrub();
}

Result<std::shared_ptr<OpenDatabase>> DiscStore::usable() const {
  std::shared_ptr<OpenDatabase> open;
  {
    std::lock_guard lock(open_mutex_);
    open = open_;
  }
  if (open == nullptr) return make_error(Errc::io, "the store " + path_ + " is closed");
  if (open->health.broken()) return open->health.why();
  return open;
}

void DiscStore::begin_batch(std::size_t bytes) {
  if (bytes > batch_capacity_) {
    batch_ = rocksdb::WriteBatch(bytes);
    batch_capacity_ = bytes;
  }
  batch_.Clear();
  batch_.PutLogData(BatchStamp{number_ + 1, synced_batches(), check_}.encode());
  batch_.PutLogData(secret_);
}

Result<void> DiscStore::commit_batch(OpenDatabase& open, Durability durability) {
  batch_.PutLogData(seal_of(batch_.Data()));
  if (auto room = open.await_room(batch_.GetDataSize()); !room) return room;
  open.make_room_in_buffers();
  buffer_limit_->note_written(batch_.GetDataSize(), batch_.Count());
  rocksdb::WriteOptions how;
  how.sync = durability == Durability::synced;
  open.log_files->announce(number_ + 1);
  const auto began = TableChoice::Clock::now();
  if (const auto status = open.db->Write(how, &batch_); !status.ok()) return open.fail("write", status);
  if (how.sync) table_choice_.note_sync(batch_.GetDataSize(), TableChoice::Clock::now() - began);
  ++number_;
  open.stall_watch->note_written(*open.db, {open.log(), open.bodies.handle()}, batch_.GetDataSize());
  open.log_files->set_last_number(number_);
  check_ = stamp_check(batch_.Data());
  if (how.sync) {
    synced_through_ = number_;
    syncs_.fetch_add(1, std::memory_order_relaxed);
  }
  return {};
}

void DiscStore::add_retired() {
  auto* own = open_->own();
  std::lock_guard lock(retired_mutex_);
  for (const auto uid : retired_) batch_.Put(own, retired_key(uid), rocksdb::Slice());
  for (const auto uid : forgotten_) batch_.Delete(own, retired_key(uid));
  for (const auto uid : open_->reclaimer->take_gone()) batch_.Delete(own, retired_key(uid));
  retired_.clear();
  forgotten_.clear();
}

bool DiscStore::prefers_one_write(std::size_t long_tail_bytes) const {
  const std::lock_guard lock(writer_mutex_);
  return layout_ == BodyLayout::growing_tables && table_choice_.is_enough(long_tail_bytes);
}

/// A large body would take five times its size in memory on its way through RocksDB.
bool DiscStore::uses_growing_table(OpenDatabase& open, const BatchEncoder& encoder) {
  const std::size_t bytes = encoder.long_body_bytes();
  if (bytes == 0 || open.bodies.handle() == nullptr) return false;
  const bool is_chosen = layout_ == BodyLayout::growing_tables && table_choice_.takes(bytes, TableChoice::Clock::now());
  return is_chosen || encoder.has_large_body();
}

Result<void> DiscStore::write(const WriteBatch& batch, Durability durability) {
  const std::lock_guard lock(writer_mutex_);
  auto open = usable();
  if (!open) return open.error();
  BodyAdoption adoption(**open);
  BatchEncoder encoder(batch, (*open)->vital_group,
                       [&adoption](BatchEncoder::Body& body) { return adoption.adopt(body); });
  if (layout_ != BodyLayout::log_tables && (*open)->bodies.handle() == nullptr && encoder.has_long_tail())
    if (auto created = (*open)->create_body_family(); !created) return created;
  LongBodyWrite long_bodies(**open);
  std::size_t logged_bytes = encoder.bytes();
  if (uses_growing_table(**open, encoder)) {
    if (auto written = long_bodies.write(encoder.long_bodies()); !written) return written;
    if (layout_ != BodyLayout::growing_tables)
      if (const auto status = (*open)->handover->settle_all(); !status.ok()) return (*open)->fail("write", status);
    logged_bytes = logged_bytes + long_bodies.place_bytes() - encoder.long_body_bytes();
  }
  const std::size_t kept_capacity = batch_capacity_;
  begin_batch(logged_bytes + batch.ops().size() * kOpOverhead + kBatchOverhead);
  encoder.write_to(batch_, (*open)->families, (*open)->bodies.handle(), (*open)->next_body());
  long_bodies.add_places(batch_);
  add_retired();
  bytes_written_.fetch_add(encoder.bytes(), std::memory_order_relaxed);
  (*open)->log_files->add_bytes(logged_bytes);
  const bool replaces = (*open)->lost->replaced_by(batch);
  // After a loss of power an older version of the row would pass for the new one.
  auto written = commit_batch(**open, replaces ? Durability::synced : durability);
  if (batch_capacity_ > kept_capacity && batch_capacity_ > kept_batch_bytes(**open)) {
    batch_ = rocksdb::WriteBatch();
    batch_capacity_ = 0;
  }
  if (written && replaces) (*open)->lost->note_replaced(batch);
  if (written) scrub_->note_written(batch);
  return written;
}

Result<std::optional<std::string>> DiscStore::get(Keyspace space, std::string_view key) const {
  auto open = usable();
  if (!open) return open.error();
  auto row = (*open)->read_row(space, key);
  const auto reference = space == Keyspace::log && row && *row ? decode_reference(**row) : std::nullopt;
  if (reference) return (*open)->resolve(key, *reference);
  return row;
}

Result<std::optional<StoredParts>> DiscStore::get_parts(std::string_view key) const {
  auto open = usable();
  if (!open) return open.error();
  auto row = (*open)->read_row(Keyspace::log, key);
  if (!row) return row.error();
  if (!*row) return std::optional<StoredParts>();
  const auto reference = decode_reference(**row);
  if (!reference) return std::optional(StoredParts{std::move(**row)});
  if (reference->is_sole_user) {
    auto whole = (*open)->resolve(key, *reference);
    if (!whole) return whole.error();
    return *whole ? std::optional(StoredParts{std::move(**whole)}) : std::nullopt;
  }
  return std::optional(StoredParts{std::string(reference->head), reference->body, reference->pieces});
}

std::optional<std::string> DiscStore::shared_body(const StoredParts& parts) const {
  auto open = usable();
  return open ? read_shared_body(**open, {parts.body, {}, parts.pieces}) : std::nullopt;
}

std::optional<std::string> DiscStore::find_body(const BodyName& name) const {
  auto open = usable();
  const auto place = open ? place_of_named_body(**open, name) : std::nullopt;
  return place ? read_shared_body(**open, *place) : std::nullopt;
}

Result<std::unique_ptr<Iterator>> DiscStore::scan(Keyspace space, std::string_view from,
                                                  std::string_view to) const {
  auto open = usable();
  if (!open) return open.error();
  return std::unique_ptr<Iterator>(
      std::make_unique<DiscIterator>(std::move(*open), space, from, to, true));
}

Result<std::unique_ptr<Iterator>> DiscStore::scan_keys(std::string_view from, std::string_view to) const {
  auto open = usable();
  if (!open) return open.error();
  return std::unique_ptr<Iterator>(std::make_unique<DiscIterator>(std::move(*open), Keyspace::log, from, to, false));
}

std::unique_ptr<LogCursor> DiscStore::log_cursor(std::size_t rows) const {
  auto open = usable();
  if (!open) return Store::log_cursor(rows);  // Each of its reads reports the failure.
  return std::make_unique<DiscCursor>(std::move(*open), rows);
}

void DiscStore::set_floor(GroupUid uid, Floor floor) {
  if (auto open = usable()) (*open)->floors->set(uid, std::move(floor));
}

void DiscStore::retire(GroupUid uid) {
  auto open = usable();
  if (!open || !(*open)->floors->retire(uid)) return;
  (*open)->lost->forget_log(uid);
  std::lock_guard lock(retired_mutex_);
  retired_.push_back(uid);
}

void DiscStore::floors_loaded() {
  if (auto open = usable()) (*open)->floors->loaded();
}

void DiscStore::on_floors_wanted(std::function<void()> ask) {
  std::shared_ptr<OpenDatabase> open;
  {
    std::lock_guard lock(open_mutex_);
    open = open_;
  }
  // Also when the store is broken: the caller's `ask` must be let go of.
  if (open) open->floors->on_wanted(std::move(ask));
}

void DiscStore::floors_current() {
  if (auto open = usable()) (*open)->floors->current();
}

Result<void> DiscStore::load_retired() {
  const auto& open = *open_;
  rocksdb::ReadOptions read;
  read.total_order_seek = true;
  std::unique_ptr<rocksdb::Iterator> rows(open.db->NewIterator(read, open.own()));
  auto* log_family = open.families[static_cast<std::size_t>(Keyspace::log)];
  std::unique_ptr<rocksdb::Iterator> log(open.db->NewIterator(read, log_family));
  for (rows->Seek(slice(kRetiredRow)); rows->Valid(); rows->Next()) {
    const auto key = view(rows->key());
    if (!key.starts_with(kRetiredRow) || key.size() != kRetiredRow.size() + 8) break;
    const auto uid = load_be<GroupUid>(key.data() + kRetiredRow.size());
    open.lost->forget_log(uid);
    if (!has_rows(*log, uid) && log->status().ok()) {
      forgotten_.push_back(uid);
    } else {
      open.floors->retire(uid);
    }
    if (scrub_->confine_later(log->status())) log.reset(open.db->NewIterator(read, log_family));
  }
  if (!rows->status().ok() || !log->status().ok()) {
    return make_error(Errc::corruption, "cannot read the store's own rows: " +
                                            rows->status().ToString() + " " + log->status().ToString());
  }
  return {};
}

Result<void> DiscStore::flush_log() {
  auto open = usable();
  if (!open) return open.error();
  return flush_completely(**open, {(*open)->log()});
}

Result<void> DiscStore::flush_all() {
  auto open = usable();
  if (!open) return open.error();
  return flush_completely(**open, (*open)->families);
}

Result<void> DiscStore::compact_log() {
  auto open = usable();
  if (!open) return open.error();
  rocksdb::CompactRangeOptions how;
  how.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  await_background_jobs(*(*open)->db);  // CompactRange misses a file that changes level meanwhile
  for (auto* family : (*open)->bodies.with({(*open)->log()}))
    if (const auto status = (*open)->db->CompactRange(how, family, nullptr, nullptr); !status.ok())
      return make_error(Errc::io, status.ToString());
  await_background_jobs(*(*open)->db);  // callers measure the folder without the replaced files
  return {};
}

std::size_t DiscStore::reclaim() {
  auto open = usable();
  if (!open || !(*open)->handover->settle(TableHandover::kWaitingTables).ok()) return 0;
  return (*open)->reclaimer->run_once();
}

bool DiscStore::flush_if_idle() {
  auto open = usable();
  return open && (*open)->reclaimer->flush_if_idle();
}

std::uint64_t DiscStore::reused_logs() const {
  auto open = usable();
  return open ? (*open)->log_files->reused() : 0;
}

std::size_t DiscStore::retired_count() const {
  auto open = usable();
  if (!open) return 0;
  std::unique_ptr<rocksdb::Iterator> rows(
      (*open)->db->NewIterator(rocksdb::ReadOptions(), (*open)->own()));
  std::size_t count = 0;
  for (rows->Seek(slice(kRetiredRow)); rows->Valid(); rows->Next()) {
    if (rows->key().starts_with(slice(kRetiredRow))) ++count;
  }
  return count;
}

StoreStats DiscStore::stats() const {
  StoreStats out;
  out.bytes_written = bytes_written_.load(std::memory_order_relaxed);
  out.syncs = syncs_.load(std::memory_order_relaxed);
  if (auto open = usable()) out.log_bytes_flushed = (*open)->watch->log_bytes_flushed();
  out.disc_bytes = directory_bytes(path_);
  return out;
}

void DiscStore::close() {
  auto open = usable();
  if (open && (*open)->room) (*open)->room->wait(false);
  if (open && (*open)->room && !(*open)->room->await(kBatchOverhead)) {
    log_.warning(LogArea::storage, "store closed on a full disc path={}", path_);
  } else if (open) {
    if (const auto status = empty_write_ahead_log(**open); !status.ok())
      log_.warning(LogArea::storage, "the write buffers stay in the write-ahead log: {}", status.ToString());
    // The last batch says that everything before it is on disc, so that damage to it is noticed.
    begin_batch(kBatchOverhead);
    batch_.Put((*open)->own(), slice(kClosedRow), rocksdb::Slice());
    add_retired();
    if (!commit_batch(**open, Durability::synced)) {
      log_.error(LogArea::storage, "store closed after a failed write path={}", path_);
    }
  }
  std::shared_ptr<OpenDatabase> last;
  {
    std::lock_guard lock(open_mutex_);
    last = std::move(open_);
    open_ = nullptr;
  }
  if (!last) return;
  last->health.closing();  // a flush that finds no room now has lost nothing
  last->floors->on_wanted(nullptr);
  last->scrub->stop();
  last->handover->stop();
  last->reclaimer->stop();
  rocksdb::CancelAllBackgroundWork(last->db.get(), true);
}

}  // namespace warren::storage
