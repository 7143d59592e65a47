#pragma once
// Finds the control groups of this process, in both versions, and reads their memory limit.
// The kernel may block these reads, so a node that serves does them off the event loop.

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>
#include <vector>

namespace warren::server {

/// Returns the directories of the process's group and of its ancestors, for a controller such as
/// "cpu". Some of them may not exist. `root` is the directory that holds proc/ and sys/.
std::vector<std::filesystem::path> control_groups(const std::filesystem::path& root,
                                                  std::string_view controller);

/// Returns the lowest memory limit of these groups.
std::optional<std::uint64_t> cgroup_memory_limit(const std::filesystem::path& root);

/// Returns the memory of the machine, or the limit of the control groups if that is lower.
std::uint64_t usable_memory();

}  // namespace warren::server
