#include "node/net/usable_cores.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <thread>

#include "base/net/threads/io_threads.h"
#include "node/net/control_groups.h"

namespace warren::server {

namespace {

/// Without a quota, version 2 of control groups says "max", and version 1 says -1.
std::optional<std::size_t> quota_of_group(const std::filesystem::path& group) {
  std::int64_t quota = 0, period = 0;
  if (!(std::ifstream(group / "cpu.max") >> quota >> period)) {
    std::ifstream(group / "cpu.cfs_quota_us") >> quota;
    std::ifstream(group / "cpu.cfs_period_us") >> period;
  }
  if (quota <= 0 || period <= 0) return std::nullopt;
  return static_cast<std::size_t>(std::max<std::int64_t>(1, quota / period));
}

}  // namespace

std::optional<std::size_t> cgroup_cores(const std::filesystem::path& root) {
  std::optional<std::size_t> lowest;
  for (const std::filesystem::path& group : control_groups(root, "cpu"))
    if (const auto quota = quota_of_group(group))
      lowest = std::min(*quota, lowest.value_or(*quota));
  return lowest;
}

std::size_t usable_cores() {
  cpu_set_t mask;
  const std::size_t cores = ::sched_getaffinity(0, sizeof mask, &mask) == 0
                                ? static_cast<std::size_t>(CPU_COUNT(&mask))
                                : std::max(1U, std::thread::hardware_concurrency());
  return std::min(cores, cgroup_cores("/").value_or(cores));
}

/// The event loop and the store need two cores. One loop cannot keep many I/O threads busy.
std::size_t default_io_threads(std::size_t cores) {
  constexpr std::size_t kMost = 4;
  return cores <= 2 ? 0 : std::min(cores / 2, kMost);
}

void start_io_threads(Loop& loop, const config::Config& config, Logger& log) {
  constexpr std::string_view kKey = "warren.io_threads";
  const std::size_t cores = usable_cores();
  const std::size_t count = config.is_given(kKey) ? static_cast<std::size_t>(config.get_int(kKey))
                                                  : default_io_threads(cores);
  if (const auto started = net::IoThreads::start(loop.io(), count); !started)
    log.warning(LogArea::general, "the node runs with fewer than {} I/O threads: {}", count,
                started.error().text);
  else if (count != 0)
    log.info(LogArea::general, "started I/O threads: count={} usable_cores={}", count, cores);
}

}  // namespace warren::server
