#include "storage/disc/reclaimer.h"

#include "storage/api/store.h"
#include "storage/disc/flush.h"

#include <rocksdb/convenience.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <filesystem>
#include <utility>

namespace warren::storage {

Reclaimer::Reclaimer(Links links, Times times)
    : links_(std::move(links)),
      times_(times),
      db_(links_.db),
      family_(*links_.families[static_cast<std::size_t>(Keyspace::log)]),
      floors_(links_.floors) {
  if (times_.round.count() > 0) thread_ = std::thread([this] { run(); });
}

Reclaimer::~Reclaimer() { stop(); }

void Reclaimer::stop() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

bool has_rows(rocksdb::Iterator& log, GroupUid uid) {
  const std::string first = log_key(uid, 0);
  log.Seek(first);
  return log.Valid() && log.key().starts_with(rocksdb::Slice(first.data(), sizeof uid));
}

void Reclaimer::run() {
  std::chrono::milliseconds waited{0};
  links_.log_files.prepare_ahead();
  std::unique_lock lock(mutex_);
  while (!wake_.wait_for(lock, times_.idle, [&] { return stopping_.load(); })) {
    lock.unlock();
    if (links_.room) links_.room->refill();
    if (is_tight()) links_.log_files.drop_spares(0);
    flush_if_idle();
    links_.log_files.prepare_ahead();
    waited += times_.idle;
    if (waited >= times_.round || is_tight()) {
      waited = {};
      run_once();
    }
    reclaim_bodies_early();
    lock.lock();
  }
}

/// RocksDB keeps a write-ahead file until every family has written its rows of it to a table, which a family
/// with few rows never does by itself.
bool Reclaimer::holds_old_logs() const {
  constexpr std::uint64_t kWorthIt = 96 << 20;
  const LogSpace logs = log_space(links_.directory);
  return logs.files > 1 && (logs.bytes > kWorthIt || is_tight());
}

bool Reclaimer::flush_if_idle() {
  constexpr std::uint64_t kHardlyAnything = 64 << 10;
  constexpr std::uint64_t kWorthAFile = 2 << 20;
  constexpr std::size_t kSparesAtRest = 2;
  std::lock_guard lock(work_mutex_);
  // Not by the size of the buffers, which grow by whole blocks.
  const std::uint64_t written = links_.log_files.bytes();
  const std::uint64_t came = written - std::exchange(seen_bytes_, written);
  const std::uint64_t last = links_.log_files.last_number();
  if (came > kHardlyAnything) return false;
  links_.log_files.drop_spares(kSparesAtRest);
  if (!floors_.is_loaded() || last == flushed_at_) return false;
  if (written - flushed_bytes_ < kWorthAFile && !holds_old_logs()) return false;
  flushed_bytes_ = written;
  flushed_at_ = last;
  const auto status = flush(db_, links_.bodies.with(links_.families));
  // A failed flush breaks the store, which says so itself.
  return status.ok();
}

/// Reads the census of the files it does not know yet and forgets those that are gone.
void Reclaimer::learn_files() {
  rocksdb::TablePropertiesCollection tables;
  if (!db_.GetPropertiesOfAllTables(&family_, &tables).ok()) return;
  std::map<std::string, std::vector<GroupRows>> fresh;
  keepers_.clear();
  samples_.clear();
  for (const auto& [path, table] : tables) {
    const std::string name = "/" + std::filesystem::path(path).filename().string();
    const auto& properties = table->user_collected_properties;
    const auto at = properties.find(kCensusProperty);
    if (at == properties.end()) continue;
    if (auto groups = decode_census(at->second)) fresh.emplace(name, std::move(*groups));
    if (const auto sample = properties.find(kByteSampleProperty); sample != properties.end())
      samples_.emplace(name, decode_byte_sample(sample->second));
    const auto kept = properties.find(kKeepersProperty);
    if (kept == properties.end()) continue;
    if (auto keepers = decode_census(kept->second)) keepers_.emplace(name, std::move(*keepers));
  }
  census_ = std::move(fresh);
}

/// A keeper that has neither a floor nor rows was retired, and has been forgotten.
std::uint64_t Reclaimer::dead_body_bytes(const std::string& file, const FloorSnapshot& floors) const {
  const auto at = keepers_.find(file);
  if (at == keepers_.end()) return 0;
  std::uint64_t dead = dead_bytes(at->second, floors);
  rocksdb::ReadOptions read;
  read.total_order_seek = true;
  const std::unique_ptr<rocksdb::Iterator> log(db_.NewIterator(read, &family_));
  for (const GroupRows& keeper : at->second)
    if (floors.find(keeper.uid) == nullptr && !has_rows(*log, keeper.uid) && log->status().ok())
      dead += keeper.bytes;
  return dead;
}

std::vector<Reclaimer::File> Reclaimer::mostly_dead(bool& busy) {
  rocksdb::ColumnFamilyMetaData family;
  db_.GetColumnFamilyMetaData(&family_, &family);
  bool unknown = false;
  for (const auto& level : family.levels) {
    for (const auto& file : level.files) unknown = unknown || !census_.contains(file.name);
  }
  if (unknown) learn_files();
  const auto floors = floors_.snapshot();
  std::vector<File> out;
  for (const auto& level : family.levels) {
    for (const auto& file : level.files) {
      const auto at = census_.find(file.name);
      if (at == census_.end()) continue;
      std::uint64_t bytes = 0;
      for (const auto& rows : at->second) bytes += rows.bytes;
      const std::uint64_t dead = std::max(dead_bytes(at->second, floors) + dead_body_bytes(file.name, floors),
                                          bytes - sampled_live_bytes(samples_[file.name], bytes, floors));
      if (dead * 2 <= bytes) continue;
      busy = busy || file.being_compacted;
      if (!file.being_compacted) out.push_back({file.smallestkey, file.largestkey, bytes - std::min(bytes, dead)});
    }
  }
  return out;
}

/// Queues that come and go would otherwise be remembered, and sorted for each flush, until the next start.
void Reclaimer::forget_gone() {
  const auto retired = floors_.retired();
  if (retired.empty()) return;
  rocksdb::ReadOptions read;
  read.total_order_seek = true;
  const std::unique_ptr<rocksdb::Iterator> log(db_.NewIterator(read, &family_));
  std::vector<GroupUid> gone;
  for (const auto uid : retired) {
    if (stopping_) break;
    if (!has_rows(*log, uid) && log->status().ok()) gone.push_back(uid);
  }
  for (const auto uid : gone) floors_.forget_retired(uid);
  std::lock_guard lock(gone_mutex_);
  gone_.insert(gone_.end(), gone.begin(), gone.end());
}

std::vector<GroupUid> Reclaimer::take_gone() {
  std::lock_guard lock(gone_mutex_);
  return std::exchange(gone_, {});
}

/// Without new log rows no flush asks, though consumers may have emptied every queue meanwhile.
void Reclaimer::ask_for_floors() {
  if (links_.log_files.last_number() == asked_at_ || !floors_.is_loaded()) return;
  const auto has_tables = [this](auto* family) {
    std::uint64_t bytes = 0;
    return db_.GetIntProperty(family, rocksdb::DB::Properties::kTotalSstFilesSize, &bytes) && bytes != 0;
  };
  if (std::ranges::none_of(links_.bodies.with({&family_}), has_tables)) return;
  floors_.ask_and_wait(times_.floors_wait);
  asked_at_ = links_.log_files.last_number();  // behind what the answer wrote
}

rocksdb::Status Reclaimer::compact(rocksdb::ColumnFamilyHandle& family, const File& file) {
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  how.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  how.allow_write_stall = false;
  how.canceled = &stopping_;
  constexpr std::uint64_t kAtLeast = 1 << 20;  // of a table with next to nothing in it
  links_.watch.expect(kAtLeast + file.live_bytes);
  const rocksdb::Slice begin = file.smallest;
  const rocksdb::Slice end = file.largest;
  return db_.CompactRange(how, &family, &begin, &end);
}

bool Reclaimer::note_outcome(const rocksdb::Status& status) {
  if (stopping_) return false;
  if (status.IsNoSpace() || status.IsCorruption()) {
    seen_changes_ = 0;  // to be tried again, with room or without the damaged block; one of the others may do
    return true;
  }
  if (!status.ok()) links_.log.warning(LogArea::storage, "reclaiming failed error={}", status.ToString());
  return status.ok();
}

std::size_t Reclaimer::reclaim_bodies(ReclaimRound round) {
  auto* const family = links_.bodies.handle();
  if (family == nullptr) return 0;
  table_bytes_seen_ = links_.watch.log_bytes_flushed();
  body_tables_.refresh(db_, *family);
  const auto is_gone = [this](GroupUid uid) {
    rocksdb::ReadOptions read;
    read.total_order_seek = true;
    const std::unique_ptr<rocksdb::Iterator> log(db_.NewIterator(read, &family_));
    return !has_rows(*log, uid) && log->status().ok();
  };
  const FloorSnapshot floors = floors_.snapshot();
  if (round != ReclaimRound::cheap && body_tables_.sample_old_files(db_, *family, links_.body_users, floors))
    seen_changes_ = 0;
  const ReclaimPlan plan = body_tables_.plan(floors, is_gone, round);
  // The files that these steps leave may be small enough to be merged.
  if (plan.has_deferred || !plan.steps.empty()) seen_changes_ = 0;
  std::size_t done = 0;
  for (const ReclaimStep& step : plan.steps) {
    const File file{log_key(kBodyGroup, step.first), log_key(kBodyGroup, step.last), step.live_bytes};
    const rocksdb::Slice first = file.smallest, last = file.largest;
    const auto status = step.deletes ? rocksdb::DeleteFilesInRange(&db_, family, &first, &last) : compact(*family, file);
    done += status.ok() ? 1 : 0;
    if (!note_outcome(status)) break;
  }
  return done;
}

/// RocksDB never compacts bodies by itself, so a busy node would pile up dead files between two rounds.
void Reclaimer::reclaim_bodies_early() {
  constexpr std::uint64_t kFlushedBytes = 128 << 20;
  std::lock_guard lock(work_mutex_);
  if (floors_.is_loaded() && links_.watch.log_bytes_flushed() - table_bytes_seen_ >= kFlushedBytes)
    reclaim_bodies(ReclaimRound::cheap);
}

std::size_t Reclaimer::run_once() {
  std::lock_guard lock(work_mutex_);
  ask_for_floors();
  forget_gone();
  if (!floors_.is_loaded() || floors_.changes() == seen_changes_) return 0;
  seen_changes_ = floors_.changes();
  bool busy = false;
  const auto files = mostly_dead(busy);
  if (busy) seen_changes_ = 0;  // to be looked at again, also when no queue moves meanwhile
  std::size_t done = reclaim_bodies(is_tight() ? ReclaimRound::urgent : ReclaimRound::regular);
  for (const auto& file : files) {
    const auto status = compact(family_, file);
    done += status.ok() ? 1 : 0;
    if (!note_outcome(status)) break;
  }
  if (done > 0) links_.log.info(LogArea::storage, "reclaimed log files count={}", done);
  return done;
}

}  // namespace warren::storage
