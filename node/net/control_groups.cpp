#include "node/net/control_groups.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>

namespace warren::server {

namespace {

/// In a container, version 1 hides the groups above the mount point, but reports their limit.
std::uint64_t inherited_memory_limit(const std::filesystem::path& group) {
  std::ifstream figures(group / "memory.stat");
  std::string name;
  for (std::uint64_t value = 0; figures >> name >> value;)
    if (name == "hierarchical_memory_limit") return value;
  return 0;
}

/// Returns 0 if the file is missing or says "max".
std::uint64_t number_in_file(const std::filesystem::path& file) {
  std::uint64_t number = 0;
  return std::ifstream(file) >> number ? number : 0;
}

}  // namespace

std::vector<std::filesystem::path> control_groups(const std::filesystem::path& root,
                                                  std::string_view controller) {
  const std::filesystem::path unified = root / "sys/fs/cgroup";
  // In a container, the mount point itself may be the process's group.
  std::vector<std::filesystem::path> groups{unified, unified / controller};
  std::ifstream lines(root / "proc/self/cgroup");
  std::string number, controllers, path;
  while (std::getline(lines, number, ':') && std::getline(lines, controllers, ':') &&
         std::getline(lines, path)) {
    const bool is_version_1 = !controllers.empty();
    if (is_version_1 &&
        fmt::format(",{},", controllers).find(fmt::format(",{},", controller)) == std::string::npos)
      continue;
    const auto mount = is_version_1 ? unified / controller : unified;
    for (auto group = std::filesystem::path(path).relative_path(); !group.empty();
         group = group.parent_path())
      groups.push_back(mount / group);
  }
  return groups;
}

/// Above memory.high, the kernel slows the process down so much that it misses its heartbeats.
std::optional<std::uint64_t> cgroup_memory_limit(const std::filesystem::path& root) {
  constexpr std::uint64_t kNoLimit = std::uint64_t{1} << 62;  // version 1 says almost 2^63
  std::uint64_t lowest = kNoLimit;
  for (const std::filesystem::path& group : control_groups(root, "memory")) {
    const std::uint64_t version_1 = number_in_file(group / "memory.limit_in_bytes");
    for (const std::uint64_t limit :
         {number_in_file(group / "memory.max"), number_in_file(group / "memory.high"), version_1,
          version_1 != 0 ? inherited_memory_limit(group) : 0})
      if (limit != 0) lowest = std::min(lowest, limit);
  }
  return lowest < kNoLimit ? std::optional(lowest) : std::nullopt;
}

std::uint64_t usable_memory() {
  const std::uint64_t machine = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) *
                                static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  return std::min(machine, cgroup_memory_limit("/").value_or(machine));
}

}  // namespace warren::server
