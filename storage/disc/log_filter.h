#pragma once
// Drops dead log rows while a table file is being made: on flush as well as on compaction, so that
// consumed messages die in memory and nobody ever writes a tombstone.
// Owner: RocksDB, one filter per table file and thread.

#include "storage/disc/body_users.h"
#include "storage/disc/floor_table.h"

#include <rocksdb/compaction_filter.h>

#include <chrono>
#include <functional>
#include <memory>

namespace warren::storage {

/// Judges rows by the floors as they were when the filter was made. An older version of a dropped
/// row may show again; harmless, because a row below its floor is never read.
class LogFilter final : public rocksdb::CompactionFilter {
 public:
  LogFilter(FloorSnapshot floors, const BodyUsers& users) : floors_(std::move(floors)), users_(users) {}

  Decision FilterV2(int level, const rocksdb::Slice& key, ValueType type,
                    const rocksdb::Slice& value, std::string* new_value,
                    std::string* skip_until) const override;
  const char* Name() const override { return "warren.log_filter"; }

 private:
  FloorSnapshot floors_;
  const BodyUsers& users_;
  // Rows come in order: the group of the last row is nearly always that of the next.
  mutable const FloorSnapshot::Group* group_{nullptr};
  mutable GroupUid group_uid_{0};
};

class LogFilterFactory final : public rocksdb::CompactionFilterFactory {
 public:
  /// `wait`: how long a flush waits for fresh floors. They come through the writer, so the wait ends when
  /// `writer_is_stalled` returns true.
  LogFilterFactory(std::shared_ptr<const FloorTable> floors, std::shared_ptr<const BodyUsers> users,
                   std::chrono::milliseconds wait, std::function<bool()> writer_is_stalled)
      : floors_(std::move(floors)), users_(std::move(users)), wait_(wait), writer_is_stalled_(std::move(writer_is_stalled)) {}

  /// Never during recovery, and never before all floors are known.
  bool ShouldFilterTableFileCreation(rocksdb::TableFileCreationReason reason) const override;
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;
  const char* Name() const override { return "warren.log_filter_factory"; }

 private:
  std::shared_ptr<const FloorTable> floors_;
  std::shared_ptr<const BodyUsers> users_;
  std::chrono::milliseconds wait_;
  std::function<bool()> writer_is_stalled_;
};

}  // namespace warren::storage
