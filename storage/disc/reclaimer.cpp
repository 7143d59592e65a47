#include "storage/disc/reclaimer.h"

#include "storage/api/store.h"
#include "storage/disc/pacing/flush.h"

#include <rocksdb/convenience.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <filesystem>
#include <span>
#include <utility>

namespace warren::storage {
namespace {

/// Files that were made before this Unix time have reached `age`.
std::uint64_t creation_limit(std::chrono::milliseconds age) {
  const auto then = std::chrono::system_clock::to_time_t(std::chrono::system_clock::now() - age);
  return static_cast<std::uint64_t>(std::max<std::int64_t>(then + 1, 0));
}

/// RocksDB copies and checks the list of all files for each change, so the deletions share one.
rocksdb::Status delete_body_files(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                                  std::span<const ReclaimStep> steps) {
  if (steps.empty()) return rocksdb::Status::OK();
  std::vector<std::string> keys;
  for (const ReclaimStep& step : steps)
    for (const std::uint64_t number : {step.first, step.last}) keys.push_back(log_key(kBodyGroup, number));
  const std::vector<rocksdb::Slice> ends(keys.begin(), keys.end());
  std::vector<rocksdb::RangePtr> ranges;
  for (std::size_t n = 0; n < ends.size(); n += 2) ranges.emplace_back(&ends[n], &ends[n + 1]);
  return rocksdb::DeleteFilesInRanges(&db, &family, ranges.data(), ranges.size());
}

}  // namespace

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
  const LogSpace logs = links_.log_files.space();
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
  rocksdb::ColumnFamilyMetaData family;
  db_.GetColumnFamilyMetaData(&family_, &family);
  auto known = std::exchange(census_, {});
  rocksdb::TablePropertiesCollection tables;
  for (const auto& level : family.levels)
    for (const auto& file : level.files) {
      if (census_.insert(known.extract(file.name)).inserted) continue;
      const std::string behind = file.smallestkey + '\0';
      const rocksdb::Range first_row(file.smallestkey, behind);
      (void)db_.GetPropertiesOfTablesInRange(&family_, &first_row, 1, &tables);  // else the next round tries again
    }
  for (const auto& [name, groups] : known) {
    keepers_.erase(name);
    samples_.erase(name);
  }
  for (const auto& [path, table] : tables) {
    const std::string name = "/" + std::filesystem::path(path).filename().string();
    const auto& properties = table->user_collected_properties;
    const auto at = properties.find(kCensusProperty);
    auto groups = at == properties.end() ? std::nullopt : decode_census(at->second);
    census_.emplace(name, std::move(groups).value_or(std::vector<GroupRows>()));
    if (const auto sample = properties.find(kByteSampleProperty); sample != properties.end())
      samples_.emplace(name, decode_byte_sample(sample->second));
    const auto kept = properties.find(kKeepersProperty);
    if (kept == properties.end()) continue;
    if (auto keepers = decode_census(kept->second)) keepers_.emplace(name, std::move(*keepers));
  }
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

bool Reclaimer::needs_purge(const rocksdb::SstFileMetaData& file, const FloorSnapshot& floors) const {
  if (file.file_creation_time >= creation_limit(times_.purge_age) || is_tight()) return false;
  const auto& groups = census_.at(file.name);
  if (groups.empty()) return true;  // Version 0.1.0 wrote none for a file with very many groups.
  if (std::ranges::any_of(groups, [&](const GroupRows& rows) { return has_dead_rows(rows, floors); }))
    return true;
  const auto keepers = keepers_.find(file.name);
  const auto may_be_dead = [&](const GroupRows& keeper) { return may_have_dead_bodies(keeper, floors); };
  return keepers != keepers_.end() && (std::ranges::any_of(keepers->second, may_be_dead) || dead_body_bytes(file.name, floors) != 0);
}

std::vector<Reclaimer::File> Reclaimer::files_to_rewrite(bool& busy) {
  rocksdb::ColumnFamilyMetaData family;
  db_.GetColumnFamilyMetaData(&family_, &family);
  bool unknown = false;
  for (const auto& level : family.levels) {
    for (const auto& file : level.files) unknown = unknown || !census_.contains(file.name);
  }
  if (unknown) learn_files();
  const auto floors = floors_.snapshot();
  std::vector<File> out, kept;
  int purges = 0;
  for (const auto& level : family.levels) {
    for (const auto& file : level.files) {
      const auto at = census_.find(file.name);
      if (at == census_.end()) continue;
      const auto& groups = at->second;
      std::uint64_t bytes = groups.empty() ? file.size : 0;
      for (const auto& rows : groups) bytes += rows.bytes;
      const std::uint64_t dead = std::max(dead_bytes(groups, floors) + dead_body_bytes(file.name, floors),
                                          bytes - sampled_live_bytes(samples_[file.name], bytes, floors));
      const bool is_purged = dead * 2 <= bytes && purges < kPurgesPerRound && needs_purge(file, floors);
      const bool is_wanted = is_purged || dead * 2 > bytes;
      purges += is_purged ? 1 : 0;
      busy = busy || is_purged || (is_wanted && file.being_compacted);
      (is_wanted && !file.being_compacted ? out : kept)
          .push_back({file.smallestkey, file.largestkey, bytes - std::min(bytes, dead), file.name, level.level});
    }
  }
  // The compaction of a span also merges small files. But the span of two queues may have a whole stream between them.
  constexpr std::uint64_t kMergedBytesMax = 8 << 20;
  for (File& file : out) {
    std::uint64_t spanned = 0;
    for (const File& other : kept)
      if (other.smallest <= file.largest && file.smallest <= other.largest) spanned += other.live_bytes;
    file.is_rewritten_alone = spanned > kMergedBytesMax;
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
  if (file.is_rewritten_alone) {
    rocksdb::CompactionOptions in_place;
    in_place.compression = rocksdb::kDisableCompressionOption;  // as the family says
    const auto status = db_.CompactFiles(in_place, &family, {file.name}, file.level);
    // Another compaction has taken or moved the file meanwhile.
    return status.IsAborted() || status.IsInvalidArgument() ? rocksdb::Status::TryAgain() : status;
  }
  const rocksdb::Slice begin = file.smallest;
  const rocksdb::Slice end = file.largest;
  return db_.CompactRange(how, &family, &begin, &end);
}

bool Reclaimer::note_outcome(const rocksdb::Status& status) {
  if (stopping_) return false;
  if (status.IsNoSpace() || status.IsCorruption() || status.IsTryAgain()) {
    seen_changes_ = 0;  // to be tried again, with room or without the damaged block; one of the others may do
    return true;
  }
  if (!status.ok()) links_.log.warning(LogArea::storage, "reclaiming failed error={}", status.ToString());
  return status.ok();
}

std::size_t Reclaimer::reclaim_bodies(ReclaimRound round) {
  table_bytes_seen_ = links_.watch.log_bytes_flushed();
  auto* const family = links_.bodies.handle();
  if (family == nullptr) return 0;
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
  constexpr int kBodyPurgeFactor = 30;
  const ReclaimPlan plan = body_tables_.plan(floors, is_gone, round, creation_limit(kBodyPurgeFactor * times_.purge_age));
  // The files that these steps leave may be small enough to be merged.
  if (plan.has_deferred || !plan.steps.empty()) seen_changes_ = 0;
  const auto rewrites = std::ranges::partition_point(plan.steps, &ReclaimStep::deletes);
  const std::span deletions(plan.steps.begin(), rewrites);
  const auto deleted = delete_body_files(db_, *family, deletions);
  std::size_t done = deleted.ok() ? deletions.size() : 0;
  if (!note_outcome(deleted)) return done;
  for (const ReclaimStep& step : std::span(rewrites, plan.steps.end())) {
    const auto status = compact(*family, {log_key(kBodyGroup, step.first), log_key(kBodyGroup, step.last), step.live_bytes});
    done += status.ok() ? 1 : 0;
    if (!note_outcome(status)) break;
  }
  return done;
}

/// RocksDB never compacts bodies by itself, so a busy node would pile up dead files between two rounds.
void Reclaimer::reclaim_bodies_early() {
  std::lock_guard lock(work_mutex_);
  const std::uint64_t flushed = links_.watch.log_bytes_flushed() - table_bytes_seen_;
  if (floors_.is_loaded() && flushed >= bytes_between_cheap_rounds(body_tables_.file_count()))
    reclaim_bodies(ReclaimRound::cheap);
}

std::size_t Reclaimer::run_once() {
  std::lock_guard lock(work_mutex_);
  ask_for_floors();
  forget_gone();
  // Files grow old while no floor moves.
  constexpr int kLooksPerPurgeAge = 24;
  const auto now = std::chrono::steady_clock::now();
  const bool is_current = floors_.changes() == seen_changes_ && links_.watch.log_bytes_flushed() == table_bytes_seen_ &&
                          now - examined_at_ < times_.purge_age / kLooksPerPurgeAge;
  if (!floors_.is_loaded() || is_current) return 0;
  examined_at_ = now;
  seen_changes_ = floors_.changes();
  bool busy = false;
  const auto files = files_to_rewrite(busy);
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
