#pragma once
// Completes the file of a finished growing table, and adds it to RocksDB's family of bodies.

#include <rocksdb/status.h>

#include "storage/disc/growing/growing_tables.h"

namespace warren::storage {

struct OpenDatabase;

/// The file keeps its present name too. Repeat: after a failure, the call begins anew.
rocksdb::Status ingest_table(OpenDatabase& open, const GrowingTables::Table& table);

}  // namespace warren::storage
