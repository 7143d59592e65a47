#pragma once
// Drops the rows of named_body_rows.h that are of no further use, while a table file is being made.
// Owner: RocksDB.

#include <rocksdb/compaction_filter.h>

#include <memory>

#include "storage/disc/body_users.h"
#include "storage/disc/floor_table.h"

namespace warren::storage {

std::shared_ptr<rocksdb::CompactionFilterFactory> make_named_body_filters(
    std::shared_ptr<const FloorTable> floors, std::shared_ptr<const BodyUsers> users);

}  // namespace warren::storage
