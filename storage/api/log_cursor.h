#pragma once
// Reads a run of log rows into blocks, from which their messages can be sent. Owner: one job of a
// Reader. A cursor keeps table files in existence, but the rows that it has returned do not.

#include <cstddef>
#include <string_view>

#include "base/result.h"
#include "base/split_bytes.h"

namespace warren::storage {

class LogCursor {
 public:
  /// The block of a row is at most this many times as large as the row.
  static constexpr std::size_t kBlockFactorMax = 4;

  virtual ~LogCursor() = default;
  /// The result has no block if the key is absent. Keys may come in any order, but ascending
  /// neighbours are cheapest. Requires: the row does not change while the cursor lives. Errors:
  /// those of Store::get.
  virtual Result<SplitBytes> read(std::string_view key) = 0;
};

}  // namespace warren::storage
