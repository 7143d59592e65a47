#pragma once
// The stores that a node has abandoned automatically. It keeps them in its data directory, because
// they may hold the last copy of confirmed messages.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::server {

struct KeptStore {
  std::string path;
  std::vector<std::string> deleted;  ///< older ones that were beyond the bound
  std::size_t count{0};              ///< number of kept stores, including this one
};

/// Renames `<data_dir>/store` to `store.<label>-<n>`, where n is above that of every kept store,
/// and deletes all but the newest `most`.
/// Requires: the store is closed, and `most` is at least 1. Errors: io.
Result<KeptStore> keep_store(const std::string& data_dir, std::string_view label, std::size_t most);

}  // namespace warren::server
