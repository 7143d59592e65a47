#pragma once
// The stores that a node has abandoned automatically. It keeps them in its data directory, because
// they may hold the last copy of confirmed messages. Only an operator deletes them.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::server {

/// Renames `<data_dir>/store` to `store.<label>-<n>`, where n is above that of every kept store,
/// and returns the new path. Requires: the store is closed. Errors: io.
Result<std::string> keep_store(const std::string& data_dir, std::string_view label);

/// The paths of the oldest `most` kept stores. May wait for the disc.
std::vector<std::string> kept_stores(const std::string& data_dir, std::size_t most);

}  // namespace warren::server
