#include "storage/disc/runs/row_run.h"

#include <rocksdb/perf_level.h>

#include <string>

namespace warren::storage {
namespace {

/// A seek reads a block of each file in level 0, and a block of bodies can have 4 MiB. Such files
/// pile up only while the compaction thread is busy.
bool has_many_new_tables(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  constexpr int kNewTablesMax = 2;
  std::string count;
  return !db.GetProperty(family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &count) ||
         std::stoi(count) > kNewTablesMax;
}

}  // namespace

std::optional<std::string_view> RowRun::find(std::string_view key) {
  if (!has_ended_) at_ ? advance_to(key) : begin(key);
  if (has_ended_) return std::nullopt;
  if (at_->Valid() && at_->key().ToStringView() == key) return at_->value().ToStringView();
  status_ = at_->status();
  end();
  return std::nullopt;
}

void RowRun::end() {
  has_ended_ = true;
  at_.reset();
}

void RowRun::begin(std::string_view key) {
  constexpr std::uint64_t kDeadRowsPerStep = 16;
  const bool has_bodies = rows_ == Rows::bodies;
  if (has_bodies && has_many_new_tables(db_, family_)) return end();
  // Nothing reads the counters of this thread, and a step would raise a dozen of them.
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  rocksdb::ReadOptions options;
  options.total_order_seek = true;
  options.fill_cache = !has_bodies;  // A block of entries serves several runs.
  options.max_skippable_internal_keys = kDeadRowsPerStep;
  at_.reset(db_.NewIterator(options, family_));
  at_->Seek(key);
}

/// Settlements and stored offsets lie between the wanted entries, and are cheap to pass. The body
/// of another queue may cost a whole block.
void RowRun::advance_to(std::string_view key) {
  constexpr int kStepsPerEntry = 8;
  for (int steps = rows_ == Rows::bodies ? 1 : kStepsPerEntry;
       steps > 0 && at_->Valid() && at_->key().ToStringView() < key; --steps)
    at_->Next();
  if (at_->Valid() && at_->key().ToStringView() == key) {
    ++steps_over_seeks_;
  } else if (at_->Valid() || at_->status().IsIncomplete()) {
    --steps_over_seeks_ < -1 ? end() : at_->Seek(key);
  }
}

}  // namespace warren::storage
