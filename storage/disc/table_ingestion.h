#pragma once
// Completes the file of a finished growing table, and adds it to RocksDB's family of bodies.

#include <rocksdb/file_system.h>
#include <rocksdb/status.h>

#include <memory>

#include "storage/disc/growing/growing_tables.h"

namespace warren::storage {

class Health;
struct OpenDatabase;

/// The file keeps its present name too. Repeat: after a failure, the call begins anew.
rocksdb::Status ingest_table(OpenDatabase& open, const GrowingTables::Table& table);

/// Wraps `files`, so that an ingestion deletes no table once the store has failed. RocksDB deletes
/// an ingested table if the sync of its MANIFEST fails, although the next opening may find the
/// table named there. That opening deletes the table otherwise.
std::shared_ptr<rocksdb::FileSystem> with_tables_kept_after_failure(
    const std::shared_ptr<rocksdb::FileSystem>& files, const Health& health);

}  // namespace warren::storage
