#pragma once
// The number of cores that this process may use, and the number of I/O threads that suits it.

#include <cstddef>
#include <filesystem>
#include <optional>

#include "base/log.h"
#include "node/config/config.h"
#include "node/net/loop.h"

namespace warren::server {

/// Returns the lowest CPU quota of the process's control group and its ancestors, rounded down to
/// whole cores, but at least 1. `root` is the directory that holds proc/ and sys/.
std::optional<std::size_t> cgroup_cores(const std::filesystem::path& root);
/// Returns the number of cores in the affinity mask, or the CPU quota if that is lower.
std::size_t usable_cores();
/// Returns the default of warren.io_threads.
std::size_t default_io_threads(std::size_t cores);
/// Starts as many threads as warren.io_threads says. If that fails, the node runs with fewer.
void start_io_threads(Loop& loop, const config::Config& config, Logger& log);

}  // namespace warren::server
