#pragma once
// Flushes RocksDB's memtables and waits for the result.

#include <rocksdb/db.h>

#include <vector>

namespace warren::storage {

/// Replaces rocksdb::DB::Flush, which can block forever in 7.8: a flush that is already running
/// absorbs the new request, and the last memtable is never flushed.
rocksdb::Status flush(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families);

/// Waits until the scheduled flushes and compactions have ended. A job publishes its table before
/// it ends, and the files that have become obsolete meanwhile are deleted only at its end.
void await_background_jobs(rocksdb::DB& db);

}  // namespace warren::storage
