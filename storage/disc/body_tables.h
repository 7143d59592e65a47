#pragma once
// Keeps the census of each table file of bodies, and tells how much of each file is live.
// Owner: Reclaimer.

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "storage/disc/bodies/byte_sample.h"
#include "storage/disc/bodies/reclaim_plan.h"
#include "storage/disc/table_census.h"

namespace warren::storage {

class BodyTables {
 public:
  /// Tells whether a group without a floor has been deleted, rather than being new.
  using IsGone = std::function<bool(GroupUid)>;

  /// Lists the files of the family. Call it before the floors are taken, so that they are newer
  /// than every file.
  void refresh(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family);
  /// Reads a few of the files that earlier releases wrote without a sample, and samples them.
  /// Returns true if more of them remain.
  bool sample_old_files(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                        const BodyUsers& users, const FloorSnapshot& floors);
  /// A file that was made before the Unix time `purge_before` is rewritten for any dead body.
  ReclaimPlan plan(const FloorSnapshot& floors, const IsGone& is_gone, ReclaimRound round,
                   std::uint64_t purge_before);
  /// As of the last refresh().
  std::size_t file_count() const { return tables_.size(); }

 private:
  struct Table {
    BodyFile file;
    bool has_exact_keepers{false};
    std::vector<GroupRows> keepers;  // empty if the census could not be read
    ByteSample sample;
    bool lacks_sample{false};
    std::uint64_t created_at{0};
  };

  static Table read_table(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                          const rocksdb::SstFileMetaData& file);

  std::map<std::uint64_t, Table> tables_;  // by file number
};

}  // namespace warren::storage
