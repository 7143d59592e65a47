#pragma once
// An optional ability of a store: it reads many rows of a log at a lower cost than Store::get does.

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "storage/api/store.h"

namespace warren::storage {

/// Thread safety: any thread.
class BulkReader {
 public:
  /// The row is valid only during the call.
  using Visit = std::function<void(std::uint64_t index, std::string_view row)>;

  /// Visits rows of the group's log in the order of `indexes`, with the values that Store::get
  /// would return. Any row may be left out, and a damaged one always is. The caller reads such a
  /// row with Store::get, which reports the error.
  virtual void read_log_rows(GroupUid uid, std::span<const std::uint64_t> indexes,
                             const Visit& visit) const = 0;

 protected:
  ~BulkReader() = default;
};

}  // namespace warren::storage
