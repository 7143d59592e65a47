#pragma once
// Reads every intact row of a damaged write-ahead log, and describes the rest. It changes nothing.
// Owner: open_for_rescue.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "storage/disc/rescue_store.h"

namespace warren::storage {

struct LoggedRow {
  Keyspace space{};  ///< the log also stands for the rows of bodies and of their places
  bool erase{false};
  std::string_view key, value;
  std::uint64_t sequence{0};  ///< RocksDB's number of the row; the largest number if it is unknown
};

/// Visits the rows in the order in which they were written. Of a damaged batch it visits only the
/// log entries that lie in intact fragments, because a part of a checkpoint is worse than none.
/// A damaged batch at the very end is a torn write, and is not reported. Errors: io.
Result<void> salvage_wal(const std::string& directory,
                         const std::function<void(const LoggedRow&)>& visit, StoreDamage& damage);

}  // namespace warren::storage
