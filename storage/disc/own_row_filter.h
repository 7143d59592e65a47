#pragma once
// Drops the rows of named_body_rows.h and growing/grown_body.h that are of no further use, while a
// table file is being made. Owner: RocksDB.

#include <rocksdb/compaction_filter.h>

#include <memory>

#include "storage/disc/body_users.h"
#include "storage/disc/floor_table.h"
#include "storage/disc/growing/growing_tables.h"

namespace warren::storage {

std::shared_ptr<rocksdb::CompactionFilterFactory> make_own_row_filters(
    std::shared_ptr<const FloorTable> floors, std::shared_ptr<const BodyUsers> users,
    std::shared_ptr<const GrowingTables> growing);

}  // namespace warren::storage
