#pragma once
// Flushes RocksDB's memtables and waits for the result.

#include <rocksdb/db.h>

#include <vector>

namespace warren::storage {

/// Replaces rocksdb::DB::Flush, which can block forever in 7.8: a flush that is already running
/// absorbs the new request, and the last memtable is never flushed.
rocksdb::Status flush(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families);

}  // namespace warren::storage
